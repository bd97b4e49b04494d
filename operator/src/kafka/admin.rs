//! Topic operations. Each call sends one request for all topics and returns a result per topic.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_client::PeerAddress;
use barnabas_client::cluster::{
    AdminRequest, Client, ConfigQuery, Outcomes, config_operation, creatable_topic,
    metadata_request,
};
use barnabas_metadata::config::ConfigSource;
use barnabas_metadata::image::ConfigResourceType;
use barnabas_wire::api::create_partitions::{CreatePartitionsAssignment, CreatePartitionsTopic};
use barnabas_wire::api::create_topics::{CreatableReplicaAssignment, CreatableTopic};
use barnabas_wire::api::incremental_alter_configs::AlterableConfig;
use barnabas_wire::api::metadata::MetadataResponseTopic;
use barnabas_wire::{ErrorCode, Request, Uuid};
use tokio::time::Instant;

use super::config::client_config;
use super::partition::partitions_of;
use super::transport::BrokerDialer;
use super::transport::ClusterDialer;
use super::{ApiError, Error, Partition, Transport};
use crate::poison::Unpoisoned;

/// The broker-side timeout of requests that change the cluster.
const OPERATION_TIMEOUT: Duration = Duration::from_secs(15);

/// The destination of requests for the connected broker, which a bootstrap-only client ignores.
pub(super) static CONNECTED_BROKER: PeerAddress =
    PeerAddress { id: -1, host: String::new(), port: 0 };

/// A result for each resource, by name.
pub(crate) type ResultsByName<T> = BTreeMap<String, Result<T, ApiError>>;
/// The config overrides of a topic or a group.
pub(crate) type Configs = BTreeMap<String, String>;

/// The observed state of a topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TopicState {
    /// Distinguishes a recreated topic from an earlier one with the same name.
    pub id: Uuid,
    /// Sorted by index.
    pub partitions: Vec<Partition>,
    /// Whether this is an internal Kafka topic.
    pub internal: bool,
}

impl TopicState {
    /// The partition count.
    #[must_use]
    pub(crate) fn count(&self) -> i32 {
        i32::try_from(self.partitions.len()).unwrap_or(i32::MAX)
    }

    /// The replication factor of the first partition.
    #[must_use]
    pub(crate) fn replicas(&self) -> i32 {
        let first = self.partitions.first().map_or(0, |first| first.replicas.len());
        i32::try_from(first).unwrap_or(i32::MAX)
    }

    /// The number of matching partitions.
    pub(crate) fn count_of(&self, matches: impl Fn(&Partition) -> bool) -> i32 {
        let found = self.partitions.iter().filter(|partition| matches(partition)).count();
        i32::try_from(found).unwrap_or(i32::MAX)
    }
}

/// One broker's view of topics and brokers.
#[derive(Clone, Debug, Default)]
pub(crate) struct Metadata {
    /// The requested topics. Unknown topics are omitted.
    pub topics: ResultsByName<TopicState>,
    /// The rack of each live broker.
    pub brokers: BTreeMap<i32, Option<String>>,
}

/// A topic to create.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NewTopic {
    pub name: String,
    /// The partition count, or -1 for the cluster default.
    pub partitions: i32,
    /// The replication factor, or -1 for the cluster default.
    pub replicas: i16,
    pub configs: Configs,
    /// Replicas by partition index. If empty, the controller assigns them.
    pub assignment: Vec<Vec<i32>>,
}

/// Configs to set (`Some`) or to leave to their defaults (`None`).
pub(crate) type ConfigChange = BTreeMap<String, Option<String>>;

/// An admin client for one cluster. Requests are serialized on one connection, which is opened on
/// demand.
#[derive(Debug)]
pub(crate) struct Admin {
    pub(super) client: Client,
    dialer: Arc<dyn BrokerDialer>,
    /// The start of the current series of failed observations.
    failing_since: Mutex<Option<Instant>>,
    /// Removed controllers that are known to have no registration. Brokers cannot list these.
    pub(super) unregistered: Mutex<BTreeSet<i32>>,
}

impl Admin {
    /// Creates a client for `bootstrap` (`host:port`). Each connection uses the current
    /// `transport`.
    pub(crate) fn new(bootstrap: impl Into<String>, transport: Transport) -> Self {
        Self::with_dialer(&bootstrap.into(), Arc::new(ClusterDialer::new(transport)))
    }

