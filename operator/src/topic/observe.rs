//! Reads topics from Kafka. Only here, and nothing is decided here.

use std::collections::{BTreeMap, BTreeSet};

use super::step::Step;
use super::validate::Topic;
use crate::kafka::{Admin, Answers, Assignment, Configs, Error, Metadata, TopicState};
use crate::placement::Brokers;

/// Most topics whose configs are asked for in one request, which bounds its answer.
const CONFIGS_MAX: usize = 500;

/// Most bytes of configs that are kept of a cluster's topics.
const CONFIG_BYTES_MAX: usize = 16 << 20;

/// Topics as Kafka has them.
#[derive(Debug, Default)]
pub(super) struct Observed {
    /// What exists; absent is what does not.
    pub topics: Answers<TopicState>,
    /// The configs that are set on those.
    pub configs: Answers<Configs>,
    /// Where replicas are going, of partitions that do not have as many as they should.
    pub moves: BTreeMap<String, Assignment>,
    /// Brokers that serve, with their racks.
    pub brokers: Brokers,
    /// How many brokers there are to be.
    pub brokers_wanted: usize,
    /// What the cluster's spec says of where topics may be, and how they move.
    pub layout: Layout,
}

/// What of a cluster's spec concerns the places of topics.
#[derive(Clone, Debug, Default)]
pub(super) struct Layout {
    /// Ids of the brokers of each node pool that has any.
    pub pools: BTreeMap<String, BTreeSet<i32>>,
    /// Ids of the brokers that are drained.
    pub drained: BTreeSet<i32>,
    /// Whether there is a limit for replicas that move.
    pub throttled: bool,
}

impl Observed {
    /// Brokers that serve, and are in no pool of the spec any more or are drained.
    #[must_use]
    pub(super) fn leaving(&self) -> BTreeSet<i32> {
        let pools = &self.layout.pools;
        let stays = |id: &i32| pools.is_empty() || pools.values().any(|ids| ids.contains(id));
        let leaves = |id: &i32| !stays(id) || self.layout.drained.contains(id);
        self.brokers.keys().copied().filter(leaves).collect()
    }

    /// Takes the configs of a topic for those that a step has set. What is not known of one that
    /// somebody else has made meanwhile stays unknown.
    pub(super) fn set(&mut self, name: &str, step: Option<&Step>) {
        match step {
            Some(Step::Create(topic)) => {
                self.configs.insert(name.to_owned(), Ok(topic.configs.clone()));
            }
            Some(Step::Change { configs: change, .. }) => {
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

/// Reads the topics that there are to be.
///
/// # Errors
/// The cluster did not answer.
pub(super) async fn observe(
    admin: &Admin,
    wanted: &[&Topic],
    layout: Layout,
) -> Result<Observed, Error> {
    if wanted.is_empty() {
        return Ok(Observed::default());
    }
    let names: Vec<String> = wanted.iter().map(|topic| topic.name.clone()).collect();
    let Metadata { topics, brokers } = admin.metadata(&names).await?;
    let found: Vec<String> =
        topics.iter().filter(|(_, state)| state.is_ok()).map(|(name, _)| name.clone()).collect();
    let (mut configs, mut bytes) = (BTreeMap::new(), 0);
    for chunk in found.chunks(CONFIGS_MAX) {
        let answers = admin.configs(chunk).await?;
        let set = answers.values().flatten().flatten();
        bytes += set.map(|(name, value)| name.len() + value.len()).sum::<usize>();
        if bytes > CONFIG_BYTES_MAX {
            return Err(Error::TooLarge(CONFIG_BYTES_MAX));
        }
        configs.extend(answers);
    }
    let moves = moves(admin, wanted, &topics).await?;
    let brokers_wanted = layout.pools.values().map(BTreeSet::len).sum();
    Ok(Observed { topics, configs, moves, brokers, brokers_wanted, layout })
}

/// Reads where replicas are going.
///
/// # Errors
/// The cluster did not answer.
pub(super) async fn moves(
    admin: &Admin,
    wanted: &[&Topic],
    topics: &Answers<TopicState>,
) -> Result<BTreeMap<String, Assignment>, Error> {
    let mut unlike: BTreeMap<String, Vec<i32>> = BTreeMap::new();
    for topic in wanted {
        let (Some(replicas), Some(Ok(state))) = (topic.replicas, topics.get(&topic.name)) else {
            continue;
        };
        let replicas = usize::from(replicas.unsigned_abs());
        let unlike_spec = state.partitions.iter().filter(|partition| {
            partition.replicas.len() != replicas || partition.under_replicated()
        });
        let indexes: Vec<i32> = unlike_spec.map(|partition| partition.index).collect();
        if !indexes.is_empty() {
            unlike.insert(topic.name.clone(), indexes);
        }
    }
    if unlike.is_empty() {
        return Ok(BTreeMap::new());
    }
    match admin.reassignments(&unlike).await {
        // Brokers that cannot move replicas are not moving any.
        Err(Error::Unsupported(_)) => Ok(BTreeMap::new()),
        other => other,
    }
}
