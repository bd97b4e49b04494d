//! Replicas of a compacted topic: each is cleaned at its own time, but all keep the newest record
//! of each key.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_records::{ControlType, RecordBatch};
use bytes::Bytes;

/// Decompression limit. Simulated batches are small.
const BATCH_MAX_BYTES: usize = 1 << 20;

/// The newest record of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct LatestRecord {
    pub(super) offset: i64,
    /// The offset at which the record takes effect: its own, or that of its commit marker.
    pub(super) effective_offset: i64,
    /// `None` for a tombstone.
    pub(super) value: Option<Bytes>,
}

pub(super) type LatestByKey = BTreeMap<Bytes, LatestRecord>;

/// The newest record of each key. Aborted and open transactions are ignored, since the cleaner
/// retains the older records.
pub(super) fn newest(batches: &[RecordBatch]) -> LatestByKey {
    let mut newest = LatestByKey::new();
    let mut open: BTreeMap<i64, Vec<(Bytes, LatestRecord)>> = BTreeMap::new();
    for batch in batches {
        let Ok(plain) = batch.decompress(BATCH_MAX_BYTES) else { continue };
        let producer = batch.header.producer_id;
        for record in batch.records(&plain).map_while(Result::ok) {
            let Some(key) = record.key else { continue };
            if batch.header.is_control() {
                let ended = open.remove(&producer).unwrap_or_default();
                if ControlType::from_key(key) == Some(ControlType::Commit) {
                    let effective_offset = record.offset;
                    for (key, last) in ended {
                        insert_if_newer(
                            &mut newest,
                            key,
                            LatestRecord { effective_offset, ..last },
                        );
                    }
                }
                continue;
            }
            let value = record.value.map(Bytes::copy_from_slice);
            let last =
                LatestRecord { offset: record.offset, effective_offset: record.offset, value };
            let key = Bytes::copy_from_slice(key);
            if batch.header.is_transactional() {
                open.entry(producer).or_default().push((key, last));
            } else {
                insert_if_newer(&mut newest, key, last);
            }
        }
    }
    newest
}

fn insert_if_newer(newest: &mut LatestByKey, key: Bytes, last: LatestRecord) {
    if newest.get(&key).is_none_or(|known| known.offset < last.offset) {
        newest.insert(key, last);
    }
}

/// Finds a replica that disagrees on a key's newest record below `upper`. A tombstone and its
/// predecessors may have been removed.
pub(super) fn differing(copies: &[(i32, LatestByKey)], upper: i64) -> Option<(i32, Bytes)> {
    let keys: BTreeSet<&Bytes> = copies.iter().flat_map(|(_, newest)| newest.keys()).collect();
    for key in keys {
        let known = copies.iter().filter_map(|(_, newest)| newest.get(key));
        let Some(last) = known.max_by_key(|last| last.offset) else { continue };
        if last.effective_offset >= upper {
            continue;
        }
        let is_wrong = |newest: &LatestByKey| match newest.get(key) {
            Some(found) => found != last,
            None => last.value.is_some(),
        };
        if let Some((id, _)) = copies.iter().find(|(_, newest)| is_wrong(newest)) {
            return Some((*id, key.clone()));
        }
    }
    None
}
