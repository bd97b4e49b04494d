//! Schema validation for Produce.
//!
//! Batches are checked against this broker's copy of the registry, which may lack an id that was
//! just registered. Such a batch is checked again after catching up: before the append if
//! validation is enforced, and in the background if it only reports.

use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata::config::SchemaValidation;
use barnabas_metrics::ViolationLabels;
use barnabas_partitions::Replica;
use barnabas_records::validation::validate_with;
use barnabas_records::{
    BatchHeader, Codec, RecordPart, Validated, ValidationError, ValidationRules,
};
use barnabas_registry::subject::DEFAULT_CONTEXT;
use barnabas_registry::validation::{BatchCheck, Findings, Reason, RequestBudget, SchemaSource};
use barnabas_runtime::machine;
use barnabas_schema::Schema;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::produce::{BatchIndexAndErrorMessage, PartitionProduceResponse};
use bytes::Bytes;

use super::failed;
use crate::access::{Operation, Resource};
use crate::api::RequestContext;

/// Measured from the request's arrival, so that queued requests do not add up their waits.
const CATCH_UP_TIMEOUT_MS: i64 = 5_000;
/// Payloads beyond this much of a request, and compressed ones, are checked without blocking other
/// connections.
const INLINE_BYTES_MAX: usize = 16 << 10;
/// A batch that needs more steps is checked again in the same way.
const INLINE_STEPS_PER_BYTE: usize = 4;
/// The memory of a background check besides its batch.
const RECHECK_OVERHEAD_BYTES: usize = 16 << 10;
/// All clients retry this error, without refreshing metadata.
const RETRY: ErrorCode = ErrorCode::NOT_ENOUGH_REPLICAS;

/// The outcome of catching up with the registry's leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RegistryState {
    /// This broker knows every id that was registered before the request.
    Current,
    Unavailable,
    Disabled,
}

pub(super) async fn catch_up(ctx: &RequestContext) -> RegistryState {
    let Some(registry) = ctx.node().schema_registry() else { return RegistryState::Disabled };
    let left_ms = ctx.received_ms + CATCH_UP_TIMEOUT_MS - ctx.node().clock.monotonic_ms();
    let left = Duration::from_millis(left_ms.max(0).unsigned_abs());
    match tokio::time::timeout(left, registry.catch_up()).await {
        Ok(Ok(())) => RegistryState::Current,
        _ => RegistryState::Unavailable,
    }
}

/// A batch for a topic with schema validation.
pub(super) struct SchemaCheck<'a> {
    pub(super) ctx: &'a RequestContext,
    pub(super) topic: &'a str,
    pub(super) records: &'a Bytes,
    pub(super) rules: ValidationRules,
    pub(super) schemas: SchemaValidation,
}

