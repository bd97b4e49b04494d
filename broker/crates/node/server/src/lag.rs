//! Measures consumer lag. The group coordinator has the committed offsets and periodically queries
//! each leader for end offsets, regardless of the number of groups. Only share group offsets are
//! read from other brokers.

mod markers;
mod shares;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use barnabas_client::PeerAddress;
use barnabas_groups::GroupProgress;
use barnabas_metadata::Image;
use barnabas_metrics::{GroupLag, HighWatermarks, LagMeter, PartitionLag, TopicLag};
use barnabas_partitions::{PartitionKey, ReadKind};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsResponse, ListOffsetsTopic,
};
use futures::future::join_all;
use tokio::task::yield_now;

use crate::node::Node;

/// Time between measurements. Each waits up to three times [`RESPONSE_TIMEOUT`].
const INTERVAL: Duration = Duration::from_secs(9);
/// Timeout for requests to other brokers.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(3);
/// Bounded so that the leader can serve other clients between requests.
const PARTITIONS_PER_REQUEST: usize = 1_000;
/// Groups measured before yielding to other tasks.
const GROUPS_PER_YIELD: usize = 100;
/// `ListOffsetsRequest.LATEST_TIMESTAMP`.
const LATEST: i64 = -1;
/// `ListOffsetsRequest.CONSUMER_REPLICA_ID`, which selects the high watermark.
const CONSUMER: i32 = -1;

type Partition = (Arc<str>, i32);

/// Periodically measures this broker's groups, less often while its metrics are not scraped.
pub async fn measure_lag(node: Arc<Node>) {
    let mut meter = LagMeter::default();
    loop {
        tokio::time::sleep(INTERVAL).await;
        if node.monitoring.metrics.lags.should_measure() {
            measure(&node, &mut meter).await;
        }
    }
}

/// Measures this broker's groups and updates the lag metrics.
pub async fn measure(node: &Arc<Node>, meter: &mut LagMeter) {
    let mut groups = collect_groups(node).await;
    let ends = ends(node, &groups).await;
    let now_ms = node.clock.monotonic_ms();
    meter.record(&ends, now_ms);
    let mut probes = BTreeMap::new();
    for chunk in groups.chunks(GROUPS_PER_YIELD) {
        probes.extend(meter.probes(chunk));
        yield_now().await;
    }
    markers::probe(node, probes, meter).await;
    for chunk in groups.chunks_mut(GROUPS_PER_YIELD) {
        meter.measure(chunk, &ends, now_ms);
        yield_now().await;
    }
    node.monitoring.metrics.lags.set(groups);
}

/// The groups of this broker, with their offsets.
async fn collect_groups(node: &Arc<Node>) -> Vec<GroupLag> {
    // Share group offsets are remote and may be slow to read. Read local offsets afterwards, so
    // that they are as fresh as the end offsets.
    let mut shares = shares::topics(node).await;
    let mut groups: Vec<GroupLag> = Vec::new();
    for shard in node.coordinators.groups.all() {
        let mut last: Option<String> = None;
        loop {
            let next = shard.progress(last.as_deref(), GROUPS_PER_YIELD);
            let Some(progress) = next.last() else { break };
            last = Some(progress.group.clone());
            groups.extend(next.into_iter().map(|progress| group(progress, &mut shares)));
            yield_now().await;
        }
    }
    groups
}

/// Builds a group's entry. Share group offsets are taken from `shares`.
fn group(progress: GroupProgress, shares: &mut BTreeMap<String, Vec<TopicLag>>) -> GroupLag {
    let GroupProgress { group, members, is_share, topics, subscribed } = progress;
    if is_share {
        let topics = shares.remove(&group);
        let is_left_out = topics.is_none();
        return GroupLag {
            group,
            members,
            topics: topics.unwrap_or_default(),
            uncommitted: BTreeMap::new(),
            is_omitted: is_left_out,
        };
    }
    let topics = topics.into_iter().map(|(topic, offsets)| {
        let offsets = offsets.into_iter().filter(|(_, offset)| *offset >= 0);
        let partitions =
            offsets.map(|(partition, offset)| PartitionLag { partition, offset, lag: None });
        TopicLag { topic, partitions: partitions.collect(), age_ms: None }
    });
    let uncommitted = subscribed.into_iter().map(|topic| (topic, None)).collect();
    GroupLag { group, members, topics: topics.collect(), uncommitted, is_omitted: false }
}

/// The high watermarks of all consumed partitions whose leaders respond.
async fn ends(node: &Arc<Node>, groups: &[GroupLag]) -> HighWatermarks {
    let image = node.cluster.image.load_full();
    let mut ends = HighWatermarks::default();
    let mut remote_by_leader: BTreeMap<i32, Vec<Partition>> = BTreeMap::new();
    let mut consumed = consumed_partitions(groups).await;
    let subscribed: BTreeSet<&String> =
        groups.iter().flat_map(|it| it.uncommitted.keys()).collect();
    for name in subscribed {
        let Some(topic) = image.topics.by_name(name) else { continue };
        consumed.entry(name.as_str()).or_default().extend(topic.partitions.keys().copied());
    }
    for (topic, partitions) in consumed {
        let Some(topic) = image.topics.by_name(topic) else { continue };
        for number in partitions {
            let leader = topic.partition(number).map_or(-1, |partition| partition.leader);
            if leader != node.cluster.identity.node_id {
                remote_by_leader.entry(leader).or_default().push((Arc::clone(&topic.name), number));
                continue;
            }
            let replica =
                node.replicas.partitions.get(&PartitionKey { topic: topic.id, partition: number });
            if let Some(end) = replica.and_then(|replica| replica.latest(ReadKind::Uncommitted)) {
                ends.entry(Arc::clone(&topic.name)).or_default().insert(number, end.offset);
            }
        }
    }
    let responses = remote_by_leader.into_iter().map(|(leader, partitions)| {
        let (node, image) = (Arc::clone(node), Arc::clone(&image));
        let query = async move { list_end_offsets(&node, &image, leader, &partitions).await };
        tokio::time::timeout(RESPONSE_TIMEOUT, query)
    });
    for ((topic, number), end) in join_all(responses).await.into_iter().flatten().flatten() {
        ends.entry(topic).or_default().insert(number, end);
    }
    ends
}

