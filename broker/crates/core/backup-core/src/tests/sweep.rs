use barnabas_tiering::Manifest;
use barnabas_tiering::layout::deletion_key;

use super::{CLUSTER, PARTITION, segment, summary, topic};
use crate::{Catalog, DeletedTopic, Generation, Orphans, Scan, Sweep, catalog_key};

const GRACE_MS: i64 = 10;

/// A bucket with a manifest and one segment that revision 1 may commit.
struct Fixture {
    keys: Vec<String>,
    manifest: Manifest,
    topic_exists: bool,
    catalog: Catalog,
    backup: Generation,
    orphans: Orphans,
}

impl Fixture {
    fn new() -> Self {
        let mut manifest = Manifest::new(PARTITION, "orders");
        manifest.trim(1);
        Self {
            keys: vec![segment(0..5).log_key(), PARTITION.manifest_key(CLUSTER)],
            manifest,
            topic_exists: true,
            catalog: Catalog::default(),
            backup: Generation::default(),
            orphans: Orphans::default(),
        }
    }

    fn sweep(&mut self, now_ms: i64) -> Sweep {
        let mut scan = Scan::default();
        self.keys.iter().for_each(|key| scan.add_key(CLUSTER, key.clone()));
        if scan.retain_topics(|_| self.topic_exists) == [PARTITION] {
            scan.add_manifest(CLUSTER, &self.manifest);
        }
        scan.add_topics(&self.backup);
        self.orphans.sweep(scan, &self.catalog, now_ms, GRACE_MS)
    }

    fn deleted(&mut self, times: &[i64]) -> Vec<String> {
        times.iter().flat_map(|now_ms| self.sweep(*now_ms).delete).collect()
    }
}

fn marker() -> String {
    deletion_key(CLUSTER, PARTITION.topic_id)
}

#[test]
fn deletes_trimmed_segment_after_grace() {
    let mut bucket = Fixture::new();
    bucket.manifest.append(segment(0..5)).unwrap();
    bucket.manifest.next_revision(CLUSTER, 0);
    assert!(bucket.deleted(&[0, 50]).is_empty());
    bucket.manifest.trim(5);
    assert!(bucket.deleted(&[100, 109]).is_empty());
    assert_eq!(bucket.deleted(&[110]), [segment(0..5).log_key()]);
}

#[test]
fn fences_pending_upload_before_deleting_it() {
    let mut bucket = Fixture::new();
    assert!(bucket.sweep(0).bump.is_empty());
    assert_eq!(
        bucket.sweep(50),
        Sweep { bump: [(PARTITION, 0)].into(), waiting: 1, ..Sweep::default() }
    );
    bucket.manifest.next_revision(CLUSTER, 0);
    assert!(bucket.deleted(&[100]).is_empty());
    assert_eq!(bucket.deleted(&[110]), [segment(0..5).log_key()]);
}

#[test]
fn waits_only_for_generation_that_ran_at_first_scan() {
    let mut bucket = Fixture::new();
    bucket.manifest.next_revision(CLUSTER, 0);
    bucket.catalog.start(0);
    assert!(bucket.deleted(&[0, 1000]).is_empty());
    bucket.catalog.complete(summary(1, 0), vec![]);
    bucket.catalog.start(0);
    assert_eq!(bucket.deleted(&[1001]), [segment(0..5).log_key()]);
}

#[test]
fn keeps_backed_up_segments_of_deleted_topic() {
    let mut bucket = Fixture { topic_exists: false, ..Fixture::new() };
    bucket.keys.push(marker());
    bucket.backup.topics.push(topic(vec![segment(0..5)]));
    assert_eq!(bucket.deleted(&[0, 10]), [PARTITION.manifest_key(CLUSTER)]);
    bucket.backup.topics.clear();
    assert!(bucket.deleted(&[20, 30]).contains(&segment(0..5).log_key()));
}

