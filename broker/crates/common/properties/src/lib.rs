//! Java properties files (`java.util.Properties.load`), JAAS files, and their encodings.

mod encoding;
mod jaas;
mod java_options;

pub use encoding::{EncodingError, UNDECODED, check_decoded, decode};
pub use jaas::{JaasEntry, JaasFile, JaasFileError};
pub use java_options::JavaOptions;

use std::iter::Peekable;
use std::str::Chars;

use thiserror::Error;

/// One name and value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Property {
    /// Name, unescaped.
    pub name: String,
    /// Value, unescaped.
    pub value: String,
    /// Line on which the name begins, from 1.
    pub line: usize,
    /// Whether it is written in ASCII, which Java reads the same way. Java assumes ISO 8859-1.
    pub is_ascii: bool,
}

/// Text that is not a properties file.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub enum SyntaxError {
    /// A malformed escape.
    #[error("line {line}: \\u must be followed by four hexadecimal digits")]
    Escape {
        /// Line on which the property begins, from 1.
        line: usize,
    },
    /// A name or value that [`decode`] could not read.
    #[error(transparent)]
    Encoding(#[from] EncodingError),
}

/// Parses a properties file: `#` and `!` comments, `=`, `:` or whitespace as the separator,
/// backslash line continuations, and Java escapes. Lines end with LF, CRLF or CR. Byte order marks
/// are skipped.
///
/// # Errors
///
/// [`SyntaxError`].
pub fn parse(text: &str) -> Result<Vec<Property>, SyntaxError> {
    let mut properties = Vec::new();
    let mut lines = encoding::lines(text).zip(1..);
    while let Some((first, line)) = lines.next() {
        let first = first.trim_start_matches(is_blank);
        if first.is_empty() || first.starts_with(['#', '!']) {
            continue;
        }
        let mut logical = first.to_owned();
        while is_continued(&logical) {
            logical.pop();
            let Some((next, _)) = lines.next() else { break };
            logical.push_str(next.trim_start_matches(is_blank));
        }
        // ASCII that was appended to a UTF-16 file decodes as one line of other characters.
        if logical.contains(UNDECODED) || !first.bytes().any(|byte| byte.is_ascii()) {
            return Err(EncodingError { line }.into());
        }
        properties.push(property(&logical, line).ok_or(SyntaxError::Escape { line })?);
    }
    Ok(properties)
}

/// Returns the 1-based number of the first line with whitespace after its continuation backslash.
/// Java ends the value there and parses the following lines as separate configs.
#[must_use]
pub fn broken_continuation(text: &str) -> Option<usize> {
    let is_broken = |line: &str| {
        let trimmed = line.trim_end_matches(is_blank);
        let is_comment = line.trim_start_matches(is_blank).starts_with(['#', '!']);
        trimmed.len() < line.len() && is_continued(trimmed) && !is_comment
    };
    encoding::lines(text).position(is_broken).map(|index| index + 1)
}

/// A line is continued if it ends in an odd number of backslashes.
fn is_continued(line: &str) -> bool {
    let backslashes = line.len() - line.trim_end_matches('\\').len();
    backslashes % 2 == 1
}

fn property(text: &str, line: usize) -> Option<Property> {
    let mut characters = text.chars().peekable();
    let mut name = String::new();
    while let Some(character) = characters.next_if(|c| !is_blank(*c) && !is_separator(*c)) {
        name.push(unescape(character, &mut characters)?);
    }
    while characters.next_if(|c| is_blank(*c)).is_some() {}
    if characters.next_if(|c| is_separator(*c)).is_some() {
        while characters.next_if(|c| is_blank(*c)).is_some() {}
    }
    let mut value = String::new();
    while let Some(character) = characters.next() {
        value.push(unescape(character, &mut characters)?);
    }
    Some(Property { name, value, line, is_ascii: text.is_ascii() })
}

