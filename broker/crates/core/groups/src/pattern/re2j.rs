//! Translates RE2J syntax to that of the `regex` crate.
//!
//! The two differ in classes (RE2J has no nesting or set operations), literal braces and escapes.
//! The `regex` crate validates operators and balanced groups.

use super::unicode::{NOT_ASCII, ascii_members};

/// The names allowed in `[:name:]`.
const POSIX_CLASSES: [&str; 14] = [
    "alnum", "alpha", "ascii", "blank", "cntrl", "digit", "graph", "lower", "print", "punct",
    "space", "upper", "word", "xdigit",
];

/// The character set of the names to match.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Alphabet {
    Ascii,
    Any,
}

/// Translates a pattern, or returns `None` if RE2J would reject it. The result is at most ten times
/// as long.
pub(super) fn translate(text: &str, alphabet: Alphabet) -> Option<String> {
    let mut parser = Translator { rest: text, alphabet, output: String::new() };
    while let Some(next) = parser.take() {
        match next {
            '\\' => parser.escape()?,
            '[' => parser.class()?,
            '(' => parser.group()?,
            '{' => parser.repetition(),
            ')' | '|' | '^' | '$' | '.' | '*' | '+' | '?' => parser.output.push(next),
            _ => parser.literal(next),
        }
    }
    Some(parser.output)
}

/// Each method starts after the character that introduces its construct.
struct Translator<'a> {
    rest: &'a str,
    alphabet: Alphabet,
    output: String,
}

impl<'a> Translator<'a> {
    fn take(&mut self) -> Option<char> {
        let mut chars = self.rest.chars();
        let next = chars.next();
        self.rest = chars.as_str();
        next
    }

    /// Consumes `prefix` if it comes next.
    fn skip(&mut self, prefix: &str) -> bool {
        let Some(rest) = self.rest.strip_prefix(prefix) else { return false };
        self.rest = rest;
        true
    }

