//! Bytes that the Java classes of Apache Kafka 4.3.1 wrote.

#![allow(clippy::unwrap_used, reason = "test helpers")]

#[path = "vectors/groups.rs"]
mod groups;
mod support;

use std::fmt::Debug;

use barnabas_wire::api::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use barnabas_wire::api::unregister_controller::{
    UnregisterControllerRequest, UnregisterControllerResponse,
};
use barnabas_wire::api::{
    AddRaftVoterRequest, AddRaftVoterResponse, BrokerHeartbeatRequest, BrokerHeartbeatResponse,
    DescribeLogDirsRequest, DescribeLogDirsResponse, DescribeShareGroupOffsetsRequest,
    DescribeShareGroupOffsetsResponse, FetchRequest, FetchResponse, InitProducerIdRequest,
    ListOffsetsRequest, ListOffsetsResponse, OffsetCommitRequest, OffsetFetchRequest,
    ReadShareGroupStateSummaryRequest, ReadShareGroupStateSummaryResponse, ShareAcknowledgeRequest,
    ShareAcknowledgeResponse, ShareFetchRequest, ShareFetchResponse, StreamsGroupDescribeRequest,
    StreamsGroupDescribeResponse, StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse,
    WriteShareGroupStateRequest, WriteShareGroupStateResponse, WriteTxnMarkersRequest,
    WriteTxnMarkersResponse, add_raft_voter, describe_log_dirs, describe_share_group_offsets,
    fetch, list_offsets, offset_commit, offset_fetch, read_share_group_state_summary as summary,
    share_acknowledge, share_fetch, streams_group_describe, streams_group_heartbeat,
    write_share_group_state, write_txn_markers,
};
use barnabas_wire::{ErrorCode, Message, Records, Uuid};
use support::{decode, encode};

fn check<M: Message + PartialEq + Debug>(message: &M, version: i16, hex: &str) {
    let text: String = encode(message, version).iter().map(|b| format!("{b:02x}")).collect();
    assert_eq!(text, hex, "{} {version}", M::NAME);
    assert_eq!(decode::<M>(encode(message, version), version).as_ref(), Ok(message));
}

fn topic_id() -> Uuid {
    "3s9oQZTES4mPlexVPLo_XA".parse().unwrap()
}

/// Written by Apache Kafka 4.4.0.
#[test]
fn api_versions_5() {
    let request = ApiVersionsRequest {
        client_software_name: "a".into(),
        client_software_version: "1".into(),
        cluster_id: Some("c".into()),
        node_id: 7,
    };
    check(&request, 5, "0261023102630000000700");
    check(&ApiVersionsRequest::default(), 5, "010100ffffffff00");
    let error_code = ErrorCode::REBOOTSTRAP_REQUIRED;
    check(&ApiVersionsResponse { error_code, ..Default::default() }, 5, "0081010000000000");
}

/// Written by Apache Kafka 4.4.0.
#[test]
fn unregister_controller_0() {
    check(&UnregisterControllerRequest { controller_id: 7 }, 0, "0000000700");
    let response = UnregisterControllerResponse {
        throttle_time_ms: 1,
        error_code: ErrorCode::CONTROLLER_ID_NOT_REGISTERED,
        error_message: Some("m".into()),
    };
    check(&response, 0, "000000010088026d00");
}

#[test]
fn add_raft_voter_1() {
    let listener =
        add_raft_voter::Listener { name: "CONTROLLER".into(), host: "h".into(), port: u16::MAX };
    let request = AddRaftVoterRequest {
        cluster_id: Some("c".into()),
        timeout_ms: 5,
        voter_id: 3,
        voter_directory_id: topic_id(),
        listeners: vec![listener],
        ack_when_committed: false,
    };
    check(
        &request,
        1,
        "02630000000500000003decf684194c44b898f95ec553cba3f5c020b434f4e54524f4c4c45520268ffff\
         000000",
    );
    let response = AddRaftVoterResponse {
        error_code: ErrorCode(126),
        error_message: Some("no".into()),
        ..Default::default()
    };
    check(&response, 1, "00000000007e036e6f00");
}

