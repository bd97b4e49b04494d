//! Finds transaction markers at committed offsets. Many clients commit the offset after the last
//! record, so a group that has read everything stays behind the marker that follows it.
//! Aborted records count as markers, because `read_committed` consumers never receive them.

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_client::cluster::{AbortedFilter, Isolation};
use barnabas_metadata::Image;
use barnabas_metrics::LagMeter;
use barnabas_partitions::{PartitionKey, ReadKind, ReadParams, Replica};
use barnabas_records::Batches;
use barnabas_runtime::machine;
use barnabas_wire::api::fetch::{
    AbortedTransaction, FetchPartition, FetchRequest, FetchResponse, FetchTopic, PartitionData,
};
use barnabas_wire::{ErrorCode, Records, VersionRange};
use bytes::Bytes;
use futures::future::join_all;
use tokio::task::yield_now;
use tokio::time::timeout;

use super::{Partition, RESPONSE_TIMEOUT, address};
use crate::node::Node;

/// Bytes to read per partition. A batch that does not fit counts as unread.
const READ_MAX: u16 = 16 << 10;
const PARTITIONS_PER_REQUEST: usize = 200;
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
            if let Some(offset) = offset
                && let Some(markers) = fetched_markers(&data, *offset)
            {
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
        kind: ReadKind::Committed,
        leader_only: true,
        current_leader_epoch: -1,
        last_fetched_epoch: -1,
    });
    // An open transaction may still be aborted.
    let read = read.ok().filter(|it| offset < it.last_stable_offset)?;
    let Some(range) = read.range else { return Some(0) };
    let aborted = read.aborted.into_iter().flatten().map(|it| AbortedTransaction {
        producer_id: it.producer_id,
        first_offset: it.first_offset,
    });
    Some(leading_markers(replica.log.load(&range).ok()?, aborted.collect(), offset))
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
    FetchRequest {
        max_bytes: i32::MAX,
        isolation_level: Isolation::Committed.code(),
        topics: topics.collect(),
        ..FetchRequest::default()
    }
}

fn fetched_markers(data: &PartitionData, offset: i64) -> Option<usize> {
    match data.error_code {
        // A denied read counts as a record, because every retry would enter the audit log.
        ErrorCode::TOPIC_AUTHORIZATION_FAILED => Some(0),
        ErrorCode::NONE if offset < data.last_stable_offset => {
            let bytes = data.records.as_ref().and_then(Records::bytes).cloned().unwrap_or_default();
            let aborted = data.aborted_transactions.clone().unwrap_or_default();
            Some(leading_markers(bytes, aborted, offset))
        }
        // A deleted offset holds no record.
        ErrorCode::OFFSET_OUT_OF_RANGE => Some(1),
        _ => None,
    }
}

fn leading_markers(bytes: Bytes, aborted: Vec<AbortedTransaction>, offset: i64) -> usize {
    let mut filter = AbortedFilter::new(aborted);
    let batches = Batches::new(bytes).map_while(Result::ok);
    let last = batches.take_while(|it| filter.hides(&it.header)).last();
    last.and_then(|it| usize::try_from(it.header.next_offset() - offset).ok()).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use barnabas_records::{BatchBuilder, BatchOptions, ProducerFields};

    use super::*;

    #[test]
    fn counts_markers_and_aborted_records_before_first_record() {
        let batches = [5, 6, 7, 8, 9].map(|base_offset: i64| {
            let mut batch = BatchBuilder::new(BatchOptions {
                base_offset,
                producer: ProducerFields { id: 1, epoch: 0, base_sequence: 0 },
                transactional: true,
                control: base_offset % 2 != 0,
                ..BatchOptions::default()
            });
            batch.append(0, None, Some(b"value"));
            batch.build().to_bytes().to_vec()
        });
        let records = Some(Records::Inline(batches.concat().into()));
        let mut data =
            PartitionData { records, last_stable_offset: 10, ..PartitionData::default() };
        assert_eq!(fetched_markers(&data, 5), Some(1));
        data.aborted_transactions =
            Some(vec![AbortedTransaction { producer_id: 1, first_offset: 6 }]);
        assert_eq!(fetched_markers(&data, 5), Some(3));
        assert_eq!(fetched_markers(&data, 10), None, "an open transaction");
        data.error_code = ErrorCode::NOT_LEADER_OR_FOLLOWER;
        assert_eq!(fetched_markers(&data, 5), None);
    }
}
