//! A depth-limited JSON parser (RFC 8259).

use super::print::is_escaped;
use super::{Json, Number, Object};
use crate::error::{DataError, SchemaError};
use crate::limits::JSON_DEPTH_MAX;

/// A syntax error. Never quotes the document.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid JSON at line {line}, column {column}: {problem}")]
pub struct JsonError {
    line: usize,
    column: usize,
    problem: String,
}

impl JsonError {
    /// An error at the end of `prefix`.
    fn after(prefix: &[u8], problem: &str) -> Self {
        let lines = || prefix.rsplit(|byte| *byte == b'\n');
        let column = String::from_utf8_lossy(lines().next().unwrap_or_default()).chars().count();
        Self { line: lines().count(), column: column + 1, problem: problem.to_owned() }
    }
}

impl From<JsonError> for SchemaError {
    fn from(error: JsonError) -> Self {
        Self::Invalid(error.to_string())
    }
}

impl From<JsonError> for DataError {
    fn from(error: JsonError) -> Self {
        Self::new(error.to_string())
    }
}

impl Json {
    /// Parses one document. As in Jackson, a repeated member keeps its first position and its last
    /// value.
    pub fn parse(text: &str) -> Result<Self, JsonError> {
        Parser::new(text).document()
    }

    /// Like [`Self::parse`], for UTF-8 bytes.
    pub fn from_slice(bytes: &[u8]) -> Result<Self, JsonError> {
        Self::parse(utf8(bytes)?)
    }

    /// Like [`Self::from_slice`], for records to encode. Recognizes [`Self::Escaped`] strings.
    pub fn from_input(bytes: &[u8]) -> Result<Self, JsonError> {
        Parser { marks_escapes: true, ..Parser::new(utf8(bytes)?) }.document()
    }

    /// Like [`Self::parse`], but skips Java-style comments, as Avro's schema parser does.
    pub fn parse_with_comments(text: &str) -> Result<Self, JsonError> {
        Parser { allows_comments: true, ..Parser::new(text) }.document()
    }
}

fn utf8(bytes: &[u8]) -> Result<&str, JsonError> {
    str::from_utf8(bytes)
        .map_err(|it| JsonError::after(&bytes[..it.valid_up_to()], "invalid UTF-8"))
}

struct Parser<'a> {
    text: &'a str,
    /// Always at a character boundary.
    position: usize,
    allows_comments: bool,
    marks_escapes: bool,
}

impl<'a> Parser<'a> {
    fn new(text: &'a str) -> Self {
        Self { text, position: 0, allows_comments: false, marks_escapes: false }
    }

    fn document(mut self) -> Result<Json, JsonError> {
        let value = self.value(0)?;
        self.skip_whitespace();
        if self.rest().is_empty() {
            Ok(value)
        } else {
            Err(self.unexpected("text after the value"))
        }
    }

    fn value(&mut self, depth: usize) -> Result<Json, JsonError> {
        self.skip_whitespace();
        match self.rest().bytes().next() {
            Some(b'[' | b'{') if depth == JSON_DEPTH_MAX => {
                Err(self.error(&format!("nested more than {JSON_DEPTH_MAX} levels deep")))
            }
            Some(b'"') => {
                let (start, text) = (self.position + 1, self.string()?);
                let spelling = &self.text[start..self.position - 1];
                let is_marked = self.marks_escapes
                    && spelling.len() > text.len()
                    && is_escaped(spelling, &text);
                Ok(if is_marked { Json::Escaped(text) } else { Json::String(text) })
            }
            Some(b'-' | b'0'..=b'9') => self.number(),
            _ if self.eat("[") => self.array(depth + 1),
            _ if self.eat("{") => self.object(depth + 1),
            _ if self.eat("null") => Ok(Json::Null),
            _ if self.eat("true") => Ok(Json::Bool(true)),
            _ if self.eat("false") => Ok(Json::Bool(false)),
            _ => Err(self.unexpected("expected a value")),
        }
    }

    fn array(&mut self, depth: usize) -> Result<Json, JsonError> {
        let mut items = Vec::new();
        while !self.eat_token("]") {
            if !items.is_empty() && !self.eat(",") {
                return Err(self.unexpected("expected ',' or ']'"));
            }
            items.push(self.value(depth)?);
        }
        items.shrink_to_fit();
        Ok(Json::Array(items))
    }