#[test]
fn broker_heartbeat_2() {
    let request = BrokerHeartbeatRequest {
        broker_id: 1,
        broker_epoch: 77,
        current_metadata_offset: 1234,
        want_shut_down: true,
        offline_log_dirs: vec![topic_id()],
        cordoned_log_dirs: Some(vec![topic_id(), Uuid::LOST_DIR]),
        ..Default::default()
    };
    check(
        &request,
        2,
        "00000001000000000000004d00000000000004d2000102001102decf684194c44b898f95ec553cba\
         3f5c012103decf684194c44b898f95ec553cba3f5c00000000000000000000000000000002",
    );
    let request = BrokerHeartbeatRequest { broker_id: 1, ..Default::default() };
    check(&request, 2, "00000001ffffffffffffffff0000000000000000000000");
    let response = BrokerHeartbeatResponse {
        error_code: ErrorCode::BROKER_ID_NOT_REGISTERED,
        is_caught_up: true,
        is_fenced: false,
        should_shut_down: true,
        ..Default::default()
    };
    check(&response, 2, "00000000006601000100");
}

#[test]
fn describe_log_dirs_5() {
    let topic =
        describe_log_dirs::DescribableLogDirTopic { topic: "t".into(), partitions: vec![2, 3] };
    let request = DescribeLogDirsRequest { topics: Some(vec![topic]) };
    check(&request, 5, "0202740300000002000000030000");
    check(&DescribeLogDirsRequest { topics: None }, 5, "0000");
    let partition = describe_log_dirs::DescribeLogDirsPartition {
        partition_index: 2,
        partition_size: 9,
        offset_lag: 1,
        is_future_key: true,
        ..Default::default()
    };
    let topic =
        describe_log_dirs::DescribeLogDirsTopic { name: "t".into(), partitions: vec![partition] };
    let result = describe_log_dirs::DescribeLogDirsResult {
        log_dir: "/data".into(),
        topics: vec![topic],
        total_bytes: 1 << 40,
        usable_bytes: 5,
        is_cordoned: true,
        ..Default::default()
    };
    let response = DescribeLogDirsResponse {
        throttle_time_ms: 3,
        results: vec![result],
        ..Default::default()
    };
    check(
        &response,
        5,
        "000000030000020000062f6461746102027402000000020000000000000009000000000000000101\
         000000000100000000000000000000000005010000",
    );
}

#[test]
fn init_producer_id_6() {
    let request = InitProducerIdRequest {
        transactional_id: Some("tx".into()),
        transaction_timeout_ms: 60_000,
        producer_id: 5,
        producer_epoch: 2,
        enable_2pc: true,
        keep_prepared_txn: true,
    };
    check(&request, 6, "0374780000ea6000000000000000050002010100");
}

#[test]
fn describe_share_group_offsets_1() {
    use describe_share_group_offsets::{
        DescribeShareGroupOffsetsRequestGroup, DescribeShareGroupOffsetsRequestTopic,
        DescribeShareGroupOffsetsResponseGroup, DescribeShareGroupOffsetsResponsePartition,
        DescribeShareGroupOffsetsResponseTopic,
    };
    let topic =
        DescribeShareGroupOffsetsRequestTopic { topic_name: "t".into(), partitions: vec![1] };
    let named =
        DescribeShareGroupOffsetsRequestGroup { group_id: "g".into(), topics: Some(vec![topic]) };
    let all = DescribeShareGroupOffsetsRequestGroup { group_id: "h".into(), topics: None };
    let request = DescribeShareGroupOffsetsRequest { groups: vec![named, all] };
    check(&request, 1, "030267020274020000000100000268000000");
    let partition = DescribeShareGroupOffsetsResponsePartition {
        partition_index: 1,
        start_offset: 7,
        leader_epoch: 4,
        lag: 258,
        ..Default::default()
    };
    let topic = DescribeShareGroupOffsetsResponseTopic {
        topic_name: "t".into(),
        topic_id: topic_id(),
        partitions: vec![partition],
    };
    let group = DescribeShareGroupOffsetsResponseGroup {
        group_id: "g".into(),
        topics: vec![topic],
        ..Default::default()
    };
    let response = DescribeShareGroupOffsetsResponse { throttle_time_ms: 3, groups: vec![group] };
    check(
        &response,
        1,
        "00000003020267020274decf684194c44b898f95ec553cba3f5c02000000010000000000000007000000040000\
         00000000010200000000000000000000",
    );
}

