//! Validates produced batches: cheap ones on the connection's thread, others in the CPU pool.
//!
//! The decoded size of a batch is unknown in advance. Each attempt therefore has limits, and a
//! batch that exceeds them starts over with the next higher ones.

use std::sync::Arc;

use barnabas_metadata::config::SchemaValidation;
use barnabas_records::validation::validate_with;
use barnabas_records::{
    BatchHeader, Codec, DecodeLimits, Levels, Validated, ValidationError, ValidationRules,
};
use barnabas_registry::subject::DEFAULT_CONTEXT;
use barnabas_registry::validation::{BatchCheck, Findings, RequestBudget, SchemaSource};
use barnabas_runtime::cpu::{THREAD_MEMORY_BYTES, Unavailable};
use barnabas_runtime::machine;
use barnabas_schema::Schema;
use bytes::Bytes;

use crate::access::{Operation, Resource};
use crate::api::RequestContext;

/// The most that a batch may cost inline, and the cost after which a request yields its thread. The
/// unit is one scanned byte.
pub(super) const INLINE_COST_MAX: u64 = 2 << 20;
/// The cost per decoded byte of a compressed batch.
const DECOMPRESSION_COST: u64 = 8;
/// The cost per decoded byte of re-encoding, or of checking payloads against schemas.
const CONVERSION_COST: u64 = 128;
/// The cost of setting up a codec.
const CODEC_COST_MIN: u64 = 16 << 10;
/// The assumed compression ratio, which avoids inline attempts that would probably be wasted.
const TYPICAL_RATIO: u64 = 4;
/// Schema validation steps per byte of a batch in an inline attempt.
const INLINE_STEPS_PER_BYTE: usize = 4;
/// Decoded records can be in memory as a codec's window or output, renumbered, and re-encoded.
const COPIES: u64 = 3;
/// The decoded size up to which a batch needs none of the pool's shared memory.
const ORDINARY_BYTES_MAX: u64 = THREAD_MEMORY_BYTES / COPIES;
/// A Snappy block is decoded whole, whatever the limits are.
const SNAPPY_RATIO_MAX: u64 = 32;

/// A produced batch and the rules of its topic.
#[derive(Clone, Copy)]
pub(super) struct BatchValidation<'a> {
    pub(super) ctx: &'a RequestContext,
    pub(super) topic: &'a str,
    pub(super) records: &'a Bytes,
    pub(super) rules: ValidationRules,
    pub(super) schemas: Option<SchemaValidation>,
    /// The schema validation work of the request's earlier batches.
    pub(super) budget: RequestBudget,
}

pub(super) struct Verdict {
    pub(super) validated: Result<Validated, ValidationError>,
    /// Empty for a malformed batch.
    pub(super) findings: Findings,
    /// The request's budget after this batch.
    pub(super) budget: RequestBudget,
    /// Whether higher limits may give another verdict.
    is_limited: bool,
}

impl BatchValidation<'_> {
    /// Validates on this thread and adds the cost to `spent`. `None` if the batch needs the pool.
    pub(super) fn run_inline(&self, spent: &mut u64) -> Option<Verdict> {
        let (bytes, is_compressed) = (self.records.len() as u64, self.codec() != Codec::None);
        let (mut cost, ratio) =
            if is_compressed { (DECOMPRESSION_COST, TYPICAL_RATIO) } else { (1, 1) };
        if self.checks_payloads() || self.rules.codec.is_some_and(|it| it != self.codec()) {
            cost = CONVERSION_COST;
        }
        if bytes * ratio * cost > INLINE_COST_MAX {
            return None;
        }
        // High compression levels are slow even for a few bytes.
        let is_fast = self.rules.levels == Levels::default();
        let limits = DecodeLimits {
            decompressed: INLINE_COST_MAX / cost,
            rewritten: if is_fast { INLINE_COST_MAX / CONVERSION_COST } else { 0 },
        };
        let verdict = self.attempt(limits, INLINE_STEPS_PER_BYTE * self.records.len());
        *spent += match &verdict.validated {
            Ok(it) if it.rewritten => {
                CODEC_COST_MIN + it.decoded_bytes.max(bytes) * CONVERSION_COST
            }
            Ok(it) if is_compressed => CODEC_COST_MIN + it.decoded_bytes.max(bytes) * cost,
            Err(_) if is_compressed => INLINE_COST_MAX,
            _ => bytes * cost,
        };
        (!verdict.is_limited).then_some(verdict)
    }

    /// Validates in the CPU pool, and charges the time to the client's request quota.
    pub(super) async fn run_in_pool(&self) -> Result<Verdict, Unavailable> {
        let ordinary =
            DecodeLimits { decompressed: ORDINARY_BYTES_MAX, rewritten: ORDINARY_BYTES_MAX };
        let verdict = self.attempt_in_pool(ordinary).await?;
        if verdict.validated != Err(DecodeLimits::EXCEEDED) {
            return Ok(verdict);
        }
        self.attempt_in_pool(DecodeLimits::MAX).await
    }

    async fn attempt_in_pool(&self, limits: DecodeLimits) -> Result<Verdict, Unavailable> {
        let Self { rules, schemas, budget, .. } = *self;
        let (ctx, topic, records) = (self.ctx.clone(), self.topic.to_owned(), self.records.clone());
        let block = if self.codec() == Codec::Snappy { records.len() as u64 } else { 0 };
        let memory_bytes = (COPIES * limits.decompressed).max(SNAPPY_RATIO_MAX * block);
        let work = move || {
            BatchValidation { ctx: &ctx, topic: &topic, records: &records, rules, schemas, budget }
                .attempt(limits, usize::MAX)
        };
        let pool = &self.ctx.node().cpu;
        let (verdict, time) = pool.run(self.ctx.principal.name(), memory_bytes, work).await?;
        self.ctx.connection.busy.add(time);
        Ok(verdict)
    }

    /// Validates the batch and its schemas in one pass.
    fn attempt(&self, limits: DecodeLimits, steps: usize) -> Verdict {
        let (now_ms, mut budget) = (self.ctx.node().clock.wall_ms(), self.budget);
        let Some(schemas) = self.schemas else {
            let validated = validate_with(self.records, &self.rules, limits, now_ms, &mut ());
            let is_limited = validated == Err(DecodeLimits::EXCEEDED);
            return Verdict { validated, findings: Findings::default(), budget, is_limited };
        };
        let mut check = BatchCheck::new(self.topic, schemas, self);
        check.limit_steps(steps);
        let validated = validate_with(self.records, &self.rules, limits, now_ms, &mut check);
        let is_limited = check.is_out_of_steps() || validated == Err(DecodeLimits::EXCEEDED);
        budget.charge(self.records.len(), &check);
        let findings = if validated.is_ok() { check.finish() } else { Findings::default() };
        Verdict { validated, findings, budget, is_limited }
    }

    fn codec(&self) -> Codec {
        BatchHeader::parse(self.records).and_then(|header| header.codec()).unwrap_or_default()
    }

    fn checks_payloads(&self) -> bool {
        self.schemas
            .is_some_and(|it| [it.key, it.value].iter().flatten().any(|rule| rule.checks_payload))
    }
}

impl SchemaSource for BatchValidation<'_> {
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
