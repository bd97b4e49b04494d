//! Computes a KafkaTopic's status. No I/O.

use std::time::Duration;

use barnabas_crds::KafkaTopicStatus;
use barnabas_crds::labels::PAUSED;
use jiff::Timestamp;

use super::linked;
use super::observe::ObservedTopics;
use super::plan::only_moves;
use super::step::TopicStep;
use super::validate::{Intent, Topic, is_paused};
use crate::condition::Health;
use crate::kafka::{Assignment, Partition, TopicState};
use crate::managed::ManagedResource;
use crate::reason::Reason;
use crate::tenant::{Warning, warn};

/// The status of a topic that was not observed, with the cause in `health`.
#[must_use]
pub(super) fn unknown(topic: &Topic, health: &Health, now: Timestamp) -> KafkaTopicStatus {
    let mut status = topic.resource.status.clone().unwrap_or_default();
    // The cached resource may lag behind the last write.
    status.topic_id.clone_from(&topic.taken_over_id);
    status.copied_configs.clone_from(&topic.copied_configs);
    with_conditions(status, topic, health, now)
}

/// The status of an observed topic. `step` is the work that remains.
#[must_use]
pub(super) fn status(
    topic: &Topic,
    observed: &ObservedTopics,
    step: &TopicStep,
    now: Timestamp,
) -> KafkaTopicStatus {
    let state = observed.topics.get(&topic.name).and_then(|state| state.as_ref().ok());
    let mut health = match step {
        TopicStep::Stall { reason, message } => Health::stalled(*reason, message.clone()),
        TopicStep::Wait { reason, message } => Health::reconciling(*reason, message.clone()),
        TopicStep::Create(_) => Health::reconciling(Reason::Creating, "the topic is being created"),
        TopicStep::Change { misplaced: count @ 1.., .. } if only_moves(step) => {
            let total = state.map_or(0, TopicState::count);
            let message = format!(
                "replicas of {count} of {total} partitions are waiting to move: see the status of \
                 the KafkaCluster"
            );
            Health::reconciling(Reason::MovingReplicas, message)
        }
        TopicStep::Change { partitions, .. } => {
            let message = match (partitions, state, topic.partitions) {
                (Some(_), Some(state), Some(desired)) => {
                    format!("adding partitions: {} of {desired} created", state.count())
                }
                _ => "the topic is being changed".to_owned(),
            };
            Health::reconciling(Reason::Changing, message)
        }
        TopicStep::Pause => paused(topic, state),
        TopicStep::Delete(_) | TopicStep::Release => {
            Health::reconciling(Reason::Deleting, "the resource is being deleted")
        }
        TopicStep::Nothing => match state {
            None => Health::reconciling(Reason::Creating, "the topic is being created"),
            // Another client created the topic during this reconciliation.
            Some(_) if !is_compared(topic, observed) => {
                Health::reconciling(Reason::Comparing, "the topic is being compared with the spec")
            }
            Some(state) => as_specified(state, observed.moves.get(&topic.name)),
        },
    };
    // Reassignments do not affect clients.
    let has_leaders = |state: &TopicState| state.partitions.iter().all(|p| p.leader.is_some());
    if only_moves(step) && state.is_some_and(has_leaders) {
        health.ready = (true, Reason::InSync);
    }
    let health = if is_unobserved(topic, observed, step) {
        health.unobserved_for(Duration::ZERO)
    } else {
        health
    };
    let topic_id = match state {
        Some(state) => takes_over(topic, state, observed, step).then(|| state.id.to_string()),
        // The broker may have stale metadata or have returned an error.
        None => topic.taken_over_id.clone(),
    };
    let status = KafkaTopicStatus {
        topic_name: Some(topic.name.clone()),
        topic_id,
        copied_configs: copied_configs(topic, state, observed),
        partitions: state.map(TopicState::count),
        replicas: state.map(TopicState::replicas),
        under_replicated: state.map(|state| state.count_of(Partition::under_replicated)),
        ..KafkaTopicStatus::default()
    };
    let mut status = with_conditions(status, topic, &health, now);
    let warning = state.and_then(|state| too_few_replicas(topic, state, observed));
    let before = topic.resource.status.as_ref().map_or_default(|it| &it.conditions[..]);
    warn(&mut status.conditions, warning.as_slice(), before, now);
    status
}

