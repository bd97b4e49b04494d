//! A depth-limited JSON parser (RFC 8259).

use std::borrow::Cow;
use std::mem;

use super::print::is_escaped;
use super::{Json, Number, Object};
use crate::error::{DataError, SchemaError};
use crate::limits::{DATA_DEPTH_MAX, JSON_DEPTH_MAX};
use crate::write;

/// An object with at most this many members allocates its map once.
const PENDING_MEMBERS_MAX: usize = 32;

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
        Parser::of_slice(bytes)?.document()
    }

    /// Like [`Self::from_slice`], for records to encode. Recognizes [`Self::Escaped`] strings.
    pub fn from_input(bytes: &[u8]) -> Result<Self, JsonError> {
        Parser::of_input(bytes)?.document()
    }

    /// Like [`Self::from_input`], for a request that is nested at most `depth_max` levels deep.
    /// `embedded` is the depth of some objects, where the root is 1, and the names of their members
    /// that hold documents. Each document that is not null becomes a string with its
    /// [compact](Self::compact) text.
    pub fn from_envelope(
        bytes: &[u8],
        depth_max: usize,
        embedded: (usize, &[&str]),
    ) -> Result<Self, JsonError> {
        Parser { depth_max, embedded, ..Parser::of_input(bytes)? }.document()
    }

    /// Like [`Self::from_input`], for decoded records. These can be nested more deeply, because
    /// union tags and repeated fields add levels.
    pub fn from_decoded(bytes: &[u8]) -> Result<Self, JsonError> {
        Parser { depth_max: 4 * DATA_DEPTH_MAX, ..Parser::of_input(bytes)? }.document()
    }

    /// Like [`Self::parse`], but skips Java-style comments, as Avro's schema parser does.
    pub fn parse_with_comments(text: &str) -> Result<Self, JsonError> {
        Parser { allows_comments: true, ..Parser::new(text) }.document()
    }
}

/// A scalar, or the start of an array or object.
pub(crate) enum Token<'a> {
    Null,
    Bool(bool),
    Number(&'a str),
    /// Borrowed unless it has escapes.
    String(Cow<'a, str>),
    Escaped(String),
    Array,
    Object,
}

/// Reads a document as tokens, as trees, or both. A `depth` counts the open arrays and objects.
pub(crate) struct Parser<'a> {
    pub(super) text: &'a str,
    /// Always at a character boundary.
    pub(super) position: usize,
    depth_max: usize,
    allows_comments: bool,
    marks_escapes: bool,
    /// See [`Json::from_envelope`].
    embedded: (usize, &'a [&'a str]),
    /// Members of the open objects that are not in their maps yet.
    pending: Vec<(String, Json)>,
}

impl<'a> Parser<'a> {
    fn new(text: &'a str) -> Self {
        Self {
            text,
            position: 0,
            depth_max: JSON_DEPTH_MAX,
            allows_comments: false,
            marks_escapes: false,
            embedded: (0, &[]),
            pending: Vec::new(),
        }
    }

    pub(super) fn of_slice(bytes: &'a [u8]) -> Result<Self, JsonError> {
        str::from_utf8(bytes)
            .map(Self::new)
            .map_err(|it| JsonError::after(&bytes[..it.valid_up_to()], "invalid UTF-8"))
    }

    /// See [`Json::from_input`].
    pub(crate) fn of_input(bytes: &'a [u8]) -> Result<Self, JsonError> {
        Ok(Self { marks_escapes: true, ..Self::of_slice(bytes)? })
    }

    fn document(mut self) -> Result<Json, JsonError> {
        let value = self.value(0)?;
        self.finish().map(|()| value)
    }

    pub(crate) fn finish(&mut self) -> Result<(), JsonError> {
        self.skip_whitespace();
        if self.peek().is_none() { Ok(()) } else { Err(self.unexpected("text after the value")) }
    }

    pub(super) fn value(&mut self, depth: usize) -> Result<Json, JsonError> {
        let token = self.token(depth)?;
        self.tree(token, depth)
    }

    /// Reads the rest of the value that `token` starts.
    #[inline]
    pub(crate) fn tree(&mut self, token: Token<'a>, depth: usize) -> Result<Json, JsonError> {
        Ok(match token {
            Token::Null => Json::Null,
            Token::Bool(value) => Json::Bool(value),
            Token::Number(text) => Json::Number(Number(text.into())),
            Token::String(text) => Json::String(text.into_owned()),
            Token::Escaped(text) => Json::Escaped(text),
            Token::Array => return self.array(depth + 1),
            Token::Object => return self.object(depth + 1),
        })
    }

