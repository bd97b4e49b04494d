//! `barnabas topic`.

mod copy;
mod list;
mod managed;
mod manifest;
mod restore;
mod trim;
pub(crate) mod unmanaged;

use barnabas_client::cluster::creatable_topic;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::create_partitions::CreatePartitionsTopic;
use barnabas_wire::api::metadata::MetadataResponseTopic;
use clap::{Args, Subcommand};

use self::copy::CopyTopic;
use self::list::List;
use self::managed::Pause;
use self::restore::Restore;
use self::trim::Trim;
use crate::admin::configs;
use crate::admin::reassignment::{MoveOptions, set_replication_factor};
use crate::admin::topics::describe;
use crate::cluster::{Cluster, ConfigChange, Resource, ResourceKind};
use crate::error::{Error, Result};
use crate::input::{assignment, rate};
use crate::output::Report;
use crate::output::changes::Changes;

#[derive(Debug, Subcommand)]
pub(crate) enum TopicCommand {
    /// List topics with their sizes.
    List(List),
    /// Show the partitions, replicas, offsets, sizes, config overrides and cluster links of topics.
    Describe {
        /// Topics to describe.
        #[arg(value_name = "TOPIC", required = true)]
        topics: Vec<String>,
    },
    /// Create topics.
    Create(Create),
    /// Delete topics and all their records.
    Delete {
        /// Topics to delete.
        #[arg(value_name = "TOPIC", required = true)]
        topics: Vec<String>,
        /// Allow deleting internal topics. This destroys group offsets or transaction state.
        #[arg(long)]
        internal: bool,
        /// Print the topics that would be deleted, without deleting them.
        #[arg(long)]
        dry_run: bool,
    },
    /// Add partitions to a topic, or change its configs or replication factor.
    Alter(Alter),
    /// Keep the operator from reverting changes to a topic, by annotating its KafkaTopic.
    ///
    /// The pause survives a sync by Flux, and delays no deletion. Needs `list`, `get` and `patch`
    /// of the KafkaTopic. Exits with 1 unless the operator confirms.
    Pause(Pause),
    /// End a pause. The operator then reverts whatever differs from the KafkaTopic.
    Resume(Pause),
    /// Delete the oldest records of a topic.
    Trim(Trim),
    /// Copy a topic's current records to another topic.
    ///
    /// Keys, headers, timestamps and partitions are preserved; offsets are not. Records from open
    /// or aborted transactions are skipped. An interrupted copy cannot be resumed and leaves
    /// partial data in the destination topic: delete that topic before retrying.
    Copy(CopyTopic),
    /// Restore a topic from the cluster's backups, also after it was deleted.
    ///
    /// The new topic has the records, offsets and configs of the backup, and a new id. Requires
    /// Alter on the cluster. The result is `loading` if partitions have no leader after 30 seconds;
    /// the restore then continues on the brokers. Without Describe on the new topic, the result is
    /// `started`.
    Restore(Restore),
}

#[derive(Debug, Args)]
pub(crate) struct Create {
    /// Topics to create.
    #[arg(value_name = "TOPIC", required = true)]
    topics: Vec<String>,
    /// Number of partitions (default: the broker's default).
    #[arg(short, long, default_value_t = -1, hide_default_value = true)]
    partitions: i32,
    /// Replication factor (default: the broker's default).
    #[arg(short, long, default_value_t = -1, hide_default_value = true)]
    replicas: i16,
    /// Set a config, e.g. retention.ms=3600000 (repeatable).
    #[arg(long, value_name = "NAME=VALUE", value_parser = assignment::parse)]
    set: Vec<(String, String)>,
    /// Succeed if a topic exists, whatever its partitions and configs are.
    #[arg(long)]
    if_not_exists: bool,
    /// Validate the request without creating the topics.
    #[arg(long)]
    dry_run: bool,
    /// Print KafkaTopic manifests instead of creating the topics. Requires -c.
    #[arg(long, conflicts_with = "dry_run")]
    pub yaml: bool,
}

impl Create {
    /// Arguments for a single topic. A negative partition count selects the broker's default.
    fn single_topic(topic: String, partitions: i32) -> Self {
        let (topics, set) = (vec![topic], Vec::new());
        Self {
            topics,
            partitions,
            replicas: -1,
            set,
            if_not_exists: false,
            dry_run: false,
            yaml: false,
        }
    }
}

#[derive(Debug, Args)]
pub(crate) struct Alter {
    /// Topic to alter.
    topic: String,
    /// New total number of partitions. Cannot be decreased.
    #[arg(short, long)]
    partitions: Option<i32>,
    /// New replication factor. Spreads the replicas over racks, and waits for the moves.
    #[arg(short, long, alias = "replication-factor")]
    #[arg(value_parser = clap::value_parser!(u16).range(1..))]
    #[arg(conflicts_with_all = ["partitions", "set", "unset"])]
    replicas: Option<u16>,
    /// Upper limit of the throttle for --replicas, in bytes per second per broker, such as `50Mi`.
    #[arg(long, value_name = "RATE", value_parser = rate::parse)]
    #[arg(conflicts_with_all = ["partitions", "set", "unset"])]
    throttle: Option<f64>,
    /// Set a config, e.g. retention.ms=3600000 (repeatable).
    #[arg(long, value_name = "NAME=VALUE", value_parser = assignment::parse)]
    set: Vec<(String, String)>,
    /// Reset a config to its default (repeatable).
    #[arg(long, value_name = "NAME")]
    unset: Vec<String>,
    /// Validate the changes without applying them.
    #[arg(long)]
    dry_run: bool,
}

