//! Decodes configuration files as editors and shells save them.

use thiserror::Error;

const UTF8_MARK: &[u8] = b"\xef\xbb\xbf";

/// Bytes that are not text in a supported encoding.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
#[non_exhaustive]
pub enum EncodingError {
    /// The file starts as UTF-16, but is truncated or has an unpaired surrogate.
    #[error("the file starts as UTF-16 but is not valid UTF-16: save it as UTF-8")]
    Utf16,
    /// The file has a NUL character.
    #[error(
        "line {line} has a NUL character, so the file is binary, UTF-32 or of mixed encodings: \
         save it as UTF-8"
    )]
    Nul {
        /// Line of the first NUL, from 1.
        line: usize,
    },
    /// Text in an 8-bit encoding was appended to a UTF-16 file.
    #[error("line {line} mixes UTF-16 with another encoding: save the file as UTF-8")]
    Mixed {
        /// Line on which the other encoding begins, from 1.
        line: usize,
    },
}

/// Decodes a text file. The result has no byte order marks, and its lines end with `\n`.
///
/// UTF-16 is detected with or without a byte order mark. In other files, each line is UTF-8 if it
/// is valid UTF-8, and ISO 8859-1 otherwise. So a comment does not change how a value is read.
///
/// # Errors
/// [`EncodingError`].
pub fn decode(bytes: &[u8]) -> Result<String, EncodingError> {
    decode_with(bytes, |line| std::str::from_utf8(line).map_or_else(|_| latin1(line), Into::into))
}

/// Like [`decode`], but reads UTF-8 as ISO 8859-1, as `java.util.Properties.load` does. The
/// results differ only for UTF-8 outside ASCII, and have the same line numbers.
///
/// # Errors
/// [`EncodingError`].
pub fn decode_as_java(bytes: &[u8]) -> Result<String, EncodingError> {
    decode_with(bytes, latin1)
}

/// Splits at LF, CRLF and CR. Drops a byte order mark at the start of any line, since
/// concatenated files have one for each part.
pub(crate) fn lines(text: &str) -> impl Iterator<Item = &str> {
    let lines = text.split("\r\n").flat_map(|part| part.split(['\n', '\r']));
    lines.map(|line| line.trim_start_matches('\u{feff}'))
}

fn decode_with(bytes: &[u8], decode_line: fn(&[u8]) -> String) -> Result<String, EncodingError> {
    let text = match bytes {
        [0xff, 0xfe, ..] | [1..=0x7f, 0, ..] => utf16(bytes, u16::from_le_bytes)?,
        [0xfe, 0xff, ..] | [0, 1..=0x7f, ..] => utf16(bytes, u16::from_be_bytes)?,
        _ => bytes
            .split_inclusive(|byte| matches!(byte, b'\n' | b'\r'))
            .map(|line| decode_line(line.strip_prefix(UTF8_MARK).unwrap_or(line)))
            .collect(),
    };
    let lines: Vec<&str> = lines(&text).collect();
    match lines.iter().position(|line| line.contains('\0')) {
        Some(index) => Err(EncodingError::Nul { line: index + 1 }),
        None => Ok(lines.join("\n")),
    }
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String, EncodingError> {
    let (pairs, []) = bytes.as_chunks::<2>() else { return Err(EncodingError::Utf16) };
    let text: String = char::decode_utf16(pairs.iter().copied().map(unit))
        .collect::<Result<_, _>>()
        .map_err(|_| EncodingError::Utf16)?;
    // ASCII appended to a UTF-16 file decodes without an error, as one line of CJK characters.
    // The settings in that line would be lost.
    let is_appended = |line: &str| {
        let first = line.chars().next().and_then(|first| u16::try_from(first).ok());
        first.is_some_and(|first| first.to_le_bytes().iter().all(|byte| matches!(byte, 1..=0x7f)))
    };
    let appended = lines(&text).position(is_appended);
    match appended {
        Some(index) => Err(EncodingError::Mixed { line: index + 1 }),
        None => Ok(text),
    }
}

fn latin1(bytes: &[u8]) -> String {
    bytes.iter().copied().map(char::from).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "a=p\u{e4}ss\n\nb=2\n";

    fn wide(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(bytes).collect()
    }

    #[test]
    fn decodes_all_encodings_and_line_endings() {
        for ending in ["\n", "\r\n", "\r"] {
            let text = TEXT.replace('\n', ending);
            let marked = format!("\u{feff}{text}");
            for bytes in [
                text.clone().into_bytes(),
                marked.clone().into_bytes(),
                text.chars().map(|character| u8::try_from(character).unwrap()).collect(),
                wide(&text, u16::to_le_bytes),
                wide(&text, u16::to_be_bytes),
                wide(&marked, u16::to_le_bytes),
                wide(&marked, u16::to_be_bytes),
            ] {
                assert_eq!(decode(&bytes).as_deref(), Ok(TEXT), "{bytes:?}");
            }
        }
        assert_eq!(decode(b"").as_deref(), Ok(""));
    }

    #[test]
    fn decodes_utf8_value_after_latin1_comment() {
        let text = decode(b"# Gr\xf6\xdfe\na=p\xc3\xa4ss").unwrap();
        assert_eq!(text, "# Gr\u{f6}\u{df}e\na=p\u{e4}ss");
    }

    #[test]
    fn java_reads_each_byte_as_a_character() {
        let text = decode_as_java(b"\xef\xbb\xbfa=\xc3\xa4\n\xef\xbb\xbfb=\xe4").unwrap();
        assert_eq!(text, "a=\u{c3}\u{a4}\nb=\u{e4}");
    }

    #[test]
    fn rejects_binary_truncated_and_mixed_files() {
        let utf16 = wide("\u{feff}a=1\n", u16::to_le_bytes);
        assert_eq!(decode(&utf16[..5]), Err(EncodingError::Utf16));
        assert_eq!(decode(b"\xff\xfe\0\0a\0\0\0"), Err(EncodingError::Nul { line: 1 }));
        let (appended, prepended) = ([&utf16[..], b"b=2\n"], [&b"b=2\n"[..], &utf16[..]]);
        assert_eq!(decode(&appended.concat()), Err(EncodingError::Mixed { line: 2 }));
        assert_eq!(decode(&prepended.concat()), Err(EncodingError::Nul { line: 2 }));
    }
}
