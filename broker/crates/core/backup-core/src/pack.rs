//! Objects that hold the small segments of many partitions.

use std::collections::BTreeMap;

use barnabas_tiering::{Committer, PackSlot, RemoteSegment};
use bytes::Bytes;
use crc_fast::CrcAlgorithm;

use crate::generation::{Generation, PartitionBackup};

/// A pack ends when it reaches this size, so that it needs only one request.
pub const PACK_BYTES: u64 = 4 << 20;
/// The most that one upload of a partition adds to a pack, including indexes.
pub const PACKED_SEGMENT_BYTES: u64 = 1 << 20;
/// A pack is rewritten if it exceeds its referenced bytes by more than this factor.
const OVERHEAD_MAX: u64 = 4;

/// A pack to upload.
#[derive(Debug)]
pub struct Pack {
    /// The key.
    pub key: String,
    /// The batches and the index of each segment, without framing.
    pub content: Bytes,
}

/// What a generation accounts for in one pack.
#[derive(Default)]
struct Usage {
    size: u64,
    referenced: u64,
    superseded: u64,
}

impl Pack {
    /// Joins the content of segments, and points them to the pack. `nonce` must be random.
    pub fn join(
        generation: u64,
        nonce: u64,
        members: Vec<(&mut RemoteSegment, Bytes)>,
    ) -> Option<Self> {
        let pack_bytes: u64 = members.iter().map(|(_, bytes)| bytes.len() as u64).sum();
        let (mut key, mut content) = (None, Vec::<u8>::new());
        for (segment, bytes) in members {
            segment.id.committer = Committer::Generation(generation);
            segment.id.nonce = nonce;
            segment.pack = Some(PackSlot { position: content.len() as u64, pack_bytes });
            content.extend_from_slice(&bytes);
            key.get_or_insert_with(|| segment.log_key());
        }
        Some(Self { key: key?, content: content.into() })
    }

    /// Copies a segment out of its pack's `content`, unless it is cut off or corrupt.
    pub fn extract(content: &[u8], segment: &RemoteSegment) -> Option<Bytes> {
        let mut copy = Vec::<u8>::new();
        for (range, crc) in
            [(segment.log_range(), segment.log_crc), (segment.index_range(), segment.index_crc)]
        {
            let bytes = content.get(range.start as usize..range.end as usize)?;
            if crc_fast::checksum(CrcAlgorithm::Crc32Iscsi, bytes) != u64::from(crc) {
                return None;
            }
            copy.extend_from_slice(bytes);
        }
        Some(copy.into())
    }

    /// Returns a pack's `content` with zeros in place of all but the `referenced` segments. Returns
    /// `None` if that changes nothing, or if they are all intact and can be moved instead.
    pub fn erase(content: &[u8], referenced: &[RemoteSegment]) -> Option<Bytes> {
        // In a longer object, the segments may be intact at other positions.
        let is_longer = content.len() as u64 > referenced.first()?.pack?.pack_bytes;
        if is_longer || referenced.iter().all(|it| Self::extract(content, it).is_some()) {
            return None;
        }
        let mut erased = vec![0; content.len()];
        for segment in referenced {
            let end = content.len().min(segment.index_range().end as usize);
            let range = end.min(segment.log_range().start as usize)..end;
            erased[range.clone()].copy_from_slice(&content[range]);
        }
        (erased != content).then(|| erased.into())
    }
}

impl PartitionBackup {
    /// Accounts for the packed segments of `previous` that this entry has replaced. Call only if
    /// [`Cut::keeps`](crate::Cut::keeps) holds.
    pub fn supersede(&mut self, previous: &Self) {
        self.superseded.clone_from(&previous.superseded);
        for segment in &previous.segments {
            if segment.pack.is_some() && !self.has(segment) {
                let bytes = self.superseded.entry(segment.id.nonce).or_default();
                *bytes = bytes.saturating_add(segment.stored_bytes());
            }
        }
    }
}

impl Generation {
    /// The segments to move to new packs, by the key of their current one.
    ///
    /// Bytes that are neither referenced nor superseded may be deleted records, which a new
    /// generation must not keep in the bucket. Packs that are mostly superseded go as well.
    pub fn evict_packs(&mut self) -> BTreeMap<String, Vec<&mut RemoteSegment>> {
        let mut kept = self.pack_usage();
        kept.retain(|_, it| {
            it.referenced.checked_add(it.superseded) == Some(it.size)
                && it.referenced >= it.size.div_ceil(OVERHEAD_MAX)
        });
        let mut evicted = BTreeMap::<String, Vec<&mut RemoteSegment>>::new();
        for log in self.topics.iter_mut().flat_map(|topic| &mut topic.partitions) {
            log.superseded.retain(|nonce, _| kept.contains_key(nonce));
            for segment in &mut log.segments {
                if segment.pack.is_some() && !kept.contains_key(&segment.id.nonce) {
                    evicted.entry(segment.log_key()).or_default().push(segment);
                }
            }
        }
        evicted
    }

    fn pack_usage(&self) -> BTreeMap<u64, Usage> {
        let mut packs = BTreeMap::<u64, Usage>::new();
        for segment in self.segments() {
            let Some(slot) = segment.pack else { continue };
            let usage = packs.entry(segment.id.nonce).or_default();
            usage.size = slot.pack_bytes;
            usage.referenced = usage.referenced.saturating_add(segment.stored_bytes());
        }
        for (nonce, bytes) in self.logs().flat_map(|(_, log)| &log.superseded) {
            if let Some(usage) = packs.get_mut(nonce) {
                usage.superseded = usage.superseded.saturating_add(*bytes);
            }
        }
        packs
    }
}
