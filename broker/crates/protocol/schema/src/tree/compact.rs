//! Rewrites JSON text as printing its tree would, without building the tree.

use std::borrow::Cow;

use super::Json;
use super::parse::{JsonError, Parser, Token};
use crate::write;

impl Json {
    /// Appends the text that `{}` prints for [`Self::from_slice`]. Appends nothing on failure. Only
    /// a document that repeats a member needs the memory of a tree.
    pub fn compact(text: &[u8], out: &mut Vec<u8>) -> Result<(), JsonError> {
        let start = out.len();
        let mut parser = Parser::of_slice(text)?;
        let result = parser.compact(0, out).and_then(|()| parser.finish());
        result.inspect_err(|_| out.truncate(start))
    }
}

impl Parser<'_> {
    /// Appends the next value.
    pub(super) fn compact(&mut self, depth: usize, out: &mut Vec<u8>) -> Result<(), JsonError> {
        let (start, length) = (self.position, out.len());
        let mut copier =
            Copier { parser: self, out, copied: start, names: Vec::new(), may_repeat: false };
        copier.value(depth)?;
        copier.copy_until(copier.parser.position);
        if copier.may_repeat {
            out.truncate(length);
            self.position = start;
            self.value(depth)?.write(out, false);
        }
        Ok(())
    }
}

/// Copies the source in runs, which end only at whitespace and at strings with escapes.
struct Copier<'a, 'text> {
    parser: &'a mut Parser<'text>,
    out: &'a mut Vec<u8>,
    /// The start of the current run.
    copied: usize,
    /// The hashes of the names in the open objects.
    names: Vec<u64>,
    may_repeat: bool,
}

impl Copier<'_, '_> {
    fn value(&mut self, depth: usize) -> Result<(), JsonError> {
        let start = self.skip_whitespace();
        match self.parser.token(depth)? {
            Token::String(Cow::Owned(text)) | Token::Escaped(text) => self.replace(start, &text),
            Token::Array => {
                let mut is_first = true;
                while self.has_next(b']', &mut is_first)? {
                    self.value(depth + 1)?;
                }
            }
            Token::Object => self.object(depth + 1)?,
            _ => {}
        }
        Ok(())
    }

    fn object(&mut self, depth: usize) -> Result<(), JsonError> {
        let (first, mut is_first) = (self.names.len(), true);
        if first == 0 {
            self.names.reserve(32);
        }
        while self.has_next(b'}', &mut is_first)? {
            let start = self.skip_whitespace();
            let name = self.parser.string()?;
            if let Cow::Owned(name) = &name {
                self.replace(start, name);
            }
            self.names.push(hash(&name));
            self.skip_whitespace();
            self.parser.colon()?;
            self.value(depth)?;
        }
        let names = &mut self.names[first..];
        names.sort_unstable();
        self.may_repeat |= names.windows(2).any(|pair| pair[0] == pair[1]);
        self.names.truncate(first);
        Ok(())
    }

    #[inline(always)]
    fn has_next(&mut self, end: u8, is_first: &mut bool) -> Result<bool, JsonError> {
        self.skip_whitespace();
        self.parser.has_next(end, is_first)
    }

    /// Returns the position of the next token.
    #[inline(always)]
    fn skip_whitespace(&mut self) -> usize {
        let start = self.parser.position;
        self.parser.skip_whitespace();
        if self.parser.position > start {
            self.copy_until(start);
        }
        self.parser.position
    }

    /// Rewrites the string that was just read from `start`.
    fn replace(&mut self, start: usize, text: &str) {
        self.copy_until(start);
        write::string(self.out, text);
    }

    /// Ends the run at `end`, and starts the next one at the parser's position.
    #[inline(never)]
    fn copy_until(&mut self, end: usize) {
        self.out.extend_from_slice(&self.parser.text.as_bytes()[self.copied..end]);
        self.copied = self.parser.position;
    }
}

/// FNV-1a. A collision only costs the time to build the tree.
fn hash(name: &str) -> u64 {
    let step = |hash: u64, byte: u8| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3);
    name.bytes().fold(0xcbf2_9ce4_8422_2325, step)
}
