//! Side effects that the driver executes for a node.

use bytes::Bytes;

use crate::{
    ControlRecord, ElectionState, Endpoint, Epoch, Leadership, LogPosition, NodeId, Peer, Request,
    RequestId, Response, Token,
};

/// Output of [`crate::Raft::step`], to be executed in order.
#[derive(Clone, Debug, PartialEq)]
pub enum Action {
    /// Store `quorum-state`; durable before any later action.
    WriteQuorumState(ElectionState),
    /// Send a request to a peer.
    Send {
        /// Correlates the request with its response event.
        id: RequestId,
        /// The peer that receives the request.
        to: Peer,
        /// The peer's address.
        endpoint: Endpoint,
        /// The request to send.
        request: Request,
    },
    /// Respond to a peer.
    Respond {
        /// The peer's request.
        token: Token,
        /// The complete response, which needs no log read.
        response: Response,
    },
    /// Respond to a Fetch with records read from the log.
    RespondFetch {
        /// The peer's request.
        token: Token,
        /// The range to read.
        read: FetchRead,
    },
    /// Respond to a FetchSnapshot with a snapshot chunk.
    RespondSnapshot {
        /// The peer's request.
        token: Token,
        /// The range to read.
        read: SnapshotRead,
    },
    /// Append control records as one batch of this epoch (leader).
    AppendControl {
        /// The leader epoch of the batch.
        epoch: Epoch,
        /// The records, in order.
        records: Vec<ControlRecord>,
    },
    /// Append a proposed batch (leader).
    Append {
        /// The proposal id from the `Propose` event.
        proposal: u64,
        /// The leader epoch of the batch.
        epoch: Epoch,
        /// The one complete batch of the `Propose` event.
        batch: Bytes,
    },
    /// Reject a proposal because this node is not the leader of its epoch.
    RejectProposal {
        /// The proposal id from the `Propose` event.
        proposal: u64,
    },
    /// Append fetched batches as they are, after checking CRC, offsets and that no batch has an
    /// epoch above `epoch`; a bad batch and what follows it is dropped (follower).
    AppendFetched {
        /// The epoch that was fetched under.
        epoch: Epoch,
        /// One or more batches; the last may be partial.
        records: Bytes,
    },
    /// Truncate the log.
    Truncate {
        /// The new log end offset.
        end_offset: i64,
    },
    /// Make the log durable and report [`crate::Event::Flushed`].
    Flush,
    /// Write a fetched snapshot chunk. Position 0 restarts the snapshot.
    WriteSnapshot {
        /// The end offset and epoch that name the snapshot being fetched.
        id: LogPosition,
        /// The byte position of the chunk.
        position: u64,
        /// The piece of the snapshot that the leader sent.
        bytes: Bytes,
    },
    /// Freeze a fetched snapshot, restart the log at its end, reload the state machine, then
    /// report [`crate::Event::SnapshotInstalled`].
    InstallSnapshot {
        /// The end offset and epoch that name the fetched snapshot.
        id: LogPosition,
    },
    /// Records below the offset are committed.
    HighWatermark {
        /// The high watermark.
        offset: i64,
    },
    /// The leader or the epoch changed.
    LeaderChanged {
        /// The epoch that this node is in now.
        epoch: Epoch,
        /// Its leader, when known.
        leader: Option<NodeId>,
    },
    /// This node is the leader and all earlier epochs are committed, so the controller may
    /// activate.
    LeadershipEstablished {
        /// The epoch in which this node leads.
        epoch: Epoch,
    },
    /// The graceful shutdown is over.
    ShutdownComplete,
    /// Stop the process: continuing would lose or contradict committed data.
    Fatal(RaftFault),
}

/// Records to read for a Fetch.
#[derive(Clone, Debug, PartialEq)]
pub struct FetchRead {
    /// The leader, for the response.
    pub leadership: Leadership,
    /// First offset.
    pub offset: i64,
    /// The size limit. At least one whole batch is returned.
    pub max_bytes: u32,
    /// The high watermark to report, -1 when not known.
    pub high_watermark: i64,
    /// The log start offset to report.
    pub log_start_offset: i64,
}

/// Bytes to read for a FetchSnapshot.
#[derive(Clone, Debug, PartialEq)]
pub struct SnapshotRead {
    /// The leader, for the response.
    pub leadership: Leadership,
    /// The end offset and epoch that name the snapshot to read.
    pub id: LogPosition,
    /// The size of the whole snapshot, in bytes.
    pub size: u64,
    /// First byte, below `size`.
    pub position: u64,
    /// The maximum number of bytes to read.
    pub max_bytes: u32,
}

/// An unrecoverable error.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RaftFault {
    /// The leader's log lacks records that are committed on this node.
    #[error("the leader's log diverges at {end_offset}, below the high watermark {high_watermark}")]
    DivergedBelowHighWatermark {
        /// The offset at which the logs diverge.
        end_offset: i64,
        /// The local high watermark.
        high_watermark: i64,
    },
    /// Installing the leader's snapshot would drop records that are committed.
    #[error(
        "the leader's snapshot ends at {end_offset}, below the high watermark {high_watermark}"
    )]
    SnapshotBelowHighWatermark {
        /// The end of the snapshot.
        end_offset: i64,
        /// The local high watermark.
        high_watermark: i64,
    },
    /// Two nodes claim to lead in one epoch.
    #[error("nodes {known} and {claimed} both claim to lead in epoch {epoch}")]
    TwoLeaders {
        /// The epoch that both nodes claim.
        epoch: Epoch,
        /// The leader known so far.
        known: NodeId,
        /// The second node that claims leadership.
        claimed: NodeId,
    },
    /// A peer considers a request of this node malformed.
    #[error("node {peer:?} rejected a request as invalid")]
    RejectedAsInvalid {
        /// The peer that rejected the request.
        peer: Peer,
    },
}
