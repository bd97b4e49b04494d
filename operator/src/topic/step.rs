//! The result of planning a topic.

use barnabas_wire::Uuid;

use crate::kafka::{ConfigChange, NewTopic};
use crate::reason::Reason;

/// The next action for a topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum TopicStep {
    /// The topic matches its spec.
    Nothing,
    /// Create the topic.
    Create(NewTopic),
    /// Update the topic to match its spec.
    Change {
        /// The new total of partitions.
        partitions: Option<i32>,
        /// Replicas of the new partitions; empty if the controller assigns them.
        placed: Vec<Vec<i32>>,
        /// Configs to set and to unset.
        configs: ConfigChange,
        /// The number of partitions that the cluster controller has yet to reassign.
        misplaced: usize,
    },
    /// Wait for a transient state to clear.
    Wait {
        /// The condition reason.
        reason: Reason,
        /// The condition message.
        message: String,
    },
    /// Leave the topic as it is, because the resource is paused.
    Pause,
    /// Delete the topic along with its resource.
    Delete(Uuid),
    /// Remove the finalizer. Nothing is left to do in Kafka.
    Release,
    /// User action is required.
    Stall {
        /// The condition reason.
        reason: Reason,
        /// The cause and the next step.
        message: String,
    },
}
