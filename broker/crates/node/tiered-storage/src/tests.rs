//! The tasks of a leader with the default intervals, in simulated time.

mod broker;
mod history;
mod stalls;
mod store;

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use barnabas_metadata::Image;
use barnabas_metadata::record::{
    BrokerFeature, ControllerFeature, RegisterBrokerRecord, RegisterControllerRecord,
    UnregisterBrokerRecord,
};
use barnabas_objects::{Condition, ObjectStore, PART_BYTES};
use barnabas_partitions::{Intervals, maintain};
use barnabas_runtime::machine;
use barnabas_storage::{ExportRequest, SliceIndex};
use barnabas_tiering::status::BucketState;
use barnabas_tiering::{ClaimError, Committer};

use self::broker::{Broker, KEY, bucket, simulate};
use self::store::{Fault, FaultyStore};
use crate::{BucketError, partition_id};

async fn wait(seconds: u64) {
    tokio::time::sleep(Duration::from_secs(seconds)).await;
}

/// A leader in epoch 0 that has offsets 0 to 4 in the bucket, and offset 5 on its disk.
async fn tiered(store: &Arc<FaultyStore>) -> Broker {
    let broker = Broker::start(store, 0).await;
    broker.produce(6);
    wait(2).await;
    assert_eq!(broker.extent().await, (0, 5, 5));
    broker
}

#[test]
fn idle_partition_makes_no_requests() {
    simulate(|store| async move {
        let broker = tiered(&store).await;
        let before = broker.requests();
        wait(600).await;
        assert_eq!(broker.requests(), before);
        let status = broker.service.status();
        assert_eq!((status.bucket, status.stalled_partitions), (BucketState::Ready, 0));
        let bytes = broker.manifest().await.log_bytes();
        assert_eq!((status.remote_bytes, status.pending_bytes), (bytes, 0));
        for name in ["remotecopybytes_total", "remotelogsizebytes"] {
            assert!(
                broker.metrics().contains(&format!("{name}{{topic=\"t\"}} {bytes}\n")),
                "{name}"
            );
        }
    });
}

#[test]
fn upload_reads_all_parts_into_one_buffer() {
    simulate(|store| async move {
        let (broker, allocations) = (tiered(&store).await, AtomicUsize::new(0));
        let read = |range: Range<u64>, mut buffer: Vec<u8>| {
            if buffer.is_empty() {
                allocations.fetch_add(1, Ordering::Relaxed);
                buffer = vec![0; PART_BYTES];
            }
            buffer.truncate((range.end - range.start) as usize);
            buffer[0] = (range.start / PART_BYTES as u64) as u8 + 1;
            std::future::ready(Ok(buffer.into()))
        };
        broker.bucket.write_object("large", 2 * PART_BYTES as u64 + 1, read).await.unwrap();
        assert_eq!(allocations.into_inner(), 1);
        let stored = store.get("large").await.unwrap().bytes;
        assert_eq!(Vec::from_iter(stored.chunks(PART_BYTES).map(|part| part[0])), [1, 2, 3]);
    });
}

#[test]
fn reports_hanging_store_and_resumes() {
    for suffix in [".log", ".index", "manifest.json"] {
        simulate(|store| async move {
            let broker = tiered(&store).await;
            store.inject(suffix, Fault::Hang);
            broker.produce(2);
            wait(76).await;
            let stalled = broker.service.status().stalled.remove(0);
            assert_eq!((stalled.topic.as_str(), stalled.partition), ("t", 0));
            assert!(stalled.pending_bytes > 2_000);
            assert!(stalled.error.unwrap().contains("did not respond"));
            assert!(broker.metrics().contains("stalled_seconds{partition=\"0\",topic=\"t\"}"));
            broker.replica().apply_retention(0).unwrap();
            assert_eq!(broker.extent().await, (0, 5, 5));

            store.heal();
            wait(61).await;
            assert_eq!(broker.extent().await, (0, 7, 7));
            assert!(!broker.metrics().contains("stalled_seconds{"));
        });
    }
}