#[test]
fn list_offsets_11() {
    let partition = list_offsets::ListOffsetsPartition {
        partition_index: 1,
        current_leader_epoch: 4,
        timestamp: -6,
    };
    let topic =
        list_offsets::ListOffsetsTopic { name: "topic".into(), partitions: vec![partition] };
    let request = ListOffsetsRequest {
        replica_id: -1,
        isolation_level: 1,
        topics: vec![topic],
        timeout_ms: 100,
    };
    check(&request, 11, "ffffffff010206746f706963020000000100000004fffffffffffffffa00000000006400");
    let partition = list_offsets::ListOffsetsPartitionResponse {
        partition_index: 1,
        error_code: ErrorCode::NOT_LEADER_OR_FOLLOWER,
        timestamp: 7,
        offset: -1,
        leader_epoch: 4,
    };
    let topic = list_offsets::ListOffsetsTopicResponse {
        name: "topic".into(),
        partitions: vec![partition],
    };
    let response = ListOffsetsResponse { throttle_time_ms: 3, topics: vec![topic] };
    check(
        &response,
        11,
        "000000030206746f706963020000000100060000000000000007ffffffffffffffff00000004000000",
    );
}

#[test]
fn offset_commit_10() {
    let partition = offset_commit::OffsetCommitRequestPartition {
        partition_index: 0,
        committed_offset: 10,
        committed_leader_epoch: 1,
        committed_metadata: Some("x".into()),
    };
    let topic = offset_commit::OffsetCommitRequestTopic {
        topic_id: topic_id(),
        partitions: vec![partition],
        ..Default::default()
    };
    let request = OffsetCommitRequest {
        group_id: "g".into(),
        generation_id_or_member_epoch: 3,
        member_id: "m".into(),
        topics: vec![topic],
        ..Default::default()
    };
    check(
        &request,
        10,
        "026700000003026d0002decf684194c44b898f95ec553cba3f5c0200000000000000000000000a00\
         0000010278000000",
    );
}

#[test]
fn offset_fetch_10() {
    let topic = offset_fetch::OffsetFetchRequestTopics {
        topic_id: topic_id(),
        partition_indexes: vec![0, 7],
        ..Default::default()
    };
    let group = offset_fetch::OffsetFetchRequestGroup {
        group_id: "g".into(),
        topics: Some(vec![topic]),
        ..Default::default()
    };
    let request =
        OffsetFetchRequest { groups: vec![group], require_stable: true, ..Default::default() };
    check(
        &request,
        10,
        "02026700ffffffff02decf684194c44b898f95ec553cba3f5c03000000000000000700000100",
    );
}

