//! Lowers the offsets of groups to the ends of a partial backup. No I/O.
//!
//! Each record is changed in place as it is loaded. This needs no replay, covers transactional
//! commits, and gives the same bytes on every replica.

use std::collections::BTreeMap;

use barnabas_backup_core::Selection;
use barnabas_groups::Decoded;
use barnabas_records::{
    BatchBuilder, BatchHeader, BatchOptions, Batches, EncodedBatch, MAX_COMPACTED_BYTES,
    ProducerFields, RecordBatch,
};
use barnabas_wire::Uuid;
use bytes::Bytes;

/// The version of an offset commit's value from which a leader epoch follows the offset.
const LEADER_EPOCH_VERSION: i16 = 3;

/// Returns a new value for a key and value, or `None` to keep the record.
type Rewrite = fn(&RestoredEnds, Bytes, &[u8]) -> Option<Bytes>;

/// The end offsets of a partial backup. Empty for a complete one that gets no deleted topic.
#[derive(Debug, Default)]
pub(crate) struct RestoredEnds {
    ids: BTreeMap<String, Uuid>,
    ends: BTreeMap<(Uuid, i32), i64>,
}

impl RestoredEnds {
    /// Includes the current partitions, because stale offsets may be those of a recreated topic.
    pub(crate) fn of(Selection { summary, topics, .. }: &Selection) -> Self {
        let mut all = Self::default();
        if topics.len() > summary.topic_count
            || topics.iter().any(|topic| topic.stale_partitions().next().is_some())
        {
            for topic in topics {
                all.ids.insert(topic.name.clone(), topic.id);
                let logs = topic.partitions.iter();
                all.ends.extend(logs.map(|log| ((topic.id, log.partition), log.end_offset)));
            }
        }
        all
    }

    /// Returns the whole, checked `batches` of `topic` without offsets beyond the ends.
    pub(crate) fn lower(&self, topic: &str, batches: Bytes) -> Bytes {
        let rewrite: Rewrite = match topic {
            "__consumer_offsets" if !self.ends.is_empty() => Self::lower_commit,
            "__share_group_state" if !self.ends.is_empty() => Self::lower_share_state,
            _ => return batches,
        };
        let mut lowered = Vec::<u8>::new();
        for batch in Batches::new(batches).map_while(Result::ok) {
            let changed = self.lower_batch(&batch, rewrite);
            lowered.extend_from_slice(changed.as_ref().unwrap_or(batch.bytes()));
        }
        lowered.into()
    }

    fn lower_batch(&self, batch: &RecordBatch, rewrite: Rewrite) -> Option<Bytes> {
        let old = batch.header;
        let plain = batch.decompress(MAX_COMPACTED_BYTES).ok().filter(|_| !old.is_control())?;
        let mut builder = BatchBuilder::new(BatchOptions {
            base_offset: old.base_offset,
            partition_leader_epoch: old.partition_leader_epoch,
            codec: old.codec().ok()?,
            producer: ProducerFields::from(&old),
            transactional: old.is_transactional(),
            ..BatchOptions::default()
        });
        let mut has_changed = false;
        for record in batch.records(&plain) {
            let record = record.ok()?;
            let fields = record.key.map(Bytes::copy_from_slice).zip(record.value);
            let value = fields.and_then(|(key, value)| rewrite(self, key, value));
            has_changed |= value.is_some();
            builder.skip_to(i32::try_from(record.offset - old.base_offset).ok()?);
            builder.append(record.timestamp, record.key, value.as_deref().or(record.value));
        }
        let built = has_changed.then(|| builder.build())?;
        // Compaction may have removed the last records.
        let header = BatchHeader { last_offset_delta: old.last_offset_delta, ..built.header() };
        Some(EncodedBatch::seal(header, Bytes::copy_from_slice(built.parts()[1])).to_bytes())
    }

    /// Patches the value, which keeps its version and unknown fields.
    fn lower_commit(&self, key: Bytes, value: &[u8]) -> Option<Bytes> {
        let decoded = barnabas_groups::decode(key, Some(Bytes::copy_from_slice(value))).ok()?;
        let Decoded::Offset { topic, partition, committed, .. } = decoded else { return None };
        let end = *self.ends.get(&(*self.ids.get(&topic)?, partition))?;
        if committed?.offset <= end {
            return None;
        }
        let version = *value.first_chunk::<2>()?;
        let mut patched = [&version[..], &end.to_be_bytes()[..]].concat();
        if i16::from_be_bytes(version) >= LEADER_EPOCH_VERSION {
            patched.extend((-1_i32).to_be_bytes());
        }
        let rest = value.get(patched.len()..)?;
        patched.extend_from_slice(rest);
        Some(patched.into())
    }

    fn lower_share_state(&self, key: Bytes, value: &[u8]) -> Option<Bytes> {
        barnabas_shares::truncate_state(key, Bytes::copy_from_slice(value), |key| {
            self.ends.get(&(key.topic_id, key.partition)).copied()
        })
    }
}

#[cfg(test)]
mod tests {
    use barnabas_records::Codec;

    use super::*;

    const ID: Uuid = Uuid([7; 16]);

    /// Lowers to offset 5 of `t-0`.
    fn lower(topic: &str, batches: Bytes) -> Bytes {
        let ends = RestoredEnds { ids: [("t".to_owned(), ID)].into(), ends: [((ID, 0), 5)].into() };
        ends.lower(topic, batches)
    }

    /// A compressed transactional batch with a tombstone and a compaction gap.
    fn batch(key: &[u8], value: &[u8]) -> Bytes {
        let mut batch = BatchBuilder::new(BatchOptions {
            base_offset: 40,
            codec: Codec::Gzip,
            producer: ProducerFields { id: 9, epoch: 1, base_sequence: 0 },
            transactional: true,
            ..BatchOptions::default()
        });
        batch.append(1, Some(key), None);
        batch.skip_to(3);
        batch.append(2, Some(key), Some(value));
        batch.skip_to(8);
        batch.build().to_bytes()
    }

    fn commit(offset: i64, epoch: i32) -> Bytes {
        let value = [&[0, 3][..], &offset.to_be_bytes(), &epoch.to_be_bytes(), &[0; 10]].concat();
        batch(b"\0\x01\0\x01g\0\x01t\0\0\0\0", &value)
    }

    /// An update with one acknowledged range, or none.
    fn share_update(start: i64, range: Option<(i64, i64)>) -> Bytes {
        let mut value = vec![0_u8; 10];
        value.extend(start.to_be_bytes());
        value.push(1 + u8::from(range.is_some()));
        if let Some((first, last)) = range {
            value.extend([first.to_be_bytes(), last.to_be_bytes()].concat());
            value.extend_from_slice(&[2, 0, 1, 0]);
        }
        value.extend_from_slice(&[1, 0, 4, 0, 0, 0, 0]);
        batch(&[&b"\0\x01\0\x01g"[..], &ID.0, &[0; 4]].concat(), &value)
    }

    #[test]
    fn removes_share_state_beyond_end() {
        let lowered = |start, range| lower("__share_group_state", share_update(start, range));
        assert_eq!(lowered(2, Some((3, 8))), share_update(2, Some((3, 4))));
        assert_eq!(lowered(7, Some((8, 9))), share_update(5, None));
    }

    #[test]
    fn lowers_only_commits_beyond_end() {
        assert_eq!(lower("__consumer_offsets", commit(9, 2)), commit(5, -1));
        assert_eq!(lower("__consumer_offsets", commit(5, 2)), commit(5, 2));
        assert_eq!(lower("other", commit(9, 2)), commit(9, 2));
    }
}
