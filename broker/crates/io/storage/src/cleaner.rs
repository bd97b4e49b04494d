//! What compaction decides (`LogCleanerManager`, `Cleaner`): which part of a log is cleaned, which
//! of its records stay, and which segments become one. The log does what follows from it.

mod group;
mod offset_map;
mod range;
mod sieve;
mod transactions;

pub(crate) use self::group::{Grouped, group};
pub(crate) use self::offset_map::OffsetMap;
pub use self::range::Cleanable;
pub(crate) use self::range::{Bounds, Closed, cleanable};
pub(crate) use self::sieve::{Lasting, Sieve, control_type};
pub(crate) use self::transactions::{Ended, Transactions};