#[test]
fn fetch_18() {
    let partition = fetch::FetchPartition {
        partition: 3,
        current_leader_epoch: 1,
        fetch_offset: 42,
        last_fetched_epoch: 1,
        log_start_offset: 0,
        partition_max_bytes: 1 << 20,
        replica_directory_id: Uuid::LOST_DIR,
        high_watermark: 40,
        cleaned_offset: -1,
    };
    let topic = fetch::FetchTopic {
        topic_id: topic_id(),
        partitions: vec![partition],
        ..Default::default()
    };
    let request = FetchRequest {
        cluster_id: Some("c".into()),
        replica_state: fetch::ReplicaState { replica_id: 2, replica_epoch: 9 },
        max_wait_ms: 500,
        min_bytes: 1,
        topics: vec![topic],
        ..Default::default()
    };
    check(
        &request,
        18,
        "000001f4000000017fffffff0000000000ffffffff02decf684194c44b898f95ec553cba3f5c0200\
         00000300000001000000000000002a00000001000000000000000000100000020010000000000000\
         00000000000000000002010800000000000000280001010200020263010d00000002000000000000\
         000900",
    );
    let partition = fetch::PartitionData {
        partition_index: 3,
        error_code: ErrorCode::NOT_LEADER_OR_FOLLOWER,
        high_watermark: 40,
        diverging_epoch: fetch::EpochEndOffset { epoch: 1, end_offset: 30 },
        current_leader: fetch::LeaderIdAndEpoch { leader_id: 1, leader_epoch: 2 },
        aborted_transactions: None,
        records: Some(Records::default()),
        ..Default::default()
    };
    let topic = fetch::FetchableTopicResponse {
        topic_id: topic_id(),
        partitions: vec![partition],
        ..Default::default()
    };
    let node =
        fetch::NodeEndpoint { node_id: 1, host: "b-1".into(), port: 9092, rack: Some("a".into()) };
    let response = FetchResponse {
        session_id: 1,
        responses: vec![topic],
        node_endpoints: vec![node],
        ..Default::default()
    };
    check(
        &response,
        18,
        "0000000000000000000102decf684194c44b898f95ec553cba3f5c02000000030006000000000000\
         0028ffffffffffffffffffffffffffffffff00ffffffff0102000d00000001000000000000001e00\
         010900000001000000020000010010020000000104622d3100002384026100",
    );
}

#[test]
fn write_txn_markers_2() {
    let topic =
        write_txn_markers::WritableTxnMarkerTopic { name: "t".into(), partition_indexes: vec![2] };
    let marker = write_txn_markers::WritableTxnMarker {
        producer_id: 7,
        producer_epoch: 4,
        transaction_result: true,
        topics: vec![topic],
        coordinator_epoch: 3,
        transaction_version: 2,
        ..Default::default()
    };
    let request = WriteTxnMarkersRequest { markers: vec![marker] };
    check(&request, 2, "02000000000000000700040102027402000000020000000003020000");
    let partitions = vec![write_txn_markers::WritableTxnMarkerPartitionResult {
        partition_index: 2,
        error_code: ErrorCode::NOT_LEADER_OR_FOLLOWER,
    }];
    let topics =
        vec![write_txn_markers::WritableTxnMarkerTopicResult { name: "t".into(), partitions }];
    let marker = write_txn_markers::WritableTxnMarkerResult { producer_id: 7, topics };
    let response = WriteTxnMarkersResponse { markers: vec![marker] };
    check(&response, 2, "0200000000000000070202740200000002000600000000");
}

#[test]
fn share_fetch_request_2() {
    let batch = share_fetch::AcknowledgementBatch {
        first_offset: 5,
        last_offset: 6,
        acknowledge_types: vec![1, 4],
    };
    let partition =
        share_fetch::FetchPartition { partition_index: 2, acknowledgement_batches: vec![batch] };
    let forgotten = share_fetch::ForgottenTopic { topic_id: topic_id(), partitions: vec![1] };
    let request = ShareFetchRequest {
        group_id: Some("g".into()),
        member_id: Some("m".into()),
        share_session_epoch: 3,
        max_wait_ms: 0,
        min_bytes: 0,
        max_bytes: 0,
        max_records: 0,
        batch_size: 7,
        share_acquire_mode: 1,
        is_renew_ack: true,
        topics: vec![share_fetch::FetchTopic { topic_id: topic_id(), partitions: vec![partition] }],
        forgotten_topics_data: vec![forgotten],
    };
    let hex = "0267026d000000030000000000000000000000000000000000000007010102decf684194c44b898f95\
               ec553cba3f5c0200000002020000000000000005000000000000000603010400000002decf684194c4\
               4b898f95ec553cba3f5c02000000010000";
    check(&request, 2, hex);
}

