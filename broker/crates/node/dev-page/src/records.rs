//! The newest records of a topic. What is read and unpacked for them is bounded, whatever the
//! records are.

use std::cmp::Reverse;

use barnabas_metadata::image::TopicImage;
use barnabas_partitions::{PartitionKey, ReadKind, Replica, Wanted};
use barnabas_records::{Batches, Record, RecordBatch};
use bytes::Bytes;
use serde::Serialize;

use super::excerpt::Excerpt;
use crate::source::PageSource;

/// Records that are shown.
const RECORDS_MAX: usize = 50;
/// How many offsets before the end of a partition reading begins: the first number with which what
/// is read is small enough.
const REACHES: [i64; 6] = [50, 25, 12, 6, 3, 1];
/// Bytes that are read and unpacked for one answer.
const BYTES_MAX: usize = 32 << 20;
/// Bytes of them that are read at a time: a batch of Kafka's default `max.message.bytes` fits.
const READ_MAX: usize = 2 << 20;
/// Bytes that a batch may have once it is unpacked.
const BATCH_MAX: usize = 4 << 20;
/// Bytes that are shown of a value.
const VALUE_MAX: usize = 1_000;
/// Bytes that are shown of a key, and of the name and the value of a header.
const KEY_MAX: usize = 200;
/// Headers that are shown of a record.
const HEADERS_MAX: usize = 10;

/// The newest records of a topic by their timestamps.
#[derive(Debug, Default, Serialize)]
pub(super) struct Newest {
    records: Vec<Shown>,
    /// Whether newer ones may be missing: they are too large, or cannot be read.
    is_partial: bool,
}

#[derive(Debug, Serialize)]
struct Shown {
    partition: i32,
    offset: i64,
    timestamp_ms: i64,
    key: Option<Excerpt>,
    value: Option<Excerpt>,
    headers: Vec<(Excerpt, Option<Excerpt>)>,
    headers_left_out: usize,
}

pub(super) fn newest(node: &dyn PageSource, topic: &TopicImage) -> Newest {
    let mut newest = Newest::default();
    let mut left = BYTES_MAX;
    for partition in topic.partitions.keys() {
        let replica = node.replica(&PartitionKey { topic: topic.id, partition: *partition });
        let added = replica.and_then(|replica| add(&replica, &mut left, &mut newest.records));
        newest.is_partial |= added.is_none();
        newest.records.sort_by_key(|it| Reverse((it.timestamp_ms, it.partition, it.offset)));
        newest.records.truncate(RECORDS_MAX);
    }
    newest
}

/// Adds the newest records of a partition; `None` if some may be missing.
fn add(replica: &Replica, left: &mut usize, records: &mut Vec<Shown>) -> Option<()> {
    let (start, end) = (replica.log.start_offset(), replica.high_watermark());
    let batches =
        REACHES.iter().find_map(|reach| batches(replica, (end - reach).max(start), end, left))?;
    let (mut wanted, mut is_whole) = (RECORDS_MAX, true);
    for batch in batches.iter().rev().filter(|batch| !batch.header.is_control()) {
        let limit = BATCH_MAX.min(*left);
        let unpacked = batch.decompress(limit);
        *left = left.saturating_sub(unpacked.as_ref().map_or(limit, Bytes::len));
        let count = usize::try_from(batch.header.records_count).unwrap_or(0);
        if let Ok(unpacked) = unpacked {
            for record in batch.records(&unpacked).skip(count.saturating_sub(wanted)) {
                records.push(shown(replica.key.partition, &record.ok()?));
            }
        } else {
            is_whole = false;
        }
        wanted = wanted.saturating_sub(count);
        if wanted == 0 {
            break;
        }
    }
    is_whole.then_some(())
}

/// The batches between two offsets; `None` if they are too large, or cannot be read.
fn batches(replica: &Replica, from: i64, end: i64, left: &mut usize) -> Option<Vec<RecordBatch>> {
    let (mut next, mut room) = (from, READ_MAX.min(*left));
    let mut found = Vec::new();
    while next < end {
        let read = replica.read(&Wanted {
            offset: next,
            max_bytes: room,
            min_one: false,
            kind: ReadKind::Uncommitted,
            leader_only: false,
            current_leader_epoch: -1,
            last_fetched_epoch: -1,
        });
        let read = read.ok()?;
        let Some(range) = read.range else {
            // The next batch is larger than the room, or compaction has left none.
            return (room > 0 && !read.is_final).then_some(found);
        };
        let bytes = range.read().ok()?;
        room = room.saturating_sub(bytes.len());
        *left = left.saturating_sub(bytes.len());
        found.extend(Batches::new(bytes).collect::<Result<Vec<_>, _>>().ok()?);
        next = found.last()?.header.next_offset();
    }
    Some(found)
}

fn shown(partition: i32, record: &Record<'_>) -> Shown {
    let key = |bytes: &[u8]| Excerpt::new(bytes, KEY_MAX);
    let mut headers = record.headers();
    let some = headers.by_ref().take(HEADERS_MAX).map(|it| (key(it.key), it.value.map(key)));
    Shown {
        partition,
        offset: record.offset,
        timestamp_ms: record.timestamp,
        key: record.key.map(key),
        value: record.value.map(|bytes| Excerpt::new(bytes, VALUE_MAX)),
        headers: some.collect(),
        headers_left_out: headers.count(),
    }
}
