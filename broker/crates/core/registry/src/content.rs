//! Stored schemas and their versions.

use std::fmt::{self, Display, Formatter};
use std::str::FromStr;
use std::sync::{Arc, OnceLock};

use barnabas_schema::Format;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use md5::{Digest, Md5};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use crate::contract::{ENABLE_AT, Metadata, RuleSet};
use crate::error::{Code, Error};

pub(crate) const AVRO: &str = "AVRO";
/// Precedes metadata and rules in a GUID's input, so that empty ones differ from absent ones.
const PRESENT: [u8; 1] = [1];

/// One version of a subject.
#[derive(Clone, Debug)]
pub struct Entry {
    /// The subject, qualified unless it is in the default context.
    pub subject: Arc<str>,
    /// Counts from 1 within the subject.
    pub version: i32,
    /// Identifies the content within the context.
    pub id: i32,
    /// Whether the version is soft-deleted. Its id still resolves.
    pub is_deleted: bool,
    /// Shared by all versions with this id.
    pub content: Arc<Content>,
    /// Fields that another registry wrote, kept when the record is rewritten.
    pub(crate) unknown: Map<String, Value>,
}

/// What an id stands for.
#[derive(Clone, Debug, Default)]
pub struct Content {
    /// `AVRO`, `PROTOBUF`, `JSON`, or the type of another registry's plugin.
    pub schema_type: String,
    /// The schema as stored.
    pub text: String,
    /// Direct references.
    pub references: Vec<Reference>,
    /// Tags and properties.
    pub metadata: Option<Metadata>,
    /// Rules for clients.
    pub rule_set: Option<RuleSet>,
    /// Whether the text comes from another registry, which may print schemas differently.
    pub(crate) is_imported: bool,
    /// The record's `md5`, which Confluent computes before it encrypts sensitive metadata.
    pub(crate) stored_guid: Option<Guid>,
    /// The hash of the normalized text, computed on demand; `None` if the text does not parse.
    pub(crate) normalized_hash: OnceLock<Option<Guid>>,
    /// A sum over the bytes of the text in any order, computed on demand.
    pub(crate) checksum: OnceLock<u64>,
}

impl Content {
    /// The schema's format.
    ///
    /// # Errors
    ///
    /// Fails for an unsupported `schemaType`.
    pub fn format(&self) -> Result<Format, Error> {
        Ok(self.schema_type.parse()?)
    }

    /// Whether `schemaType` has its default value and is omitted.
    #[must_use]
    pub fn is_avro(&self) -> bool {
        self.schema_type == AVRO
    }

    /// The value of a metadata property.
    #[must_use]
    pub fn property(&self, name: &str) -> Option<&str> {
        self.metadata.as_ref()?.properties.get(name).map(String::as_str)
    }

    /// The GUID in responses, which producers write into records. A migrated schema keeps
    /// Confluent's.
    #[must_use]
    pub fn guid(&self) -> Guid {
        self.stored_guid.unwrap_or_else(|| {
            if self.is_imported { self.confluent_guid(&ENABLE_AT) } else { self.legacy_guid() }
        })
    }

    /// Whether the texts may differ only in the order of their bytes. Rules out most versions of a
    /// subject without reading them.
    pub(crate) fn may_be_permutation(&self, other: &Self) -> bool {
        let checksum = |it: &Self| {
            *it.checksum.get_or_init(|| it.text.bytes().map(|byte| u64::from(byte).pow(3)).sum())
        };
        self.text.len() == other.text.len() && checksum(self) == checksum(other)
    }

    /// Compares the texts, for searches among many versions with a long common prefix.
    pub(crate) fn has_same_text(&self, other: &Self) -> bool {
        self.may_be_permutation(other) && self.text == other.text
    }

    /// Every GUID that a record may carry for this content, possibly repeated.
    pub(crate) fn guids(&self) -> Vec<Guid> {
        let mut guids = vec![self.legacy_guid()];
        guids.extend(self.stored_guid);
        if self.metadata.is_some() || self.rule_set.is_some() {
            // A Confluent release hashes only the spelling that it knows.
            guids.extend(ENABLE_AT.map(|field| self.confluent_guid(&[field])));
        }
        guids
    }

    fn confluent_guid(&self, enable_at: &[&str]) -> Guid {
        let mut hash = self.schema_hash();
        if let Some(metadata) = &self.metadata {
            hash.update(PRESENT);
            metadata.strings().for_each(|text| hash.update(text));
        }
        if let Some(rules) = &self.rule_set {
            hash.update(PRESENT);
            hash.update(rules.hashed_text(enable_at));
        }
        Guid(hash.finalize().into())
    }

    /// The GUID that release 0.3.0 returned. It depends only on the content.
    pub(crate) fn legacy_guid(&self) -> Guid {
        let mut hash = self.schema_hash();
        self.metadata.iter().flat_map(Metadata::strings).for_each(|text| hash.update(text));
        if let Some(rules) = &self.rule_set {
            hash.update(json!(rules).to_string());
        }
        Guid(hash.finalize().into())
    }

    fn schema_hash(&self) -> Md5 {
        let mut hash = Md5::new_with_prefix(&self.text);
        for reference in &self.references {
            hash.update(&reference.name);
            hash.update(&reference.subject);
            hash.update(reference.version.to_be_bytes());
        }
        hash
    }
}

impl PartialEq for Content {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
            && self.schema_type == other.schema_type
            && self.references == other.references
            && self.metadata == other.metadata
            && self.rule_set == other.rule_set
    }
}

/// A schema's dependency on a version of another subject.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
pub struct Reference {
    /// The Avro full name, Protobuf import path or JSON Schema `$ref`.
    pub name: String,
    /// Relative to the context of the referring subject.
    pub subject: String,
    /// -1 is the latest version.
    pub version: i32,
}

/// Selects a version of a subject.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Version {
    /// The highest version.
    Latest,
    /// A specific version.
    Number(i32),
}

impl From<i32> for Version {
    fn from(number: i32) -> Self {
        if number == -1 { Self::Latest } else { Self::Number(number) }
    }
}

impl FromStr for Version {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        match text.trim().parse::<i32>() {
            Ok(number @ (-1 | 1..)) => Ok(number.into()),
            _ if text.trim().eq_ignore_ascii_case("latest") => Ok(Self::Latest),
            _ => Err(Code::InvalidVersion
                .with(format!("Invalid version '{text:.40}': use 1 to 2147483647, or latest"))),
        }
    }
}

/// An MD5 hash, printed as a UUID. Equal hashes do not prove equal content.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Guid([u8; 16]);

impl Guid {
    pub(crate) fn of(text: &str) -> Self {
        Self(Md5::digest(text).into())
    }

    pub(crate) fn from_base64(text: &str) -> Option<Self> {
        STANDARD.decode(text).ok()?.try_into().ok().map(Self)
    }

    pub(crate) fn to_base64(self) -> String {
        STANDARD.encode(self.0)
    }

    /// Parses 32 hexadecimal digits, with or without hyphens.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let digits = Some(text.replace('-', "")).filter(|digits| digits.len() == 32)?;
        u128::from_str_radix(&digits, 16).ok().map(|number| Self(number.to_be_bytes()))
    }
}

impl From<[u8; 16]> for Guid {
    fn from(bytes: [u8; 16]) -> Self {
        Self(bytes)
    }
}

impl From<Guid> for [u8; 16] {
    fn from(guid: Guid) -> Self {
        guid.0
    }
}

impl Display for Guid {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let hex = format!("{:032x}", u128::from_be_bytes(self.0));
        write!(f, "{}-{}-{}-{}-{}", &hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..])
    }
}
