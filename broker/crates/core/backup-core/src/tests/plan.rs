use std::ops::Range;

use barnabas_tiering::{EpochStart, Lineage, RemoteSegment};

use super::{segment, topic};
use crate::BackupStep::{Reuse, Upload};
use crate::{BackupStep, Cut};

pub(super) fn cut(offsets: Range<i64>) -> Cut {
    let epochs = vec![EpochStart { epoch: 0, start_offset: 0 }];
    Cut {
        start_offset: offsets.start,
        local_start_offset: offsets.start,
        end_offset: offsets.end,
        lineage: Lineage { epochs, end_offset: offsets.end },
        is_compacted: false,
    }
}

fn steps(cut: &Cut, tiered: &[RemoteSegment], previous: &[RemoteSegment]) -> Vec<BackupStep> {
    cut.plan(tiered, previous, |it| Ok::<_, ()>(it.end.abs_diff(it.start))).unwrap().steps
}

#[test]
fn uploads_only_new_records() {
    let previous = [segment(0..100)];
    assert_eq!(steps(&cut(0..100), &[], &previous), [Reuse(segment(0..100))]);
    assert_eq!(steps(&cut(0..105), &[], &previous), [Reuse(segment(0..100)), Upload(100..105)]);
}

#[test]
fn drops_expired_segments() {
    let previous = [segment(0..50), segment(50..100)];
    assert_eq!(steps(&cut(50..100), &[], &previous), [Reuse(segment(50..100))]);
    assert!(steps(&cut(100..100), &[], &previous).is_empty());
}

#[test]
fn prefers_tiered_segments_and_never_merges_them() {
    let (tiered, previous) = ([segment(0..40)], [segment(0..50), segment(50..100)]);
    let expected = [Reuse(segment(0..40)), Upload(40..50), Reuse(segment(50..100))];
    assert_eq!(steps(&cut(0..100), &tiered, &previous), expected);
    assert_eq!(steps(&cut(0..900), &tiered, &previous), [Reuse(segment(0..40)), Upload(40..900)]);
}

#[test]
fn replaces_records_that_unclean_election_lost() {
    let mut cut = cut(0..110);
    cut.lineage.epochs.push(EpochStart { epoch: 1, start_offset: 105 });
    let previous = [segment(0..100), segment(100..110)];
    assert_eq!(steps(&cut, &[], &previous), [Reuse(segment(0..100)), Upload(100..110)]);
}

#[test]
fn replaces_segments_that_cleaner_changed() {
    let cut = Cut { is_compacted: true, ..cut(0..100) };
    let previous = [RemoteSegment { log_bytes: 80, ..segment(0..50) }, segment(50..100)];
    assert_eq!(steps(&cut, &[], &previous), [Upload(0..50), Reuse(segment(50..100))]);
}

#[test]
fn ends_no_upload_at_earlier_log_start() {
    assert_eq!(steps(&cut(0..100), &[], &[segment(3..100)]), [Upload(0..100)]);
    assert_eq!(steps(&cut(0..100), &[segment(3..100)], &[]), [Reuse(segment(3..100))]);
}

#[test]
fn merging_bounds_segments_and_uploads() {
    let (mut segments, mut uploaded) = (Vec::new(), 0);
    for end in 1..=1024 {
        let planned = steps(&cut(0..end), &[], &segments).into_iter().map(|step| match step {
            Reuse(reused) => reused,
            Upload(offsets) => {
                uploaded += offsets.end - offsets.start;
                segment(offsets)
            }
        });
        segments = planned.collect();
        assert!(segments.len() <= 10, "{segments:?}");
    }
    assert!(uploaded <= 6 * 1024, "{uploaded}");
}

#[test]
fn replaces_segment_with_deleted_records_once() {
    let (previous, rest) = ([segment(0..50), segment(50..100)], Reuse(segment(50..100)));
    assert_eq!(steps(&cut(10..100), &[], &previous), [Upload(10..50), rest]);
    assert_eq!(steps(&cut(10..50), &[], &[segment(10..50)]), [Reuse(segment(10..50))]);
    let remote = Cut { local_start_offset: 50, ..cut(10..50) };
    assert_eq!(steps(&remote, &[], &previous), [Reuse(segment(0..50))]);
}

#[test]
fn notices_each_kind_of_deletion() {
    let previous = topic(vec![segment(0..50)]).partitions.remove(0);
    let keeps = |cut: Cut, bytes: u64| cut.keeps(&previous, |_| Ok::<_, ()>(bytes)).unwrap();
    let compacted = Cut { is_compacted: true, ..cut(0..60) };
    let mut diverged = cut(0..60);
    diverged.lineage.epochs.push(EpochStart { epoch: 1, start_offset: 40 });
    assert!(keeps(compacted.clone(), 50) && !keeps(compacted, 49));
    assert_eq!([cut(1..60), cut(0..49), diverged].map(|it| keeps(it, 50)), [false; 3]);
}
