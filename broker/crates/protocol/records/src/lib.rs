//! Record batches: view, CRC, varints, compression, validation, filtering.
//!
//! Everything works on magic 2, the only format that Apache Kafka 4 writes or accepts; [`message`]
//! turns older records into it. Layouts: `DefaultRecordBatch` and `DefaultRecord` of Apache Kafka.
//! Nothing here reads a clock or does I/O, and no input makes it panic. The only state is the
//! memory of the codecs, which all threads share.

pub mod batch;
pub mod builder;
pub mod compression;
pub mod control;
pub mod crc;
mod error;
pub mod filter;
pub mod header;
mod inspect;
pub mod message;
pub mod record;
pub mod scan;
pub mod validation;
pub mod varint;

pub use batch::{Batches, EncodedBatch, RecordBatch};
pub use builder::{BatchBuilder, BatchOptions, ProducerFields};
pub use compression::{Codec, Levels};
pub use control::{ControlType, EndTxnMarker};
pub use error::BatchError;
pub use filter::{DeleteHorizon, Filtered, emptied, filter};
pub use header::{BatchHeader, HEADER_LEN, TimestampType};
pub use inspect::{Inspector, RecordPart};
pub use message::{Message, MessageConverter};
pub use record::{Record, RecordHeader, Records};
pub use scan::{MAX_COMPACTED_BYTES, MAX_SCANNED_BYTES, RecordMeta};
pub use validation::{DecodeLimits, Validated, ValidationError, ValidationRules};
