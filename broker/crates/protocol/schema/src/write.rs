//! Appends JSON tokens to a buffer.
//!
//! Short text is copied in words of a fixed size, because a call to musl's `memcpy` takes longer
//! than a whole token.

use std::string::FromUtf8Error;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

const WORD_BYTES: usize = size_of::<u64>();

/// The case of the digits in an escape such as `\u001F`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HexCase {
    /// As Jackson writes them.
    Upper,
    /// As `serde_json` writes them.
    Lower,
}

/// Appends a string with Jackson's escapes.
#[inline]
pub fn string(out: &mut Vec<u8>, text: &str) {
    string_in(out, text, HexCase::Upper);
}

/// Appends a string. Escapes only what JSON requires.
#[inline]
pub fn string_in(out: &mut Vec<u8>, text: &str, case: HexCase) {
    out.push(b'"');
    content(out, text, case);
    out.push(b'"');
}

/// Appends a comma, unless `out` ends with the start of an array or object.
#[inline]
pub fn separator(out: &mut Vec<u8>) {
    if !matches!(out.last(), Some(b'[' | b'{')) {
        out.push(b',');
    }
}

/// Starts the next member of an object.
#[inline]
pub fn name(out: &mut Vec<u8>, name: &str) {
    separator(out);
    string(out, name);
    out.push(b':');
}

/// Converts a buffer of JSON to a string. The writers append only UTF-8, so nothing is replaced.
pub fn into_string(out: Vec<u8>) -> String {
    // The strict check is several times faster.
    String::from_utf8(out).unwrap_or_else(FromUtf8Error::into_utf8_lossy)
}

pub(crate) fn boolean(out: &mut Vec<u8>, value: bool) {
    if value { out.extend_from_slice(b"true") } else { out.extend_from_slice(b"false") }
}

/// Appends an integer.
pub fn integer(out: &mut Vec<u8>, value: i64) {
    out.extend(itoa::Buffer::new().format(value).bytes());
}

/// Appends `bytes` as a string in padded Base64.
pub fn base64(out: &mut Vec<u8>, bytes: &[u8]) {
    out.push(b'"');
    out.extend_from_slice(STANDARD.encode(bytes).as_bytes());
    out.push(b'"');
}

/// Appends a string without its quotes.
pub(crate) fn content(out: &mut Vec<u8>, text: &str, case: HexCase) {
    let mut rest = text.as_bytes();
    while let Some(word) = rest.first_chunk() {
        let (start, plain) = (out.len(), plain_in_word(*word));
        out.extend_from_slice(word);
        if let Some(byte) = word.get(plain) {
            out.truncate(start + plain);
            escape(out, *byte, case);
        }
        rest = &rest[WORD_BYTES.min(plain + 1)..];
    }
    for byte in rest {
        if needs_escape(*byte) { escape(out, *byte, case) } else { out.push(*byte) }
    }
}

/// The number of bytes before the first quote, backslash or control character.
#[inline]
pub(crate) fn plain_length(bytes: &[u8]) -> usize {
    let (words, rest) = bytes.as_chunks();
    for (index, word) in words.iter().enumerate() {
        let plain = plain_in_word(*word);
        if plain < WORD_BYTES {
            return index * WORD_BYTES + plain;
        }
    }
    bytes.len() - rest.len() + rest.iter().take_while(|it| !needs_escape(**it)).count()
}

/// Like [`plain_length`]. A borrow can mark further bytes, but only after the first match.
#[inline]
fn plain_in_word(word: [u8; WORD_BYTES]) -> usize {
    let word = u64::from_le_bytes(word);
    let each = |byte: u8| u64::from_le_bytes([byte; WORD_BYTES]);
    let below = |word: u64, limit: u8| word.wrapping_sub(each(limit)) & !word;
    let found = below(word, b' ') | below(word ^ each(b'"'), 1) | below(word ^ each(b'\\'), 1);
    (found & each(0x80)).trailing_zeros() as usize / 8
}

#[inline]
fn needs_escape(byte: u8) -> bool {
    matches!(byte, ..b' ' | b'"' | b'\\')
}

#[inline]
fn escape(out: &mut Vec<u8>, byte: u8, case: HexCase) {
    let letter = match byte {
        b'"' | b'\\' => byte,
        0x08 => b'b',
        0x0c => b'f',
        b'\n' => b'n',
        b'\r' => b'r',
        b'\t' => b't',
        _ => return ascii_code(out, byte, case),
    };
    out.extend_from_slice(&[b'\\', letter]);
}

/// Appends the `\u` escape of an ASCII character.
pub(crate) fn ascii_code(out: &mut Vec<u8>, byte: u8, case: HexCase) {
    let digits = if case == HexCase::Upper { b"0123456789ABCDEF" } else { b"0123456789abcdef" };
    let [high, low] = [byte >> 4, byte & 0xf].map(|it| digits[usize::from(it)]);
    out.extend_from_slice(&[b'\\', b'u', b'0', b'0', high, low]);
}

#[cfg(test)]
mod tests {
    use rand::rngs::SmallRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    #[test]
    fn escapes_like_serde_json_at_every_position() {
        let mut random = SmallRng::seed_from_u64(1);
        for _ in 0..5000 {
            let length = random.random_range(0..30);
            let mut character = |_| match random.random_range(0..8) {
                0 => char::from(random.random::<u8>()),
                1 => ['"', '\\', '\n', '#', ']', ' ', '😀'][random.random_range(0..7)],
                _ => 'a',
            };
            let (text, mut out): (String, _) = ((0..length).map(&mut character).collect(), vec![]);
            string_in(&mut out, &text, HexCase::Lower);
            assert_eq!(out, serde_json::to_vec(&text).unwrap(), "{text:?}");
            let plain = text.bytes().position(needs_escape).unwrap_or(text.len());
            assert_eq!(plain_length(text.as_bytes()), plain, "{text:?}");
        }
    }
}
