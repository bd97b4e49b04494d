//! The text between key and value in a line.

use crate::text::unescape;

/// The value of `--key-separator`. Never empty.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Separator(Vec<u8>);

impl Separator {
    /// Resolves `\t`, `\r` and `\xNN`. Any other backslash is literal.
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let mut bytes = Vec::new();
        let mut rest = text.chars();
        while let Some(next) = rest.next() {
            let mut after = rest.clone();
            if next == '\\'
                && rest.as_str().starts_with(['t', 'r', 'x'])
                && let Ok(byte) = unescape(&mut after)
            {
                bytes.push(byte);
                rest = after;
            } else {
                bytes.extend(next.encode_utf8(&mut [0; 4]).bytes());
            }
        }
        if bytes.is_empty() || bytes.contains(&b'\n') {
            return Err(
                "separator must be non-empty and contain no newline, e.g. : or \\t".to_owned()
            );
        }
        Ok(Self(bytes))
    }

    /// The parts between all occurrences.
    pub(super) fn split_all<'a>(&self, mut line: &'a [u8]) -> Vec<&'a [u8]> {
        let mut parts = Vec::new();
        while let Some((part, rest)) = self.split(line) {
            parts.push(part);
            line = rest;
        }
        parts.push(line);
        parts
    }

    /// The parts before and after the first occurrence.
    pub(super) fn split<'a>(&self, line: &'a [u8]) -> Option<(&'a [u8], &'a [u8])> {
        let at = line.windows(self.0.len()).position(|window| window == self.0.as_slice())?;
        Some((&line[..at], &line[at + self.0.len()..]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decodes_only_supported_escapes() {
        let cases = [
            (r"\t", "\t"),
            ("\t", "\t"),
            (r"\x1f", "\x1f"),
            (r"\x5ct", r"\t"),
            (r"\\", r"\\"),
            (r"\n", r"\n"),
            (r"\", r"\"),
            (r"\|", r"\|"),
            ("§", "§"),
        ];
        for (text, expected) in cases {
            assert_eq!(Separator::parse(text), Ok(Separator(expected.into())), "{text}");
        }
        for wrong in ["", "\n", r"\x0a"] {
            assert!(Separator::parse(wrong).is_err(), "{wrong}");
        }
    }
}
