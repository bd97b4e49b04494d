//! Clusters that have Apache Kafka nodes: which nodes keep the features of Barnabas off, and which
//! topics keep Kafka out.

use std::fmt;

use crate::config::{Layers, SchemaValidation, TopicConfig};
use crate::image::{BrokerImage, ConfigResource, Image, ResourceConfigs, TopicImage, is_internal};
use crate::reserved::NodeSoftware;
use crate::restore::{ClusterRestore, TopicRestore};

/// Maximum nodes in an error message.
const NAMED_NODES_MAX: usize = 10;

/// The ids of nodes that Apache Kafka registered, in order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KafkaNodes {
    /// Brokers.
    pub brokers: Vec<i32>,
    /// Controllers that are voters.
    pub controllers: Vec<i32>,
}

/// A feature is off because of Apache Kafka nodes.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "cannot use {feature} while the cluster has Apache Kafka nodes ({nodes}): replace them with \
     Barnabas. If a node is gone, unregister the broker (kafka-cluster.sh unregister) or remove \
     the controller from the voters"
)]
pub struct MixedClusterError {
    feature: &'static str,
    nodes: KafkaNodes,
}

/// A topic that Apache Kafka would serve incorrectly.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the error messages document the variants")]
pub enum KafkaConflict {
    #[error(
        "Apache Kafka cannot read the tiered records of topic {0}: copy those that you need, then \
         set remote.storage.enable=false and remote.log.delete.on.disable=true"
    )]
    Tiered(String),
    #[error(
        "Apache Kafka would not validate the records of topic {0}: delete its \
         key.schema.validation and value.schema.validation"
    )]
    Validated(String),
    #[error(
        "Apache Kafka cannot read the records that the restored topic {0} may have in the bucket: \
         copy the topic, then delete it"
    )]
    Restored(String),
}

impl KafkaNodes {
    /// Whether there are none.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.brokers.is_empty() && self.controllers.is_empty()
    }

    /// Checks that a feature that only Barnabas has may be used.
    ///
    /// # Errors
    ///
    /// Fails if there is a node.
    pub fn check(self, feature: &'static str) -> Result<(), MixedClusterError> {
        if self.is_empty() { Ok(()) } else { Err(MixedClusterError { feature, nodes: self }) }
    }
}

impl fmt::Display for KafkaNodes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let brokers = self.brokers.iter().map(|id| format!("broker {id}"));
        let mut nodes = brokers.chain(self.controllers.iter().map(|id| format!("controller {id}")));
        f.write_str(&nodes.by_ref().take(NAMED_NODES_MAX).collect::<Vec<_>>().join(", "))?;
        match nodes.count() {
            0 => Ok(()),
            more => write!(f, " and {more} more"),
        }
    }
}

impl Image {
    /// The registered Kafka nodes. Controllers count only as `voters`, because they cannot be
    /// unregistered before `metadata.version` 4.4-IV2.
    #[must_use]
    pub fn kafka_nodes(&self, voters: &[i32]) -> KafkaNodes {
        let brokers = self.cluster.brokers().filter(|broker| is_kafka(broker));
        let controllers =
            self.cluster.controllers().filter(|it| it.software() == NodeSoftware::Kafka);
        let controllers = controllers.map(|it| it.registration.controller_id);
        KafkaNodes {
            brokers: brokers.map(|broker| broker.id).collect(),
            controllers: controllers.filter(|id| voters.contains(id)).collect(),
        }
    }

    /// The unfenced Kafka brokers. They block the features that need every serving broker.
    #[must_use]
    pub fn serving_kafka_nodes(&self) -> KafkaNodes {
        let brokers = self.cluster.brokers().filter(|broker| !broker.fenced && is_kafka(broker));
        KafkaNodes { brokers: brokers.map(|broker| broker.id).collect(), controllers: Vec::new() }
    }

    /// The Kafka nodes that block the features which cause a [`KafkaConflict`]. Format level 0
    /// allowed these despite stale registrations, and stays until those are removed.
    #[must_use]
    pub fn blocking_kafka_nodes(&self, voters: &[i32]) -> KafkaNodes {
        if self.format_level() == 0 { self.serving_kafka_nodes() } else { self.kafka_nodes(voters) }
    }

    /// The first topic that keeps Kafka out. If `layers` do not enable tiered storage, a tiered
    /// topic is Kafka's own and no conflict. Without `layers`, every tiered topic counts.
    #[must_use]
    pub fn kafka_conflict(&self, layers: Option<Layers<'_>>) -> Option<KafkaConflict> {
        let has_restored =
            ClusterRestore::of(self).is_some() || !TopicRestore::all(self).is_empty();
        let defaults = ResourceConfigs::new();
        let unset = Layers { broker: &defaults, default_broker: &defaults, file: &defaults };
        self.topics.iter().find_map(|topic| {
            let name: &str = &topic.name;
            let overrides = self.configs.get(&ConfigResource::topic(name));
            let overrides: &ResourceConfigs = overrides.map_or(&defaults, |configs| configs);
            // Resolving is too slow to do for every topic.
            let config = || TopicConfig::resolve(overrides, layers.unwrap_or(unset));
            if is_validated(overrides) {
                Some(KafkaConflict::Validated(name.to_owned()))
            } else if is_tiered(overrides) && (layers.is_none() || config().tiering.is_available) {
                Some(KafkaConflict::Tiered(name.to_owned()))
            } else if has_restored && depends_on_backup(topic, config) {
                Some(KafkaConflict::Restored(name.to_owned()))
            } else {
                None
            }
        })
    }
}

/// The feature of Barnabas that a change of a topic's overrides enables, if any.
#[must_use]
pub fn enabled_feature(before: &ResourceConfigs, after: &ResourceConfigs) -> Option<&'static str> {
    if is_tiered(after) && !is_tiered(before) {
        return Some("tiered storage");
    }
    (is_validated(after) && !is_validated(before)).then_some("schema validation")
}

fn is_kafka(broker: &BrokerImage) -> bool {
    broker.software() == NodeSoftware::Kafka
}

fn is_tiered(overrides: &ResourceConfigs) -> bool {
    overrides.get("remote.storage.enable").is_some_and(|it| it.trim().eq_ignore_ascii_case("true"))
}

fn is_validated(overrides: &ResourceConfigs) -> bool {
    let value = |name: &str| overrides.get(name).map_or("", |text| text.trim()).to_owned();
    SchemaValidation::resolve(value).is_some()
}

/// A restore downloads only compacted and internal topics.
fn depends_on_backup(topic: &TopicImage, config: impl FnOnce() -> TopicConfig) -> bool {
    topic.is_restoring()
        || (topic.partitions.iter().any(|(_, partition)| partition.is_restored())
            && !is_internal(&topic.name)
            && !config().cleanup_policy.compact)
}
