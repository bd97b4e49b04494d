//! What to ask of Kafka for each topic: pure.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_wire::{ErrorCode, Uuid};

use super::observe::Observed;
use super::step::{MOVING, Step, TRYING_AGAIN};
use super::validate::{Intent, Topic};
use crate::kafka::{Assignment, ConfigChange, Configs, NewTopic, Partition, Refusal, TopicState};
use crate::placement::{self, EligibleBrokers};

const MIN_ISR: &str = "min.insync.replicas";
/// Configs that name the replicas of a topic that are throttled while they are not in sync.
const THROTTLED: [&str; 2] =
    ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];
/// Most configs that a message names.
const UNNAMED_MAX: usize = 10;
/// All of them.
const ALL: &str = "*";
/// Most partitions of a topic that one request adds or moves. The controllers make up to 10,000
/// records of a request: some are for the topic and its configs.
const PARTITIONS_MAX: u16 = 9_900;

/// The next step of a topic.
#[must_use]
pub(super) fn plan(topic: &Topic, observed: &Observed) -> Step {
    let state = match observed.topics.get(&topic.name) {
        Some(Err(refusal)) => return refused(refusal, observed),
        Some(Ok(state)) => Some(state),
        None => None,
    };
    match (topic.intent, state) {
        (Intent::Release, _) | (Intent::Delete, None) => Step::Release,
        (Intent::Delete, Some(state)) => delete(topic, state, observed),
        (Intent::Exist, None) => create(topic, observed),
        (Intent::Exist, Some(state)) => keep(topic, state, observed),
    }
}

/// What a topic that exists needs to be as its spec says.
fn keep(topic: &Topic, state: &TopicState, observed: &Observed) -> Step {
    match observed.configs.get(&topic.name) {
        Some(Err(refusal)) => refused(refusal, observed),
        Some(Ok(configs)) => change(topic, state, configs, observed),
        // Deleted between two questions: the next pass creates it.
        None => Step::Nothing,
    }
}

/// What becomes of the topic when its resource is deleted. The topic that the resource has adopted
/// is deleted, too. So is one that is exactly as the spec says: an operator created it and ended
/// before it could write the status. Any other topic belongs to somebody else.
fn delete(topic: &Topic, state: &TopicState, observed: &Observed) -> Step {
    if topic.has_adopted(state) {
        return Step::Delete(state.id);
    }
    if !topic.has_finalizer() {
        return Step::Release;
    }
    match keep(topic, state, observed) {
        // It cannot be compared with the spec at the moment.
        step @ Step::Wait { reason: TRYING_AGAIN, .. } => step,
        Step::Nothing if !observed.configs.contains_key(&topic.name) => Step::Nothing,
        Step::Nothing => Step::Delete(state.id),
        _ => Step::Release,
    }
}

/// What to report of a step that Kafka refused. A refusal that may be temporary is waited out.
#[must_use]
pub(super) fn refused(refusal: &Refusal, observed: &Observed) -> Step {
    let starting = observed.brokers.len() < observed.brokers_wanted;
    let passes = match refusal.code {
        ErrorCode::INVALID_REPLICATION_FACTOR => starting,
        // The plan was outdated: somebody else changed the topic, a broker left, or the broker that
        // was asked did not have the newest metadata. The next pass plans again.
        ErrorCode::TOPIC_ALREADY_EXISTS
        | ErrorCode::INVALID_PARTITIONS
        | ErrorCode::INVALID_REPLICA_ASSIGNMENT
        | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
        | ErrorCode::UNKNOWN_TOPIC_ID => true,
        code => code.is_retriable(),
    };
    if passes {
        return Step::Wait { reason: TRYING_AGAIN, message: refusal.to_string() };
    }
    let mut message = refusal.to_string();
    if refusal.code == ErrorCode::TOPIC_DELETION_DISABLED {
        message = "the brokers delete no topics (delete.topic.enable): allow it, or set \
                   deletionPolicy: Retain to keep the topic and let this resource go"
            .to_owned();
    }
    Step::Stall { reason: reason(refusal.code), message }
}

