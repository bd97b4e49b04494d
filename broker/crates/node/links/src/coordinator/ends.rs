//! Reads the source's end offsets. Unlike `Client::offsets`, a failed partition neither delays nor
//! hides the others, and leader epochs are checked.

use std::collections::BTreeMap;

use barnabas_client::PeerAddress;
use barnabas_client::cluster::{Client, ClientError, Isolation, LATEST, Metadata};
use barnabas_link_core::coordinator::{Observation, SourceEnd};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::list_offsets::{ListOffsetsPartition, ListOffsetsTopic};
use barnabas_wire::api::{ListOffsetsRequest, ListOffsetsResponse};
use futures::future::join_all;

use super::failure::{check, failure};

const WHAT: &str = "end offsets";
const TIMEOUT_MS: i32 = 10_000;

/// Fills in the ends of the topics in `source`, with two requests for each leader.
pub(super) async fn read(client: &Client, metadata: &Metadata, source: &mut Observation) {
    let requests = by_leader(metadata, source);
    let mut calls = Vec::new();
    for (leader, topics) in &requests {
        calls.push(list(client, leader, topics));
    }
    let results = join_all(calls).await;
    for (topics, result) in requests.values().zip(results) {
        match result {
            Ok((ends, stable)) => record(&ends, &stable, source),
            Err(error) => {
                source.problems.extend(topics.iter().map(|it| failure(WHAT, &it.name, &error)));
            }
        }
    }
}

fn by_leader(
    metadata: &Metadata,
    source: &mut Observation,
) -> BTreeMap<PeerAddress, Vec<ListOffsetsTopic>> {
    let mut requests: BTreeMap<PeerAddress, Vec<ListOffsetsTopic>> = BTreeMap::new();
    for (name, topic) in metadata.topics.iter().filter(|it| source.topics.contains_key(it.0)) {
        let mut leaders: BTreeMap<i32, Vec<ListOffsetsPartition>> = BTreeMap::new();
        for partition in &topic.partitions {
            leaders.entry(partition.leader_id).or_default().push(ListOffsetsPartition {
                partition_index: partition.partition_index,
                current_leader_epoch: partition.leader_epoch,
                timestamp: LATEST,
            });
        }
        for (leader, partitions) in leaders {
            if let Some(leader) = metadata.brokers.get(&leader) {
                let topic = ListOffsetsTopic { name: name.clone(), partitions };
                requests.entry(leader.clone()).or_default().push(topic);
            } else {
                source.problems.extend(check(WHAT, name, ErrorCode::LEADER_NOT_AVAILABLE).err());
            }
        }
    }
    requests
}

/// Reads the stable offsets last, so that a write in between does not look like a transaction.
async fn list(
    client: &Client,
    leader: &PeerAddress,
    topics: &[ListOffsetsTopic],
) -> Result<(ListOffsetsResponse, ListOffsetsResponse), ClientError> {
    let request = |isolation: Isolation| ListOffsetsRequest {
        replica_id: -1,
        isolation_level: isolation.code(),
        topics: topics.to_vec(),
        timeout_ms: TIMEOUT_MS,
    };
    let ends = client.send(leader, request(Isolation::Uncommitted)).await?;
    Ok((ends, client.send(leader, request(Isolation::Committed)).await?))
}

fn record(ends: &ListOffsetsResponse, stable: &ListOffsetsResponse, source: &mut Observation) {
    let (ends, stable) = (offsets(ends, source), offsets(stable, source));
    for ((name, index), end) in ends {
        if let Some(&stable) = stable.get(&(name, index))
            && let Some(slot) = source.topics.get_mut(name).and_then(|it| it.ends.get_mut(index))
        {
            *slot = Some(SourceEnd { offset: end.max(stable), stable });
        }
    }
}

fn offsets<'a>(
    response: &'a ListOffsetsResponse,
    source: &mut Observation,
) -> BTreeMap<(&'a str, usize), i64> {
    let mut offsets = BTreeMap::new();
    for topic in response.topics.iter().filter(|it| source.topics.contains_key(&it.name)) {
        let failed = topic.partitions.iter().find(|it| !it.error_code.is_none());
        source.problems.extend(failed.and_then(|it| check(WHAT, &topic.name, it.error_code).err()));
        for partition in topic.partitions.iter().filter(|it| it.error_code.is_none()) {
            if let (Ok(index), 0..) = (usize::try_from(partition.partition_index), partition.offset)
            {
                offsets.insert((topic.name.as_str(), index), partition.offset);
            }
        }
    }
    offsets
}
