//! `barnabas topic trim`.

use std::collections::BTreeMap;

use barnabas_client::PeerAddress;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::DeleteRecordsRequest;
use barnabas_wire::api::delete_records::{DeleteRecordsPartition, DeleteRecordsTopic};
use clap::Args;
use jiff::Timestamp;
use serde_json::json;

use crate::cluster::position::{OffsetRange, Position, locate};
use crate::cluster::{Cluster, EARLIEST, Isolation, Metadata, OPERATION_TIMEOUT_MS, Partition};
use crate::error::{Error, Rejection, Result};
use crate::output::{Report, Table};

#[derive(Debug, Args)]
pub(crate) struct Trim {
    /// Topic to trim.
    topic: String,
    /// New start position: end (delete all records), an offset, -10 (keep the last 10 records of
    /// each partition), or a time such as @-5m or @2026-12-31T23:59:59Z.
    #[arg(long, value_name = "POSITION", value_parser = Position::parse_strict)]
    #[arg(allow_hyphen_values = true)]
    to: Position,
    /// Partition to trim (repeatable; default: all).
    #[arg(short, long = "partition", value_name = "NUMBER")]
    partitions: Vec<i32>,
    /// Print the current and new start offsets without deleting records.
    #[arg(long)]
    dry_run: bool,
}

/// Deletes the oldest records. Partitions succeed or fail independently.
pub(super) async fn run(cluster: &Cluster, trim: &Trim) -> Result<Report> {
    let topic = &trim.topic;
    let metadata = cluster.metadata(Some(std::slice::from_ref(topic))).await?;
    let mut all = metadata.partitions(topic)?;
    for index in &trim.partitions {
        metadata.leader(topic, *index)?;
    }
    all.retain(|(_, index)| trim.partitions.is_empty() || trim.partitions.contains(index));
    let earliest = all.iter().map(|partition| (partition.clone(), EARLIEST)).collect();
    let before = cluster.offsets(&metadata, &earliest, Isolation::Uncommitted).await?;
    let ranges = locate(cluster, &metadata, &all, trim.to, Isolation::Uncommitted).await?;
    check_in_range(trim.to, &ranges, Timestamp::now().as_millisecond())?;
    let mut table = Table::new(&["topic", "partition", "before", "after"]);
    let mut note = |index: i32, after: i64| {
        let before = before.get(&(topic.clone(), index));
        table.push([json!(topic), json!(index), json!(before), json!(after)]);
    };
    let mut failures = Vec::new();
    if trim.dry_run {
        for ((_, index), range) in &ranges {
            note(*index, range.start);
        }
        return Ok(Report::from_table("offsets", table));
    }
    for (leader, request) in requests(&metadata, topic, &ranges)? {
        let response = match cluster.send(leader, request).await {
            Ok(response) => response,
            // Other leaders may have deleted records already, and the report must show that.
            Err(error) => {
                failures.push(error.into());
                continue;
            }
        };
        for result in response.topics.into_iter().flat_map(|topic| topic.partitions) {
            let (index, code) = (result.partition_index, result.error_code);
            match Rejection::check(format!("{topic}-{index}"), code, explanation(code)) {
                Ok(()) => note(index, result.low_watermark),
                Err(rejection) => failures.push(rejection.into()),
            }
        }
    }
    let mut report = Report::from_table("offsets", table);
    report.failures = failures;
    Ok(report)
}

/// The response has no error message.
fn explanation(code: ErrorCode) -> Option<String> {
    let text = match code {
        ErrorCode::POLICY_VIOLATION => {
            "the topic is compacted, belongs to the Schema Registry, or is copied by a cluster \
             link: see `barnabas topic describe`"
        }
        ErrorCode::REQUEST_TIMED_OUT => {
            "the records may be deleted, but a replica has not confirmed it: repeat the command \
             when all brokers are running"
        }
        _ => return None,
    };
    Some(text.to_owned())
}

