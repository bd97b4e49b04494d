//! Share groups (KIP-932): record acquisition and durable delivery state.
//!
//! A partition leader has a [`SharePartition`] for each share group that consumes the partition. It
//! acquires records for members, applies their acknowledgements, and persists the results through
//! the share coordinator. A [`Coordinator`] is the state of one `__share_group_state` partition,
//! from which a new leader resumes. [`ShareSessions`] tracks the partitions that each member
//! fetches.

mod batch;
mod coordinator;
mod error;
mod key;
mod partition;
mod record;
mod sessions;

pub use batch::{StateBatch, combine};
pub use coordinator::{Config, Coordinator, PersistedShareState, ShareStateSummary, StateUpdate};
pub use error::StateError;
pub use key::{ParseShareKeyError, ShareKey};
pub use partition::{
    AckError, AckType, Acknowledgement, AcquireMode, AcquireRequest, Acquired, CorruptState,
    DeadLetter, DeadLetterCause, DeadLetters, Limits, ReadBatch, SharePartition, Write,
    WriteNumber, acknowledgements,
};
pub use record::{Record, RecordError, truncate_state};
pub use sessions::{ClosedSession, SessionError, SessionRequest, ShareSessions, TopicPartition};
