//! `barnabas topic`.

mod copy;
mod manifest;
mod trim;

use std::collections::BTreeMap;

use barnabas_wire::api::create_partitions::CreatePartitionsTopic;
use barnabas_wire::api::create_topics::{CreatableTopic, CreatableTopicConfig};
use barnabas_wire::api::metadata::MetadataResponseTopic;
use barnabas_wire::api::{CreatePartitionsRequest, CreateTopicsRequest, DeleteTopicsRequest};
use clap::{Args, Subcommand};
use serde_json::json;

use self::copy::CopyTopic;
use self::trim::Trim;
use crate::assignment;
use crate::changes::Changes;
use crate::cluster::{
    CHANGE_MS, Change, Cluster, EARLIEST, Isolation, LATEST, Metadata, Partition, Resource,
    ResourceKind,
};
use crate::error::{Error, Rejection, Result};
use crate::output::{Report, Table};

/// `ConfigSource.DYNAMIC_TOPIC_CONFIG`: set on the topic itself.
const SET_ON_TOPIC: i8 = 1;

#[derive(Debug, Subcommand)]
pub(crate) enum TopicCommand {
    /// Lists the topics.
    List {
        /// Kafka's own topics, too.
        #[arg(long)]
        internal: bool,
    },
    /// Shows partitions, replicas, offsets, and the configs that are set.
    Describe {
        /// The topics.
        #[arg(value_name = "TOPIC", required = true)]
        topics: Vec<String>,
    },
    /// Creates topics.
    Create(Create),
    /// Deletes topics with all their records.
    Delete {
        /// The topics.
        #[arg(value_name = "TOPIC", required = true)]
        topics: Vec<String>,
        /// Kafka's own topics, too: with them go the offsets of groups, or open transactions.
        #[arg(long)]
        internal: bool,
        /// Only say what would be deleted.
        #[arg(long)]
        dry_run: bool,
    },
    /// Adds partitions, and changes configs.
    Alter(Alter),
    /// Deletes the oldest records of a topic.
    Trim(Trim),
    /// Copies the records that a topic has now into another one.
    ///
    /// Keys, headers, timestamps and partitions stay; offsets do not. Records of transactions that
    /// are open or were aborted are left out. When this is interrupted, TO keeps what was copied
    /// until then, and starting again does not go on from there: delete TO first.
    Copy(CopyTopic),
}

#[derive(Debug, Args)]
pub(crate) struct Create {
    /// The topics.
    #[arg(value_name = "TOPIC", required = true)]
    topics: Vec<String>,
    /// How many partitions; the brokers have a default.
    #[arg(short, long, default_value_t = -1, hide_default_value = true)]
    partitions: i32,
    /// How many replicas of each partition; the brokers have a default.
    #[arg(short, long, default_value_t = -1, hide_default_value = true)]
    replicas: i16,
    /// Sets a config, as retention.ms=3600000; can be repeated.
    #[arg(long, value_name = "NAME=VALUE", value_parser = assignment::parse)]
    set: Vec<(String, String)>,
    /// Only ask whether they can be created.
    #[arg(long)]
    dry_run: bool,
    /// Creates nothing, but prints KafkaTopics to apply with kubectl. -c names the KafkaCluster.
    #[arg(long, conflicts_with = "dry_run")]
    pub yaml: bool,
}

impl Create {
    /// One topic, with the defaults of the brokers if the number is negative.
    pub(crate) fn one(topic: String, partitions: i32) -> Self {
        let (topics, set) = (vec![topic], Vec::new());
        Self { topics, partitions, replicas: -1, set, dry_run: false, yaml: false }
    }
}

#[derive(Debug, Args)]
pub(crate) struct Alter {
    /// The topic.
    topic: String,
    /// How many partitions it is to have; never fewer than now.
    #[arg(short, long)]
    partitions: Option<i32>,
    /// Sets a config, as retention.ms=3600000; can be repeated.
    #[arg(long, value_name = "NAME=VALUE", value_parser = assignment::parse)]
    set: Vec<(String, String)>,
    /// Leaves a config to its default; can be repeated.
    #[arg(long, value_name = "NAME")]
    unset: Vec<String>,
    /// Only ask whether it can be changed.
    #[arg(long)]
    dry_run: bool,
}