#[test]
fn share_fetch_response_2() {
    let acquired =
        share_fetch::AcquiredRecords { first_offset: 5, last_offset: 6, delivery_count: 2 };
    let partition = share_fetch::PartitionData {
        partition_index: 2,
        acknowledge_error_code: ErrorCode::INVALID_RECORD_STATE,
        acknowledge_error_message: Some("x".into()),
        records: Some(Records::default()),
        acquired_records: vec![acquired],
        ..Default::default()
    };
    let endpoint =
        share_fetch::NodeEndpoint { node_id: 1, host: "h".into(), port: 9092, rack: None };
    let response = ShareFetchResponse {
        acquisition_lock_timeout_ms: 30_000,
        responses: vec![share_fetch::ShareFetchableTopicResponse {
            topic_id: topic_id(),
            partitions: vec![partition],
        }],
        node_endpoints: vec![endpoint],
        ..Default::default()
    };
    let hex = "000000000000000000753002decf684194c44b898f95ec553cba3f5c0200000002000000007902780\
               0000000000000000001020000000000000005000000000000000600020000000200000001026800002\
               384000000";
    check(&response, 2, hex);
}

#[test]
fn share_acknowledge_2() {
    let batch = share_acknowledge::AcknowledgementBatch {
        first_offset: 5,
        last_offset: 6,
        acknowledge_types: vec![4],
    };
    let partition = share_acknowledge::AcknowledgePartition {
        partition_index: 2,
        acknowledgement_batches: vec![batch],
    };
    let request = ShareAcknowledgeRequest {
        group_id: Some("g".into()),
        member_id: Some("m".into()),
        share_session_epoch: 3,
        is_renew_ack: true,
        topics: vec![share_acknowledge::AcknowledgeTopic {
            topic_id: topic_id(),
            partitions: vec![partition],
        }],
    };
    let hex = "0267026d000000030102decf684194c44b898f95ec553cba3f5c02000000020200000000000000050\
               000000000000006020400000000";
    check(&request, 2, hex);
    let partition = share_acknowledge::PartitionData {
        partition_index: 2,
        error_code: ErrorCode::INVALID_RECORD_STATE,
        ..Default::default()
    };
    let response = ShareAcknowledgeResponse {
        acquisition_lock_timeout_ms: 30_000,
        responses: vec![share_acknowledge::ShareAcknowledgeTopicResponse {
            topic_id: topic_id(),
            partitions: vec![partition],
        }],
        ..Default::default()
    };
    let hex = "000000000000000000753002decf684194c44b898f95ec553cba3f5c0200000002007900000000000\
               00000000000000100";
    check(&response, 2, hex);
}

#[test]
fn write_share_group_state_1() {
    let batch = write_share_group_state::StateBatch {
        first_offset: 5,
        last_offset: 6,
        delivery_state: 2,
        delivery_count: 1,
    };
    let partition = write_share_group_state::PartitionData {
        partition: 2,
        state_epoch: 1,
        leader_epoch: 4,
        start_offset: 5,
        delivery_complete_count: 3,
        state_batches: vec![batch],
    };
    let topic = write_share_group_state::WriteStateData {
        topic_id: topic_id(),
        partitions: vec![partition],
    };
    let request = WriteShareGroupStateRequest { group_id: "g".into(), topics: vec![topic] };
    let hex = "026702decf684194c44b898f95ec553cba3f5c0200000002000000010000000400000000000000050\
               0000003020000000000000005000000000000000602000100000000";
    check(&request, 1, hex);
    let partition = write_share_group_state::PartitionResult {
        partition: 2,
        error_code: ErrorCode::FENCED_STATE_EPOCH,
        error_message: Some("x".into()),
    };
    let result = write_share_group_state::WriteStateResult {
        topic_id: topic_id(),
        partitions: vec![partition],
    };
    let response = WriteShareGroupStateResponse { results: vec![result] };
    check(&response, 1, "02decf684194c44b898f95ec553cba3f5c0200000002007c0278000000");
}

