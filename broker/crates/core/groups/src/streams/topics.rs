//! The topics of an application (`InternalTopicManager`): which are missing, and how many
//! partitions each internal one needs. Repartition topics carry records from one subtopology to
//! another, and changelog topics keep the state of a subtopology.

mod copartition;
mod repartition;

use std::collections::BTreeMap;

use barnabas_wire::api::create_topics::{CreatableTopic, CreatableTopicConfig};
use barnabas_wire::api::streams_group_heartbeat::{Status, Subtopology, TopicInfo};

use super::status::Code;
use crate::cluster::Cluster;
use crate::counts::Counts;
use crate::error::GroupError;
use crate::record::StreamsTopology;
use crate::topics_hash::topics_hash;

/// Lets the controller decide.
const DEFAULT_REPLICAS: i16 = -1;
/// Tasks that an application may have.
const TASKS_MAX: i64 = 100_000;
/// Topics that a status names.
const SHOWN: usize = 3;

/// The topics of an application at one time.
#[derive(Debug, Default)]
pub(crate) struct Topics {
    /// The cluster that was looked at, see [`Cluster::topics_version`].
    pub(super) version: i64,
    /// Another number when one of the topics changes.
    pub(super) hash: i64,
    /// What keeps the tasks from being assigned.
    pub(super) problem: Option<Status>,
    /// The internal topics that have to be made.
    pub(super) missing: Vec<CreatableTopic>,
    /// The tasks of each subtopology, unless source topics are missing or do not fit.
    pub(super) tasks: BTreeMap<String, SubtopologyTasks>,
    /// How many partitions each internal topic has to have.
    partitions: BTreeMap<String, i32>,
}

/// The tasks of a subtopology: one for each partition of its largest source topic.
#[derive(Clone, Copy, Debug)]
pub(super) struct SubtopologyTasks {
    pub(super) count: i32,
    /// They keep a state, of which there can be copies.
    pub(super) is_stateful: bool,
}

/// The partitions of topics: those that exist have as many as they have, the others as many as was
/// decided.
struct PartitionCounts<'a> {
    cluster: &'a dyn Cluster,
    decided: BTreeMap<&'a str, i32>,
}

/// Why the tasks of an application are not known.
enum Trouble {
    /// Its topics do not fit: somebody has to change them.
    Topics(Status),
    /// It makes no sense.
    Topology(GroupError),
}

impl From<GroupError> for Trouble {
    fn from(error: GroupError) -> Self {
        Self::Topology(error)
    }
}

impl PartitionCounts<'_> {
    fn of(&self, topic: &str) -> Option<i32> {
        let existing = self.cluster.topic_named(topic).map(|topic| topic.partitions);
        existing.or_else(|| self.decided.get(topic).copied())
    }
}

impl Topics {
    /// Looks at the topics that an application uses.
    ///
    /// # Errors
    /// STREAMS_INVALID_TOPOLOGY: no topics would do.
    pub(super) fn look(
        topology: &StreamsTopology,
        cluster: &dyn Cluster,
    ) -> Result<Self, GroupError> {
        let mut topics = Self::default();
        match topics.decide(topology, cluster) {
            Ok(()) => {}
            Err(Trouble::Topics(status)) => {
                topics = Self { problem: Some(status), ..Self::default() };
            }
            Err(Trouble::Topology(error)) => return Err(error),
        }
        topics.version = cluster.topics_version();
        let mut names = Counts::default();
        topology.subtopologies.iter().flat_map(used).for_each(|topic| names.add(topic));
        topics.hash = topics_hash(&names, cluster);
        Ok(topics)
    }

    /// Whether there are all topics, so that tasks can be assigned.
    pub(super) fn is_ready(&self) -> bool {
        self.problem.is_none()
    }

    /// How many partitions an internal topic has to have.
    pub(super) fn partitions_of(&self, topic: &TopicInfo) -> i32 {
        self.partitions.get(&topic.name).copied().unwrap_or(topic.partitions)
    }

