//! Why the metadata log cannot go on.

use std::path::PathBuf;

use barnabas_controller::Fault as ControllerFault;
use barnabas_metadata::image::LoadError;
use barnabas_metadata::record::RecordError;
use barnabas_quorum::{ControlError, Fault as QuorumFault};
use barnabas_records::BatchError;
use barnabas_storage::{AppendError, DiskError, LogError, ReadError};
use barnabas_wire::EncodeError;

/// A failure of the metadata log: fatal to the process, which must not guess what is committed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum MetadataError {
    /// The disk fails.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// The log cannot be opened, flushed or cut.
    #[error(transparent)]
    Log(#[from] LogError),
    /// The log cannot be appended to.
    #[error("cannot append to the metadata log: {0}")]
    Append(#[from] AppendError),
    /// The log cannot be read.
    #[error("cannot read the metadata log: {0}")]
    Read(#[from] ReadError),
    /// A batch of the log or of a snapshot is damaged.
    #[error("damaged batch in {place}: {source}")]
    Batch {
        /// File or log.
        place: String,
        /// What is wrong with it.
        source: BatchError,
    },
    /// A control record cannot be read.
    #[error("control record in {place}: {source}")]
    Control {
        /// File or log.
        place: String,
        /// What is wrong with it.
        source: ControlError,
    },
    /// A metadata record cannot be read.
    #[error("metadata record in {place}: {source}")]
    Record {
        /// File or log.
        place: String,
        /// What is wrong with it.
        source: RecordError,
    },
    /// A record cannot be written: we are at fault.
    #[error("cannot encode a metadata record: {0}")]
    Encode(#[from] EncodeError),
    /// Committed records do not fit together.
    #[error(transparent)]
    Load(#[from] LoadError),
    /// The controller contradicts itself.
    #[error(transparent)]
    Controller(#[from] ControllerFault),
    /// The quorum contradicts itself.
    #[error(transparent)]
    Quorum(#[from] QuorumFault),
    /// `quorum-state` is not what Kafka or we write.
    #[error("quorum-state in {dir} is malformed: {reason}. See docs/metadata-recovery.md")]
    QuorumState {
        /// The directory that has the malformed file.
        dir: String,
        /// What is wrong with it.
        reason: String,
    },
    /// A snapshot ends early.
    #[error("snapshot {0} has no footer: it was not written to its end")]
    TornSnapshot(String),
    /// The node does not start, because metadata that it had stored is gone.
    #[error("{loss}. {}", next_step(*is_controller))]
    Lost {
        /// What is gone.
        loss: Loss,
        /// Whether the node has the controller role.
        is_controller: bool,
    },
    /// The node does not start, because its log has a `metadata.version` that it cannot read.
    #[error(
        "the metadata log in {} has metadata.version level {level}, which this release does not \
         support: it reads those of Apache Kafka 3.3 to 4.3. No file was changed. Start the \
         release that wrote the log again, and copy the data to a new cluster (docs/migration.md)",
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
    /// The quorum core continues a snapshot transfer that it did not begin: we are at fault.
    #[error("no transfer of snapshot {0} is in progress")]
    NoTransfer(String),
    /// The operating system has no thread to give.
    #[error("cannot start the metadata thread: {0}")]
    Thread(std::io::Error),
}

/// Stored metadata that a starting node finds damaged or missing.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Loss {
    /// The records before the first segment are in no snapshot.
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
    #[error("the newest metadata snapshot is damaged: {0}")]
    Snapshot(Box<MetadataError>),
    /// A segment is damaged where it had been synced.
    #[error(
        "{} is damaged at byte {position}, offset {offset} ({reason}), and truncating it would \
         lose metadata", file.display()
    )]
    Damaged {
        /// The segment.
        file: PathBuf,
        /// The start of the first invalid batch, in bytes.
        position: u64,
        /// The offset that this batch should have.
        offset: i64,
        /// What is wrong with the batch.
        reason: String,
    },
    /// The log is shorter than it was.
    #[error(
        "the metadata log in {} ends at offset {end}, but was synced up to offset {required}: \
         files were removed or truncated", dir.display()
    )]
    Missing {
        /// The directory of the log.
        dir: PathBuf,
        /// Where the log ends.
        end: i64,
        /// Where it ended at least.
        required: i64,
    },
    /// A voter does not know whether it has voted.
    #[error("{} is missing, so this voter could vote twice in one epoch", .0.display())]
    QuorumState(PathBuf),
}

fn next_step(is_controller: bool) -> &'static str {
    if is_controller {
        // No advice to restore a backup: with an old log or vote, a voter can lose metadata.
        "Follow the steps for a controller in docs/metadata-recovery.md"
    } else {
        "Delete the directory __cluster_metadata-0 and restart: this broker then fetches the \
         metadata from the controllers (docs/metadata-recovery.md)"
    }
}
