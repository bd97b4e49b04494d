//! Versioned JSON, the format of the metadata objects in a bucket.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// The version of all objects except newer backup catalogs and their topic lists.
pub const VERSION: u32 = 1;

/// An object cannot be decoded. Callers must not treat such an object as empty.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FormatError {
    /// A later release wrote the object.
    #[error("format version {0} is not supported; upgrade to the release that wrote the object")]
    Version(u32),
    /// The object is not valid.
    #[error("the object is corrupt: {0}")]
    Corrupt(String),
}

/// Encodes a struct as a JSON object with an additional `version` field.
pub fn encode<T: Serialize>(content: &T) -> Vec<u8> {
    encode_as(VERSION, content)
}

/// Like [`encode`], for an object that has several versions.
#[expect(clippy::expect_used, reason = "see the message")]
pub fn encode_as<T: Serialize>(version: u32, content: &T) -> Vec<u8> {
    #[derive(Serialize)]
    struct Versioned<'a, T> {
        version: u32,
        #[serde(flatten)]
        content: &'a T,
    }
    serde_json::to_vec(&Versioned { version, content })
        .expect("stored types are structs whose maps have string keys")
}

/// Decodes the output of [`encode`].
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, FormatError> {
    decode_up_to(VERSION, bytes)
}

/// Decodes the output of [`encode_as`] with a version of at most `latest`.
pub fn decode_up_to<T: DeserializeOwned>(latest: u32, bytes: &[u8]) -> Result<T, FormatError> {
    #[derive(Deserialize)]
    struct Header {
        version: u32,
    }
    let corrupt = |error: serde_json::Error| FormatError::Corrupt(error.to_string());
    match serde_json::from_slice::<Header>(bytes).map_err(corrupt)?.version {
        known if (VERSION..=latest).contains(&known) => {
            serde_json::from_slice(bytes).map_err(corrupt)
        }
        other => Err(FormatError::Version(other)),
    }
}

/// Stores a field in its text form, for `#[serde(with = "text")]`.
pub mod text {
    use std::fmt::Display;
    use std::str::FromStr;

    use serde::de::Error;
    use serde::{Deserialize, Deserializer, Serializer};

    /// Serializes with [`Display`].
    pub fn serialize<T: Display, S: Serializer>(value: &T, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(value)
    }

    /// Deserializes with [`FromStr`].
    pub fn deserialize<'de, T, D>(from: D) -> Result<T, D::Error>
    where
        T: FromStr<Err: Display>,
        D: Deserializer<'de>,
    {
        String::deserialize(from)?.parse().map_err(D::Error::custom)
    }
}
