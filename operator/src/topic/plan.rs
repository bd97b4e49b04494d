//! Plans the next step of each topic. No I/O.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_metadata::machines::Machines;
use barnabas_wire::{ErrorCode, Uuid};

use super::observe::ObservedTopics;
use super::step::TopicStep;
use super::validate::{Intent, Topic, is_paused};
use super::{linked, moved};
use crate::kafka::{
    ALL_REPLICAS, ApiError, ConfigChange, Configs, NewTopic, Partition, THROTTLED_REPLICAS,
    TopicState,
};
use crate::placement::{self, EligibleBrokers};
use crate::reason::Reason;

const MIN_ISR: &str = "min.insync.replicas";
/// Maximum number of configs listed in a message.
const LISTED_CONFIGS_MAX: usize = 10;
/// Maximum number of partitions that one request adds per topic. A request is limited
/// to 10,000 metadata records, including those for the topic and its configs.
const PARTITIONS_MAX: u16 = 9_900;

/// The next step of a topic.
#[must_use]
pub(super) fn plan(topic: &Topic, observed: &ObservedTopics) -> TopicStep {
    let state = match observed.topics.get(&topic.name) {
        Some(Err(rejection)) => return rejected(rejection, observed),
        Some(Ok(state)) => Some(state),
        None => None,
    };
    match (topic.intent, state) {
        (Intent::Release, _) | (Intent::Delete, None) => TopicStep::Release,
        (Intent::Delete, Some(state)) => delete(topic, state, observed),
        (Intent::Exist, _) if is_paused(&topic.resource) => TopicStep::Pause,
        (Intent::Exist, None) if topic.moved_from.is_some() => moved::not_found(&topic.resource),
        (Intent::Exist, None) => create(&with_defaults(topic, observed), observed),
        (Intent::Exist, Some(state)) => update(topic, state, observed),
    }
}

/// Plans the update of an existing topic.
fn update(topic: &Topic, state: &TopicState, observed: &ObservedTopics) -> TopicStep {
    match observed.configs.get(&topic.name) {
        Some(Err(rejection)) => rejected(rejection, observed),
        Some(Ok(configs)) => change(topic, state, configs, observed),
        // Deleted between two requests. The next reconciliation creates it.
        None => TopicStep::Nothing,
    }
}

/// Plans the step for a deleted resource. The topic is deleted if it was taken over, or if it
/// matches the spec exactly, as when the operator created it and exited before writing the status.
/// Any other topic is retained.
fn delete(topic: &Topic, state: &TopicState, observed: &ObservedTopics) -> TopicStep {
    if topic.has_taken_over(state) {
        return TopicStep::Delete(state.id);
    }
    if !topic.has_finalizer() {
        return TopicStep::Release;
    }
    match update(topic, state, observed) {
        // The topic cannot be compared with the spec yet.
        step @ TopicStep::Wait { reason: Reason::TryingAgain, .. } => step,
        TopicStep::Nothing if !observed.configs.contains_key(&topic.name) => TopicStep::Nothing,
        TopicStep::Nothing => TopicStep::Delete(state.id),
        _ => TopicStep::Release,
    }
}

/// Maps a Kafka rejection to `Wait` if it may be transient, and otherwise to `Stall`.
#[must_use]
pub(super) fn rejected(rejection: &ApiError, observed: &ObservedTopics) -> TopicStep {
    let starting = observed.brokers.len() < observed.brokers_wanted;
    let is_transient = match rejection.code {
        ErrorCode::INVALID_REPLICATION_FACTOR => starting,
        // The plan was stale: another client changed the topic, a broker left, or the metadata was
        // outdated. The next reconciliation plans again.
        ErrorCode::TOPIC_ALREADY_EXISTS
        | ErrorCode::INVALID_PARTITIONS
        | ErrorCode::INVALID_REPLICA_ASSIGNMENT
        | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
        | ErrorCode::UNKNOWN_TOPIC_ID => true,
        code => code.is_retriable(),
    };
    if is_transient {
        return TopicStep::Wait { reason: Reason::TryingAgain, message: rejection.to_string() };
    }
    let mut message = rejection.to_string();
    if rejection.code == ErrorCode::TOPIC_DELETION_DISABLED {
        message =
            "topic deletion is disabled (delete.topic.enable): enable it, or set deletionPolicy: \
             Retain to delete this resource and keep the topic"
                .to_owned();
    }
    TopicStep::Stall { reason: Reason::of_kafka_error(rejection.code), message }
}

