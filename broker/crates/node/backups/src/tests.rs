use std::sync::Arc;
use std::time::Duration;

use barnabas_backup_core::{
    Catalog, DeletedTopic, Generation, GenerationSummary, ObjectRef, PartitionBackup, TopicBackup,
    TopicList,
};
use barnabas_backup_store::BackupReader;
use barnabas_metadata::Image;
use barnabas_metadata::image::Provenance;
use barnabas_metadata::record::{MetadataRecord, RegisterBrokerRecord};
use barnabas_objects::{Bucket, Condition, MemoryStore, StoreError};
use barnabas_tiered_storage::BucketError;
use barnabas_tiering::{
    Committer, EpochStart, Manifest, ObjectId, PartitionId, RemoteSegment, format,
};
use barnabas_wire::Uuid;

use crate::completion::Losses;
use crate::erasure::{Erasures, Scanned};
use crate::error::BackupError;
use crate::older::OlderGenerations;
use crate::partition::is_covered;
use crate::retention::Policy;
use crate::sample::Checker;
use crate::service::Findings;
use crate::uploader::count_failed_read;
use crate::verifier;

const PARTITION: PartitionId = PartitionId { topic_id: Uuid([1; 16]), partition: 0 };

fn segment(base_offset: i64) -> RemoteSegment {
    let (cluster_id, committer) = ("c".to_owned(), Committer::Revision(1));
    RemoteSegment {
        id: ObjectId { cluster_id, partition: PARTITION, base_offset, committer, nonce: 0 },
        base_offset,
        end_offset: base_offset + 1,
        log_bytes: 1,
        log_crc: 0,
        index_bytes: 1,
        index_crc: 0,
        max_timestamp_ms: 0,
        uploaded_ms: 0,
        epochs: vec![EpochStart { epoch: 0, start_offset: base_offset }],
        last_batch: None,
        pack: None,
    }
}

fn topic(id: u8) -> TopicBackup {
    let log = PartitionBackup { end_offset: 1, segments: vec![segment(0)], ..Default::default() };
    TopicBackup {
        name: id.to_string(),
        id: Uuid([id; 16]),
        configs: [].into(),
        replication_factor: 1,
        partitions: vec![log],
    }
}

/// Stores generations from 1 on, with the number as the key of the topic list, and no segments.
async fn stored(generations: &[Vec<u8>]) -> (Bucket, BackupReader, Catalog) {
    let store = Bucket::new(Arc::new(MemoryStore::default()), Duration::from_secs(300));
    let mut catalog = Catalog::default();
    for (ids, generation) in generations.iter().zip(1_u64..) {
        let list = format::encode(&Generation { topics: ids.iter().copied().map(topic).collect() });
        let topics = ObjectRef::new(generation.to_string(), &list);
        store.put(&topics.key, list.into(), Condition::None).await.unwrap();
        let metadata = topics.clone();
        let summary = GenerationSummary { generation, topics, metadata, ..Default::default() };
        catalog.start(0);
        catalog.complete(summary, Vec::new());
    }
    let reader = BackupReader::new(&store, "c");
    (store, reader, catalog)
}

#[tokio::test]
async fn retains_topics_from_latest_readable_list() {
    let (store, reader, mut catalog) = stored(&[vec![1, 2], vec![1, 2, 3], vec![1, 2]]).await;
    // Topic 2 was lost once before and has returned, so its entry is outdated.
    for (id, last) in [2, 3].into_iter().zip(&catalog.generations) {
        catalog.deleted_topics.push(DeletedTopic::new(&topic(id), last, ObjectRef::default(), 0));
    }
    let intact = reader.topic_list(&catalog.generations[2].topics).await.unwrap();
    store.delete("3").await.unwrap();
    let next = Generation { topics: vec![TopicBackup { partitions: Vec::new(), ..topic(1) }] };
    for (previous, expected) in [(intact, 3), (TopicList::default(), 2)] {
        let found = Losses::find(&reader, &catalog, &previous, &next).await.unwrap();
        assert_eq!(found.last.generation, expected);
        assert_eq!((found.gone, found.rewound), (vec![topic(2)], vec![topic(1)]));
    }
}

