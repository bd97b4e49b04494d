//! Handling of replicas whose log is incomplete.
//!
//! The broker assigns the replica to `Uuid::LOST_DIR` (KIP-858), which removes it from the ISR, the
//! ELR and all elections. The log stays closed until the metadata shows that assignment, because
//! opening it overwrites the checkpoints that prove the loss.

use barnabas_metadata::image::PartitionImage;
use barnabas_wire::Uuid;

/// Evidence that a log is incomplete.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Loss {
    #[error("the partition directory is missing")]
    Directory,
    #[error("the segment with base offset {0} is missing or too short")]
    Segment(i64),
    #[error("the log ends at offset {end}, but was synced up to {synced}")]
    End { end: i64, synced: i64 },
    /// The loss is above the recovery point, as after a crash on a disk that ignores flushes.
    #[error("the log ends at offset {end}, but was durable up to {durable}")]
    Tail { end: i64, durable: i64 },
    /// Treated like [`Loss::Tail`].
    #[error("the last segment, with base offset {0}, is missing")]
    LastSegment(i64),
    #[error("the records that recovery needs are damaged")]
    Unreadable,
}

/// The action to take for an incomplete log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LossAction {
    /// Keep the replica offline.
    Wait,
    /// Open it and replicate the missing records from the leader.
    Replicate,
    /// Open it with the records that are left.
    Accept,
}

/// Chooses the action for broker `me`. Without a leader, an incomplete log is opened only if an
/// unclean election would pick it immediately, or if `me` led last and no other replica has a
/// usable log. A fenced broker waits, because another may be elected first and a follower keeps its
/// gaps.
pub(super) fn loss_action(
    partition: &PartitionImage,
    me: i32,
    allows_unclean: bool,
    is_active: bool,
) -> LossAction {
    let is_lost = |broker: i32| partition.directory(broker) == Some(Uuid::LOST_DIR);
    if !is_lost(me) {
        return LossAction::Wait;
    }
    if partition.has_leader() && partition.leader != me {
        return LossAction::Replicate;
    }
    let is_last = partition.replicas.iter().copied().all(is_lost)
        && (partition.replicas == [me] || is_cleanly_electable(partition, me));
    if is_last || (allows_unclean && is_active) { LossAction::Accept } else { LossAction::Wait }
}

/// Chooses the action for a [`Loss::Tail`] where [`loss_action`] waits. The last leader resumes
/// once no other replica is eligible, as it would after any crash without durable acknowledgements.
pub(super) fn tail_action(partition: &PartitionImage, me: i32) -> LossAction {
    let is_last = partition.directory(me) == Some(Uuid::LOST_DIR)
        && is_cleanly_electable(partition, me)
        && partition.isr.iter().chain(&partition.elr).all(|broker| *broker == me);
    if is_last { LossAction::Accept } else { LossAction::Wait }
}

/// Chooses the action for records without a topic id, which may be those of a deleted topic. They
/// are kept while they may be the only copy.
pub(super) fn unidentified_action(
    partition: &PartitionImage,
    me: i32,
    is_offline: bool,
) -> LossAction {
    if is_cleanly_electable(partition, me) {
        LossAction::Accept
    } else if partition.has_leader() {
        LossAction::Replicate
    } else if is_offline {
        // No election could end the wait.
        LossAction::Accept
    } else {
        LossAction::Wait
    }
}

/// Whether a stored topic id is the `expected` one with a wrong character. Ids are random, so those
/// of two topics are never that close.
pub(super) fn is_damaged_id(stored: Uuid, expected: Uuid) -> bool {
    let (stored, expected) = (stored.to_string(), expected.to_string());
    stored.bytes().zip(expected.bytes()).filter(|(a, b)| a != b).count() == 1
}

/// Whether the controller may elect the broker without an unclean election being allowed.
pub(super) fn is_cleanly_electable(partition: &PartitionImage, me: i32) -> bool {
    [&partition.isr, &partition.elr, &partition.last_known_elr].iter().any(|set| set.contains(&me))
}

#[cfg(test)]
mod tests {
    use barnabas_metadata::record::PartitionRecord;

    use super::*;

    const ONLINE: Uuid = Uuid([7; 16]);
    const LOST: Uuid = Uuid::LOST_DIR;

    /// A partition without a leader, on brokers 0, 1 and so on. Broker 0 led last.
    fn leaderless(directories: &[Uuid]) -> PartitionImage {
        let record = PartitionRecord {
            replicas: (0..).take(directories.len()).collect(),
            directories: directories.to_vec(),
            leader: -1,
            last_known_elr: Some(vec![0]),
            ..PartitionRecord::default()
        };
        PartitionImage::from_record(&record).unwrap()
    }

    #[test]
    fn incomplete_log_stays_closed_until_reported() {
        assert_eq!(loss_action(&leaderless(&[ONLINE]), 0, true, true), LossAction::Wait);
        let led = |directories| PartitionImage { leader: 1, ..leaderless(directories) };
        assert_eq!(loss_action(&led(&[ONLINE, ONLINE]), 0, false, true), LossAction::Wait);
        assert_eq!(loss_action(&led(&[LOST, ONLINE]), 0, false, true), LossAction::Replicate);
    }

    #[test]
    fn last_leader_with_incomplete_log_waits_for_other_replicas() {
        assert_eq!(loss_action(&leaderless(&[LOST, ONLINE]), 0, false, true), LossAction::Wait);
        assert_eq!(loss_action(&leaderless(&[LOST, ONLINE]), 0, true, true), LossAction::Accept);
        assert_eq!(loss_action(&leaderless(&[LOST]), 0, false, true), LossAction::Accept);
        assert_eq!(loss_action(&leaderless(&[LOST, LOST]), 0, false, true), LossAction::Accept);
        assert_eq!(loss_action(&leaderless(&[LOST, LOST]), 1, false, true), LossAction::Wait);
    }

    #[test]
    fn last_leader_with_lost_tail_waits_only_for_eligible_replicas() {
        let partition = leaderless(&[LOST, ONLINE]);
        assert_eq!(tail_action(&partition, 0), LossAction::Accept);
        assert_eq!(tail_action(&PartitionImage { elr: vec![1], ..partition }, 0), LossAction::Wait);
        assert_eq!(tail_action(&leaderless(&[LOST, LOST]), 1), LossAction::Wait);
        assert_eq!(tail_action(&leaderless(&[ONLINE, ONLINE]), 0), LossAction::Wait);
    }

    #[test]
    fn log_without_topic_id_waits_only_if_it_can_be_elected() {
        let partition = leaderless(&[ONLINE, ONLINE]);
        assert_eq!(unidentified_action(&partition, 0, false), LossAction::Accept);
        assert_eq!(unidentified_action(&partition, 1, false), LossAction::Wait);
        assert_eq!(unidentified_action(&partition, 1, true), LossAction::Accept);
    }

    #[test]
    fn fenced_broker_keeps_incomplete_log_closed() {
        assert_eq!(loss_action(&leaderless(&[LOST, ONLINE]), 0, true, false), LossAction::Wait);
        assert_eq!(loss_action(&leaderless(&[LOST]), 0, true, false), LossAction::Accept);
    }
}
