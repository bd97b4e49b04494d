//! The log of one partition (`UnifiedLog`): segments, leader epochs, producers, retention.
//!
//! Reads and appends run beside each other: an append holds the writer's lock while it writes, a
//! read takes a copy of the [`View`] and then works on segments that stay as they are.

mod aborted;
mod append;
mod clean;
mod convert;
mod epochs;
mod error;
mod exchange;
mod files;
mod flush;
mod missing;
mod open;
mod options;
mod producers;
mod read;
mod recovery;
mod replace;
mod replay;
mod retention;
mod roll;
mod stats;
mod timestamp;
mod truncate;
mod view;

use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU8, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use barnabas_bugs::{Unpoisoned, invariant};
use barnabas_wire::Uuid;

pub use self::append::{AppendInfo, Appended};
pub use self::clean::{CleanOptions, Cleaned, Pace};
pub use self::error::{AppendError, CleanError, LogError, ReadError};
pub use self::exchange::{Copied, CopyError};
pub use self::options::OpenOptions;
pub use self::read::{ReadRequest, ReadResult};
pub use self::retention::Retained;
pub use self::stats::LogStats;
pub use self::timestamp::TimestampOffset;
use self::view::View;
pub use crate::config::LogConfig;
use crate::directory::TopicPartition;
use crate::disk::PartitionDir;
use crate::epoch::EpochCache;
use crate::producer::Producers;

/// Nothing is to be done for an idle log.
const AT_REST: u8 = 0;
const IDLE: u8 = 1;
const USED: u8 = 2;

/// A partition's log. All methods take `&self` and may be called from any thread; they block on
/// the disk unless they say otherwise.
///
/// Locks are taken in the order of the fields.
#[derive(Debug)]
pub struct Log {
    /// Another one after [`Log::exchange`].
    partition_dir: Mutex<Arc<PartitionDir>>,
    partition: TopicPartition,
    topic_id: Option<Uuid>,
    /// Held by a cleaning, so that its files are not removed or taken over under its hands.
    cleaning: Mutex<()>,
    /// Held by whatever changes the log.
    writer: Mutex<Writer>,
    /// Held by a flush, so that two do not overlap.
    flushing: Mutex<()>,
    config: Mutex<Arc<LogConfig>>,
    epochs: Mutex<Epochs>,
    producers: Mutex<Producers>,
    view: Mutex<View>,
    /// Everything below is durable. `recovery_point <= end`.
    recovery_point: AtomicI64,
    /// What the partition knows of it; nothing at or above is deleted.
    high_watermark: AtomicI64,
    /// Grows whenever records at the end are removed, or the log becomes another one: what was
    /// found in it before is then not true any more.
    cuts: AtomicU64,
    /// Somebody waits for a cleaning to end.
    is_kept_from_cleaning: AtomicBool,
    /// A sync or a repair failed: what is on the medium is unknown until the next start.
    failed: AtomicBool,
    /// It is to be deleted, or was.
    deleted: AtomicBool,
    /// Whether it was used since idle logs were last looked for: [`AT_REST`], [`IDLE`] or
    /// [`USED`].
    in_use: AtomicU8,
}

#[derive(Debug, Default)]
struct Writer {
    /// Files marked as deleted, with the time at which they may go.
    retired: Vec<(i64, PathBuf)>,
    /// Offset of the newest producer snapshot.
    snapshot: Option<i64>,
    /// When it was written, if it was not synced since.
    snapshot_written: u64,
    /// Grows whenever [`Writer::snapshot`] changes.
    snapshots_taken: u64,
}

#[derive(Debug, Default)]
struct Epochs {
    cache: EpochCache,
    /// The file does not have all of them.
    unwritten: bool,
    /// When it was written, if it was not synced since.
    written: u64,
}

impl Log {
    /// Topic and number.
    #[must_use]
    pub fn partition(&self) -> &TopicPartition {
        &self.partition
    }

    /// Id in `partition.metadata`.
    #[must_use]
    pub fn topic_id(&self) -> Option<Uuid> {
        self.topic_id
    }

    /// The partition's directory, which holds the segments.
    #[must_use]
    pub fn dir(&self) -> PathBuf {
        self.partition_dir().dir()
    }

    /// The configuration in force.
    #[must_use]
    pub fn config(&self) -> Arc<LogConfig> {
        Arc::clone(&self.config.lock().unpoisoned())
    }

    /// Replaces the configuration; the next append and retention run go by it.
    pub fn set_config(&self, config: LogConfig) {
        *self.config.lock().unpoisoned() = Arc::new(config);
    }

    /// Offset of the next record. Does not block.
    #[must_use]
    pub fn end_offset(&self) -> i64 {
        self.view.lock().unpoisoned().end
    }

    /// First offset that may be read. Does not block.
    #[must_use]
    pub fn start_offset(&self) -> i64 {
        self.view.lock().unpoisoned().start
    }

    /// Everything below it survives a crash of the machine. Does not block.
    #[must_use]
    pub fn recovery_point(&self) -> i64 {
        self.recovery_point.load(Ordering::Acquire)
    }

    /// The high watermark that was last set. Does not block.
    #[must_use]
    pub fn high_watermark(&self) -> i64 {
        self.high_watermark.load(Ordering::Acquire)
    }

    /// Sets the high watermark, which bounds what retention deletes and decides which ended
    /// transactions no longer hold the last stable offset back. Does not block.
    pub fn set_high_watermark(&self, high_watermark: i64) {
        let (start, end) = {
            let view = self.view.lock().unpoisoned();
            (view.start, view.end)
        };
        if !invariant!(
            (start..=end).contains(&high_watermark),
            "{}: the high watermark {high_watermark} is outside of the log, {start} to {end}",
            self.partition
        ) {
            return self.stop_for_bug(&format!(
                "the high watermark {high_watermark} is outside of the log, {start} to {end}"
            ));
        }
        self.high_watermark.store(high_watermark, Ordering::Release);
        self.producers.lock().unpoisoned().on_high_watermark(high_watermark);
    }

    /// Something is wrong that must never be: the log takes no more records, and the other
    /// partitions go on.
    pub fn stop_for_bug(&self, what: &str) {
        tracing::error!(partition = %self.partition, what, "a bug: the log takes no more records");
        self.fail();
    }

    /// Whether a sync failed and the log refuses appends until the broker starts anew.
    #[must_use]
    pub fn has_failed(&self) -> bool {
        self.failed.load(Ordering::Acquire)
    }

    fn partition_dir(&self) -> Arc<PartitionDir> {
        Arc::clone(&self.partition_dir.lock().unpoisoned())
    }

    fn touch(&self) {
        if self.in_use.load(Ordering::Relaxed) != USED {
            self.in_use.store(USED, Ordering::Relaxed);
        }
    }

    /// Grows whenever records at the end are removed, or the log becomes another one. Does not
    /// block.
    #[must_use]
    pub fn cuts(&self) -> u64 {
        self.cuts.load(Ordering::Acquire)
    }

    fn cut(&self) {
        self.cuts.fetch_add(1, Ordering::AcqRel);
    }

    /// What the log has, with the count of cuts for which that is true.
    fn seen(&self) -> (u64, View) {
        // A cut counts first, and shows what is left when it has read the disk.
        let _writer = self.writer.lock().unpoisoned();
        (self.cuts(), self.view.lock().unpoisoned().clone())
    }

    fn fail(&self) {
        self.failed.store(true, Ordering::Release);
    }
}

#[cfg(test)]
mod tests;
