//! Liveness after faults have ended: every partition has a leader and a full ISR, reassignments
//! complete, transactions end, damage is repaired, and every unfenced broker follows the metadata
//! log.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use barnabas_metadata::Image;
use barnabas_metadata::image::PartitionImage;
use barnabas_partitions::PartitionKey;

use super::Finding;
use crate::history::{Partition, ViolationKind};

/// Brokers that need not recover, because a fault persists.
#[derive(Clone, Debug, Default)]
pub struct Exemptions {
    /// Brokers that may be down, fenced or out of sync. They may not be unfenced with frozen
    /// metadata, and partitions that have enough other replicas must work without them.
    pub brokers: BTreeSet<i32>,
}

/// The state that the cluster has to reach.
#[derive(Clone, Copy, Debug)]
pub struct RecoveryGoal<'a> {
    /// The metadata offset that every unfenced broker has to reach.
    pub metadata_end: i64,
    /// `min.insync.replicas`.
    pub min_isr: usize,
    /// Exemptions from the goal.
    pub exempt: &'a Exemptions,
}

/// The state of a running node.
#[derive(Debug, Default)]
pub(super) struct NodeState {
    pub(super) metadata_end: i64,
    /// The last stable offset and the log end offset of each partition that the node leads.
    pub(super) led: BTreeMap<PartitionKey, (i64, i64)>,
    /// A file or directory with damage.
    pub(super) damaged: Option<PathBuf>,
}

/// The first unmet recovery condition, if any. `image` is the newest of any node.
pub(super) fn unmet_condition(
    goal: RecoveryGoal<'_>,
    image: &Image,
    nodes: &BTreeMap<i32, NodeState>,
) -> Option<Finding> {
    let stalled = |text| Some((ViolationKind::Stalled, text));
    for broker in image.cluster.brokers() {
        let (id, end) = (broker.id, nodes.get(&broker.id).map(|node| node.metadata_end));
        if !broker.fenced && end.is_some_and(|end| end < goal.metadata_end) {
            let text = format!("{id} is unfenced at offset {end:?} of {}", goal.metadata_end);
            return Some((ViolationKind::MetadataFrozen, text));
        }
        if (!broker.is_active() || end.is_none()) && !goal.exempt.brokers.contains(&id) {
            return stalled(format!("broker {id} is down or fenced"));
        }
    }
    let (mut are_all_writable, mut unstable) = (true, None);
    for topic in image.topics.iter() {
        for (number, state) in &topic.partitions {
            let partition = Partition::new(&topic.name, *number);
            if let Some(problem) = replication_problem(state, &goal.exempt.brokers) {
                return stalled(format!("{partition} {problem}: {state:?}"));
            }
            let key = PartitionKey { topic: topic.id, partition: *number };
            let offsets = nodes.get(&state.leader).and_then(|leader| leader.led.get(&key));
            are_all_writable &=
                state.has_leader() && state.isr.len() >= state.min_isr(goal.min_isr);
            if offsets.is_none_or(|(stable, end)| stable < end) {
                unstable.get_or_insert((partition, offsets));
            }
        }
    }
    // The only intact copy may be on an exempt broker.
    let damaged = nodes.iter().find_map(|(id, node)| Some((id, node.damaged.as_ref()?)));
    if let Some((id, path)) = damaged.filter(|_| goal.exempt.brokers.is_empty()) {
        return Some((ViolationKind::Damaged, format!("{} of {id} stays damaged", path.display())));
    }
    // One partition without enough replicas can hold up a transaction in any other.
    let (partition, offsets) = unstable.filter(|_| are_all_writable)?;
    stalled(format!("{partition}: the leader's last stable offset and log end are {offsets:?}"))
}

fn replication_problem(state: &PartitionImage, exempt: &BTreeSet<i32>) -> Option<&'static str> {
    let is_healthy = |id: &i32| !exempt.contains(id);
    if !state.has_leader() {
        let may_wait = !state.replicas.iter().all(is_healthy)
            && !state.isr.iter().chain(&state.elr).any(is_healthy);
        return (!may_wait).then_some("has no leader");
    }
    if state.replicas.iter().any(|id| is_healthy(id) && !state.isr.contains(id)) {
        return Some("has a replica out of sync");
    }
    let can_complete = state.replicas.iter().all(is_healthy);
    (state.is_reassigning() && can_complete).then_some("is still being reassigned")
}
