//! The tokens of `.proto` text.

use std::fmt::Display;

/// Limits words and fully qualified names, which descriptors repeat for every member.
pub(super) const NAME_BYTES_MAX: usize = 512;
/// Statements, ranges and option values in a schema and its references together.
pub(super) const ELEMENTS_MAX: usize = 50_000;

/// A cursor that always rests on a token, past whitespace and comments.
pub(super) struct Scanner<'a> {
    text: &'a str,
    rest: &'a str,
    elements: &'a mut usize,
}

impl<'a> Scanner<'a> {
    pub(super) fn new(text: &'a str, elements: &'a mut usize) -> Self {
        let text = text.trim_start_matches('\u{feff}');
        let mut scanner = Self { text, rest: text, elements };
        scanner.advance(0);
        scanner
    }

    pub(super) fn count_element(&mut self) -> Result<(), String> {
        *self.elements += 1;
        if *self.elements > ELEMENTS_MAX {
            return Err(format!(
                "the schema and its references have more than {ELEMENTS_MAX} statements and \
                 option values; remove unused types"
            ));
        }
        Ok(())
    }

    pub(super) fn error(&self, message: impl Display) -> String {
        let before = &self.text[..self.text.len() - self.rest.len()];
        let column = before.chars().rev().take_while(|&c| c != '\n').count() + 1;
        format!("line {}, column {column}: {message}", before.matches('\n').count() + 1)
    }

    pub(super) fn unexpected(&self, expected: impl Display) -> String {
        let found = match (self.peek(), self.peek_word()) {
            (None, _) => "the end of the schema".to_owned(),
            _ if self.rest.starts_with("/*") => "an unterminated comment".to_owned(),
            (Some(symbol), "") => format!("{symbol:?}"),
            (_, word) => format!("'{word:.40}'"),
        };
        self.error(format_args!("expected {expected}, found {found}"))
    }

    pub(super) fn peek(&self) -> Option<char> {
        self.rest.chars().next()
    }

    pub(super) fn accept(&mut self, symbol: char) -> bool {
        let is_next = self.rest.starts_with(symbol);
        if is_next {
            self.advance(symbol.len_utf8());
        }
        is_next
    }

    pub(super) fn require(&mut self, symbol: char) -> Result<(), String> {
        if self.accept(symbol) { Ok(()) } else { Err(self.unexpected(format_args!("'{symbol}'"))) }
    }

    pub(super) fn keyword(&mut self, keyword: &str) -> bool {
        let is_next = self.rest.strip_prefix(keyword).is_some_and(|r| !r.starts_with(is_word_char));
        if is_next {
            self.advance(keyword.len());
        }
        is_next
    }

    /// Reads a number, an identifier or a dotted name.
    pub(super) fn word(&mut self, expected: &str) -> Result<String, String> {
        self.take(self.peek_word(), expected)
    }

    pub(super) fn identifier(&mut self) -> Result<String, String> {
        let name = self.prefix(|c| c.is_ascii_alphanumeric() || c == '_');
        self.take(if name.starts_with(|c: char| c.is_ascii_digit()) { "" } else { name }, "a name")
    }

    /// Reads a dotted name, which may start with a dot and span lines.
    pub(super) fn type_name(&mut self) -> Result<String, String> {
        let mut name = String::from(if self.accept('.') { "." } else { "" });
        loop {
            name += &self.identifier()?;
            self.check_name_length(name.len())?;
            if !self.accept('.') {
                return Ok(name);
            }
            name.push('.');
        }
    }

    pub(super) fn check_name_length(&self, bytes: usize) -> Result<(), String> {
        if bytes > NAME_BYTES_MAX {
            return Err(self.error(format_args!("a name exceeds {NAME_BYTES_MAX} bytes")));
        }
        Ok(())
    }

    pub(super) fn integer(&mut self) -> Result<i32, String> {
        let word = self.peek_word();
        let number = parse_integer(word).and_then(|number| i32::try_from(number).ok());
        let number = number.ok_or_else(|| self.unexpected("a 32-bit integer"))?;
        self.advance(word.len());
        Ok(number)
    }