/// Fills in what a tenant's new topic cannot leave to the controller, which may not know tenants.
fn with_defaults(topic: &Topic, observed: &ObservedTopics) -> Topic {
    let partitions = topic.placement.as_ref().map(|_| observed.layout.defaults.partitions);
    Topic {
        partitions: topic.partitions.or(partitions),
        replicas: topic.replicas.or(topic.default_replicas),
        ..topic.clone()
    }
}

fn create(topic: &Topic, observed: &ObservedTopics) -> TopicStep {
    let eligible = match eligible_brokers(topic, observed) {
        Ok(eligible) => eligible,
        Err(step) => return step,
    };
    if let Some(step) = too_few_brokers(topic, &eligible, observed) {
        return step;
    }
    // Later reconciliations add the remaining partitions.
    let partitions = topic.partitions.map(|desired| desired.min(PARTITIONS_MAX.into()));
    TopicStep::Create(NewTopic {
        name: topic.name.clone(),
        partitions: partitions.unwrap_or(-1),
        replicas: topic.replicas.unwrap_or(-1),
        configs: topic.configs.clone(),
        assignment: new_partition_replicas(
            topic,
            &[],
            partitions,
            &eligible,
            &observed.layout.machines,
        ),
    })
}

/// The brokers that may host the topic, or a stall if its placement is invalid.
fn eligible_brokers(
    topic: &Topic,
    observed: &ObservedTopics,
) -> Result<EligibleBrokers, TopicStep> {
    let pools = &observed.layout.pools;
    let Some(placement) = &topic.placement else {
        let eligible = EligibleBrokers::new(&observed.brokers, None, &BTreeSet::new());
        return Ok(eligible.without_new_on(observed.leaving()));
    };
    if let Some(unknown) = placement.pools.iter().find(|name| !pools.contains_key(*name)) {
        let pool_names: Vec<&str> = pools.keys().map(String::as_str).collect();
        let is_own = topic.resource.spec.placement.iter().any(|it| it.pools.contains(unknown));
        let field = if is_own { "placement.pools" } else { "the pools of the KafkaTenant" };
        let message = format!(
            "the cluster has no node pool {unknown} with brokers: correct {field} \
             (available: {})",
            pool_names.join(", ")
        );
        return Err(stall(Reason::UnknownPool, &message));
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
fn new_partition_replicas(
    topic: &Topic,
    settled: &[Partition],
    total: Option<i32>,
    eligible: &EligibleBrokers,
    machines: &Machines,
) -> Vec<Vec<i32>> {
    let specified = topic.replicas.map(|it| usize::from(it.unsigned_abs()));
    let replicas = specified.or_else(|| settled.first().map(|it| it.replicas.len()));
    let (Some(_), Some(total), Some(replicas)) = (&topic.placement, total, replicas) else {
        return Vec::new();
    };
    let more = usize::try_from(total).unwrap_or_default().saturating_sub(settled.len());
    placement::assign_new_partitions(settled, more, replicas, eligible, machines)
        .unwrap_or_default()
}

/// Waits or stalls if the replication factor exceeds the number of eligible brokers.
fn too_few_brokers(
    topic: &Topic,
    eligible: &EligibleBrokers,
    observed: &ObservedTopics,
) -> Option<TopicStep> {
    let replicas = usize::from(topic.replicas?.unsigned_abs());
    let available = eligible.brokers().count();
    if replicas <= available {
        return None;
    }
    let unknown: Vec<String> = eligible.without_rack().map(|id| id.to_string()).collect();
    if replicas <= available + unknown.len() {
        let message = format!(
            "the topic is restricted to specific racks, but the racks of brokers {} are unknown: \
             the operator restarts them to set their racks; if it cannot read Kubernetes nodes, \
             set rack in the node pools",
            unknown.join(", ")
        );
        return Some(TopicStep::Wait { reason: Reason::WaitingForRacks, message });
    }
    let starting = observed.brokers.len() < observed.brokers_wanted;
    let desired =
        if starting { eligible.size().unwrap_or(observed.brokers_wanted) } else { available };
    Some(if replicas <= desired {
        TopicStep::Wait {
            reason: Reason::WaitingForBrokers,
            message: format!(
                "the topic needs {replicas} replicas, but only {available} brokers are available"
            ),
        }
    } else {
        let scope = if topic.placement.is_some() { "its placement" } else { "the cluster" };
        stall(
            Reason::NotEnoughBrokers,
            &format!(
                "the topic needs {replicas} replicas and {scope} has {desired} brokers: lower \
                 replicas, or add brokers"
            ),
        )
    })
}

fn change(
    topic: &Topic,
    state: &TopicState,
    configs: &Configs,
    observed: &ObservedTopics,
) -> TopicStep {
    if state.internal {
        return stall(
            Reason::InternalTopic,
            "this is an internal Kafka topic: choose another topicName",
        );
    }
    let link = observed.linked.get(&topic.name);
    if let Some(step) = link.and_then(|it| linked::conflict(topic, state, configs, it)) {
        return step;
    }
    let mut managed = configs.clone();
    for name in linked::kept(topic, state, configs, link) {
        managed.remove(&name);
    }
    let current = state.count();
    if let Some(partitions) = topic.partitions.filter(|partitions| *partitions < current) {
        return stall(
            Reason::PartitionsCannotDecrease,
            &format!(
                "cannot decrease the partition count from {current} to {partitions}: \
                 set partitions: {current}, or choose another topicName"
            ),
        );
    }
    if let Some(step) = not_in_spec(topic, state, &managed) {
        return step;
    }
    let eligible = match eligible_brokers(topic, observed) {
        Ok(eligible) => eligible,
        Err(step) => return step,
    };
    let settled = partitions_after_reassignment(topic, state, observed);
    let Some(misplaced) = misplaced(topic, &settled, &eligible) else {
        return too_few_brokers(topic, &eligible, observed).unwrap_or(TopicStep::Nothing);
    };
    let next = current.saturating_add(PARTITIONS_MAX.into());
    let partitions =
        topic.partitions.map(|desired| desired.min(next)).filter(|total| *total > current);
    let placed =
        new_partition_replicas(topic, &settled, partitions, &eligible, &observed.layout.machines);
    // Without `replicas`, no later move would bring stray partitions into the tenant's pools.
    let must_place = topic.placement.is_some() && topic.replicas.is_none() && partitions.is_some();
    if must_place && placed.is_empty() {
        let message = "too few brokers are available in the tenant's node pools".to_owned();
        return TopicStep::Wait { reason: Reason::WaitingForBrokers, message };
    }
    let in_progress = observed.moves.get(&topic.name).is_some_and(|moves| !moves.is_empty());
    let mut configs = config_change(&topic.configs, &managed, in_progress || misplaced > 0);
    // A higher minimum would stop producers until the missing replicas are in sync.
    let catching_up = settled.iter().any(|p| p.replicas.iter().any(|id| !p.isr.contains(id)));
    let deferred = (catching_up || misplaced > 0) && defer_min_isr(&mut configs, state);
    if partitions.is_some() || !configs.is_empty() || misplaced > 0 {
        TopicStep::Change { partitions, placed, configs, misplaced }
    } else if deferred {
        let message = format!("{MIN_ISR} is set as soon as that many replicas are in sync");
        TopicStep::Wait { reason: Reason::MovingReplicas, message }
    } else {
        TopicStep::Nothing
    }
}

/// Blocks the takeover of a topic with configs that are missing from the spec. Reverting them as
/// drift could delete records.
fn not_in_spec(topic: &Topic, state: &TopicState, configs: &Configs) -> Option<TopicStep> {
    if topic.has_taken_over(state) {
        return None;
    }
    let mut not_in_spec: Vec<String> = extra_configs(&topic.configs, configs)
        .map(|name| format!("{name}={}", configs[name]))
        .collect();
    if not_in_spec.is_empty() {
        return None;
    }
    let more = not_in_spec.len().saturating_sub(LISTED_CONFIGS_MAX);
    not_in_spec.truncate(LISTED_CONFIGS_MAX);
    if more > 0 {
        not_in_spec.push(format!("and {more} more"));
    }
    let message = format!(
        "the existing topic has configs that are not in the spec: add them to spec.config with \
         the desired values, or delete them from the topic. Missing from the spec: {}",
        not_in_spec.join(", ")
    );
    Some(stall(Reason::ConfigsNotInSpec, &message))
}

/// Names of the topic's configs that are not in its spec.
fn extra_configs<'a>(desired: &Configs, found: &'a Configs) -> impl Iterator<Item = &'a String> {
    // Throttled replica lists belong to a reassignment and are not drift.
    found
        .keys()
        .filter(|name| !desired.contains_key(*name) && !THROTTLED_REPLICAS.contains(&&***name))
}

