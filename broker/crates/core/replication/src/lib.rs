//! A partition replica's state: log end, high watermark, ISR, delayed requests, fetch sessions.
//!
//! This crate does no I/O and reads no clock. The caller owns one [`Partition`] per log and reports
//! events to it (appends, fetches, metadata, controller responses, ticks). The caller also keeps a
//! [`WaitingProduce`] per delayed partition and a [`SessionCache`] for incremental fetches. Times
//! are milliseconds on a monotonic clock.

mod deadlines;
mod directory_choice;
mod fetcher;
mod follower_checks;
mod ids;
mod partition;
mod purgatory;
mod recall;
mod restarts;
mod session;
mod stall_credit;
mod throttle;

pub use deadlines::Deadlines;
pub use directory_choice::{
    AssignedDirectory, DirectoryCandidate, DirectoryChoice, UnplacedPartition, choose_directory,
};
pub use fetcher::{
    Backoff, FetchFailure, FetchPosition, FetchTask, FetchTimeout, Fetcher, FetcherRequest,
    FetcherScale, PartitionFetchOutcome, SessionFailure,
};
pub use follower_checks::{FollowerCheck, FollowerChecks};
pub use ids::{BrokerEpoch, LeaderEpoch, NodeId, PartitionEpoch};
pub use partition::{
    Ack, AlterPartition, AlterPartitionOutcome, AlteredPartition, Brokers, Config, EpochError,
    FollowerFetch, FollowerFetchError, IsrChange, LogBounds, LogEnds, LogEpochs, Metadata,
    NotEnoughReplicas, OutOfRangeAction, Partition, PartitionEffects, ReadableBytes, RecoveryState,
    RoleChange, UNKNOWN_OFFSET, truncation,
};
pub use purgatory::{AckOutcome, FetchBound, Growth, WaitingProduce};
pub use recall::{BrokerFailures, CLOSE_SPREAD_MS, CLOSE_WINDOW_MS, ClientRequest, Recall, Remedy};
pub use restarts::BrokerRestarts;
pub use session::{
    FetchPartition, FetchPlan, IdleEntry, ReadSummary, SESSION_PARTITIONS_MAX, Session,
    SessionCache, SessionError, SessionId, SessionPosition, SessionRequest, SessionResponse,
    SessionWatch, SharedSession,
};
pub use stall_credit::{DiskState, StallCredit};
pub use throttle::Throttle;
