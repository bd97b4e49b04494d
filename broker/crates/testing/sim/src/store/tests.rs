use std::collections::BTreeSet;
use std::time::Duration;

use barnabas_objects::Bucket;
use barnabas_tiering::{Manifest, RemoteSegment, format};

use super::*;
use crate::history::{ClusterGuarantees, ViolationKind};
use crate::scenario::MAIN_BUCKET;

fn history() -> Arc<History> {
    Arc::new(History::new(Trace::new(false), ClusterGuarantees { durable: true }))
}

fn segment() -> RemoteSegment {
    let id = "c/data/c2ltdWxhdGlvbi1vZi1pdA/0/00000000000000000000-r1-0000000000000001";
    RemoteSegment {
        id: id.parse().unwrap(),
        base_offset: 0,
        end_offset: 1,
        log_bytes: 0,
        log_crc: 0,
        index_bytes: 0,
        index_crc: 0,
        max_timestamp_ms: 0,
        uploaded_ms: 0,
        epochs: Vec::new(),
        last_batch: None,
        pack: None,
    }
}

fn commit(bucket: &mut AuditedBucket, manifest: &mut Manifest) {
    let root = format::encode(&manifest.next_revision("c", 0).0);
    bucket.put(&manifest.id().manifest_key("c"), &root.into(), Condition::None).unwrap();
}

/// The violations of `steps`, which get a bucket with one segment and its uncommitted manifest.
fn violations(steps: impl FnOnce(&mut AuditedBucket, &mut Manifest)) -> Vec<ViolationKind> {
    let history = history();
    let mut bucket = AuditedBucket::new(Arc::clone(&history));
    for key in [segment().log_key(), segment().index_key()] {
        bucket.put(&key, &Bytes::new(), Condition::None).unwrap();
    }
    let mut manifest = Manifest::new(segment().id.partition, "topic");
    manifest.append(segment()).unwrap();
    steps(&mut bucket, &mut manifest);
    history.violations().iter().map(|it| it.kind).collect()
}

#[test]
fn allows_deletion_of_orphans() {
    let found = violations(|bucket, manifest| {
        commit(bucket, manifest);
        assert!(bucket.orphans().is_empty());
        manifest.trim(1);
        commit(bucket, manifest);
        bucket.delete(&segment().log_key()).unwrap();
        assert_eq!(bucket.orphans(), BTreeSet::from([segment().index_key()]));
    });
    assert_eq!(found, []);
}

#[test]
fn reports_references_to_missing_objects() {
    for key in [segment().index_key(), segment().id.partition.manifest_key("c")] {
        let found = violations(|bucket, manifest| {
            commit(bucket, manifest);
            bucket.delete(&key).unwrap();
        });
        assert_eq!(found, [ViolationKind::DanglingReference], "{key}");
    }
    let found = violations(|bucket, manifest| {
        bucket.delete(&segment().log_key()).unwrap();
        commit(bucket, manifest);
    });
    assert_eq!(found, [ViolationKind::DanglingReference]);
}

#[test]
fn protects_unknown_topic_until_purged() {
    for is_purged in [false, true] {
        let found = violations(|bucket, manifest| {
            commit(bucket, manifest);
            bucket.add_unknown_topic();
            let unknown = *bucket.manifests().keys().find(|id| **id != manifest.id()).unwrap();
            if is_purged {
                bucket.purge("c", unknown.topic_id);
            }
            bucket.delete(&unknown.manifest_key("c")).unwrap();
        });
        assert_eq!(found.is_empty(), is_purged, "{found:?}");
    }
}

#[test]
fn reports_stale_manifests_and_changes_to_immutable_objects() {
    let found = violations(|bucket, manifest| {
        let mut stale = manifest.clone();
        manifest.fence(3).unwrap();
        commit(bucket, manifest);
        commit(bucket, &mut stale);
        bucket.put(&segment().log_key(), &Bytes::from("other"), Condition::None).unwrap();
        bucket.frozen_copy().delete("any").unwrap();
    });
    assert_eq!(found, [ViolationKind::Overwritten; 3]);
}

#[tokio::test(start_paused = true)]
async fn failed_writes_land_at_once_later_or_never() {
    let store = SimStore::new(0, Trace::new(false), history());
    let settings = StoreSettings::new(MAIN_BUCKET.parse().unwrap());
    let bucket = Bucket::open(&*store.for_node(1), &settings).unwrap();
    let exists = |key: &str| store.with_bucket(MAIN_BUCKET, |it| it.get(key).is_ok());
    store.set_faulty(true);
    let mut seen = BTreeSet::new();
    for key in (0..1_000).map(|number| format!("key{number}")) {
        let result = bucket.put(&key, Bytes::new(), Condition::Absent).await;
        let existed = exists(&key);
        sleep(Duration::from_secs(10)).await;
        assert!(store.deliver_late());
        seen.insert(match (result, existed, exists(&key)) {
            (Ok(_), true, _) => "served",
            (Err(StoreError::Conflict(_)), true, _) => "retried",
            (Err(StoreError::Timeout(_)), ..) => "hung",
            (Err(_), true, _) => "response lost",
            (Err(_), false, true) => "late",
            (Err(_), false, false) => "request lost",
            other => panic!("{other:?}"),
        });
    }
    assert_eq!(seen.len(), 6, "{seen:?}");
}
