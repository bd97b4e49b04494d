//! Selects the next log to clean (`LogCleanerManager.grabFilthiestCompactedLog`).

use std::sync::Arc;

use barnabas_runtime::Unpoisoned;

use crate::{Partitions, Replica};

/// No segment is closed early while this many are dirty, as under `min.compaction.lag.ms`.
const EARLY_SEGMENTS_MAX: usize = 8;

pub(super) struct LogToClean {
    pub(super) replica: Arc<Replica>,
    /// The value of `Log::truncations` before `cleaned` was looked up.
    pub(super) truncations: u64,
    /// The cleaner checkpoint.
    pub(super) cleaned: i64,
    /// Tombstones or markers that an earlier cleaning had to keep can be removed now.
    pub(super) has_removable_tombstones: bool,
}

impl Partitions {
    /// Selects the due log with the highest dirty ratio and marks it busy.
    pub(super) fn choose_log(&self) -> Option<LogToClean> {
        let _choosing = self.cleaner.choosing.lock().unpoisoned();
        if self.cleaner.is_stopping() {
            return None;
        }
        let now_ms = self.clock().wall_ms();
        let mut dirtiest = 0.0_f64;
        let mut chosen: Option<(f64, LogToClean)> = None;
        for replica in self.all().into_iter().filter(|replica| self.is_candidate(replica)) {
            self.publish_cleaned_offset(&replica);
            let truncations = replica.log.truncations();
            let cleaned = replica.dir().checkpoints.offsets_for(replica.log.partition()).cleaned;
            let min_ratio = self.prepare_cleaning(&replica, cleaned, now_ms);
            let cleanable = match replica.log.cleanable(Some(cleaned), now_ms) {
                Ok(cleanable) => cleanable,
                Err(error) => {
                    self.record_failed(&replica, &error);
                    continue;
                }
            };
            let ratio = cleanable.dirty_ratio();
            dirtiest = dirtiest.max(ratio);
            let is_dirtier = chosen.as_ref().is_none_or(|(best, _)| ratio > *best);
            let has_removable_tombstones = self.can_remove_retained(&replica);
            let is_due = has_removable_tombstones || cleanable.is_due(min_ratio);
            if is_dirtier && is_due {
                chosen = Some((
                    ratio,
                    LogToClean { replica, truncations, cleaned, has_removable_tombstones },
                ));
            }
        }
        self.metrics.cleaner.max_dirty_percent.set((dirtiest * 100.0) as i64);
        let (_, chosen) = chosen?;
        self.cleaner.logs().busy.insert(chosen.replica.key);
        self.cleaner.logs().early.remove(&chosen.replica.key);
        Some(chosen)
    }

    /// Closes the active segment if it is overdue or that was requested, and returns the dirty
    /// ratio above which the log is due.
    fn prepare_cleaning(&self, replica: &Replica, cleaned: i64, now_ms: i64) -> f64 {
        let mut logs = self.cleaner.logs();
        let (rolls, is_early) =
            (logs.to_roll.remove(&replica.key), logs.early.contains(&replica.key));
        drop(logs);
        let dirty = || replica.log.segments().iter().filter(|it| it.end_offset > cleaned).count();
        let roll = || {
            if (rolls && dirty() < EARLY_SEGMENTS_MAX) || replica.log.is_active_overdue(now_ms)? {
                replica.roll(now_ms)?;
            }
            Ok(())
        };
        if let Err(error) = roll() {
            self.record_failed(replica, &error);
        }
        if is_early { 0.0 } else { replica.settings().min_cleanable_ratio }
    }

    /// Records the start of a scan for cleanable logs.
    pub(super) fn record_run(&self) {
        let mut logs = self.cleaner.logs();
        logs.last_run_ms = self.clock().monotonic_ms();
        // Drop the state of removed partitions.
        logs.uncleanable.retain(|key| self.get(key).is_some());
        logs.first_deferred_offsets.retain(|key, _| self.get(key).is_some());
        // A replica that begins to follow reports its cleaned offset with its first fetch.
        let follows = |replica: Arc<Replica>| replica.following().is_some();
        logs.unreported.retain(|key| self.get(key).is_some_and(follows));
    }

    fn is_candidate(&self, replica: &Replica) -> bool {
        let is_available = !replica.is_offline() && !replica.log.is_deleted();
        if !replica.settings().log.compact || !is_available || replica.log.is_damaged() {
            return false;
        }
        let logs = self.cleaner.logs();
        let excluded = [&logs.busy, &logs.deferred, &logs.uncleanable];
        !excluded.iter().any(|logs| logs.contains(&replica.key))
    }
}