fn unescape(character: char, rest: &mut Peekable<Chars<'_>>) -> Option<char> {
    if character != '\\' {
        return Some(character);
    }
    match rest.next() {
        // A lone backslash at the end of the file.
        None => Some(' '),
        Some('t') => Some('\t'),
        Some('n') => Some('\n'),
        Some('r') => Some('\r'),
        Some('f') => Some('\u{c}'),
        Some('u') => {
            let unit = code_unit(rest)?;
            match unit {
                // The first half of a surrogate pair: Java writes both as escapes.
                0xd800..=0xdbff => {
                    (rest.next()? == '\\' && rest.next()? == 'u').then_some(())?;
                    let low = code_unit(rest)?;
                    char::decode_utf16([unit, low]).next()?.ok()
                }
                unit => char::from_u32(u32::from(unit)),
            }
        }
        Some(other) => Some(other),
    }
}

fn code_unit(rest: &mut Peekable<Chars<'_>>) -> Option<u16> {
    let mut unit = 0;
    for _ in 0..4 {
        unit = unit << 4 | u16::try_from(rest.next()?.to_digit(16)?).ok()?;
    }
    Some(unit)
}

fn is_blank(character: char) -> bool {
    matches!(character, ' ' | '\t' | '\u{c}')
}

fn is_separator(character: char) -> bool {
    matches!(character, '=' | ':')
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pairs(text: &str) -> Vec<(String, String)> {
        let properties = parse(text).expect("properties should parse");
        properties.into_iter().map(|property| (property.name, property.value)).collect()
    }

    fn pair(name: &str, value: &str) -> Vec<(String, String)> {
        vec![(name.to_owned(), value.to_owned())]
    }

    #[test]
    fn separators_and_whitespace_match_java() {
        for line in ["a=b", " a = b", "a:b", "a b", "a\t:  b", "a   =b"] {
            assert_eq!(pairs(line), pair("a", "b"), "{line}");
        }
        assert_eq!(pairs("a"), pair("a", ""));
        assert_eq!(pairs("a=b "), pair("a", "b "));
        assert_eq!(pairs("a==b"), pair("a", "=b"));
        assert_eq!(pairs("l=CONTROLLER://:9093"), pair("l", "CONTROLLER://:9093"));
        assert_eq!(pairs("# c\n ! d\n\n"), []);
    }

    #[test]
    fn odd_number_of_backslashes_continues_line() {
        assert_eq!(pairs("a=1,\\\n   2,\\\n\t3"), pair("a", "1,2,3"));
        assert_eq!(pairs("a=1\\\\\nb=2").len(), 2);
        assert_eq!(pairs("a=1\\\n# not a comment"), pair("a", "1# not a comment"));
        assert_eq!(pairs("a=1\\"), pair("a", "1"));
    }

    #[test]
    fn escapes_match_java() {
        assert_eq!(pairs("a\\ b\\=c=d\\te\\\\"), pair("a b=c", "d\te\\"));
        assert_eq!(pairs("a=\\u00e9\\uD83D\\uDE00\\q"), pair("a", "\u{e9}\u{1f600}q"));
    }

    #[test]
    fn reports_line_of_malformed_escape() {
        for text in ["#\na=1\nb=\\u12", "#\n\nb=\\uzzzz", "\n\nb=\\uD83Dx"] {
            assert_eq!(parse(text), Err(SyntaxError::Escape { line: 3 }), "{text}");
        }
    }

    #[test]
    fn ignores_bom_and_carriage_returns() {
        assert_eq!(pairs("\u{feff}a=b"), pair("a", "b"));
        assert_eq!(pairs("# c\ra=1,\\\r 2\r"), pair("a", "1,2"));
    }

    #[test]
    fn reports_physical_line_numbers() {
        let properties = parse("a=1\n\nb=\\\n2\r\nc=3\n").expect("properties should parse");
        let lines: Vec<_> = properties.iter().map(|p| (p.name.as_str(), p.line)).collect();
        assert_eq!(lines, [("a", 1), ("b", 3), ("c", 5)]);
    }

    #[test]
    fn detects_whitespace_after_continuation() {
        assert_eq!(broken_continuation("a=1\nb=2,\\ \t\n 3\n"), Some(2));
        for text in ["a=1,\\\n 2 \n", "a=C:\\\\ \nb=2", "# a=1,\\ \nb=2"] {
            assert_eq!(broken_continuation(text), None, "{text:?}");
        }
    }
}
