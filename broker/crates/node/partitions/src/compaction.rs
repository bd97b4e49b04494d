//! Compaction of this broker's logs, led or followed (`LogCleaner`, `LogCleanerManager`): the one
//! of which the largest share is dirty first. How a log is cleaned is the log's business.

mod choice;
mod removal;

use std::cell::Cell;
use std::sync::Arc;

use barnabas_runtime::disk::DiskThreads;
use barnabas_storage::{CleanError, CleanOptions, Cleaned, LogError, Pace, Severity};
use futures::StreamExt;
use futures::stream::FuturesUnordered;

use self::choice::Chosen;
use crate::{LogDir, Partitions, Replica};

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

/// Cleans one log after the other until none needs it, and rests.
async fn clean_all_due(partitions: &Arc<Partitions>) {
    partitions.note_run();
    let is_compacted = |replica: &Arc<Replica>| replica.settings().log.compact;
    if partitions.all().iter().any(is_compacted) {
        match DiskThreads::start("cleaner", 1) {
            Ok(thread) => loop {
                let all = Arc::clone(partitions);
                let cleaned = thread.run(move || all.clean_dirtiest()).await;
                if cleaned != Ok(true) {
                    break;
                }
            },
            Err(error) => tracing::warn!(%error, "no thread to compact logs with"),
        }
        partitions.cleaner.logs().put_off.clear();
    }
    tokio::time::sleep(partitions.cleaner.settings().backoff).await;
}

impl Partitions {
    /// Cleans the log that needs it most; `false` if none does. Blocks on the disk.
    fn clean_dirtiest(&self) -> bool {
        let Some(chosen) = self.choose_log() else { return false };
        let (replica, dir) = (&chosen.replica, chosen.replica.dir());
        let before_ms = self.clock().monotonic_ms();
        let is_starved = Cell::new(false);
        let done = self.clean(&chosen, &dir, &is_starved);
        let seconds = (self.clock().monotonic_ms() - before_ms) / 1000;
        match done {
            Ok(done) => self.note_cleaned(replica, &dir, &done, seconds),
            Err(error) => self.note_uncleaned(replica, &error, is_starved.get()),
        }
        self.cleaner.logs().busy.remove(&replica.key);
        true
    }

    fn clean(
        &self,
        chosen: &Chosen,
        dir: &LogDir,
        is_starved: &Cell<bool>,
    ) -> Result<Cleaned, CleanError> {
        let Chosen { replica, cuts, cleaned, revisits } = chosen;
        let settings = self.cleaner.settings();
        let buffer_bytes = settings.buffer_bytes();
        let pace = |bytes| {
            let is_over = self.cleaner.is_stopping() || dir.is_offline();
            if is_over || !replica.settings().log.compact {
                return Pace::Stop;
            }
            // What a cleaning writes, it gives back with more. Until then it may use the reserve.
            if !dir.has_room(2 * buffer_bytes as u64) {
                is_starved.set(true);
                return Pace::Stop;
            }
            self.cleaner.pace(bytes, self.clock().monotonic_ms())
        };
        let options = CleanOptions {
            key_bytes: settings.key_bytes(),
            key_load: settings.key_load,
            buffer_bytes,
            now_ms: self.clock().wall_ms(),
            cuts: Some(*cuts),
            removal_bound: removal::removal_bound(replica),
            revisits: *revisits,
            pace: &pace,
        };
        replica.log.clean(Some(*cleaned), &options)
    }

    fn note_cleaned(&self, replica: &Replica, dir: &LogDir, done: &Cleaned, seconds: i64) {
        let (topic, partition) = (replica.topic(), replica.key.partition);
        let Cleaned { upto, cuts, bytes_before, bytes_after, held } = *done;
        tracing::info!(topic, partition, upto, bytes_before, bytes_after, "compacted a log");
        self.metrics.cleaner.cleaned(seconds, bytes_before, bytes_after);
        self.cleaner.logs().is_starved = false;
        let is_gone = || replica.log.is_deleted() || replica.log.cuts() != cuts;
        if let Err(error) = dir.checkpoints.cleaned(replica.log.partition(), upto, is_gone) {
            tracing::error!(dir = %dir.path.display(), %error, "cannot write checkpoints");
            dir.judge(&error);
        }
        self.note_held(replica, held);
        self.publish_cleaned_offset(replica);
    }

    fn note_uncleaned(&self, replica: &Replica, error: &CleanError, is_starved: bool) {
        if let CleanError::Log(error) = error {
            return self.note_failed(replica, error);
        }
        let (topic, partition) = (replica.topic(), replica.key.partition);
        let mut logs = self.cleaner.logs();
        logs.put_off.insert(replica.key);
        if is_starved && !std::mem::replace(&mut logs.is_starved, true) {
            tracing::warn!(topic, partition, "no space to compact a log");
        }
    }

    /// A log cannot be cleaned: others are, and its disk is judged as for any other failure.
    fn note_failed(&self, replica: &Replica, error: &LogError) {
        let (topic, partition) = (replica.topic(), replica.key.partition);
        if let Some(error) = error.disk() {
            replica.judge_disk(error);
        }
        let passes = match error {
            LogError::Offline => true,
            LogError::Disk(error) => {
                matches!(error.severity(), Severity::Full | Severity::Passing)
            }
            _ => false,
        };
        if passes || replica.is_offline() {
            self.cleaner.logs().put_off.insert(replica.key);
            tracing::warn!(topic, partition, %error, "a log was not compacted");
        } else if self.cleaner.logs().set_aside.insert(replica.key) {
            tracing::error!(
                topic,
                partition,
                %error,
                "a log is not compacted until the next start: it cannot be read"
            );
        }
    }
}