    fn decide(&mut self, topology: &StreamsTopology, cluster: &dyn Cluster) -> Result<(), Trouble> {
        let subtopologies = &topology.subtopologies;
        check_sources(subtopologies, cluster)?;
        let mut counts = PartitionCounts { cluster, decided: BTreeMap::new() };
        counts.decided = repartition::partitions(subtopologies, &counts)?;
        copartition::enforce(subtopologies, &mut counts)?;
        for subtopology in subtopologies {
            let most = sources(subtopology).filter_map(|topic| counts.of(topic)).max();
            let most = most.filter(|most| *most > 0);
            let most = most.ok_or(GroupError::InvalidTopology("a subtopology reads no topic"))?;
            let is_stateful = !subtopology.state_changelog_topics.is_empty();
            let tasks = SubtopologyTasks { count: most, is_stateful };
            self.tasks.insert(subtopology.subtopology_id.clone(), tasks);
            for changelog in &subtopology.state_changelog_topics {
                counts.decided.insert(&changelog.name, most);
            }
        }
        if self.tasks.values().map(|tasks| i64::from(tasks.count)).sum::<i64>() > TASKS_MAX {
            return Err(GroupError::InvalidTopology("it has more than 100000 tasks").into());
        }
        self.find_missing(subtopologies, &counts)?;
        let decided = counts.decided.iter().map(|(topic, count)| ((*topic).to_owned(), *count));
        self.partitions = decided.collect();
        Ok(())
    }

    fn find_missing(
        &mut self,
        subtopologies: &[Subtopology],
        counts: &PartitionCounts<'_>,
    ) -> Result<(), Trouble> {
        let mut missing = BTreeMap::new();
        for topic in subtopologies.iter().flat_map(internal) {
            let name = topic.name.as_str();
            let expected = counts.decided.get(name).copied().unwrap_or(topic.partitions);
            match counts.cluster.topic_named(name) {
                Some(existing) if existing.partitions != expected => {
                    let found = existing.partitions;
                    let detail = format!(
                        "Existing topic {name} has different number of partitions: expected \
                         {expected}, found {found}"
                    );
                    return Err(Trouble::Topics(Code::IncorrectlyPartitionedTopics.with(detail)));
                }
                Some(_) => {}
                None => drop(missing.insert(name, creatable(topic, expected))),
            }
        }
        if !missing.is_empty() {
            let names: Vec<&str> = missing.keys().copied().collect();
            let detail = format!("Internal topics are missing: {}", shown(&names));
            self.problem = Some(Code::MissingInternalTopics.with(detail));
            self.missing = missing.into_values().collect();
        }
        Ok(())
    }
}

/// The topics that a subtopology reads.
pub(super) fn sources(subtopology: &Subtopology) -> impl Iterator<Item = &str> {
    let internal = subtopology.repartition_source_topics.iter().map(|topic| topic.name.as_str());
    subtopology.source_topics.iter().map(String::as_str).chain(internal)
}

/// The topics that a subtopology needs for itself.
fn internal(subtopology: &Subtopology) -> impl Iterator<Item = &TopicInfo> {
    subtopology.repartition_source_topics.iter().chain(&subtopology.state_changelog_topics)
}

/// The topics that a subtopology reads, or keeps its state in.
fn used(subtopology: &Subtopology) -> impl Iterator<Item = &str> {
    let changelogs = subtopology.state_changelog_topics.iter().map(|topic| topic.name.as_str());
    sources(subtopology).chain(changelogs)
}

fn check_sources(subtopologies: &[Subtopology], cluster: &dyn Cluster) -> Result<(), Trouble> {
    let sources = subtopologies.iter().flat_map(|it| &it.source_topics);
    let missing = sources.filter(|topic| cluster.topic_named(topic).is_none());
    let mut missing: Vec<&str> = missing.map(String::as_str).collect();
    missing.sort_unstable();
    missing.dedup();
    if missing.is_empty() {
        return Ok(());
    }
    let detail = format!("Source topics {} are missing.", shown(&missing));
    Err(Trouble::Topics(Code::MissingSourceTopics.with(detail)))
}

fn creatable(topic: &TopicInfo, num_partitions: i32) -> CreatableTopic {
    let configs = topic.topic_configs.iter().map(|config| CreatableTopicConfig {
        name: config.key.clone(),
        value: Some(config.value.clone()),
    });
    let replicas = topic.replication_factor;
    CreatableTopic {
        name: topic.name.clone(),
        num_partitions,
        replication_factor: if replicas == 0 { DEFAULT_REPLICAS } else { replicas },
        assignments: Vec::new(),
        configs: configs.collect(),
    }
}

/// Some of the topics, and how many more there are.
fn shown(topics: &[&str]) -> String {
    let names = topics[..topics.len().min(SHOWN)].join(", ");
    match topics.len().saturating_sub(SHOWN) {
        0 => names,
        more => format!("{names} and {more} additional topics"),
    }
}
