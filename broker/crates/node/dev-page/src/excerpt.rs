//! Keys, values and headers, short enough to be looked at.

use std::fmt::Write;

use serde::Serialize;

/// Bytes that are shown of something that is no text.
const HEX_MAX: usize = 64;

/// The beginning of some bytes.
#[derive(Debug, PartialEq, Eq, Serialize)]
pub(super) struct Excerpt {
    /// The text or, if they are none, hexadecimal digits.
    text: String,
    /// Whether these are hexadecimal digits.
    is_hex: bool,
    /// Bytes that are not shown.
    left_out: usize,
}

impl Excerpt {
    /// The first `max` bytes, or a few less.
    pub(super) fn new(bytes: &[u8], max: usize) -> Self {
        let head = &bytes[..bytes.len().min(max)];
        let is_cut = head.len() < bytes.len();
        let text = match str::from_utf8(head) {
            Ok(text) => Some(text),
            // The cut went through a character.
            Err(error) if is_cut && error.error_len().is_none() => {
                str::from_utf8(&head[..error.valid_up_to()]).ok()
            }
            Err(_) => None,
        };
        match text {
            Some(text) => {
                let left_out = bytes.len() - text.len();
                Self { text: text.to_owned(), is_hex: false, left_out }
            }
            None => Self::hex(bytes, max.min(HEX_MAX)),
        }
    }

    fn hex(bytes: &[u8], max: usize) -> Self {
        let head = &bytes[..bytes.len().min(max)];
        let text = head.iter().fold(String::with_capacity(2 * head.len()), |mut text, byte| {
            // A string takes everything.
            let _ = write!(text, "{byte:02x}");
            text
        });
        Self { text, is_hex: true, left_out: bytes.len() - head.len() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn excerpt(bytes: &[u8], max: usize) -> (String, bool, usize) {
        let Excerpt { text, is_hex, left_out } = Excerpt::new(bytes, max);
        (text, is_hex, left_out)
    }

    #[test]
    fn text_stays_text_and_is_cut_between_characters() {
        assert_eq!(excerpt(b"<b>", 3), ("<b>".to_owned(), false, 0));
        assert_eq!(excerpt("a\u{e9}b".as_bytes(), 2), ("a".to_owned(), false, 3));
        assert_eq!(excerpt(b"", 2), (String::new(), false, 0));
    }

    #[test]
    fn other_bytes_are_hexadecimal() {
        assert_eq!(excerpt(&[0xff, 0x0a], 9), ("ff0a".to_owned(), true, 0));
        // The end of a character is missing, and nothing was cut.
        assert_eq!(excerpt(&[b'a', 0xc3], 9), ("61c3".to_owned(), true, 0));
        let (text, is_hex, left_out) = excerpt(&[0xff; 100], 99);
        assert_eq!((text.len(), is_hex, left_out), (2 * HEX_MAX, true, 100 - HEX_MAX));
    }
}
