//! Remote history survives lost volumes, outdated manifests and compaction gaps.

use std::sync::Arc;

use barnabas_metadata::restore::RestorePhase;
use barnabas_objects::{Condition, ObjectStore};
use barnabas_partitions::{PartitionError, ReadKind, ReadParams, Reader};
use barnabas_records::{BatchOptions, DeleteHorizon, EncodedBatch, Filtered, filter};
use barnabas_storage::ExportRequest;
use barnabas_tiering::{BatchId, Committer, RemoteSegment};

use super::broker::{Broker, KEY, RESTORED_EPOCH, simulate};
use super::store::Fault;
use super::{tiered, wait};
use crate::{has_rewritten, partition_id, repair};

#[test]
fn empty_leader_rejects_clients_until_it_has_read_manifest() {
    simulate(|store| async move {
        let _old = tiered(&store).await;
        store.inject("manifest.json", Fault::Hang);
        let new = Broker::start(&store, 1).await;
        wait(76).await;
        let params = ReadParams {
            offset: 3,
            max_bytes: 1,
            min_one: true,
            kind: ReadKind::Uncommitted,
            leader_only: true,
            current_leader_epoch: 1,
            last_fetched_epoch: -1,
        };
        let replica = new.replica();
        for error in [
            new.try_produce(BatchOptions::default()).unwrap_err(),
            replica.locate(&params, &Reader::Principal("u".into())).await.unwrap_err(),
            replica.epoch_end(1, 0).unwrap_err(),
            replica.delete_records(-1).unwrap_err(),
        ] {
            assert!(matches!(error, PartitionError::AwaitsManifest), "{error}");
        }
        assert_eq!(new.service.status().stalled_partitions, 1);
        store.heal();
        wait(61).await;
        assert_eq!(new.try_produce(BatchOptions::default()).unwrap(), 5);
        assert_eq!(new.extent().await, (0, 5, 5));
    });
}

#[test]
fn empty_leader_of_restored_partition_reads_manifest_without_tiering() {
    simulate(|store| async move {
        let _old = tiered(&store).await;
        store.inject("manifest.json", Fault::Hang);
        let new = Broker::start(&store, RESTORED_EPOCH).await;
        new.set("remote.storage.enable", "false").await;
        let error = new.try_produce(BatchOptions::default()).unwrap_err();
        assert!(matches!(error, PartitionError::AwaitsManifest), "{error}");
        store.heal();
        wait(61).await;
        assert_eq!(new.try_produce(BatchOptions::default()).unwrap(), 5);
        assert_eq!(new.extent().await, (0, 5, 5));
    });
}

#[test]
fn held_restore_suspends_retention() {
    simulate(|store| async move {
        let broker = tiered(&store).await;
        broker.apply(RestorePhase::Held.record()).await;
        broker.set("retention.ms", "1").await;
        wait(31).await;
        assert_eq!(broker.extent().await, (0, 5, 5));
        broker.apply(RestorePhase::Serving.record()).await;
        wait(31).await;
        assert_eq!(broker.extent().await, (5, 5, 0));
    });
}

#[test]
fn empty_follower_stays_confirmed_only_while_in_sync() {
    simulate(|store| async move {
        let _leader = Broker::start(&store, 0).await;
        wait(2).await;
        let follower = Broker::start(&store, 0).await;
        follower.assign(vec![2, 1], 1).await;
        wait(31).await;
        store.inject("", Fault::Hang);
        follower.lead(2).await;
        assert!(!follower.replica().is_held());
        follower.assign_with_isr(vec![2, 1], vec![2], 3).await;
        follower.lead(4).await;
        assert!(follower.replica().is_held());
    });
}

#[test]
fn first_leader_does_not_wait_for_store() {
    simulate(|store| async move {
        store.inject("", Fault::Hang);
        let broker = Broker::start(&store, 0).await;
        assert_eq!(broker.try_produce(BatchOptions::default()).unwrap(), 0);
    });
}

#[test]
fn empty_leader_continues_after_expired_history() {
    simulate(|store| async move {
        let old = tiered(&store).await;
        old.replica().delete_records(5).unwrap();
        wait(31).await;
        let new = Broker::start(&store, 1).await;
        wait(2).await;
        assert_eq!(new.try_produce(BatchOptions::default()).unwrap(), 5);
    });
}

#[test]
fn deleting_damaged_manifest_releases_empty_leader() {
    simulate(|store| async move {
        let manifest = tiered(&store).await.manifest().await;
        store.delete(&manifest.segments()[4].index_key()).await.unwrap();
        let new = Broker::start(&store, 1).await;
        wait(2).await;
        assert!(new.replica().is_held());
        store.delete(&partition_id(KEY).manifest_key("c")).await.unwrap();
        wait(2).await;
        assert!(!new.replica().is_held());
    });
}