    pub(crate) fn with_dialer(bootstrap: &str, dialer: Arc<dyn BrokerDialer>) -> Self {
        let client = Client::new(dialer.clone(), client_config(bootstrap))
            .with_operation_timeout_ms(operation_timeout_ms());
        Self { client, dialer, failing_since: Mutex::default(), unregistered: Mutex::default() }
    }

    /// Creates a client with the same TLS settings that talks only to the broker at `address`.
    pub(crate) fn for_broker(&self, address: SocketAddr) -> Self {
        Self::with_dialer(&address.to_string(), self.dialer.fork())
    }

    /// Records whether an observation of the cluster, which may span several requests, succeeded.
    pub(crate) fn record_observation(&self, succeeded: bool) {
        let mut since = self.failing_since.lock().unpoisoned();
        *since = if succeeded { None } else { since.or_else(|| Some(Instant::now())) };
    }

    /// The time for which observations have been failing.
    pub(crate) fn unresponsive_for(&self) -> Duration {
        let since = self.failing_since.lock().unpoisoned();
        since.map_or(Duration::ZERO, |since| since.elapsed())
    }

    /// Switches to another broker, because the current one may have stale metadata.
    pub(crate) async fn switch_broker(&self) {
        self.dialer.rotate();
        self.client.rebootstrap().await;
    }

    /// Returns the named topics and the live brokers.
    pub(crate) async fn metadata(&self, names: &[String]) -> Result<Metadata, Error> {
        let request = metadata_request(Some(names));
        let response = self.send(request).await?;
        let brokers = response.brokers.into_iter().map(|broker| (broker.node_id, broker.rack));
        let topics = response.topics.into_iter().filter_map(topic_state);
        Ok(Metadata { topics: only_requested(names, topics).collect(), brokers: brokers.collect() })
    }

    /// Returns all topics.
    pub(crate) async fn topics(&self) -> Result<ResultsByName<TopicState>, Error> {
        let request = metadata_request(None);
        let response = self.send(request).await?;
        Ok(response.topics.into_iter().filter_map(topic_state).collect())
    }

    /// Returns the config overrides of the named topics.
    pub(crate) async fn configs(&self, names: &[String]) -> Result<ResultsByName<Configs>, Error> {
        self.configs_of(ConfigResourceType::Topic, ConfigSource::Topic, names).await
    }

    /// Returns the configs of the named resources whose `ConfigSource` is `source`.
    pub(super) async fn configs_of(
        &self,
        resource_type: ConfigResourceType,
        source: ConfigSource,
        names: &[String],
    ) -> Result<ResultsByName<Configs>, Error> {
        let described =
            self.client.describe_configs(ConfigQuery::new(resource_type, names)).await?;
        let results = described.into_iter().map(|(name, result)| {
            let configs = result.map_err(ApiError::from).map(|all| {
                let set = all.into_iter().filter(|it| it.config_source == source.wire_value());
                set.map(|it| (it.name, it.value.unwrap_or_default())).collect()
            });
            (name, configs)
        });
        Ok(only_requested(names, results).collect())
    }

    /// Creates topics and returns their IDs.
    pub(crate) async fn create_topics(
        &self,
        topics: &[NewTopic],
    ) -> Result<ResultsByName<Uuid>, Error> {
        let topics = topics.iter().map(creatable).collect();
        let created = self.client.create_topics(topics, false).await?.into_iter();
        Ok(by_name(created.map(|(name, result)| (name, result.map(|it| it.id))).collect()))
    }

    /// Deletes topics by ID, so that a recreated topic with the same name is kept.
    pub(crate) async fn delete_topics(
        &self,
        topics: &[(String, Uuid)],
    ) -> Result<ResultsByName<()>, Error> {
        let names = topics.iter().map(|(name, id)| (*id, name.clone())).collect();
        Ok(by_name(self.client.delete_topics_by_id(&names).await?))
    }

    /// Increases partition counts to `totals`. `placed` has explicit replicas for the new
    /// partitions of some topics. The controller assigns the others.
    pub(crate) async fn create_partitions(
        &self,
        totals: &BTreeMap<String, i32>,
        placed: &BTreeMap<String, Vec<Vec<i32>>>,
    ) -> Result<ResultsByName<()>, Error> {
        let topic = |(name, count): (&String, &i32)| CreatePartitionsTopic {
            name: name.clone(),
            count: *count,
            assignments: placed
                .get(name)
                .map(|all| all.iter().map(|replicas| assigned(replicas)).collect()),
        };
        let topics = totals.iter().map(topic).collect();
        Ok(by_name(self.client.create_partitions(topics, false).await?))
    }