pub(crate) async fn run(cluster: &Cluster, command: &TopicCommand) -> Result<Report> {
    match command {
        TopicCommand::List { internal } => list(cluster, *internal).await,
        TopicCommand::Describe { topics } => describe(cluster, topics).await,
        TopicCommand::Create(create) => create_topics(cluster, create).await,
        TopicCommand::Delete { topics, internal, dry_run } => {
            delete(cluster, topics, *internal, *dry_run).await
        }
        TopicCommand::Alter(alter) => alter_topic(cluster, alter).await,
        TopicCommand::Trim(trim) => trim::run(cluster, trim).await,
        TopicCommand::Copy(copy) => Box::pin(copy::run(cluster, copy)).await,
    }
}

async fn list(cluster: &Cluster, internal: bool) -> Result<Report> {
    let metadata = cluster.metadata(None).await?;
    let mut table = Table::new(&["name", "partitions", "replicas", "underReplicated"]);
    for (name, topic) in &metadata.topics {
        if internal || !topic.is_internal {
            let (replicas, behind) = (replicas(topic), under_replicated(topic));
            table.push([
                json!(name),
                json!(topic.partitions.len()),
                json!(replicas),
                json!(behind),
            ]);
        }
    }
    Ok(Report::of("topics", table))
}

fn replicas(topic: &MetadataResponseTopic) -> usize {
    topic.partitions.first().map_or(0, |first| first.replica_nodes.len())
}

fn under_replicated(topic: &MetadataResponseTopic) -> usize {
    let partitions = topic.partitions.iter();
    partitions.filter(|it| it.isr_nodes.len() < it.replica_nodes.len()).count()
}

pub(crate) async fn describe(cluster: &Cluster, names: &[String]) -> Result<Report> {
    let metadata = cluster.metadata(Some(names)).await?;
    for name in names {
        metadata.topic(name)?;
    }
    let offsets = async |timestamp: i64| {
        let wanted = led(&metadata).map(|partition| (partition, timestamp)).collect();
        cluster.offsets(&metadata, &wanted, Isolation::Uncommitted).await
    };
    let (starts, ends) = (offsets(EARLIEST).await?, offsets(LATEST).await?);
    let partitions = partitions(&metadata, &starts, &ends);
    let mut configs = Table::new(&["topic", "config", "value"]);
    for name in names {
        let topic = Resource { kind: ResourceKind::Topic, name: name.clone() };
        let all = match cluster.configs(&topic).await {
            // Whoever may read a topic need not be allowed to see its configs.
            Err(Error::Refused(refusal)) if refusal.is_unauthorized() => Vec::new(),
            found => found?,
        };
        for config in all.into_iter().filter(|config| config.config_source == SET_ON_TOPIC) {
            configs.push([json!(name), json!(config.name), json!(config.value)]);
        }
    }
    Ok(Report::of("partitions", partitions).and("configs", configs))
}

/// The partitions that have a leader.
pub(crate) fn led(metadata: &Metadata) -> impl Iterator<Item = Partition> {
    metadata.topics.iter().flat_map(move |(name, topic)| {
        let led =
            topic.partitions.iter().filter(move |it| metadata.brokers.contains_key(&it.leader_id));
        led.map(move |partition| (name.clone(), partition.partition_index))
    })
}

fn partitions(
    metadata: &Metadata,
    starts: &BTreeMap<Partition, i64>,
    ends: &BTreeMap<Partition, i64>,
) -> Table {
    let mut table =
        Table::new(&["topic", "partition", "leader", "replicas", "inSync", "start", "end"]);
    for (name, topic) in &metadata.topics {
        for partition in &topic.partitions {
            let key = (name.clone(), partition.partition_index);
            let leader = metadata.brokers.get(&partition.leader_id).map(|leader| leader.id);
            table.push([
                json!(name),
                json!(partition.partition_index),
                json!(leader),
                json!(partition.replica_nodes),
                json!(partition.isr_nodes),
                json!(starts.get(&key)),
                json!(ends.get(&key)),
            ]);
        }
    }
    table
}

