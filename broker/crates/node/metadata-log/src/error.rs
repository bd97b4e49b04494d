//! Metadata log errors.

use std::path::PathBuf;

use barnabas_controller::FatalControllerError as ControllerFault;
use barnabas_metadata::image::LoadError;
use barnabas_metadata::record::RecordError;
use barnabas_quorum::{ControlError, RaftFault as QuorumFault};
use barnabas_records::BatchError;
use barnabas_storage::{AppendError, DiskError, LogError, ReadError};
use barnabas_wire::EncodeError;

/// A metadata log failure. Fatal to the process, because the committed state is then unknown.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum MetadataError {
    /// An I/O error.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// The log cannot be opened, flushed or truncated.
    #[error(transparent)]
    Log(#[from] LogError),
    /// The log cannot be appended to.
    #[error("failed to append to the metadata log: {0}")]
    Append(#[from] AppendError),
    /// The log cannot be read.
    #[error("failed to read the metadata log: {0}")]
    Read(#[from] ReadError),
    /// A batch in the log or a snapshot is corrupt.
    #[error("corrupt batch in {location}: {source}")]
    Batch {
        /// File or log.
        location: String,
        /// The cause.
        source: BatchError,
    },
    /// A control record cannot be read.
    #[error("invalid control record in {location}: {source}")]
    Control {
        /// File or log.
        location: String,
        /// The cause.
        source: ControlError,
    },
    /// A metadata record cannot be read.
    #[error("invalid metadata record in {location}: {source}")]
    Record {
        /// File or log.
        location: String,
        /// The cause.
        source: RecordError,
    },
    /// A record cannot be encoded. Indicates a bug.
    #[error("failed to encode a metadata record: {0}")]
    Encode(#[from] EncodeError),
    /// Committed records are inconsistent.
    #[error(transparent)]
    Load(#[from] LoadError),
    /// A controller invariant was violated.
    #[error(transparent)]
    Controller(#[from] ControllerFault),
    /// A quorum invariant was violated.
    #[error(transparent)]
    Quorum(#[from] QuorumFault),
    /// `quorum-state` is malformed.
    #[error(
        "quorum-state in {dir} is malformed: {reason}. See \
         docs/troubleshooting/metadata-recovery.md"
    )]
    QuorumState {
        /// The directory that has the malformed file.
        dir: String,
        /// The parse error.
        reason: String,
    },
    /// A snapshot is incomplete.
    #[error("snapshot {0} has no footer: the file is incomplete")]
    TornSnapshot(String),
    /// Startup failed because stored metadata was lost.
    #[error("{loss}. {}", next_step(*is_controller))]
    Lost {
        /// The lost metadata.
        loss: MetadataLoss,
        /// Whether the node has the controller role.
        is_controller: bool,
    },
    /// Startup failed because the log has an unsupported `metadata.version`.
    #[error(
        "the metadata log in {} has metadata.version level {level}, which this release does not \
         support: it reads those of Apache Kafka 3.3 to 4.4. No file was changed. Start the \
         release that wrote the log again, and copy the data to a new cluster \
         (docs/data/from-kafka.md)",
        dir.display()
    )]
    UnsupportedVersion {
        /// The directory of the log.
        dir: PathBuf,
        /// The level that the log has.
        level: i16,
    },
    /// A snapshot that was fetched cannot be read. The node's own files are unchanged.
    #[error(
        "the snapshot fetched from the active controller is unusable: {0}. Check the file of that \
         name on the active controller; restart that controller to fetch from another one"
    )]
    Fetched(Box<MetadataError>),
    /// The log has no batch that ends where committed records end.
    #[error("the metadata log has no batch between offsets {offset} and {end}")]
    Gap {
        /// The first offset that cannot be read.
        offset: i64,
        /// The end of the records to read.
        end: i64,
    },
    /// The quorum core continued a snapshot transfer that it never started. Indicates a bug.
    #[error("no transfer of snapshot {0} is in progress")]
    NoTransfer(String),
    /// A thread cannot be spawned.
    #[error("failed to start the metadata thread: {0}")]
    Thread(std::io::Error),
}

/// Metadata found corrupt or missing at startup.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum MetadataLoss {
    /// No snapshot covers the records before the first segment.
    #[error(
        "the metadata log starts at offset {start} with {}, but the snapshot (*.checkpoint) with \
         the earlier records is missing", file.display()
    )]
    NoSnapshot {
        /// The first segment.
        file: PathBuf,
        /// Its base offset.
        start: i64,
    },
    /// The newest snapshot cannot be read.
    #[error("the newest metadata snapshot is corrupt: {0}")]
    Snapshot(Box<MetadataError>),
    /// The synced part of a segment is corrupt.
    #[error(
        "{} is corrupt at byte {position}, offset {offset} ({reason}), and truncating it would \
         lose metadata", file.display()
    )]
    Corrupt {
        /// The segment.
        file: PathBuf,
        /// The start of the first invalid batch, in bytes.
        position: u64,
        /// The offset that this batch should have.
        offset: i64,
        /// The validation error.
        reason: String,
    },
    /// The log ends before its last synced offset.
    #[error(
        "the metadata log in {} ends at offset {end}, but was synced up to offset {required}: \
         files were removed or truncated", dir.display()
    )]
    Missing {
        /// The directory of the log.
        dir: PathBuf,
        /// The actual end offset.
        end: i64,
        /// The minimum expected end offset.
        required: i64,
    },
    /// A voter's `quorum-state` is missing, so its last vote is unknown.
    #[error("{} is missing, so this voter could vote twice in one epoch", .0.display())]
    QuorumState(PathBuf),
}

fn next_step(is_controller: bool) -> &'static str {
    if is_controller {
        // No advice to restore a backup: with an old log or vote, a voter can lose metadata.
        "Follow the steps for a controller in docs/troubleshooting/metadata-recovery.md"
    } else {
        "Delete the directory __cluster_metadata-0 and restart: this broker then fetches the \
         metadata from the controllers (docs/troubleshooting/metadata-recovery.md)"
    }
}