/// The partitions with the replicas that they will have when all moves are finished.
fn partitions_after_reassignment(
    topic: &Topic,
    state: &TopicState,
    observed: &ObservedTopics,
) -> Vec<Partition> {
    let moves = observed.moves.get(&topic.name);
    let settled = |partition: &Partition| {
        let target = moves.and_then(|moves| moves.get(&partition.index));
        let replicas = target.unwrap_or(&partition.replicas).clone();
        Partition { replicas, ..partition.clone() }
    };
    state.partitions.iter().map(settled).collect()
}

/// Counts the partitions that need a reassignment; `None` if there are too few brokers for them.
fn misplaced(topic: &Topic, settled: &[Partition], eligible: &EligibleBrokers) -> Option<usize> {
    let Some(desired) = topic.replicas else { return Some(0) };
    placement::misplaced(settled, usize::from(desired.unsigned_abs()), eligible)
}

/// Defers raising `min.insync.replicas` while any partition has a smaller ISR. Returns whether it
/// was deferred.
fn defer_min_isr(configs: &mut ConfigChange, state: &TopicState) -> bool {
    let in_sync = state.partitions.iter().map(|partition| partition.isr.len()).min().unwrap_or(0);
    let value = configs.get(MIN_ISR).and_then(Option::as_ref);
    let raised = value.and_then(|value| value.parse::<usize>().ok());
    let too_early = raised.is_some_and(|raised| raised > in_sync);
    too_early && configs.remove(MIN_ISR).is_some()
}