pub(crate) async fn run(cluster: &Cluster, command: &TopicCommand) -> Result<Report> {
    match command {
        TopicCommand::List(list) => list::run(cluster, list).await,
        TopicCommand::Describe { topics } => describe(cluster, topics).await,
        TopicCommand::Create(create) => create_topics(cluster, create).await,
        TopicCommand::Delete { topics, internal, dry_run } => {
            delete(cluster, topics, *internal, *dry_run).await
        }
        TopicCommand::Alter(alter) => alter_topic(cluster, alter).await,
        TopicCommand::Pause(_) | TopicCommand::Resume(_) => {
            Err(Error::Usage("this command requires the Kubernetes API server".to_owned()))
        }
        TopicCommand::Trim(trim) => trim::run(cluster, trim).await,
        TopicCommand::Copy(copy) => Box::pin(copy::run(cluster, copy)).await,
        TopicCommand::Restore(restore) => Box::pin(restore::run(cluster, restore)).await,
    }
}

fn replicas(topic: &MetadataResponseTopic) -> usize {
    topic.partitions.first().map_or(0, |first| first.replica_nodes.len())
}

async fn create_topics(cluster: &Cluster, create: &Create) -> Result<Report> {
    let topics = create.topics.iter().map(|name| {
        let configs = create.set.iter().map(|(name, value)| (name, value));
        creatable_topic(name, create.partitions, create.replicas, configs)
    });
    let mut changes = Changes::new("created", create.dry_run);
    let mut new = Vec::new();
    for (name, created) in cluster.create_topics(topics.collect(), create.dry_run).await? {
        let code = created.as_ref().err().map(|it| it.code);
        if create.if_not_exists && code == Some(ErrorCode::TOPIC_ALREADY_EXISTS) {
            changes.skip(&name, "already exists");
            continue;
        }
        changes.record(&name, created.map(drop).map_err(Error::from));
        if code.is_none() && !create.dry_run {
            new.push(name);
        }
    }
    if !new.is_empty() {
        // Creation has succeeded even if this wait times out.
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
            "{name} is an internal topic that holds group or transaction state: nothing was \
             deleted. Use --internal to delete it anyway."
        )));
    }
    let mut changes = Changes::new("deleted", dry_run);
    if names.iter().any(|name| metadata.topic(name).is_ok()) {
        changes.note("only a backup can undo this: see `barnabas topic restore --help`".to_owned());
    }
    if dry_run {
        for name in names {
            changes.record(name, metadata.topic(name).map(|_| ()).map_err(Error::from));
        }
        return Ok(changes.report());
    }
    for (name, deleted) in cluster.delete_topics(names).await? {
        changes.record(&name, deleted.map_err(Error::from));
    }
    Ok(changes.report())
}

/// Validates all changes before applying any.
async fn alter_topic(cluster: &Cluster, alter: &Alter) -> Result<Report> {
    if let Some(factor) = alter.replicas {
        let options = MoveOptions {
            dry_run: alter.dry_run,
            throttle: alter.throttle,
            ..MoveOptions::default()
        };
        return Box::pin(set_replication_factor(cluster, &alter.topic, factor.into(), options))
            .await;
    }
    let topic = Resource { kind: ResourceKind::Topic, name: alter.topic.clone() };
    let change = ConfigChange { set: alter.set.clone(), unset: alter.unset.clone() };
    if change.is_empty() && alter.partitions.is_none() {
        let text = "nothing to change: set --partitions, --replicas, --set or --unset";
        return Err(Error::Usage(text.to_owned()));
    }
    if let Some(count) = alter.partitions {
        add_partitions(cluster, &alter.topic, count, true).await?;
    }
    let mut changes = Changes::new("changed", alter.dry_run);
    if !change.is_empty() {
        configs::alter(cluster, &topic, &change, alter.dry_run, &mut changes).await?;
    }
    let mut outcome = Ok(());
    if let Some(count) = alter.partitions {
        changes.note("adding partitions cannot be undone".to_owned());
        if !alter.dry_run {
            outcome = add_partitions(cluster, &alter.topic, count, false).await;
        }
    }
    changes.record(&alter.topic, outcome);
    Ok(changes.report())
}

async fn add_partitions(
    cluster: &Cluster,
    name: &str,
    count: i32,
    validate_only: bool,
) -> Result<()> {
    let topic = CreatePartitionsTopic { name: name.to_owned(), count, assignments: None };
    for (_, result) in cluster.create_partitions(vec![topic], validate_only).await? {
        result?;
    }
    Ok(())
}
