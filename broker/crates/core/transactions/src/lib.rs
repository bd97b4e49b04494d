//! Transaction coordination: the state of transactional ids and transaction completion.
//!
//! A [`Coordinator`] is the state of one `__transaction_state` partition. Each change yields
//! records immediately; the caller appends them and responds once they are committed. A decided
//! transaction (PrepareCommit or PrepareAbort) needs a marker in each of its partitions:
//! [`Coordinator::decided`] lists the pending markers, and [`Coordinator::marker_written`] records
//! written markers. The caller may retry a marker only until the transaction is complete. A later
//! retry could end the next transaction of a producer that keeps its epoch.

mod config;
mod coordinator;
mod error;
mod producer;
mod record;
mod state;
mod transaction;

pub use config::Config;
pub use coordinator::{Coordinator, EndParams, IDS_MAX, InitParams, KeptId};
pub use error::TransactionError;
pub use producer::{NextProducer, Producer, TransactionVersion};
pub use record::{Record, RecordError};
pub use state::State;
pub use transaction::{Marker, TopicPartition};
