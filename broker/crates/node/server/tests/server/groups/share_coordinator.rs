//! Mock peers for the group coordinator of a share group.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex};

use barnabas_runtime::network::{Dialer, PeerStream};
use barnabas_wire::api::api_versions::ApiVersion;
use barnabas_wire::api::{
    ApiVersionsResponse, DeleteShareGroupStateRequest, DeleteShareGroupStateResponse,
    InitializeShareGroupStateRequest, InitializeShareGroupStateResponse, ListOffsetsRequest,
    ListOffsetsResponse, ReadShareGroupStateSummaryRequest, ReadShareGroupStateSummaryResponse,
    delete_share_group_state, initialize_share_group_state, list_offsets,
    read_share_group_state_summary,
};
use barnabas_wire::{
    ApiKey, Decoder, ErrorCode, Frame, Message, Request, RequestHeader, Uuid, encode_response,
};
use futures::future::BoxFuture;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};

/// The end offset of every partition.
pub(super) const END: i64 = 10;

/// The start offset of each initialized partition, or -1 if the leader is to choose it.
type States = Arc<Mutex<BTreeMap<(Uuid, i32), i64>>>;

/// A mock peer that keeps share state in memory and leads all partitions.
#[derive(Debug, Default)]
pub(super) struct ShareCoordinator {
    pub states: States,
}

impl Dialer for ShareCoordinator {
    fn dial(&self, _: &str, _: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let (near, far) = tokio::io::duplex(1 << 16);
        tokio::spawn(serve(far, Arc::clone(&self.states)));
        Box::pin(async move { Ok(Box::new(near) as Box<dyn PeerStream>) })
    }
}

async fn serve(mut client: DuplexStream, states: States) {
    while let Ok(size) = client.read_i32().await {
        let mut frame = vec![0; usize::try_from(size).expect("length should be non-negative")];
        client.read_exact(&mut frame).await.expect("request should be readable");
        let mut decoder = Decoder::new(frame.into());
        let header = RequestHeader::decode(&mut decoder).expect("header should decode");
        let response = handle(&header, &mut decoder, &states);
        client.write_all(&response.bytes).await.expect("connection should be open");
    }
}

fn handle(header: &RequestHeader, body: &mut Decoder, states: &States) -> Frame {
    let mut states = states.lock().expect("lock should not be poisoned");
    match header.api_key {
        ApiKey::ApiVersions => respond(header, &versions()),
        ApiKey::InitializeShareGroupState => {
            respond(header, &initialize(read(header, body), &mut states))
        }
        ApiKey::DeleteShareGroupState => respond(header, &delete(read(header, body), &mut states)),
        ApiKey::ReadShareGroupStateSummary => {
            respond(header, &summary(read(header, body), &states))
        }
        ApiKey::ListOffsets => respond(header, &ends(read(header, body))),
        other => panic!("unexpected request {other}"),
    }
}

fn read<R: Request>(header: &RequestHeader, body: &mut Decoder) -> R {
    R::decode(body, header.api_version).expect("request should be readable")
}

fn respond(header: &RequestHeader, response: &impl Message) -> Frame {
    let RequestHeader { api_key, api_version, correlation_id, .. } = header;
    encode_response(*api_key, *api_version, *correlation_id, response)
        .expect("message should encode")
}

fn versions() -> ApiVersionsResponse {
    let served = [
        ApiKey::InitializeShareGroupState,
        ApiKey::DeleteShareGroupState,
        ApiKey::ReadShareGroupStateSummary,
        ApiKey::ListOffsets,
    ];
    let api_keys = served.map(|key| ApiVersion {
        api_key: key as i16,
        min_version: key.versions().min,
        max_version: key.versions().max,
    });
    ApiVersionsResponse { api_keys: api_keys.into(), ..ApiVersionsResponse::default() }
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
