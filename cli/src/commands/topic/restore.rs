//! `barnabas topic restore`.

use std::time::Duration;

use barnabas_client::cluster::creatable_topic;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::create_topics::CreatableTopic;
use barnabas_wire::api::metadata::MetadataResponseTopic;
use clap::Args;
use tokio::time::{sleep, timeout};

use crate::cluster::Cluster;
use crate::error::{Error, Rejection, Result};
use crate::input::assignment;
use crate::output::Report;
use crate::output::changes::Changes;
use crate::text::printable;

/// How long the command waits for the partitions to load.
const LOAD_TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(200);
const RESTORED: &str = "restored";
/// The result for a user who cannot see whether the partitions have loaded.
const STARTED: &str = "started";

#[derive(Debug, Args)]
pub(crate) struct Restore {
    /// Name or id of the topic in the backup. A name that several topics have had is rejected.
    #[arg(value_parser = clap::builder::NonEmptyStringValueParser::new())]
    topic: String,
    /// Name of the new topic (default: TOPIC).
    #[arg(long, value_name = "NAME")]
    to: Option<String>,
    /// Backup generation (default: the latest one that has the topic without stale partitions).
    #[arg(long)]
    generation: Option<u64>,
    /// Replication factor (default: that of the backup).
    #[arg(short, long, value_parser = clap::value_parser!(i16).range(1..))]
    replicas: Option<i16>,
    /// Override a config of the backup, e.g. retention.ms=-1 (repeatable).
    #[arg(long, value_name = "NAME=VALUE", value_parser = assignment::parse)]
    set: Vec<(String, String)>,
    /// Show the chosen backup and what retention would delete, without restoring the topic.
    #[arg(long)]
    dry_run: bool,
}

pub(super) async fn run(cluster: &Cluster, restore: &Restore) -> Result<Report> {
    let name = restore.to.as_ref().unwrap_or(&restore.topic);
    let mut notes = Vec::new();
    for (_, topic) in cluster.create_topics(vec![creatable(restore, name)], restore.dry_run).await?
    {
        notes.extend(topic.map_err(explain)?.warning.unwrap_or_default().lines().map(printable));
    }
    let result = if restore.dry_run {
        RESTORED
    } else {
        timeout(LOAD_TIMEOUT, await_load(cluster, name)).await.unwrap_or("loading")
    };
    if result == STARTED {
        notes.push(format!(
            "the brokers load the topic, but following their progress requires Describe on {}",
            printable(name)
        ));
    }
    let mut changes = Changes::new(result, restore.dry_run);
    changes.record(name, Ok(()));
    let mut report = changes.report();
    report.warnings.extend(notes);
    Ok(report)
}

fn creatable(restore: &Restore, name: &str) -> CreatableTopic {
    let restore_from = match restore.generation {
        Some(generation) => format!("{}@{generation}", restore.topic),
        None => restore.topic.clone(),
    };
    let configs = restore.set.iter().map(|(name, value)| (name, value));
    // With no partitions, a broker without restores does not create an empty topic.
    let topic = creatable_topic(name, 0, restore.replicas.unwrap_or(-1), configs);
    CreatableTopic { restore_from, ..topic }
}

/// The general hints for these codes do not apply to a restore.
fn explain(rejection: Rejection) -> Error {
    let message = printable(&rejection.message);
    match rejection.code {
        ErrorCode::INVALID_PARTITIONS => Error::Unsupported(
            "this cluster cannot restore topics: all nodes need a Barnabas release with backups"
                .to_owned(),
        ),
        ErrorCode::RESOURCE_NOT_FOUND => Error::NotFound(message),
        ErrorCode::TOPIC_ALREADY_EXISTS => {
            Error::Failed(format!("{message}\nUse --to to restore it under another name."))
        }
        _ => rejection.into(),
    }
}

/// Waits for a final [`load_result`].
async fn await_load(cluster: &Cluster, name: &str) -> &'static str {
    let names = [name.to_owned()];
    loop {
        if let Ok(metadata) = cluster.metadata(Some(&names[..])).await
            && let Some(result) = metadata.topics.get(name).and_then(load_result)
        {
            return result;
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// `None` until every partition has a leader.
fn load_result(topic: &MetadataResponseTopic) -> Option<&'static str> {
    match topic.error_code {
        ErrorCode::NONE => topic.partitions.iter().all(|it| it.leader_id >= 0).then_some(RESTORED),
        ErrorCode::TOPIC_AUTHORIZATION_FAILED => Some(STARTED),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn does_not_wait_for_topic_that_user_cannot_describe() {
        let result =
            |error_code| load_result(&MetadataResponseTopic { error_code, ..Default::default() });
        assert_eq!(result(ErrorCode::TOPIC_AUTHORIZATION_FAILED), Some(STARTED));
        assert_eq!(result(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION), None);
    }

    #[test]
    fn replaces_hints_that_are_meant_for_other_commands() {
        let error =
            |code| explain(Rejection::check("t", code, Some("cause".to_owned())).unwrap_err());
        let missing = error(ErrorCode::RESOURCE_NOT_FOUND);
        assert_eq!((missing.to_string().as_str(), missing.exit_code()), ("cause", 3));
        assert!(error(ErrorCode::TOPIC_ALREADY_EXISTS).to_string().contains("--to"));
        assert!(matches!(error(ErrorCode::INVALID_PARTITIONS), Error::Unsupported(_)));
    }
}