    pub(super) fn is_at_string(&self) -> bool {
        self.rest.starts_with(['"', '\''])
    }

    /// Reads and joins adjacent string literals.
    pub(super) fn string(&mut self) -> Result<String, String> {
        if !self.is_at_string() {
            return Err(self.unexpected("a quoted string"));
        }
        let mut text = String::new();
        while self.is_at_string() {
            let quote = self.next_in_string()?;
            loop {
                match self.next_in_string()? {
                    '\\' => text.push(self.escape()?),
                    next if next == quote => break,
                    next => text.push(next),
                }
            }
            self.advance(0);
        }
        Ok(text)
    }

    /// As in Wire, a numeric escape is a code point, and an unknown one is its second character.
    fn escape(&mut self) -> Result<char, String> {
        if self.rest.starts_with(|c: char| c.is_digit(8)) {
            return self.code_point(8, 3);
        }
        Ok(match self.next_in_string()? {
            'a' => '\x07',
            'b' => '\x08',
            'f' => '\x0c',
            'n' => '\n',
            'r' => '\r',
            't' => '\t',
            'v' => '\x0b',
            'x' | 'X' => self.code_point(16, 2)?,
            other => other,
        })
    }

    fn code_point(&mut self, radix: u32, digits_max: usize) -> Result<char, String> {
        let count = self.rest.chars().take(digits_max).take_while(|c| c.is_digit(radix)).count();
        let (digits, rest) = self.rest.split_at(count);
        self.rest = rest;
        let code = u32::from_str_radix(digits, radix).ok().and_then(char::from_u32);
        code.ok_or_else(|| self.unexpected("a hexadecimal digit"))
    }

    fn next_in_string(&mut self) -> Result<char, String> {
        let next = self.peek().ok_or_else(|| self.unexpected("a closing quote"))?;
        self.rest = &self.rest[next.len_utf8()..];
        Ok(next)
    }

    fn peek_word(&self) -> &'a str {
        self.prefix(is_word_char)
    }

    fn prefix(&self, includes: fn(char) -> bool) -> &'a str {
        self.rest.split(|c| !includes(c)).next().unwrap_or_default()
    }

    fn take(&mut self, token: &str, expected: &str) -> Result<String, String> {
        if token.is_empty() {
            return Err(self.unexpected(expected));
        }
        self.check_name_length(token.len())?;
        self.advance(token.len());
        Ok(token.to_owned())
    }

    fn advance(&mut self, bytes: usize) {
        self.rest = &self.rest[bytes..];
        loop {
            self.rest = self.rest.trim_ascii_start();
            if let Some(comment) = self.rest.strip_prefix("//") {
                self.rest = comment.split_once('\n').map_or("", |(_, rest)| rest);
            } else if let Some((_, rest)) =
                self.rest.strip_prefix("/*").and_then(|comment| comment.split_once("*/"))
            {
                self.rest = rest;
            } else {
                return;
            }
        }
    }
}

/// Whether [`Scanner::word`] reads all of `text`.
pub(super) fn is_word(text: &str) -> bool {
    (1..=NAME_BYTES_MAX).contains(&text.len()) && text.chars().all(is_word_char)
}

/// Parses a decimal, octal or hexadecimal integer of up to 64 bits, with an optional minus sign.
pub(super) fn parse_integer(word: &str) -> Option<i128> {
    let (sign, digits) = word.strip_prefix('-').map_or((1, word), |digits| (-1, digits));
    let magnitude = match digits.as_bytes() {
        [b'0', b'x' | b'X', ..] => u64::from_str_radix(&digits[2..], 16),
        [b'0', ..] => u64::from_str_radix(digits, 8),
        _ => digits.parse(),
    };
    Some(sign * i128::from(magnitude.ok()?))
}

fn is_word_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '_' | '-' | '+' | '.')
}
