//! Validates produced batches: cheap ones on the connection's thread, others in the CPU pool.
//!
//! The decoded size of a batch is unknown in advance. Each attempt therefore has limits, and a
//! batch that exceeds them starts over with the next higher ones.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use barnabas_metadata::config::SchemaValidation;
use barnabas_records::compression::ORDINARY_WINDOW_BYTES;
use barnabas_records::validation::validate_with;
use barnabas_records::{
    BatchHeader, Codec, DecodeLimits, Levels, Validated, ValidationError, ValidationRules,
};
use barnabas_registry::Image;
use barnabas_registry::validation::{BatchCheck, Findings, RequestBudget, SchemaSource};
use barnabas_registry_api::SchemaRegistry;
use barnabas_runtime::cpu::{SMALL_TREE_BYTES, THREAD_MEMORY_BYTES, Unavailable};
use barnabas_runtime::machine;
use barnabas_schema::Schema;
use barnabas_schema::framing::SchemaId;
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
/// The largest batch that is converted inline.
const CONVERSION_BYTES_MAX: usize = (INLINE_COST_MAX / CONVERSION_COST) as usize;
/// The same for checking uncompressed Avro or Protobuf, which is faster. Gets no more steps.
const BINARY_BYTES_MAX: u64 = 128 << 10;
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
/// A batch may fill a zstd window up to this fraction of the broker's memory.
const WINDOW_MEMORY_DIVISOR: usize = 8;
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
    /// The memory for the largest parsed payload, if the attempt had less.
    needed_memory: Option<usize>,
}

impl BatchValidation<'_> {
    /// Validates on this thread and adds the cost to `spent`. `None` if the batch needs the pool.
    pub(super) fn run_inline(&self, spent: &mut u64) -> Option<Verdict> {
        let (bytes, codec) = (self.records.len() as u64, self.codec());
        let is_compressed = codec != Codec::None;
        let changes_codec = self.rules.codec.is_some_and(|it| it != codec);
        let (mut cost, ratio) =
            if is_compressed { (DECOMPRESSION_COST, TYPICAL_RATIO) } else { (1, 1) };
        if self.checks_payloads() || changes_codec {
            cost = CONVERSION_COST;
        }
        let may_be_cheap = !is_compressed && !changes_codec && bytes <= BINARY_BYTES_MAX;
        // Gzip ends with its decoded size. A false one is still caught by the limits below.
        let trailer = self.records.last_chunk::<4>().filter(|_| codec == Codec::Gzip);
        let declared = trailer.map_or(0, |size| u64::from(u32::from_le_bytes(*size)));
        if (bytes * ratio).max(declared) * cost > INLINE_COST_MAX && !may_be_cheap {
            return None;
        }
        // High compression levels are slow even for a few bytes.
        let is_fast = self.rules.levels == Levels::default();
        let limits = DecodeLimits {
            decompressed: INLINE_COST_MAX / cost,
            rewritten: if is_fast { INLINE_COST_MAX / CONVERSION_COST } else { 0 },
            window: ORDINARY_WINDOW_BYTES,
        };
        let verdict = self.attempt(limits, 0, Some(INLINE_STEPS_PER_BYTE * self.records.len()));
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
        let mut limits = DecodeLimits {
            decompressed: ORDINARY_BYTES_MAX,
            rewritten: ORDINARY_BYTES_MAX,
            window: ORDINARY_WINDOW_BYTES,
        };
        let (mut is_large, mut tree_bytes) = (false, 0);
        loop {
            let verdict = self.attempt_in_pool(limits, tree_bytes).await?;
            if !is_large && verdict.validated.as_ref().is_err_and(ValidationError::exceeds_limits) {
                limits = final_limits(machine::memory_bytes());
                // The next attempt reserves all shared memory anyway.
                (is_large, tree_bytes) = (true, usize::MAX);
            } else if let Some(bytes) = verdict.needed_memory {
                tree_bytes = bytes;
            } else {
                return Ok(verdict);
            }
        }
    }

    /// For a batch of the registry's own topic, returns the reason if the registry rejects it.
    pub(super) async fn registry_objection(&self) -> Result<Option<String>, Unavailable> {
        let node = self.ctx.node();
        let registry = node.schema_registry().filter(|_| node.is_schemas_topic(self.topic));
        let Some(registry) = registry.cloned() else { return Ok(None) };
        let records = self.records.clone();
        let check = move || registry.check_produced(&records).err();
        self.ctx.compute(THREAD_MEMORY_BYTES, check).await
    }

    async fn attempt_in_pool(
        &self,
        limits: DecodeLimits,
        tree_bytes: usize,
    ) -> Result<Verdict, Unavailable> {
        let Self { rules, schemas, budget, .. } = *self;
        let (ctx, topic, records) = (self.ctx.clone(), self.topic.to_owned(), self.records.clone());
        let block = if self.codec() == Codec::Snappy { records.len() as u64 } else { 0 };
        let memory_bytes = (COPIES * limits.decompressed).max(SNAPPY_RATIO_MAX * block);
        let work = move || {
            BatchValidation { ctx: &ctx, topic: &topic, records: &records, rules, schemas, budget }
                .attempt(limits, tree_bytes, None)
        };
        self.ctx.compute(memory_bytes.saturating_add(tree_bytes as u64), work).await
    }

    /// Validates the batch and its schemas in one pass. `tree_bytes` is the shared memory reserved
    /// for parsing payloads. `inline_steps` is `None` in the pool.
    fn attempt(
        &self,
        limits: DecodeLimits,
        tree_bytes: usize,
        inline_steps: Option<usize>,
    ) -> Verdict {
        let (now_ms, mut budget) = (self.ctx.node().clock.wall_ms(), self.budget);
        let Some(schemas) = self.schemas else {
            let validated = validate_with(self.records, &self.rules, limits, now_ms, &mut ());
            let is_limited = validated.as_ref().is_err_and(ValidationError::exceeds_limits);
            let findings = Findings::default();
            return Verdict { validated, findings, budget, is_limited, needed_memory: None };
        };
        let source = LocalSchemas {
            ctx: self.ctx,
            is_inline: inline_steps.is_some(),
            needs_pool: AtomicBool::new(false),
        };
        let mut check = BatchCheck::new(self.topic, schemas, &source);
        check.limit_memory(tree_bytes.max(SMALL_TREE_BYTES));
        check.limit_steps(inline_steps.unwrap_or(usize::MAX));
        if source.is_inline && self.checks_payloads() && self.records.len() > CONVERSION_BYTES_MAX {
            check.limit_to_binary();
            check.limit_steps(INLINE_STEPS_PER_BYTE * CONVERSION_BYTES_MAX);
        }
        let validated = validate_with(self.records, &self.rules, limits, now_ms, &mut check);
        let needed_memory = check.needed_memory();
        let is_limited = check.is_out_of_steps()
            || needed_memory.is_some()
            || source.needs_pool.load(Ordering::Relaxed)
            || validated.as_ref().is_err_and(ValidationError::exceeds_limits);
        budget.charge(self.records.len(), &check);
        let findings = if validated.is_ok() { check.finish() } else { Findings::default() };
        Verdict { validated, findings, budget, is_limited, needed_memory }
    }

    fn codec(&self) -> Codec {
        BatchHeader::parse(self.records).and_then(|header| header.codec()).unwrap_or_default()
    }

    fn checks_payloads(&self) -> bool {
        self.schemas
            .is_some_and(|it| [it.key, it.value].iter().flatten().any(|rule| rule.checks_payload))
    }
}

