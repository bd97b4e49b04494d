//! Delays that no failed upload reveals.

use barnabas_records::{BatchOptions, ProducerFields};

use super::broker::{Broker, simulate};
use super::store::Fault;
use super::{tiered, wait};

#[test]
fn reports_transaction_that_holds_back_uploads() {
    simulate(|store| async move {
        let broker = tiered(&store).await;
        let producer = ProducerFields { id: 1, epoch: 0, base_sequence: 0 };
        let options = BatchOptions { producer, transactional: true, ..BatchOptions::default() };
        broker.try_produce(options).unwrap();
        broker.produce(1);
        wait(14 * 60).await;
        assert_eq!(broker.service.status().stalled_partitions, 0);
        wait(2 * 60).await;
        let error = broker.service.status().stalled.remove(0).error.unwrap();
        assert!(error.contains("transaction at offset 6"), "{error}");
    });
}

#[test]
fn reports_follower_with_another_bucket() {
    simulate(|store| async move {
        let broker = Broker::start(&store, 0).await;
        broker.assign(vec![2, 1], 1).await;
        broker.replicate(&[(0, 1), (1, 1)]);
        broker.replica().apply_retention(0).unwrap();
        wait(16 * 60).await;
        let error = broker.service.status().stalled.remove(0).error.unwrap();
        assert!(error.contains("barnabas.bucket.url"), "{error}");
    });
}

#[test]
fn reports_expired_segments_until_they_are_removed() {
    simulate(|store| async move {
        let broker = tiered(&store).await;
        let lag = |segments| format!("remotedeletelagsegments{{topic=\"t\"}} {segments}\n");
        store.inject("manifest.json", Fault::Hang);
        broker.replica().delete_records(2).unwrap();
        wait(120).await;
        assert!(broker.metrics().contains(&lag(2)));
        store.heal();
        wait(61).await;
        assert!(broker.metrics().contains(&lag(0)));
    });
}
