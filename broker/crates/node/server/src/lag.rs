//! Measures how far groups are behind. The coordinator of a group knows its offsets, and asks the
//! leaders of the partitions for the ends: a request to each, now and then, whatever the number of
//! groups. It has to ask others for the offsets of share groups only.

mod shares;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use barnabas_client::PeerAddress;
use barnabas_groups::Progress;
use barnabas_metadata::Image;
use barnabas_metrics::{Ends, GroupLag, LagMeter, PartitionLag, TopicLag};
use barnabas_partitions::{PartitionKey, ReadKind};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsResponse, ListOffsetsTopic,
};
use futures::future::join_all;
use tokio::task::yield_now;

use crate::node::Node;

/// Time between two measurements. Each waits up to twice [`ANSWER_MAX`]: what is shown is at most
/// 18 s old.
const INTERVAL: Duration = Duration::from_secs(9);
/// How long another broker may take to answer.
const ANSWER_MAX: Duration = Duration::from_secs(3);
/// Partitions in one request: a leader serves others between two of them.
const ASKED_AT_ONCE: usize = 1_000;
/// Groups that are measured without a pause, in which the thread serves clients.
const MEASURED_AT_ONCE: usize = 100;
/// `ListOffsetsRequest.LATEST_TIMESTAMP`.
const LATEST: i64 = -1;
/// `ListOffsetsRequest.CONSUMER_REPLICA_ID`: the answer is the high watermark.
const CONSUMER: i32 = -1;

type Partition = (Arc<str>, i32);

/// Measures the groups of this broker for as long as it runs and somebody reads its metrics.
pub async fn measure_lag(node: Arc<Node>) {
    let mut meter = LagMeter::default();
    loop {
        tokio::time::sleep(INTERVAL).await;
        if node.monitoring.metrics.lags.are_wanted() {
            measure(&node, &mut meter).await;
        } else {
            meter = LagMeter::default();
        }
    }
}

/// Measures the groups of this broker, and shows the result in its metrics.
pub async fn measure(node: &Arc<Node>, meter: &mut LagMeter) {
    let mut groups = unmeasured(node, usize::MAX).await;
    let ends = ends(node, &groups).await;
    let now_ms = node.clock.monotonic_ms();
    meter.note(&ends, now_ms);
    for some in groups.chunks_mut(MEASURED_AT_ONCE) {
        meter.measure(some, &ends, now_ms);
        yield_now().await;
    }
    node.monitoring.metrics.lags.set(groups);
}

/// Measures up to so many groups of this broker, for somebody who looks now and then. Nothing is
/// remembered, so that unread records have no age.
pub async fn measure_some(node: &Arc<Node>, groups_max: usize) -> Vec<GroupLag> {
    let mut groups = unmeasured(node, groups_max).await;
    let ends = ends(node, &groups).await;
    LagMeter::default().measure(&mut groups, &ends, node.clock.monotonic_ms());
    groups
}

/// Up to so many groups of this broker, with their offsets.
async fn unmeasured(node: &Arc<Node>, groups_max: usize) -> Vec<GroupLag> {
    // Others have the offsets of share groups, and may be slow to answer. Those that are committed
    // here are read afterwards, so that they are as new as the ends.
    let mut shares = shares::topics(node, groups_max).await;
    let mut groups: Vec<GroupLag> = Vec::new();
    for shard in node.coordinators.groups.all() {
        let mut last: Option<String> = None;
        loop {
            let room = groups_max - groups.len();
            let next = shard.progress(last.as_deref(), MEASURED_AT_ONCE.min(room));
            let Some(progress) = next.last() else { break };
            last = Some(progress.group.clone());
            groups.extend(next.into_iter().map(|progress| group(progress, &mut shares)));
            yield_now().await;
        }
    }
    groups
}

/// A group with its offsets. `shares` has those of share groups.
fn group(progress: Progress, shares: &mut BTreeMap<String, Vec<TopicLag>>) -> GroupLag {
    let Progress { group, members, is_share, topics } = progress;
    if is_share {
        let topics = shares.remove(&group);
        let is_left_out = topics.is_none();
        return GroupLag { group, members, topics: topics.unwrap_or_default(), is_left_out };
    }
    let topics = topics.into_iter().map(|(topic, offsets)| {
        let offsets = offsets.into_iter().filter(|(_, offset)| *offset >= 0);
        let partitions =
            offsets.map(|(partition, offset)| PartitionLag { partition, offset, lag: None });
        TopicLag { topic, partitions: partitions.collect(), age_ms: None }
    });
    GroupLag { group, members, topics: topics.collect(), is_left_out: false }
}

