//! The lifecycle of a classic group.

use std::path::Path;

use barnabas_coordinators::{OFFSETS_TOPIC, partition_for};
use barnabas_storage::directory::{OffsetCheckpoint, Offsets};
use barnabas_storage::disk::OpenMode;
use barnabas_storage::{CleanOptions, Disk, Pace};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::delete_groups::DeleteGroupsRequest;
use barnabas_wire::api::describe_groups::{DescribeGroupsRequest, DescribedGroup};
use barnabas_wire::api::find_coordinator::FindCoordinatorRequest;
use barnabas_wire::api::list_groups::ListGroupsRequest;

use super::broker::{self, NODE, TOPIC, TOPIC_ID};
use super::client::{
    GROUP, commit, committed, heartbeat, join, join_request, leave, newest, sync, wait_until_loaded,
};
use crate::support::{Broker, records, replica, requests};

async fn describe(broker: &Broker) -> DescribedGroup {
    let request = DescribeGroupsRequest { groups: vec![GROUP.into()], ..Default::default() };
    broker.call(newest::<DescribeGroupsRequest>(), &request).await.groups.remove(0)
}

#[tokio::test]
async fn consumer_finds_coordinator_joins_and_leaves() {
    let broker = broker::start().await;
    let request = requests::find_coordinator(GROUP);
    let found = broker.call(newest::<FindCoordinatorRequest>(), &request).await;
    let coordinator = &found.coordinators[0];
    assert_eq!(coordinator.error_code, ErrorCode::NONE);
    assert_eq!((coordinator.node_id, coordinator.port), (NODE, 9092));
    wait_until_loaded(&broker).await;
    let joined = join(&broker).await;
    assert_eq!((joined.error_code, joined.generation_id), (ErrorCode::NONE, 1));
    sync(&broker, &joined).await;
    assert_eq!(heartbeat(&broker, &joined).await, ErrorCode::NONE);
    let described = describe(&broker).await;
    assert_eq!(described.group_state, "Stable");
    assert_eq!(described.members[0].client_id, "app");
    assert_eq!(described.members[0].client_host, "/10.0.0.9");
    assert_eq!(leave(&broker, &joined.member_id).await, ErrorCode::NONE);
    assert_eq!(describe(&broker).await.group_state, "Empty");
}

#[tokio::test]
async fn second_member_waits_for_first() {
    let broker = broker::loaded().await;
    let first = join(&broker).await;
    sync(&broker, &first).await;
    let second = join(&broker);
    let rejoin = async {
        while heartbeat(&broker, &first).await != ErrorCode::REBALANCE_IN_PROGRESS {
            tokio::task::yield_now().await;
        }
        broker.call(9, &join_request(&first.member_id)).await
    };
    let (second, rejoin) = tokio::join!(second, rejoin);
    assert_eq!((second.generation_id, rejoin.generation_id), (2, 2));
    assert_eq!((second.leader.as_str(), rejoin.members.len()), (rejoin.member_id.as_str(), 2));
    tokio::join!(sync(&broker, &second), sync(&broker, &rejoin));
    assert_eq!(describe(&broker).await.members.len(), 2);
}

#[tokio::test]
async fn groups_and_offsets_survive_kill_9() {
    let broker = broker::loaded().await;
    let joined = join(&broker).await;
    sync(&broker, &joined).await;
    assert_eq!(commit(&broker, "simple", TOPIC, 42).await, ErrorCode::NONE);
    let before = describe(&broker).await;
    let broker = broker.crash_and_reload().await;
    assert_eq!(describe(&broker).await, before);
    assert_eq!(heartbeat(&broker, &joined).await, ErrorCode::NONE);
    let resynced = broker.call(5, &requests::sync_group(GROUP, &joined)).await;
    assert_eq!(resynced.assignment, joined.member_id);
    assert_eq!(committed(&broker, "simple").await, 42);
}

/// Kafka's compaction leaves a gap if it removes the last record of a segment, and Kafka may be
/// killed before it checkpoints the recovery point.
#[tokio::test]
async fn offsets_after_kafka_compaction_gap_survive_crash() {
    let broker = broker::loaded().await;
    assert_eq!(commit(&broker, GROUP, TOPIC, 5).await, ErrorCode::NONE);
    let image = broker.node.cluster.image.load_full();
    let partition = partition_for(&image, GROUP).unwrap();
    let replica = replica::find(&broker.node, OFFSETS_TOPIC, partition);
    let path = replica.log.dir().join("00000000000000000000.log");
    let size = broker.disk.metadata(&path).unwrap().unwrap().size;
    assert_eq!(commit(&broker, GROUP, TOPIC, 6).await, ErrorCode::NONE);
    replica.log.roll(0).unwrap();
    let cleaned = Offsets::from([(replica.log.partition().clone(), replica.log.end_offset())]);
    assert_eq!(commit(&broker, GROUP, TOPIC, 7).await, ErrorCode::NONE);
    broker.disk.open(&path, OpenMode::Write).unwrap().truncate(size).unwrap();
    OffsetCheckpoint::Cleaner.store(&broker.disk, Path::new("/data"), &cleaned).unwrap();
    let broker = broker.crash_and_reload().await;
    assert_eq!(committed(&broker, GROUP).await, 7);
}

