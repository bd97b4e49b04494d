//! Regex subscriptions.
//!
//! Apache Kafka matches whole names with RE2J. Like RE2J, the `regex` crate matches in time linear
//! in the length of the name.

mod re2j;
mod unicode;

use regex::bytes::{RegexSet, RegexSetBuilder};

use re2j::Alphabet;

/// Size limit of a compiled topic pattern, which bounds the matching time.
const PROGRAM_MAX_BYTES: usize = 64 * 1024;
/// Minimum compiled bytes per byte of pattern text. A character compiles to 32 bytes and takes up
/// to four bytes of text if escaped or grouped.
const PROGRAM_PER_TEXT: usize = 8;
/// Length limit of a Unicode pattern. Before the compiled size limit applies, `\w` alone may
/// allocate 6 KB and a case-insensitive class may take milliseconds.
const UNICODE_TEXT_MAX_BYTES: usize = 256;
/// The length of `\Qa\E`. Bounds the length of patterns whose empty quotes expand to nothing.
const QUOTED_CHAR_BYTES: usize = 5;

/// A regular expression for topic names.
///
/// Uses a one-element `RegexSet`, because a `Regex` tracks captures in a table that is quadratic in
/// the number of groups.
#[derive(Clone, Debug)]
pub struct TopicPattern(RegexSet);

/// The pattern is invalid or too large.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the regular expression is invalid or too large")]
pub struct PatternError;

impl TopicPattern {
    /// Compiles a topic pattern. Topic names are ASCII, so matching is bytewise and classes are
    /// restricted to ASCII.
    ///
    /// # Errors
    ///
    /// Fails if the pattern is invalid or too large.
    pub fn new(text: &str) -> Result<Self, PatternError> {
        compile_pattern(
            text,
            PROGRAM_MAX_BYTES / PROGRAM_PER_TEXT,
            PROGRAM_MAX_BYTES,
            false,
            Alphabet::Ascii,
        )
    }

    /// Compiles a pattern that matches arbitrary names bytewise, with a compiled size limit of
    /// `program_max` bytes.
    ///
    /// # Errors
    ///
    /// Fails if the pattern is invalid or too large.
    pub fn with_size_limit(text: &str, program_max: usize) -> Result<Self, PatternError> {
        compile_pattern(text, program_max / PROGRAM_PER_TEXT, program_max, false, Alphabet::Any)
    }

    /// Compiles a short, Unicode-aware pattern.
    ///
    /// # Errors
    ///
    /// Fails if the pattern is invalid or too large. [`Self::with_size_limit`] may still accept it.
    pub fn unicode(text: &str, program_max: usize) -> Result<Self, PatternError> {
        compile_pattern(text, UNICODE_TEXT_MAX_BYTES, program_max, true, Alphabet::Any)
    }

    /// Whether the pattern matches the whole name.
    #[must_use]
    pub fn matches(&self, topic: &str) -> bool {
        self.0.is_match(topic.as_bytes())
    }
}

fn compile_pattern(
    text: &str,
    text_max: usize,
    program_max: usize,
    is_unicode: bool,
    alphabet: Alphabet,
) -> Result<TopicPattern, PatternError> {
    let expanded = expand_quotes(text);
    if expanded.len() > text_max || text.len() > text_max.saturating_mul(QUOTED_CHAR_BYTES) {
        return Err(PatternError);
    }
    let compile = |text: &str| {
        let mut builder = RegexSetBuilder::new([text]);
        builder.unicode(is_unicode).size_limit(program_max);
        builder.build().map_err(|_| PatternError)
    };
    let compile_anchored = |text: &str| {
        // Compile unwrapped first, so that an unbalanced parenthesis cannot close the enclosing
        // group.
        compile(text)?;
        compile(&format!(r"\A(?:{text})\z")).map(TopicPattern)
    };
    let translated = re2j::translate(text, alphabet).ok_or(PatternError);
    translated.and_then(|text| compile_anchored(&text)).or_else(|error| {
        // Earlier releases accepted the engine's own syntax, and groups have stored such patterns.
        if has_non_re2j_flags(&expanded) { Err(error) } else { compile_anchored(&expanded) }
    })
}

/// Whether the pattern uses a flag that RE2J lacks: `u` would enable Unicode classes in a long
/// pattern, and `x` could hide a `u` behind whitespace. The class `[(?u)]` is a harmless false
/// positive.
fn has_non_re2j_flags(text: &str) -> bool {
    // An escaped parenthesis opens no group.
    let text = text.replace(r"\\", "_").replace(r"\(", "_");
    text.split("(?").skip(1).any(|group| {
        let flags = group.split([':', ')', '<']).next().unwrap_or_default();
        flags.contains(['u', 'x'])
    })
}

/// Expands `\Q…\E`, which Java's `Pattern.quote` emits and the `regex` crate does not support.
fn expand_quotes(text: &str) -> String {
    let mut expanded = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(at) = rest.find('\\') {
        let (before, escape) = rest.split_at(at);
        expanded.push_str(before);
        if let Some(quoted) = escape.strip_prefix(r"\Q") {
            let (literal, after) = quoted.split_once(r"\E").unwrap_or((quoted, ""));
            expanded.push_str(&regex::escape(literal));
            rest = after;
        } else {
            let end = escape.char_indices().nth(2).map_or(escape.len(), |(end, _)| end);
            expanded.push_str(&escape[..end]);
            rest = &escape[end..];
        }
    }
    expanded.push_str(rest);
    expanded
}

#[cfg(test)]
mod tests {
    use super::{PROGRAM_MAX_BYTES, PatternError, TopicPattern};

