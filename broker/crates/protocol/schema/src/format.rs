//! Schema formats, and the referenced schemas that a parser needs.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::error::{SchemaError, excerpt};

/// A schema language. Serialized as the Schema Registry's `schemaType`.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(rename_all = "UPPERCASE")]
pub enum Format {
    /// Apache Avro.
    #[default]
    Avro,
    /// Protocol Buffers.
    Protobuf,
    /// JSON Schema.
    Json,
}

impl Format {
    /// All formats, in the order of `GET /schemas/types`.
    pub const ALL: [Self; 3] = [Self::Json, Self::Protobuf, Self::Avro];

    /// The `schemaType`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Avro => "AVRO",
            Self::Protobuf => "PROTOBUF",
            Self::Json => "JSON",
        }
    }
}

impl fmt::Display for Format {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for Format {
    type Err = SchemaError;

    /// Ignores case.
    fn from_str(name: &str) -> Result<Self, SchemaError> {
        Self::ALL.into_iter().find(|it| it.name().eq_ignore_ascii_case(name)).ok_or_else(|| {
            let name = excerpt(name);
            SchemaError::Invalid(format!("unknown schema type {name}: use AVRO, PROTOBUF or JSON"))
        })
    }
}

/// A schema that another one references.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Dependency {
    /// The full name (Avro), import path (Protobuf) or `$ref` URI (JSON Schema).
    pub name: String,
    /// The referenced schema.
    pub text: String,
}
