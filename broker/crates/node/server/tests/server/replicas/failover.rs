//! Leader changes keep acknowledged records exactly once and truncate divergent records.

use barnabas_wire::ErrorCode;

use super::cluster::{Cluster, batch, batch_with};
use crate::support::requests;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn former_leader_truncates_unreplicated_records() {
    let cluster = Cluster::start(&[]).await;
    cluster.produce(0, -1, batch(b"committed")).await;
    cluster.suspend(1).await;
    cluster.suspend(2).await;
    for _ in 0..5 {
        let response = cluster.produce(0, 1, batch(b"lost with its leader")).await;
        assert_eq!(response.error_code, ErrorCode::NONE);
    }
    assert_eq!(cluster.replica(0).log.end_offset(), 6);
    cluster.elect(1, &[1, 2]).await;
    cluster.resume(1);
    cluster.resume(2);
    let response = cluster.produce(1, -1, batch(b"of the new leader")).await;
    assert_eq!((response.error_code, response.base_offset), (ErrorCode::NONE, 1));
    cluster.until_isr(&[0, 1, 2]).await;
    cluster.produce(1, -1, batch(b"and of all")).await;
    cluster.until_same(3).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn empty_leader_epochs_do_not_block_replication() {
    let cluster = Cluster::start(&[]).await;
    cluster.produce(0, -1, batch(b"first")).await;
    for leader in [1, 2, 0, 2, 1] {
        cluster.elect(leader, &[0, 1, 2]).await;
    }
    let response = cluster.produce(1, -1, batch(b"second")).await;
    assert_eq!((response.error_code, response.base_offset), (ErrorCode::NONE, 1));
    cluster
        .until("both everywhere", |cluster| {
            (0..3).all(|id| cluster.replica(id).high_watermark() == 2)
        })
        .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn new_leader_deduplicates_retry() {
    let cluster = Cluster::start(&[]).await;
    let producer = |sequence| requests::idempotent(7, sequence);
    for sequence in 0..3 {
        let response = cluster.produce(0, -1, batch_with(producer(sequence), b"once")).await;
        assert_eq!(response.base_offset, i64::from(sequence));
    }
    cluster.elect(2, &[0, 1, 2]).await;
    let retry_response = cluster.produce(2, -1, batch_with(producer(2), b"once")).await;
    assert_eq!((retry_response.error_code, retry_response.base_offset), (ErrorCode::NONE, 2));
    let next = cluster.produce(2, -1, batch_with(producer(3), b"once")).await;
    assert_eq!((next.error_code, next.base_offset), (ErrorCode::NONE, 3));
    let gap = cluster.produce(2, -1, batch_with(producer(9), b"gap")).await;
    assert_eq!(gap.error_code, ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER);
    cluster.until_same(4).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn followers_truncate_after_unclean_election() {
    let cluster = Cluster::start(&[]).await;
    cluster.suspend(2).await;
    cluster.elect(0, &[0, 1]).await;
    for _ in 0..4 {
        cluster.produce(0, -1, batch(b"acknowledged, then lost")).await;
    }
    cluster.elect(2, &[2]).await;
    cluster.resume(2);
    cluster.until_isr(&[0, 1, 2]).await;
    let response = cluster.produce(2, -1, batch(b"of the new leader")).await;
    assert_eq!((response.error_code, response.base_offset), (ErrorCode::NONE, 0));
    cluster.until_same(1).await;
}
