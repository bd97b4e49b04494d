//! Records and offsets.

use barnabas_testkit::kafka::{FETCH_VERSION, PRODUCE_VERSION, batch, now_ms};
use barnabas_wire::api::delete_records::{
    DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic,
};
use barnabas_wire::api::describe_producers::{DescribeProducersRequest, TopicRequest};
use barnabas_wire::api::fetch::{FetchPartition, FetchRequest, FetchTopic};
use barnabas_wire::api::init_producer_id::InitProducerIdRequest;
use barnabas_wire::api::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};
use barnabas_wire::api::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use barnabas_wire::api::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use barnabas_wire::api::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest,
};

use crate::authorization::case::{Row, row};
use crate::authorization::permission::{Operation, ResourceType};
use crate::authorization::resources::{ABSENT, ResourceIds, existing_and_absent};

pub(super) fn rows() -> Vec<Row> {
    use Operation::{Alter, ClusterAction, Delete, Describe, IdempotentWrite, Read, Write};
    use ResourceType::{Cluster, Topic};
    vec![
        row(&[(Write, Topic)], produce).with_version(PRODUCE_VERSION),
        row(&[(Write, Topic)], produce),
        row(&[(Write, Topic)], |ids| ProduceRequest {
            transactional_id: Some("unused".to_owned()),
            ..produce(ids)
        })
        .with_label("with a transactional id, outside of transactions"),
        row(&[(Read, Topic)], fetch).with_version(FETCH_VERSION),
        row(&[(Read, Topic)], fetch),
        row(&[(Describe, Topic)], |_| ListOffsetsRequest {
            replica_id: -1,
            topics: existing_and_absent().map(offsets_of).into(),
            ..ListOffsetsRequest::default()
        }),
        row(&[(Delete, Topic)], |_| DeleteRecordsRequest {
            topics: existing_and_absent().map(deletion).into(),
            timeout_ms: 1_000,
        }),
        row(&[(Describe, Topic)], |_| epochs()),
        row(&[(ClusterAction, Cluster)], |_| epochs()).with_label("of a broker"),
        row(&[(Read, Topic)], |_| DescribeProducersRequest {
            topics: existing_and_absent()
                .map(|name| TopicRequest { name, partition_indexes: vec![0] })
                .into(),
        }),
        row(&[(IdempotentWrite, Cluster)], |_| producer()),
        row(&[(Write, Topic)], |_| producer()).with_label("for a topic"),
        row(&[(ClusterAction, Cluster)], |_| markers()),
        row(&[(Alter, Cluster)], |_| markers()).with_label("of an administrator"),
    ]
}

fn produce(ids: &ResourceIds) -> ProduceRequest {
    let topic = |name: String| TopicProduceData {
        topic_id: ids.id(&name),
        name,
        partition_data: vec![PartitionProduceData {
            index: 0,
            records: Some(batch(now_ms(), [&b"x"[..]])),
        }],
    };
    ProduceRequest {
        acks: -1,
        timeout_ms: 10_000,
        topic_data: existing_and_absent().map(topic).into(),
        ..ProduceRequest::default()
    }
}

fn fetch(ids: &ResourceIds) -> FetchRequest {
    let topic = |name: String| FetchTopic {
        topic_id: ids.id(&name),
        topic: name,
        partitions: vec![FetchPartition { partition_max_bytes: 1_024, ..Default::default() }],
    };
    FetchRequest {
        max_bytes: 1_024,
        topics: existing_and_absent().map(topic).into(),
        ..FetchRequest::default()
    }
}

fn offsets_of(name: String) -> ListOffsetsTopic {
    let latest = ListOffsetsPartition { timestamp: -1, ..ListOffsetsPartition::default() };
    ListOffsetsTopic { name, partitions: vec![latest] }
}

fn deletion(name: String) -> DeleteRecordsTopic {
    DeleteRecordsTopic { name, partitions: vec![DeleteRecordsPartition::default()] }
}

fn epochs() -> OffsetForLeaderEpochRequest {
    let topic = |topic| OffsetForLeaderTopic {
        topic,
        partitions: vec![OffsetForLeaderPartition::default()],
    };
    OffsetForLeaderEpochRequest {
        topics: existing_and_absent().map(topic).into(),
        ..Default::default()
    }
}

fn producer() -> InitProducerIdRequest {
    InitProducerIdRequest { transactional_id: None, ..InitProducerIdRequest::default() }
}

/// For a topic that does not exist: nothing is written.
fn markers() -> WriteTxnMarkersRequest {
    let topic = WritableTxnMarkerTopic { name: ABSENT.to_owned(), partition_indexes: vec![0] };
    let marker = WritableTxnMarker { topics: vec![topic], ..WritableTxnMarker::default() };
    WriteTxnMarkersRequest { markers: vec![marker] }
}