    /// Consumes the text up to and including `end`, and returns it without `end`.
    fn until(&mut self, end: &str) -> Option<&'a str> {
        let (text, rest) = self.rest.split_once(end)?;
        self.rest = rest;
        Some(text)
    }

    fn literal(&mut self, literal: char) {
        self.output.push_str(&regex::escape(literal.encode_utf8(&mut [0; 4])));
    }

    fn escape(&mut self) -> Option<()> {
        // Word boundaries are ASCII in RE2J.
        let assertions = [("A", r"\A"), ("z", r"\z"), ("b", r"(?-u:\b)"), ("B", r"(?-u:\B)")];
        if let Some((_, assertion)) = assertions.into_iter().find(|(name, _)| self.skip(name)) {
            self.output.push_str(assertion);
        } else if self.skip("Q") {
            let quoted = self.until(r"\E").unwrap_or_else(|| std::mem::take(&mut self.rest));
            self.output.push_str(&regex::escape(quoted));
        } else if starts_class_escape(self.rest) {
            self.class_escape()?;
        } else {
            let literal = self.escaped_char()?;
            self.literal(literal);
        }
        Some(())
    }

    /// `\d`, `\s`, `\w`, `\p` and their negations. The output is valid inside a class, too.
    fn class_escape(&mut self) -> Option<()> {
        let letter = self.take()?;
        let mut is_negated = letter.is_ascii_uppercase();
        let members = match letter.to_ascii_lowercase() {
            'd' => "0-9",
            's' => r"\t\n\f\r ",
            'w' => "0-9A-Za-z_",
            _ => {
                let name = self.class_name()?;
                is_negated ^= name.starts_with('^');
                let name = name.strip_prefix('^').unwrap_or(name);
                let members = ascii_members(name)?;
                if self.alphabet == Alphabet::Any {
                    // The `regex` crate rejects this class if built without its Unicode table.
                    let open = if is_negated { r"\P{" } else { r"\p{" };
                    self.output.extend([open, name, "}"]);
                    return Some(());
                }
                members
            }
        };
        self.output.extend([if is_negated { "[^" } else { "[" }, members, "]"]);
        Some(())
    }

    /// The `L` of `\pL`, or the `Latin` of `\p{Latin}`.
    fn class_name(&mut self) -> Option<&'a str> {
        if self.skip("{") {
            return self.until("}");
        }
        let (name, rest) = self.rest.split_at_checked(1)?;
        self.rest = rest;
        Some(name)
    }

    fn escaped_char(&mut self) -> Option<char> {
        let octal = self.rest.bytes().take(3).take_while(|it| matches!(it, b'0'..=b'7')).count();
        // A single digit other than 0 would be a backreference.
        if octal > 1 || self.rest.starts_with('0') {
            let (digits, rest) = self.rest.split_at(octal);
            self.rest = rest;
            return code_point(digits, 8);
        }
        match self.take()? {
            'x' if self.skip("{") => code_point(self.until("}")?, 16),
            'x' => {
                let (digits, rest) = self.rest.split_at_checked(2)?;
                self.rest = rest;
                code_point(digits, 16)
            }
            'a' => Some('\x07'),
            'f' => Some('\x0C'),
            'n' => Some('\n'),
            'r' => Some('\r'),
            't' => Some('\t'),
            'v' => Some('\x0B'),
            other => (!other.is_ascii_alphanumeric()).then_some(other),
        }
    }

    fn class(&mut self) -> Option<()> {
        let open = if self.skip("^") { "[^" } else { "[" };
        self.output.push_str(open);
        // A leading `]` is a member.
        self.class_item()?;
        while !self.skip("]") {
            self.class_item()?;
        }
        self.output.push(']');
        Some(())
    }

    fn class_item(&mut self) -> Option<()> {
        if self.rest.starts_with("[:")
            && let Some(item) = self.until(":]")
        {
            let name = item.strip_prefix("[:")?;
            if !POSIX_CLASSES.contains(&name.strip_prefix('^').unwrap_or(name)) {
                return None;
            }
            self.output.extend([item, ":]"]);
            return Some(());
        }
        if let Some(rest) = self.rest.strip_prefix('\\').filter(|rest| starts_class_escape(rest)) {
            self.rest = rest;
            return self.class_escape();
        }
        let low = self.class_char()?;
        self.member(low);
        if !self.rest.starts_with("-]") && self.skip("-") {
            let high = self.class_char().filter(|high| *high >= low)?;
            self.output.push('-');
            self.member(high);
        }
        Some(())
    }

    fn class_char(&mut self) -> Option<char> {
        if self.skip(r"\") { self.escaped_char() } else { self.take() }
    }

    /// Emits a class member. Without Unicode, the `regex` crate accepts only single bytes.
    fn member(&mut self, member: char) {
        if self.alphabet == Alphabet::Ascii && !member.is_ascii() {
            self.output.push_str(NOT_ASCII);
        } else {
            self.literal(member);
        }
    }

    /// Emits a non-capturing group, since only whole names are matched.
    fn group(&mut self) -> Option<()> {
        if self.skip("?P<") || self.skip("?<") {
            let is_valid = |it: char| it.is_ascii_alphanumeric() || it == '_';
            self.until(">").filter(|name| !name.is_empty() && name.chars().all(is_valid))?;
        } else if self.skip("?") {
            return self.flags();
        }
        self.output.push_str("(?:");
        Some(())
    }

    /// `(?i-s)` or `(?i-s:`. Unlike RE2J, the engine rejects repeated flags and `(?)`.
    fn flags(&mut self) -> Option<()> {
        let (flags, rest) = self.rest.split_at(self.rest.find([':', ')'])?);
        self.rest = rest;
        let end = self.take()?;
        let (on, off) = flags.split_once('-').unwrap_or((flags, ""));
        if flags.ends_with('-') || !on.chars().chain(off.chars()).all(|it| "imsU".contains(it)) {
            return None;
        }
        if flags.is_empty() && end == ')' {
            return Some(());
        }
        self.output.push_str("(?");
        self.output.extend("imsU".chars().filter(|it| on.contains(*it) && !off.contains(*it)));
        if !off.is_empty() {
            self.output.push('-');
            self.output.extend("imsU".chars().filter(|it| off.contains(*it)));
        }
        self.output.push(end);
        Some(())
    }

    /// `{n}`, `{n,}` or `{n,m}`. Any other brace is a literal.
    fn repetition(&mut self) {
        let length = self.rest.bytes().take_while(|it| it.is_ascii_digit() || *it == b',').count();
        let (counts, rest) = self.rest.split_at(length);
        let (min, max) = counts.split_once(',').unwrap_or((counts, ""));
        match rest.strip_prefix('}') {
            Some(rest) if is_count(min) && (max.is_empty() || is_count(max)) => {
                self.output.extend(["{", counts, "}"]);
                self.rest = rest;
            }
            _ => self.literal('{'),
        }
    }
}

fn starts_class_escape(text: &str) -> bool {
    text.starts_with(['d', 'D', 's', 'S', 'w', 'W', 'p', 'P'])
}

/// A decimal number without leading zeros.
fn is_count(text: &str) -> bool {
    let is_number = !text.is_empty() && text.bytes().all(|it| it.is_ascii_digit());
    is_number && (text == "0" || !text.starts_with('0'))
}

fn code_point(digits: &str, radix: u32) -> Option<char> {
    // `from_str_radix` would accept a sign.
    let code = u32::from_str_radix(digits, radix).ok().filter(|_| !digits.starts_with('+'))?;
    char::from_u32(code)
}