/// The partitions in which some group has an offset.
async fn consumed_partitions(groups: &[GroupLag]) -> BTreeMap<&str, BTreeSet<i32>> {
    let mut read: BTreeMap<&str, BTreeSet<i32>> = BTreeMap::new();
    for chunk in groups.chunks(GROUPS_PER_YIELD) {
        for topic in chunk.iter().flat_map(|group| &group.topics) {
            let partitions = topic.partitions.iter().map(|it| it.partition);
            read.entry(topic.topic.as_str()).or_default().extend(partitions);
        }
        yield_now().await;
    }
    read
}

/// Queries a leader for the high watermarks of its partitions.
async fn list_end_offsets(
    node: &Node,
    image: &Image,
    leader: i32,
    partitions: &[Partition],
) -> Vec<(Partition, i64)> {
    let Some(to) = address(node, image, leader) else { return Vec::new() };
    let mut ends = Vec::with_capacity(partitions.len());
    for query in partitions.chunks(PARTITIONS_PER_REQUEST) {
        match node.cluster.peers.call(&to, request(query), RESPONSE_TIMEOUT).await {
            Ok(response) => ends.extend(found(response)),
            Err(error) => {
                tracing::debug!(leader, %error, "failed to list a leader's end offsets");
                break;
            }
        }
    }
    ends
}

fn address(node: &Node, image: &Image, id: i32) -> Option<PeerAddress> {
    let endpoint = node.replicas.replication.endpoint(image.cluster.broker(id)?)?;
    Some(PeerAddress { id, host: endpoint.host.clone(), port: endpoint.port })
}

fn request(partitions: &[Partition]) -> ListOffsetsRequest {
    let topics = partitions.chunk_by(|one, next| one.0 == next.0).map(|topic_partitions| {
        let partitions = topic_partitions.iter().map(|(_, number)| ListOffsetsPartition {
            partition_index: *number,
            current_leader_epoch: -1,
            timestamp: LATEST,
        });
        ListOffsetsTopic {
            name: topic_partitions[0].0.to_string(),
            partitions: partitions.collect(),
        }
    });
    ListOffsetsRequest {
        replica_id: CONSUMER,
        topics: topics.collect(),
        ..ListOffsetsRequest::default()
    }
}

fn found(response: ListOffsetsResponse) -> impl Iterator<Item = (Partition, i64)> {
    response.topics.into_iter().flat_map(|topic| {
        let name: Arc<str> = Arc::from(topic.name);
        let successful = topic
            .partitions
            .into_iter()
            .filter(|it| it.error_code == ErrorCode::NONE && it.offset >= 0);
        successful.map(move |it| ((Arc::clone(&name), it.partition_index), it.offset))
    })
}

#[cfg(test)]
mod tests {
    use barnabas_wire::api::list_offsets::{
        ListOffsetsPartitionResponse, ListOffsetsTopicResponse,
    };

    use super::*;

    #[tokio::test]
    async fn queries_each_partition_once() {
        let with = |name: &str, offsets: &[(i32, i64)]| {
            let progress = GroupProgress {
                group: name.to_owned(),
                topics: vec![("t".to_owned(), offsets.to_vec())],
                ..GroupProgress::default()
            };
            group(progress, &mut BTreeMap::new())
        };
        let groups = [with("a", &[(0, 5), (1, -1)]), with("b", &[(0, 7), (2, 0)])];
        let read = consumed_partitions(&groups).await;
        assert_eq!(read, BTreeMap::from([("t", BTreeSet::from([0, 2]))]));
        let partitions = [("t", 0), ("t", 2), ("u", 0)];
        let request = request(&partitions.map(|(topic, number)| (Arc::<str>::from(topic), number)));
        let query = request.topics.iter().map(|it| (it.name.as_str(), it.partitions.len()));
        assert_eq!(query.collect::<Vec<_>>(), [("t", 2), ("u", 1)]);
    }

    #[test]
    fn omits_unqueried_share_group() {
        let mut shares = BTreeMap::from([("a".to_owned(), vec![TopicLag::default()])]);
        let found = ["a", "b"].map(|name| {
            let name = name.to_owned();
            let progress =
                GroupProgress { group: name, is_share: true, ..GroupProgress::default() };
            let found = group(progress, &mut shares);
            (found.topics.len(), found.is_omitted)
        });
        assert_eq!(found, [(1, false), (0, true)]);
    }

    #[test]
    fn failed_partition_has_no_end_offset() {
        let partition = |partition_index, error_code, offset| ListOffsetsPartitionResponse {
            partition_index,
            error_code,
            offset,
            ..ListOffsetsPartitionResponse::default()
        };
        let moved = ErrorCode::NOT_LEADER_OR_FOLLOWER;
        let partitions = vec![partition(0, ErrorCode::NONE, 9), partition(1, moved, -1)];
        let topics = vec![ListOffsetsTopicResponse { name: "t".to_owned(), partitions }];
        let response = ListOffsetsResponse { topics, ..ListOffsetsResponse::default() };
        assert_eq!(found(response).collect::<Vec<_>>(), [((Arc::<str>::from("t"), 0), 9)]);
    }
}
