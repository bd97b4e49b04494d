//! Partial generations and packs.

use std::fs;
use std::path::Path;

use barnabas_backup_core::{Catalog, catalog_key};
use barnabas_backup_store::{BackupReader, Depth, verify_generation};
use barnabas_objects::{Bucket, LocalStores, StoreSettings};
use barnabas_records::{BatchOptions, RecordBatch};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest,
};
use bytes::Bytes;
use tempfile::TempDir;

use super::fixture::{Fixture, NEW_CLUSTER, commit, files, shared_dir};
use crate::TIMEOUT;
use crate::groups::committed;
use crate::support::process::CLUSTER;
use crate::support::{eventually, requests};
use crate::validation::fixture::request;

const ERASED: &[u8] = b"erased";

#[test]
fn restores_partial_generation_with_lowered_offsets() {
    let dir = shared_dir();
    let mut old = Fixture::start(dir.path(), CLUSTER, "barnabas.backup.generations=1\n");
    old.create("live", &[]);
    create_on(&old, 2, 1);
    old.produce("t", BatchOptions::default());
    commit(&old, "g", "t", 3);
    old.await_backup();
    assert_eq!(old.nodes.terminate(2), Some(0));
    old.produce("live", BatchOptions::default());
    let started = catalog(dir.path()).last_started;
    let partial = || old.status(1, "/backup")["lastPartial"].clone();
    eventually(TIMEOUT, || partial()["generation"].as_u64() > Some(started + 1));
    assert_eq!(partial()["stalePartitions"][0], "t-0");
    drop(old);
    let kept = catalog(dir.path()).generations;
    assert!(kept.iter().map(|it| it.stale_count).eq([0, 1]));

    let settings = format!(
        "barnabas.restore.url=file://{}\nbarnabas.restore.generation={}\n",
        dir.path().join(CLUSTER).display(),
        kept[1].generation
    );
    let new = Fixture::start(dir.path(), NEW_CLUSTER, &settings);
    new.await_phase("Independent");
    assert!(new.status(1, "/restore")["warning"].to_string().contains("stale partitions t-0"));
    assert_eq!(["t", "live"].map(|topic| new.content(topic).1.len()), [1, 1]);
    let offset = || committed(&mut new.leader("__consumer_offsets")).ok().flatten();
    eventually(TIMEOUT, || offset() == Some(1));
}

#[test]
fn requests_follow_generations_instead_of_partitions() {
    let dir = shared_dir();
    let mut cluster = Fixture::start(dir.path(), CLUSTER, "");
    back_up_small_partitions(&cluster);
    let busy = catalog(dir.path()).latest().cloned().unwrap();
    cluster.await_backup();
    let idle = catalog(dir.path()).latest().cloned().unwrap();
    assert!(busy.log_bytes > 0 && idle.objects().eq(busy.objects()));

    // Nothing is swept yet, so each upload has left a file.
    (0..3).for_each(|id| cluster.nodes.kill(id));
    let objects = files(&dir.path().join(CLUSTER));
    let count =
        |text: &str| objects.keys().filter(|it| it.to_string_lossy().contains(text)).count();
    assert_eq!(count(&format!("{CLUSTER}/data/")), 0);
    assert!(count(".pack") <= 20, "{} packs", count(".pack"));
    assert!(count(&format!("/{:010}/", idle.generation)) <= 3, "only parts are written");
}

#[test]
fn deleted_records_leave_shared_pack() {
    let dir = shared_dir();
    let settings = "barnabas.backup.generations=1\nbarnabas.bucket.orphan.grace.ms=200\n";
    let cluster = Fixture::start(dir.path(), CLUSTER, settings);
    back_up_small_partitions(&cluster);
    let source = dir.path().join(CLUSTER);
    let is_stored =
        || files(&source).values().any(|it| it.windows(ERASED.len()).any(|it| it == ERASED));
    assert!(is_stored());
    cluster.leader("t").delete_records("t", 1);
    eventually(TIMEOUT, || !is_stored());
    drop(cluster);

    let reader = open_reader(&source);
    let latest = catalog(dir.path()).latest().cloned().unwrap();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let check = verify_generation(&reader, &latest, None, Depth::Checksums);
    let checked = runtime.block_on(check).unwrap();
    assert!(checked.problems.is_empty() && checked.objects > 2 * 99, "{checked:?}");
}

#[test]
fn lost_pack_with_abort_marker_exposes_no_aborted_record() {
    let (_dir, new, mut expected) = restore_without_pack("delete");
    expected.drain(1..3);
    assert_eq!(new.content("t"), (0, expected));
}

