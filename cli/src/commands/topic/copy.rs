//! `barnabas topic copy`.

mod writer;

use std::path::PathBuf;
use std::time::Duration;

use barnabas_client::cluster::Sink;
use barnabas_crds::mirror::configs::{TopicConfigs, needed, shortfalls};
use barnabas_metadata::config::DURABLE_ACKS;
use barnabas_wire::api::describe_configs::DescribeConfigsResourceResult;
use barnabas_wire::api::metadata::MetadataResponseTopic;
use clap::Args;
use serde_json::json;
use tokio::signal;

use self::writer::Writer;
use super::{Create, create_topics, replicas};
use crate::admin::reassignment::Snapshot;
use crate::admin::topics::SET_ON_TOPIC;
use crate::cluster::position::{Position, await_ends, locate};
use crate::cluster::{BATCH_BYTES, Cluster, Isolation, Resource, ResourceKind};
use crate::connection::ConnectionArguments;
use crate::error::{Error, Result};
use crate::output::{Report, Table};
use crate::text::{print_note, records};

#[derive(Debug, Default, Args)]
pub(crate) struct CopyTopic {
    /// Source topic.
    from: String,
    /// Destination topic. If missing, it is created with the source's partition count and configs.
    to: String,
    /// Append to a destination topic that already has records.
    #[arg(long)]
    append: bool,
    /// Copy even if the existing destination topic would delete copied records immediately.
    #[arg(long)]
    allow_shorter_retention: bool,
    /// Fail if an open transaction still hides records of the source after this time.
    #[arg(long, value_name = "SECONDS", default_value_t = 10)]
    transaction_wait: u64,
    /// Profile of the destination cluster.
    #[arg(long, value_name = "NAME", conflicts_with = "to_properties")]
    to_profile: Option<String>,
    /// Java client properties file for the destination cluster.
    #[arg(long, value_name = "PATH")]
    to_properties: Option<PathBuf>,
    /// Validate the copy and estimate the record count without copying.
    #[arg(long)]
    dry_run: bool,
}

