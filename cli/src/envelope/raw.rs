//! Splits JSON into raw source slices. A parsed `Value` would round numbers, sort members and drop
//! duplicates.

use std::borrow::Cow;

use barnabas_schema::Json;
use serde::de::IgnoredAny;
use serde_json::Deserializer;

const WHITESPACE: [char; 4] = [' ', '\t', '\r', '\n'];

/// One valid JSON value, without surrounding whitespace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Raw<'a>(&'a str);

pub(super) struct UnpairedSurrogate;

impl<'a> Raw<'a> {
    pub(super) fn parse(text: &'a str) -> serde_json::Result<Self> {
        serde_json::from_str::<IgnoredAny>(text)?;
        Ok(Self(text.trim_matches(WHITESPACE)))
    }

    pub(super) fn text(self) -> &'a str {
        self.0
    }

    pub(super) fn is_null(self) -> bool {
        self.0 == "null"
    }

    /// The content of a string; `None` for other types. An unpaired surrogate is an error.
    pub(super) fn string(self) -> Option<Result<Cow<'a, str>, UnpairedSurrogate>> {
        let content = self.0.strip_prefix('"')?.strip_suffix('"')?;
        if !content.contains('\\') {
            return Some(Ok(content.into()));
        }
        let Ok(Json::String(text)) = Json::parse(self.0) else {
            return Some(Err(UnpairedSurrogate));
        };
        Some(Ok(text.into()))
    }

    /// The items of an array; `None` for other types.
    pub(super) fn items(self) -> Option<impl Iterator<Item = Raw<'a>>> {
        self.0.strip_prefix('[')?.strip_suffix(']').map(values)
    }

    /// The names and values of an object, in order; `None` for other types.
    pub(super) fn members(self) -> Option<impl Iterator<Item = (Raw<'a>, Raw<'a>)>> {
        let mut parts = values(self.0.strip_prefix('{')?.strip_suffix('}')?);
        Some(std::iter::from_fn(move || Some((parts.next()?, parts.next()?))))
    }

    /// The text without whitespace between tokens.
    pub(super) fn compact(self) -> Vec<u8> {
        let (mut is_in_string, mut is_escaped) = (false, false);
        let mut text = self.0.as_bytes().to_vec();
        text.retain(|byte| {
            is_in_string ^= *byte == b'"' && !is_escaped;
            is_escaped = *byte == b'\\' && !is_escaped;
            // Outside strings, valid JSON has no other bytes up to the space.
            is_in_string || *byte > b' '
        });
        text
    }
}

/// The values between the brackets of a valid array or object.
fn values(mut rest: &str) -> impl Iterator<Item = Raw<'_>> {
    std::iter::from_fn(move || {
        let text = rest.trim_start_matches([' ', '\t', '\r', '\n', ',', ':']);
        let mut stream = Deserializer::from_str(text).into_iter::<IgnoredAny>();
        stream.next()?.ok()?;
        let (value, after) = text.split_at_checked(stream.byte_offset())?;
        rest = after;
        Some(Raw(value))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn preserves_member_text_and_order() {
        let object = Raw::parse(r#" { "b" : 1e999,"a":[ 1 , "]" ] , "b":"\",:" ,"é":null} "#);
        let members = object.unwrap().members().unwrap();
        let found: Vec<_> = members.map(|(name, value)| [name.text(), value.text()]).collect();
        let expected = [
            [r#""b""#, "1e999"],
            [r#""a""#, r#"[ 1 , "]" ]"#],
            [r#""b""#, r#""\",:""#],
            [r#""é""#, "null"],
        ];
        assert_eq!(found, expected);
        assert_eq!(Raw::parse("[ ]").unwrap().items().unwrap().count(), 0);
    }

    #[test]
    fn compact_preserves_strings() {
        let raw = Raw::parse(r#"{ "a b" : "c \" d \\" , "e" : [ 1.0 ] }"#).unwrap();
        assert_eq!(raw.compact(), br#"{"a b":"c \" d \\","e":[1.0]}"#);
    }
}
