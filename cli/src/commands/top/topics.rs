//! `barnabas top topics`: topic throughput and size.

use std::time::Duration;

use barnabas_client::cluster::TopicSizes;
use clap::{Args, ValueEnum};
use serde_json::json;

use super::Sampling;
use crate::admin::rates::{Offsets, per_second, progress, sample_twice};
use crate::cluster::{Cluster, Isolation, LATEST, Partition};
use crate::error::Result;
use crate::output::{Format, Report, Table};

const KEYS: &[&str] = &[
    "name",
    "partitions",
    "records",
    "perSecond",
    "bytes",
    "bytesPerSecond",
    "localBytes",
    "remoteBytes",
];
/// As a heading, `RECORDS` would be mistaken for the topic's total. Scripts rely on that key.
const HEADINGS: &[&str] = &[
    "name",
    "partitions",
    "newRecords",
    "perSecond",
    "bytes",
    "bytesPerSecond",
    "localBytes",
    "remoteBytes",
];

#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct Topics {
    /// What to rank by. Among equals, the larger topic comes first.
    #[arg(long, value_enum, default_value_t, value_name = "MEASURE")]
    by: Measure,
    #[command(flatten)]
    pub sampling: Sampling,
}

#[derive(Clone, Copy, Debug, Default, ValueEnum)]
enum Measure {
    /// Records produced per second.
    #[default]
    Records,
    /// Bytes produced per second.
    Bytes,
    /// The size, including the bucket.
    Size,
    /// The size on the volumes.
    Local,
}

/// End offsets and sizes of the partitions that have a leader.
#[derive(Debug)]
struct Sample {
    ends: Offsets,
    sizes: TopicSizes,
    /// The number of partitions without a leader.
    offline: usize,
}

pub(super) async fn run(cluster: &Cluster, Topics { by, sampling }: Topics) -> Result<Report> {
    let (before, after, time) =
        sample_twice(sampling.interval(), async || sample(cluster).await).await?;
    Ok(rank(&before, &after, time, by, sampling.max))
}

async fn sample(cluster: &Cluster) -> Result<Sample> {
    let metadata = cluster.metadata(None).await?;
    let requested = metadata.online_partitions().map(|partition| (partition, LATEST)).collect();
    let ends = cluster.offsets(&metadata, &requested, Isolation::Uncommitted).await?;
    let sizes = Box::pin(cluster.topic_sizes(&metadata)).await;
    let partitions: usize = metadata.topics.values().map(|topic| topic.partitions.len()).sum();
    let offline = partitions.saturating_sub(ends.len());
    Ok(Sample { ends, sizes, offline })
}

fn rank(before: &Sample, after: &Sample, time: Duration, by: Measure, max: usize) -> Report {
    let column = match by {
        Measure::Records => 2,
        Measure::Size => 4,
        Measure::Bytes => 5,
        Measure::Local => 6,
    };
    let table = |columns: &'static [&'static str]| {
        let mut table = rows(columns, before, after, time);
        table.keep_largest("localBytes", usize::MAX);
        table.keep_largest("bytes", usize::MAX);
        table.keep_largest(columns[column], max);
        Report::from_table("topics", table)
    };
    let mut report = table(KEYS).with_text(table(HEADINGS).render(Format::Table));
    let offline = before.offline.max(after.offline);
    if offline > 0 {
        report.warnings.push(format!("partitions without a leader are not counted: {offline}"));
    } else if after.ends.is_empty() {
        report.warnings.push("no topics, or ACLs hide them".to_owned());
    }
    let size = after.sizes.sum(after.ends.keys());
    let is_complete = match by {
        Measure::Records => true,
        Measure::Bytes => after.ends.keys().all(|at| written(before, after, at).is_some()),
        Measure::Size => size.bytes.is_some(),
        Measure::Local => size.local_bytes.is_some(),
    };
    if !is_complete {
        let text = "the brokers do not report this measure for some topics, which are ranked last";
        report.warnings.push(text.to_owned());
    }
    report
}