    fn object(&mut self, depth: usize) -> Result<Json, JsonError> {
        let mut members = Object::new();
        while !self.eat_token("}") {
            if !members.is_empty() && !self.eat(",") {
                return Err(self.unexpected("expected ',' or '}'"));
            }
            let key = self.string()?;
            if !self.eat_token(":") {
                return Err(self.unexpected("expected ':'"));
            }
            members.insert(key, self.value(depth)?);
        }
        members.shrink_to_fit();
        Ok(Json::Object(members))
    }

    fn string(&mut self) -> Result<String, JsonError> {
        if !self.eat_token("\"") {
            return Err(self.unexpected("expected a string in double quotes"));
        }
        let (rest, mut end, mut is_plain) = (self.rest(), 0, true);
        loop {
            match rest.as_bytes().get(end) {
                None => return Err(self.error("unterminated string")),
                Some(b'"') => break,
                Some(b'\\') => (end, is_plain) = (end + 2, false),
                Some(..b' ') => return Err(self.error("unescaped control character in a string")),
                Some(_) => end += 1,
            }
        }
        let text = if is_plain {
            rest[..end].to_owned()
        } else {
            serde_json::from_str(&self.text[self.position - 1..=self.position + end])
                .map_err(|_| self.error("invalid escape sequence in a string"))?
        };
        self.position += end + 1;
        Ok(text)
    }

    fn number(&mut self) -> Result<Json, JsonError> {
        let start = self.position;
        self.eat("-");
        if !self.eat("0") {
            self.digits()?;
        }
        if self.eat(".") {
            self.digits()?;
        }
        if self.eat("e") || self.eat("E") {
            if !self.eat("+") {
                self.eat("-");
            }
            self.digits()?;
        }
        Ok(Json::Number(Number(self.text[start..self.position].into())))
    }

    fn digits(&mut self) -> Result<(), JsonError> {
        let count = self.rest().bytes().take_while(u8::is_ascii_digit).count();
        self.position += count;
        if count == 0 { Err(self.error("expected a digit")) } else { Ok(()) }
    }

    /// Stops at an unterminated comment, which the caller then rejects.
    fn skip_whitespace(&mut self) {
        loop {
            let rest = self.rest();
            self.position += match rest.as_bytes() {
                [b' ' | b'\t' | b'\n' | b'\r', ..] => 1,
                [b'/', b'/', ..] if self.allows_comments => {
                    rest.find(['\n', '\r']).unwrap_or(rest.len())
                }
                [b'/', b'*', ..] if self.allows_comments => match rest[2..].find("*/") {
                    Some(length) => length + 4,
                    None => return,
                },
                _ => return,
            };
        }
    }

    fn eat_token(&mut self, token: &str) -> bool {
        self.skip_whitespace();
        self.eat(token)
    }

    fn eat(&mut self, token: &str) -> bool {
        let is_next = self.rest().starts_with(token);
        if is_next {
            self.position += token.len();
        }
        is_next
    }

    fn rest(&self) -> &'a str {
        &self.text[self.position..]
    }

    /// Like [`Self::error`] between tokens, where it names common mistakes.
    fn unexpected(&self, problem: &str) -> JsonError {
        let follows_comma = self.text[..self.position].trim_end().ends_with(',');
        let is_in_number = matches!(
            self.text.as_bytes().split_at(self.position),
            ([.., b'0'..=b'9', b','], [b'0'..=b'9', ..])
                | ([.., b'0'..=b'9'], [b',', b'0'..=b'9', ..])
        );
        self.error(match self.rest().as_bytes() {
            _ if is_in_number => "a number cannot contain a comma: write it like 1234.56",
            [b']' | b'}', ..] if follows_comma => "trailing commas are not allowed",
            [b'/', b'/' | b'*', ..] if !self.allows_comments => "comments are not allowed",
            _ => problem,
        })
    }

    fn error(&self, problem: &str) -> JsonError {
        JsonError::after(&self.text.as_bytes()[..self.position], problem)
    }
}
