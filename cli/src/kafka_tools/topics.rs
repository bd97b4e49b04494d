//! `kafka-topics.sh`.

use barnabas_client::cluster::{Moves, retry};
use barnabas_wire::ErrorCode;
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
        if self.alter || self.delete {
            let command = ["topic", if self.alter { "alter" } else { "delete" }];
            let report = delegate(&cluster, &command, &self.options(), names).await?;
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
        let (options, names) = (self.options(), self.topic.as_slice());
        let create = || async {
            let report = delegate(cluster, &["topic", "create"], &options, names).await?;
            on_success(report, format!("Created topic {}.\n", names.concat()))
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

    fn options(&self) -> Vec<String> {
        let configs = self.config.iter().map(|(name, value)| format!("--set={name}={value}"));
        configs
            .chain(self.partitions.map(|count| format!("--partitions={count}")))
            .chain(self.replication_factor.map(|count| format!("--replicas={count}")))
            .collect()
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
    let list = |ids: &[i32]| ids.iter().map(i32::to_string).collect::<Vec<_>>().join(",");
    for partition in topic.partitions.iter().filter(|it| tool.shows(it, min_isr, lags(*it))) {
        let leader = partition.leader_id;
        text += &format!(
            "\tTopic: {name}\tPartition: {}\tLeader: {}\tReplicas: {}\tIsr: {}\n",
            partition.partition_index,
            if leader < 0 { "none".to_owned() } else { leader.to_string() },
            list(&partition.replica_nodes),
            list(&partition.isr_nodes),
        );
    }
    Ok(text)
}
