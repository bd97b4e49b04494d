//! Checks the keys and values of a produced batch against registered schemas.
//!
//! Data is valid under the schema id in its prefix or, failing that, in its header. Stream
//! processors copy headers from their input, so a header does not overrule a valid prefix.

mod findings;
#[cfg(test)]
mod tests;

pub use findings::{Findings, Reason};

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use barnabas_metadata::config::{SchemaRule, SchemaValidation, SubjectStrategy};
use barnabas_records::{Inspector, RecordPart};
use barnabas_schema::framing::{self, SchemaId};
use barnabas_schema::{Format, Schema};

use self::findings::Violation;
use crate::image::Image;
use crate::subject;

/// The largest key or value whose payload is checked. Bounds the decompression buffer.
const PAYLOAD_BYTES_MAX: usize = 8 << 20;
/// Payload bytes checked per batch. Bounds CPU time.
const BATCH_BYTES_MAX: usize = 64 << 20;
/// Steps per batch. Bounds the CPU time that depends on the schemas.
const BATCH_STEPS_MAX: usize = 16_000_000;
const OUT_OF_STEPS: Violation = Violation::Limit(BATCH_STEPS_MAX, "steps per batch");
const NAME_BYTES_PER_STEP: usize = 64;
const PAYLOAD_BYTES_PER_STEP: usize = 4;
/// For parsing a schema again that was evicted during the batch.
const SCHEMA_BYTES_PER_STEP: usize = 16;
/// What each byte of a request adds to its budget.
const STEPS_PER_REQUEST_BYTE: usize = 16;
/// Parsed schemas per batch.
const SCHEMAS_MAX: usize = 100;
/// Covers the schema id and Protobuf's message indexes, which determine the record name.
const RECORD_NAME_BYTES: usize = 512;

/// The registry as one producer sees it on this broker.
pub trait SchemaSource {
    /// The latest image.
    fn image(&self) -> Arc<Image>;

    /// Whether `id` is registered under `subject`.
    fn has_id(&self, subject: &str, id: SchemaId) -> bool;

    /// The schema in the context that `subject` selects. `None` if it is unknown or invalid.
    fn schema(&self, subject: &str, id: SchemaId) -> Option<Arc<Schema>>;

    /// Whether the producer may see the field names of a subject that is named after a record.
    fn may_read(&self, subject: &str) -> bool;
}

/// The validation work of one request.
///
/// A batch is checked in full or not at all, so its verdict does not depend on the other batches.
#[derive(Clone, Copy, Debug, Default)]
pub struct RequestBudget {
    bytes: usize,
    steps: usize,
}

impl RequestBudget {
    /// Adds a checked batch that occupies `batch_bytes` in the request.
    pub fn charge(&mut self, batch_bytes: usize, check: &BatchCheck<'_>) {
        self.bytes += batch_bytes;
        self.steps += check.steps_max - check.steps_left;
        self.steps += check.payload_bytes / PAYLOAD_BYTES_PER_STEP;
    }

    /// Whether the request's remaining batches must not be checked.
    #[must_use]
    pub fn is_exhausted(&self) -> bool {
        self.steps > BATCH_STEPS_MAX + STEPS_PER_REQUEST_BYTE * self.bytes
    }
}

/// Collects the violations of one batch.
pub struct BatchCheck<'a> {
    topic: &'a str,
    source: &'a dyn SchemaSource,
    /// Indexed by [`RecordPart`].
    parts: [PartCheck; 2],
    /// By index in [`Self::scopes`]. Weak, so that evicted schemas do not pile up in a batch.
    schemas: BTreeMap<(RecordPart, SchemaId, usize), Weak<Schema>>,
    scopes: BTreeMap<(RecordPart, SchemaId), Arc<[String]>>,
    /// The parts of the current record that wait for its headers.
    undecided: Vec<Undecided>,
    is_binary_only: bool,
    memory_max: usize,
    memory_needed: usize,
    payload_bytes: usize,
    steps_max: usize,
    steps_left: usize,
    findings: Findings,
}

