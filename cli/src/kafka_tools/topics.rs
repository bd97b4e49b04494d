//! `kafka-topics.sh`.

use std::collections::BTreeMap;

use barnabas_client::cluster::{Moves, creatable_topic, retry};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::DescribeTopicPartitionsRequest;
use barnabas_wire::api::create_partitions::{CreatePartitionsAssignment, CreatePartitionsTopic};
use barnabas_wire::api::create_topics::CreatableReplicaAssignment;
use barnabas_wire::api::describe_topic_partitions::{RequestCursor, TopicRequest};
use barnabas_wire::api::metadata::{MetadataResponsePartition, MetadataResponseTopic};
use clap::{ArgGroup, Args};

use super::session::{Connection, delegate, on_success};
use crate::cluster::{Cluster, Resource, ResourceKind};
use crate::error::{Error, Result};
use crate::input::assignment;
use crate::output::Report;
use crate::text::printable;

/// `ConfigSource.DEFAULT_CONFIG`.
const DEFAULT_CONFIG: i8 = 5;
const NOT_DESCRIBE: [&str; 4] = ["list", "create", "alter", "delete"];
const NOT_CREATE: [&str; 4] = ["list", "describe", "alter", "delete"];

/// The replicas of one partition. With an alias, clap takes the list as one value.
type BrokerIds = Vec<i32>;

#[derive(Debug, Args)]
#[command(group(ArgGroup::new("action").required(true)))]
#[command(group(ArgGroup::new("filter").multiple(true).conflicts_with_all(NOT_DESCRIBE)))]
pub(super) struct Topics {
    #[command(flatten)]
    connection: Connection,
    /// List topics.
    #[arg(long, group = "action")]
    list: bool,
    /// Create a topic.
    #[arg(long, group = "action", requires = "topic")]
    create: bool,
    /// Show partitions and non-default configs.
    #[arg(long, group = "action")]
    describe: bool,
    /// Add partitions to a topic.
    #[arg(long, group = "action", requires_all = ["topic", "partitions"])]
    alter: bool,
    /// Delete a topic.
    #[arg(long, group = "action", requires = "topic")]
    delete: bool,
    /// Topic name.
    #[arg(long, value_parser = topic_name)]
    topic: Option<String>,
    /// Number of partitions.
    #[arg(long, conflicts_with_all = ["list", "describe", "delete"])]
    partitions: Option<i32>,
    /// Replication factor of the new topic.
    #[arg(long, conflicts_with_all = NOT_CREATE)]
    replication_factor: Option<i16>,
    /// Brokers of each partition, such as 1:2,2:3 for two partitions. With --alter, the entries of
    /// existing partitions are ignored.
    #[arg(long, value_name = "IDS", value_delimiter = ',', value_parser = broker_ids)]
    #[arg(conflicts_with_all = ["list", "describe", "delete", "replication_factor"])]
    replica_assignment: Vec<BrokerIds>,
    /// Config of the new topic (repeatable).
    #[arg(long, value_name = "NAME=VALUE", value_parser = assignment::parse)]
    #[arg(conflicts_with_all = NOT_CREATE)]
    config: Vec<(String, String)>,
    /// Succeed if the topic already exists.
    #[arg(long, conflicts_with_all = NOT_CREATE)]
    if_not_exists: bool,
    /// Succeed if the topic does not exist.
    #[arg(long, conflicts_with = "create")]
    if_exists: bool,
    /// Omit internal topics.
    #[arg(long)]
    exclude_internal: bool,
    /// Describe only partitions with an out-of-sync replica.
    #[arg(long, group = "filter")]
    under_replicated_partitions: bool,
    /// Describe only partitions without a leader.
    #[arg(long, group = "filter")]
    unavailable_partitions: bool,
    /// Describe only partitions with fewer in-sync replicas than min.insync.replicas.
    #[arg(long, group = "filter")]
    under_min_isr_partitions: bool,
    /// Describe only partitions with exactly min.insync.replicas in-sync replicas.
    #[arg(long, group = "filter")]
    at_min_isr_partitions: bool,
}

