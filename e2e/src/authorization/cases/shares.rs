//! Share groups.

use std::time::Duration;

use barnabas_testkit::cluster::until;
use barnabas_testkit::error::Result;
use barnabas_wire::api::alter_share_group_offsets::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsRequestPartition,
    AlterShareGroupOffsetsRequestTopic,
};
use barnabas_wire::api::delete_share_group_offsets::{
    DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsRequestTopic,
};
use barnabas_wire::api::delete_share_group_state::{self, DeleteShareGroupStateRequest};
use barnabas_wire::api::initialize_share_group_state::{self, InitializeShareGroupStateRequest};
use barnabas_wire::api::read_share_group_state::{self, ReadShareGroupStateRequest};
use barnabas_wire::api::read_share_group_state_summary::{self, ReadShareGroupStateSummaryRequest};
use barnabas_wire::api::share_acknowledge::ShareAcknowledgeRequest;
use barnabas_wire::api::share_fetch::{FetchPartition, FetchTopic, ShareFetchRequest};
use barnabas_wire::api::write_share_group_state::{self, WriteShareGroupStateRequest};
use barnabas_wire::{ErrorCode, Request};

use crate::authorization::case::{Row, row};
use crate::authorization::permission::{Operation, ResourceType};
use crate::authorization::resources::{GROUP, ResourceIds, TOPIC, existing_and_absent};
use crate::authorization::server::{ADMIN, ListenerType, Server};

/// An unknown member id.
const MEMBER: &str = "nobody";
/// A share group with offsets in [`TOPIC`], which the last rows delete.
const SHARING: &str = "sharing";
/// The share group state topic and its default partition count.
const STATE: (&str, i32) = ("__share_group_state", 50);
/// How long it may take until [`SHARING`] has offsets.
const OFFSETS_TIMEOUT: Duration = Duration::from_secs(30);

pub(super) fn rows() -> Vec<Row> {
    use Operation::{ClusterAction, Delete, Read};
    use ResourceType::{Cluster, Group, Topic};
    vec![
        row(&[(Read, Group)], fetch).with_label("without the topic"),
        row(&[(Read, Group), (Read, Topic)], fetch),
        row(&[(Read, Group)], |_| ShareAcknowledgeRequest {
            group_id: Some(GROUP.to_owned()),
            member_id: Some(MEMBER.to_owned()),
            ..ShareAcknowledgeRequest::default()
        }),
        row(&[(ClusterAction, Cluster)], |ids| {
            use initialize_share_group_state::{InitializeStateData, PartitionData};
            let partitions = vec![PartitionData::default()];
            let topics = vec![InitializeStateData { topic_id: ids.topic, partitions }];
            InitializeShareGroupStateRequest { group_id: GROUP.to_owned(), topics }
        }),
        row(&[(ClusterAction, Cluster)], |ids| {
            use read_share_group_state::{PartitionData, ReadStateData};
            let partitions = vec![PartitionData::default()];
            let topics = vec![ReadStateData { topic_id: ids.topic, partitions }];
            ReadShareGroupStateRequest { group_id: GROUP.to_owned(), topics }
        }),
        row(&[(ClusterAction, Cluster)], |ids| {
            use write_share_group_state::{PartitionData, WriteStateData};
            let partitions = vec![PartitionData::default()];
            let topics = vec![WriteStateData { topic_id: ids.topic, partitions }];
            WriteShareGroupStateRequest { group_id: GROUP.to_owned(), topics }
        }),
        row(&[(ClusterAction, Cluster)], |ids| {
            use delete_share_group_state::{DeleteStateData, PartitionData};
            let partitions = vec![PartitionData::default()];
            let topics = vec![DeleteStateData { topic_id: ids.topic, partitions }];
            DeleteShareGroupStateRequest { group_id: GROUP.to_owned(), topics }
        }),
        row(&[(ClusterAction, Cluster)], |ids| {
            use read_share_group_state_summary::{PartitionData, ReadStateSummaryData};
            let partitions = vec![PartitionData::default()];
            let topics = vec![ReadStateSummaryData { topic_id: ids.topic, partitions }];
            ReadShareGroupStateSummaryRequest { group_id: GROUP.to_owned(), topics }
        }),
        row(&[(Delete, Group), (Read, Topic)], |_| delete_offsets())
            .with_label("of a share group")
            .with_setup(init_share_offsets),
        row(&[(Delete, Group)], |_| delete_offsets())
            .with_label("of a share group, without the topic"),
    ]
}

fn delete_offsets() -> DeleteShareGroupOffsetsRequest {
    let topic = |topic_name| DeleteShareGroupOffsetsRequestTopic { topic_name };
    DeleteShareGroupOffsetsRequest {
        group_id: SHARING.to_owned(),
        topics: existing_and_absent().map(topic).into(),
    }
}

/// Creates [`SHARING`]. Apache Kafka would need three brokers to auto-create the state topic.
fn init_share_offsets(server: &Server) -> Result<()> {
    let mut admin = server.connect(ListenerType::Broker, Some(ADMIN))?;
    admin.create_topic(STATE.0, STATE.1, &[])?;
    let topic = AlterShareGroupOffsetsRequestTopic {
        topic_name: TOPIC.to_owned(),
        partitions: vec![AlterShareGroupOffsetsRequestPartition::default()],
    };
    let request =
        AlterShareGroupOffsetsRequest { group_id: SHARING.to_owned(), topics: vec![topic] };
    let version = AlterShareGroupOffsetsRequest::KEY.latest_stable_version();
    until(&format!("{SHARING} gets offsets"), OFFSETS_TIMEOUT, || {
        let response = admin.request(&request, version)?;
        let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
        let codes = partitions.map(|partition| partition.error_code);
        Ok(codes.ne([ErrorCode::NONE]).then(|| format!("{response:?}")))
    })?;
    Ok(())
}

/// Opens a session without fetching records, so that the response is deterministic. Apache Kafka's
/// authorizer fails on a nonexistent topic.
fn fetch(ids: &ResourceIds) -> ShareFetchRequest {
    let partitions = vec![FetchPartition::default()];
    ShareFetchRequest {
        group_id: Some(GROUP.to_owned()),
        member_id: Some(MEMBER.to_owned()),
        topics: vec![FetchTopic { topic_id: ids.topic, partitions }],
        ..ShareFetchRequest::default()
    }
}