async fn create_topics(cluster: &Cluster, create: &Create) -> Result<Report> {
    let config = |(name, value): &(String, String)| CreatableTopicConfig {
        name: name.clone(),
        value: Some(value.clone()),
    };
    let topic = |name: &String| CreatableTopic {
        name: name.clone(),
        num_partitions: create.partitions,
        replication_factor: create.replicas,
        assignments: Vec::new(),
        configs: create.set.iter().map(config).collect(),
    };
    let request = CreateTopicsRequest {
        topics: create.topics.iter().map(topic).collect(),
        timeout_ms: CHANGE_MS,
        validate_only: create.dry_run,
    };
    let mut changes = Changes::new("created", create.dry_run);
    let mut new = Vec::new();
    for topic in cluster.admin(request).await?.topics {
        let created = Rejection::check(&topic.name, topic.error_code, topic.error_message);
        changes.note(&topic.name, created.map_err(Error::from));
        if topic.error_code.is_none() && !create.dry_run {
            new.push(topic.name);
        }
    }
    if !new.is_empty() {
        // They were created, however long it takes until they can be used.
        let _ = cluster.await_topics(&new).await;
    }
    Ok(changes.report())
}

async fn delete(
    cluster: &Cluster,
    names: &[String],
    internal: bool,
    dry_run: bool,
) -> Result<Report> {
    let metadata = cluster.metadata(Some(names)).await?;
    let is_guarded = |name: &&String| metadata.topic(name).is_ok_and(|topic| topic.is_internal);
    if !internal && let Some(name) = names.iter().find(is_guarded) {
        return Err(Error::Usage(format!(
            "{name} is Kafka's own, with the state of groups or transactions: nothing was \
             deleted. Add --internal to delete it all the same."
        )));
    }
    let mut changes = Changes::new("deleted", dry_run);
    if dry_run {
        for name in names {
            changes.note(name, metadata.topic(name).map(|_| ()).map_err(Error::from));
        }
        return Ok(changes.report());
    }
    let request = DeleteTopicsRequest {
        topic_names: names.to_vec(),
        timeout_ms: CHANGE_MS,
        ..DeleteTopicsRequest::default()
    };
    let controller = cluster.controller().await?;
    // Later versions name topics in another way.
    for topic in cluster.send_in(&controller, 1, 5, request).await?.responses {
        let name = topic.name.unwrap_or_default();
        let deleted = Rejection::check(&name, topic.error_code, topic.error_message);
        changes.note(&name, deleted.map_err(Error::from));
    }
    Ok(changes.report())
}

/// All of it is checked before any of it is changed.
async fn alter_topic(cluster: &Cluster, alter: &Alter) -> Result<Report> {
    let topic = Resource { kind: ResourceKind::Topic, name: alter.topic.clone() };
    let change = Change { set: alter.set.clone(), unset: alter.unset.clone() };
    if change.is_empty() && alter.partitions.is_none() {
        let text = "nothing to change: set --partitions, --set or --unset";
        return Err(Error::Usage(text.to_owned()));
    }
    let passes: &[bool] = if alter.dry_run { &[true] } else { &[true, false] };
    for is_check in passes {
        if !change.is_empty() {
            cluster.change_configs(&topic, &change, *is_check).await?;
        }
        if let Some(count) = alter.partitions {
            add_partitions(cluster, &alter.topic, count, *is_check).await?;
        }
    }
    let mut changes = Changes::new("changed", alter.dry_run);
    changes.note(&alter.topic, Ok(()));
    Ok(changes.report())
}

async fn add_partitions(cluster: &Cluster, name: &str, count: i32, is_check: bool) -> Result<()> {
    let topic = CreatePartitionsTopic { name: name.to_owned(), count, assignments: None };
    let request = CreatePartitionsRequest {
        topics: vec![topic],
        timeout_ms: CHANGE_MS,
        validate_only: is_check,
    };
    for result in cluster.admin(request).await?.results {
        Rejection::check(name, result.error_code, result.error_message)?;
    }
    Ok(())
}
