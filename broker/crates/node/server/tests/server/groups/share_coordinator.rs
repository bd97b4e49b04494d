//! Mock peers for the group coordinator of a share group.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex};

use barnabas_runtime::network::{Dialer, PeerStream};
use barnabas_wire::api::{
    DeleteShareGroupStateRequest, DeleteShareGroupStateResponse, InitializeShareGroupStateRequest,
    InitializeShareGroupStateResponse, ListOffsetsRequest, ListOffsetsResponse,
    ReadShareGroupStateSummaryRequest, ReadShareGroupStateSummaryResponse,
    delete_share_group_state, initialize_share_group_state, list_offsets,
    read_share_group_state_summary,
};
use barnabas_wire::{ApiKey, ErrorCode, Uuid};
use futures::future::BoxFuture;

use super::broker::OTHER_NODE;
use super::peers::{self, Received};

/// The end offset of every partition.
pub(super) const END: i64 = 10;
/// The revision of every state, which a deletion must name.
const REVISION: i64 = 7;
const SERVED: [ApiKey; 4] = [
    ApiKey::InitializeShareGroupState,
    ApiKey::DeleteShareGroupState,
    ApiKey::ReadShareGroupStateSummary,
    ApiKey::ListOffsets,
];

/// The start offset of each initialized partition, or -1 if the leader is to choose it.
type States = Arc<Mutex<BTreeMap<(Uuid, i32), i64>>>;

/// A mock peer that keeps share state in memory and leads all partitions.
#[derive(Debug, Default)]
pub(super) struct ShareCoordinator {
    pub states: States,
}

impl Dialer for ShareCoordinator {
    fn dial(&self, _: &str, _: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let states = Arc::clone(&self.states);
        peers::connect(OTHER_NODE, &SERVED, move |received| handle(received, &states))
    }
}

fn handle(received: Received, states: &States) {
    let mut states = states.lock().expect("lock should not be poisoned");
    match received.api_key() {
        ApiKey::InitializeShareGroupState => received.serve(|it| initialize(it, &mut states)),
        ApiKey::DeleteShareGroupState => received.serve(|it| delete(it, &mut states)),
        ApiKey::ReadShareGroupStateSummary => received.serve(|it| summary(it, &states)),
        ApiKey::ListOffsets => received.serve(ends),
        other => panic!("unexpected request {other}"),
    }
}

fn initialize(
    request: InitializeShareGroupStateRequest,
    states: &mut BTreeMap<(Uuid, i32), i64>,
) -> InitializeShareGroupStateResponse {
    use initialize_share_group_state::{InitializeStateResult, PartitionResult};
    let mut results = Vec::new();
    for topic in request.topics {
        let topic_id = topic.topic_id;
        let partitions = topic.partitions.into_iter().map(|data| {
            states.insert((topic_id, data.partition), data.start_offset);
            PartitionResult { partition: data.partition, ..PartitionResult::default() }
        });
        results.push(InitializeStateResult { topic_id, partitions: partitions.collect() });
    }
    InitializeShareGroupStateResponse { results }
}

fn delete(
    request: DeleteShareGroupStateRequest,
    states: &mut BTreeMap<(Uuid, i32), i64>,
) -> DeleteShareGroupStateResponse {
    use delete_share_group_state::{DeleteStateResult, PartitionResult};
    let mut results = Vec::new();
    for topic in request.topics {
        let topic_id = topic.topic_id;
        let partitions = topic.partitions.into_iter().map(|data| {
            assert_eq!(data.revision, REVISION);
            states.remove(&(topic_id, data.partition));
            PartitionResult { partition: data.partition, ..PartitionResult::default() }
        });
        results.push(DeleteStateResult { topic_id, partitions: partitions.collect() });
    }
    DeleteShareGroupStateResponse { results }
}

fn summary(
    request: ReadShareGroupStateSummaryRequest,
    states: &BTreeMap<(Uuid, i32), i64>,
) -> ReadShareGroupStateSummaryResponse {
    use read_share_group_state_summary::{PartitionResult, ReadStateSummaryResult};
    let topics = request.topics.into_iter().map(|topic| {
        let topic_id = topic.topic_id;
        let partitions = topic.partitions.into_iter().map(|data| PartitionResult {
            partition: data.partition,
            start_offset: states.get(&(topic_id, data.partition)).copied().unwrap_or(-1),
            delivery_complete_count: 1,
            revision: REVISION,
            ..PartitionResult::default()
        });
        ReadStateSummaryResult { topic_id, partitions: partitions.collect() }
    });
    ReadShareGroupStateSummaryResponse { results: topics.collect() }
}

fn ends(request: ListOffsetsRequest) -> ListOffsetsResponse {
    let topics = request.topics.into_iter().map(|topic| {
        let partitions =
            topic.partitions.iter().map(|data| list_offsets::ListOffsetsPartitionResponse {
                partition_index: data.partition_index,
                error_code: ErrorCode::NONE,
                offset: END,
                ..list_offsets::ListOffsetsPartitionResponse::default()
            });
        list_offsets::ListOffsetsTopicResponse {
            partitions: partitions.collect(),
            name: topic.name,
        }
    });
    ListOffsetsResponse { topics: topics.collect(), ..ListOffsetsResponse::default() }
}