/// A key or value that is invalid unless a header names its schema.
struct Undecided {
    part: RecordPart,
    violation: Violation,
    prefix: Vec<u8>,
    length: usize,
    header: Option<Vec<u8>>,
}

#[derive(Default)]
struct PartCheck {
    rule: Option<SchemaRule>,
    prefix_bytes: usize,
    /// The subject of the latest record.
    subject: String,
    /// An id that is registered under `subject`.
    registered_id: Option<SchemaId>,
    /// The index of the scope that has `registered_id`.
    scope: usize,
    /// Whether `registered_id` alone makes a record valid.
    is_id_sufficient: bool,
    /// The latest payload's schema, by id and scope. Threads would contend for its reference count.
    schema: Option<((SchemaId, usize), Arc<Schema>)>,
}

impl PartCheck {
    fn new(topic: &str, part: RecordPart, rule: Option<SchemaRule>) -> Self {
        let Some(SchemaRule { checks_payload, strategy }) = rule else { return Self::default() };
        let (prefix_bytes, is_id_sufficient) = match strategy {
            _ if checks_payload => (PAYLOAD_BYTES_MAX, false),
            SubjectStrategy::Topic => (framing::PREFIX_BYTES, true),
            _ => (RECORD_NAME_BYTES, false),
        };
        let subject = [topic, part.name()].join("-");
        Self { rule, prefix_bytes, subject, is_id_sufficient, ..Self::default() }
    }
}

impl<'a> BatchCheck<'a> {
    /// Starts checking a batch for `topic`.
    #[must_use]
    pub fn new(topic: &'a str, rules: SchemaValidation, source: &'a dyn SchemaSource) -> Self {
        let parts = [(RecordPart::Key, rules.key), (RecordPart::Value, rules.value)];
        let parts = parts.map(|(part, rule)| PartCheck::new(topic, part, rule));
        Self {
            topic,
            source,
            parts,
            schemas: BTreeMap::new(),
            scopes: BTreeMap::new(),
            undecided: Vec::new(),
            is_binary_only: false,
            memory_max: usize::MAX,
            memory_needed: 0,
            payload_bytes: 0,
            steps_max: BATCH_STEPS_MAX,
            steps_left: BATCH_STEPS_MAX,
            findings: Findings::default(),
        }
    }

    /// Lowers the step budget for a first attempt, which the caller discards if it runs out.
    pub fn limit_steps(&mut self, steps: usize) {
        self.steps_max = BATCH_STEPS_MAX.min(steps);
        self.steps_left = self.steps_max;
    }

    /// Makes a first attempt run out of steps at the first JSON payload, which costs several times
    /// as much as Avro or Protobuf. Later records are not inspected.
    pub fn limit_to_binary(&mut self) {
        self.is_binary_only = true;
    }

    /// Limits the memory for parsing one payload. See [`Self::needed_memory`].
    pub fn limit_memory(&mut self, bytes: usize) {
        self.memory_max = bytes;
    }

    /// The memory that the batch needs, if that exceeds the limit. Payloads were then skipped, so
    /// the caller must discard the findings and check the batch again.
    #[must_use]
    pub fn needed_memory(&self) -> Option<usize> {
        (self.memory_needed > self.memory_max).then_some(self.memory_needed)
    }

    /// Whether the step budget is used up, so that further records fail unchecked.
    #[must_use]
    pub fn is_out_of_steps(&self) -> bool {
        self.steps_left == 0
    }

    /// The violations of all inspected records.
    #[must_use]
    pub fn finish(self) -> Findings {
        self.findings
    }

    /// Kept out of line, so that the test for a repeated id is inlined into the scan.
    #[inline(never)]
    fn check_prefix(&mut self, part: RecordPart, prefix: &[u8], length: usize) {
        if let Err(violation) = self.check(part, None, prefix, length) {
            let prefix = prefix.to_vec();
            self.undecided.push(Undecided { part, violation, prefix, length, header: None });
        }
    }

