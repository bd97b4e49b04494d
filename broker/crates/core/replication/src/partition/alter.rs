//! The leader's request to the controller to change the ISR (AlterPartition, KIP-497).

use crate::ids::{BrokerEpoch, LeaderEpoch, NodeId, PartitionEpoch};

use super::RecoveryState;

/// One partition of an AlterPartition request. At most one is in flight per partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AlterPartition {
    /// Epoch of the requesting leader.
    pub leader_epoch: LeaderEpoch,
    /// Epoch of the metadata that the change builds on.
    pub partition_epoch: PartitionEpoch,
    /// The proposed ISR, with the broker epochs last seen by the leader.
    pub new_isr: Vec<(NodeId, BrokerEpoch)>,
    /// Always `Recovered`: a leader sends the request only after recovery.
    pub recovery_state: RecoveryState,
}

/// The partition state committed by the controller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AlteredPartition {
    /// Epoch of the leader.
    pub leader_epoch: LeaderEpoch,
    /// Epoch of the changed metadata.
    pub partition_epoch: PartitionEpoch,
    /// The committed ISR.
    pub isr: Vec<NodeId>,
    /// See [`RecoveryState`].
    pub recovery_state: RecoveryState,
}

/// The controller's response, classified by the leader's next action
/// (`Partition.handleAlterPartitionError`).
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AlterPartitionOutcome {
    /// The change is committed.
    Committed(AlteredPartition),
    /// INELIGIBLE_REPLICA, OPERATION_NOT_ATTEMPTED: back to the last committed ISR.
    Rejected,
    /// UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID, FENCED_LEADER_EPOCH, INVALID_UPDATE_VERSION,
    /// INVALID_REQUEST, NEW_LEADER_ELECTED: the metadata log will show the outcome.
    AwaitMetadata,
    /// Any other error: resend the request.
    Retry,
}
