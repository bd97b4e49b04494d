use std::collections::BTreeMap;

use barnabas_wire::Uuid;
use proptest::prelude::*;

use crate::format::{self, FormatError};
use crate::layout::{Committer, ObjectId, ObjectKind, PartitionId};
use crate::lineage::Lineage;
use crate::manifest::{Manifest, ManifestError, ManifestRoot, Page};
use crate::plan::{self, LeaderLog, LocalSegment, MissingHistory, Thresholds, TieringMode};
use crate::segment::{EpochStart, RemoteSegment};

const ID: PartitionId = PartitionId { topic_id: Uuid::ONE, partition: 3 };
const STORED: &str = concat!(
    r#"{"version":1,"id":{"topicId":"AAAAAAAAAAAAAAAAAAAAAQ","partition":3},"topic":"t","#,
    r#""leaderEpoch":-1,"revision":1,"logStartOffset":0,"wasTiered":false,"#,
    r#""maxEndOffset":10,"isOutdated":false,"pages":[],"segments":"#,
    r#"[{"id":"c-1/data/AAAAAAAAAAAAAAAAAAAAAQ/3/00000000000000000000-r1-00000000000000ff","#,
    r#""baseOffset":0,"endOffset":10,"logBytes":100,"logCrc":1,"indexBytes":2,"indexCrc":3,"#,
    r#""maxTimestampMs":0,"uploadedMs":500,"epochs":[{"epoch":4,"startOffset":0}]}]}"#,
);

/// Ten offsets and 100 bytes, whose timestamp is the base offset.
fn segment(base_offset: i64, epoch: i32) -> RemoteSegment {
    let (cluster_id, committer) = ("c-1".to_owned(), Committer::Revision(1));
    RemoteSegment {
        id: ObjectId { cluster_id, partition: ID, base_offset, committer, nonce: 255 },
        base_offset,
        end_offset: base_offset + 10,
        log_bytes: 100,
        log_crc: 1,
        index_bytes: 2,
        index_crc: 3,
        max_timestamp_ms: base_offset,
        uploaded_ms: 500,
        epochs: vec![EpochStart { epoch, start_offset: base_offset }],
        last_batch: None,
        pack: None,
    }
}

/// One segment for each of `epochs`.
fn manifest(epochs: &[i32]) -> Manifest {
    let mut manifest = Manifest::new(ID, "t");
    for epoch in epochs {
        manifest.append(segment(manifest.end_offset().unwrap_or(0), *epoch)).unwrap();
    }
    manifest
}

fn log(
    [start_offset, local_start_offset, end_offset]: [i64; 3],
    epochs: &[(i32, i64)],
) -> LeaderLog {
    let epochs = epochs.iter().map(|&(epoch, start_offset)| EpochStart { epoch, start_offset });
    let lineage = Lineage { epochs: epochs.collect(), end_offset };
    LeaderLog { start_offset, local_start_offset, lineage }
}

fn reconciled(manifest: &Manifest, log: &LeaderLog, mode: TieringMode) -> (i64, Option<i64>) {
    let mut manifest = manifest.clone();
    plan::reconcile(&mut manifest, log, mode).unwrap();
    (manifest.log_start_offset(), manifest.end_offset())
}

#[test]
fn stored_format_is_stable() {
    let (root, _) = manifest(&[4]).next_revision("c-1", 0);
    assert_eq!(String::from_utf8(format::encode(&root)).unwrap(), STORED);
    assert_eq!(format::decode(STORED.as_bytes()), Ok(root));
}

