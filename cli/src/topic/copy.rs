//! `barnabas topic copy`.

mod writer;

use std::path::PathBuf;

use barnabas_client::cluster::Sink;
use barnabas_wire::api::describe_configs::DescribeConfigsResourceResult;
use barnabas_wire::api::metadata::MetadataResponseTopic;
use clap::Args;
use serde_json::json;
use tokio::signal;

use self::writer::Writer;
use super::{Create, SET_ON_TOPIC, create_topics, replicas};
use crate::cluster::{Cluster, Isolation, Resource, ResourceKind};
use crate::connection::ConnectionArguments;
use crate::error::{Error, Result};
use crate::output::{Report, Table};
use crate::position::{Position, locate};
use crate::produce::BATCH_BYTES;
use crate::text::{records, remark};

#[derive(Debug, Args)]
pub(crate) struct CopyTopic {
    /// The topic to read.
    from: String,
    /// The topic to write. If there is none, it is made with the partitions and configs of the
    /// other one.
    to: String,
    /// Writes after the records that TO has already.
    #[arg(long)]
    append: bool,
    /// TO is in the cluster of this profile.
    #[arg(long, value_name = "NAME", conflicts_with = "to_properties")]
    to_profile: Option<String>,
    /// TO is in the cluster that this file with the configs of a Java client names.
    #[arg(long, value_name = "PATH")]
    to_properties: Option<PathBuf>,
    /// Only check whether it can be copied, and show how much there is.
    #[arg(long)]
    dry_run: bool,
}

impl CopyTopic {
    /// The cluster of TO, if it is another one.
    async fn other_cluster(&self) -> Result<Option<Cluster>> {
        if self.to_profile.is_none() && self.to_properties.is_none() {
            return Ok(None);
        }
        let other = ConnectionArguments::other(self.to_profile.clone(), self.to_properties.clone());
        Box::pin(other.cluster()).await.map(Some)
    }
}

pub(super) async fn run(cluster: &Cluster, copy: &CopyTopic) -> Result<Report> {
    let (from, to) = (&copy.from, &copy.to);
    let other = copy.other_cluster().await?;
    let target = other.as_ref().unwrap_or(cluster);
    let metadata = cluster.metadata(Some(std::slice::from_ref(from))).await?;
    let source = metadata.topic(from)?.clone();
    let partitions = metadata.partitions(from)?;
    let places =
        locate(cluster, &metadata, &partitions, Position::Start, Isolation::Committed).await?;
    // Fewer, if offsets were left out.
    let most: i64 = places.values().map(|place| place.end - place.at).sum();
    let configs = if is_there(target, copy, &source).await? {
        // Whoever may write to a topic need not be allowed to see its configs.
        target.configs(&resource(to)).await.unwrap_or_default()
    } else {
        let configs = cluster.configs(&resource(from)).await?;
        let create = like(copy, &source, &configs, other.is_some());
        if let Some(error) = create_topics(target, &create).await?.failures.into_iter().next() {
            return Err(error);
        }
        configs
    };
    if value(&configs, "message.timestamp.type") == Some("LogAppendTime") {
        remark(&format!(
            "{to} has message.timestamp.type=LogAppendTime: its records get new times"
        ));
    }
    if copy.dry_run {
        return Ok(report(to, most, &format!("up to {} would be copied to {to}\n", records(most))));
    }
    target.metadata(Some(std::slice::from_ref(to))).await?;
    let mut writer = Writer::new(target, to, batch_bytes(&configs), most);
    let mut reader = cluster.fetcher(from, metadata, Isolation::Committed);
    for ((_, index), place) in places {
        reader.add(index, place.at, Some(place.end));
    }
    let outcome = tokio::select! {
        outcome = reader.run(&mut writer) => outcome,
        _ = signal::ctrl_c() => Err(Error::Failed("interrupted".to_owned())),
    };
    // The reader may have ended after an answer that it could not take to its end.
    let outcome = if outcome.is_ok() { writer.flush().await } else { outcome };
    let copied = writer.copied();
    outcome.map_err(|error| unfinished(copy, copied, &error))?;
    let copied = i64::try_from(copied).unwrap_or(i64::MAX);
    Ok(report(to, copied, &format!("{} copied to {to}\n", records(copied))))
}

