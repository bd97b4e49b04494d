//! Compaction policy (`LogCleanerManager`, `Cleaner`): the cleanable range, record retention and
//! segment grouping. The log performs the I/O.

mod batch_filter;
mod group;
mod offset_map;
mod range;
mod transactions;

pub(crate) use self::batch_filter::{BatchFilter, ProducerBatches, control_type};
pub(crate) use self::group::{SegmentExtent, group};
pub(crate) use self::offset_map::OffsetMap;
pub use self::range::Cleanable;
pub(crate) use self::range::{CleaningBounds, ClosedSegment, cleanable};
pub(crate) use self::transactions::{EndedTxn, Transactions};