impl CopyTopic {
    /// Returns the destination cluster, if specified separately.
    async fn other_cluster(&self) -> Result<Option<Cluster>> {
        if self.to_profile.is_none() && self.to_properties.is_none() {
            return Ok(None);
        }
        let other = ConnectionArguments::from_profile_or_file(
            self.to_profile.clone(),
            self.to_properties.clone(),
        );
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
    let wait = Duration::from_secs(copy.transaction_wait);
    let ends =
        await_ends(cluster, &metadata, &partitions, Position::End, Isolation::Committed, wait);
    if let Some(reason) = Box::pin(ends).await?.blocked.values().next_back() {
        return Err(Error::Failed(format!(
            "nothing was copied: {reason}\nRepeat the command after the transaction ends, or raise \
             --transaction-wait."
        )));
    }
    let ranges =
        locate(cluster, &metadata, &partitions, Position::Start, Isolation::Committed).await?;
    // An upper bound, because offsets may have gaps.
    let upper_bound: i64 = ranges.values().map(|range| range.end - range.start).sum();
    let configs = if destination_exists(target, copy, &source).await? {
        Box::pin(check_retention(cluster, target, copy)).await?
    } else {
        let configs = cluster.configs(&resource(from)).await?;
        let create = destination_spec(copy, &source, &configs, other.is_some());
        if let Some(error) = create_topics(target, &create).await?.failures.into_iter().next() {
            return Err(error);
        }
        if configs.iter().any(|it| it.config_source == SET_ON_TOPIC && is_validation(&it.name)) {
            print_note(&format!(
                "{to} does not inherit the schema validation of {from}: register the schemas under \
                 its subjects, then enable it with `barnabas config alter`"
            ));
        }
        configs
    };
    if value(&configs, "message.timestamp.type") == Some("LogAppendTime") {
        print_note(&format!(
            "{to} has message.timestamp.type=LogAppendTime: timestamps will not be preserved"
        ));
    }
    if copy.dry_run {
        return Ok(report(
            to,
            upper_bound,
            &format!("up to {} would be copied to {to}\n", records(upper_bound)),
        ));
    }
    target.metadata(Some(std::slice::from_ref(to))).await?;
    let mut writer = Writer::new(target, to, batch_bytes(&configs), upper_bound);
    let mut reader = cluster.fetcher(from, metadata, Isolation::Committed);
    for ((_, index), range) in ranges {
        reader.add(index, range.start, Some(range.end));
    }
    let outcome = tokio::select! {
        outcome = reader.run(&mut writer) => outcome,
        _ = signal::ctrl_c() => Err(Error::Failed("interrupted".to_owned())),
    };
    // The fetcher may stop partway through a response, leaving records unflushed.
    let outcome = if outcome.is_ok() { writer.flush().await } else { outcome };
    let copied = writer.copied();
    outcome.map_err(|error| partial_copy_error(copy, copied, &error))?;
    let copied = i64::try_from(copied).unwrap_or(i64::MAX);
    Ok(report(to, copied, &format!("{} copied to {to}\n", records(copied))))
}

fn report(to: &str, records: i64, text: &str) -> Report {
    let mut table = Table::new(&["name", "records"]);
    table.push([json!(to), json!(records)]);
    Report::from_table("topics", table).with_text(text.to_owned())
}

/// Appends the state of the destination topic and retry advice to an error.
fn partial_copy_error(copy: &CopyTopic, copied: u64, error: &Error) -> Error {
    let to = &copy.to;
    let next = if copy.append {
        "Retrying would duplicate them."
    } else {
        "A copy cannot be resumed: delete the topic before retrying."
    };
    let text = format!("{error}\nAt least {} already copied to {to}. {next}", records(copied));
    Error::Failed(text)
}

fn resource(topic: &str) -> Resource {
    Resource { kind: ResourceKind::Topic, name: topic.to_owned() }
}

/// Whether the destination topic exists. Fails if it exists but is unsuitable for the copy.
async fn destination_exists(
    target: &Cluster,
    copy: &CopyTopic,
    source: &MetadataResponseTopic,
) -> Result<bool> {
    let (from, to) = (&copy.from, &copy.to);
    let metadata = target.metadata(Some(std::slice::from_ref(to))).await?;
    let destination = match metadata.topic(to).map_err(Error::from) {
        Err(error) if error.exit_code() == 3 => return Ok(false),
        destination => destination?,
    };
    if destination.name == source.name && destination.topic_id == source.topic_id {
        return Err(Error::Usage(format!("cannot copy {to} to itself: specify another topic")));
    }
    let (actual, expected) = (destination.partitions.len(), source.partitions.len());
    if actual != expected {
        let text =
            format!("{to} has {actual} partitions, but {from} has {expected}: specify a new topic");
        return Err(Error::Failed(text));
    }
    if !copy.append {
        let partitions = metadata.partitions(to)?;
        let all = Isolation::Uncommitted;
        let ranges = locate(target, &metadata, &partitions, Position::Start, all).await?;
        if ranges.values().any(|range| range.start < range.end) {
            let text = format!("{to} is not empty: use --append to add to its records");
            return Err(Error::Failed(text));
        }
    }
    Ok(true)
}

/// Returns the configs of an existing destination. Fails if they keep less than the source's and
/// the copy already exceeds them.
async fn check_retention(
    cluster: &Cluster,
    target: &Cluster,
    copy: &CopyTopic,
) -> Result<Vec<DescribeConfigsResourceResult>> {
    let (from, to) = (&copy.from, &copy.to);
    let (source, configs) =
        (visible_configs(cluster, from).await?, visible_configs(target, to).await?);
    if source.is_empty() || configs.is_empty() {
        print_note(&format!(
            "retention is unchecked, so {to} may delete copied records: the check needs the \
             DescribeConfigs ACL on both topics"
        ));
        return Ok(configs);
    }
    let found = shortfalls(&effective(&source), &effective(&configs));
    if found.is_empty() {
        return Ok(configs);
    }
    let shortfall = format!("{to} keeps less than {from} ({})", found.join("; "));
    if !copy.allow_shorter_retention
        && let Some(limit) = Box::pin(exceeded_limit(cluster, from, &configs)).await?
    {
        return Err(Error::Failed(format!(
            "nothing was copied: {shortfall}, and the records already exceed its {limit}\nRaise \
             that with `barnabas topic alter`, or use --allow-shorter-retention."
        )));
    }
    print_note(&format!("{shortfall}, so it may delete copied records"));
    Ok(configs)
}

/// Names a retention limit in `configs` that the records of `from` are known to exceed.
async fn exceeded_limit(
    cluster: &Cluster,
    from: &str,
    configs: &[DescribeConfigsResourceResult],
) -> Result<Option<&'static str>> {
    if value(configs, "cleanup.policy").is_some_and(|it| !it.contains("delete")) {
        return Ok(None);
    }
    let limit = |name: &str| value(configs, name)?.parse::<i64>().ok().filter(|it| *it >= 0);
    if let Some(retention_ms) = limit("retention.ms")
        && value(configs, "message.timestamp.type") != Some("LogAppendTime")
    {
        let metadata = cluster.metadata(Some(&[from.to_owned()])).await?;
        let partitions = metadata.partitions(from)?;
        let first =
            |at: Position| locate(cluster, &metadata, &partitions, at, Isolation::Committed);
        // After compaction, the first record need not be at the log start offset.
        let oldest = first(Position::Time(0)).await?;
        let kept = first(Position::Last(retention_ms)).await?;
        if oldest.values().zip(kept.values()).any(|(oldest, kept)| oldest.start < kept.start) {
            return Ok(Some("retention.ms"));
        }
    }
    let Some(bytes) = limit("retention.bytes") else { return Ok(None) };
    // Brokers delete a segment only if the rest of the log still reaches the limit.
    let bytes = bytes.saturating_add(limit("segment.bytes").unwrap_or_default()).unsigned_abs();
    let all = Box::pin(Snapshot::take(cluster)).await?.model.partitions;
    Ok(all.iter().any(|it| it.topic == from && it.size_bytes >= bytes).then_some("retention.bytes"))
}

