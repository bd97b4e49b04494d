//! The durable part of a node's state.

use crate::{Epoch, NodeId, ReplicaKey};

/// The contents of `quorum-state`, persisted before the node acts on them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ElectionState {
    /// The newest epoch seen.
    pub epoch: Epoch,
    /// The leader of that epoch, when known.
    pub leader: Option<NodeId>,
    /// The candidate that this node voted for in that epoch.
    pub voted: Option<ReplicaKey>,
}
