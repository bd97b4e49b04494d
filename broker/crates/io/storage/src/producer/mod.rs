//! Idempotent and transactional producers of one partition (`ProducerStateManager`).

mod append;
mod entry;
mod error;
mod snapshot;
mod state;
mod transaction;

pub(crate) use self::append::{Marker, ProducerAppend};
pub use self::append::{Origin, is_later_sequence};
pub use self::entry::{BatchMeta, ProducerEntry};
pub use self::error::ProducerError;
pub(crate) use self::snapshot::{SNAPSHOT_BYTES_MAX, SnapshotError, decode, encode};
pub(crate) use self::state::Producers;
pub use self::transaction::OpenTransaction;
pub(crate) use self::transaction::{CompletedTxn, SEALING_EPOCH};

#[cfg(test)]
mod tests;
