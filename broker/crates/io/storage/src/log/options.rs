//! Options for opening a log.

use std::path::PathBuf;

use barnabas_wire::Uuid;

use crate::config::LogConfig;
use crate::directory::TopicPartition;
use crate::journal::Bounds;
use crate::marker::Marker;

/// The configuration and checkpointed state needed to open a log.
#[derive(Clone, Debug)]
pub struct OpenOptions {
    /// Directory of the partition; created if absent.
    pub dir: PathBuf,
    /// The log's topic and partition.
    pub partition: TopicPartition,
    /// Id of the topic, written to a directory that has none. The caller compares it with
    /// [`Log::topic_id`](crate::Log::topic_id).
    pub topic_id: Option<Uuid>,
    /// Effective configuration.
    pub config: LogConfig,
    /// The marker for a log that has none. With `None`, the log keeps no segment list.
    pub marker: Option<Marker>,
    /// From the log-start checkpoint, else 0. The segment list overrides it.
    pub log_start_offset: i64,
    /// From the journal, if [`ScannedDir::matching`](crate::ScannedDir::matching) accepts them.
    pub journaled: Option<Bounds>,
    /// From the recovery-point checkpoint, else 0.
    pub recovery_point: i64,
    /// The log must reach this offset, or else fails to open and keeps its records.
    pub required_end: i64,
    /// No cleaner can have touched the log under any configuration, so every gap is a loss.
    pub is_never_compacted: bool,
    /// The log directory was shut down cleanly: nothing needs to be checked.
    pub clean_shutdown: bool,
    /// The current time, milliseconds since the epoch.
    pub now_ms: i64,
}

impl OpenOptions {
    /// Options for a new or cleanly closed log with the default configuration.
    #[must_use]
    pub fn new(dir: PathBuf, partition: TopicPartition, now_ms: i64) -> Self {
        Self {
            dir,
            partition,
            topic_id: None,
            config: LogConfig::default(),
            marker: None,
            log_start_offset: 0,
            journaled: None,
            recovery_point: 0,
            required_end: 0,
            is_never_compacted: false,
            clean_shutdown: true,
            now_ms,
        }
    }
}
