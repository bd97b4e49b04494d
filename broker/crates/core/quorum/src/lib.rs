//! KRaft: election with pre-vote, replication by Fetch, snapshots and voter sets, without I/O.
//!
//! [`Raft`] never reads the clock, opens a socket or writes to disk. The driver calls
//! [`Raft::step`] with the time and an [`Event`] and executes the [`Action`]s in order:
//!
//! ```text
//!            Event (request, response, flushed, tick, …)
//!   driver ───────────────────────────────────────────▶ Raft
//!     ▲                                                  │
//!     └──────────────────────────────────────────────────┘
//!            Action (send, respond, append, flush, …)
//! ```
//!
//! Two rules make that safe. `WriteQuorumState` is durable before any later action is executed,
//! and log changes (`Append…`, `Truncate`, `InstallSnapshot`) are visible through [`LogView`]
//! before the next step. Only `Flush` may complete later, reported by [`Event::Flushed`].
//!
//! This crate does not decode batches, map wire messages or interpret metadata records.

mod action;
mod config;
mod connection;
mod control;
mod election;
mod event;
mod id;
mod leader_probe;
mod log;
mod progress;
mod raft;
mod random;
mod role;
mod rpc;
mod snapshot_schedule;
mod stall;
mod sync_schedule;
mod typed_request;
mod voter;
mod voter_history;

pub use action::{Action, FetchRead, RaftFault, SnapshotRead};
pub use config::{Config, Limits, Timeouts};
pub use connection::{Peer, RequestId};
pub use control::{ControlError, ControlRecord, ControlType, LeaderChange, SnapshotHeader};
pub use election::ElectionState;
pub use event::{Event, Token};
pub use id::{Endpoint, Epoch, LogPosition, NodeId, ReplicaKey};
pub use leader_probe::LeaderProbe;
pub use log::LogView;
pub use raft::{InitialState, KRAFT_VERSION_MAX, QuorumView, Raft, ReplicaView, UpgradeError};
pub use role::RoleName;
pub use rpc::{
    AddVoterRequest, BeginQuorumEpochRequest, BeginQuorumEpochResponse, EndQuorumEpochRequest,
    EndQuorumEpochResponse, FetchBody, FetchRequest, FetchResponse, FetchSnapshotRequest,
    FetchSnapshotResponse, Leadership, RemoveVoterRequest, Request, Response, UpdateVoterRequest,
    VoteRequest, VoteResponse, VoterChangeResponse,
};
pub use snapshot_schedule::SnapshotSchedule;
pub use stall::{FetchProgress, Observation, Stall, StallDetector};
pub use sync_schedule::SyncSchedule;
pub use typed_request::TypedRequest;
pub use voter::{Voter, VoterSet};
pub use voter_history::VoterHistory;
