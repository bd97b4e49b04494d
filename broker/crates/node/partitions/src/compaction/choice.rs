//! Which log is cleaned next (`LogCleanerManager.grabFilthiestCompactedLog`).

use std::sync::Arc;

use barnabas_runtime::Unpoisoned;

use crate::{Partitions, Replica};

/// A log to clean.
pub(super) struct Chosen {
    pub(super) replica: Arc<Replica>,
    /// The value of `Log::cuts` before `cleaned` was looked up.
    pub(super) cuts: u64,
    /// The offset up to which it was cleaned.
    pub(super) cleaned: i64,
    /// Tombstones or markers that an earlier cleaning had to keep can be removed now.
    pub(super) revisits: bool,
}

impl Partitions {
    /// The log of which the largest share is dirty, of those that are due. Until its cleaning has
    /// ended, nobody else gets it.
    pub(super) fn choose_log(&self) -> Option<Chosen> {
        let _choosing = self.cleaner.choosing.lock().unpoisoned();
        if self.cleaner.is_stopping() {
            return None;
        }
        let now_ms = self.clock().wall_ms();
        let mut dirtiest = 0.0_f64;
        let mut chosen: Option<(f64, Chosen)> = None;
        for replica in self.all().into_iter().filter(|replica| self.is_candidate(replica)) {
            self.publish_cleaned_offset(&replica);
            let cuts = replica.log.cuts();
            let cleaned = replica.dir().checkpoints.of(replica.log.partition()).cleaned;
            let cleanable = match replica.log.cleanable(Some(cleaned), now_ms) {
                Ok(cleanable) => cleanable,
                Err(error) => {
                    self.note_failed(&replica, &error);
                    continue;
                }
            };
            let ratio = cleanable.dirty_ratio();
            dirtiest = dirtiest.max(ratio);
            let is_dirtier = chosen.as_ref().is_none_or(|(best, _)| ratio > *best);
            let revisits = self.can_remove_held(&replica);
            let is_due = revisits || cleanable.is_due(replica.settings().min_cleanable_ratio);
            if is_dirtier && is_due {
                chosen = Some((ratio, Chosen { replica, cuts, cleaned, revisits }));
            }
        }
        self.metrics.cleaner.max_dirty_percent.set((dirtiest * 100.0) as i64);
        let (_, chosen) = chosen?;
        self.cleaner.logs().busy.insert(chosen.replica.key);
        Some(chosen)
    }

    /// It is about to be looked for logs to clean.
    pub(super) fn note_run(&self) {
        let mut logs = self.cleaner.logs();
        logs.last_run_ms = self.clock().monotonic_ms();
        // What is not here any more needs no cleaning.
        logs.set_aside.retain(|key| self.get(key).is_some());
        logs.held.retain(|key, _| self.get(key).is_some());
        // A replica that begins to follow reports its cleaned offset with its first fetch.
        let follows = |replica: Arc<Replica>| replica.following().is_some();
        logs.unreported.retain(|key| self.get(key).is_some_and(follows));
    }

    fn is_candidate(&self, replica: &Replica) -> bool {
        let is_there = !replica.is_offline() && !replica.log.is_deleted();
        if !replica.settings().log.compact || !is_there {
            return false;
        }
        let logs = self.cleaner.logs();
        let left_out = [&logs.busy, &logs.put_off, &logs.set_aside];
        !left_out.iter().any(|logs| logs.contains(&replica.key))
    }
}
