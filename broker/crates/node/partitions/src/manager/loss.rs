//! What a broker does with a replica whose log is incomplete or cannot be opened.
//!
//! The broker assigns the replica to `Uuid::LOST_DIR` (KIP-858), which takes it out of the ISR and
//! the ELR and out of every election. The log stays closed until the metadata shows that
//! assignment: opening it overwrites the checkpoints that prove the loss.

use barnabas_metadata::image::PartitionImage;
use barnabas_wire::Uuid;

/// How a log is known to be incomplete.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Loss {
    #[error("the partition directory is missing")]
    Directory,
    #[error("the segment with base offset {0} is missing")]
    Segment(i64),
    #[error("the log ends at offset {end}, but was synced up to {synced}")]
    End { end: i64, synced: i64 },
}

/// What to do if a log turns out to be incomplete.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Remedy {
    /// Keep the replica offline.
    Wait,
    /// Open it and replicate the missing records from the leader.
    Replicate,
    /// Open it with the records that are left.
    Accept,
}

/// Decides on the remedy for broker `me`. Without a leader, an incomplete log is opened only if an
/// unclean election would pick it at once, or if `me` led last and no other replica has a usable
/// log. A fenced broker waits: another one may be elected first, and a follower keeps its gaps.
pub(super) fn remedy(
    partition: &PartitionImage,
    me: i32,
    allows_unclean: bool,
    is_active: bool,
) -> Remedy {
    let is_lost = |broker: i32| partition.directory(broker) == Some(Uuid::LOST_DIR);
    if !is_lost(me) {
        return Remedy::Wait;
    }
    if partition.has_leader() && partition.leader != me {
        return Remedy::Replicate;
    }
    let is_last = partition.replicas.iter().copied().all(is_lost)
        && (partition.replicas == [me] || counts_as_complete(partition, me));
    if is_last || (allows_unclean && is_active) { Remedy::Accept } else { Remedy::Wait }
}

/// Whether the controller may elect the broker without an unclean election being allowed.
pub(super) fn counts_as_complete(partition: &PartitionImage, me: i32) -> bool {
    [&partition.isr, &partition.elr, &partition.last_known_elr].iter().any(|set| set.contains(&me))
}

/// Whether a broker that cannot open a possibly intact log should give way to another replica.
/// Otherwise it keeps its place in the ISR or the ELR, since it may have the only complete log.
/// Outside the ISR it holds nothing up, and a report would only take it out of the ELR.
/// `has_active_elr` is whether a member of the ELR could lead right now.
pub(super) fn should_give_way(partition: &PartitionImage, me: i32, has_active_elr: bool) -> bool {
    partition.isr.contains(&me)
        && (partition.isr.len() > 1 || (partition.leader == me && has_active_elr))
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
    fn an_incomplete_log_stays_closed_until_the_controller_knows() {
        assert_eq!(remedy(&leaderless(&[ONLINE]), 0, true, true), Remedy::Wait);
        let led = |directories| PartitionImage { leader: 1, ..leaderless(directories) };
        assert_eq!(remedy(&led(&[ONLINE, ONLINE]), 0, false, true), Remedy::Wait);
        assert_eq!(remedy(&led(&[LOST, ONLINE]), 0, false, true), Remedy::Replicate);
    }

    #[test]
    fn the_last_leader_does_not_return_with_an_incomplete_log_while_another_log_exists() {
        assert_eq!(remedy(&leaderless(&[LOST, ONLINE]), 0, false, true), Remedy::Wait);
        assert_eq!(remedy(&leaderless(&[LOST, ONLINE]), 0, true, true), Remedy::Accept);
        assert_eq!(remedy(&leaderless(&[LOST]), 0, false, true), Remedy::Accept);
        assert_eq!(remedy(&leaderless(&[LOST, LOST]), 0, false, true), Remedy::Accept);
        assert_eq!(remedy(&leaderless(&[LOST, LOST]), 1, false, true), Remedy::Wait);
    }

    #[test]
    fn a_fenced_broker_does_not_open_an_incomplete_log_for_an_unclean_election() {
        assert_eq!(remedy(&leaderless(&[LOST, ONLINE]), 0, true, false), Remedy::Wait);
        assert_eq!(remedy(&leaderless(&[LOST]), 0, true, false), Remedy::Accept);
    }

    #[test]
    fn a_broker_gives_way_only_to_a_replica_that_has_all_records() {
        let partition = leaderless(&[ONLINE, ONLINE]);
        let with = |leader, isr: &[i32], elr: &[i32]| {
            let (isr, elr, is_active) = (isr.to_vec(), elr.to_vec(), elr.contains(&1));
            should_give_way(&PartitionImage { leader, isr, elr, ..partition.clone() }, 0, is_active)
        };
        assert!(with(0, &[0, 1], &[]) && with(1, &[1, 0], &[]) && with(0, &[0], &[1]));
        assert!(!with(1, &[1], &[0]) && !with(1, &[1], &[]));
        assert!(!with(0, &[0], &[]) && !with(-1, &[], &[0, 1]));
        // Only broker 1 is active.
        assert!(!with(0, &[0], &[2]));
    }
}
