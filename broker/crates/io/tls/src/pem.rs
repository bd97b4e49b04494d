//! PEM parser that also accepts the single-line form used in properties files, with spaces instead
//! of line breaks (`DefaultSslEngineFactory.PemParser`).

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

/// The start of every PEM object.
pub(crate) const BEGIN: &str = "-----BEGIN ";
const DASHES: &str = "-----";
const LABEL_BYTES_MAX: usize = 48;

/// One object of a PEM text.
#[derive(Debug)]
pub(crate) struct Block<'a> {
    /// Object type, such as `CERTIFICATE`.
    pub(crate) label: &'a str,
    pub(crate) der: Vec<u8>,
    /// Whether the object uses OpenSSL's legacy, pre-PKCS#8 encryption.
    pub(crate) is_encrypted: bool,
}

/// Parses all PEM objects, ignoring the text between them.
///
/// # Errors
///
/// Fails if an object is malformed.
pub(crate) fn blocks(text: &str) -> Result<Vec<Block<'_>>, String> {
    let mut blocks = Vec::new();
    let mut rest = text;
    while let Some((_, after)) = rest.split_once(BEGIN) {
        // Errors quote the label, which would include the key if a dash is missing.
        let begin = after.split_once(DASHES).filter(|(label, _)| label.len() <= LABEL_BYTES_MAX);
        let (label, body) = begin.ok_or("a BEGIN line is not terminated")?;
        let end = format!("-----END {label}-----");
        let (body, after) = body.split_once(&end).ok_or_else(|| format!("{end} is missing"))?;
        let is_header = |line: &&str| line.contains(':');
        let is_encrypted = body.lines().any(|line| line.contains("ENCRYPTED"));
        let digits = body.lines().filter(|line| !is_header(line)).flat_map(str::chars);
        let digits: String = digits.filter(|char| !char.is_whitespace()).collect();
        let der = STANDARD.decode(digits).map_err(|_| format!("{label} is not base64"))?;
        blocks.push(Block { label, der, is_encrypted });
        rest = after;
    }
    Ok(blocks)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ignores_line_breaks_and_surrounding_text() {
        let text = "subject=CN = a\n-----BEGIN A-----\nAQ\nID\n-----END A-----\n\
            Bag Attributes\n-----BEGIN B C----- BA UG -----END B C-----";
        let blocks: Vec<_> =
            blocks(text).unwrap().into_iter().map(|block| (block.label, block.der)).collect();
        assert_eq!(blocks, [("A", vec![1, 2, 3]), ("B C", vec![4, 5, 6])]);
    }

    #[test]
    fn rejects_malformed_pem() {
        for text in ["-----BEGIN A", "-----BEGIN A-----\nAQID", "-----BEGIN A-----?-----END A-----"]
        {
            assert!(blocks(text).is_err(), "{text}");
        }
        assert!(blocks("no PEM").unwrap().is_empty());
    }
}
