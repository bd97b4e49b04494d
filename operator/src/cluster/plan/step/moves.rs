//! The steps of replica moves.

use crate::cluster::state::moves::{Cause, JournalEdit, MoveRecord};

/// Requests that run in order and stop at the first failure. The operator may exit between any two.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct MoveStep(pub Vec<MoveRequest>);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum MoveRequest {
    Record(JournalEdit),
    /// Sets or removes the cluster-wide throttle rate.
    SetRate(Option<u64>),
    /// Updates the topics' lists of throttled replicas.
    Throttle {
        keep: Vec<MoveRecord>,
        release: Vec<MoveRecord>,
    },
    /// Starts the moves whose partitions still have the expected replicas.
    Start(Vec<MoveRecord>),
    /// Returns partitions to the replicas in `from`. Unlike a cancellation, this restores the
    /// order and keeps a new replica while the ISR needs it.
    Revert(Vec<MoveRecord>),
    /// Runs a preferred leader election.
    Elect(Vec<(String, i32)>),
}

impl MoveStep {
    /// Returns the Event reason, if any, and a description.
    #[must_use]
    pub(crate) fn describe(&self) -> (Option<&'static str>, String) {
        let all = self.0.iter().filter_map(MoveRequest::describe);
        let main = all.max_by_key(|(reason, _)| reason.is_some());
        main.unwrap_or_else(|| (None, "updated the journal of replica moves".to_owned()))
    }
}

impl MoveRequest {
    fn describe(&self) -> Option<(Option<&'static str>, String)> {
        Some(match self {
            Self::Start(moves) => {
                let (reason, purpose) = match moves.first()?.cause {
                    Cause::Drain => ("DrainingBrokers", "away from drained brokers"),
                    Cause::InternalTopic => ("AddingReplicas", "to replicate internal topics"),
                    Cause::Topic => ("MovingReplicas", "to match their KafkaTopics"),
                    Cause::Evacuation => ("MovingLeaders", "to leaders on uncordoned nodes"),
                    Cause::Restoration => ("MovingLeaders", "back to their original leaders"),
                    Cause::Balance => ("Rebalancing", "to balance the brokers"),
                };
                (Some(reason), format!("moving {} partitions {purpose}", moves.len()))
            }
            Self::Revert(moves) => (
                Some("CancellingMoves"),
                format!(
                    "cancelling {} moves whose destination is not eligible or is damaged",
                    moves.len()
                ),
            ),
            Self::SetRate(Some(rate)) => {
                (None, format!("set the replication throttle to {rate} bytes/s"))
            }
            Self::SetRate(None) => (None, "removed the replication throttle".to_owned()),
            Self::Elect(partitions) => {
                (None, format!("elected the preferred leaders of {} partitions", partitions.len()))
            }
            Self::Record(_) | Self::Throttle { .. } => return None,
        })
    }
}
