//! Topic configs that validate produced records against the Schema Registry.
//!
//! Apache Kafka does not have these configs. They are described only if set, so that tools can
//! still copy a topic's full configuration to it.

use super::define::def;
use super::{ConfigDef, ConfigType, Validator};

const LEVELS: Validator = Validator::OneOf(&["off", "id", "payload"]);
const STRATEGIES: Validator =
    Validator::OneOf(&["TopicNameStrategy", "RecordNameStrategy", "TopicRecordNameStrategy"]);

pub(super) const DEFINITIONS: &[ConfigDef] = &[
    def(
        "key.schema.validation",
        ConfigType::String,
        "off",
        "Barnabas only. Like `value.schema.validation`, for record keys.",
    )
    .check(LEVELS)
    .per_resource(),
    def(
        "key.subject.name.strategy",
        ConfigType::String,
        "TopicNameStrategy",
        "Barnabas only. How schema validation derives the subject of a record key.",
    )
    .check(STRATEGIES)
    .per_resource(),
    def(
        "schema.validation.mode",
        ConfigType::String,
        "enforce",
        "Barnabas only. `enforce` rejects batches that fail schema validation; `report` only \
         counts their invalid records.",
    )
    .check(Validator::OneOf(&["enforce", "report"]))
    .per_resource(),
    def(
        "value.schema.validation",
        ConfigType::String,
        "off",
        "Barnabas only. `id` requires a schema id of the topic's subject in each record value; \
         `payload` also checks the value against that schema.",
    )
    .check(LEVELS)
    .per_resource(),
    def(
        "value.subject.name.strategy",
        ConfigType::String,
        "TopicNameStrategy",
        "Barnabas only. How schema validation derives the subject of a record value.",
    )
    .check(STRATEGIES)
    .per_resource(),
];

/// The schema validation of a topic. At least one of `key` and `value` is set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SchemaValidation {
    /// The rule for record keys.
    pub key: Option<SchemaRule>,
    /// The rule for record values.
    pub value: Option<SchemaRule>,
    /// Whether invalid records are rejected, and not only counted.
    pub is_enforced: bool,
}

/// How keys or values are validated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SchemaRule {
    /// Whether the payload is checked in addition to the schema id.
    pub checks_payload: bool,
    /// The subject under which the schema id must be registered.
    pub strategy: SubjectStrategy,
}

/// Confluent's subject name strategies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SubjectStrategy {
    /// `TOPIC-key` or `TOPIC-value`.
    Topic,
    /// The full name of the record type.
    Record,
    /// `TOPIC-`, followed by the full name of the record type.
    TopicRecord,
}

impl SchemaValidation {
    /// `None` if validation is off. `config` returns the effective value of a topic config.
    pub(crate) fn resolve(config: impl Fn(&str) -> String) -> Option<Self> {
        let rule = |level, strategy| {
            let checks_payload = match config(level).as_str() {
                "id" => false,
                "payload" => true,
                _ => return None,
            };
            let strategy = match config(strategy).as_str() {
                "RecordNameStrategy" => SubjectStrategy::Record,
                "TopicRecordNameStrategy" => SubjectStrategy::TopicRecord,
                _ => SubjectStrategy::Topic,
            };
            Some(SchemaRule { checks_payload, strategy })
        };
        let key = rule("key.schema.validation", "key.subject.name.strategy");
        let value = rule("value.schema.validation", "value.subject.name.strategy");
        key.or(value)?;
        Some(Self { key, value, is_enforced: config("schema.validation.mode") != "report" })
    }
}
