//! Partition logs in Apache Kafka's file formats, on top of the [`Disk`] trait.
//!
//! * [`disk`]: file handling over a real or simulated disk.
//! * [`log`]: a partition's log: append, read, flush, truncate, retention, recovery, repair.
//! * [`journal`]: makes small appends to many logs durable with one write.
//! * [`cleaner`]: compaction policy.
//! * [`directory`]: the files and directory names of a log directory.
//!
//! All I/O is blocking and belongs on dedicated threads. The caller supplies the time. The formats
//! match Apache Kafka 4.3 byte for byte. [`SliceIndex`], for data in a bucket, and a log's
//! [`Marker`] are our own.

mod cleaner;
mod config;
pub mod directory;
pub mod disk;
mod epoch;
mod file_names;
mod index;
pub mod journal;
pub mod log;
mod marker;
mod producer;
mod segment;
mod slice;

pub use self::cleaner::Cleanable;
pub use self::disk::{Disk, DiskError, DiskFile, RealDisk, ReserveDisk, Severity, SimDisk};
pub use self::epoch::{EpochEnd, EpochEntry};
pub use self::index::AbortedTxn;
pub use self::log::{
    AppendError, AppendInfo, Appended, CleanError, CleanOptions, Cleaned, Copied, CopyError,
    DamageListener, DamagedSegment, ExportRequest, IntactCopy, LocalRetention, Log, LogConfig,
    LogError, LogSlice, LogStats, OpenOptions, Pace, ReadError, ReadRequest, ReadResult, Repair,
    RepairError, RepairStep, ScannedDir, Scrubbed, SegmentInfo, SyncPlan, TimestampOffset,
};
pub use self::marker::Marker;
pub use self::producer::{
    BatchMeta, OpenTransaction, Origin, ProducerEntry, ProducerError, is_later_sequence,
};
pub use self::segment::{Boundary, FileRange};
pub use self::slice::{SliceChunk, SliceIndex, SliceIndexError};