fn report(to: &str, records: i64, text: &str) -> Report {
    let mut table = Table::new(&["name", "records"]);
    table.push([json!(to), json!(records)]);
    Report::of("topics", table).saying(text.to_owned())
}

/// Whoever reads it has to know what is in TO now.
fn unfinished(copy: &CopyTopic, copied: u64, error: &Error) -> Error {
    let to = &copy.to;
    let next = if copy.append {
        "Starting again would write them once more."
    } else {
        "Delete it before you start again: a copy does not go on where another one ended."
    };
    let text =
        format!("{error}\n{to} keeps what was copied, {} or some more. {next}", records(copied));
    Error::Failed(text)
}

fn resource(topic: &str) -> Resource {
    Resource { kind: ResourceKind::Topic, name: topic.to_owned() }
}

/// Whether TO exists. If it does, it has to be fit for the copy.
async fn is_there(
    target: &Cluster,
    copy: &CopyTopic,
    source: &MetadataResponseTopic,
) -> Result<bool> {
    let (from, to) = (&copy.from, &copy.to);
    let metadata = target.metadata(Some(std::slice::from_ref(to))).await?;
    let found = match metadata.topic(to).map_err(Error::from) {
        Err(error) if error.exit_code() == 3 => return Ok(false),
        found => found?,
    };
    if found.name == source.name && found.topic_id == source.topic_id {
        return Err(Error::Usage(format!("{to} would be copied to itself: name another topic")));
    }
    let (has, needs) = (found.partitions.len(), source.partitions.len());
    if has != needs {
        let text = format!(
            "{to} has {has} partitions, and {from} has {needs}: name a topic that does not exist"
        );
        return Err(Error::Failed(text));
    }
    if !copy.append {
        let partitions = metadata.partitions(to)?;
        let all = Isolation::Uncommitted;
        let places = locate(target, &metadata, &partitions, Position::Start, all).await?;
        if places.values().any(|place| place.at < place.end) {
            let text = format!("{to} has records already: --append writes after them");
            return Err(Error::Failed(text));
        }
    }
    Ok(true)
}

/// A topic like the source. Another cluster decides itself how many replicas it has.
fn like(
    copy: &CopyTopic,
    source: &MetadataResponseTopic,
    configs: &[DescribeConfigsResourceResult],
    is_elsewhere: bool,
) -> Create {
    // They name replicas of this topic.
    let is_own = |name: &str| name.ends_with(".replication.throttled.replicas");
    let is_left_out = |name: &str| is_own(name) || is_elsewhere && name == "min.insync.replicas";
    let set = configs.iter().filter(|it| it.config_source == SET_ON_TOPIC);
    let set = set.filter(|it| !is_left_out(&it.name));
    let replicas = i16::try_from(replicas(source)).unwrap_or(i16::MAX);
    Create {
        topics: vec![copy.to.clone()],
        partitions: i32::try_from(source.partitions.len()).unwrap_or(i32::MAX),
        replicas: if is_elsewhere { -1 } else { replicas },
        set: set.filter_map(|it| Some((it.name.clone(), it.value.clone()?))).collect(),
        dry_run: copy.dry_run,
        yaml: false,
    }
}

fn value<'a>(configs: &'a [DescribeConfigsResourceResult], name: &str) -> Option<&'a str> {
    configs.iter().find(|config| config.name == name)?.value.as_deref()
}

/// How large batches may be that the topic takes.
fn batch_bytes(configs: &[DescribeConfigsResourceResult]) -> usize {
    let most = value(configs, "max.message.bytes").and_then(|value| value.parse().ok());
    most.map_or(BATCH_BYTES, |most: usize| most.min(BATCH_BYTES))
}

#[cfg(test)]
mod tests;
