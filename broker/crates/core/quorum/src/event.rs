//! Inputs to the Raft state machine.

use bytes::Bytes;

use crate::{ControlRecord, Request, RequestId, Response};

/// Identifies an inbound request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Token(pub u64);

/// Input of [`crate::Raft::step`].
#[derive(Clone, Debug)]
pub enum Event {
    /// [`crate::Raft::deadline`] was reached.
    Tick,
    /// A request from a peer.
    Request {
        /// The token to respond with.
        token: Token,
        /// The request body.
        request: Request,
    },
    /// A response from a peer.
    Response {
        /// The corresponding request.
        id: RequestId,
        /// The response body, which may carry an error.
        response: Response,
    },
    /// A request could not be delivered, or its connection broke before the response.
    Unreachable {
        /// The request that failed.
        id: RequestId,
    },
    /// The connection was refused: the peer's process has exited.
    Refused {
        /// The request that failed.
        id: RequestId,
    },
    /// A probe that needs neither disk I/O nor the quorum timed out, so the node is stalled or
    /// partitioned. Ignored unless that node is the leader.
    Unresponsive {
        /// The unresponsive node.
        node: crate::NodeId,
    },
    /// A peer does not support the required request version, such as pre-vote on an old voter.
    Unsupported {
        /// The request that failed.
        id: RequestId,
    },
    /// The controller proposes a batch, which is either appended or rejected.
    Propose {
        /// Identifies the proposal in the resulting action.
        proposal: u64,
        /// The leader epoch that the proposer expects.
        epoch: crate::Epoch,
        /// One complete batch.
        batch: Bytes,
    },
    /// Upgrade kraft.version. Results in `AppendControl` if [`crate::Raft::check_upgrade`] allows
    /// it, and is ignored otherwise.
    UpgradeKraftVersion {
        /// The leader epoch that the caller expects.
        epoch: crate::Epoch,
        /// The target level.
        version: i16,
    },
    /// An append or truncation has been executed. Always follows such an action.
    LogChanged {
        /// The control records that were appended, each with its offset.
        control: Vec<(i64, ControlRecord)>,
    },
    /// Everything below the offset is durable.
    Flushed {
        /// The durable end of the log.
        end_offset: i64,
    },
    /// `InstallSnapshot` has been executed: the log is empty and starts at the snapshot's end.
    SnapshotInstalled {
        /// The control records in the snapshot.
        control: Vec<ControlRecord>,
    },
    /// Resign leadership because the controller hit a fault.
    Resign {
        /// Ignored unless this node leads in that epoch.
        epoch: crate::Epoch,
    },
    /// Stop gracefully; ends with `ShutdownComplete`.
    Shutdown,
}
