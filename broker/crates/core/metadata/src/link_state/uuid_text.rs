//! The text form of a [`Uuid`], for `#[serde(with)]`.

use barnabas_wire::Uuid;
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serializer};

/// Writes 22 characters of Base64.
pub fn serialize<S: Serializer>(id: &Uuid, to: S) -> Result<S::Ok, S::Error> {
    to.collect_str(id)
}

/// Reads the output of [`serialize`].
pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Uuid, D::Error> {
    String::deserialize(from)?.parse().map_err(D::Error::custom)
}
