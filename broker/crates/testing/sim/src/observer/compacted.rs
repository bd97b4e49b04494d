//! Replicas of a compacted topic: each is cleaned at its own time, but all keep the newest record
//! of each key.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_records::{ControlType, RecordBatch};
use bytes::Bytes;

/// Largest that a batch may become; those of the simulation are small.
const BATCH_MAX_BYTES: usize = 1 << 20;

/// The newest record of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Last {
    pub(super) offset: i64,
    /// The offset from which on it counts: its own, or that of the marker that committed it.
    pub(super) counts_from: i64,
    /// A tombstone has none.
    pub(super) value: Option<Bytes>,
}

pub(super) type Newest = BTreeMap<Bytes, Last>;

/// What a replica has, from all its batches. Records of transactions that were aborted or have not
/// ended yet do not count: the cleaner keeps older ones beside them.
pub(super) fn newest(batches: &[RecordBatch]) -> Newest {
    let mut newest = Newest::new();
    let mut open: BTreeMap<i64, Vec<(Bytes, Last)>> = BTreeMap::new();
    for batch in batches {
        let Ok(plain) = batch.decompress(BATCH_MAX_BYTES) else { continue };
        let producer = batch.header.producer_id;
        for record in batch.records(&plain).map_while(Result::ok) {
            let Some(key) = record.key else { continue };
            if batch.header.is_control() {
                let ended = open.remove(&producer).unwrap_or_default();
                if ControlType::from_key(key) == Some(ControlType::Commit) {
                    let counts_from = record.offset;
                    for (key, last) in ended {
                        keep(&mut newest, key, Last { counts_from, ..last });
                    }
                }
                continue;
            }
            let value = record.value.map(Bytes::copy_from_slice);
            let last = Last { offset: record.offset, counts_from: record.offset, value };
            let key = Bytes::copy_from_slice(key);
            if batch.header.is_transactional() {
                open.entry(producer).or_default().push((key, last));
            } else {
                keep(&mut newest, key, last);
            }
        }
    }
    newest
}

fn keep(newest: &mut Newest, key: Bytes, last: Last) {
    if newest.get(&key).is_none_or(|known| known.offset < last.offset) {
        newest.insert(key, last);
    }
}

/// A replica that has another newest record of a key than one that is committed everywhere, below
/// `upper`. A tombstone may be gone, with all that came before it.
pub(super) fn differing(copies: &[(i32, Newest)], upper: i64) -> Option<(i32, Bytes)> {
    let keys: BTreeSet<&Bytes> = copies.iter().flat_map(|(_, newest)| newest.keys()).collect();
    for key in keys {
        let known = copies.iter().filter_map(|(_, newest)| newest.get(key));
        let Some(last) = known.max_by_key(|last| last.offset) else { continue };
        if last.counts_from >= upper {
            continue;
        }
        let is_wrong = |newest: &Newest| match newest.get(key) {
            Some(found) => found != last,
            None => last.value.is_some(),
        };
        if let Some((id, _)) = copies.iter().find(|(_, newest)| is_wrong(newest)) {
            return Some((*id, key.clone()));
        }
    }
    None
}
