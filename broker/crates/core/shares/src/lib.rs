//! Share groups (KIP-932): which member has which record, and the state that outlives a leader.
//!
//! The leader of a topic partition has a [`SharePartition`] for each share group that consumes it.
//! It gives records to members, takes their acknowledgements, and reports to the share coordinator
//! what became of the records. The [`Coordinator`] is the state of one `__share_group_state`
//! partition: a new leader goes on from there. [`ShareSessions`] remember which partitions a member
//! fetches.

mod batch;
mod coordinator;
mod error;
mod key;
mod partition;
mod record;
mod sessions;

pub use batch::{StateBatch, combine};
pub use coordinator::{Config, Coordinator, Progress, StateUpdate, Summary};
pub use error::StateError;
pub use key::{ParseShareKeyError, ShareKey};
pub use partition::{
    AckError, AckType, Acknowledgement, AcquireMode, Acquired, Asked, DamagedState, Limits,
    ReadBatch, SharePartition, Write, WriteNumber, acknowledgements,
};
pub use record::{Record, RecordError};
pub use sessions::{Ended, SessionError, SessionRequest, ShareSessions, TopicPartition};