#[test]
fn read_share_group_state_summary_1() {
    let partition = summary::PartitionData { partition: 2, leader_epoch: 4 };
    let topic = summary::ReadStateSummaryData { topic_id: topic_id(), partitions: vec![partition] };
    let request = ReadShareGroupStateSummaryRequest { group_id: "g".into(), topics: vec![topic] };
    check(&request, 1, "026702decf684194c44b898f95ec553cba3f5c020000000200000004000000");
    let partition = summary::PartitionResult {
        partition: 2,
        state_epoch: 1,
        leader_epoch: 4,
        start_offset: 5,
        delivery_complete_count: 3,
        ..Default::default()
    };
    let result =
        summary::ReadStateSummaryResult { topic_id: topic_id(), partitions: vec![partition] };
    let response = ReadShareGroupStateSummaryResponse { results: vec![result] };
    let hex = "02decf684194c44b898f95ec553cba3f5c02000000020000000000000100000004000000000000000\
               500000003000000";
    check(&response, 1, hex);
}

#[test]
fn streams_group_heartbeat_request_0() {
    use streams_group_heartbeat::{
        CopartitionGroup, Endpoint, KeyValue, Subtopology, TaskIds, TaskOffset, TopicInfo, Topology,
    };
    let config = KeyValue { key: "k".into(), value: "v".into() };
    let changelog = TopicInfo {
        name: "c".into(),
        partitions: 0,
        replication_factor: 3,
        topic_configs: vec![config.clone()],
    };
    let repartition = TopicInfo { name: "r".into(), partitions: 5, ..TopicInfo::default() };
    let copartitioned = CopartitionGroup {
        source_topics: vec![0],
        source_topic_regex: Vec::new(),
        repartition_source_topics: vec![0],
    };
    let subtopology = Subtopology {
        subtopology_id: "0".into(),
        source_topics: vec!["t".into()],
        source_topic_regex: vec!["x".into()],
        state_changelog_topics: vec![changelog],
        repartition_sink_topics: vec!["q".into()],
        repartition_source_topics: vec![repartition],
        copartition_groups: vec![copartitioned],
    };
    let offsets = vec![TaskOffset { subtopology_id: "0".into(), partition: 1, offset: 9 }];
    let request = StreamsGroupHeartbeatRequest {
        group_id: "g".into(),
        member_id: "m".into(),
        member_epoch: 4,
        endpoint_information_epoch: 6,
        instance_id: Some("i".into()),
        rack_id: Some("a".into()),
        rebalance_timeout_ms: 7,
        topology: Some(Topology { epoch: 8, subtopologies: vec![subtopology] }),
        active_tasks: Some(vec![TaskIds { subtopology_id: "0".into(), partitions: vec![1, 2] }]),
        standby_tasks: Some(Vec::new()),
        warmup_tasks: Some(Vec::new()),
        process_id: Some("p".into()),
        user_endpoint: Some(Endpoint { host: "h".into(), port: u16::MAX }),
        client_tags: Some(vec![config]),
        task_offsets: Some(offsets.clone()),
        task_end_offsets: Some(offsets),
        shutdown_application: true,
    };
    check(
        &request,
        0,
        "0267026d00000004000000060269026100000007010000000802023002027402027802026300\
         000000000302026b027600000202710202720000000500000100020200000102000000000002\
         02300300000001000000020001010270010268ffff0002026b02760002023000000001000000\
         000000000900020230000000010000000000000009000100",
    );
    let request = StreamsGroupHeartbeatRequest {
        group_id: "g".into(),
        member_id: "m".into(),
        ..StreamsGroupHeartbeatRequest::default()
    };
    check(&request, 0, "0267026d00000000000000000000ffffffffff00000000ff0000000000");
}