/// A paused topic that clients can use is ready, so that the pause blocks no GitOps sync.
fn paused(topic: &Topic, state: Option<&TopicState>) -> Health {
    let message = |effect: &str| format!("{effect} until the annotation {PAUSED} is removed");
    match state.filter(|state| topic.has_taken_over(state)).map(|it| as_specified(it, None)) {
        None => Health::reconciling(Reason::Paused, message("no topic is created or adopted")),
        Some(health) if health.ready.0 => {
            Health::ready(Reason::Paused, message("the spec is not applied"))
        }
        Some(health) => health,
    }
}

/// Warns if a topic without `replicas` has fewer than it would be created with now.
fn too_few_replicas(
    topic: &Topic,
    state: &TopicState,
    observed: &ObservedTopics,
) -> Option<Warning> {
    let default = topic.default_replicas.unwrap_or(observed.layout.defaults.replicas);
    let current = state.replicas();
    let is_short = topic.replicas.is_none() && (1..default.into()).contains(&current);
    (is_short && topic.intent == Intent::Exist).then(|| Warning {
        reason: Reason::FewerReplicasThanDefault,
        message: format!(
            "the topic's replication factor is {current}, but the cluster's default is {default}: \
             set spec.replicas to {default} to add replicas, or to {current} to keep it"
        ),
    })
}

fn copied_configs(
    topic: &Topic,
    state: Option<&TopicState>,
    observed: &ObservedTopics,
) -> Vec<String> {
    let (Some(state), Some(Ok(configs))) = (state, observed.configs.get(&topic.name)) else {
        return topic.copied_configs.clone();
    };
    linked::kept(topic, state, configs, observed.linked.get(&topic.name))
}

/// Whether a managed topic with an unchanged spec could not be observed because of a transient
/// error or stale metadata.
fn is_unobserved(topic: &Topic, observed: &ObservedTopics, step: &TopicStep) -> bool {
    let status = topic.resource.status.as_ref();
    let is_described = observed.topics.get(&topic.name).is_some_and(Result::is_ok)
        && !observed.configs.get(&topic.name).is_some_and(Result::is_err);
    matches!(step, TopicStep::Wait { reason: Reason::TryingAgain, .. })
        && topic.taken_over_id.is_some()
        && status.and_then(|status| status.observed_generation)
            == topic.resource.metadata.generation
        && !is_described
}

/// Whether the resource manages the topic. The takeover happens once the topic has been compared
/// with the spec without a conflict.
fn takes_over(
    topic: &Topic,
    state: &TopicState,
    observed: &ObservedTopics,
    step: &TopicStep,
) -> bool {
    let compared = is_compared(topic, observed);
    let is_compatible = match step {
        TopicStep::Nothing | TopicStep::Change { .. } => compared,
        TopicStep::Wait { reason, .. } => compared && *reason != Reason::TryingAgain,
        _ => false,
    };
    is_compatible || topic.has_taken_over(state)
}

/// Whether the topic's configs are known.
fn is_compared(topic: &Topic, observed: &ObservedTopics) -> bool {
    observed.configs.get(&topic.name).is_some_and(Result::is_ok)
}

/// The health of a topic that needs no changes.
fn as_specified(state: &TopicState, moves: Option<&Assignment>) -> Health {
    let total = state.count();
    let offline = state.count_of(|partition| partition.leader.is_none());
    if offline > 0 {
        let message = format!("{offline} of {total} partitions have no leader");
        return Health::reconciling(Reason::PartitionsOffline, message);
    }
    if let Some(moves) = moves.filter(|moves| !moves.is_empty()) {
        let message = format!("replicas of {} of {total} partitions are moving", moves.len());
        return Health {
            ready: (true, Reason::InSync),
            ..Health::reconciling(Reason::MovingReplicas, message)
        };
    }
    match state.count_of(Partition::under_replicated) {
        0 => Health::ready(Reason::InSync, "the topic matches the spec"),
        out_of_sync => {
            let message = format!("{out_of_sync} of {total} partitions have replicas out of sync");
            Health::ready(Reason::InSync, message)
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
    status.cluster_ref = Some(topic.resource.resolved_ref());
    status.moved_from = topic.moved_from.clone().filter(|_| status.topic_id.is_none());
    status.paused = is_paused(&topic.resource).then_some(true);
    status.conditions = health.with_grace(before, now).conditions(before, generation, now);
    status
}

#[cfg(test)]
mod tests;