impl Topics {
    pub(super) async fn run(&self) -> Result<Report> {
        let cluster = self.connection.connect().await?;
        if self.create {
            return self.create_topic(&cluster).await;
        }
        let names = self.topic.as_slice();
        let metadata = cluster.metadata(self.topic.is_some().then_some(names)).await?;
        if let Some(Err(error)) = self.topic.as_ref().map(|name| metadata.topic(name)) {
            let is_expected = error.is_not_found() && (self.if_exists || self.list);
            return if is_expected { Ok(Report::default()) } else { Err(error.into()) };
        }
        if self.alter && !self.replica_assignment.is_empty() {
            let name = names.concat();
            let new = self.replica_assignment.iter().skip(metadata.topic(&name)?.partitions.len());
            let new = new.map(|ids| CreatePartitionsAssignment { broker_ids: ids.clone() });
            let count = self.partitions.unwrap_or_default();
            let topic = CreatePartitionsTopic { name, count, assignments: Some(new.collect()) };
            for (_, result) in cluster.create_partitions(vec![topic], false).await? {
                result?;
            }
            return Ok(Report::default());
        }
        if self.alter || self.delete {
            let options = Vec::from_iter(self.partitions.map(|it| format!("--partitions={it}")));
            let command = ["topic", if self.alter { "alter" } else { "delete" }];
            let report = delegate(&cluster, &command, &options, names).await?;
            return on_success(report, String::new());
        }
        let (mut text, mut moves) = (String::new(), Moves::default());
        if self.under_replicated_partitions {
            moves = cluster.moves(&metadata).await;
        }
        let topics = metadata.topics.iter();
        for (name, topic) in topics.filter(|(_, it)| !(it.is_internal && self.exclude_internal)) {
            text += &if self.describe {
                description(self, &cluster, &moves, name, topic).await?
            } else {
                printable(name) + "\n"
            };
        }
        Ok(Report::default().with_text(text))
    }

    async fn create_topic(&self, cluster: &Cluster) -> Result<Report> {
        let names = self.topic.as_slice();
        let configs = self.config.iter().map(|(name, value)| (name, value));
        let (partitions, factor) = (self.partitions, self.replication_factor);
        let mut topic = creatable_topic(
            &names.concat(),
            partitions.unwrap_or(-1),
            factor.unwrap_or(-1),
            configs,
        );
        for (partition_index, broker_ids) in (0..).zip(self.replica_assignment.clone()) {
            topic.assignments.push(CreatableReplicaAssignment { partition_index, broker_ids });
        }
        let create = || async {
            for (_, result) in cluster.create_topics(vec![topic.clone()], false).await? {
                result?;
            }
            // Creation has succeeded even if this wait times out.
            let _ = cluster.await_topics(names).await;
            Ok(Report::default().with_text(format!("Created topic {}.\n", topic.name)))
        };
        // Without a JVM's startup delay, this may run before all brokers have registered.
        match retry(|error| has_code(error, ErrorCode::INVALID_REPLICATION_FACTOR), create).await {
            Err(it) if self.if_not_exists && has_code(&it, ErrorCode::TOPIC_ALREADY_EXISTS) => {
                Ok(Report::default())
            }
            outcome => outcome,
        }
    }

    fn has_filter(&self) -> bool {
        self.under_replicated_partitions
            || self.unavailable_partitions
            || self.under_min_isr_partitions
            || self.at_min_isr_partitions
    }

    fn shows(&self, partition: &MetadataResponsePartition, min_isr: usize, lags: bool) -> bool {
        let (in_sync, is_offline) = (partition.isr_nodes.len(), partition.leader_id < 0);
        !self.has_filter()
            || (self.under_replicated_partitions && lags)
            || (self.unavailable_partitions && is_offline)
            || (self.under_min_isr_partitions && (is_offline || in_sync < min_isr))
            || (self.at_min_isr_partitions && in_sync == min_isr)
    }
}

