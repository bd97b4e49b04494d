//! SCRAM message parsing: comma-separated `name=value` attributes (RFC 5802, section 7).

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

/// An invalid message from the peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::sasl) struct Malformed;

/// Reads the attributes of a message in the order that the RFC requires.
#[derive(Clone, Debug)]
pub(super) struct Attributes<'a> {
    rest: Option<&'a str>,
}

impl<'a> Attributes<'a> {
    pub(super) fn new(text: &'a str) -> Self {
        Self { rest: Some(text) }
    }

    /// The value of the next attribute, which must have this name and a value.
    pub(super) fn take(&mut self, name: char) -> Result<&'a str, Malformed> {
        let (attribute, rest) = split(self.rest.ok_or(Malformed)?);
        let value = attribute.strip_prefix(name).and_then(|rest| rest.strip_prefix('='));
        self.rest = rest;
        value.filter(|value| !value.is_empty()).ok_or(Malformed)
    }

    /// Like [`Self::take`], for an optional attribute.
    pub(super) fn take_if_present(&mut self, name: char) -> Result<Option<&'a str>, Malformed> {
        let begins = self
            .rest
            .is_some_and(|rest| rest.strip_prefix(name).is_some_and(|rest| rest.starts_with('=')));
        begins.then(|| self.take(name)).transpose()
    }

    /// The remaining attributes, which are extensions.
    pub(super) fn rest(self) -> impl Iterator<Item = &'a str> {
        self.rest.into_iter().flat_map(|rest| rest.split(','))
    }
}

/// Splits at the first comma.
pub(super) fn split(text: &str) -> (&str, Option<&str>) {
    match text.split_once(',') {
        Some((first, rest)) => (first, Some(rest)),
        None => (text, None),
    }
}

pub(super) fn text(message: &[u8]) -> Result<&str, Malformed> {
    std::str::from_utf8(message).ok().filter(|text| !text.contains('\0')).ok_or(Malformed)
}

/// A nonce has printable characters only.
pub(super) fn is_nonce(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_graphic() && byte != b',')
}

pub(super) fn encode(bytes: &[u8]) -> String {
    STANDARD.encode(bytes)
}

pub(super) fn decode(text: &str) -> Result<Vec<u8>, Malformed> {
    STANDARD.decode(text).map_err(|_| Malformed)
}

/// Escapes `,` and `=` in a username.
pub(super) fn escape(name: &str) -> String {
    name.replace('=', "=3D").replace(',', "=2C")
}

pub(super) fn unescape(name: &str) -> Result<String, Malformed> {
    let mut parts = name.split('=');
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (character, rest) = match (part.strip_prefix("2C"), part.strip_prefix("3D")) {
            (Some(rest), _) => (',', rest),
            (_, Some(rest)) => ('=', rest),
            (None, None) => return Err(Malformed),
        };
        text.push(character);
        text.push_str(rest);
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn username_escaping_round_trips() {
        for name in ["alice", "a=b,c", "=2C", ",,==", "CN=x,O=y"] {
            assert_eq!(unescape(&escape(name)), Ok(name.to_owned()));
            assert!(!escape(name).contains(','));
        }
        assert_eq!(unescape("a=2c"), Err(Malformed));
        assert_eq!(unescape("a="), Err(Malformed));
    }
}