/// The high watermarks of all partitions that groups read, as far as their leaders answer.
async fn ends(node: &Arc<Node>, groups: &[GroupLag]) -> Ends {
    let image = node.cluster.image.load_full();
    let mut ends = Ends::default();
    let mut elsewhere: BTreeMap<i32, Vec<Partition>> = BTreeMap::new();
    for (topic, partitions) in read_by(groups).await {
        let Some(topic) = image.topics.by_name(topic) else { continue };
        for number in partitions {
            let leader = topic.partition(number).map_or(-1, |partition| partition.leader);
            if leader != node.cluster.identity.node_id {
                elsewhere.entry(leader).or_default().push((Arc::clone(&topic.name), number));
                continue;
            }
            let replica =
                node.replicas.partitions.get(&PartitionKey { topic: topic.id, partition: number });
            if let Some(end) = replica.and_then(|replica| replica.latest(ReadKind::Uncommitted)) {
                ends.entry(Arc::clone(&topic.name)).or_default().insert(number, end.offset);
            }
        }
    }
    let answers = elsewhere.into_iter().map(|(leader, partitions)| {
        let (node, image) = (Arc::clone(node), Arc::clone(&image));
        let asked = async move { ask(&node, &image, leader, &partitions).await };
        tokio::time::timeout(ANSWER_MAX, asked)
    });
    for ((topic, number), end) in join_all(answers).await.into_iter().flatten().flatten() {
        ends.entry(topic).or_default().insert(number, end);
    }
    ends
}

/// The partitions in which some group has an offset.
async fn read_by(groups: &[GroupLag]) -> BTreeMap<&str, BTreeSet<i32>> {
    let mut read: BTreeMap<&str, BTreeSet<i32>> = BTreeMap::new();
    for some in groups.chunks(MEASURED_AT_ONCE) {
        for topic in some.iter().flat_map(|group| &group.topics) {
            let partitions = topic.partitions.iter().map(|it| it.partition);
            read.entry(topic.topic.as_str()).or_default().extend(partitions);
        }
        yield_now().await;
    }
    read
}

/// Asks a leader for the high watermarks of its partitions.
async fn ask(
    node: &Node,
    image: &Image,
    leader: i32,
    partitions: &[Partition],
) -> Vec<(Partition, i64)> {
    let broker = image.cluster.broker(leader);
    let Some(endpoint) = broker.and_then(|broker| node.replicas.replication.endpoint(broker))
    else {
        return Vec::new();
    };
    let to = PeerAddress { id: leader, host: endpoint.host.clone(), port: endpoint.port };
    let mut ends = Vec::with_capacity(partitions.len());
    for asked in partitions.chunks(ASKED_AT_ONCE) {
        match node.cluster.peers.call(&to, request(asked), ANSWER_MAX).await {
            Ok(response) => ends.extend(found(response)),
            Err(error) => {
                tracing::debug!(leader, %error, "cannot ask a leader for the ends of partitions");
                break;
            }
        }
    }
    ends
}

fn request(partitions: &[Partition]) -> ListOffsetsRequest {
    let topics = partitions.chunk_by(|one, next| one.0 == next.0).map(|of_topic| {
        let partitions = of_topic.iter().map(|(_, number)| ListOffsetsPartition {
            partition_index: *number,
            current_leader_epoch: -1,
            timestamp: LATEST,
        });
        ListOffsetsTopic { name: of_topic[0].0.to_string(), partitions: partitions.collect() }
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
        let known = topic
            .partitions
            .into_iter()
            .filter(|it| it.error_code == ErrorCode::NONE && it.offset >= 0);
        known.map(move |it| ((Arc::clone(&name), it.partition_index), it.offset))
    })
}

#[cfg(test)]
mod tests {
    use barnabas_wire::api::list_offsets::{
        ListOffsetsPartitionResponse, ListOffsetsTopicResponse,
    };

    use super::*;

    #[tokio::test]
    async fn leaders_are_asked_for_each_partition_once() {
        let with = |name: &str, offsets: &[(i32, i64)]| {
            let progress = Progress {
                group: name.to_owned(),
                topics: vec![("t".to_owned(), offsets.to_vec())],
                ..Progress::default()
            };
            group(progress, &mut BTreeMap::new())
        };
        let groups = [with("a", &[(0, 5), (1, -1)]), with("b", &[(0, 7), (2, 0)])];
        let read = read_by(&groups).await;
        assert_eq!(read, BTreeMap::from([("t", BTreeSet::from([0, 2]))]));
        let partitions = [("t", 0), ("t", 2), ("u", 0)];
        let request = request(&partitions.map(|(topic, number)| (Arc::<str>::from(topic), number)));
        let asked = request.topics.iter().map(|it| (it.name.as_str(), it.partitions.len()));
        assert_eq!(asked.collect::<Vec<_>>(), [("t", 2), ("u", 1)]);
    }

    #[test]
    fn a_share_group_that_nobody_asked_about_is_left_out() {
        let mut shares = BTreeMap::from([("a".to_owned(), vec![TopicLag::default()])]);
        let found = ["a", "b"].map(|name| {
            let name = name.to_owned();
            let progress = Progress { group: name, is_share: true, ..Progress::default() };
            let found = group(progress, &mut shares);
            (found.topics.len(), found.is_left_out)
        });
        assert_eq!(found, [(1, false), (0, true)]);
    }

    #[test]
    fn a_refused_partition_has_no_end() {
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
