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
use barnabas_records::{BatchHeader, RecordPart, ValidationRules};
use barnabas_registry::validation::{Findings, Reason, RequestBudget};
use barnabas_runtime::machine;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::produce::{BatchIndexAndErrorMessage, PartitionProduceResponse};
use bytes::Bytes;

use super::validation::BatchValidation;
use super::{RETRY, not_appended};
use crate::api::RequestContext;

/// Measured from the request's arrival, so that queued requests do not add up their waits.
const CATCH_UP_TIMEOUT_MS: i64 = 5_000;
/// The memory of a background check besides its batch.
const RECHECK_OVERHEAD_BYTES: usize = 16 << 10;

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
    batch: &'a BatchValidation<'a>,
    pub(super) schemas: SchemaValidation,
}

impl<'a> SchemaCheck<'a> {
    pub(super) fn new(batch: &'a BatchValidation<'a>) -> Option<Self> {
        batch.schemas.map(|schemas| Self { batch, schemas })
    }

    /// Counts a batch with violations, and returns its error response.
    pub(super) fn reject(
        &self,
        replica: &Replica,
        findings: Findings,
        registry: RegistryState,
    ) -> PartitionProduceResponse {
        self.count(&findings, registry);
        let error = |code, message: &str| not_appended(self.batch, replica, code, message);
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
        let records =
            BatchHeader::parse(self.batch.records).map_or(0, |it| it.records_count.max(0));
        let part = if self.schemas.value.is_some() { RecordPart::Value } else { RecordPart::Key };
        self.add_violations("unchecked", part, "", records.unsigned_abs().into());
        let message = "Earlier batches used up the request's budget for schema validation. Retry.";
        self.schemas.is_enforced.then(|| not_appended(self.batch, replica, RETRY, message))
    }

    /// Counts the violations of an appended batch, without delaying its producer.
    pub(super) fn report(&self, findings: Findings) {
        if !findings.has_unknown_id() {
            return self.count(&findings, RegistryState::Current);
        }
        let bytes = self.batch.records.len() + RECHECK_OVERHEAD_BYTES;
        let permits = u32::try_from(bytes).unwrap_or(u32::MAX);
        let memory = Arc::clone(&self.batch.ctx.node().schema_recheck_bytes);
        let Ok(reservation) = memory.try_acquire_many_owned(permits) else {
            return self.count(&findings, RegistryState::Unavailable);
        };
        // A slice would keep the whole request frame in memory.
        let records = Bytes::copy_from_slice(self.batch.records);
        let (ctx, topic, schemas) =
            (self.batch.ctx.clone(), self.batch.topic.to_owned(), self.schemas);
        let rules = ValidationRules { codec: None, before_max_ms: i64::MAX, ..self.batch.rules };
        machine::spawn(async move {
            let registry = catch_up(&ctx).await;
            let batch = BatchValidation {
                ctx: &ctx,
                topic: &topic,
                records: &records,
                rules,
                schemas: Some(schemas),
                budget: RequestBudget::default(),
            };
            let check = SchemaCheck { batch: &batch, schemas };
            match batch.run_in_pool().await {
                Ok(verdict) => check.count(&verdict.findings, registry),
                Err(_) => check.count(&findings, RegistryState::Unavailable),
            }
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
        let (topic, user, part) = (self.batch.topic, self.batch.ctx.principal.name(), part.name());
        let labels = ViolationLabels { topic, user, field, part, reason, mode };
        if self.batch.ctx.node().monitoring.metrics.violations.add(labels, count) {
            let (client_id, peer) =
                (self.batch.ctx.client_id.as_deref(), self.batch.ctx.connection.peer);
            tracing::warn!(
                topic, user, client_id, %peer, part, field, reason, mode,
                "records failed schema validation; repetitions are only counted"
            );
        }
    }
}