#[tokio::test]
async fn reports_older_damage_until_it_is_put_back_or_expires() {
    let (store, reader, mut catalog) = stored(&[vec![1, 2], vec![1], vec![1], vec![1]]).await;
    let (mut older, newest) = (OlderGenerations::default(), Generation { topics: vec![topic(1)] });
    let findings = Findings::default();
    let mut check = async |catalog: &Catalog| {
        let checker = Checker { reader: &reader, store: &store, findings: &findings, catalog };
        let result = Box::pin(older.check(checker, &newest, 7, &mut 0)).await;
        match result {
            Ok(()) => None,
            Err(BackupError::OlderDamaged(generation, _)) => Some(generation),
            Err(error) => panic!("{error}"),
        }
    };
    let list = store.get("2").await.unwrap().bytes;
    store.delete("2").await.unwrap();
    for expected in [None, Some(2), Some(2), Some(2)] {
        assert_eq!(check(&catalog).await, expected);
    }
    store.put("2", list, Condition::None).await.unwrap();
    assert_eq!(check(&catalog).await, Some(1), "the segment of topic 2 is missing");
    catalog.generations.remove(0);
    assert_eq!(check(&catalog).await, None);
}

#[test]
fn skips_download_only_of_own_manifest_that_previous_generation_covers() {
    let (mut manifest, previous) = (Manifest::new(PARTITION, "1"), topic(1).partitions.remove(0));
    manifest.fence(3).unwrap();
    manifest.append(segment(0)).unwrap();
    let covered = [Some(3), Some(4), None].map(|epoch| is_covered(&manifest, epoch, &previous));
    assert_eq!(covered, [true, false, false]);
    manifest.append(segment(1)).unwrap();
    assert!(!is_covered(&manifest, Some(3), &previous));
}

#[test]
fn reports_every_thirtieth_failed_read_and_no_store_failure() {
    let (mut count, store) = (0, Err(BackupError::Store(StoreError::NotFound(String::new()))));
    let manifest =
        BackupError::of_manifest(BucketError::Store(StoreError::NotFound(String::new())));
    let cases = [
        (Ok(None), false, 30),
        (Err(BackupError::NoBatch(0)), true, 30),
        (Err(manifest), true, 30),
        (Ok(None), true, 300),
    ];
    for (failure, has_end, limit) in cases {
        for attempt in 1..=limit {
            assert!(!count_failed_read(&mut count, &store, has_end));
            assert!(!count_failed_read(&mut count, &Ok(Some(PartitionBackup::default())), has_end));
            assert_eq!(count_failed_read(&mut count, &failure, has_end), attempt == limit);
        }
    }
}

#[tokio::test]
async fn keeps_damage_that_is_recorded_during_read_back() {
    let (store, reader, catalog) = stored(&[vec![]]).await;
    let (findings, newest, mut debt) = (Findings::default(), &catalog.generations[0], 0);
    // The check reads the clock after its last download.
    let now_ms = || {
        findings.update(&catalog, |state| state.record(&segment(0), false));
        0
    };
    let checker =
        Checker { reader: &reader, store: &store, findings: &findings, catalog: &catalog };
    let check = verifier::check(checker, newest, &mut debt, now_ms);
    assert!(matches!(Box::pin(check).await, Err(BackupError::Damaged(_))));
    let state = findings.get(&catalog);
    assert_eq!((state.damaged.len(), state.last_verified), (1, None));
}

#[tokio::test]
async fn does_not_read_list_again_that_older_generation_shares() {
    let (store, reader, mut catalog) = stored(&[vec![1], vec![1]]).await;
    catalog.generations[0].topics = catalog.newest().unwrap().topics.clone();
    store.delete("2").await.unwrap();
    let (mut older, newest) = (OlderGenerations::default(), Generation { topics: vec![topic(1)] });
    let findings = Findings::default();
    let checker =
        Checker { reader: &reader, store: &store, findings: &findings, catalog: &catalog };
    Box::pin(older.check(checker, &newest, 0, &mut 0)).await.unwrap();
}