/// Returns the changes from `found` to `desired`.
fn config_change(desired: &Configs, found: &Configs, is_moving: bool) -> ConfigChange {
    let set = desired.iter().filter(|(name, value)| found.get(*name) != Some(value));
    let mut change: ConfigChange =
        set.map(|(name, value)| (name.clone(), Some(value.clone()))).collect();
    change.extend(extra_configs(desired, found).map(|name| (name.clone(), None)));
    // Releases up to 0.2.0 set this throttle without recording it in the journal of moves.
    for name in THROTTLED_REPLICAS.iter().filter(|name| !is_moving && !desired.contains_key(**name))
    {
        if found.get(*name).is_some_and(|value| value == ALL_REPLICAS) {
            change.insert((*name).to_owned(), None);
        }
    }
    change
}

/// Whether a step only removes the replication throttle.
#[must_use]
pub(super) fn only_throttles(step: &TopicStep) -> bool {
    only_moves(step) && matches!(step, TopicStep::Change { misplaced: 0, .. })
}

/// Whether a step only waits for a reassignment or cleans up after it.
#[must_use]
pub(super) fn only_moves(step: &TopicStep) -> bool {
    match step {
        TopicStep::Change { partitions: None, configs, .. } => {
            configs.keys().all(|name| THROTTLED_REPLICAS.contains(&&**name))
        }
        TopicStep::Wait { reason, .. } => *reason == Reason::MovingReplicas,
        _ => false,
    }
}

fn stall(reason: Reason, message: &str) -> TopicStep {
    TopicStep::Stall { reason, message: message.to_owned() }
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
    /// Topics to delete.
    pub delete: Vec<(String, Uuid)>,
}

/// Gathers steps into requests.
#[must_use]
pub(super) fn gather(steps: &BTreeMap<String, TopicStep>) -> Requests {
    let mut requests = Requests::default();
    for (name, step) in steps {
        match step {
            TopicStep::Create(topic) => requests.create.push(topic.clone()),
            TopicStep::Change { partitions, placed, configs, .. } => {
                if !placed.is_empty() {
                    requests.placed.insert(name.clone(), placed.clone());
                }
                if let Some(total) = partitions {
                    requests.partitions.insert(name.clone(), *total);
                }
                if !configs.is_empty() {
                    requests.configs.insert(name.clone(), configs.clone());
                }
            }
            TopicStep::Delete(id) => requests.delete.push((name.clone(), *id)),
            TopicStep::Nothing
            | TopicStep::Pause
            | TopicStep::Release
            | TopicStep::Wait { .. }
            | TopicStep::Stall { .. } => {}
        }
    }
    requests
}

#[cfg(test)]
pub(super) mod tests;
