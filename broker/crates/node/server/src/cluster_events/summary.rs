//! Summarizes the differences between metadata images. No I/O.

use std::collections::BTreeMap;

use barnabas_metadata::Image;
use barnabas_metadata::image::{ImageChanges, LeaderRecoveryState, PartitionImage, TopicChange};
use barnabas_wire::Uuid;

/// Maximum number of partitions named in one log line.
const EXAMPLES_MAX: usize = 5;

/// Broker and partition changes. The size does not depend on the number of partitions.
#[derive(Debug, Default)]
pub(super) struct ChangeSummary {
    pub(super) brokers: BTreeMap<i32, BrokerChange>,
    pub(super) partitions: BTreeMap<PartitionEvent, AffectedPartitions>,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct BrokerChange {
    /// The latest status.
    pub(super) status: BrokerStatus,
    /// Keeps a fencing visible even if the broker has been unfenced since.
    pub(super) times_fenced: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum BrokerStatus {
    Unregistered,
    Fenced,
    Unfenced,
    ShuttingDown,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum PartitionEvent {
    LeaderLost,
    LeaderChanged,
    UncleanElection,
    IsrShrank,
    IsrExpanded,
    ReassignmentStarted,
    ReassignmentCompleted,
    ReassignmentCancelled,
}

#[derive(Debug, Default)]
pub(super) struct AffectedPartitions {
    /// Number of events. A partition that changes twice is counted twice.
    pub(super) count: usize,
    /// The first events, such as `orders-0: 1 -> 2`.
    pub(super) examples: Vec<String>,
}

impl ChangeSummary {
    /// Compares only the brokers and partitions listed in `changes`. Created and deleted partitions
    /// are ignored.
    pub(super) fn between(before: &Image, after: &Image, changes: &ImageChanges) -> Self {
        let mut summary = Self::default();
        for &id in &changes.brokers {
            let (old, status) =
                (BrokerStatus::from_image(before, id), BrokerStatus::from_image(after, id));
            if old != status {
                // Every new registration starts fenced.
                let fenced = status == BrokerStatus::Fenced && old != BrokerStatus::Unregistered;
                summary.brokers.insert(id, BrokerChange { status, times_fenced: fenced.into() });
            }
        }
        for (&id, change) in &changes.topics {
            let TopicChange::Changed(indexes) = change else { continue };
            let topics = before.topics.by_id(Uuid(id)).zip(after.topics.by_id(Uuid(id)));
            let Some((old_topic, topic)) = topics else { continue };
            for &index in indexes {
                if let Some((old, new)) = old_topic.partition(index).zip(topic.partition(index)) {
                    summary.add_partition(&topic.name, index, old, new);
                }
            }
        }
        summary
    }

    pub(super) fn is_empty(&self) -> bool {
        self.brokers.is_empty() && self.partitions.is_empty()
    }

    pub(super) fn merge(&mut self, later: Self) {
        for (id, mut change) in later.brokers {
            change.times_fenced += self.brokers.get(&id).map_or(0, |earlier| earlier.times_fenced);
            self.brokers.insert(id, change);
        }
        for (event, later) in later.partitions {
            let affected = self.partitions.entry(event).or_default();
            affected.count += later.count;
            affected.examples.extend(later.examples);
            affected.examples.truncate(EXAMPLES_MAX);
        }
    }

    fn add_partition(
        &mut self,
        topic: &str,
        index: i32,
        old: &PartitionImage,
        new: &PartitionImage,
    ) {
        let events = [
            leader_event(old, new),
            (!is_subset(&old.isr, &new.isr)).then_some(PartitionEvent::IsrShrank),
            (!is_subset(&new.isr, &old.isr)).then_some(PartitionEvent::IsrExpanded),
            reassignment_event(old, new),
        ];
        for event in events.into_iter().flatten() {
            let affected = self.partitions.entry(event).or_default();
            affected.count += 1;
            if affected.examples.len() < EXAMPLES_MAX {
                affected.examples.push(format!("{topic}-{index}: {}", event.describe(old, new)));
            }
        }
    }
}

fn leader_event(old: &PartitionImage, new: &PartitionImage) -> Option<PartitionEvent> {
    if old.leader == new.leader {
        None
    } else if !new.has_leader() {
        Some(PartitionEvent::LeaderLost)
    } else if new.leader_recovery_state == LeaderRecoveryState::Recovering {
        Some(PartitionEvent::UncleanElection)
    } else {
        Some(PartitionEvent::LeaderChanged)
    }
}

fn reassignment_event(old: &PartitionImage, new: &PartitionImage) -> Option<PartitionEvent> {
    if new.is_reassigning() {
        let is_new = old.adding_replicas != new.adding_replicas
            || old.removing_replicas != new.removing_replicas;
        return is_new.then_some(PartitionEvent::ReassignmentStarted);
    }
    if !old.is_reassigning() {
        // A reassignment that adds no replica can complete in a single record.
        return (old.replicas != new.replicas).then_some(PartitionEvent::ReassignmentCompleted);
    }
    let original = without(&old.replicas, &old.adding_replicas);
    if original.len() == new.replicas.len() && is_subset(&original, &new.replicas) {
        Some(PartitionEvent::ReassignmentCancelled)
    } else {
        Some(PartitionEvent::ReassignmentCompleted)
    }
}

fn is_subset(brokers: &[i32], superset: &[i32]) -> bool {
    brokers.iter().all(|id| superset.contains(id))
}

fn without(brokers: &[i32], excluded: &[i32]) -> Vec<i32> {
    brokers.iter().copied().filter(|id| !excluded.contains(id)).collect()
}

impl BrokerStatus {
    fn from_image(image: &Image, id: i32) -> Self {
        match image.cluster.broker(id) {
            None => Self::Unregistered,
            Some(broker) if broker.fenced => Self::Fenced,
            Some(broker) if broker.in_controlled_shutdown => Self::ShuttingDown,
            Some(_) => Self::Unfenced,
        }
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Unregistered => "unregistered",
            Self::Fenced => "fenced",
            Self::Unfenced => "unfenced",
            Self::ShuttingDown => "shutting down",
        }
    }
}

impl PartitionEvent {
    pub(super) fn message(self) -> &'static str {
        match self {
            Self::LeaderLost => "partitions went offline",
            Self::LeaderChanged => "partition leaders changed",
            Self::UncleanElection => "unclean leader elections",
            Self::IsrShrank => "ISR shrank",
            Self::IsrExpanded => "ISR expanded",
            Self::ReassignmentStarted => "reassignments started",
            Self::ReassignmentCompleted => "reassignments completed",
            Self::ReassignmentCancelled => "reassignments cancelled",
        }
    }

    fn describe(self, old: &PartitionImage, new: &PartitionImage) -> String {
        match self {
            Self::LeaderLost | Self::LeaderChanged | Self::UncleanElection => {
                format!("{} -> {}", old.leader, new.leader)
            }
            Self::IsrShrank | Self::IsrExpanded => format!("{:?} -> {:?}", old.isr, new.isr),
            Self::ReassignmentStarted | Self::ReassignmentCompleted => {
                let original = without(&old.replicas, &old.adding_replicas);
                format!("{original:?} -> {:?}", without(&new.replicas, &new.removing_replicas))
            }
            Self::ReassignmentCancelled => format!("{:?} -> {:?}", old.replicas, new.replicas),
        }
    }
}