/// The limits of the last attempt. The largest zstd window, 128 MiB, fits into 1 GiB of `memory`.
fn final_limits(memory: Option<usize>) -> DecodeLimits {
    let window = memory.map_or(u64::MAX, |bytes| (bytes / WINDOW_MEMORY_DIVISOR) as u64);
    DecodeLimits { window: window.max(ORDINARY_WINDOW_BYTES), ..DecodeLimits::MAX }
}

/// This broker's registry, for one attempt.
struct LocalSchemas<'a> {
    ctx: &'a RequestContext,
    is_inline: bool,
    /// Set if an inline attempt needed a schema that has yet to be parsed or compiled.
    needs_pool: AtomicBool,
}

impl SchemaSource for LocalSchemas<'_> {
    fn image(&self) -> Arc<Image> {
        self.ctx.node().schema_registry().map_or_default(SchemaRegistry::image)
    }

    fn has_id(&self, subject: &str, id: SchemaId) -> bool {
        self.ctx.node().schema_registry().is_some_and(|registry| registry.has_id(subject, id))
    }

    fn schema(&self, subject: &str, id: SchemaId) -> Option<Arc<Schema>> {
        let registry = self.ctx.node().schema_registry()?;
        registry.cached(subject, id).or_else(|| {
            if self.is_inline {
                self.needs_pool.fetch_or(registry.knows(subject, id), Ordering::Relaxed);
                return None;
            }
            registry.parse_local(subject, id).ok()
        })
    }

    fn may_read(&self, subject: &str) -> bool {
        let allows = |operation| self.ctx.allows_unaudited(operation, Resource::Topic(subject));
        allows(Operation::Read) || allows(Operation::Write)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn zstd_window_limit_follows_memory() {
        let window_mib = |memory_mib: usize| final_limits(Some(memory_mib << 20)).window >> 20;
        assert_eq!([32, 256, 1024].map(window_mib), [8, 32, 128]);
        assert_eq!(final_limits(None), DecodeLimits::MAX);
    }
}