fn create(topic: &Topic, observed: &Observed) -> Step {
    let eligible = match eligible_brokers(topic, observed) {
        Ok(eligible) => eligible,
        Err(step) => return step,
    };
    if let Some(step) = too_few_brokers(topic, &eligible, observed) {
        return step;
    }
    // Later passes add the others.
    let partitions = topic.partitions.map(|wanted| wanted.min(PARTITIONS_MAX.into()));
    Step::Create(NewTopic {
        name: topic.name.clone(),
        partitions: partitions.unwrap_or(-1),
        replicas: topic.replicas.unwrap_or(-1),
        configs: topic.configs.clone(),
        assignment: added(topic, &[], partitions, &eligible),
    })
}

/// The brokers that may have a topic, or why that cannot be said.
fn eligible_brokers(topic: &Topic, observed: &Observed) -> Result<EligibleBrokers, Step> {
    let pools = &observed.layout.pools;
    let Some(placement) = &topic.placement else {
        let eligible = EligibleBrokers::new(&observed.brokers, None, &BTreeSet::new());
        return Ok(eligible.without_new_on(observed.leaving()));
    };
    if let Some(unknown) = placement.pools.iter().find(|name| !pools.contains_key(*name)) {
        let known: Vec<&str> = pools.keys().map(String::as_str).collect();
        let message = format!(
            "the cluster has no node pool {unknown} with brokers: correct placement.pools, it has \
             {}",
            known.join(", ")
        );
        return Err(stall("UnknownPool", &message));
    }
    let members = placement.pools.iter().filter_map(|name| pools.get(name)).flatten();
    let members = (!placement.pools.is_empty()).then(|| members.copied().collect());
    let eligible = EligibleBrokers::new(
        &observed.brokers,
        members,
        &placement.racks.iter().cloned().collect(),
    );
    Ok(eligible.without_new_on(observed.leaving()))
}

/// The replicas of new partitions of a topic that is restricted to some brokers.
fn added(
    topic: &Topic,
    settled: &[Partition],
    total: Option<i32>,
    eligible: &EligibleBrokers,
) -> Vec<Vec<i32>> {
    let (Some(_), Some(total), Some(replicas)) = (&topic.placement, total, topic.replicas) else {
        return Vec::new();
    };
    let more = usize::try_from(total).unwrap_or_default().saturating_sub(settled.len());
    placement::added(settled, more, usize::from(replicas.unsigned_abs()), eligible)
        .unwrap_or_default()
}

/// What is in the way of a topic that is to have more replicas than there are brokers for it.
fn too_few_brokers(topic: &Topic, eligible: &EligibleBrokers, observed: &Observed) -> Option<Step> {
    let replicas = usize::from(topic.replicas?.unsigned_abs());
    let serve = eligible.brokers().count();
    if replicas <= serve {
        return None;
    }
    let unknown: Vec<String> = eligible.without_rack().map(|id| id.to_string()).collect();
    if replicas <= serve + unknown.len() {
        let message = format!(
            "the topic is to be in some racks only, and those of brokers {} are not known: they \
             are restarted for them, unless the operator may not see Kubernetes nodes: then set \
             rack in the node pools",
            unknown.join(", ")
        );
        return Some(Step::Wait { reason: "WaitingForRacks", message });
    }
    let starting = observed.brokers.len() < observed.brokers_wanted;
    let wanted = if starting { eligible.size().unwrap_or(observed.brokers_wanted) } else { serve };
    Some(if replicas <= wanted {
        Step::Wait {
            reason: "WaitingForBrokers",
            message: format!("the topic is to have {replicas} replicas, {serve} brokers serve"),
        }
    } else {
        let whose = if topic.placement.is_some() { "its placement" } else { "the cluster" };
        stall(
            "NotEnoughBrokers",
            &format!(
                "the topic is to have {replicas} replicas and {whose} has {wanted} brokers: lower \
                 replicas, or add brokers"
            ),
        )
    })
}