#[test]
fn keeps_records_local_while_kafka_broker_is_registered() {
    simulate(|store| async move {
        let broker = tiered(&store).await;
        let name = "metadata.version".to_owned();
        let features =
            vec![BrokerFeature { name, min_supported_version: 7, max_supported_version: 33 }];
        let (broker_id, broker_epoch) = (2, 1);
        let kafka =
            RegisterBrokerRecord { broker_id, broker_epoch, features, ..Default::default() };
        broker.apply(kafka).await;
        broker.produce(2);
        wait(200).await;
        assert_eq!(broker.extent().await, (0, 5, 5));
        let stalled = broker.service.status().stalled.remove(0);
        assert!(stalled.error.unwrap().contains("Apache Kafka nodes (broker 2)"));

        broker.apply(UnregisterBrokerRecord { broker_id, broker_epoch }).await;
        wait(61).await;
        assert_eq!(broker.extent().await, (0, 7, 7));
    });
}

#[test]
fn keeps_records_local_only_if_kafka_controller_is_voter() {
    for (controller_id, end) in [(broker::VOTER, 5), (broker::VOTER + 1, 7)] {
        simulate(|store| async move {
            let broker = tiered(&store).await;
            let name = "metadata.version".to_owned();
            let features = vec![ControllerFeature { name, ..Default::default() }];
            let kafka = RegisterControllerRecord { controller_id, features, ..Default::default() };
            broker.apply(kafka).await;
            broker.produce(2);
            wait(200).await;
            assert_eq!(broker.extent().await, (0, end, usize::try_from(end).unwrap()));
        });
    }
}

#[test]
fn commits_once_if_response_is_lost() {
    simulate(|store| async move {
        store.inject("manifest.json", Fault::LoseResponse);
        tiered(&store).await;
        assert_eq!(store.objects.snapshot().keys().filter(|key| key.ends_with(".log")).count(), 5);
    });
}

#[test]
fn delayed_write_cannot_follow_next_edit() {
    simulate(|store| async move {
        let broker = tiered(&store).await;
        let mut writer = broker.bucket.edit(partition_id(KEY), "t", 0).await.unwrap();
        let mut emptied = writer.manifest().clone();
        emptied.truncate(0);
        store.inject("manifest.json", Fault::Hang);
        writer.commit(emptied).await.unwrap_err();
        store.heal();
        drop(writer);
        wait(31).await;
        let (key, bytes, condition) = store.delayed.lock().unwrap().remove(0);
        store.put(&key, bytes, condition).await.unwrap_err();
    });
}

#[test]
fn names_uploads_after_bumped_revision() {
    simulate(|store| async move {
        let broker = tiered(&store).await;
        let revision = broker.manifest().await.revision();
        broker.bucket.bump_revision(partition_id(KEY), revision).await.unwrap();
        broker.produce(1);
        wait(31).await;
        let manifest = broker.manifest().await;
        assert_eq!(manifest.revision(), revision + 2);
        assert_eq!(manifest.segments()[5].id.committer, Committer::Revision(revision + 2));
    });
}

#[test]
fn retention_and_delete_records_trim_manifest() {
    simulate(|store| async move {
        let broker = tiered(&store).await;
        broker.replica().delete_records(1).unwrap();
        wait(31).await;
        assert_eq!(broker.extent().await, (1, 5, 4));
        broker.set("retention.bytes", "3000").await;
        wait(2).await;
        assert_eq!(broker.extent().await, (3, 5, 2));
        broker.set("retention.ms", "1000").await;
        wait(2).await;
        assert_eq!(broker.extent().await, (5, 5, 0));
    });
}

#[test]
fn only_retention_check_rolls_expired_segment() {
    simulate(|store| async move {
        let broker = tiered(&store).await;
        broker.produce(1);
        broker.set("local.retention.ms", "0").await;
        wait(31).await;
        assert_eq!(broker.extent().await, (0, 6, 6));
        broker.replica().apply_retention(broker.bucket.clock.wall_ms()).unwrap();
        wait(31).await;
        assert_eq!(broker.extent().await, (0, 7, 7));
    });
}

