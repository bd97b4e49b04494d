//! Resolves an application's topics (`InternalTopicManager`): finds missing topics and derives the
//! partition counts of repartition and changelog topics.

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

/// Selects the controller's default replication factor.
const DEFAULT_REPLICAS: i16 = -1;
/// Maximum number of tasks per application.
const TASKS_MAX: i64 = 100_000;
/// Maximum number of topics listed in a status message.
const LISTED_MAX: usize = 3;

/// An application's topics, resolved against one metadata snapshot.
#[derive(Debug, Default)]
pub(crate) struct Topics {
    /// The snapshot's [`Cluster::topics_version`].
    pub(super) version: i64,
    /// The hash of the topics' metadata.
    pub(super) hash: i64,
    /// The problem that prevents task assignment, if any.
    pub(super) problem: Option<Status>,
    /// The internal topics to create.
    pub(super) missing: Vec<CreatableTopic>,
    /// The tasks of each subtopology. Empty if source topics are missing or incorrectly
    /// partitioned.
    pub(super) tasks: BTreeMap<String, SubtopologyTasks>,
    /// The required partition count of each internal topic.
    partitions: BTreeMap<String, i32>,
}

/// The tasks of a subtopology: one for each partition of its largest source topic.
#[derive(Clone, Copy, Debug)]
pub(super) struct SubtopologyTasks {
    pub(super) count: i32,
    /// Whether the tasks have state stores and so can have standbys.
    pub(super) is_stateful: bool,
}

/// Partition counts: actual for existing topics, derived for the rest.
struct PartitionCounts<'a> {
    cluster: &'a dyn Cluster,
    derived: BTreeMap<&'a str, i32>,
}

/// The reason that an application's tasks cannot be determined.
enum ResolveError {
    /// Topics are missing or incorrectly partitioned, which the user must fix.
    Topics(Status),
    /// The topology is invalid.
    Topology(GroupError),
}

impl From<GroupError> for ResolveError {
    fn from(error: GroupError) -> Self {
        Self::Topology(error)
    }
}

impl PartitionCounts<'_> {
    fn get(&self, topic: &str) -> Option<i32> {
        let existing = self.cluster.topic_by_name(topic).map(|topic| topic.partitions);
        existing.or_else(|| self.derived.get(topic).copied())
    }
}

impl Topics {
    /// Resolves the topics of `topology`.
    ///
    /// # Errors
    ///
    /// Fails with STREAMS_INVALID_TOPOLOGY if no set of topics could satisfy the topology.
    pub(super) fn resolve(
        topology: &StreamsTopology,
        cluster: &dyn Cluster,
    ) -> Result<Self, GroupError> {
        let mut topics = Self::default();
        match topics.derive_tasks(topology, cluster) {
            Ok(()) => {}
            Err(ResolveError::Topics(status)) => {
                topics = Self { problem: Some(status), ..Self::default() };
            }
            Err(ResolveError::Topology(error)) => return Err(error),
        }
        topics.version = cluster.topics_version();
        let mut names = Counts::default();
        topology.subtopologies.iter().flat_map(required_topics).for_each(|topic| names.add(topic));
        topics.hash = topics_hash(&names, cluster);
        Ok(topics)
    }

    /// Whether all required topics exist, so that tasks can be assigned.
    pub(super) fn is_ready(&self) -> bool {
        self.problem.is_none()
    }

    /// The required partition count of an internal topic.
    pub(super) fn partitions_of(&self, topic: &TopicInfo) -> i32 {
        self.partitions.get(&topic.name).copied().unwrap_or(topic.partitions)
    }

