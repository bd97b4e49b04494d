//! Finds the logs that went backwards between two generations.
//!
//! Retention, DeleteRecords and compaction never lower a log's end or replace its records. An
//! unclean election, a volume snapshot or a loss of metadata can, and the earlier backup is then
//! the only copy of the lost records.

use std::collections::BTreeMap;

use crate::generation::{Generation, PartitionBackup, TopicBackup};

const CLEANUP_POLICY: &str = "cleanup.policy";

impl Generation {
    /// The topics of which `next` has a log that went backwards. `defaults` has the cluster's
    /// defaults for topic configs.
    pub fn rewound_topics(
        &self,
        next: &Self,
        defaults: &BTreeMap<String, String>,
    ) -> Vec<&TopicBackup> {
        let current: BTreeMap<_, _> = next.topics.iter().map(|it| (it.id, it)).collect();
        let is_rewound = |old: &&TopicBackup| {
            let Some(new) = current.get(&old.id) else { return false };
            let policy = old.configs.get(CLEANUP_POLICY).or(defaults.get(CLEANUP_POLICY));
            let is_compacted = policy.is_some_and(|it| it.contains("compact"));
            old.partitions.iter().filter(|log| !log.segments.is_empty()).any(|log| {
                new.partition(log.partition).is_none_or(|it| it.is_behind(log, is_compacted))
            })
        };
        self.topics.iter().filter(is_rewound).collect()
    }
}

impl PartitionBackup {
    fn is_behind(&self, old: &Self, is_compacted: bool) -> bool {
        if self.stale_since_ms.is_some() {
            return false;
        }
        let last = old.end_offset.saturating_sub(1);
        // A replica that copied a compacted log lacks the epochs whose records were removed.
        let has_diverged = (self.epoch_at(last).zip(old.epoch_at(last)))
            .is_some_and(|(new, old)| new > old || (new < old && !is_compacted));
        self.end_offset < old.end_offset || self.is_rewritten || has_diverged
    }

    fn epoch_at(&self, offset: i64) -> Option<i32> {
        let at = self.segments.partition_point(|it| it.end_offset <= offset);
        let segment = self.segments.get(at).filter(|it| it.base_offset <= offset)?;
        segment.epochs.iter().rfind(|it| it.start_offset <= offset).map(|it| it.epoch)
    }
}