#[test]
fn stops_copying_then_deletes_then_starts_again() {
    simulate(|store| async move {
        let broker = tiered(&store).await;
        broker.set("remote.log.copy.disable", "true").await;
        broker.produce(2);
        wait(31).await;
        assert_eq!(broker.extent().await, (0, 5, 5));
        broker.set("remote.log.delete.on.disable", "true").await;
        broker.set("remote.storage.enable", "false").await;
        wait(2).await;
        assert_eq!(broker.extent().await, (5, 5, 0));
        broker.set("remote.log.copy.disable", "false").await;
        broker.set("remote.storage.enable", "true").await;
        wait(2).await;
        assert_eq!(broker.extent().await, (5, 7, 2));
    });
}

#[test]
fn follower_forgets_remote_records_after_leader_deletes_them() {
    simulate(|store| async move {
        let broker = tiered(&store).await;
        broker.assign(vec![2, 1], 1).await;
        let mut leader = broker.bucket.edit(partition_id(KEY), "t", 1).await.unwrap();
        broker.set("remote.log.delete.on.disable", "true").await;
        broker.set("remote.storage.enable", "false").await;
        wait(31).await;
        assert_eq!(broker.extent().await, (0, 5, 5));
        let mut emptied = leader.manifest().clone();
        emptied.truncate(0);
        leader.commit(emptied).await.unwrap();
        wait(31).await;
        assert_eq!(broker.extent().await, (5, 5, 0));
        let before = broker.requests();
        wait(61).await;
        assert_eq!(broker.requests(), before);
    });
}

#[test]
fn empty_leader_continues_after_manifest_and_fences_predecessor() {
    simulate(|store| async move {
        let (old, new) = (tiered(&store).await, Broker::start(&store, 1).await);
        wait(2).await;
        assert_eq!(new.extent().await, (0, 5, 5));
        old.produce(4);
        new.produce(2);
        wait(31).await;
        assert_eq!((old.extent().await, new.extent().await), ((0, 5, 6), (0, 6, 6)));
        assert_eq!(new.manifest().await.segments()[5].last_epoch(), Some(1));
    });
}

#[test]
fn empty_leader_with_later_log_start_keeps_history() {
    simulate(|store| async move {
        let (_old, new) = (tiered(&store).await, Broker::start(&store, 1).await);
        let empty = SliceIndex { base_offset: 2, end_offset: 2, ..SliceIndex::default() };
        assert!(new.replica().install(2, &empty, new.bucket.clock.as_ref()).unwrap());
        wait(2).await;
        assert_eq!(new.extent().await, (2, 5, 3));
    });
}

#[test]
fn spans_gap_left_by_unclean_leader() {
    simulate(|store| async move {
        let broker = tiered(&store).await;
        let mut writer = broker.bucket.edit(partition_id(KEY), "t", 1).await.unwrap();
        let mut shorter = writer.manifest().clone();
        shorter.truncate(3);
        writer.commit(shorter).await.unwrap();
        drop(writer);
        broker.lead(2).await;
        wait(2).await;
        assert_eq!(broker.extent().await, (0, 5, 4));
        let last = broker.manifest().await.segments()[3].clone();
        assert_eq!((last.base_offset, last.end_offset), (3, 5));
        assert_eq!(broker.bucket.index(&last).await.unwrap().size, 0);
        broker.set("retention.ms", "3000").await;
        wait(1).await;
        assert_eq!(broker.extent().await, (5, 5, 0));
    });
}

#[test]
fn keeps_log_if_manifest_is_corrupt_or_missing() {
    simulate(|store| async move {
        let broker = tiered(&store).await;
        let key = partition_id(KEY).manifest_key("c");
        let intact = store.get(&key).await.unwrap().bytes;
        store.put(&key, intact.slice(..99), Condition::None).await.unwrap();
        broker.produce(2);
        for cause in ["corrupt", "barnabas.bucket.url"] {
            wait(120).await;
            let error = broker.service.status().stalled.remove(0).error.unwrap();
            assert!(error.contains(cause), "{error}");
            store.delete(&key).await.unwrap();
        }
        store.put(&key, intact, Condition::None).await.unwrap();
        wait(61).await;
        assert_eq!(broker.extent().await, (0, 7, 7));
    });
}