#[test]
fn lost_pack_of_compacted_topic_becomes_abort_marker_and_empty_batch() {
    let (_dir, new, expected) = restore_without_pack("compact");
    let (_, batches) = new.content("t");
    assert_eq!((&batches[0], &batches[3..]), (&expected[0], &expected[3..]));
    assert_eq!(RecordBatch::parse(&batches[2]).unwrap().header.records_count, 0);
    assert!(new.nodes.stderr(1).contains("older") || new.nodes.stderr(2).contains("older"));
}

/// Restores `t` without its second and third batch: an abort marker and a record. Checks that the
/// first batch stays aborted, and returns the new cluster and the original batches.
fn restore_without_pack(cleanup_policy: &str) -> (TempDir, Fixture, Vec<Bytes>) {
    let dir = shared_dir();
    let old = Fixture::start(dir.path(), CLUSTER, "");
    create_on(&old, 1, 1);
    old.produce("t", requests::transactional(9, 0));
    old.await_backup();
    let topics = vec![WritableTxnMarkerTopic { name: "t".into(), partition_indexes: vec![0] }];
    let markers = vec![WritableTxnMarker { producer_id: 9, topics, ..Default::default() }];
    old.leader("t").call(1, &WriteTxnMarkersRequest { markers });
    // Each upload is too small to be merged with the previous one.
    for value in [&[7_u8; 200][..], &[7_u8][..]] {
        old.leader("t").call(11, &request("t", BatchOptions::default(), &[Some(value)]));
        old.await_backup();
    }
    let (_, expected) = old.content("t");
    let altered = old.nodes.client(1).set_topic_config("t", "cleanup.policy", cleanup_policy);
    assert_eq!(altered, ErrorCode::NONE);
    old.await_backup();
    drop(old);

    let source = dir.path().join(CLUSTER);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.expect("runtime should start");
    let found = runtime.block_on(open_reader(&source).choose_topic("t", None));
    let topic = found.expect("topic should be backed up").topic;
    assert_eq!(Vec::from_iter(topic.segments().map(|it| it.end_offset)), [1, 3, 4]);
    let lost = topic.partitions[0].segments[1].log_key();
    fs::remove_file(source.join(&lost)).expect("pack should exist");
    let settings = format!(
        "barnabas.restore.url=file://{}\nbarnabas.restore.lost.objects={lost}\n",
        source.display()
    );
    let new = Fixture::start(dir.path(), NEW_CLUSTER, &settings);
    new.await_phase("Independent");
    eventually(TIMEOUT, || {
        let aborted = new.leader("t").fetch("t", 0, 1).aborted_transactions;
        aborted.unwrap_or_default().iter().any(|it| it.producer_id == 9)
    });
    (dir, new, expected)
}

fn open_reader(source: &Path) -> BackupReader {
    let url = format!("file://{}", source.display()).parse().expect("URL should be valid");
    let store = Bucket::open(&LocalStores, &StoreSettings::new(url)).expect("bucket should open");
    BackupReader::new(&store, CLUSTER)
}

/// Backs up 100 partitions of `t` with one record each. That of `t-0` is [`ERASED`].
fn back_up_small_partitions(cluster: &Fixture) {
    create_on(cluster, 1, 100);
    cluster.await_backup();
    let mut produce = request("t", BatchOptions::default(), &[Some(&b"value"[..])]);
    let partitions = &mut produce.topic_data[0].partition_data;
    *partitions = vec![partitions[0].clone(); 100];
    partitions.iter_mut().zip(0..).for_each(|(it, index)| it.index = index);
    let erased = request("t", BatchOptions::default(), &[Some(ERASED)]);
    partitions[0].clone_from(&erased.topic_data[0].partition_data[0]);
    let results = cluster.leader("t").call(11, &produce).responses.remove(0).partition_responses;
    assert!(results.iter().all(|it| it.error_code == ErrorCode::NONE));
    cluster.await_backup();
}

/// Creates the topic `t` with all its partitions on one broker.
fn create_on(cluster: &Fixture, broker: i32, partitions: i32) {
    let topic = requests::assigned_topic("t", partitions, &[broker], &[]);
    eventually(TIMEOUT, || cluster.nodes.client(1).brokers() == 2);
    cluster.nodes.client(1).create_all([topic]);
}

fn catalog(dir: &Path) -> Catalog {
    let bytes = fs::read(dir.join(CLUSTER).join(catalog_key(CLUSTER)));
    Catalog::decode(&bytes.expect("catalog should exist")).expect("catalog should be valid")
}
