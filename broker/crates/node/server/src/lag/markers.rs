//! Finds transaction markers at committed offsets. Many clients commit the offset after the last
//! record, so a group that has read everything stays behind the marker that follows it.

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_metadata::Image;
use barnabas_metrics::LagMeter;
use barnabas_partitions::{PartitionKey, ReadKind, ReadParams, Replica};
use barnabas_records::Batches;
use barnabas_runtime::machine;
use barnabas_wire::api::fetch::{
    FetchPartition, FetchRequest, FetchResponse, FetchTopic, PartitionData,
};
use barnabas_wire::{ErrorCode, Records, VersionRange};
use bytes::Bytes;
use futures::future::join_all;
use tokio::task::yield_now;
use tokio::time::timeout;

use super::{PARTITIONS_PER_REQUEST, Partition, RESPONSE_TIMEOUT, address};
use crate::node::Node;

/// Bytes to read per partition. A batch that does not fit is not a marker.
const READ_MAX: u16 = 1_024;
/// Later versions identify topics by ID.
const VERSIONS: VersionRange = VersionRange { min: 4, max: 12 };

type Offsets = BTreeMap<Partition, i64>;

/// Reads at `offsets` and passes the results to `meter`, which asks again for the others.
pub(super) async fn probe(node: &Node, offsets: Offsets, meter: &mut LagMeter) {
    let image = node.cluster.image.load_full();
    let mut remote: BTreeMap<i32, Vec<(Partition, i64)>> = BTreeMap::new();
    for ((name, index), offset) in &offsets {
        let Some(topic) = image.topics.by_name(name) else { continue };
        let leader = topic.partition(*index).map_or(-1, |partition| partition.leader);
        if leader != node.cluster.identity.node_id {
            remote.entry(leader).or_default().push(((Arc::clone(name), *index), *offset));
            continue;
        }
        let key = PartitionKey { topic: topic.id, partition: *index };
        let Some(replica) = node.replicas.partitions.get(&key) else { continue };
        if let Some(markers) = machine::wait_for_disk(|| read_local(&replica, *offset)) {
            meter.record_probe(name, *index, *offset, markers);
        }
        yield_now().await;
    }
    let mut fetches = Vec::new();
    for (leader, led) in &remote {
        fetches.push(fetch(node, &image, *leader, request(led)));
    }
    let responses = join_all(fetches).await;
    for topic in responses.into_iter().flatten().flat_map(|response| response.responses) {
        let name: Arc<str> = Arc::from(topic.topic);
        for data in topic.partitions {
            let offset = offsets.get(&(Arc::clone(&name), data.partition_index));
            if let Some((offset, markers)) = offset.zip(fetched_markers(&data)) {
                meter.record_probe(&name, data.partition_index, *offset, markers);
            }
        }
    }
}

fn read_local(replica: &Replica, offset: i64) -> Option<usize> {
    if offset < replica.log.local_start_offset() {
        // A deleted offset holds no record. A tiered one is assumed to hold one.
        return Some(usize::from(!replica.log.has_remote()));
    }
    let read = replica.read(&ReadParams {
        offset,
        max_bytes: READ_MAX.into(),
        min_one: false,
        kind: ReadKind::Uncommitted,
        leader_only: true,
        current_leader_epoch: -1,
        last_fetched_epoch: -1,
    });
    let Some(range) = read.ok()?.range else { return Some(0) };
    range.read().ok().map(leading_markers)
}

async fn fetch(
    node: &Node,
    image: &Image,
    leader: i32,
    request: FetchRequest,
) -> Option<FetchResponse> {
    let to = address(node, image, leader)?;
    let call = node.cluster.peers.call_in(&to, VERSIONS, request, RESPONSE_TIMEOUT);
    timeout(RESPONSE_TIMEOUT, call).await.ok()?.ok()
}

fn request(offsets: &[(Partition, i64)]) -> FetchRequest {
    let offsets = &offsets[..offsets.len().min(PARTITIONS_PER_REQUEST)];
    let topics = offsets.chunk_by(|(one, _), (next, _)| one.0 == next.0).map(|of_topic| {
        let partitions = of_topic.iter().map(|((_, index), offset)| FetchPartition {
            partition: *index,
            fetch_offset: *offset,
            partition_max_bytes: READ_MAX.into(),
            ..FetchPartition::default()
        });
        let ((name, _), _) = &of_topic[0];
        FetchTopic {
            topic: name.to_string(),
            partitions: partitions.collect(),
            ..FetchTopic::default()
        }
    });
    FetchRequest { max_bytes: i32::MAX, topics: topics.collect(), ..FetchRequest::default() }
}

fn fetched_markers(data: &PartitionData) -> Option<usize> {
    match data.error_code {
        // A denied read counts as a record, because every retry would enter the audit log.
        ErrorCode::NONE | ErrorCode::TOPIC_AUTHORIZATION_FAILED => {
            Some(data.records.as_ref().and_then(Records::bytes).cloned().map_or(0, leading_markers))
        }
        // A deleted offset holds no record.
        ErrorCode::OFFSET_OUT_OF_RANGE => Some(1),
        _ => None,
    }
}

fn leading_markers(bytes: Bytes) -> usize {
    Batches::new(bytes).map_while(Result::ok).take_while(|it| it.header.is_control()).count()
}

#[cfg(test)]
mod tests {
    use barnabas_records::{BatchBuilder, BatchOptions};

    use super::*;

    #[test]
    fn counts_markers_before_first_record() {
        let batches = [true, true, false, true].map(|control| {
            let mut batch = BatchBuilder::new(BatchOptions { control, ..BatchOptions::default() });
            batch.append(0, None, Some(b"value"));
            batch.build().to_bytes().to_vec()
        });
        let records = Some(Records::Inline(batches.concat().into()));
        let mut data = PartitionData { records, ..PartitionData::default() };
        assert_eq!(fetched_markers(&data), Some(2));
        data.error_code = ErrorCode::NOT_LEADER_OR_FOLLOWER;
        assert_eq!(fetched_markers(&data), None);
    }
}
