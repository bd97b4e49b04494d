//! Reads and verifies the backups in a bucket. Needs no running cluster, and never writes.

mod choice;
mod error;
mod reader;
mod segment;
mod time;
mod verify;

pub use choice::TopicChoice;
pub use error::ReadError;
pub use reader::BackupReader;
pub use segment::SegmentReader;
pub use time::UtcTime;
pub use verify::{Depth, Verification, verify_generation, verify_segment, verify_topics};
