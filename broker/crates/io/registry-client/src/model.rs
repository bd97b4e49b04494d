//! Request and response bodies. Unknown fields are ignored.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;

use crate::error::RegistryError;

const AVRO: &str = "AVRO";

/// A schema, as it is submitted and returned.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SchemaContent {
    /// The schema text.
    pub schema: String,
    /// See [`Self::format`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub schema_type: Option<String>,
    /// The direct references.
    #[serde(default, deserialize_with = "nullable", skip_serializing_if = "Vec::is_empty")]
    pub references: Vec<Reference>,
    /// The metadata of a data contract.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub metadata: Option<Value>,
    /// The rules of a data contract.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rule_set: Option<Value>,
}

impl SchemaContent {
    /// Omits the type for Avro, because registries that support only Avro reject the field.
    #[must_use]
    pub fn new(format: &str, schema: String, references: Vec<Reference>) -> Self {
        let schema_type = (format != AVRO).then(|| format.to_owned());
        Self { schema, schema_type, references, ..Self::default() }
    }

    /// `AVRO`, `PROTOBUF` or `JSON`.
    #[must_use]
    pub fn format(&self) -> &str {
        self.schema_type.as_deref().unwrap_or(AVRO)
    }
}

/// A schema's use of another schema.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reference {
    /// The Avro type name, Protobuf import path or JSON Schema `$ref`.
    pub name: String,
    /// The subject. An unqualified one is in the context of the referring schema.
    pub subject: String,
    /// The version; -1 for the latest.
    pub version: i32,
}

/// A resolved reference.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Dependency {
    /// The name of the reference.
    pub name: String,
    /// The referenced version.
    pub target: SubjectVersion,
}

/// A registered version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SubjectVersion {
    /// The subject.
    pub subject: String,
    /// The version.
    pub version: i32,
    /// The schema id.
    pub id: i32,
    /// The schema.
    #[serde(flatten)]
    pub content: SchemaContent,
}

/// Identifies a version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VersionName {
    /// The subject.
    pub subject: String,
    /// The version.
    pub version: i32,
}

/// The result of a compatibility check.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Compatibility {
    /// The verdict.
    pub is_compatible: bool,
    /// The conflicts, if the registry reports them.
    #[serde(default, deserialize_with = "nullable")]
    pub messages: Vec<String>,
}

/// The config of a subject or of the registry.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SubjectConfig {
    /// The level, such as `BACKWARD`.
    pub compatibility_level: Option<String>,
    /// The subject to which the registry redirects requests for this one.
    pub alias: Option<String>,
}

/// Selects a version of a subject.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Version {
    /// The highest version that is not deleted.
    Latest,
    /// A version number.
    Number(i32),
}

impl From<i32> for Version {
    fn from(number: i32) -> Self {
        if number == -1 { Self::Latest } else { Self::Number(number) }
    }
}

impl FromStr for Version {
    type Err = RegistryError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text.parse() {
            Ok(number @ 1..) => Ok(Self::Number(number)),
            _ if text == "latest" => Ok(Self::Latest),
            _ => Err(RegistryError::Invalid("a version is a positive integer or `latest`")),
        }
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Latest => f.write_str("latest"),
            Self::Number(number) => number.fmt(f),
        }
    }
}

fn nullable<'de, D: Deserializer<'de>, T: Deserialize<'de>>(from: D) -> Result<Vec<T>, D::Error> {
    Option::deserialize(from).map(Option::unwrap_or_default)
}
