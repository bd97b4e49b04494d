//! Truncates keys, values and headers for display.

use std::fmt::Write;

use serde::Serialize;

/// A displayable prefix of a byte string.
#[derive(Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(super) struct Excerpt {
    /// UTF-8 text, or hexadecimal digits for binary data.
    pub text: String,
    is_hex: bool,
    /// The number of omitted bytes.
    left_out: usize,
    /// The data as a big-endian integer, if it is binary and has the size of one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    integer: Option<String>,
}

impl Excerpt {
    /// Takes up to `max` bytes, without splitting a character.
    pub(super) fn new(bytes: &[u8], max: usize) -> Self {
        let head = &bytes[..bytes.len().min(max)];
        let is_truncated = head.len() < bytes.len();
        let text = match str::from_utf8(head) {
            Ok(text) => Some(text),
            // Truncation split a character.
            Err(error) if is_truncated && error.error_len().is_none() => {
                str::from_utf8(&head[..error.valid_up_to()]).ok()
            }
            Err(_) => None,
        };
        // Binary integers are often valid UTF-8.
        let is_control = |it: char| it.is_control() && !it.is_ascii_whitespace();
        let is_integer = |text: &str| integer(bytes).is_some() && text.contains(is_control);
        match text.filter(|text| !text.contains('\0') && !is_integer(text)) {
            Some(text) => {
                let left_out = bytes.len() - text.len();
                Self { text: text.to_owned(), is_hex: false, left_out, integer: None }
            }
            None => Self::hex(bytes, max),
        }
    }

    fn hex(bytes: &[u8], max: usize) -> Self {
        let head = &bytes[..bytes.len().min(max)];
        let text = head.iter().fold(String::with_capacity(2 * head.len()), |mut text, byte| {
            // Writing to a `String` cannot fail.
            let _ = write!(text, "{byte:02x}");
            text
        });
        let integer = integer(bytes).map(|it| it.to_string());
        Self { text, is_hex: true, left_out: bytes.len() - head.len(), integer }
    }
}

/// Reads what Kafka's `IntegerSerializer` and `LongSerializer` write.
pub(crate) fn integer(bytes: &[u8]) -> Option<i64> {
    let short = || bytes.try_into().ok().map(i32::from_be_bytes).map(i64::from);
    bytes.try_into().ok().map(i64::from_be_bytes).or_else(short)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn excerpt(bytes: &[u8], max: usize) -> (String, bool, usize) {
        let Excerpt { text, is_hex, left_out, .. } = Excerpt::new(bytes, max);
        (text, is_hex, left_out)
    }

    #[test]
    fn truncates_text_at_character_boundary() {
        assert_eq!(excerpt(b"<b>", 3), ("<b>".to_owned(), false, 0));
        assert_eq!(excerpt("a\u{e9}b".as_bytes(), 2), ("a".to_owned(), false, 3));
        assert_eq!(excerpt(b"", 2), (String::new(), false, 0));
    }

    #[test]
    fn displays_binary_data_as_hex() {
        assert_eq!(excerpt(&[0xff, 0x0a], 9), ("ff0a".to_owned(), true, 0));
        // The input itself ends in an incomplete character.
        assert_eq!(excerpt(&[b'a', 0xc3], 9), ("61c3".to_owned(), true, 0));
        let (text, is_hex, left_out) = excerpt(&[0xff; 100], 99);
        assert_eq!((text.len(), is_hex, left_out), (198, true, 1));
        assert_eq!(excerpt(&42_i64.to_be_bytes(), 9), ("000000000000002a".to_owned(), true, 0));
    }
}