    fn check(
        &mut self,
        part: RecordPart,
        header: Option<&[u8]>,
        prefix: &[u8],
        length: usize,
    ) -> Result<(), Violation> {
        let Some(rule) = self.parts[part as usize].rule else { return Ok(()) };
        let (id, payload) = framing::locate(header, prefix).map_err(|_| Violation::MissingId)?;
        let payload: &[u8] = &payload;
        if self.is_out_of_steps() {
            return Err(OUT_OF_STEPS);
        }
        self.check_subject(part, rule.strategy, id, payload)?;
        if !rule.checks_payload {
            return Ok(());
        }
        if length > PAYLOAD_BYTES_MAX {
            return Err(Violation::Limit(PAYLOAD_BYTES_MAX, "bytes per key or value"));
        }
        self.payload_bytes += length;
        if self.payload_bytes > BATCH_BYTES_MAX {
            return Err(Violation::Limit(BATCH_BYTES_MAX, "uncompressed bytes per batch"));
        }
        let (strategy, scope) = (rule.strategy, self.parts[part as usize].scope);
        if self.parts[part as usize].schema.as_ref().is_none_or(|it| it.0 != (id, scope)) {
            let found = self.schema(part, id, strategy, scope)?;
            self.parts[part as usize].schema = found.map(|schema| ((id, scope), schema));
        }
        let latest = self.parts[part as usize].schema.as_ref();
        let (_, schema) = latest.ok_or(Violation::UnknownId { id, strategy })?;
        if self.is_binary_only && schema.format() == Format::Json {
            self.steps_left = 0;
            self.parts = Default::default();
            return Err(OUT_OF_STEPS);
        }
        // Only Protobuf's message indexes may follow the id in a header.
        if payload.len() > prefix.len() && schema.format() != Format::Protobuf {
            return Err(Violation::MissingId);
        }
        let memory = schema.validation_bytes(payload);
        self.memory_needed = self.memory_needed.max(memory);
        if self.needed_memory().is_some() {
            return Ok(());
        }
        let result = schema.validate_within(payload, &mut self.steps_left);
        result.map_err(|error| {
            if self.is_out_of_steps() {
                return OUT_OF_STEPS;
            }
            let is_visible = rule.strategy == SubjectStrategy::Topic
                || self.source.may_read(subject::split(&self.parts[part as usize].subject).1);
            Violation::Payload { id, error, is_visible }
        })
    }

    fn check_subject(
        &mut self,
        part: RecordPart,
        strategy: SubjectStrategy,
        id: SchemaId,
        payload: &[u8],
    ) -> Result<(), Violation> {
        if strategy == SubjectStrategy::Topic {
            let state = &mut self.parts[part as usize];
            if state.registered_id != Some(id) && !self.source.has_id(&state.subject, id) {
                return Err(Violation::UnknownId { id, strategy });
            }
            state.registered_id = Some(id);
            return Ok(());
        }
        let scopes = self.scopes(part, id, strategy);
        for (index, scope) in scopes.iter().enumerate() {
            let schema = self.schema(part, id, strategy, index)?;
            let Some(mut name) = schema.and_then(|it| it.record_name_of(payload)) else { continue };
            // The title of a JSON Schema can be as long as the schema.
            self.steps_left = self.steps_left.saturating_sub(name.len() / NAME_BYTES_PER_STEP);
            if strategy == SubjectStrategy::TopicRecord {
                name = [self.topic, &name].join("-");
            }
            let name = subject::qualify(subject::context(&scopes[0]), &name);
            let state = &mut self.parts[part as usize];
            if (&state.subject, state.registered_id, state.scope) == (&name, Some(id), index)
                || is_registered_in(self.source, scope, &name, id)
            {
                (state.subject, state.registered_id, state.scope) = (name, Some(id), index);
                return Ok(());
            }
        }
        Err(Violation::UnknownId { id, strategy })
    }