fn has_code(error: &Error, code: ErrorCode) -> bool {
    matches!(error, Error::Rejected(rejection) if rejection.code == code)
}

pub(super) fn topic_name(text: &str) -> std::result::Result<String, &'static str> {
    let is_name = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte));
    is_name
        .then(|| text.to_owned())
        .ok_or("expected one topic name; lists and regular expressions are not supported")
}

fn broker_ids(text: &str) -> std::result::Result<BrokerIds, &'static str> {
    text.split(':').map(|id| id.trim().parse().or(Err("expected IDs such as 1:2,2:3"))).collect()
}

fn list(ids: &[i32]) -> String {
    ids.iter().map(i32::to_string).collect::<Vec<_>>().join(",")
}

/// Returns the columns of each partition that Metadata responses lack (KIP-966).
async fn eligible_leaders(cluster: &Cluster, name: &str) -> Result<BTreeMap<i32, String>> {
    let (mut columns, mut request) = (BTreeMap::new(), DescribeTopicPartitionsRequest::default());
    request.topics.push(TopicRequest { name: name.to_owned() });
    let broker = cluster.controller().await?;
    loop {
        let response = cluster.send(&broker, request.clone()).await?;
        let known = columns.len();
        for it in response.topics.into_iter().flat_map(|topic| topic.partitions) {
            let [elr, last] = [it.eligible_leader_replicas, it.last_known_elr]
                .map(|ids| ids.map_or_else(|| "N/A".to_owned(), |ids| list(&ids)));
            columns.insert(it.partition_index, format!("\tElr: {elr}\tLastKnownElr: {last}"));
        }
        let next = response.next_cursor.filter(|_| columns.len() > known);
        let Some(next) = next else { return Ok(columns) };
        let (topic_name, partition_index) = (next.topic_name, next.partition_index);
        request.cursor = Some(RequestCursor { topic_name, partition_index });
    }
}

async fn description(
    tool: &Topics,
    cluster: &Cluster,
    moves: &Moves,
    name: &str,
    topic: &MetadataResponseTopic,
) -> Result<String> {
    let resource = Resource { kind: ResourceKind::Topic, name: name.to_owned() };
    let configs = cluster.configs(&resource).await?;
    let min_isr = configs.iter().find(|it| it.name == "min.insync.replicas");
    let min_isr = min_isr.and_then(|it| it.value.as_ref()?.parse::<usize>().ok()).unwrap_or(1);
    let configs: Vec<String> = configs
        .into_iter()
        .filter(|config| config.config_source != DEFAULT_CONFIG)
        .map(|config| format!("{}={}", config.name, config.value.unwrap_or_default()))
        .collect();
    let eligible = eligible_leaders(cluster, name).await?;
    let lags = |partition| moves.is_under_replicated(name, partition);
    let name = printable(name);
    let mut text = format!(
        "Topic: {name}\tTopicId: {}\tPartitionCount: {}\tReplicationFactor: {}\tConfigs: {}\n",
        topic.topic_id,
        topic.partitions.len(),
        topic.partitions.first().map_or(0, |first| first.replica_nodes.len()),
        printable(&configs.join(",")),
    );
    if tool.has_filter() {
        text.clear();
    }
    for partition in topic.partitions.iter().filter(|it| tool.shows(it, min_isr, lags(*it))) {
        let leader = partition.leader_id;
        text += &format!(
            "\tTopic: {name}\tPartition: {}\tLeader: {}\tReplicas: {}\tIsr: {}{}\n",
            partition.partition_index,
            if leader < 0 { "none".to_owned() } else { leader.to_string() },
            list(&partition.replica_nodes),
            list(&partition.isr_nodes),
            eligible.get(&partition.partition_index).map_or("", String::as_str),
        );
    }
    Ok(text)
}