#[test]
fn streams_group_heartbeat_response_0() {
    use streams_group_heartbeat::{
        Endpoint, EndpointToPartitions, Status, TaskIds, TopicPartition,
    };
    let endpoint = EndpointToPartitions {
        user_endpoint: Endpoint { host: "h".into(), port: 80 },
        active_partitions: vec![TopicPartition { topic: "t".into(), partitions: vec![1] }],
        standby_partitions: Vec::new(),
    };
    let response = StreamsGroupHeartbeatResponse {
        member_id: "m".into(),
        member_epoch: 4,
        heartbeat_interval_ms: 5,
        acceptable_recovery_lag_legacy: 6,
        task_offset_interval_ms: 7,
        status: Some(vec![Status { status_code: 3, status_detail: "d".into() }]),
        active_tasks: Some(vec![TaskIds { subtopology_id: "0".into(), partitions: vec![1, 2] }]),
        standby_tasks: Some(Vec::new()),
        warmup_tasks: Some(Vec::new()),
        endpoint_information_epoch: 8,
        partitions_by_user_endpoint: Some(vec![endpoint]),
        ..StreamsGroupHeartbeatResponse::default()
    };
    check(
        &response,
        0,
        "00000000000000026d0000000400000005000000060000000702030264000202300300000001\
         0000000200010100000008020268005000020274020000000100010000",
    );
    let response = StreamsGroupHeartbeatResponse {
        error_code: ErrorCode::STREAMS_INVALID_TOPOLOGY,
        error_message: Some("no".into()),
        ..StreamsGroupHeartbeatResponse::default()
    };
    check(&response, 0, "000000000082036e6f010000000000000000000000000000000001000000000000000000");
}

#[test]
fn streams_group_describe_0() {
    use streams_group_describe::{
        Assignment, DescribedGroup, Endpoint, KeyValue, Member, Subtopology, TaskIds, TaskOffset,
        TopicInfo, Topology,
    };
    let request = StreamsGroupDescribeRequest {
        group_ids: vec!["g".into()],
        include_authorized_operations: true,
        include_topology_description: false,
    };
    check(&request, 0, "0202670100");
    let config = KeyValue { key: "k".into(), value: "v".into() };
    let changelog = TopicInfo {
        name: "c".into(),
        partitions: 2,
        replication_factor: 3,
        topic_configs: vec![config.clone()],
    };
    let subtopology = Subtopology {
        subtopology_id: "0".into(),
        source_topics: vec!["t".into()],
        repartition_sink_topics: vec!["q".into()],
        state_changelog_topics: vec![changelog],
        repartition_source_topics: Vec::new(),
    };
    let tasks = vec![TaskIds { subtopology_id: "0".into(), partitions: vec![1] }];
    let offset = TaskOffset { subtopology_id: "0".into(), partition: 1, offset: 9 };
    let member = Member {
        member_id: "m".into(),
        member_epoch: 4,
        instance_id: None,
        rack_id: Some("a".into()),
        client_id: "c".into(),
        client_host: "/h".into(),
        topology_epoch: 1,
        process_id: "p".into(),
        user_endpoint: Some(Endpoint { host: "h".into(), port: 80 }),
        client_tags: vec![config],
        task_offsets: vec![offset],
        task_end_offsets: Vec::new(),
        assignment: Assignment { active_tasks: tasks.clone(), ..Assignment::default() },
        target_assignment: Assignment { standby_tasks: tasks, ..Assignment::default() },
        is_classic: true,
    };
    let group = DescribedGroup {
        group_id: "g".into(),
        group_state: "Stable".into(),
        group_epoch: 5,
        assignment_epoch: 4,
        topology: Some(Topology { epoch: 1, subtopologies: Some(vec![subtopology]) }),
        members: vec![member],
        authorized_operations: 8,
        ..DescribedGroup::default()
    };
    check(
        &StreamsGroupDescribeResponse { groups: vec![group], ..Default::default() },
        0,
        "0000000002000000026707537461626c65000000050000000401000000010202300202740202\
         7102026300000002000302026b0276000001000002026d000000040002610263032f68000000\
         01027001026800500002026b0276000202300000000100000000000000090001020230020000\
         0001000101000102023002000000010001000100000000080000",
    );
}