fn change(topic: &Topic, state: &TopicState, configs: &Configs, observed: &Observed) -> Step {
    if state.internal {
        return stall("InternalTopic", "this is a topic of Kafka's own: choose another topicName");
    }
    let has = state.count();
    if let Some(partitions) = topic.partitions.filter(|partitions| *partitions < has) {
        return stall(
            "PartitionsCannotDecrease",
            &format!(
                "the topic has {has} partitions, the spec {partitions}, and Kafka cannot remove \
                 partitions: set partitions: {has}, or choose another topicName"
            ),
        );
    }
    if let Some(step) = unnamed(topic, state, configs) {
        return step;
    }
    let eligible = match eligible_brokers(topic, observed) {
        Ok(eligible) => eligible,
        Err(step) => return step,
    };
    let settled = settled(topic, state, observed);
    let Some(replicas) = replicas(topic, &settled, &eligible) else {
        return too_few_brokers(topic, &eligible, observed).unwrap_or(Step::Nothing);
    };
    let next = has.saturating_add(PARTITIONS_MAX.into());
    let partitions = topic.partitions.map(|wanted| wanted.min(next)).filter(|total| *total > has);
    let placed = added(topic, &settled, partitions, &eligible);
    let under_way = observed.moves.get(&topic.name).is_some_and(|moves| !moves.is_empty());
    let throttle = (under_way || !replicas.is_empty()).then_some(observed.layout.throttled);
    let mut configs = config_change(&topic.configs, configs, throttle);
    // A higher minimum would stop producers until the missing replicas are in sync.
    let coming = settled.iter().any(|p| p.replicas.iter().any(|id| !p.isr.contains(id)));
    let held_back = (coming || !replicas.is_empty()) && hold_back(&mut configs, state);
    if partitions.is_some() || !configs.is_empty() || !replicas.is_empty() {
        Step::Change { partitions, placed, configs, replicas }
    } else if held_back {
        let message = format!("{MIN_ISR} is set as soon as that many replicas are in sync");
        Step::Wait { reason: MOVING, message }
    } else {
        Step::Nothing
    }
}

/// What is in the way of the adoption of a topic that has configs which the spec does not name:
/// to take them for drift could delete its records.
fn unnamed(topic: &Topic, state: &TopicState, configs: &Configs) -> Option<Step> {
    if topic.has_adopted(state) {
        return None;
    }
    let mut unnamed: Vec<String> =
        strange(&topic.configs, configs).map(|name| format!("{name}={}", configs[name])).collect();
    if unnamed.is_empty() {
        return None;
    }
    let more = unnamed.len().saturating_sub(UNNAMED_MAX);
    unnamed.truncate(UNNAMED_MAX);
    if more > 0 {
        unnamed.push(format!("and {more} more"));
    }
    let message = format!(
        "the topic exists and has configs that the spec does not name: add them to spec.config \
         with the values that they are to have, or delete them from the topic. They are {}",
        unnamed.join(", ")
    );
    Some(stall("ConfigsNotInSpec", &message))
}

/// Names of configs that a topic has and its spec does not name.
fn strange<'a>(wanted: &Configs, found: &'a Configs) -> impl Iterator<Item = &'a String> {
    // Whoever moves replicas sets which of them are throttled: that is no drift.
    found.keys().filter(|name| !wanted.contains_key(*name) && !THROTTLED.contains(&&***name))
}

/// The partitions with the replicas that they will have when all moves are finished.
fn settled(topic: &Topic, state: &TopicState, observed: &Observed) -> Vec<Partition> {
    let moves = observed.moves.get(&topic.name);
    let settled = |partition: &Partition| {
        let target = moves.and_then(|moves| moves.get(&partition.index));
        let replicas = target.unwrap_or(&partition.replicas).clone();
        Partition { replicas, ..partition.clone() }
    };
    state.partitions.iter().map(settled).collect()
}

/// The new replicas of partitions, as many as one request may move; `None` if there are too few
/// brokers for them.
fn replicas(
    topic: &Topic,
    settled: &[Partition],
    eligible: &EligibleBrokers,
) -> Option<Assignment> {
    let Some(wanted) = topic.replicas else { return Some(Assignment::new()) };
    let moved = placement::settle(settled, usize::from(wanted.unsigned_abs()), eligible)?;
    Some(moved.into_iter().take(PARTITIONS_MAX.into()).collect())
}