/// A row for each topic.
fn rows(
    columns: &'static [&'static str],
    before: &Sample,
    after: &Sample,
    time: Duration,
) -> Table {
    let mut table = Table::new(columns);
    // The map is sorted, so a topic's partitions are adjacent.
    let ends: Vec<(&Partition, &i64)> = after.ends.iter().collect();
    for topic in ends.chunk_by(|(one, _), (next, _)| one.0 == next.0) {
        let name = topic.first().map(|(partition, _)| &partition.0);
        let records: i64 = topic.iter().map(|(at, end)| progress(&before.ends, at, **end)).sum();
        let size = after.sizes.sum(topic.iter().map(|(at, _)| *at));
        let bytes: Option<i64> = topic.iter().map(|(at, _)| written(before, after, at)).sum();
        table.push([
            json!(name),
            json!(topic.len()),
            json!(records),
            json!(per_second(records, time)),
            json!(size.bytes),
            json!(bytes.map(|bytes| per_second(bytes, time))),
            json!(size.local_bytes),
            json!(size.remote_bytes),
        ]);
    }
    table
}

/// The bytes written to a partition. Without a count from its leader, only 0 can be known.
fn written(before: &Sample, after: &Sample, partition: &Partition) -> Option<i64> {
    match after.sizes.written_since(&before.sizes, partition) {
        Some(bytes) => bytes.try_into().ok(),
        None => (before.ends.get(partition) == after.ends.get(partition)).then_some(0),
    }
}

#[cfg(test)]
mod tests {
    use barnabas_client::cluster::{LeaderSize, Size};

    use super::*;

    /// Topics of one partition: the end offset, and the total, local and appended bytes.
    fn measured(topics: &[(&str, i64, Option<[u64; 3]>)]) -> Sample {
        let mut sample = Sample { ends: Offsets::new(), sizes: TopicSizes::default(), offline: 0 };
        for &(name, end, bytes) in topics {
            sample.ends.insert((name.to_owned(), 0), end);
            let Some([total, local, appended]) = bytes else { continue };
            let (bytes, local_bytes) = (Some(total), Some(local));
            let size = Size { bytes, local_bytes, remote_bytes: Some(total - local) };
            let leader = LeaderSize { partition: 0, size, appended: Some((0, appended)) };
            sample.sizes.add([(name.to_owned(), vec![leader])].into());
        }
        sample
    }

    fn ranked(by: Measure) -> Report {
        let idle = [("full", 9, Some([700, 700, 0])), ("restored", 9, Some([900, 0, 0]))];
        let sample = |flood, end| {
            measured(&[flood, ("busy", end, None), ("empty", 0, None), idle[0], idle[1]])
        };
        // Retention shrinks the flooded topic.
        let before = sample(("flood", 10, Some([500, 300, 1000])), 0);
        let after = sample(("flood", 32, Some([400, 200, 3000])), 50);
        rank(&before, &after, Duration::from_secs(2), by, 10)
    }

    #[test]
    fn reports_written_bytes_rather_than_growth() {
        let rows = ranked(Measure::Records).value();
        let flood = json!({
            "name": "flood", "partitions": 1, "records": 22, "perSecond": 11,
            "bytes": 400, "bytesPerSecond": 1000, "localBytes": 200, "remoteBytes": 200,
        });
        let busy = json!({
            "name": "busy", "partitions": 1, "records": 50, "perSecond": 25,
            "bytes": null, "bytesPerSecond": null, "localBytes": null, "remoteBytes": null,
        });
        assert_eq!((&rows[0], &rows[1]), (&busy, &flood));
        assert_eq!(rows[4]["bytesPerSecond"], 0, "no offset has advanced");
    }

    #[test]
    fn ranks_by_measure_and_then_by_size() {
        for (by, names, warnings) in [
            (Measure::Records, "busy flood restored full empty ", 0),
            (Measure::Bytes, "flood restored full empty busy ", 1),
            (Measure::Size, "restored full flood busy empty ", 1),
            (Measure::Local, "full flood restored busy empty ", 1),
        ] {
            let report = ranked(by);
            assert_eq!(report.render(Format::Name).replace('\n', " "), names);
            assert_eq!(report.warnings.len(), warnings, "{by:?}");
        }
    }
}
