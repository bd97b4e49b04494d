//! Audit logging of changes that the broker handles without the controller.

use barnabas_net::{ConnectionContext, ListenerRole};
use barnabas_server::access::Principal;
use barnabas_server::api;
use barnabas_wire::api::alter_replica_log_dirs::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest,
};
use barnabas_wire::api::delete_groups::DeleteGroupsRequest;
use barnabas_wire::api::offset_delete::{
    OffsetDeleteRequest, OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use barnabas_wire::api::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest,
};
use barnabas_wire::{ErrorCode, encode_request};

use super::broker::{self, TOPIC};
use super::client::{GROUP, commit, newest};
use crate::support::{Log, connection};

/// Asserts that the audit log has exactly one entry, for this change.
fn assert_audited(log: &Log, api: &str, what: &str) {
    let lines = log.lines("barnabas_server::audit");
    let [line] = lines.as_slice() else { panic!("{lines:?}") };
    let change = format!("api={api:?} what={what:?} errors=\"\"");
    for part in ["changed", "address=10.0.0.9 ", "client_id=\"app\"", &change] {
        assert!(line.contains(part), "{part}: {line}");
    }
}

#[tokio::test]
async fn audits_only_successful_offset_and_group_deletions() {
    let broker = broker::loaded().await;
    assert_eq!(commit(&broker, GROUP, TOPIC, 1).await, ErrorCode::NONE);
    let log = Log::start();
    let topic = |name: &str| OffsetDeleteRequestTopic {
        name: name.into(),
        partitions: [0, 99]
            .map(|partition_index| OffsetDeleteRequestPartition { partition_index })
            .into(),
    };
    let topics = vec![topic(TOPIC), topic("ghost")];
    let mut request = OffsetDeleteRequest { group_id: GROUP.into(), topics };
    assert_eq!(broker.call(0, &request).await.error_code, ErrorCode::NONE);
    request.group_id = "ghost".into();
    assert_eq!(broker.call(0, &request).await.error_code, ErrorCode::GROUP_ID_NOT_FOUND);
    assert_audited(&log, "OffsetDelete", "g: t-0");
    drop(log);
    assert_eq!(commit(&broker, GROUP, TOPIC, 1).await, ErrorCode::NONE);
    let log = Log::start();
    let request = DeleteGroupsRequest { groups_names: vec![GROUP.into(), "ghost".into()] };
    broker.call(newest::<DeleteGroupsRequest>(), &request).await;
    assert_audited(&log, "DeleteGroups", "g");
}

#[tokio::test]
async fn moves_of_replicas_to_another_directory_are_audited() {
    let broker = broker::loaded().await;
    let log = Log::start();
    let dir = |path: &str| AlterReplicaLogDir {
        path: path.into(),
        topics: vec![AlterReplicaLogDirTopic { name: TOPIC.into(), partitions: vec![1, 99] }],
    };
    let request = AlterReplicaLogDirsRequest {
        dirs: vec![dir("/data"), dir("/ghost")],
        ..Default::default()
    };
    broker.call(newest::<AlterReplicaLogDirsRequest>(), &request).await;
    assert_audited(&log, "AlterReplicaLogDirs", "/data: t-1");
}

#[tokio::test]
async fn audits_abort_markers_but_not_commit_markers() {
    let broker = broker::loaded().await;
    let log = Log::start();
    let marker = |producer_id, transaction_result| WritableTxnMarker {
        producer_id,
        transaction_result,
        topics: vec![WritableTxnMarkerTopic { name: TOPIC.into(), partition_indexes: vec![0, 99] }],
        ..WritableTxnMarker::default()
    };
    let request = WriteTxnMarkersRequest { markers: vec![marker(7, true), marker(8, false)] };
    let response = broker.call(newest::<WriteTxnMarkersRequest>(), &request).await;
    assert_eq!(response.markers[1].topics[0].partitions[0].error_code, ErrorCode::NONE);
    assert_audited(&log, "WriteTxnMarkers", "transaction of producer 8: t-0");
}

#[tokio::test]
async fn audits_only_admin_aborts_on_inter_broker_listener() {
    let broker = broker::loaded().await;
    let session = api::service(&broker.node).connect(ConnectionContext {
        is_internal: true,
        ..connection(Principal::user("ann"), "PLAINTEXT", ListenerRole::Broker)
    });
    let log = Log::start();
    for (producer_id, client_id) in [(7, "broker-2-markers"), (8, "app")] {
        let topic = WritableTxnMarkerTopic { name: TOPIC.into(), partition_indexes: vec![0] };
        let marker =
            WritableTxnMarker { producer_id, topics: vec![topic], ..WritableTxnMarker::default() };
        let request = WriteTxnMarkersRequest { markers: vec![marker] };
        let frame = encode_request(1, 5, Some(client_id), &request).expect("message should encode");
        session
            .start(frame.bytes.slice(4..))
            .expect("request should be accepted")
            .await
            .expect("broker should respond");
    }
    assert_audited(&log, "WriteTxnMarkers", "transaction of producer 8: t-0");
}
