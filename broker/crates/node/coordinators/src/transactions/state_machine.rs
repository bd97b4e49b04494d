//! Runs the transaction coordinator as a shard's state machine.

use std::convert::Infallible;

use barnabas_transactions::{Config, Coordinator, Record};

use crate::state_machine::{Bounds, CoordinatorResult, Core, LogRecord};

/// Maximum number of transactional ids listed in a warning.
const LOGGED_IDS_MAX: usize = 10;

impl Core for Coordinator {
    const CONTENT: &'static str = "transactions";
    const TIMERS_WAIT: bool = true;

    type Config = Config;
    type Output = Vec<Record>;
    type Reply = Infallible;
    /// The number of unreadable records.
    type ReplayStats = u64;

    fn new(config: &Config) -> Self {
        Self::new(*config)
    }

    fn replay(&mut self, record: LogRecord, unreadable: &mut u64) {
        if let Err(error) = self.replay(&record.key, record.value) {
            tracing::debug!(%error, "skipping an unreadable transaction record");
            *unreadable += 1;
        }
    }

    fn loaded(&mut self, unreadable: u64, _: i64, _: &mut Vec<Record>) {
        if unreadable > 0 {
            tracing::warn!(unreadable, "skipped unreadable transaction records");
        }
        let ids: Vec<&str> = self.two_phase_ids().take(LOGGED_IDS_MAX).collect();
        if !ids.is_empty() {
            tracing::warn!(
                ?ids,
                "two-phase commit transactions (KIP-939) remain open and block read_committed \
                 consumers; commit or abort them in Apache Kafka"
            );
        }
    }

    fn set_bounds(&mut self, bounds: Bounds) {
        self.set_record_max_bytes(bounds.record_max_bytes);
        self.set_wall_ahead_ms(bounds.wall_ahead_ms);
    }

    fn next_deadline(&self) -> Option<i64> {
        self.next_deadline()
    }

    fn expire(&mut self, now_ms: i64, records: &mut Vec<Record>) {
        self.expire(now_ms, records);
    }

    fn unload(self) -> Vec<Record> {
        Vec::new()
    }

    fn into_result(records: Vec<Record>) -> CoordinatorResult<Infallible> {
        let records = records.into_iter().map(|record| (record.key, record.value));
        CoordinatorResult { records: records.collect(), replies: Vec::new() }
    }
}
