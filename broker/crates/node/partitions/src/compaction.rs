//! Schedules compaction of leader and follower logs, highest dirty ratio first (`LogCleaner`,
//! `LogCleanerManager`). The storage crate does the cleaning.

mod choice;
mod removal;

use std::cell::Cell;
use std::sync::Arc;
use std::time::Duration;

use barnabas_runtime::disk::DiskThreads;
use barnabas_storage::{CleanError, CleanOptions, Cleaned, LogError, Pace, Severity};
use futures::StreamExt;
use futures::stream::FuturesUnordered;

use self::choice::LogToClean;
use crate::{LogDir, Partitions, Replica, WritePurpose};

/// Cleans logs for as long as the broker runs, with `log.cleaner.threads` at a time.
pub async fn clean_logs(partitions: Arc<Partitions>) {
    let mut settings = partitions.cleaner.settings.subscribe();
    let mut rounds = FuturesUnordered::new();
    loop {
        let threads = settings.borrow_and_update().threads;
        while rounds.len() < threads {
            rounds.push(clean_all_due(&partitions));
        }
        tokio::select! {
            biased;
            // The sender lives as long as the partitions.
            _ = settings.changed() => {}
            Some(()) = rounds.next(), if !rounds.is_empty() => {}
        }
    }
}

/// Cleans logs until none is due, then backs off.
async fn clean_all_due(partitions: &Arc<Partitions>) {
    partitions.record_run();
    let logs = partitions.all().into_iter().map(|replica| Arc::clone(&replica.settings().log));
    let shortest_lag_ms = logs.filter(|log| log.compact).map(|log| log.max_compaction_lag_ms).min();
    if shortest_lag_ms.is_some() {
        match DiskThreads::start("cleaner", 1) {
            Ok(thread) => loop {
                let all = Arc::clone(partitions);
                let cleaned = thread.run(move || all.clean_dirtiest()).await;
                if cleaned != Ok(true) {
                    break;
                }
            },
            Err(error) => tracing::warn!(%error, "failed to start a log cleaner thread"),
        }
        partitions.cleaner.logs().deferred.clear();
    }
    tokio::time::sleep(backoff(partitions.cleaner.settings().backoff, shortest_lag_ms)).await;
}

/// A short `max.compaction.lag.ms` shortens the configured backoff, down to a second.
fn backoff(configured: Duration, lag_ms: Option<i64>) -> Duration {
    let limit_ms = lag_ms.map_or(u64::MAX, |ms| (ms.unsigned_abs() / 6).max(1_000));
    configured.min(Duration::from_millis(limit_ms))
}

impl Partitions {
    /// Cleans the dirtiest log; returns `false` if none is due. Blocks on the disk.
    fn clean_dirtiest(&self) -> bool {
        let Some(chosen) = self.choose_log() else { return false };
        let (replica, dir) = (&chosen.replica, chosen.replica.dir());
        let before_ms = self.clock().monotonic_ms();
        let is_out_of_space = Cell::new(false);
        let done = self.clean(&chosen, &dir, &is_out_of_space);
        let seconds = (self.clock().monotonic_ms() - before_ms) / 1000;
        match done {
            Ok(done) => self.record_cleaned(replica, &dir, &done, seconds),
            Err(error) => self.record_incomplete(replica, &error, is_out_of_space.get()),
        }
        self.cleaner.logs().busy.remove(&replica.key);
        true
    }

    fn clean(
        &self,
        chosen: &LogToClean,
        dir: &LogDir,
        is_out_of_space: &Cell<bool>,
    ) -> Result<Cleaned, CleanError> {
        let LogToClean { replica, truncations, cleaned, has_removable_tombstones } = chosen;
        let settings = self.cleaner.settings();
        let buffer_bytes = settings.buffer_bytes();
        let pace = |bytes| {
            let must_stop = self.cleaner.is_stopping() || dir.is_offline();
            if must_stop || !replica.settings().log.compact {
                return Pace::Stop;
            }
            // Cleaning frees more than it writes, so it may use the reserve.
            if !dir.has_reserve_for(2 * buffer_bytes as u64, WritePurpose::Internal) {
                is_out_of_space.set(true);
                return Pace::Stop;
            }
            self.cleaner.pace(bytes, self.clock().monotonic_ms())
        };
        let options = CleanOptions {
            key_bytes: settings.key_bytes(),
            load_factor: settings.load_factor,
            buffer_bytes,
            now_ms: self.clock().wall_ms(),
            truncations: Some(*truncations),
            removal_bound: removal::removal_bound(replica),
            has_removable_tombstones: *has_removable_tombstones,
            pace: &pace,
        };
        replica.log.clean(Some(*cleaned), &options)
    }

    fn record_cleaned(&self, replica: &Replica, dir: &LogDir, done: &Cleaned, seconds: i64) {
        let (topic, partition) = (replica.topic(), replica.key.partition);
        let Cleaned { upto, truncations, bytes_before, bytes_after, first_deferred_offset: held } =
            *done;
        tracing::info!(topic, partition, upto, bytes_before, bytes_after, "compacted a log");
        self.metrics.cleaner.record_cleaning(seconds, bytes_before, bytes_after);
        self.cleaner.logs().is_out_of_space = false;
        let is_gone = || replica.log.is_deleted() || replica.log.truncations() != truncations;
        if let Err(error) =
            dir.checkpoints.set_cleaner_offset(replica.log.partition(), upto, is_gone)
        {
            tracing::error!(dir = %dir.path.display(), %error, "failed to write checkpoints");
            dir.handle_disk_error(&error);
        }
        self.record_retained(replica, held);
        self.publish_cleaned_offset(replica);
    }

    fn record_incomplete(&self, replica: &Replica, error: &CleanError, is_out_of_space: bool) {
        if let CleanError::Log(error) = error {
            return self.record_failed(replica, error);
        }
        let (topic, partition) = (replica.topic(), replica.key.partition);
        let mut logs = self.cleaner.logs();
        logs.deferred.insert(replica.key);
        if is_out_of_space && !std::mem::replace(&mut logs.is_out_of_space, true) {
            tracing::warn!(topic, partition, "no space to compact a log");
        }
    }

    /// Defers the log or marks it uncleanable, and reports disk errors to its directory.
    fn record_failed(&self, replica: &Replica, error: &LogError) {
        let (topic, partition) = (replica.topic(), replica.key.partition);
        if let Some(error) = error.disk() {
            replica.handle_disk_error(error);
        }
        let is_transient = match error {
            LogError::Offline => true,
            LogError::Disk(error) => {
                matches!(error.severity(), Severity::Full | Severity::Transient)
            }
            _ => false,
        };
        if is_transient || replica.is_offline() || replica.log.is_damaged() {
            self.cleaner.logs().deferred.insert(replica.key);
            tracing::warn!(topic, partition, %error, "failed to compact a log; will retry");
        } else if self.cleaner.logs().uncleanable.insert(replica.key) {
            tracing::error!(
                topic,
                partition,
                %error,
                "failed to read a log; it is uncleanable until restart"
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_lag_shortens_backoff() {
        let seconds = |lag_ms| backoff(Duration::from_secs(15), lag_ms).as_secs();
        assert_eq!([None, Some(i64::MAX), Some(30_000), Some(1)].map(seconds), [15, 15, 5, 1]);
    }
}