    fn array(&mut self, depth: usize) -> Result<Json, JsonError> {
        let (mut items, mut is_first) = (Vec::new(), true);
        while self.has_next(b']', &mut is_first)? {
            items.push(self.value(depth)?);
        }
        items.shrink_to_fit();
        Ok(Json::Array(items))
    }

    fn object(&mut self, depth: usize) -> Result<Json, JsonError> {
        let (mut members, first, mut is_first) = (Object::new(), self.pending.len(), true);
        while let Some(name) = self.next_name(&mut is_first)? {
            let is_embedded = depth == self.embedded.0 && self.embedded.1.contains(&&*name);
            let value = if is_embedded { self.embedded(depth) } else { self.value(depth) }?;
            self.pending.push((name.into_owned(), value));
            if self.pending.len() - first == PENDING_MEMBERS_MAX {
                members.extend(self.pending.drain(first..));
            }
        }
        members.reserve_exact(self.pending.len() - first);
        members.extend(self.pending.drain(first..));
        members.shrink_to_fit();
        Ok(Json::Object(members))
    }

    fn embedded(&mut self, depth: usize) -> Result<Json, JsonError> {
        let (embedded, mut text) = (mem::take(&mut self.embedded), Vec::new());
        self.compact(depth, &mut text)?;
        self.embedded = embedded;
        Ok(if text == b"null" { Json::Null } else { Json::String(write::into_string(text)) })
    }