    /// Where to look up `id`, starting with the topic's own subject or context. Other contexts
    /// count only if they have the id under a subject of the topic.
    fn scopes(
        &mut self,
        part: RecordPart,
        id: SchemaId,
        strategy: SubjectStrategy,
    ) -> Arc<[String]> {
        if let Some(scopes) = self.scopes.get(&(part, id)) {
            return Arc::clone(scopes);
        }
        let own = [self.topic, part.name()].join("-");
        let scopes: Arc<[String]> = match id {
            SchemaId::Id(number) if strategy != SubjectStrategy::Topic => {
                let image = self.source.image();
                let scope = |name: &str| subject::join(subject::context(name), "");
                let mut scopes = vec![scope(&image.resolve_alias(&own))];
                let named = image.named_after_topic(&own, number);
                let entries = named.into_iter().chain(image.version_using(&own, id));
                scopes.extend(entries.map(|entry| scope(&entry.subject)));
                scopes.dedup();
                scopes.into()
            }
            _ => Arc::from([own]),
        };
        if self.scopes.len() < SCHEMAS_MAX {
            self.scopes.insert((part, id), Arc::clone(&scopes));
        }
        scopes
    }

    fn schema(
        &mut self,
        part: RecordPart,
        id: SchemaId,
        strategy: SubjectStrategy,
        scope: usize,
    ) -> Result<Option<Arc<Schema>>, Violation> {
        let key = (part, id, scope);
        match self.schemas.get(&key).map(Weak::upgrade) {
            Some(Some(schema)) => return Ok(Some(schema)),
            None if self.schemas.len() >= SCHEMAS_MAX => {
                return Err(Violation::Limit(SCHEMAS_MAX, "schemas per batch"));
            }
            _ => {}
        }
        let scopes = self.scopes(part, id, strategy);
        let found = scopes.get(scope).and_then(|scope| self.source.schema(scope, id));
        if let Some(schema) = &found
            && self.schemas.insert(key, Arc::downgrade(schema)).is_some()
        {
            let steps = schema.retained_bytes() / SCHEMA_BYTES_PER_STEP;
            self.steps_left = self.steps_left.saturating_sub(steps);
        }
        Ok(found)
    }
}

/// Whether the subject `name` has the schema that `id` stands for in `scope`.
fn is_registered_in(source: &dyn SchemaSource, scope: &str, name: &str, id: SchemaId) -> bool {
    source.has_id(name, id)
        && source.image().version_using(name, id).is_none_or(|entry| {
            matches!(id, SchemaId::Guid(_))
                || subject::context(&entry.subject) == subject::context(scope)
        })
}

impl Inspector for BatchCheck<'_> {
    #[inline]
    fn prefix_bytes(&self, part: RecordPart) -> usize {
        self.parts[part as usize].prefix_bytes
    }

    #[inline]
    fn inspect(&mut self, _: i32, part: RecordPart, prefix: &[u8], length: usize) {
        let state = &self.parts[part as usize];
        let repeats_id = framing::split(prefix)
            .is_ok_and(|(id, _)| state.registered_id == Some(SchemaId::Id(id)));
        if !(state.is_id_sufficient && repeats_id) {
            self.check_prefix(part, prefix, length);
        }
    }

    #[inline]
    fn header_bytes(&self) -> usize {
        if self.undecided.is_empty() { 0 } else { RECORD_NAME_BYTES }
    }

    fn inspect_header(&mut self, key: &[u8], value: Option<&[u8]>) {
        for undecided in &mut self.undecided {
            let name = [framing::KEY_HEADER, framing::VALUE_HEADER][undecided.part as usize];
            if key == name.as_bytes() {
                undecided.header = value.map(<[u8]>::to_vec);
            }
        }
    }

    fn finish_headers(&mut self, index: i32) {
        for undecided in std::mem::take(&mut self.undecided) {
            let Undecided { part, violation, prefix, length, header } = undecided;
            let result = header.map(|it| self.check(part, Some(it.as_slice()), &prefix, length));
            let violation = match (result, violation) {
                (Some(Ok(())), _) => continue,
                // An unknown id makes the caller catch up with the registry.
                (None, violation) | (_, violation @ Violation::UnknownId { .. }) => violation,
                (Some(Err(of_header)), _) => of_header,
            };
            self.findings.add(self.topic, index, part, violation);
        }
    }
}