#[test]
fn stalls_on_outdated_manifest_until_it_is_replaced() {
    simulate(|store| async move {
        let (broker, key) = (tiered(&store).await, partition_id(KEY).manifest_key("c"));
        let outdated = store.get(&key).await.unwrap().bytes;
        broker.produce(2);
        wait(31).await;
        let current = store.get(&key).await.unwrap().bytes;
        store.put(&key, outdated, Condition::None).await.unwrap();
        broker.lead(1).await;
        wait(76).await;
        let error = broker.service.status().stalled.remove(0).error.unwrap();
        assert!(error.contains("offsets 5 to 7"), "{error}");
        assert!(broker.manifest().await.may_lack_segments());
        assert_eq!(broker.extent().await, (0, 7, 5));

        store.put(&key, current, Condition::None).await.unwrap();
        wait(31).await;
        assert_eq!(broker.extent().await, (0, 7, 7));
        assert_eq!(broker.service.status().stalled_partitions, 0);
    });
}

#[test]
fn uploads_lost_segment_again_while_it_is_local() {
    simulate(|store| async move {
        let broker = tiered(&store).await;
        broker.set("local.retention.bytes", "-2").await;
        broker.produce(2);
        wait(31).await;
        let old = broker.manifest().await.segments().to_vec();
        for lost in &old[4..6] {
            store.delete(&lost.log_key()).await.unwrap();
        }
        let mut backup = old.clone();
        repair(&broker.bucket, &broker.replica(), &mut backup, &[].into()).await.unwrap();
        let mut new = broker.manifest().await.segments().to_vec();
        let copy = new.remove(5);
        assert_eq!((new, copy.log_crc), (backup, old[5].log_crc));
        store.get(&copy.log_key()).await.unwrap();

        let damaged = [copy.log_key()].into();
        repair(&broker.bucket, &broker.replica(), &mut Vec::new(), &damaged).await.unwrap();
        assert_ne!(broker.manifest().await.segments()[5].id, copy.id);
    });
}

#[test]
fn uploads_rest_of_lost_segment_after_delete_records() {
    simulate(|store| async move {
        let broker = Broker::start(&store, 0).await;
        broker.set("local.retention.bytes", "-2").await;
        broker.set("internal.segment.bytes", "2500").await;
        broker.produce(3);
        wait(31).await;
        broker.replica().delete_records(1).unwrap();
        wait(31).await;
        let lost = broker.manifest().await.segments()[0].clone();
        assert_eq!((lost.base_offset, lost.end_offset), (0, 2));
        store.delete(&lost.log_key()).await.unwrap();
        repair(&broker.bucket, &broker.replica(), &mut Vec::new(), &[].into()).await.unwrap();
        let copy = broker.manifest().await.segments()[0].clone();
        assert_eq!((copy.base_offset, copy.end_offset), (1, 2));
        store.get(&copy.log_key()).await.unwrap();
    });
}

#[test]
fn upload_does_not_end_in_compaction_gap() {
    simulate(|store| async move {
        let broker = Broker::start(&store, 0).await;
        broker.assign(vec![2, 1], 3).await;
        // A batch this far away starts its own segment, so the first one ends in a gap.
        let far = 1 << 32;
        broker.replicate(&[(0, 1), (far, 3), (far + 1, 3)]);
        broker.lead(4).await;
        wait(2).await;
        let manifest = broker.manifest().await;
        assert_eq!(
            manifest.segments().iter().map(|it| it.end_offset).collect::<Vec<_>>(),
            [far + 1]
        );
    });
}

#[test]
fn keeps_segment_whose_epoch_was_compacted_away_locally() {
    simulate(|store| async move {
        let (old, new) = (Broker::start(&store, 0).await, Broker::start(&store, 0).await);
        old.assign(vec![2, 1], 3).await;
        new.assign(vec![2, 1], 3).await;
        old.replicate(&[(0, 1), (1, 2), (2, 3)]);
        new.replicate(&[(0, 1), (2, 3)]);
        old.lead(4).await;
        wait(2).await;
        let uploaded = old.manifest().await.segments().to_vec();
        assert_eq!(uploaded.last().map(|last| last.end_offset), Some(2));
        new.lead(5).await;
        wait(2).await;
        assert_eq!(new.manifest().await.segments(), uploaded);
        assert_eq!(new.replica().log.uploaded_offset(), Some(1));
    });
}

