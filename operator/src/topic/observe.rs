//! Reads the state of topics from Kafka.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_metadata::link::LinkedTopic;
use barnabas_metadata::machines::Machines;

use super::step::TopicStep;
use super::validate::Topic;
use crate::kafka::{Admin, Assignment, Configs, Error, Metadata, ResultsByName, TopicState};
use crate::placement::Brokers;
use crate::served::{Pools, TopicDefaults};

/// Maximum number of topics per DescribeConfigs request, to bound the response size.
const CONFIGS_MAX: usize = 500;

/// Maximum total size of a cluster's topic configs held in memory.
const CONFIG_BYTES_MAX: usize = 16 << 20;

/// The state of topics in Kafka.
#[derive(Debug, Default)]
pub(super) struct ObservedTopics {
    /// Existing topics by name.
    pub topics: ResultsByName<TopicState>,
    /// Config overrides of the existing topics.
    pub configs: ResultsByName<Configs>,
    /// The copies of cluster links, among the topics that differ from their specs.
    pub linked: BTreeMap<String, LinkedTopic>,
    /// Targets of ongoing reassignments.
    pub moves: BTreeMap<String, Assignment>,
    /// Live brokers with their racks.
    pub brokers: Brokers,
    /// The number of brokers in the `layout`, live or not.
    pub brokers_wanted: usize,
    pub layout: Layout,
}

/// The parts of a [`ClusterView`](crate::view::ClusterView) that affect replica placement.
#[derive(Clone, Debug, Default)]
pub(super) struct Layout {
    pub pools: Pools,
    /// The pools that the cluster's spec empties or removes.
    pub retiring: BTreeSet<String>,
    /// Ids of the brokers that are drained.
    pub drained: BTreeSet<i32>,
    pub machines: Machines,
    pub defaults: TopicDefaults,
}

impl ObservedTopics {
    /// Live brokers that are drained or no longer in any node pool.
    #[must_use]
    pub(super) fn leaving(&self) -> BTreeSet<i32> {
        let pools = &self.layout.pools;
        let is_in_pool = |id: &i32| pools.is_empty() || pools.values().any(|ids| ids.contains(id));
        let is_leaving = |id: &i32| !is_in_pool(id) || self.layout.drained.contains(id);
        self.brokers.keys().copied().filter(is_leaving).collect()
    }

    /// Records the configs that `step` has set. The configs of a topic that another client created
    /// in the meantime stay unknown.
    pub(super) fn set(&mut self, name: &str, step: Option<&TopicStep>) {
        match step {
            Some(TopicStep::Create(topic)) => {
                self.configs.insert(name.to_owned(), Ok(topic.configs.clone()));
            }
            Some(TopicStep::Change { configs: change, .. }) => {
                let Some(Ok(configs)) = self.configs.get_mut(name) else { return };
                for (name, value) in change {
                    match value {
                        Some(value) => configs.insert(name.clone(), value.clone()),
                        None => configs.remove(name),
                    };
                }
            }
            _ => {}
        }
    }
}

/// Reads the state of the `desired` topics.
///
/// # Errors
///
/// Fails if the cluster does not respond or the configs are too large.
pub(super) async fn observe(
    admin: &Admin,
    desired: &[&Topic],
    layout: Layout,
) -> Result<ObservedTopics, Error> {
    if desired.is_empty() {
        return Ok(ObservedTopics::default());
    }
    let names: Vec<String> = desired.iter().map(|topic| topic.name.clone()).collect();
    let Metadata { topics, brokers } = admin.metadata(&names).await?;
    let found: Vec<String> =
        topics.iter().filter(|(_, state)| state.is_ok()).map(|(name, _)| name.clone()).collect();
    let (mut configs, mut bytes) = (BTreeMap::new(), 0);
    for chunk in found.chunks(CONFIGS_MAX) {
        let results = admin.configs(chunk).await?;
        let set = results.values().flatten().flatten();
        bytes += set.map(|(name, value)| name.len() + value.len()).sum::<usize>();
        if bytes > CONFIG_BYTES_MAX {
            return Err(Error::TooLarge(CONFIG_BYTES_MAX));
        }
        configs.extend(results);
    }
    // Read after the configs, so that no copied config is taken for drift.
    let mut linked = BTreeMap::new();
    let differing = differing_from_spec(desired, &topics, &configs);
    for chunk in differing.chunks(CONFIGS_MAX) {
        linked.extend(admin.linked_topics(chunk).await?);
    }
    let moves = moves(admin, desired, &topics).await?;
    let brokers_wanted = layout.pools.values().map(BTreeSet::len).sum();
    Ok(ObservedTopics { topics, configs, linked, moves, brokers, brokers_wanted, layout })
}

/// Names of the existing topics whose configs or partition count differ from their specs.
fn differing_from_spec(
    desired: &[&Topic],
    topics: &ResultsByName<TopicState>,
    configs: &ResultsByName<Configs>,
) -> Vec<String> {
    let name = |topic: &&Topic| {
        let count = topics.get(&topic.name)?.as_ref().ok()?.count();
        let found = configs.get(&topic.name)?.as_ref().ok()?;
        (*found != topic.configs || topic.partitions.is_some_and(|it| it != count))
            .then(|| topic.name.clone())
    };
    desired.iter().filter_map(name).collect()
}

/// Reads the targets of ongoing reassignments.
///
/// # Errors
///
/// Fails if the cluster does not respond.
pub(super) async fn moves(
    admin: &Admin,
    desired: &[&Topic],
    topics: &ResultsByName<TopicState>,
) -> Result<BTreeMap<String, Assignment>, Error> {
    let mut differing: BTreeMap<String, Vec<i32>> = BTreeMap::new();
    for topic in desired {
        let (Some(replicas), Some(Ok(state))) = (topic.replicas, topics.get(&topic.name)) else {
            continue;
        };
        let replicas = usize::from(replicas.unsigned_abs());
        let differs = state.partitions.iter().filter(|partition| {
            partition.replicas.len() != replicas || partition.under_replicated()
        });
        let indexes: Vec<i32> = differs.map(|partition| partition.index).collect();
        if !indexes.is_empty() {
            differing.insert(topic.name.clone(), indexes);
        }
    }
    if differing.is_empty() {
        return Ok(BTreeMap::new());
    }
    let mut moves = admin.reassignments(Some(&differing)).await?;
    let names: Vec<String> = differing.into_keys().collect();
    add_completed(&mut moves, topics, &admin.metadata(&names).await?.topics);
    Ok(moves)
}

/// Adds the reassignments that completed between two metadata reads. In the first read they look
/// like surplus replicas, which would be reported as drift.
pub(super) fn add_completed(
    moves: &mut BTreeMap<String, Assignment>,
    before: &ResultsByName<TopicState>,
    after: &ResultsByName<TopicState>,
) {
    for (name, after) in after {
        let (Some(Ok(before)), Ok(after)) = (before.get(name), after) else { continue };
        for (old, new) in before.partitions.iter().zip(&after.partitions) {
            if new.replicas.len() < old.replicas.len() {
                let targets = moves.entry(name.clone()).or_default();
                targets.entry(new.index).or_insert_with(|| new.replicas.clone());
            }
        }
    }
}