    /// Alters topic configs incrementally.
    pub(crate) async fn alter_configs(
        &self,
        changes: &BTreeMap<String, ConfigChange>,
    ) -> Result<ResultsByName<()>, Error> {
        self.alter_configs_of(ConfigResourceType::Topic.value(), changes).await
    }

    /// Alters configs of `resource_type` incrementally.
    pub(super) async fn alter_configs_of(
        &self,
        resource_type: i8,
        changes: &BTreeMap<String, ConfigChange>,
    ) -> Result<ResultsByName<()>, Error> {
        let changes = changes.iter().map(|(name, it)| (name.clone(), operations(it))).collect();
        Ok(by_name(self.client.alter_configs(resource_type, changes, false).await?))
    }

    /// Sends a request that concerns only the connected broker. See [`Self::for_broker`].
    pub(super) async fn send_direct<R: Request + Send + 'static>(
        &self,
        request: R,
    ) -> Result<R::Response, Error> {
        Ok(Box::pin(self.client.send(&CONNECTED_BROKER, request)).await?)
    }

    pub(super) async fn send<R: AdminRequest>(&self, request: R) -> Result<R::Response, Error> {
        Ok(Box::pin(self.client.admin(request)).await?)
    }
}

pub(super) fn by_name<T>(outcomes: Outcomes<T>) -> ResultsByName<T> {
    outcomes.into_iter().map(|(name, result)| (name, result.map_err(ApiError::from))).collect()
}

/// Merges the results that have the same name, keeping the first rejection.
pub(super) fn first_rejections(
    results: impl Iterator<Item = (String, Result<(), ApiError>)>,
) -> ResultsByName<()> {
    let mut merged = ResultsByName::new();
    for (name, result) in results {
        let outcome = merged.entry(name).or_insert(Ok(()));
        if outcome.is_ok() {
            *outcome = result;
        }
    }
    merged
}

/// Drops results for resources that were not requested.
pub(super) fn only_requested<T>(
    requested: &[String],
    results: impl Iterator<Item = (String, T)>,
) -> impl Iterator<Item = (String, T)> {
    let requested: BTreeSet<&String> = requested.iter().collect();
    results.filter(move |(name, _)| requested.contains(name))
}

fn topic_state(topic: MetadataResponseTopic) -> Option<(String, Result<TopicState, ApiError>)> {
    let name = topic.name?;
    match topic.error_code {
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => return None,
        // Leaderless partitions cause a topic-level error, but the topic is still described.
        ErrorCode::NONE | ErrorCode::LEADER_NOT_AVAILABLE => {}
        code => return Some((name, Err(ApiError { code, message: String::new() }))),
    }
    let (id, internal) = (topic.topic_id, topic.is_internal);
    let mut partitions = partitions_of(&name, topic.partitions);
    partitions.sort_by_key(|partition| partition.index);
    Some((name, Ok(TopicState { id, partitions, internal })))
}

fn creatable(topic: &NewTopic) -> CreatableTopic {
    let replicas = |(partition_index, replicas): (i32, &Vec<i32>)| CreatableReplicaAssignment {
        partition_index,
        broker_ids: replicas.clone(),
    };
    // An explicit assignment implies both counts.
    let (partitions, factor) =
        if topic.assignment.is_empty() { (topic.partitions, topic.replicas) } else { (-1, -1) };
    CreatableTopic {
        assignments: (0..).zip(&topic.assignment).map(replicas).collect(),
        ..creatable_topic(&topic.name, partitions, factor, &topic.configs)
    }
}

fn assigned(replicas: &[i32]) -> CreatePartitionsAssignment {
    CreatePartitionsAssignment { broker_ids: replicas.to_vec() }
}

pub(super) fn operations(change: &ConfigChange) -> Vec<AlterableConfig> {
    change.iter().map(|(name, value)| config_operation(name, value.as_deref())).collect()
}

pub(super) fn operation_timeout_ms() -> i32 {
    i32::try_from(OPERATION_TIMEOUT.as_millis()).unwrap_or(i32::MAX)
}