#[tokio::test]
async fn session_timeout_removes_member() {
    let broker = broker::loaded().await;
    let mut request = join_request("");
    request.session_timeout_ms = 60;
    let first = broker.call(9, &request).await;
    request.member_id = first.member_id;
    let joined = broker.call(9, &request).await;
    sync(&broker, &joined).await;
    for _ in 0..200 {
        if describe(&broker).await.group_state == "Empty" {
            assert_eq!(heartbeat(&broker, &joined).await, ErrorCode::UNKNOWN_MEMBER_ID);
            return;
        }
        tokio::time::sleep(std::time::Duration::from_millis(10)).await;
    }
    panic!("session did not expire");
}

#[tokio::test]
async fn groups_are_listed_and_deleted() {
    let broker = broker::loaded().await;
    for group in ["a", "b", "c", "d"] {
        assert_eq!(commit(&broker, group, TOPIC, 1).await, ErrorCode::NONE);
    }
    let list = ListGroupsRequest { states_filter: vec!["empty".into()], ..Default::default() };
    let listed = broker.call(newest::<ListGroupsRequest>(), &list).await;
    let mut names: Vec<_> = listed.groups.iter().map(|group| group.group_id.as_str()).collect();
    names.sort_unstable();
    assert_eq!(names, ["a", "b", "c", "d"]);
    let delete = DeleteGroupsRequest { groups_names: vec!["a".into(), "ghost".into()] };
    let deleted = broker.call(newest::<DeleteGroupsRequest>(), &delete).await;
    let codes: Vec<_> = deleted.results.iter().map(|result| result.error_code).collect();
    assert_eq!(codes, [ErrorCode::NONE, ErrorCode::GROUP_ID_NOT_FOUND]);
    assert_eq!(committed(&broker, "a").await, -1);
    assert_eq!(committed(&broker, "b").await, 1);
}

#[tokio::test]
async fn topic_deletion_removes_offsets() {
    let broker = broker::loaded().await;
    assert_eq!(commit(&broker, GROUP, TOPIC, 7).await, ErrorCode::NONE);
    broker.delete_topic().await;
    assert_eq!(committed(&broker, GROUP).await, -1);
    let broker = broker.crash_and_reload().await;
    assert_eq!(committed(&broker, GROUP).await, -1);
}

#[tokio::test]
async fn group_survives_leader_epoch_bump() {
    let broker = broker::loaded().await;
    let joined = join(&broker).await;
    broker.elect(NODE).await;
    sync(&broker, &joined).await;
    assert_eq!(describe(&broker).await.group_state, "Stable");
    assert_eq!(commit(&broker, "other", TOPIC, 3).await, ErrorCode::NONE);
}

/// At startup, a broker replays metadata from its earlier leader epochs.
#[tokio::test]
async fn stale_metadata_does_not_truncate_leader_epochs() {
    let broker = broker::start().await;
    let replica = replica::find(&broker.node, TOPIC, 0);
    let append = || {
        let records = requests::plain_record(broker.now_ms(), b"value");
        replica
            .produce(&records, false, true, broker.node.clock.as_ref())
            .expect("broker should be the leader");
    };
    append();
    broker.commit(&[records::leader(TOPIC_ID, 0, NODE).into()]).await;
    append();
    let epochs = replica.log.epochs();
    assert_eq!(epochs.iter().map(|entry| entry.start_offset).collect::<Vec<_>>(), [0, 1]);
    let broker = broker.crash_and_restart_lagging().await;
    assert_eq!(replica::find(&broker.node, TOPIC, 0).log.epochs(), epochs);
}

#[tokio::test]
async fn offsets_are_loaded_from_compacted_log() {
    let broker = broker::loaded().await;
    for offset in 0..40 {
        for group in ["g", "h"] {
            assert_eq!(commit(&broker, group, TOPIC, offset).await, ErrorCode::NONE);
        }
        if offset % 10 == 7 {
            let options = CleanOptions {
                key_bytes: 1 << 20,
                load_factor: 0.9,
                buffer_bytes: 4096,
                truncations: None,
                removal_bound: i64::MAX,
                has_removable_tombstones: false,
                now_ms: 0,
                pace: &|_| Pace::Continue,
            };
            for replica in broker.node.replicas.partitions.all() {
                replica.log.roll(0).unwrap();
                replica.log.clean(None, &options).unwrap();
            }
        }
    }
    let retained_bytes: u64 =
        broker.node.replicas.partitions.all().iter().map(|replica| replica.log.size()).sum();
    let broker = broker.crash_and_reload().await;
    assert_eq!((committed(&broker, "g").await, committed(&broker, "h").await), (39, 39));
    assert!(retained_bytes < 4_000, "{retained_bytes} bytes for two offsets");
}
