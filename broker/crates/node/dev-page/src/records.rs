//! Reads the newest records of a topic, with limits on the bytes read and decompressed.

use barnabas_metadata::image::TopicImage;
use barnabas_partitions::{PartitionKey, ReadKind, ReadParams, Replica};
use barnabas_records::{Batches, RecordBatch};
use barnabas_ui::{NewestRecords, RECORDS_MAX};
use bytes::Bytes;

use crate::source::PageSource;

/// Distances from the high watermark at which to start reading. Tried in order until the read fits
/// the size limit.
const LOOKBACKS: [i64; 6] = [50, 25, 12, 6, 3, 1];
/// Maximum bytes read and decompressed per response.
const BYTES_MAX: usize = 32 << 20;
/// Maximum bytes per read. Fits a batch of Kafka's default `max.message.bytes`.
const READ_MAX: usize = 2 << 20;
/// Maximum decompressed size of a batch, in bytes.
const BATCH_MAX: usize = 4 << 20;

pub(super) fn newest(node: &dyn PageSource, topic: &TopicImage) -> NewestRecords {
    let mut newest = NewestRecords::default();
    let mut budget = BYTES_MAX;
    for partition in topic.partitions.keys() {
        let replica = node.replica(&PartitionKey { topic: topic.id, partition: *partition });
        let added = replica.and_then(|replica| add(&replica, &mut budget, &mut newest));
        newest.is_partial |= added.is_none();
    }
    newest
}

/// Adds the newest records of a partition; `None` if some may be missing.
fn add(replica: &Replica, budget: &mut usize, newest: &mut NewestRecords) -> Option<()> {
    let (start, end) = (replica.log.local_start_offset(), replica.high_watermark());
    let (mut from, mut found) = LOOKBACKS.iter().find_map(|lookback| {
        let from = (end - lookback).max(start);
        Some((from, batches(replica, from, end, budget)?))
    })?;
    // Compaction and transaction markers leave offsets without records.
    while from > start && end - from >= LOOKBACKS[0] && record_count(&found) < RECORDS_MAX {
        let earlier = end.saturating_sub((end - from).saturating_mul(2)).max(start);
        let Some(more) = batches(replica, earlier, end, budget) else { break };
        (from, found) = (earlier, more);
    }
    let (mut remaining, mut is_complete) = (RECORDS_MAX, true);
    for batch in found.iter().rev().filter(|batch| !batch.header.is_control()) {
        let limit = BATCH_MAX.min(*budget);
        let decompressed = batch.decompress(limit);
        *budget = budget.saturating_sub(decompressed.as_ref().map_or(limit, Bytes::len));
        let count = usize::try_from(batch.header.records_count).unwrap_or(0);
        if let Ok(decompressed) = decompressed {
            for record in batch.records(&decompressed).skip(count.saturating_sub(remaining)) {
                newest.add(replica.key.partition, &record.ok()?);
            }
        } else {
            is_complete = false;
        }
        remaining = remaining.saturating_sub(count);
        if remaining == 0 {
            break;
        }
    }
    // The page shows local records only.
    (is_complete && (remaining == 0 || (from == start && !replica.log.has_remote()))).then_some(())
}

fn record_count(batches: &[RecordBatch]) -> usize {
    let data = batches.iter().filter(|batch| !batch.header.is_control());
    data.map(|batch| usize::try_from(batch.header.records_count).unwrap_or(0)).sum()
}

/// The batches between two offsets; `None` if they are too large, or cannot be read.
fn batches(replica: &Replica, from: i64, end: i64, budget: &mut usize) -> Option<Vec<RecordBatch>> {
    let (mut next, mut capacity) = (from, READ_MAX.min(*budget));
    let mut found = Vec::new();
    while next < end {
        let read = replica.read(&ReadParams {
            offset: next,
            max_bytes: capacity,
            min_one: false,
            kind: ReadKind::Uncommitted,
            leader_only: false,
            current_leader_epoch: -1,
            last_fetched_epoch: -1,
        });
        let read = read.ok()?;
        let Some(range) = read.range else {
            // The next batch exceeds the limit, or compaction removed the remaining batches.
            return (capacity > 0 && !read.is_final).then_some(found);
        };
        let bytes = range.read().ok()?;
        capacity = capacity.saturating_sub(bytes.len());
        *budget = budget.saturating_sub(bytes.len());
        found.extend(Batches::new(bytes).collect::<Result<Vec<_>, _>>().ok()?);
        next = found.last()?.header.next_offset();
    }
    Some(found)
}