#[test]
fn deletes_expired_generation_but_no_unknown_key() {
    let mut bucket = Fixture { topic_exists: false, ..Fixture::new() };
    bucket.catalog.complete(summary(2, 0), vec![]);
    bucket.keys = vec![
        summary(1, 0).topics.key,
        summary(2, 0).topics.key,
        catalog_key(CLUSTER),
        segment(0..5).log_key().replace(CLUSTER, "other"),
        format!("{CLUSTER}/data/notes.log"),
        format!("{CLUSTER}/backups/2024/notes"),
    ];
    assert_eq!(bucket.deleted(&[0, 10]), [summary(1, 0).topics.key]);
}

#[test]
fn deletes_abandoned_probe() {
    let keys = ["probes/00000000000000ff", "probes/notes"].map(str::to_owned).to_vec();
    assert_eq!(Fixture { keys, ..Fixture::new() }.deleted(&[0, 10]), ["probes/00000000000000ff"]);
}

#[test]
fn keeps_segments_of_lost_manifest_until_they_are_given_up() {
    let mut bucket = Fixture { manifest: Manifest::new(PARTITION, "orders"), ..Fixture::new() };
    bucket.manifest.next_revision(CLUSTER, 0);
    assert!(bucket.deleted(&[0, 50, 100]).is_empty());
    bucket.manifest.trim(5);
    assert_eq!(bucket.deleted(&[150, 160]), [segment(0..5).log_key()]);
}

#[test]
fn keeps_segments_that_outdated_manifest_lacks() {
    let mut bucket = Fixture::new();
    bucket.manifest.set_outdated(true);
    bucket.manifest.next_revision(CLUSTER, 0);
    assert!(bucket.deleted(&[0, 1000]).is_empty());
    bucket.manifest.set_outdated(false);
    assert_eq!(bucket.deleted(&[2000, 3000]), [segment(0..5).log_key()]);
}

#[test]
fn keeps_unknown_topic_until_marked_and_deletes_marker_last() {
    let mut bucket = Fixture { topic_exists: false, ..Fixture::new() };
    assert_eq!(bucket.sweep(0), Sweep::default());
    assert_eq!(bucket.sweep(50), Sweep { unknown: vec![PARTITION.topic_id], ..Sweep::default() });
    bucket.keys.push(marker());
    assert_eq!(bucket.deleted(&[60, 70]), bucket.keys[..2]);
    bucket.keys.drain(..2);
    assert_eq!(bucket.deleted(&[80, 90]), [marker()]);
}

#[test]
fn deletes_only_marker_of_existing_topic() {
    let mut bucket = Fixture::new();
    bucket.keys.push(marker());
    assert_eq!(bucket.deleted(&[0, 10]), [marker()]);
}

#[test]
fn marks_only_deletions_from_before_markers() {
    let mut bucket = Fixture { topic_exists: false, ..Fixture::new() };
    let entry = DeletedTopic::new(&topic(vec![]), &summary(1, 0), summary(1, 0).topics, 0);
    bucket.catalog.deleted_topics.push(entry);
    assert_eq!(bucket.sweep(0).unmarked, [], "the topic may have been lost with the metadata");
    let stored = String::from_utf8(bucket.catalog.encode()).unwrap();
    let old = stored.replace(",\"needsMarker\":true", "");
    bucket.catalog = Catalog::decode(old.as_bytes()).unwrap();
    assert_eq!(bucket.sweep(0).unmarked, [PARTITION.topic_id]);
}

#[test]
fn finds_references_without_object() {
    let mut bucket = Fixture::new();
    bucket.manifest.append(segment(0..5)).unwrap();
    bucket.backup.topics.push(topic(vec![segment(0..5)]));
    assert_eq!(bucket.sweep(0).unlisted, [segment(0..5).index_key()].into());
}

#[test]
#[cfg_attr(debug_assertions, should_panic(expected = "is in use"))]
fn never_deletes_manifest_that_scan_did_not_read() {
    let mut orphans = Orphans::default();
    for time_ms in [0, GRACE_MS] {
        let mut scan = Scan::default();
        scan.add_key(CLUSTER, PARTITION.manifest_key(CLUSTER));
        scan.retain_topics(|_| true);
        assert!(orphans.sweep(scan, &Catalog::default(), time_ms, GRACE_MS).delete.is_empty());
    }
}
