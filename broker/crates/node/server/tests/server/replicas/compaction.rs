//! Compaction keeps tombstones and transaction markers until no replica needs them.

use barnabas_records::{BatchOptions, Batches, ControlType, EncodedBatch};
use barnabas_replication::Partition;
use barnabas_storage::ReadRequest;

use super::cluster::{Cluster, fetch};
use crate::support::{replica, requests};

const PRODUCER: i64 = 7;
const COMPACTED: [(&str, &str); 3] = [
    ("cleanup.policy", "compact"),
    ("min.cleanable.dirty.ratio", "0"),
    ("delete.retention.ms", "0"),
];

fn plain(key: &str, value: Option<&str>) -> EncodedBatch {
    requests::record(BatchOptions::default(), 0, Some(key.as_bytes()), value.map(str::as_bytes))
}

fn transactional(sequence: i32, key: &[u8], value: &[u8]) -> EncodedBatch {
    requests::record(requests::transactional(PRODUCER, sequence), 0, Some(key), Some(value))
}

fn marker(kind: ControlType) -> EncodedBatch {
    replica::marker(PRODUCER, kind, 0)
}

/// Appends at broker 0 and waits until `replicas` have committed the batch. Returns its offset.
async fn append(cluster: &Cluster, replicas: &[i32], batch: EncodedBatch) -> i64 {
    let (node, leader) = (cluster.node(0), cluster.replica(0));
    let offset = leader.log.end_offset();
    replica::append(&node, &leader, batch);
    let is_committed = |id: &i32| cluster.replica(*id).high_watermark() > offset;
    cluster.until("committed", |_| replicas.iter().all(is_committed)).await;
    offset
}

/// Rolls the logs of `replicas` and waits until they are compacted to their end.
async fn compact(cluster: &Cluster, replicas: &[i32]) {
    for id in replicas {
        let replica = cluster.replica(*id);
        replica.log.roll(0).unwrap();
        let end = replica.log.end_offset();
        cluster.until("compacted", |_| replica.inspect(Partition::cleaned_offset) == end).await;
    }
}

fn has_record(cluster: &Cluster, id: i32, offset: i64) -> bool {
    let request =
        ReadRequest { offset, upper: offset + 1, max_bytes: 1, min_one: true, aborted: false };
    let Some(range) = cluster.replica(id).log.read(&request).unwrap().range else { return false };
    Batches::new(range.read().unwrap()).any(|batch| {
        let header = batch.unwrap().header;
        header.base_offset == offset && header.records_count > 0
    })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn retains_tombstones_and_markers_for_offline_replica() {
    let settings = [("replica.fetch.wait.max.ms", "10")];
    let cluster = Cluster::start_with(&COMPACTED, &settings).await;
    let (all, present) = ([0, 1, 2], [0, 1]);
    all.iter().for_each(|id| replica::start_cleaner(&cluster.node(*id)));
    let good = append(&cluster, &all, plain("key", Some("good"))).await;
    let deleted = append(&cluster, &all, plain("deleted", Some("value"))).await;
    let aborted = append(&cluster, &all, transactional(0, b"key", b"aborted")).await;

    cluster.suspend(2).await;
    cluster.elect(0, &present).await;
    let abort = append(&cluster, &present, marker(ControlType::Abort)).await;
    let tombstone = append(&cluster, &present, plain("deleted", None)).await;
    // Enough transactions that the producer's state no longer needs the aborted batch.
    for sequence in 1..10 {
        append(&cluster, &present, transactional(sequence, b"other", b"v")).await;
        append(&cluster, &present, marker(ControlType::Commit)).await;
        compact(&cluster, &present).await;
    }
    for id in present {
        assert!(!has_record(&cluster, id, deleted), "broker {id} still compacts values");
        assert!(!has_record(&cluster, id, aborted), "broker {id} still drops aborted records");
        assert!(has_record(&cluster, id, abort), "broker {id} lost the marker");
        assert!(has_record(&cluster, id, tombstone), "broker {id} lost the tombstone");
    }

    // No more writes from here on: the bound has to travel through idle fetch sessions.
    cluster.resume(2);
    let end = cluster.replica(0).log.end_offset();
    cluster.until("caught up", |cluster| cluster.replica(2).high_watermark() == end).await;
    let listed = cluster.replica(2).log.aborted_transactions(0, end).unwrap();
    assert_eq!(listed.iter().map(|txn| txn.first_offset).collect::<Vec<_>>(), [aborted]);
    let leader = cluster.node(0);
    cluster
        .until("idle", |_| leader.replicas.sessions.lock().unwrap().idle_partitions() >= 2)
        .await;
    compact(&cluster, &[2]).await;
    for id in all {
        let is_gone = |offset| !has_record(&cluster, id, offset);
        cluster.until("removed", |_| [abort, tombstone].into_iter().all(is_gone)).await;
        assert!(has_record(&cluster, id, good) && is_gone(deleted) && is_gone(aborted), "{id}");
    }

    let consumed = cluster.call(0, 15, fetch(-1, 0)).await;
    assert_eq!(consumed.responses[0].partitions[0].removal_bound, -1, "for followers only");
    for leader in [0, 1] {
        cluster.elect(leader, &all).await;
        let has_bound = |id| cluster.replica(id).inspect(Partition::removal_bound) == end;
        cluster.until("the bound after an election", |_| all.into_iter().all(has_bound)).await;
    }
}
