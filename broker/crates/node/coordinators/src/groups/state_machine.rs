//! Groups as the state that a shard keeps.

use barnabas_groups::{Config, Coordinator, Decoded, Reply, Step};

use super::cluster::CurrentCluster;
use crate::state_machine::{Bounds, Core, LogRecord, Outcome};

/// Types of records about the topics of early share and streams groups. Groups do without them now.
const OBSOLETE: [i16; 2] = [9, 18];

/// What the core obeys.
#[derive(Clone, Debug)]
pub struct ShardConfig {
    pub(super) core: Config,
    pub(super) cluster: CurrentCluster,
}

/// What was noted about a log of groups.
#[derive(Debug, Default)]
pub struct Notes {
    skipped: u64,
}

impl Core for Coordinator {
    const CONTENT: &'static str = "groups";

    type Config = ShardConfig;
    type Step = Step;
    type Reply = Reply;
    type Notes = Notes;

    fn new(config: &ShardConfig) -> Self {
        let mut core = Self::new(config.core.clone());
        core.set_cluster(config.cluster.get());
        core
    }

    fn replay(&mut self, record: LogRecord, notes: &mut Notes) {
        let LogRecord { transaction_of, key, value, .. } = record;
        let decoded = match transaction_of {
            Some(producer_id) => self.replay_transactional(producer_id, key, value),
            None => self.replay(key, value),
        };
        let is_skipped = match decoded {
            Ok(Decoded::Unknown { record_type, .. }) => !OBSOLETE.contains(&record_type),
            Ok(_) => false,
            Err(_) => true,
        };
        notes.skipped += u64::from(is_skipped);
    }

    fn end_transaction(&mut self, producer_id: i64, is_committed: bool) {
        self.end_transaction(producer_id, is_committed);
    }

    fn loaded(&mut self, notes: Notes, now_ms: i64, step: &mut Step) {
        if notes.skipped > 0 {
            let skipped = notes.skipped;
            tracing::warn!(
                skipped,
                "skipped what is no record of a known type while loading groups"
            );
        }
        self.loaded(now_ms, step);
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

    fn expire(&mut self, now_ms: i64, step: &mut Step) {
        self.expire(now_ms, step);
    }

    fn appended(&mut self, end_offset: i64, high_watermark: i64) {
        self.appended(end_offset, high_watermark);
    }

    fn unload(self) -> Step {
        self.unload()
    }

    fn outcome(step: Step) -> Outcome<Reply> {
        let records = step.records.into_iter().map(|record| (record.key, record.value));
        let replies = step.replies.into_iter().map(|(ticket, reply)| (ticket.0, reply));
        Outcome { records: records.collect(), replies: replies.collect() }
    }
}