#[tokio::test]
async fn expires_nothing_for_broker_with_unknown_retention_unless_it_was_gone_before() {
    let image = |fenced: bool| {
        let broker = |broker_id, fenced| {
            MetadataRecord::from(RegisterBrokerRecord { broker_id, fenced, ..Default::default() })
        };
        Image::from_records(&[broker(1, false), broker(2, fenced)], Provenance::default()).unwrap()
    };
    let (_, _, catalog) = stored(&[vec![], vec![], vec![]]).await;
    let file = [("barnabas.backup.generations".to_owned(), "1".to_owned())].into();
    let mut policy = Policy::new(1, &file);
    let mut kept = |mut catalog: Catalog, fenced| {
        policy.expire(&mut catalog, &image(fenced), 0);
        catalog.generations.len()
    };
    assert_eq!([true, false, true].map(|fenced| kept(catalog.clone(), fenced)), [1, 3, 3]);
    let mut shared = catalog;
    let other = Policy::new(2, &file);
    assert!(other.share(&mut shared) && !other.share(&mut shared));
    assert_eq!(kept(shared, false), 1);
}

#[test]
fn reported_damage_is_repaired_and_read_again() {
    let log = PartitionBackup { segments: (0..100).map(segment).collect(), ..Default::default() };
    let newest = Generation { topics: vec![TopicBackup { partitions: vec![log], ..topic(1) }] };
    let (mut state, damaged) = (barnabas_backup_core::ReadBack::default(), segment(99));
    state.record_reported(7, &[&damaged.index_key(), "c/not-referenced"]);
    assert_eq!(state.generations, [(7, damaged.log_key())].into());
    assert!(state.sample(&newest, 0).iter().any(|(it, _)| *it == damaged));
    assert_eq!(state.damaged, [damaged.log_key()].into());
    state.record(&damaged, true);
    assert!(state.damaged.is_empty());
}

#[tokio::test]
async fn erases_records_beside_damaged_segment_once_no_backup_has_them() {
    let (store, reader, mut catalog) = stored(&[]).await;
    let mut topics = [topic(1), topic(2)];
    // Neither segment matches its checksum.
    let members = topics.iter_mut().zip([b"ab", b"cd"]);
    let members =
        members.map(|(it, bytes)| (&mut it.partitions[0].segments[0], bytes.to_vec().into()));
    let pack = barnabas_backup_core::Pack::join(1, 5, members.collect()).unwrap();
    store.put(&pack.key, pack.content, Condition::None).await.unwrap();
    let mut packs = std::collections::BTreeSet::new();
    for (generation, count) in [(1_u64, 2), (2, 1)] {
        let mut content = Generation { topics: topics[..count].to_vec() };
        let list = format::encode_as(barnabas_backup_core::V2, &content);
        packs.extend(content.evict_packs().into_keys());
        let topics = ObjectRef::new(generation.to_string(), &list);
        store.put(&topics.key, list.into(), Condition::None).await.unwrap();
        catalog.start(0);
        catalog
            .complete(GenerationSummary { generation, topics, ..Default::default() }, Vec::new());
    }
    let mut erasures = Erasures::default();
    for (now_ms, expected) in
        [(0, b"abcd"), (10, b"abcd"), (20, b"abcd"), (29, b"abcd"), (30, b"ab\0\0")]
    {
        if now_ms == 20 {
            catalog.generations.remove(0);
        }
        let scanned = Scanned { catalog: &catalog, packs: packs.clone(), now_ms, grace_ms: 10 };
        Box::pin(erasures.apply(&store, &reader, scanned)).await.unwrap();
        assert_eq!(store.get(&pack.key).await.unwrap().bytes, expected[..], "at {now_ms}");
    }
}
