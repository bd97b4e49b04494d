//! Certificates of clients, and the rules that make names of users from their subjects.

use std::sync::LazyLock;

use barnabas_security::SslPrincipalMapper;
use barnabas_tls::subject;
use barnabas_wire::Source;

use crate::files::{push, split};
use crate::memory::bounded;

/// Memory of reading a certificate, for each of its bytes, and on top.
const MEMORY_PER_BYTE: usize = 256;
const MEMORY_SLACK: usize = 64 * 1024;
/// Files of these numbers are rules; the others are certificates.
const RULES: usize = 0;
/// Count as long as the input has none.
static USUAL: LazyLock<SslPrincipalMapper> =
    LazyLock::new(|| SslPrincipalMapper::parse(USUAL_RULES).unwrap_or_default());
/// As people have them.
const USUAL_RULES: &str = "RULE:^CN=(.*?),OU=(.*?),O=Org$/$1@$2/L,RULE:^CN=(.*?),.*$/$1/,DEFAULT";

const SEQUENCE: u8 = 0x30;
const SET: u8 = 0x31;
const INTEGER: u8 = 2;
const BIT_STRING: u8 = 3;
const OBJECT: u8 = 6;
const TEXT: u8 = 12;
const TIME: u8 = 23;
/// CN, O, OU, and the address of e-mail, which has no short name.
const ATTRIBUTES: [&[u8]; 4] =
    [&[85, 4, 3], &[85, 4, 10], &[85, 4, 11], &[42, 134, 72, 134, 247, 13, 1, 9, 1]];
/// Values that could pass for more than they are.
const VALUES: [&str; 6] = ["duke", "admin,O=Org", "a+CN=admin", " x\\", "#0c", "é=\"<\0>;"];

/// Reads rules and certificates (see [`crate::files`]): the rules before a certificate make the
/// name.
pub fn run(data: &[u8]) {
    let mut mapper = USUAL.clone();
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
        assert!(is_distinguished(&subject), "a value passes for another attribute: {subject}");
        let _ = mapper.name(&subject);
    }
}

/// Some rules, and a certificate with a subject that is made up.
pub fn seed(source: &mut Source) -> Vec<u8> {
    let mut data = Vec::new();
    // To compile a pattern takes a thousand times as long as all else.
    if source.chance(32) {
        push(&mut data, RULES as u8, USUAL_RULES.as_bytes());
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

/// Whether a name is attributes with values, of which none has a comma, a plus or an equals sign
/// that could begin another.
fn is_distinguished(name: &str) -> bool {
    let mut bare = String::new();
    let mut characters = name.chars();
    while let Some(next) = characters.next() {
        // What is escaped means nothing.
        if next == '\\' { _ = characters.next() } else { bare.push(next) }
    }
    let is_type = |text: &str| text.bytes().all(|it| it.is_ascii_alphanumeric() || it == b'.');
    let is_attribute = |part: &str| {
        let pair = part.split_once('=');
        pair.is_some_and(|(kind, value)| is_type(kind) && !value.contains('='))
    };
    bare.split([',', '+']).all(|part| part.is_empty() || is_attribute(part))
}

/// The least that is a certificate, signed by nobody.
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

/// A value of ASN.1 with its type and length.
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
    fn a_forged_attribute_is_noticed() {
        assert!(is_distinguished(r"CN=a\,O\=b+OU=#0c,1.2.3=#04"));
        assert!(!is_distinguished("CN=a,b"));
        assert!(!is_distinguished("CN=a=b"));
    }
}