/// Rejects a position past the end, which is probably a typo or intended for another partition.
/// Clamping it would delete all records.
fn check_in_range(
    to: Position,
    ranges: &BTreeMap<Partition, OffsetRange>,
    now_ms: i64,
) -> Result<()> {
    let problem = match to {
        Position::Offset(offset) => {
            ranges.iter().find(|(_, range)| range.end < offset).map(|((topic, index), range)| {
                let end = range.end;
                format!("{topic}-{index} ends at {end}, before {offset}: select with --partition")
            })
        }
        Position::Time(time_ms) if time_ms > now_ms => Some("timestamp is in the future".into()),
        _ => None,
    };
    let rejection = |it| format!("{it}\nNothing was deleted. `--to end` deletes all records.");
    problem.map_or(Ok(()), |it| Err(Error::Failed(rejection(it))))
}

/// One request for each leader.
fn requests<'a>(
    metadata: &'a Metadata,
    topic: &str,
    ranges: &BTreeMap<Partition, OffsetRange>,
) -> Result<Vec<(&'a PeerAddress, DeleteRecordsRequest)>> {
    let request = |ranges: BTreeMap<Partition, OffsetRange>| {
        let partitions = ranges
            .into_iter()
            .map(|((_, partition_index), range)| DeleteRecordsPartition {
                partition_index,
                offset: range.start,
            })
            .collect();
        DeleteRecordsRequest {
            topics: vec![DeleteRecordsTopic { name: topic.to_owned(), partitions }],
            timeout_ms: OPERATION_TIMEOUT_MS,
        }
    };
    let leaders = metadata.group_by_leader(ranges)?;
    Ok(leaders.into_iter().map(|(leader, ranges)| (leader, request(ranges))).collect())
}

#[cfg(test)]
mod tests {
    use barnabas_wire::api::metadata::{MetadataResponsePartition, MetadataResponseTopic};

    use super::*;

    #[test]
    fn rejects_positions_past_the_end() {
        let range = |(index, end)| (("t".to_owned(), index), OffsetRange { start: end, end });
        let ranges = [(0, 4), (1, 2)].map(range).into();
        let rejection = |to| check_in_range(to, &ranges, 1000).err().map(|error| error.to_string());
        for to in [Position::End, Position::Offset(2), Position::Time(1000), Position::Last(0)] {
            assert_eq!(rejection(to), None, "{to:?}");
        }
        assert!(rejection(Position::Offset(3)).unwrap().starts_with("t-1 ends at 2, before 3"));
        assert!(rejection(Position::Time(1001)).unwrap().contains("future"));
    }

    #[test]
    fn explains_policy_violations_and_timeouts() {
        assert!(explanation(ErrorCode::REQUEST_TIMED_OUT).unwrap().contains("may be deleted"));
        assert!(explanation(ErrorCode::POLICY_VIOLATION).unwrap().contains("cluster link"));
        assert_eq!(explanation(ErrorCode::TOPIC_AUTHORIZATION_FAILED), None);
    }

    #[test]
    fn groups_partitions_by_leader() {
        let partition = |(partition_index, leader_id)| MetadataResponsePartition {
            partition_index,
            leader_id,
            ..MetadataResponsePartition::default()
        };
        let partitions = [(0, 1), (1, 2), (2, 1)].map(partition).into();
        let topic = MetadataResponseTopic { partitions, ..MetadataResponseTopic::default() };
        let broker = |id: i32| (id, PeerAddress { id, host: "b".to_owned(), port: 9092 });
        let (brokers, topics) = ([1, 2].map(broker).into(), [("t".to_owned(), topic)].into());
        let metadata = Metadata { brokers, topics, ..Metadata::default() };
        let range = |index: i32| (("t".to_owned(), index), OffsetRange { start: 7, end: 9 });
        let requests = requests(&metadata, "t", &[0, 1, 2].map(range).into()).unwrap();
        let actual: Vec<(i32, Vec<(i32, i64)>)> = requests
            .iter()
            .map(|(to, request)| {
                let partitions = request.topics[0].partitions.iter();
                (to.id, partitions.map(|it| (it.partition_index, it.offset)).collect())
            })
            .collect();
        assert_eq!(actual, [(1, vec![(0, 7), (2, 7)]), (2, vec![(1, 7)])]);
    }
}
