//! Packs, layers and relative parts, over several generations of one topic.

use std::collections::BTreeSet;
use std::ops::Range;

use barnabas_tiering::{RemoteSegment, format};
use bytes::Bytes;

use super::plan::cut;
use super::{PARTITION, segment, topic};
use crate::{
    BackupStep, Generation, ObjectRef, PACK_BYTES, Pack, Part, PartEntry, PartitionBackup,
    ReadBack, TopicBackup, TopicList,
};

/// A bucket that counts the packs and layers written to it.
#[derive(Default)]
struct Model {
    list: TopicList,
    puts: u64,
}

impl Model {
    /// Backs up partitions with these offsets, and returns the stored form of their part.
    fn back_up(&mut self, logs: &[Range<i64>]) -> Part {
        let plan = |(index, offsets): (i32, &Range<i64>)| self.plan(index, offsets.clone());
        let mut partitions: Vec<PartitionBackup> = (0..).zip(logs).map(plan).collect();
        let segments = partitions.iter_mut().flat_map(|log| &mut log.segments);
        self.pack(segments.filter(|it| it.pack.is_none()).collect());

        let entry = |log| PartEntry { topic_id: PARTITION.topic_id, log };
        let entries = partitions.iter().cloned().map(entry).collect();
        let mut part = Part { entries, ..Part::default() };
        part.shrink(&self.list.content);
        let mut read = part.clone();
        read.expand(&self.list.content).unwrap();
        read.entries.sort_by_key(PartEntry::id);
        assert!(read.entries.iter().map(|it| &it.log).eq(&partitions));

        let mut next = Generation { topics: vec![TopicBackup { partitions, ..topic(vec![]) }] };
        self.pack(next.evict_packs().into_values().flatten().collect());
        self.store(next);
        part
    }

    fn plan(&self, partition: i32, offsets: Range<i64>) -> PartitionBackup {
        let old = self.list.content.topics.first().and_then(|it| it.partition(partition));
        let (old, cut) = (old.cloned().unwrap_or_default(), cut(offsets));
        let size = |it: Range<i64>| Ok::<_, ()>(it.end.abs_diff(it.start));
        let steps = cut.plan(&[], &old.segments, size).unwrap().steps;
        let segments = steps.into_iter().map(|step| match step {
            BackupStep::Reuse(reused) => reused,
            BackupStep::Upload(offsets) => segment(offsets),
        });
        let mut log = PartitionBackup {
            partition,
            log_start_offset: cut.start_offset,
            end_offset: cut.end_offset,
            segments: segments.collect(),
            ..PartitionBackup::default()
        };
        if cut.keeps(&old, size).unwrap() {
            log.supersede(&old);
        }
        log
    }

    fn pack(&mut self, mut segments: Vec<&mut RemoteSegment>) {
        while !segments.is_empty() {
            let (mut members, mut bytes) = (Vec::new(), 0);
            while bytes < PACK_BYTES
                && let Some(segment) = segments.pop()
            {
                let size = segment.stored_bytes();
                bytes += size;
                members.push((segment, Bytes::from(vec![0_u8; size as usize])));
            }
            self.puts += 1;
            Pack::join(1, self.puts, members).unwrap();
        }
    }

    fn store(&mut self, next: Generation) {
        if let Some(layer) = self.list.next_layer(&next).unwrap() {
            self.list.layers.truncate(layer.bases.len());
            self.list.layers.push((ObjectRef::default(), layer));
            self.puts += 1;
        }
        let mut read = Generation::default();
        self.list.layers.iter().for_each(|(_, layer)| read.apply(layer.clone()).unwrap());
        assert_eq!(read, next);
        self.list.content = next;
    }

    fn packs(&self) -> BTreeSet<String> {
        self.list.content.segments().map(RemoteSegment::log_key).collect()
    }
}

#[test]
fn slow_partitions_share_requests_and_idle_ones_need_none() {
    let (mut model, mut logs) = (Model::default(), vec![0..0_i64; 10_000]);
    for generation in 0..12_i64 {
        for (number, log) in (0_i64..).zip(&mut logs) {
            log.end += 500 + 100 * ((number * 3 + generation * 7) % 11);
        }
        model.back_up(&logs);
    }
    let puts = model.puts;
    assert!(puts < 500, "{puts} packs and layers in an hour");
    assert!(format::encode(&model.back_up(&logs)).len() < 25_000);
    assert_eq!(model.puts, puts);
}

#[test]
fn leaves_pack_once_it_has_deleted_records() {
    // The second partition is trimmed, truncated or gone, before or after a merge.
    for last in [Some(1..20), Some(0..5), None] {
        for end in [10, 20] {
            let mut model = Model::default();
            model.back_up(&[0..100, 0..10]);
            let shared = model.packs();
            model.back_up(&[0..100, 0..end]);
            assert!(model.packs().is_superset(&shared));
            model.back_up(&Vec::from_iter(std::iter::once(0..100).chain(last.clone())));
            assert!(model.packs().is_disjoint(&shared), "{last:?} after {end}");
        }
    }
}

#[test]
fn layers_follow_change_instead_of_history() {
    let mut model = Model::default();
    for start in 0..50_i64 {
        let mut topic = topic((start..start + 1000).map(|at| segment(at..at + 1)).collect());
        topic.partitions[0].log_start_offset = start;
        model.store(Generation { topics: vec![topic] });
        let upper = &model.list.layers[1..];
        let entries: usize = upper.iter().map(|(_, it)| it.topics[0].segments().count()).sum();
        assert_eq!(entries as i64, start);
        assert!(upper.len() <= 6);
    }
    model.store(Generation::default());
}

#[test]
fn samples_all_segments_in_turn_and_forgets_replaced_damage() {
    let segments = (0..40).map(|at| segment(at..at + 1)).collect();
    let (newest, mut state) = (Generation { topics: vec![topic(segments)] }, ReadBack::default());
    let sampled = (0..3).flat_map(|_| state.sample(&newest, 0));
    assert!(sampled.map(|(it, _)| it.base_offset).eq((0..40).chain(0..8)));
    assert!(state.record(&segment(0..1), false) && state.record(&segment(50..51), false));
    assert_eq!(state.sample(&newest, 0).pop(), Some((segment(0..1), 0)));
    state.record(&segment(0..1), true);
    assert!(state.damaged.is_empty());
}

#[test]
fn moves_only_intact_segments_out_of_pack() {
    let crc = |bytes: &[u8]| ObjectRef::new(String::new(), bytes).crc as u32;
    let (log_crc, index_crc) = (crc(b"log"), crc(b"index"));
    let mut first = segment(0..1);
    let mut second = RemoteSegment { log_crc, index_bytes: 5, index_crc, ..segment(1..4) };
    let members = vec![(&mut first, Bytes::from("-")), (&mut second, Bytes::from("logindex"))];
    let pack = Pack::join(1, 0, members).unwrap();
    assert_eq!(Pack::extract(&pack.content, &second), Some(Bytes::from("logindex")));
    for damaged in ["", "-log", "-LOGindex", "-logINDEX"] {
        assert_eq!(Pack::extract(damaged.as_bytes(), &second), None, "{damaged}");
    }
}
