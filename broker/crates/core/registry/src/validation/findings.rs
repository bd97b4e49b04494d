//! The violations of a batch, as error messages and as counts. Both are bounded.

use std::collections::BTreeMap;

use barnabas_metadata::config::SubjectStrategy;
use barnabas_records::RecordPart;
use barnabas_schema::DataError;
use barnabas_schema::framing::{FramingError, SchemaId};

pub(super) const ERRORS_MAX: usize = 100;
const MESSAGE_BYTES_MAX: usize = 512;
/// Beyond this many counts, further fields are counted with an empty path.
const COUNTS_MAX: usize = 100;

/// The check that a key or value failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reason {
    /// Neither the data nor a header has a schema id.
    MissingId,
    /// This broker does not know the id under the required subject.
    UnknownId,
    /// The payload does not match its schema.
    InvalidPayload,
    /// The record or its batch exceeds a limit of validation.
    TooLarge,
}

impl Reason {
    /// The metric label.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::MissingId => "missing_id",
            Self::UnknownId => "unknown_id",
            Self::InvalidPayload => "invalid_payload",
            Self::TooLarge => "too_large",
        }
    }
}

pub(super) enum Violation {
    MissingId,
    UnknownId {
        id: SchemaId,
        strategy: SubjectStrategy,
    },
    Payload {
        id: SchemaId,
        error: DataError,
        is_visible: bool,
    },
    /// The limit and its unit.
    Limit(usize, &'static str),
}

/// The violations of one batch.
#[derive(Debug, Default)]
pub struct Findings {
    /// The index and first error of the first invalid records. Empty if the batch is valid.
    pub errors: Vec<(i32, String)>,
    /// All violations, by reason, part and field path.
    pub counts: BTreeMap<(Reason, RecordPart, String), u64>,
}

impl Findings {
    /// Whether the result could change once this broker has the latest registrations.
    #[must_use]
    pub fn has_unknown_id(&self) -> bool {
        self.counts.keys().any(|(reason, ..)| *reason == Reason::UnknownId)
    }

    #[cold]
    pub(super) fn add(&mut self, topic: &str, index: i32, part: RecordPart, violation: Violation) {
        if self.errors.len() < ERRORS_MAX && self.errors.last().is_none_or(|it| it.0 != index) {
            let mut message =
                format!("Invalid {}: {}", part.name(), violation.describe(topic, part));
            message.truncate(message.floor_char_boundary(MESSAGE_BYTES_MAX));
            self.errors.push((index, message));
        }
        let mut key = match violation {
            Violation::MissingId => (Reason::MissingId, part, String::new()),
            Violation::UnknownId { .. } => (Reason::UnknownId, part, String::new()),
            Violation::Payload { error, .. } => (Reason::InvalidPayload, part, error.path),
            Violation::Limit(..) => (Reason::TooLarge, part, String::new()),
        };
        if self.counts.len() >= COUNTS_MAX && !self.counts.contains_key(&key) {
            key.2.clear();
        }
        *self.counts.entry(key).or_default() += 1;
    }
}

impl Violation {
    /// Reveals nothing about schemas of other subjects, not even their record names.
    fn describe(&self, topic: &str, part: RecordPart) -> String {
        match self {
            Self::MissingId => FramingError.to_string(),
            Self::UnknownId { id, strategy } => {
                let subject = match strategy {
                    SubjectStrategy::Topic => format!("{topic}-{}", part.name()),
                    SubjectStrategy::Record => "<record name>".to_owned(),
                    SubjectStrategy::TopicRecord => format!("{topic}-<record name>"),
                };
                format!("subject {subject} has no valid schema with id {id}: register it there")
            }
            Self::Payload { id, error, is_visible: true } => {
                format!("the data does not match schema {id}: {error}")
            }
            Self::Payload { id, .. } => format!("the data does not match schema {id}"),
            Self::Limit(limit, unit) => format!("schema validation allows at most {limit} {unit}"),
        }
    }
}
