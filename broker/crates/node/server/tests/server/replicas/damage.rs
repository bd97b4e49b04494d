//! Replicas repair each other, and an administrator skips what none of them has.

use std::fs::OpenOptions;
use std::os::unix::fs::FileExt;

use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_replica_log_dirs::{
    AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest, SkippedOffsets,
};
use barnabas_wire::api::describe_log_dirs::{DescribeLogDirsPartition, DescribeLogDirsRequest};

use super::cluster::{Cluster, TIMEOUT, TOPIC, batch, fetch};
use crate::support::poll;

/// Three replicas of four batches.
async fn filled() -> Cluster {
    let cluster = Cluster::start(&[]).await;
    for _ in 0..4 {
        cluster.produce(0, -1, batch(b"value")).await;
    }
    cluster.until_same(4).await;
    cluster
}

/// Damages the batch at `offset`, and has the broker verify its replica.
async fn damage(cluster: &Cluster, id: i32, offset: u64) {
    let log = &cluster.replica(id).log;
    let file = OpenOptions::new().write(true).open(log.dir().join(format!("{:020}.log", 0)));
    file.unwrap().write_all_at(b"?", (offset + 1) * log.size() / 4 - 2).unwrap();
    let verify = vec![AlterReplicaLogDirTopic { name: TOPIC.into(), partitions: vec![0] }];
    let request = AlterReplicaLogDirsRequest { verify, ..Default::default() };
    assert_eq!(alter(cluster, id, request).await, ErrorCode::NONE);
    until(cluster, id, "the verification", |it| it.unverified_size == 0).await;
}

async fn alter(cluster: &Cluster, id: i32, request: AlterReplicaLogDirsRequest) -> ErrorCode {
    cluster.call(id, 2, request).await.results[0].partitions[0].error_code
}

async fn until(
    cluster: &Cluster,
    id: i32,
    what: &str,
    holds: fn(&DescribeLogDirsPartition) -> bool,
) {
    poll(TIMEOUT, what, async || {
        let described = cluster.call(id, 4, DescribeLogDirsRequest { topics: None }).await;
        holds(&described.results[0].topics[0].partitions[0]).then_some(())
    })
    .await;
}

async fn read(cluster: &Cluster, offset: i64) -> ErrorCode {
    cluster.call(0, 15, fetch(-1, offset)).await.responses[0].partitions[0].error_code
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn replicas_that_are_damaged_in_different_places_end_up_intact() {
    let cluster = filled().await;
    for id in 0..3 {
        cluster.suspend(id).await;
    }
    for (id, offset) in [(0, 1), (1, 2), (2, 0)] {
        damage(&cluster, id, offset).await;
    }
    assert_eq!(read(&cluster, 1).await, ErrorCode::KAFKA_STORAGE_ERROR);
    assert_eq!([read(&cluster, 0).await, read(&cluster, 2).await], [ErrorCode::NONE; 2]);
    (0..3).for_each(|id| cluster.resume(id));
    for id in 0..3 {
        until(&cluster, id, "the repair", |it| it.repairs == 1 && it.damage.is_empty()).await;
    }
    cluster.until_same(4).await;
    assert_eq!(cluster.produce(0, -1, batch(b"value")).await.base_offset, 4);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn replica_out_of_sync_is_no_source_and_lost_offsets_wait_for_a_skip() {
    let cluster = filled().await;
    for id in 0..3 {
        cluster.suspend(id).await;
    }
    cluster.elect(0, &[0, 1]).await;
    for id in 0..2 {
        damage(&cluster, id, 1).await;
    }
    (0..2).for_each(|id| cluster.resume(id));
    until(&cluster, 0, "the loss", |it| it.damage.first().is_some_and(|it| it.is_lost)).await;
    for (end_offset, expected) in [(3, ErrorCode::INVALID_REQUEST), (2, ErrorCode::NONE)] {
        assert_eq!(read(&cluster, 1).await, ErrorCode::KAFKA_STORAGE_ERROR);
        let skipped =
            SkippedOffsets { topic: TOPIC.into(), partition: 0, start_offset: 1, end_offset };
        let request = AlterReplicaLogDirsRequest { skip: vec![skipped], ..Default::default() };
        assert_eq!(alter(&cluster, 0, request).await, expected);
    }
    for id in 0..2 {
        until(&cluster, id, "the skip", |it| it.damage.is_empty()).await;
    }
    assert_eq!(read(&cluster, 1).await, ErrorCode::NONE);
}
