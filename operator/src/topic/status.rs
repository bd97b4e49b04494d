//! How a topic stands after a pass: pure.

use std::time::Duration;

use barnabas_crds::KafkaTopicStatus;
use jiff::Timestamp;

use super::observe::Observed;
use super::plan::only_moves;
use super::step::{MOVING, Step, TRYING_AGAIN};
use super::validate::Topic;
use crate::condition::Health;
use crate::kafka::{Assignment, Partition, TopicState};

/// How a topic stands when nothing of it is known: `health` says why.
#[must_use]
pub(super) fn unknown(topic: &Topic, health: &Health, now: Timestamp) -> KafkaTopicStatus {
    let mut status = topic.resource.status.clone().unwrap_or_default();
    // The resource may not show yet what was written last.
    status.topic_id.clone_from(&topic.adopted);
    with_conditions(status, topic, health, now)
}

/// How a topic stands. `step` is what it still needs after the pass.
#[must_use]
pub(super) fn status(
    topic: &Topic,
    observed: &Observed,
    step: &Step,
    now: Timestamp,
) -> KafkaTopicStatus {
    let state = observed.topics.get(&topic.name).and_then(|state| state.as_ref().ok());
    let mut health = match step {
        Step::Stall { reason, message } => Health::stalled(reason.clone(), message.clone()),
        Step::Wait { reason, message } => Health::reconciling(reason, message.clone()),
        Step::Create(_) => Health::reconciling("Creating", "the topic is being created"),
        Step::Change { partitions, .. } => {
            let message = match (partitions, state, topic.partitions) {
                (Some(_), Some(state), Some(wanted)) => {
                    format!("partitions are being added: {} of {wanted} are there", state.count())
                }
                _ => "the topic is being changed".to_owned(),
            };
            Health::reconciling("Changing", message)
        }
        Step::Delete(_) | Step::Release => {
            Health::reconciling("Deleting", "the resource is being deleted")
        }
        Step::Nothing => match state {
            None => Health::reconciling("Creating", "the topic is being created"),
            // Somebody has made it during this pass.
            Some(_) if !is_compared(topic, observed) => {
                Health::reconciling("Comparing", "the topic is being compared with the spec")
            }
            Some(state) => as_specified(state, observed.moves.get(&topic.name)),
        },
    };
    // Clients notice nothing of replicas that move.
    let serves = |state: &TopicState| state.partitions.iter().all(|p| p.leader.is_some());
    if only_moves(step) && state.is_some_and(serves) {
        health.ready = (true, "InSync");
    }
    let health =
        if is_unseen(topic, observed, step) { health.unseen_for(Duration::ZERO) } else { health };
    let topic_id = match state {
        Some(state) => adopts(topic, state, observed, step).then(|| state.id.to_string()),
        // The broker that was asked may not know the topic yet, or not say.
        None => topic.adopted.clone(),
    };
    let status = KafkaTopicStatus {
        topic_name: Some(topic.name.clone()),
        topic_id,
        partitions: state.map(TopicState::count),
        replicas: state.map(TopicState::replicas),
        under_replicated: state.map(|state| state.count_of(Partition::under_replicated)),
        ..KafkaTopicStatus::default()
    };
    with_conditions(status, topic, &health, now)
}

/// Whether a broker did not say how a topic is that the resource looks after, or did not know it
/// yet: nothing was to be changed then, but for what the spec says anew.
fn is_unseen(topic: &Topic, observed: &Observed, step: &Step) -> bool {
    let status = topic.resource.status.as_ref();
    let known = observed.topics.get(&topic.name).is_some_and(Result::is_ok)
        && !observed.configs.get(&topic.name).is_some_and(Result::is_err);
    matches!(step, Step::Wait { reason: TRYING_AGAIN, .. })
        && topic.adopted.is_some()
        && status.and_then(|status| status.observed_generation)
            == topic.resource.metadata.generation
        && !known
}

/// Whether the resource looks after the topic from now on, if it did not before: as soon as it was
/// compared with the spec and nothing is in the way.
fn adopts(topic: &Topic, state: &TopicState, observed: &Observed, step: &Step) -> bool {
    let compared = is_compared(topic, observed);
    let fits = match step {
        Step::Nothing | Step::Change { .. } => compared,
        Step::Wait { reason, .. } => compared && *reason != TRYING_AGAIN,
        _ => false,
    };
    fits || topic.has_adopted(state)
}

/// Whether the topic's configs are known.
fn is_compared(topic: &Topic, observed: &Observed) -> bool {
    observed.configs.get(&topic.name).is_some_and(Result::is_ok)
}

/// How a topic stands that nothing has to be asked of Kafka for.
fn as_specified(state: &TopicState, moves: Option<&Assignment>) -> Health {
    let total = state.count();
    let offline = state.count_of(|partition| partition.leader.is_none());
    if offline > 0 {
        let message = format!("{offline} of {total} partitions have no leader");
        return Health::reconciling("PartitionsOffline", message);
    }
    if let Some(moves) = moves.filter(|moves| !moves.is_empty()) {
        let message = format!("replicas of {} of {total} partitions are moving", moves.len());
        return Health { ready: (true, "InSync"), ..Health::reconciling(MOVING, message) };
    }
    match state.count_of(Partition::under_replicated) {
        0 => Health::ready("InSync", "the topic is as the spec says"),
        short => {
            let message = format!("{short} of {total} partitions have replicas out of sync");
            Health::ready("InSync", message)
        }
    }
}

fn with_conditions(
    mut status: KafkaTopicStatus,
    topic: &Topic,
    health: &Health,
    now: Timestamp,
) -> KafkaTopicStatus {
    let before = topic.resource.status.as_ref().map_or(&[][..], |status| &status.conditions);
    let generation = topic.resource.metadata.generation;
    status.observed_generation = generation;
    status.conditions = health.conditions(before, generation, now);
    status
}

#[cfg(test)]
mod tests;