    #[inline(always)]
    pub(crate) fn token(&mut self, depth: usize) -> Result<Token<'a>, JsonError> {
        self.skip_whitespace();
        match self.peek() {
            Some(b'[' | b'{') if depth == self.depth_max => {
                Err(self.error(&format!("nested more than {depth} levels deep")))
            }
            Some(b'"') => {
                let (start, text) = (self.position + 1, self.string()?);
                let spelling = || &self.text[start..self.position - 1];
                Ok(match text {
                    Cow::Owned(text) if self.marks_escapes && is_escaped(spelling(), &text) => {
                        Token::Escaped(text)
                    }
                    text => Token::String(text),
                })
            }
            Some(b'-' | b'0'..=b'9') => self.number().map(Token::Number),
            _ if self.eat(b"[") => Ok(Token::Array),
            _ if self.eat(b"{") => Ok(Token::Object),
            _ if self.eat(b"null") => Ok(Token::Null),
            _ if self.eat(b"true") => Ok(Token::Bool(true)),
            _ if self.eat(b"false") => Ok(Token::Bool(false)),
            _ => Err(self.unexpected("expected a value")),
        }
    }

    /// Whether another item or member precedes the bracket `end`.
    #[inline(always)]
    pub(crate) fn has_next(&mut self, end: u8, is_first: &mut bool) -> Result<bool, JsonError> {
        self.skip_whitespace();
        if self.eat(&[end]) {
            Ok(false)
        } else if mem::take(is_first) || self.eat(b",") {
            Ok(true)
        } else if end == b']' {
            Err(self.unexpected("expected ',' or ']'"))
        } else {
            Err(self.unexpected("expected ',' or '}'"))
        }
    }

    /// Reads up to the value of the next member. `None` ends the object.
    #[inline(always)]
    pub(crate) fn next_name(
        &mut self,
        is_first: &mut bool,
    ) -> Result<Option<Cow<'a, str>>, JsonError> {
        if !self.has_next(b'}', is_first)? {
            return Ok(None);
        }
        let name = self.string()?;
        self.colon().map(|()| Some(name))
    }

    #[inline(always)]
    pub(super) fn colon(&mut self) -> Result<(), JsonError> {
        self.skip_whitespace();
        if self.eat(b":") { Ok(()) } else { Err(self.unexpected("expected ':'")) }
    }

    /// Borrows the string unless it has escapes.
    #[inline(always)]
    pub(super) fn string(&mut self) -> Result<Cow<'a, str>, JsonError> {
        self.skip_whitespace();
        if !self.eat(b"\"") {
            return Err(self.unexpected("expected a string in double quotes"));
        }
        let (start, end) = (self.position, self.position + write::plain_length(self.rest()));
        if self.text.as_bytes().get(end) != Some(&b'"') {
            return self.string_with_escapes().map(Cow::Owned);
        }
        self.position = end + 1;
        Ok(Cow::Borrowed(&self.text[start..end]))
    }

    fn string_with_escapes(&mut self) -> Result<String, JsonError> {
        let (rest, mut end) = (self.rest(), 0);
        loop {
            end += write::plain_length(rest.get(end..).unwrap_or_default());
            match rest.get(end) {
                None => return Err(self.error("unterminated string")),
                Some(b'"') => break,
                Some(b'\\') => end += 2,
                Some(_) => return Err(self.error("unescaped control character in a string")),
            }
        }
        let quoted = &self.text[self.position - 1..=self.position + end];
        let text = unescape_common(&rest[..end]).or_else(|| serde_json::from_str(quoted).ok());
        let text = text.ok_or_else(|| self.error("invalid escape sequence in a string"))?;
        self.position += end + 1;
        Ok(text)
    }

    #[inline(always)]
    fn number(&mut self) -> Result<&'a str, JsonError> {
        let start = self.position;
        self.eat(b"-");
        if !self.eat(b"0") {
            self.digits()?;
        }
        if self.eat(b".") {
            self.digits()?;
        }
        if self.eat(b"e") || self.eat(b"E") {
            if !self.eat(b"+") {
                self.eat(b"-");
            }
            self.digits()?;
        }
        Ok(&self.text[start..self.position])
    }

    #[inline]
    fn digits(&mut self) -> Result<(), JsonError> {
        let count = self.rest().iter().take_while(|it| it.is_ascii_digit()).count();
        self.position += count;
        if count == 0 { Err(self.error("expected a digit")) } else { Ok(()) }
    }

    #[inline(always)]
    pub(super) fn skip_whitespace(&mut self) {
        loop {
            match self.peek() {
                Some(b' ' | b'\t' | b'\n' | b'\r') => self.position += 1,
                Some(b'/') if self.allows_comments && self.skip_comment() => {}
                _ => return,
            }
        }
    }

    /// Stops at an unterminated comment, which the caller then rejects.
    #[cold]
    fn skip_comment(&mut self) -> bool {
        let rest = &self.text[self.position..];
        let length = match rest.as_bytes() {
            [b'/', b'/', ..] => rest.find(['\n', '\r']).unwrap_or(rest.len()),
            [b'/', b'*', ..] => rest[2..].find("*/").map_or(0, |length| length + 4),
            _ => 0,
        };
        self.position += length;
        length > 0
    }

    #[inline(always)]
    fn eat<const N: usize>(&mut self, token: &[u8; N]) -> bool {
        let is_next = self.rest().first_chunk() == Some(token);
        if is_next {
            self.position += N;
        }
        is_next
    }

    #[inline(always)]
    fn peek(&self) -> Option<u8> {
        self.text.as_bytes().get(self.position).copied()
    }

    #[inline(always)]
    fn rest(&self) -> &'a [u8] {
        &self.text.as_bytes()[self.position..]
    }

    /// Like [`Self::error`] between tokens, where it names common mistakes.
    #[cold]
    fn unexpected(&self, problem: &str) -> JsonError {
        let follows_comma = self.text[..self.position].trim_end().ends_with(',');
        let is_in_number = matches!(
            self.text.as_bytes().split_at(self.position),
            ([.., b'0'..=b'9', b','], [b'0'..=b'9', ..])
                | ([.., b'0'..=b'9'], [b',', b'0'..=b'9', ..])
        );
        self.error(match self.rest() {
            _ if is_in_number => "a number cannot contain a comma: write it like 1234.56",
            [b']' | b'}', ..] if follows_comma => "trailing commas are not allowed",
            [b'/', b'/' | b'*', ..] if !self.allows_comments => "comments are not allowed",
            _ => problem,
        })
    }

    #[cold]
    fn error(&self, problem: &str) -> JsonError {
        JsonError::after(&self.text.as_bytes()[..self.position], problem)
    }
}

/// Resolves the escapes that are frequent in embedded JSON, for each of which `serde_json` would
/// call `memcpy`. `None` if there are others.
fn unescape_common(spelling: &[u8]) -> Option<String> {
    let (mut text, mut bytes) = (Vec::with_capacity(spelling.len()), spelling.iter().copied());
    while let Some(byte) = bytes.next() {
        text.push(match byte {
            b'\\' => match bytes.next()? {
                literal @ (b'"' | b'\\' | b'/') => literal,
                b'n' => b'\n',
                _ => return None,
            },
            _ => byte,
        });
    }
    String::from_utf8(text).ok()
}
