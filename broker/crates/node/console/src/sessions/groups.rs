//! Serializes group names compactly: the UUIDs of Entra ID would not fit a request header as text.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

pub(super) fn serialize<S: Serializer>(groups: &[String], to: S) -> Result<S::Ok, S::Error> {
    let (mut names, mut uuids) = (Vec::new(), Vec::new());
    for group in groups {
        match u128::from_str_radix(&group.replace('-', ""), 16) {
            Ok(number) if uuid(number) == *group => uuids.extend(number.to_be_bytes()),
            _ => names.push(group),
        }
    }
    (names, URL_SAFE_NO_PAD.encode(uuids)).serialize(to)
}

pub(super) fn deserialize<'a, D: Deserializer<'a>>(from: D) -> Result<Vec<String>, D::Error> {
    let (mut names, uuids) = <(Vec<String>, String)>::deserialize(from)?;
    let uuids = URL_SAFE_NO_PAD.decode(uuids).map_err(D::Error::custom)?;
    names.extend(uuids.as_chunks().0.iter().map(|it| uuid(u128::from_be_bytes(*it))));
    Ok(names)
}

pub(super) fn uuid(number: u128) -> String {
    let hex = format!("{number:032x}");
    [&hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..]].join("-")
}
