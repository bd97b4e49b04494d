//! `barnabas topic trim`.

use std::collections::BTreeMap;

use barnabas_client::PeerAddress;
use barnabas_wire::api::DeleteRecordsRequest;
use barnabas_wire::api::delete_records::{DeleteRecordsPartition, DeleteRecordsTopic};
use clap::Args;
use jiff::Timestamp;
use serde_json::json;

use crate::cluster::{CHANGE_MS, Cluster, EARLIEST, Isolation, Metadata, Partition};
use crate::error::{Error, Rejection, Result};
use crate::output::{Report, Table};
use crate::position::{Place, Position, locate};

#[derive(Debug, Args)]
pub(crate) struct Trim {
    /// The topic.
    topic: String,
    /// Where it begins afterwards: end for an empty topic, an offset, -10 for the last 10 records
    /// of each partition, @-5m or @2026-12-31T23:59:59Z for a time.
    #[arg(long, value_name = "POSITION", value_parser = Position::parse)]
    #[arg(allow_hyphen_values = true)]
    to: Position,
    /// Only this partition; can be repeated.
    #[arg(short, long = "partition", value_name = "NUMBER")]
    partitions: Vec<i32>,
    /// Only show from where to where.
    #[arg(long)]
    dry_run: bool,
}

/// Deletes the oldest records. Each partition succeeds or fails by itself.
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
    let places = locate(cluster, &metadata, &all, trim.to, Isolation::Uncommitted).await?;
    check_reach(trim.to, &places, Timestamp::now().as_millisecond())?;
    let mut table = Table::new(&["topic", "partition", "before", "after"]);
    let mut note = |index: i32, after: i64| {
        let before = before.get(&(topic.clone(), index));
        table.push([json!(topic), json!(index), json!(before), json!(after)]);
    };
    let mut failures = Vec::new();
    if trim.dry_run {
        for ((_, index), place) in &places {
            note(*index, place.at);
        }
        return Ok(Report::of("offsets", table));
    }
    for (leader, request) in requests(&metadata, topic, &places)? {
        let answer = match cluster.send(leader, request).await {
            Ok(answer) => answer,
            // Other leaders may have deleted records already, and the report must show that.
            Err(error) => {
                failures.push(error.into());
                continue;
            }
        };
        for result in answer.topics.into_iter().flat_map(|topic| topic.partitions) {
            let index = result.partition_index;
            match Rejection::check(format!("{topic}-{index}"), result.error_code, None) {
                Ok(()) => note(index, result.low_watermark),
                Err(refusal) => failures.push(refusal.into()),
            }
        }
    }
    let mut report = Report::of("offsets", table);
    report.failures = failures;
    Ok(report)
}

/// A position after the end is a mistake in a number, or is meant for another partition. To take
/// it for the end would delete all records.
fn check_reach(to: Position, places: &BTreeMap<Partition, Place>, now_ms: i64) -> Result<()> {
    let mistake = match to {
        Position::Offset(offset) => {
            places.iter().find(|(_, place)| place.end < offset).map(|((topic, index), place)| {
                let end = place.end;
                format!("{topic}-{index} ends at {end}, before {offset}: choose with --partition")
            })
        }
        Position::Time(time_ms) if time_ms > now_ms => Some("this time is in the future".into()),
        _ => None,
    };
    let refusal = |it| format!("{it}\nNothing was deleted. `--to end` deletes all records.");
    mistake.map_or(Ok(()), |it| Err(Error::Failed(refusal(it))))
}

/// One request for each leader.
fn requests<'a>(
    metadata: &'a Metadata,
    topic: &str,
    places: &BTreeMap<Partition, Place>,
) -> Result<Vec<(&'a PeerAddress, DeleteRecordsRequest)>> {
    let mut leaders: BTreeMap<&PeerAddress, Vec<DeleteRecordsPartition>> = BTreeMap::new();
    for ((_, index), place) in places {
        let partition = DeleteRecordsPartition { partition_index: *index, offset: place.at };
        leaders.entry(metadata.leader(topic, *index)?).or_default().push(partition);
    }
    let request = |partitions| DeleteRecordsRequest {
        topics: vec![DeleteRecordsTopic { name: topic.to_owned(), partitions }],
        timeout_ms: CHANGE_MS,
    };
    Ok(leaders.into_iter().map(|(leader, partitions)| (leader, request(partitions))).collect())
}

#[cfg(test)]
mod tests {
    use barnabas_wire::api::metadata::{MetadataResponsePartition, MetadataResponseTopic};

    use super::*;

    #[test]
    fn no_position_after_the_end_is_taken_for_the_end() {
        let place = |(index, end)| (("t".to_owned(), index), Place { at: end, end });
        let places = [(0, 4), (1, 2)].map(place).into();
        let refusal = |to| check_reach(to, &places, 1000).err().map(|error| error.to_string());
        for to in [Position::End, Position::Offset(2), Position::Time(1000), Position::Last(0)] {
            assert_eq!(refusal(to), None, "{to:?}");
        }
        assert!(refusal(Position::Offset(3)).unwrap().starts_with("t-1 ends at 2, before 3"));
        assert!(refusal(Position::Time(1001)).unwrap().contains("future"));
    }

    #[test]
    fn each_leader_deletes_what_it_leads() {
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
        let place = |index: i32| (("t".to_owned(), index), Place { at: 7, end: 9 });
        let requests = requests(&metadata, "t", &[0, 1, 2].map(place).into()).unwrap();
        let asked: Vec<(i32, Vec<(i32, i64)>)> = requests
            .iter()
            .map(|(to, request)| {
                let partitions = request.topics[0].partitions.iter();
                (to.id, partitions.map(|it| (it.partition_index, it.offset)).collect())
            })
            .collect();
        assert_eq!(asked, [(1, vec![(0, 7), (2, 7)]), (2, vec![(1, 7)])]);
    }
}
