//! The log of one partition (`UnifiedLog`): segments, leader epochs, producers, retention.
//!
//! Reads and appends run concurrently: an append holds the writer lock, while a read works on a
//! snapshot, the [`View`].

mod aborted;
mod append;
mod clean;
mod convert;
mod crossing;
mod damage;
mod durable;
mod epochs;
mod error;
mod exchange;
mod export;
mod files;
mod flush;
mod listing;
mod local_retention;
mod missing;
mod offset_marker;
mod open;
mod options;
mod producers;
mod read;
mod recovery;
mod remote;
mod remote_file;
mod repair;
mod replace;
mod replay;
mod retention;
mod roll;
mod stats;
mod timestamp;
mod truncate;
mod verify;
mod view;

use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU8, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock, Weak};

use arc_swap::ArcSwap;
use barnabas_bugs::{Unpoisoned, invariant};
use barnabas_disk::DiskMutex;
use barnabas_wire::Uuid;

pub use self::append::{AppendInfo, Appended};
pub use self::clean::{CleanOptions, Cleaned, Pace};
pub use self::damage::{DamageListener, DamagedSegment};
use self::durable::Durable;
pub use self::durable::SyncPlan;
pub use self::error::{AppendError, CleanError, LogError, ReadError, RepairError};
pub use self::exchange::{Copied, CopyError};
pub use self::export::{ExportRequest, LogSlice};
pub use self::files::ScannedDir;
use self::listing::Listing;
pub use self::options::OpenOptions;
pub use self::read::{ReadRequest, ReadResult};
pub use self::repair::{IntactCopy, Repair, RepairStep};
pub use self::retention::DeletedSegments;
pub use self::stats::{LogStats, SegmentInfo};
pub use self::timestamp::TimestampOffset;
pub use self::verify::Scrubbed;
use self::view::View;
pub use crate::config::{LocalRetention, LogConfig};
use crate::directory::TopicPartition;
use crate::disk::PartitionDir;
use crate::epoch::EpochCache;
use crate::producer::Producers;

/// The log is idle, synced and released.
const AT_REST: u8 = 0;
const IDLE: u8 = 1;
const USED: u8 = 2;

/// Nothing is known to be in the bucket.
const NOT_UPLOADED: i64 = -1;
/// The epoch file matches the cache at every offset.
const UP_TO_DATE: i64 = i64::MAX;

/// A partition's log. Methods are thread-safe and block on the disk unless documented otherwise.
///
/// Locks are taken in the order of the fields.
#[derive(Debug)]
pub struct Log {
    /// Replaced by [`Log::exchange`].
    partition_dir: Mutex<Arc<PartitionDir>>,
    partition: TopicPartition,
    topic_id: Option<Uuid>,
    /// Held by a flush, so that two do not overlap.
    flushing: Mutex<()>,
    /// Boxed to keep a replica in its allocator size class.
    stored: Box<Stored>,
    /// Held by every mutation.
    writer: DiskMutex<Writer>,
    config: ArcSwap<LogConfig>,
    epochs: DiskMutex<Epochs>,
    producers: Mutex<Producers>,
    view: Mutex<View>,
    /// Everything below is durable. `recovery_point <= end`.
    recovery_point: AtomicI64,
    /// The partition's high watermark. Retention deletes nothing at or above it.
    high_watermark: AtomicI64,
    /// The bucket has every record below this offset, or [`NOT_UPLOADED`].
    uploaded: AtomicI64,
    /// The offset of the [`crossing`] marker. Changes under the writer lock.
    local_from: AtomicI64,
    /// See [`Log::awaits_upload`].
    awaits_upload: AtomicBool,
    /// The [`remote_file`] may exist. Changes under the writer lock.
    has_remote_file: AtomicBool,
    /// Incremented on every truncation or exchange, which invalidates earlier lookups.
    truncations: AtomicU64,
    /// Signals a running cleaning to abort.
    is_cleaning_paused: AtomicBool,
    /// A sync or repair failed, so the on-disk state is unknown until restart.
    failed: AtomicBool,
    /// The log is deleted or pending deletion.
    deleted: AtomicBool,
    /// Activity since the last idle check: [`AT_REST`], [`IDLE`] or [`USED`].
    in_use: AtomicU8,
}

