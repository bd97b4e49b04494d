//! What one topic needs.

use barnabas_wire::Uuid;

use crate::kafka::{Assignment, ConfigChange, NewTopic};

/// The reason of a step that Kafka refused and may take later.
pub(super) const TRYING_AGAIN: &str = "TryingAgain";

/// The reason of a step that waits for replicas that move.
pub(super) const MOVING: &str = "MovingReplicas";

/// What one topic needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// It is as its spec says.
    Nothing,
    /// It does not exist yet.
    Create(NewTopic),
    /// It differs from its spec.
    Change {
        /// The new total of partitions.
        partitions: Option<i32>,
        /// The replicas of the new ones; empty where the controllers place them.
        placed: Vec<Vec<i32>>,
        /// Configs to set and to unset.
        configs: ConfigChange,
        /// Replicas of partitions that have another number of them, or are elsewhere.
        replicas: Assignment,
    },
    /// Something has to come first that will come by itself.
    Wait {
        /// What, for programs.
        reason: &'static str,
        /// What, for people.
        message: String,
    },
    /// It goes with its resource.
    Delete(Uuid),
    /// Its resource goes: nothing is left to do in Kafka.
    Release,
    /// Somebody has to change something.
    Stall {
        /// Why, for programs.
        reason: String,
        /// Why and what to do, for people.
        message: String,
    },
}