    fn derive_tasks(
        &mut self,
        topology: &StreamsTopology,
        cluster: &dyn Cluster,
    ) -> Result<(), ResolveError> {
        let subtopologies = &topology.subtopologies;
        check_sources(subtopologies, cluster)?;
        let mut counts = PartitionCounts { cluster, derived: BTreeMap::new() };
        counts.derived = repartition::partitions(subtopologies, &counts)?;
        copartition::enforce(subtopologies, &mut counts)?;
        for subtopology in subtopologies {
            let max = sources(subtopology).filter_map(|topic| counts.get(topic)).max();
            let max = max.filter(|max| *max > 0);
            let max = max.ok_or(GroupError::InvalidTopology("a subtopology reads no topic"))?;
            let is_stateful = !subtopology.state_changelog_topics.is_empty();
            let tasks = SubtopologyTasks { count: max, is_stateful };
            self.tasks.insert(subtopology.subtopology_id.clone(), tasks);
            for changelog in &subtopology.state_changelog_topics {
                counts.derived.insert(&changelog.name, max);
            }
        }
        if self.tasks.values().map(|tasks| i64::from(tasks.count)).sum::<i64>() > TASKS_MAX {
            return Err(GroupError::InvalidTopology("more than 100000 tasks").into());
        }
        self.find_missing(subtopologies, &counts)?;
        let decided = counts.derived.iter().map(|(topic, count)| ((*topic).to_owned(), *count));
        self.partitions = decided.collect();
        Ok(())
    }

    fn find_missing(
        &mut self,
        subtopologies: &[Subtopology],
        counts: &PartitionCounts<'_>,
    ) -> Result<(), ResolveError> {
        let mut missing = BTreeMap::new();
        for topic in subtopologies.iter().flat_map(internal) {
            let name = topic.name.as_str();
            let expected = counts.derived.get(name).copied().unwrap_or(topic.partitions);
            match counts.cluster.topic_by_name(name) {
                Some(existing) if existing.partitions != expected => {
                    let found = existing.partitions;
                    let detail = format!(
                        "Existing topic {name} has different number of partitions: expected \
                         {expected}, found {found}"
                    );
                    return Err(ResolveError::Topics(
                        Code::IncorrectlyPartitionedTopics.with_detail(detail),
                    ));
                }
                Some(_) => {}
                None => drop(missing.insert(name, creatable(topic, expected))),
            }
        }
        if !missing.is_empty() {
            let names: Vec<&str> = missing.keys().copied().collect();
            let detail = format!("Internal topics are missing: {}", summarize(&names));
            self.problem = Some(Code::MissingInternalTopics.with_detail(detail));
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

/// The repartition source and changelog topics of a subtopology.
fn internal(subtopology: &Subtopology) -> impl Iterator<Item = &TopicInfo> {
    subtopology.repartition_source_topics.iter().chain(&subtopology.state_changelog_topics)
}

/// The source and changelog topics of a subtopology.
fn required_topics(subtopology: &Subtopology) -> impl Iterator<Item = &str> {
    let changelogs = subtopology.state_changelog_topics.iter().map(|topic| topic.name.as_str());
    sources(subtopology).chain(changelogs)
}

fn check_sources(subtopologies: &[Subtopology], cluster: &dyn Cluster) -> Result<(), ResolveError> {
    let sources = subtopologies.iter().flat_map(|it| &it.source_topics);
    let missing = sources.filter(|topic| cluster.topic_by_name(topic).is_none());
    let mut missing: Vec<&str> = missing.map(String::as_str).collect();
    missing.sort_unstable();
    missing.dedup();
    if missing.is_empty() {
        return Ok(());
    }
    let detail = format!("Source topics {} are missing.", summarize(&missing));
    Err(ResolveError::Topics(Code::MissingSourceTopics.with_detail(detail)))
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
        ..CreatableTopic::default()
    }
}

/// Formats the first few topics and the number omitted.
fn summarize(topics: &[&str]) -> String {
    let names = topics[..topics.len().min(LISTED_MAX)].join(", ");
    match topics.len().saturating_sub(LISTED_MAX) {
        0 => names,
        more => format!("{names} and {more} additional topics"),
    }
}
