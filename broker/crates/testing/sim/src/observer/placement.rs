//! Checks that a new partition spans as many racks as possible. Stopped and fenced brokers are
//! eligible for replicas; brokers in controlled shutdown are not.

use std::collections::BTreeSet;

use barnabas_metadata::Image;
use barnabas_metadata::image::{BrokerImage, ClusterImage};

use super::Finding;
use crate::history::ViolationKind;

/// Whether the controller had to accept new topics at all offsets between two images.
pub(super) fn accepts_topics(before: &Image, now: &Image) -> bool {
    // Fencing and unfencing a broker leaves its registration as it was, but not its leader epochs.
    let has_kept_a_leader = now.topics.iter().any(|topic| {
        let earlier = before.topics.by_id(topic.id);
        topic.partitions.iter().any(|(number, partition)| {
            let earlier = earlier.and_then(|topic| topic.partition(*number));
            partition.has_leader()
                && earlier.is_some_and(|earlier| earlier.leader_epoch == partition.leader_epoch)
        })
    });
    has_kept_a_leader && is_placeable(&before.cluster, &now.cluster)
}

/// Whether every broker could take replicas at all offsets between two images.
fn is_placeable(before: &ClusterImage, now: &ClusterImage) -> bool {
    let state = |it: &BrokerImage| (it.id, it.epoch, it.fenced, it.in_controlled_shutdown);
    before.brokers().map(|it| state(it)).eq(now.brokers().map(|it| state(it)))
        && now.brokers().all(|broker| broker.fenced || !broker.in_controlled_shutdown)
        && now.brokers().any(|broker| !broker.fenced)
}

/// Checks the partitions that were created between two images and have not changed since.
pub(super) fn check(before: &Image, now: &Image) -> Option<Finding> {
    if !is_placeable(&before.cluster, &now.cluster) {
        return None;
    }
    let racks: BTreeSet<_> = now.cluster.brokers().map(|broker| &broker.rack).collect();
    for topic in now.topics.iter() {
        let existing_count =
            before.topics.by_id(topic.id).map_or(0, |topic| topic.partitions.len());
        for (number, partition) in topic.partitions.iter().skip(existing_count) {
            let brokers = partition.replicas.iter().filter_map(|id| now.cluster.broker(*id));
            let used: BTreeSet<_> = brokers.map(|broker| &broker.rack).collect();
            let is_spread = used.len() >= racks.len().min(partition.replicas.len());
            if partition.partition_epoch == 0 && !is_spread {
                let (name, replicas) = (&topic.name, &partition.replicas);
                let text = format!("{name}-{number} on {replicas:?} is in {used:?} of {racks:?}");
                return Some((ViolationKind::Misplaced, text));
            }
        }
    }
    None
}