#[test]
fn copy_quota_delays_uploads_without_stall() {
    simulate(|store| async move {
        let broker = tiered(&store).await;
        broker.produce(140);
        broker.set_copy_quota("107").await;
        wait(100).await;
        // A burst of two segments, then one every ten seconds.
        assert!((16..=18).contains(&broker.extent().await.2));
        assert_eq!(broker.service.status().stalled_partitions, 0);
        let metrics = broker.metrics();
        let longest_ms = metrics.lines().find_map(|line| {
            line.strip_prefix("kafka_server_remotelogmanager_remote_copy_throttle_time_max ")
        });
        assert!((9_000..11_000).contains(&longest_ms.unwrap().parse().unwrap()), "{longest_ms:?}");
        broker.set_copy_quota("10000000").await;
        wait(10).await;
        assert_eq!(broker.extent().await, (0, 145, 145));
    });
}

#[test]
fn upload_rejects_records_that_changed_after_their_export() {
    simulate(|store| async move {
        let broker = tiered(&store).await;
        let (log, id) = (&broker.replica().log, partition_id(KEY));
        let request = ExportRequest { from: 5, until: 6, max_bytes: u64::MAX, previous: None };
        let (slice, by) =
            (Arc::new(log.export(&request).unwrap().unwrap()), Committer::Revision(9));
        for is_intact in [true, false] {
            assert_eq!(broker.bucket.upload(id, by, &slice).await.is_ok(), is_intact);
            let packed = broker.bucket.read_for_pack(id, by, &slice, u64::MAX).await;
            assert_eq!(packed.is_ok(), is_intact);
            broker.disk.flip_bit(&log.dir().join(format!("{:020}.log", 5)), 70, 0);
        }
    });
}

#[test]
fn copy_rejects_corrupt_objects() {
    simulate(|store| async move {
        let broker = tiered(&store).await;
        let segment = broker.manifest().await.segments()[0].clone();
        let copy = || broker.bucket.copy(&segment, partition_id(KEY), Committer::Revision(99));
        assert_ne!(copy().await.unwrap().id, segment.id);
        for key in [segment.log_key(), segment.index_key()] {
            store.put(&key, vec![0; 2_000].into(), Condition::None).await.unwrap();
            assert!(copy().await.unwrap_err().to_string().contains(&key));
        }
    });
}

#[test]
fn only_owner_can_claim_prefix() {
    simulate(|store| async move {
        let (owner, empty) = (tiered(&store).await, Image::default());
        let owner_id = || "c".to_owned();
        for (id, error) in
            [("d", ClaimError::OtherCluster(owner_id())), ("c", ClaimError::SameId(owner_id()))]
        {
            store.inject("", Fault::Hang);
            let other = bucket(id, &store);
            assert_eq!(other.claim(&empty, &[]).await, Err(BucketError::Claim(error)));
            other.edit(partition_id(KEY), "t", 9).await.unwrap_err();
            assert!(store.delayed.lock().unwrap().is_empty());
            store.heal();
        }
        // A new broker has only the metadata. After all topics are deleted, only the token is left.
        bucket("c", &store).claim(&owner.image.load_full(), &[]).await.unwrap();
        bucket("c", &store).claim(&empty, owner.partitions.dirs()).await.unwrap();
    });
}

#[test]
fn reclaims_inside_segment_only_what_is_uploaded() {
    simulate(|store| async move {
        let broker = Broker::start(&store, 0).await;
        broker.set("internal.segment.bytes", "100000000").await;
        broker.set("local.retention.bytes", "100000").await;
        broker.set("retention.bytes", "100000").await;
        let replica = broker.replica();
        let intervals = Intervals::default();
        machine::spawn(maintain(Arc::clone(&broker.partitions), replica.dir(), intervals));
        broker.produce(2_000);
        let reclaim = async || {
            for _ in 0..4 {
                replica.reclaim();
                broker.service.reclaim(KEY);
                wait(2).await;
            }
            replica.log.start_offset()
        };
        store.inject(".log", Fault::Hang);
        assert_eq!(reclaim().await, 0);
        store.heal();
        wait(120).await;
        // The index has an entry for every 256 KiB.
        assert!((1_650..1_910).contains(&reclaim().await));
        let before = broker.requests();
        reclaim().await;
        assert!(broker.requests() <= before + 1, "reads the index once per scan");
    });
}