    fn matches(pattern: &str, topic: &str) -> bool {
        TopicPattern::new(pattern).unwrap().matches(topic)
    }

    #[test]
    fn matches_whole_names() {
        assert!(matches("orders|payments", "payments"));
        assert!(!matches("orders|payments", "payments-eu"));
        assert!(matches(r"team-\d+\..*", "team-12.clicks"));
        assert!(!matches("a.c", "abcd") && matches("", ""));
    }

    #[test]
    fn supports_many_groups() {
        assert!(matches(&"(a)".repeat(1_000), &"a".repeat(1_000)));
    }

    #[test]
    fn quoted_text_is_literal() {
        assert!(matches(r"\Qa.b\E.*", "a.b-1") && !matches(r"\Qa.b\E.*", "axb-1"));
        assert!(matches(r"\Qa.b", "a.b") && matches(r"a\\\Q.\E", r"a\."));
    }

    #[test]
    fn accepts_only_re2j_flags() {
        assert!(matches("(?i)orders", "Orders") && matches("(?s:a)(?P<flux>b)", "ab"));
        assert!(matches(r"a(\(?u)", "a(u") && matches(r"(\\?u)x", "ux"));
        for text in [r"(?u)\w", "(?iu:a)", r"\\(?u)a", r"(\Q\E?u)a", "(?x)( ?u)a", "(?i-u)a"] {
            assert_eq!(TopicPattern::new(text).unwrap_err(), PatternError, "{text}");
            let unicode = TopicPattern::unicode(text, PROGRAM_MAX_BYTES);
            assert_eq!(unicode.unwrap_err(), PatternError, "{text}");
        }
    }

    /// A pattern, a name that RE2J matches with it, and one that it does not.
    const RE2J: [(&str, &str, &str); 27] = [
        (r"t-\pN", "t-1", "t-a"),
        (r"\p{Lu}\p{Ll}+", "Ab", "ab"),
        (r"(?i)\p{Lu}", "a", "1"),
        (r"\PL\p{^N}\P{^L}", "1ab", "11b"),
        (r"[\pL\p{Pd}]+", "a-B", "a_B"),
        (r"[^\PN]", "1", "a"),
        (r"\pP+", "._-", "a"),
        (r"a\p{Greek}?\P{Han}", "ab", "a"),
        (r"[a-zäö\x{100}-\x{200}]+", "abc", "ABC"),
        ("t-[1[]", "t-1", "t-2"),
        ("[a&&b]", "a", "c"),
        ("[a~~a]", "a", "b"),
        ("[a[b]]?", "a", "c"),
        ("[]a][^]a]", "ab", "aa"),
        (r"[\d-z]", "-", "a"),
        ("[+--][a-]", "--", ".a"),
        ("[[:alpha:][:^word:]]+", "a-", "a_"),
        ("[[:a]", "a", "b"),
        ("t-1{,2}", "t-1{,2}", "t-11"),
        ("a{1, 2}|b{01}|{", "{", "a"),
        ("a{2}b{1,}c{0,1}", "aabb", "abb"),
        (r"\141\x62\x{63}\0?", "abc", "ab"),
        (r"\<?a\>?\_\é?", "a_", "a"),
        (r"\<a\>", "<a>", "a"),
        (r"a\b{end}", "a{end}", "a"),
        ("(?P<1st>a)(?<b>b)", "ab", "a"),
        ("(?)(?ii)a(?i-i:b)", "Ab", "AB"),
    ];

    #[test]
    fn matches_re2j_syntax() {
        for (pattern, matching, other) in RE2J {
            assert!(matches(pattern, matching) && !matches(pattern, other), "{pattern}");
        }
    }

    #[test]
    fn general_categories_partition_ascii() {
        let categories =
            ["Cc", "Ll", "Lu", "Nd", "Pc", "Pd", "Pe", "Po", "Ps", "Sc", "Sk", "Sm", "Zs"];
        let class = |name: &str| TopicPattern::new(&format!(r"\p{{{name}}}")).unwrap();
        let classes = categories.map(|name| (class(name), class(&name[..1])));
        let (latin, common) = (class("Latin"), class("Common"));
        for name in ('\0'..='\x7F').map(String::from) {
            let matching: Vec<_> =
                classes.iter().filter(|(class, _)| class.matches(&name)).collect();
            assert!(matches!(matching[..], [(_, parent)] if parent.matches(&name)), "{name:?}");
            assert_ne!(latin.matches(&name), common.matches(&name), "{name:?}");
        }
    }

    #[test]
    fn accepts_legacy_syntax() {
        assert!(matches(r"\u0061", "a") && matches(r"[\Qa.\E]", ".") && matches("a**", "aa"));
    }

    #[test]
    fn rejects_long_pattern_regardless_of_compiled_size() {
        let class = |length| format!("[{}]", "a".repeat(length));
        let unicode = |length| TopicPattern::unicode(&class(length), PROGRAM_MAX_BYTES);
        assert!(TopicPattern::new(&class(8_000)).is_ok());
        assert!(TopicPattern::new(&class(9_000)).is_err());
        assert!(unicode(200).is_ok());
        assert!(unicode(300).is_err());
    }

    #[test]
    fn rejects_invalid_or_oversized_patterns() {
        for text in [
            "(",
            "a)(b",
            "[",
            r"a\",
            "(a{1000}){1000}",
            r"\p{Nope}",
            r"\p",
            "[z-a]",
            r"\1",
            "(?P<>a)",
        ] {
            assert_eq!(TopicPattern::new(text).unwrap_err(), PatternError, "{text}");
        }
    }
}
