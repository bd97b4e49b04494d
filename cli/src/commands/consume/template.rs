//! kcat-compatible record format strings.

use barnabas_records::Record;
use barnabas_schema::write;

use crate::text::{printable_bytes, unescape};

/// A parsed format string.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Template(Vec<Piece>);

#[derive(Clone, Debug, PartialEq, Eq)]
enum Piece {
    Bytes(Vec<u8>),
    Topic,
    Partition,
    Offset,
    Timestamp,
    Key,
    KeyLength,
    Value,
    ValueLength,
    Headers,
}

impl Template {
    /// The default format: the value and a newline.
    pub(super) fn value() -> Self {
        Self(vec![Piece::Value, Piece::Bytes(b"\n".to_vec())])
    }

    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let mut pieces = Vec::new();
        let mut bytes = Vec::new();
        let mut rest = text.chars();
        while let Some(next) = rest.next() {
            match next {
                '%' => {
                    let letter = rest.next();
                    if letter == Some('%') {
                        bytes.push(b'%');
                        continue;
                    }
                    let piece = letter.and_then(piece).ok_or_else(|| unknown(letter))?;
                    pieces.push(Piece::Bytes(std::mem::take(&mut bytes)));
                    pieces.push(piece);
                }
                '\\' => bytes.push(unescape(&mut rest)?),
                other => bytes.extend(other.encode_utf8(&mut [0; 4]).bytes()),
            }
        }
        pieces.push(Piece::Bytes(bytes));
        pieces.retain(|piece| !matches!(piece, Piece::Bytes(bytes) if bytes.is_empty()));
        Ok(Self(pieces))
    }

    /// Appends a record, escaping its contents if the output is a terminal.
    pub(super) fn fill(
        &self,
        out: &mut Vec<u8>,
        topic: &str,
        partition: i32,
        record: &Record<'_>,
        is_terminal: bool,
    ) {
        let write_untrusted = |out: &mut Vec<u8>, bytes: &[u8]| {
            if is_terminal {
                out.extend(printable_bytes(bytes).bytes());
            } else {
                out.extend(bytes);
            }
        };
        for piece in &self.0 {
            match piece {
                Piece::Bytes(bytes) => out.extend(bytes),
                Piece::Topic => write_untrusted(out, topic.as_bytes()),
                Piece::Partition => write::integer(out, partition.into()),
                Piece::Offset => write::integer(out, record.offset),
                Piece::Timestamp => write::integer(out, record.timestamp),
                Piece::Key => write_untrusted(out, record.key.unwrap_or_default()),
                Piece::KeyLength => out.extend(length(record.key).bytes()),
                Piece::Value => write_untrusted(out, record.value.unwrap_or_default()),
                Piece::ValueLength => out.extend(length(record.value).bytes()),
                Piece::Headers => write_untrusted(out, &headers(record)),
            }
        }
    }
}

fn piece(letter: char) -> Option<Piece> {
    Some(match letter {
        't' => Piece::Topic,
        'p' => Piece::Partition,
        'o' => Piece::Offset,
        'T' => Piece::Timestamp,
        'k' => Piece::Key,
        'K' => Piece::KeyLength,
        's' => Piece::Value,
        'S' => Piece::ValueLength,
        'h' => Piece::Headers,
        _ => return None,
    })
}

fn unknown(letter: Option<char>) -> String {
    let letter = letter.map_or_default(String::from);
    format!("unknown placeholder %{letter}: expected one of %t %p %o %T %k %K %s %S %h %%")
}

/// Formats a length. Null is -1, as in kcat.
fn length(bytes: Option<&[u8]>) -> String {
    bytes.map_or_else(|| "-1".to_owned(), |bytes| bytes.len().to_string())
}

/// Formats headers as comma-separated `name=value` pairs.
fn headers(record: &Record<'_>) -> Vec<u8> {
    let header = |header: barnabas_records::RecordHeader<'_>| {
        [header.key, b"=", header.value.unwrap_or_default()].concat()
    };
    record.headers().map(header).collect::<Vec<_>>().join(&b","[..])
}

#[cfg(test)]
mod tests {
    use barnabas_records::{BatchBuilder, BatchOptions, RecordBatch};

    use super::*;

    fn filled(text: &str, is_terminal: bool) -> Vec<u8> {
        let headers: [(&[u8], Option<&[u8]>); 2] = [(b"a", Some(b"1")), (b"b", None)];
        let options = BatchOptions { base_offset: 5, ..BatchOptions::default() };
        let mut builder = BatchBuilder::new(options);
        builder.append_with_headers(7, None, Some(b"v\x1b"), &headers);
        let batch = RecordBatch::parse(&builder.build().to_bytes()).unwrap();
        let payload = batch.payload();
        let record = batch.records(&payload).next().unwrap().unwrap();
        let mut out = Vec::new();
        Template::parse(text).unwrap().fill(&mut out, "t", 3, &record, is_terminal);
        out
    }

    #[test]
    fn formats_records_like_kcat() {
        let text = r"%t[%p]@%o %T %K:%k %S:%s %h 100%%\x00\n";
        assert_eq!(filled(text, false), b"t[3]@5 7 -1: 2:v\x1b a=1,b= 100%\0\n");
        assert_eq!(filled("%s", true), b"v\\u{1b}");
        assert_eq!(Template::parse("%s\\n"), Ok(Template::value()));
    }

    #[test]
    fn rejects_invalid_format_strings() {
        for wrong in ["%", "%y", "\\", "\\q", "\\x0", "\\xzz"] {
            assert!(Template::parse(wrong).is_err(), "{wrong}");
        }
    }
}
