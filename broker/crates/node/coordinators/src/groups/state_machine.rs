//! Runs the group coordinator as a shard's state machine.

use barnabas_groups::{Config, Coordinator, Decoded, GroupOutput, Reply};

use super::cluster::CurrentCluster;
use crate::state_machine::{Bounds, CoordinatorResult, Core, LogRecord};

/// Obsolete topic metadata record types of early share and streams groups.
const OBSOLETE: [i16; 2] = [9, 18];

/// The configs and cluster metadata of a group shard.
#[derive(Clone, Debug)]
pub struct ShardConfig {
    pub(super) core: Config,
    pub(super) cluster: CurrentCluster,
}

/// Statistics collected during log replay.
#[derive(Debug, Default)]
pub struct ReplayStats {
    skipped: u64,
}

impl Core for Coordinator {
    const CONTENT: &'static str = "groups";

    type Config = ShardConfig;
    type Output = GroupOutput;
    type Reply = Reply;
    type ReplayStats = ReplayStats;

    fn new(config: &ShardConfig) -> Self {
        let mut core = Self::new(config.core.clone());
        core.set_cluster(config.cluster.get());
        core
    }

    fn replay(&mut self, record: LogRecord, stats: &mut ReplayStats) {
        let LogRecord { txn_producer_id: transaction_of, key, value, .. } = record;
        let decoded = match transaction_of {
            Some(producer_id) => self.replay_transactional(producer_id, key, value),
            None => self.replay(key, value),
        };
        let is_skipped = match decoded {
            Ok(Decoded::Unknown { record_type, .. }) => !OBSOLETE.contains(&record_type),
            Ok(_) => false,
            Err(_) => true,
        };
        stats.skipped += u64::from(is_skipped);
    }

    fn end_transaction(&mut self, producer_id: i64, is_committed: bool) {
        self.end_transaction(producer_id, is_committed);
    }

    fn loaded(&mut self, stats: ReplayStats, now_ms: i64, output: &mut GroupOutput) {
        if stats.skipped > 0 {
            let skipped = stats.skipped;
            tracing::warn!(skipped, "skipped unknown or malformed records while loading groups");
        }
        self.loaded(now_ms, output);
    }

    fn set_bounds(&mut self, bounds: Bounds) {
        self.set_record_max_bytes(bounds.record_max_bytes);
        self.set_wall_ahead_ms(bounds.wall_ahead_ms);
    }

    fn refresh(&mut self, config: &ShardConfig) {
        self.set_cluster(config.cluster.get());
    }

    fn next_deadline(&self) -> Option<i64> {
        self.next_deadline()
    }

    fn expire(&mut self, now_ms: i64, output: &mut GroupOutput) {
        self.expire(now_ms, output);
    }

    fn appended(&mut self, end_offset: i64, high_watermark: i64) {
        self.appended(end_offset, high_watermark);
    }

    fn unload(self) -> GroupOutput {
        self.unload()
    }

    fn into_result(output: GroupOutput) -> CoordinatorResult<Reply> {
        let records = output.records.into_iter().map(|record| (record.key, record.value));
        let replies = output.replies.into_iter().map(|(ticket, reply)| (ticket.0, reply));
        CoordinatorResult { records: records.collect(), replies: replies.collect() }
    }
}
