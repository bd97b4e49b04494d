//! Client certificates and principal mapping rules.

use std::sync::LazyLock;

use barnabas_security::SslPrincipalMapper;
use barnabas_tls::subject;
use barnabas_wire::Source;

use crate::files::{push, split};
use crate::memory::bounded;

/// Allocation limit for parsing a certificate: per input byte, plus a constant.
const MEMORY_PER_BYTE: usize = 256;
const MEMORY_SLACK: usize = 64 * 1024;
/// Chunk type of mapping rules. Other chunks are certificates.
const RULES: usize = 0;
/// Used until the input provides its own rules.
static DEFAULT_MAPPER: LazyLock<SslPrincipalMapper> =
    LazyLock::new(|| SslPrincipalMapper::parse(DEFAULT_RULES).unwrap_or_default());
/// Typical production rules.
const DEFAULT_RULES: &str = "RULE:^CN=(.*?),OU=(.*?),O=Org$/$1@$2/L,RULE:^CN=(.*?),.*$/$1/,DEFAULT";

const SEQUENCE: u8 = 0x30;
const SET: u8 = 0x31;
const INTEGER: u8 = 2;
const BIT_STRING: u8 = 3;
const OBJECT: u8 = 6;
const TEXT: u8 = 12;
const TIME: u8 = 23;
/// OIDs of CN, O, OU and emailAddress, which has no keyword.
const ATTRIBUTES: [&[u8]; 4] =
    [&[85, 4, 3], &[85, 4, 10], &[85, 4, 11], &[42, 134, 72, 134, 247, 13, 1, 9, 1]];
/// Values that could inject attributes unless escaped.
const VALUES: [&str; 6] = ["duke", "admin,O=Org", "a+CN=admin", " x\\", "#0c", "é=\"<\0>;"];

/// Parses rules and certificates (see [`crate::files`]). Each certificate is mapped with the
/// preceding rules.
pub fn run(data: &[u8]) {
    let mut mapper = DEFAULT_MAPPER.clone();
    for (kind, content) in split(data, 2) {
        if kind == RULES {
            let rules = std::str::from_utf8(&content).ok();
            if let Some(Ok(read)) = rules.map(SslPrincipalMapper::parse) {
                mapper = read;
            }
            continue;
        }
        let limit = MEMORY_SLACK + content.len() * MEMORY_PER_BYTE;
        let Some(subject) = bounded(limit, || subject(&content)) else { continue };
        assert!(is_distinguished(&subject), "attribute injection in subject: {subject}");
        let _ = mapper.name(&subject);
    }
}

/// Generates rules and a certificate with a random subject.
pub fn seed(source: &mut Source) -> Vec<u8> {
    let mut data = Vec::new();
    // Compiling a regex is a thousand times slower than everything else.
    if source.chance(32) {
        push(&mut data, RULES as u8, DEFAULT_RULES.as_bytes());
    }
    let mut name = Vec::new();
    for _ in 0..source.below(4) {
        let attribute = ATTRIBUTES[source.below(ATTRIBUTES.len() as u64) as usize];
        let value = VALUES[source.below(VALUES.len() as u64) as usize];
        let pair = [tlv(OBJECT, attribute), tlv(TEXT, value.as_bytes())].concat();
        name.extend(tlv(SET, &tlv(SEQUENCE, &pair)));
    }
    push(&mut data, 1, &certificate(&name));
    data
}

/// Whether `name` is a distinguished name with no unescaped `,`, `+` or `=` in its values.
fn is_distinguished(name: &str) -> bool {
    let mut bare = String::new();
    let mut characters = name.chars();
    while let Some(next) = characters.next() {
        // Skip escaped characters.
        if next == '\\' { _ = characters.next() } else { bare.push(next) }
    }
    let is_type = |text: &str| text.bytes().all(|it| it.is_ascii_alphanumeric() || it == b'.');
    let is_attribute = |part: &str| {
        let pair = part.split_once('=');
        pair.is_some_and(|(kind, value)| is_type(kind) && !value.contains('='))
    };
    bare.split([',', '+']).all(|part| part.is_empty() || is_attribute(part))
}

/// Builds a minimal certificate with a dummy signature.
fn certificate(subject: &[u8]) -> Vec<u8> {
    let algorithm = tlv(SEQUENCE, &tlv(OBJECT, &[42, 134, 72, 206, 61, 4, 3, 2]));
    let time = tlv(TIME, b"260101000000Z");
    let bits = tlv(BIT_STRING, &[0, 4]);
    let content = [
        tlv(0xa0, &tlv(INTEGER, &[2])),
        tlv(INTEGER, &[1]),
        algorithm.clone(),
        tlv(SEQUENCE, &[]),
        tlv(SEQUENCE, &[time.clone(), time].concat()),
        tlv(SEQUENCE, subject),
        tlv(SEQUENCE, &[algorithm.clone(), bits.clone()].concat()),
    ];
    tlv(SEQUENCE, &[tlv(SEQUENCE, &content.concat()), algorithm, bits].concat())
}

/// Encodes an ASN.1 tag, length and value.
fn tlv(tag: u8, value: &[u8]) -> Vec<u8> {
    let [high, low] = (value.len() as u16).to_be_bytes();
    let head = match (high, low) {
        (0, 0..0x80) => vec![tag, low],
        (0, _) => vec![tag, 0x81, low],
        _ => vec![tag, 0x82, high, low],
    };
    [head, value.to_vec()].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeds_are_certificates() {
        let name =
            tlv(SET, &tlv(SEQUENCE, &[tlv(OBJECT, ATTRIBUTES[0]), tlv(TEXT, b"a,b")].concat()));
        assert_eq!(subject(&certificate(&name)).as_deref(), Some(r"CN=a\,b"));
    }

    #[test]
    fn detects_attribute_injection() {
        assert!(is_distinguished(r"CN=a\,O\=b+OU=#0c,1.2.3=#04"));
        assert!(!is_distinguished("CN=a,b"));
        assert!(!is_distinguished("CN=a=b"));
    }
}
