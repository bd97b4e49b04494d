//! Reads and verifies the backups in a bucket. Needs no running cluster, and never writes.

mod error;
mod reader;
mod segment;
mod verify;

pub use error::ReadError;
pub use reader::BackupReader;
pub use segment::SegmentReader;
pub use verify::{Depth, Verification, verify_generation, verify_segment, verify_topics};
