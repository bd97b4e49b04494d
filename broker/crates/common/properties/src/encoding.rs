//! Decodes text files.

use thiserror::Error;

/// Text that was neither UTF-8 nor UTF-16 with a byte order mark.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
#[error(
    "line {line} is not UTF-8: convert the file with `iconv -f ENCODING -t UTF-8`, where ENCODING \
     is the one that it has, such as ISO-8859-1 or UTF-16LE"
)]
pub struct EncodingError {
    /// The line, from 1.
    pub line: usize,
}

/// Decodes UTF-8, or UTF-16 with a byte order mark. Lines of the result end with `\n`.
///
/// Other bytes become replacement characters, so that they do not matter in a comment. The parsers
/// of this crate reject them anywhere else. Pass other text to [`check_decoded`].
#[must_use]
pub fn decode(bytes: &[u8]) -> String {
    Vec::from_iter(lines(&encoding_rs::UTF_8.decode(bytes).0)).join("\n")
}

/// Checks a result of [`decode`] in which every character matters.
///
/// # Errors
/// [`EncodingError`].
pub fn check_decoded(text: &str) -> Result<(), EncodingError> {
    match lines(text).position(|line| line.contains(UNDECODED)) {
        Some(index) => Err(EncodingError { line: index + 1 }),
        None => Ok(()),
    }
}

/// What [`decode`] returns for other encodings. UTF-16 without a byte order mark has NULs.
pub const UNDECODED: [char; 2] = [char::REPLACEMENT_CHARACTER, '\0'];

/// Splits at LF, CRLF and CR. Drops a byte order mark at the start of any line, since
/// concatenated files have one for each part.
pub(crate) fn lines(text: &str) -> impl Iterator<Item = &str> {
    let lines = text.split("\r\n").flat_map(|part| part.split(['\n', '\r']));
    lines.map(|line| line.trim_start_matches('\u{feff}'))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{JaasFile, JavaOptions, parse};

    const TEXT: &str = "a=p\u{e4}ss\n\nb=2\n";

    fn wide(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(bytes).collect()
    }

    #[test]
    fn decodes_unicode_with_any_line_ending() {
        for ending in ["\n", "\r\n", "\r"] {
            let text = TEXT.replace('\n', ending);
            let marked = format!("\u{feff}{text}");
            for bytes in [
                text.into_bytes(),
                wide(&marked, u16::to_le_bytes),
                wide(&marked, u16::to_be_bytes),
                marked.into_bytes(),
            ] {
                assert_eq!(decode(&bytes), TEXT, "{bytes:?}");
            }
        }
    }

    #[test]
    fn other_encodings_matter_only_outside_comments() {
        let properties = parse(&decode(b"# Gr\xf6\xdfe\na=p\xc3\xa4ss")).unwrap();
        assert_eq!(properties[0].value, "p\u{e4}ss");
        let jaas = |bytes| JaasFile::parse(&decode(bytes), &JavaOptions::default());
        assert!(jaas(b"// Gr\xf6\xdfe\nA { /* \xe4 */ m required; };").is_ok());
        let error = jaas(b"A {\nm required\np=\"p\xe4ss\"; };").unwrap_err().to_string();
        assert!(error.starts_with("line 3: ") && error.contains("UTF-8"), "{error}");
    }

    #[test]
    fn rejects_properties_in_other_and_mixed_encodings() {
        let utf16 = wide("\u{feff}a=1\n", u16::to_le_bytes);
        for (bytes, line) in [
            (b"a=1\nb=p\xe4ss".to_vec(), 2),
            (b"a=1,\\\n2\n\xe4=3".to_vec(), 3),
            (utf16[2..].to_vec(), 1),
            (utf16[..5].to_vec(), 1),
            (b"\xff\xfe\0\0a\0\0\0".to_vec(), 1),
            ([&utf16[..], b"b=2\n"].concat(), 2),
            ([b"b=2\n", &utf16[..]].concat(), 2),
        ] {
            assert_eq!(parse(&decode(&bytes)), Err(EncodingError { line }.into()), "{bytes:?}");
        }
        assert_eq!(check_decoded(&decode(b"a\n# \xe4")), Err(EncodingError { line: 2 }));
    }
}