#[test]
fn finds_rewritten_segment_by_its_last_batch() {
    simulate(|store| async move {
        let broker = tiered(&store).await;
        let same = upload_batch(&broker, broker.batch(BatchOptions::default())).await;
        let (log, last) = (&broker.replica().log, same.last_batch.unwrap());
        let is_rewritten = |last_batch, base_offset| {
            // The other size rules out a comparison of the checksums.
            let (last_batch, log_bytes) = (Some(last_batch), same.log_bytes + 1);
            let segment = RemoteSegment { last_batch, base_offset, log_bytes, ..same.clone() };
            has_rewritten(log, &segment, false).unwrap()
        };
        let other = BatchId { crc: !last.crc, ..last };
        assert!(!is_rewritten(last, same.base_offset));
        assert!(is_rewritten(other, same.base_offset));
        assert!(!is_rewritten(other, 0), "only the bucket has the first records");
    });
}

#[test]
fn replica_that_went_back_with_its_epochs_replaces_lost_segments() {
    simulate(|store| async move {
        let (old, new) = (Broker::start(&store, 0).await, Broker::start(&store, 0).await);
        for broker in [&old, &new] {
            broker.assign(vec![2, 1], 1).await;
            broker.replicate(&[(0, 1), (1, 1)]);
        }
        // The logs get different records in the same epoch.
        old.lead(2).await;
        old.produce(4);
        new.assign(vec![2, 1], 2).await;
        new.replicate(&[(2, 2), (3, 2), (4, 2), (5, 2)]);
        wait(2).await;
        let lost = old.manifest().await.segments().to_vec();
        assert_eq!(lost.len(), 5);

        for _ in 0..3 {
            new.replica().apply_retention(0).unwrap();
            wait(61).await;
            assert_eq!(new.replica().log.local_start_offset(), 2, "a follower keeps its records");
        }

        old.assign(vec![2, 1], 3).await;
        new.lead(3).await;
        wait(2).await;
        let segments = new.manifest().await.segments().to_vec();
        let are_kept: Vec<_> = segments.iter().map(|it| lost.contains(it)).collect();
        assert_eq!(are_kept, [true, true, false, false, false]);
    });
}

#[test]
fn finds_rewritten_segment_by_timestamp_size_or_checksum() {
    simulate(|store| async move {
        let broker = tiered(&store).await;
        let same = upload_batch(&broker, broker.batch(BatchOptions::default())).await;
        let same = RemoteSegment { last_batch: None, ..same };
        let log = &broker.replica().log;
        let is_rewritten = |edit: fn(&mut RemoteSegment)| {
            let mut segment = same.clone();
            edit(&mut segment);
            [false, true].map(|is_suspect| has_rewritten(log, &segment, is_suspect).unwrap())
        };
        assert_eq!(is_rewritten(|_| {}), [false, false]);
        assert_eq!(is_rewritten(|it| it.max_timestamp_ms -= 1), [true, true]);
        assert_eq!(is_rewritten(|it| it.log_bytes += 1), [false, true]);
        assert_eq!(is_rewritten(|it| it.log_crc ^= 1), [true, true]);
        assert_eq!(is_rewritten(|it| it.base_offset = 0), [false, false], "partly local");
        assert_eq!(is_rewritten(|it| it.end_offset += 1), [false, false], "beyond the log");
    });
}

#[test]
fn other_delete_horizon_is_no_rewrite() {
    simulate(|store| async move {
        let broker = tiered(&store).await;
        let batch = broker.batch(BatchOptions::default());
        let horizon = DeleteHorizon { at_ms: 7, always: true };
        let cleaned = filter(&batch.header(), batch.parts()[1], horizon, |_| true);
        let Ok(Filtered::Rewritten(cleaned)) = cleaned else { panic!("{cleaned:?}") };
        let segment = upload_batch(&broker, cleaned).await;
        let of_other_replica = RemoteSegment { log_crc: !segment.log_crc, ..segment };
        assert!(!has_rewritten(&broker.replica().log, &of_other_replica, true).unwrap());
    });
}

/// Appends a batch, and uploads it as a backup would.
async fn upload_batch(broker: &Broker, batch: EncodedBatch) -> RemoteSegment {
    let from = broker.append(batch).unwrap();
    let request = ExportRequest { from, until: from + 1, max_bytes: u64::MAX, previous: None };
    let slice = Arc::new(broker.replica().log.export(&request).unwrap().unwrap());
    broker.bucket.upload(partition_id(KEY), Committer::Generation(1), &slice).await.unwrap()
}