/// Leaves `min.insync.replicas` for later while some partition has fewer in sync; says whether it
/// did.
fn hold_back(configs: &mut ConfigChange, state: &TopicState) -> bool {
    let in_sync = state.partitions.iter().map(|partition| partition.isr.len()).min().unwrap_or(0);
    let value = configs.get(MIN_ISR).and_then(Option::as_ref);
    let raised = value.and_then(|value| value.parse::<usize>().ok());
    let too_early = raised.is_some_and(|raised| raised > in_sync);
    too_early && configs.remove(MIN_ISR).is_some()
}

/// What turns the configs that a topic has into those that it should have. `throttle` says, while
/// replicas move, whether they are throttled.
fn config_change(wanted: &Configs, found: &Configs, throttle: Option<bool>) -> ConfigChange {
    let set = wanted.iter().filter(|(name, value)| found.get(*name) != Some(value));
    let mut change: ConfigChange =
        set.map(|(name, value)| (name.clone(), Some(value.clone()))).collect();
    change.extend(strange(wanted, found).map(|name| (name.clone(), None)));
    for name in THROTTLED.iter().filter(|name| !wanted.contains_key(**name)) {
        match (throttle, found.get(*name).map(String::as_str)) {
            (Some(true), None) => change.insert((*name).to_owned(), Some(ALL.to_owned())),
            (None, Some(ALL)) => change.insert((*name).to_owned(), None),
            _ => None,
        };
    }
    change
}

/// Whether a step does nothing but to begin or end the throttling of replicas.
#[must_use]
pub(super) fn only_throttles(step: &Step) -> bool {
    only_moves(step) && matches!(step, Step::Change { replicas, .. } if replicas.is_empty())
}

/// Whether a step does nothing but to move replicas, or to wait for those that move.
#[must_use]
pub(super) fn only_moves(step: &Step) -> bool {
    match step {
        Step::Change { partitions: None, configs, .. } => {
            configs.keys().all(|name| THROTTLED.contains(&&**name))
        }
        Step::Wait { reason, .. } => *reason == MOVING,
        _ => false,
    }
}

fn stall(reason: &str, message: &str) -> Step {
    Step::Stall { reason: reason.to_owned(), message: message.to_owned() }
}

/// The reason of a condition from Kafka's error name: `INVALID_CONFIG` is `InvalidConfig`.
fn reason(code: ErrorCode) -> String {
    let words = code.to_string();
    let camel: String = words
        .split(|c: char| !c.is_ascii_alphanumeric())
        .filter(|word| !word.is_empty())
        .map(|word| {
            let (first, rest) = word.split_at(1);
            first.to_uppercase() + &rest.to_lowercase()
        })
        .collect();
    if camel.starts_with(|c: char| c.is_ascii_alphabetic()) { camel } else { "Refused".to_owned() }
}

/// The steps of many topics, gathered into one request of each kind.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Requests {
    /// Topics to create.
    pub create: Vec<NewTopic>,
    /// New totals of partitions.
    pub partitions: BTreeMap<String, i32>,
    /// The replicas of new partitions that the controllers do not place.
    pub placed: BTreeMap<String, Vec<Vec<i32>>>,
    /// Changes of configs.
    pub configs: BTreeMap<String, ConfigChange>,
    /// New replicas of partitions.
    pub replicas: BTreeMap<String, Assignment>,
    /// Topics to delete.
    pub delete: Vec<(String, Uuid)>,
}

/// Gathers steps into requests.
#[must_use]
pub(super) fn gather(steps: &BTreeMap<String, Step>) -> Requests {
    let mut requests = Requests::default();
    for (name, step) in steps {
        match step {
            Step::Create(topic) => requests.create.push(topic.clone()),
            Step::Change { partitions, placed, configs, replicas } => {
                if !placed.is_empty() {
                    requests.placed.insert(name.clone(), placed.clone());
                }
                if !replicas.is_empty() {
                    requests.replicas.insert(name.clone(), replicas.clone());
                }
                if let Some(total) = partitions {
                    requests.partitions.insert(name.clone(), *total);
                }
                if !configs.is_empty() {
                    requests.configs.insert(name.clone(), configs.clone());
                }
            }
            Step::Delete(id) => requests.delete.push((name.clone(), *id)),
            Step::Nothing | Step::Release | Step::Wait { .. } | Step::Stall { .. } => {}
        }
    }
    requests
}

#[cfg(test)]
pub(super) mod tests;