/// The state of a log's files.
#[derive(Debug, Default)]
struct Stored {
    /// Held during a cleaning or local retention, so that their files are not deleted or exchanged.
    /// Taken first. Refers to a running repair, which uses the cleaner's file names.
    cleaning: Mutex<Weak<()>>,
    listing: Mutex<Listing>,
    /// Taken after all other locks.
    durable: Mutex<Durable>,
    listener: OnceLock<Arc<dyn DamageListener>>,
    /// The number of damaged ranges that were found.
    findings: AtomicU64,
}

#[derive(Debug, Default)]
struct Writer {
    /// Files marked as deleted, with their earliest removal time.
    retired: Vec<(i64, PathBuf)>,
    /// Offset of the newest producer snapshot.
    snapshot: Option<i64>,
    /// Write time of the snapshot; 0 once synced.
    snapshot_written: u64,
    /// Grows whenever [`Writer::snapshot`] changes.
    snapshots_taken: u32,
    /// `partition.metadata` must be synced before the next append.
    has_unsynced_topic_id: bool,
    /// The offset of the marker [`offset_marker::CONTIGUOUS_FROM`].
    contiguous_from: i64,
}

#[derive(Debug)]
struct Epochs {
    cache: EpochCache,
    /// The offset from which the file may differ from the cache, or [`UP_TO_DATE`].
    outdated_from: i64,
    /// The file may exist.
    has_file: bool,
    /// Write time of the file; 0 once synced.
    written: u64,
}

impl Log {
    /// The log's topic and partition.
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

    /// The current configuration.
    #[must_use]
    pub fn config(&self) -> Arc<LogConfig> {
        self.config.load_full()
    }

    /// Replaces the configuration, effective from the next append or retention run.
    pub fn set_config(&self, config: impl Into<Arc<LogConfig>>) {
        let config: Arc<LogConfig> = config.into();
        let is_tiered = config.is_tiered;
        let old = self.config.swap(config);
        if old.is_tiered != is_tiered {
            // Disabling tiered storage deletes the remote segments.
            self.forget_uploaded();
        }
    }

    /// Offset of the next record. Does not block.
    #[must_use]
    pub fn end_offset(&self) -> i64 {
        self.view.lock().unpoisoned().end
    }

    /// First offset that may be read, locally or from the bucket. Does not block.
    #[must_use]
    pub fn start_offset(&self) -> i64 {
        self.view.lock().unpoisoned().start
    }

    /// The offset below which the log is durable. Does not block.
    #[must_use]
    pub fn recovery_point(&self) -> i64 {
        self.recovery_point.load(Ordering::Acquire)
    }

    /// The high watermark that was last set. Does not block.
    #[must_use]
    pub fn high_watermark(&self) -> i64 {
        self.high_watermark.load(Ordering::Acquire)
    }

    /// Sets the high watermark, which limits retention and advances the last stable offset. Does
    /// not block.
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

    /// Fails this log after an invariant violation. Other partitions are unaffected.
    pub fn stop_for_bug(&self, what: &str) {
        tracing::error!(partition = %self.partition, what, "bug: the log now rejects appends");
        self.fail();
    }

    /// Whether the log has failed and rejects appends until restart.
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

    /// The number of truncations and exchanges so far. Does not block.
    #[must_use]
    pub fn truncations(&self) -> u64 {
        self.truncations.load(Ordering::Acquire)
    }

    fn record_truncation(&self) {
        self.truncations.fetch_add(1, Ordering::AcqRel);
    }

    /// A consistent pair of truncation count and view.
    fn versioned_view(&self) -> (u64, View) {
        // A truncation increments the count before it updates the view.
        let _writer = self.writer.lock().unpoisoned();
        (self.truncations(), self.view.lock().unpoisoned().clone())
    }

    fn fail(&self) {
        self.failed.store(true, Ordering::Release);
    }
}

#[cfg(test)]
mod tests;