#[test]
fn rejects_unknown_versions_and_corrupt_objects() {
    let decode = |text: &str| format::decode::<ManifestRoot>(text.as_bytes());
    assert_eq!(decode(r#"{"version":2}"#), Err(FormatError::Version(2)));
    for text in ["", "{}", r#"{"version":1}"#, &STORED[..200], &STORED.replace("c-1", "..")] {
        assert!(matches!(decode(text), Err(FormatError::Corrupt(_))), "{text}");
    }
    let mut root = decode(STORED).unwrap();
    root.segments.push(segment(11, 4));
    assert!(Manifest::assemble(root, Vec::new()).is_err());
}

#[test]
fn rejects_page_that_starts_below_its_reference() {
    let (mut root, pages) = manifest(&[4; 130]).next_revision("c-1", 0);
    let pages: Vec<_> = pages.into_iter().map(|(_, page)| page).collect();
    assert!(Manifest::assemble(root.clone(), pages.clone()).is_ok());
    root.pages[0].id.base_offset += 1;
    assert!(Manifest::assemble(root, pages).is_err());
}

#[test]
fn parses_only_keys_in_canonical_form() {
    let id = ObjectId { committer: Committer::Generation(7), ..segment(10, 0).id };
    let key = id.key(ObjectKind::Index);
    assert_eq!(ObjectId::from_key(&key), Some((id, ObjectKind::Index)));
    for (from, to) in [(".index", ".indexes"), ("g7", "g07"), ("g7", "x7"), ("data/", "")] {
        assert_eq!(ObjectId::from_key(&key.replace(from, to)), None, "{to}");
    }
    assert_eq!(PartitionId::from_manifest_key("a", &ID.manifest_key("a")), Some(ID));
    assert_eq!(PartitionId::from_manifest_key("b", &ID.manifest_key("a")), None);
}

#[test]
fn rejects_gaps_overlaps_and_earlier_leaders() {
    let mut manifest = manifest(&[0]);
    assert_eq!(manifest.append(segment(9, 0)), Err(ManifestError::NotContiguous(9, 19)));
    assert_eq!(manifest.append(segment(11, 0)), Err(ManifestError::NotContiguous(11, 21)));
    assert_eq!(
        [5, 5, 4].map(|it| manifest.fence(it)),
        [Ok(()), Ok(()), Err(ManifestError::Fenced(5))]
    );
}

#[test]
fn commit_writes_only_changed_pages() {
    let mut manifest = manifest(&[0; 1000]);
    assert_eq!(manifest.next_revision("c", 0).1.len(), 7);
    manifest.trim(15);
    manifest.append(segment(10_000, 0)).unwrap();
    assert_eq!(manifest.next_revision("c", 0).1.len(), 0);
    assert!(manifest.replace(segment(3_000, 1)));
    assert_eq!(manifest.next_revision("c", 0).1.len(), 1);
}

#[test]
fn keeps_segments_in_lineage() {
    let stored = manifest(&[1, 1, 3]);
    for (log, expected) in [
        (log([0, 30, 40], &[(1, 0), (3, 20), (4, 30)]), (0, Some(30))),
        (log([15, 30, 40], &[(1, 15), (3, 20)]), (15, Some(30))),
        (log([35, 35, 40], &[(3, 35)]), (35, None)),
        // Unclean leaders: a shorter log, and logs that diverge inside a segment.
        (log([0, 0, 25], &[(1, 0), (3, 20)]), (0, Some(20))),
        (log([0, 0, 40], &[(1, 0), (4, 19)]), (0, Some(10))),
        (log([0, 0, 40], &[(1, 0), (4, 5)]), (0, None)),
    ] {
        assert_eq!(reconciled(&stored, &log, TieringMode::Enabled), expected, "{log:?}");
    }
}

#[test]
fn adopts_log_start_only_from_own_lineage() {
    let mut stored = manifest(&[1, 1, 1]);
    stored.trim(25);
    let start = |epochs| reconciled(&stored, &log([0, 0, 40], epochs), TieringMode::Enabled).0;
    assert_eq!([start(&[(1, 0)]), start(&[(1, 0), (2, 5)])], [25, 0]);
}

#[test]
fn delete_on_disable_spares_restored_history() {
    let (mut stored, log) = (manifest(&[1, 1, 1]), log([0, 20, 40], &[(1, 0)]));
    assert_eq!(reconciled(&stored, &log, TieringMode::DeleteOnDisable), (0, Some(30)));
    plan::reconcile(&mut stored, &log, TieringMode::Enabled).unwrap();
    assert_eq!(reconciled(&stored, &log, TieringMode::Disabled), (0, Some(30)));
    assert_eq!(reconciled(&stored, &log, TieringMode::DeleteOnDisable), (20, None));
}

#[test]
fn wrong_bucket_does_not_advance_log_start() {
    let log = log([0, 20, 40], &[(1, 0)]);
    let result = plan::reconcile(&mut manifest(&[]), &log, TieringMode::Enabled);
    assert_eq!(result, Err(MissingHistory(0, 20)));
}

#[test]
fn tells_outdated_manifest_from_truncated_one() {
    let log = log([0, 30, 40], &[(1, 0)]);
    let result = plan::reconcile(&mut manifest(&[1, 1]), &log, TieringMode::Enabled);
    assert_eq!(result, Err(MissingHistory(20, 30)));
    let mut truncated = manifest(&[1, 1, 1]);
    truncated.truncate(20);
    assert_eq!(reconciled(&truncated, &log, TieringMode::Enabled), (0, Some(20)));
}

#[test]
fn fills_in_epoch_only_if_log_has_no_other_records_there() {
    let stored = segment(10, 2);
    for (epochs, next_batch, expected) in [
        (&[(1, 0), (3, 20)], (3, 20), true),
        // Unclean leaders: an older epoch in or after the segment, and a newer one in it.
        (&[(1, 0), (3, 20)], (1, 19), false),
        (&[(1, 0), (3, 25)], (1, 20), false),
        (&[(1, 0), (3, 15)], (3, 20), false),
    ] {
        let mut lineage = log([0, 0, 40], epochs).lineage;
        lineage.fill_gap(&stored, EpochStart { epoch: next_batch.0, start_offset: next_batch.1 });
        assert_eq!(lineage.contains(&stored), expected, "{epochs:?} {next_batch:?}");
    }
}

#[test]
fn expires_by_age_and_total_size() {
    let start = |mut manifest: Manifest, ms, bytes| {
        plan::expire(&mut manifest, Thresholds { ms, bytes }, 50, 1_000);
        manifest.log_start_offset()
    };
    let mut stored = manifest(&[0; 3]);
    assert_eq!([-1, 251, 250, 0].map(|bytes| start(stored.clone(), -1, bytes)), [0, 0, 10, 30]);
    assert_eq!([1_000, 990, 989].map(|ms| start(stored.clone(), ms, -1)), [0, 10, 20]);
    stored.replace(RemoteSegment { max_timestamp_ms: -1, ..segment(0, 0) });
    assert_eq!([500, 499].map(|ms| start(stored.clone(), ms, -1)), [0, 30]);
}

#[test]
fn uploads_closed_stable_segments_after_copy_lag() {
    let local =
        |base_offset| LocalSegment { base_offset, end_offset: base_offset + 10, bytes: 100 };
    let segments = [0, 10, 20, 30].map(local);
    let due = |uploaded, stable, ms, bytes, now_ms: i64| {
        let age_ms = |it: &LocalSegment| now_ms - it.end_offset;
        plan::due_segments(&segments, uploaded, stable, Thresholds { ms, bytes }, age_ms).len()
    };
    assert_eq!([0, 15, 30, 40].map(|uploaded| due(uploaded, 40, 0, -1, 40)), [3, 2, 0, 0]);
    assert_eq!([19, 20].map(|stable| due(0, stable, 0, -1, 40)), [1, 2]);
    assert_eq!([-1, 201, 200, 0].map(|bytes| due(0, 40, -1, bytes, 40)), [0, 1, 2, 3]);
    assert_eq!([39, 40, 0].map(|now_ms| due(0, 40, 30, -1, now_ms)), [0, 1, 3]);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn every_revision_reads_back(edits in prop::collection::vec((0..5, 0..400_i64), 1..20)) {
        let mut manifest = manifest(&[]);
        let mut bucket = BTreeMap::<ObjectId, Page>::new();
        for (kind, amount) in edits {
            let (previous, start) = (manifest.clone(), manifest.log_start_offset());
            let end = manifest.end_offset().unwrap_or(start / 10 * 10);
            match kind {
                0 => manifest.trim(start + amount * 5),
                1 => manifest.truncate((end - amount * 5).max(0)),
                2 => _ = manifest.replace(segment((start / 10 + amount) * 10, 9)),
                _ => (0..amount).for_each(|n| manifest.append(segment(end + n * 10, 0)).unwrap()),
            }
            let (root, created) = manifest.next_revision("c", 0);
            bucket.extend(created);
            prop_assert!(root.segments.len() <= 128);
            for reuses in [false, true] {
                let pages = root.pages.iter().map(|page| {
                    let known = previous.page(page).filter(|_| reuses);
                    known.unwrap_or_else(|| bucket[&page.id].clone())
                });
                let read = Manifest::assemble(root.clone(), pages.collect());
                prop_assert_eq!(read.as_ref(), Ok(&manifest));
            }
        }
    }
}
