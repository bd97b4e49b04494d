//! Transactions that Apache Kafka left in PrepareCommit or PrepareAbort.

use barnabas_partitions::PartitionKey;
use barnabas_records::{BatchOptions, EncodedBatch};
use barnabas_wire::Uuid;
use barnabas_wire::api::ListTransactionsRequest;

use super::cluster::{Cluster, KEY, TOPIC};
use crate::support::{records, replica, requests};

const PRODUCER: i64 = 4_711;
const STATE: PartitionKey = PartitionKey { topic: Uuid([8; 16]), partition: 0 };
/// Coordinates the transaction.
const COORDINATOR: i32 = 1;
const NO_LEADER: i32 = -1;
const PREPARE_COMMIT: u8 = 2;
const PREPARE_ABORT: u8 = 3;

/// A version 0 transaction state record.
fn decision(status: u8) -> EncodedBatch {
    let text = |text: &str| [&[0, text.len() as u8], text.as_bytes()].concat();
    let value = [
        &[0, 0][..],
        &PRODUCER.to_be_bytes(),
        &[0, 0, 0, 0, 0xff, 0xff, status],
        &[0, 0, 0, 1],
        &text(TOPIC),
        &[0, 0, 0, 1, 0, 0, 0, 0],
        &[0; 16],
    ];
    let key = [&[0, 0][..], &text("app")].concat();
    requests::record(BatchOptions::default(), 0, Some(&key), Some(&value.concat()))
}

fn append(cluster: &Cluster, broker: i32, key: &PartitionKey, batch: EncodedBatch) {
    let node = cluster.node(broker);
    replica::append(&node, &node.replicas.partitions.get(key).unwrap(), batch);
}

fn end_of_state(cluster: &Cluster) -> i64 {
    cluster.node(COORDINATOR).replicas.partitions.get(&STATE).unwrap().log.end_offset()
}

fn is_ready(cluster: &Cluster) -> bool {
    let node = cluster.node(COORDINATOR);
    let image = node.cluster.image.load();
    node.coordinators.transactions.list(&image, &ListTransactionsRequest::default()).is_ok()
}

/// Sets the leader of the transaction state partition.
async fn elect(cluster: &Cluster, leader: i32) {
    cluster.publish(&[records::leader(STATE.topic, STATE.partition, leader).into()]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn markers_of_prepared_transactions_reach_all_replicas() {
    let cluster = Cluster::start(&[]).await;
    // On one broker only, so that the data partition's leader has no copy.
    cluster.publish(&records::topic("__transaction_state", STATE.topic, 1, &[COORDINATOR])).await;
    for (sequence, status) in [(0, PREPARE_COMMIT), (1, PREPARE_ABORT)] {
        let begin = cluster.replica(0).log.end_offset();
        let options = requests::transactional(PRODUCER, sequence);
        append(&cluster, 0, &KEY, requests::record(options, 0, None, Some(b"in a transaction")));
        cluster.until_same(begin + 1).await;
        assert_eq!(cluster.replica(2).last_stable_offset(), begin);
        // Once loaded, the coordinator rereads its log only after a re-election.
        cluster.until("a coordinator", is_ready).await;
        append(&cluster, COORDINATOR, &STATE, decision(status));
        let decided = end_of_state(&cluster);
        elect(&cluster, NO_LEADER).await;
        elect(&cluster, COORDINATOR).await;
        cluster.until_same(begin + 2).await;
        for id in 0..3 {
            let replica = cluster.replica(id);
            assert_eq!(replica.last_stable_offset(), begin + 2, "broker {id}");
            let aborted = replica.log.aborted_transactions(begin, begin + 2).unwrap();
            assert_eq!(aborted.len(), usize::from(status == PREPARE_ABORT), "broker {id}");
        }
        cluster.until("completed", |cluster| end_of_state(cluster) > decided).await;
    }
}