impl SchemaCheck<'_> {
    /// Validates the batch and its schemas in one pass. A malformed batch has no findings.
    pub(super) fn run(
        &self,
        budget: &mut RequestBudget,
    ) -> (Result<Validated, ValidationError>, Findings) {
        let now_ms = self.ctx.node().clock.wall_ms();
        let attempt = |steps: usize| {
            let mut check = BatchCheck::new(self.topic, self.schemas, self);
            check.limit_steps(steps);
            let validated = validate_with(self.records, &self.rules, now_ms, &mut check);
            (validated, check)
        };
        let inline =
            (!self.is_slow(budget)).then(|| attempt(INLINE_STEPS_PER_BYTE * self.records.len()));
        let (validated, check) = inline
            .filter(|(_, check)| !check.is_out_of_steps())
            .unwrap_or_else(|| machine::wait_for_disk(|| attempt(usize::MAX)));
        budget.charge(self.records.len(), &check);
        let findings = if validated.is_ok() { check.finish() } else { Findings::default() };
        (validated, findings)
    }

    fn is_slow(&self, budget: &RequestBudget) -> bool {
        let codec = || BatchHeader::parse(self.records).and_then(|header| header.codec());
        [self.schemas.key, self.schemas.value].iter().flatten().any(|rule| rule.checks_payload)
            && (budget.bytes() + self.records.len() > INLINE_BYTES_MAX
                || codec() != Ok(Codec::None))
    }

    /// Counts a batch with violations, and returns its error response.
    pub(super) fn reject(
        &self,
        replica: &Replica,
        findings: Findings,
        registry: RegistryState,
    ) -> PartitionProduceResponse {
        self.count(&findings, registry);
        let error = |code, message: &str| self.fail(replica, code, message);
        match registry {
            RegistryState::Unavailable => error(
                RETRY,
                "Schema ids cannot be validated while the topic _schemas is unavailable.",
            ),
            RegistryState::Disabled => error(
                ErrorCode::POLICY_VIOLATION,
                "The topic validates schemas, but this broker has no Schema Registry. Enable the \
                 registry, or turn off key.schema.validation and value.schema.validation.",
            ),
            RegistryState::Current => {
                // Many clients only show the message of the batch.
                let mut response = error(
                    ErrorCode::INVALID_RECORD,
                    findings.errors.first().map_or("", |it| &it.1),
                );
                let errors = findings.errors.into_iter().map(|(batch_index, message)| {
                    BatchIndexAndErrorMessage {
                        batch_index,
                        batch_index_error_message: Some(message),
                    }
                });
                response.record_errors = errors.collect();
                response
            }
        }
    }

    /// Counts a batch that exceeds its request's budget as unchecked. If validation is enforced,
    /// returns the response that makes the producer send it again.
    pub(super) fn skip(&self, replica: &Replica) -> Option<PartitionProduceResponse> {
        let records = BatchHeader::parse(self.records).map_or(0, |it| it.records_count.max(0));
        let part = if self.schemas.value.is_some() { RecordPart::Value } else { RecordPart::Key };
        self.add_violations("unchecked", part, "", records.unsigned_abs().into());
        let message = "Earlier batches used up the request's budget for schema validation. Retry.";
        self.schemas.is_enforced.then(|| self.fail(replica, RETRY, message))
    }

    fn fail(&self, replica: &Replica, code: ErrorCode, message: &str) -> PartitionProduceResponse {
        if let Ok(header) = BatchHeader::parse(self.records) {
            replica.produce_rejected(&header, code == RETRY, self.ctx.node().clock.as_ref());
        }
        let error_message = Some(message.to_owned());
        PartitionProduceResponse { error_message, ..failed(replica.key.partition, code) }
    }

    /// Counts the violations of an appended batch, without delaying its producer.
    pub(super) fn report(&self, findings: &Findings) {
        if !findings.has_unknown_id() {
            return self.count(findings, RegistryState::Current);
        }
        let bytes = self.records.len() + RECHECK_OVERHEAD_BYTES;
        let Some(reservation) = self.ctx.node().schema_checks.reserve_recheck(bytes) else {
            return self.count(findings, RegistryState::Unavailable);
        };
        // A slice would keep the whole request frame in memory.
        let records = Bytes::copy_from_slice(self.records);
        let (ctx, topic, schemas) = (self.ctx.clone(), self.topic.to_owned(), self.schemas);
        let rules = ValidationRules { codec: None, before_max_ms: i64::MAX, ..self.rules };
        machine::spawn(async move {
            let registry = catch_up(&ctx).await;
            let check = SchemaCheck { ctx: &ctx, topic: &topic, records: &records, rules, schemas };
            check.count(&check.run(&mut RequestBudget::default()).1, registry);
            drop(reservation);
        });
    }

    fn count(&self, findings: &Findings, registry: RegistryState) {
        for ((reason, part, field), count) in &findings.counts {
            let is_unchecked = *reason == Reason::UnknownId && registry != RegistryState::Current;
            let reason = if is_unchecked { "unchecked" } else { reason.name() };
            self.add_violations(reason, *part, field, *count);
        }
    }

    fn add_violations(&self, reason: &'static str, part: RecordPart, field: &str, count: u64) {
        let mode = if self.schemas.is_enforced { "enforce" } else { "report" };
        let (topic, user, part) = (self.topic, self.ctx.principal.name(), part.name());
        let labels = ViolationLabels { topic, user, field, part, reason, mode };
        if self.ctx.node().monitoring.metrics.violations.add(labels, count) {
            let (client_id, peer) = (self.ctx.client_id.as_deref(), self.ctx.connection.peer);
            tracing::warn!(
                topic, user, client_id, %peer, part, field, reason, mode,
                "records failed schema validation; repetitions are only counted"
            );
        }
    }
}

impl SchemaSource for SchemaCheck<'_> {
    fn has_id(&self, subject: &str, id: i32) -> bool {
        self.ctx.node().schema_registry().is_some_and(|registry| registry.has_id(subject, id))
    }

    fn schema(&self, id: i32) -> Option<Arc<Schema>> {
        let registry = self.ctx.node().schema_registry()?;
        registry.cached(id).filter(|schema| schema.is_compiled()).or_else(|| {
            registry.image().by_id(DEFAULT_CONTEXT, id).first()?;
            // The first validation compiles a JSON Schema.
            let prepare = |schema: &Arc<Schema>| drop(schema.validate(b""));
            machine::wait_for_disk(|| registry.parse_local(id).ok().inspect(prepare))
        })
    }

    fn may_read(&self, subject: &str) -> bool {
        let allows = |operation| self.ctx.allows_unaudited(operation, Resource::Topic(subject));
        allows(Operation::Read) || allows(Operation::Write)
    }
}
