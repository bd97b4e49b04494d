//! Keys and values of `_schemas`.

use std::sync::Arc;

use bytes::Bytes;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};

use crate::content::{AVRO, Content, Entry, Guid};
use crate::subject::{self, DEFAULT_CONTEXT};

/// Precedes the context in the subject of a [`Key::MaxId`].
const MAX_ID_PREFIX: &str = "barnabas-max-id:";

/// Who wrote a record. The shell stores this in record headers, which other registries ignore.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Provenance {
    /// This cluster's registry.
    Native,
    /// This cluster's registry, with a schema that came from another one.
    Imported,
    /// Any other producer.
    Foreign,
}

/// A committed record.
#[derive(Clone, Copy, Debug)]
pub struct StoredRecord<'a> {
    /// The offset in partition 0.
    pub offset: i64,
    /// A JSON object.
    pub key: &'a [u8],
    /// A JSON object, or `None` for a tombstone.
    pub value: Option<&'a [u8]>,
    /// Who wrote the record.
    pub provenance: Provenance,
}

/// A record to append.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewRecord {
    /// A JSON object.
    pub key: Bytes,
    /// A JSON object, or `None` for a tombstone.
    pub value: Option<Bytes>,
    /// What replay must report for the record.
    pub provenance: Provenance,
}

/// A decoded key.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Key {
    Schema(String, i32),
    Config(String),
    Mode(String),
    DeleteSubject(String),
    ClearSubject(String),
    Context(String),
    /// The highest id that a context has assigned. Encoded as a NOOP, which other registries skip.
    MaxId(String),
}

/// The fields of all key types.
#[derive(Deserialize)]
pub(crate) struct KeyFields {
    keytype: String,
    subject: Option<String>,
    version: Option<i32>,
    context: Option<String>,
    /// The offset at which Redpanda expected to write the record.
    pub(crate) seq: Option<i64>,
}

impl KeyFields {
    /// Returns `None` for keys that do not affect the image.
    pub(crate) fn into_key(self) -> Option<Key> {
        let scope = subject::qualify(DEFAULT_CONTEXT, &self.subject.unwrap_or_default());
        Some(match self.keytype.as_str() {
            "SCHEMA" => Key::Schema(scope, self.version?),
            "CONFIG" => Key::Config(scope),
            "MODE" => Key::Mode(scope),
            "DELETE_SUBJECT" => Key::DeleteSubject(scope),
            "CLEAR_SUBJECT" => Key::ClearSubject(scope),
            "CONTEXT" => Key::Context(self.context?),
            "NOOP" => Key::MaxId(scope.strip_prefix(MAX_ID_PREFIX)?.to_owned()),
            _ => return None,
        })
    }
}

impl Key {
    /// Encodes the key with Confluent's field order, because compaction compares bytes.
    pub(crate) fn encode(&self) -> String {
        let scoped = |keytype: &str, scope: &str| match scope {
            "" => format!(r#"{{"keytype":"{keytype}","magic":0}}"#),
            _ => format!(r#"{{"keytype":"{keytype}","subject":{},"magic":0}}"#, json!(scope)),
        };
        match self {
            Self::Schema(subject, version) => format!(
                r#"{{"keytype":"SCHEMA","subject":{},"version":{version},"magic":1}}"#,
                json!(subject)
            ),
            Self::Config(scope) => scoped("CONFIG", scope),
            Self::Mode(scope) => scoped("MODE", scope),
            Self::DeleteSubject(subject) => scoped("DELETE_SUBJECT", subject),
            Self::ClearSubject(scope) => scoped("CLEAR_SUBJECT", scope),
            Self::Context(context) => format!(
                r#"{{"keytype":"CONTEXT","tenant":"default","context":{},"magic":0}}"#,
                json!(context)
            ),
            Self::MaxId(context) => scoped("NOOP", &format!("{MAX_ID_PREFIX}{context}")),
        }
    }
}

/// Removes and decodes a field. A missing field is `null`.
pub(crate) fn take<T: DeserializeOwned>(
    fields: &mut Map<String, Value>,
    name: &str,
) -> serde_json::Result<T> {
    serde_json::from_value(fields.remove(name).unwrap_or_default())
}

pub(crate) fn decode_entry(
    subject: &str,
    version: i32,
    mut fields: Map<String, Value>,
    provenance: Provenance,
) -> serde_json::Result<Entry> {
    let content = Content {
        schema_type: take::<Option<_>>(&mut fields, "schemaType")?.unwrap_or_else(|| AVRO.into()),
        text: take(&mut fields, "schema")?,
        references: take::<Option<_>>(&mut fields, "references")?.unwrap_or_default(),
        metadata: take(&mut fields, "metadata")?,
        rule_set: take(&mut fields, "ruleSet")?,
        is_imported: provenance != Provenance::Native,
        stored_guid: fields.get("md5").and_then(Value::as_str).and_then(Guid::from_base64),
        ..Content::default()
    };
    let id = take(&mut fields, "id")?;
    let is_deleted = take::<Option<bool>>(&mut fields, "deleted")?.unwrap_or(false);
    // Collecting frees the emptied map's node.
    let unknown =
        fields.into_iter().filter(|(name, _)| name != "subject" && name != "version").collect();
    let content = Arc::new(content);
    Ok(Entry { subject: subject.into(), version, id, is_deleted, content, unknown })
}

pub(crate) fn encode_entry(entry: &Entry) -> Value {
    let content = &entry.content;
    let known = [
        ("subject", json!(*entry.subject)),
        ("version", json!(entry.version)),
        ("id", json!(entry.id)),
        ("md5", json!(content.stored_guid.map(Guid::to_base64))),
        ("schemaType", json!((!content.is_avro()).then_some(&content.schema_type))),
        ("references", json!((!content.references.is_empty()).then_some(&content.references))),
        ("metadata", json!(content.metadata)),
        ("ruleSet", json!(content.rule_set)),
        ("schema", json!(content.text)),
        ("deleted", json!(entry.is_deleted)),
    ];
    let known = known.into_iter().filter(|(_, value)| !value.is_null());
    known.map(|(name, value)| (name.to_owned(), value)).chain(entry.unknown.clone()).collect()
}