/// Empty if denied: Read and Write do not imply the DescribeConfigs permission.
async fn visible_configs(
    cluster: &Cluster,
    topic: &str,
) -> Result<Vec<DescribeConfigsResourceResult>> {
    match cluster.configs(&resource(topic)).await {
        Err(Error::Rejected(rejection)) if rejection.is_unauthorized() => Ok(Vec::new()),
        result => result,
    }
}

fn effective<'a>(
    configs: impl IntoIterator<Item = &'a DescribeConfigsResourceResult>,
) -> TopicConfigs {
    configs.into_iter().filter_map(|it| Some((it.name.clone(), it.value.clone()?))).collect()
}

/// Derives the destination topic from the source. Another cluster uses its own replication
/// defaults, and gets the source's inherited retention as overrides.
fn destination_spec(
    copy: &CopyTopic,
    source: &MetadataResponseTopic,
    configs: &[DescribeConfigsResourceResult],
    is_cross_cluster: bool,
) -> Create {
    // Throttle configs refer to the source topic's replicas.
    let is_throttle = |name: &str| name.ends_with(".replication.throttled.replicas");
    let is_excluded = |name: &str| {
        is_throttle(name)
            || is_validation(name)
            || is_cross_cluster && ["min.insync.replicas", DURABLE_ACKS].contains(&name)
    };
    let set = configs.iter().filter(|it| it.config_source == SET_ON_TOPIC);
    let mut set = effective(set.filter(|it| !is_excluded(&it.name)));
    if is_cross_cluster {
        let mut inherited = needed(&effective(configs), &TopicConfigs::new());
        // Kafka before 3.6 lacks these. A timestamp that the target rejects fails the copy.
        inherited.retain(|name, _| !name.starts_with("message.timestamp."));
        set = inherited.into_iter().chain(set).collect();
    }
    let partitions = i32::try_from(source.partitions.len()).unwrap_or(i32::MAX);
    let replicas = i16::try_from(replicas(source)).unwrap_or(i16::MAX);
    Create {
        replicas: if is_cross_cluster { -1 } else { replicas },
        set: set.into_iter().collect(),
        dry_run: copy.dry_run,
        ..Create::single_topic(copy.to.clone(), partitions)
    }
}

/// Schema validation would reject the copied records: the new topic's subjects have no schemas.
fn is_validation(config: &str) -> bool {
    config.contains("schema.validation") || config.ends_with(".subject.name.strategy")
}

fn value<'a>(configs: &'a [DescribeConfigsResourceResult], name: &str) -> Option<&'a str> {
    configs.iter().find(|config| config.name == name)?.value.as_deref()
}

/// Returns the batch size limit, capped by the topic's `max.message.bytes`.
fn batch_bytes(configs: &[DescribeConfigsResourceResult]) -> usize {
    let upper_bound = value(configs, "max.message.bytes").and_then(|value| value.parse().ok());
    upper_bound.map_or(BATCH_BYTES, |limit: usize| limit.min(BATCH_BYTES))
}

#[cfg(test)]
mod tests;
