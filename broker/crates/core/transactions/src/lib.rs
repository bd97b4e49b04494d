//! Transaction coordination: the state of transactional ids, and how transactions end.
//!
//! A [`Coordinator`] is the state of one `__transaction_state` partition. What changes it yields
//! records for the log at once; the shell appends them, and answers a client when they are
//! committed. A decided transaction has to be ended by a marker in each of its partitions:
//! [`Coordinator::decided`] names the markers that are missing, and [`Coordinator::marked`] takes
//! note of those that were written. The shell may repeat a marker until the transaction is
//! complete, but not later: it could end the next transaction of a producer that keeps its epoch.

mod config;
mod coordinator;
mod error;
mod producer;
mod record;
mod state;
mod transaction;

pub use config::Config;
pub use coordinator::{Coordinator, End, Init};
pub use error::TransactionError;
pub use producer::{Producer, Successor, TransactionVersion};
pub use record::{Record, RecordError};
pub use state::State;
pub use transaction::{Marker, TopicPartition};
