//! `barnabas top topics`: topic throughput and size.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::json;

use super::Sampling;
use crate::admin::rates::{per_second, progress, sample_twice};
use crate::cluster::{Cluster, Isolation, LATEST, Partition};
use crate::error::Result;
use crate::output::{Format, Report, Table};

const KEYS: &[&str] = &["name", "partitions", "records", "perSecond", "bytes", "bytesPerSecond"];
/// As a heading, `RECORDS` would be mistaken for the topic's total. Scripts rely on that key.
const HEADINGS: &[&str] =
    &["name", "partitions", "newRecords", "perSecond", "bytes", "bytesPerSecond"];

type PartitionValues = BTreeMap<Partition, i64>;

/// End offsets and sizes of the partitions that have a leader.
#[derive(Debug)]
struct Sample {
    ends: PartitionValues,
    /// Leader replica sizes, where reported.
    bytes: PartitionValues,
    /// The number of partitions without a leader.
    offline: usize,
}

pub(super) async fn run(cluster: &Cluster, sampling: Sampling) -> Result<Report> {
    let (before, after, time) =
        sample_twice(sampling.interval(), async || sample(cluster).await).await?;
    let table = |columns: &'static [&'static str]| {
        let mut table = growth(columns, &before, &after, time);
        table.keep_largest(columns[2], sampling.max);
        Report::from_table("topics", table)
    };
    let mut report = table(KEYS).with_text(table(HEADINGS).render(Format::Table));
    let offline = before.offline.max(after.offline);
    if offline > 0 {
        report.warnings.push(format!("partitions without a leader are not counted: {offline}"));
    } else if after.ends.is_empty() {
        report.warnings.push("no topics, or ACLs hide them".to_owned());
    }
    Ok(report)
}

async fn sample(cluster: &Cluster) -> Result<Sample> {
    let metadata = cluster.metadata(None).await?;
    let requested = metadata.online_partitions().map(|partition| (partition, LATEST)).collect();
    let ends = cluster.offsets(&metadata, &requested, Isolation::Uncommitted).await?;
    let bytes = cluster.leader_sizes(&metadata).await;
    let partitions: usize = metadata.topics.values().map(|topic| topic.partitions.len()).sum();
    let offline = partitions.saturating_sub(ends.len());
    Ok(Sample { ends, bytes, offline })
}

/// A row for each topic.
fn growth(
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
        // Report no size rather than a misleading partial sum.
        let bytes: Option<i64> = topic.iter().map(|(at, _)| after.bytes.get(*at)).sum();
        let written = topic.iter().map(|(at, _)| {
            let (old, new) = (before.bytes.get(*at)?, after.bytes.get(*at)?);
            // Old records may have been deleted meanwhile.
            Some(new.saturating_sub(*old).max(0))
        });
        let written: Option<i64> = written.sum();
        table.push([
            json!(name),
            json!(topic.len()),
            json!(records),
            json!(per_second(records, time)),
            json!(bytes),
            json!(written.map(|written| per_second(written, time))),
        ]);
    }
    table
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    fn numbers(all: &[(&str, i32, i64)]) -> PartitionValues {
        all.iter().map(|(topic, index, number)| (((*topic).to_owned(), *index), *number)).collect()
    }

    #[test]
    fn computes_rates_between_samples() {
        let before = Sample {
            ends: numbers(&[("a", 0, 10), ("a", 1, 0), ("b", 0, 5)]),
            bytes: numbers(&[("a", 0, 1000), ("a", 1, 300)]),
            offline: 0,
        };
        let after = Sample {
            ends: numbers(&[("a", 0, 30), ("a", 1, 2), ("b", 0, 5)]),
            bytes: numbers(&[("a", 0, 3000), ("a", 1, 200)]),
            offline: 0,
        };
        let table = growth(KEYS, &before, &after, Duration::from_secs(2));
        let shown = Report::from_table("topics", table).render(Format::Json);
        let expected = json!([
            {
                "name": "a", "partitions": 2, "records": 22, "perSecond": 11,
                "bytes": 3200, "bytesPerSecond": 1000,
            },
            {
                "name": "b", "partitions": 1, "records": 0, "perSecond": 0,
                "bytes": null, "bytesPerSecond": null,
            },
        ]);
        assert_eq!(serde_json::from_str::<Value>(&shown).unwrap(), expected);
    }
}
