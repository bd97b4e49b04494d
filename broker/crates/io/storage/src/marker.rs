//! A log's marker file, and the segment list that it holds.
//!
//! The marker is named like a deleted segment file, so Apache Kafka and earlier releases remove it
//! when they open the log. Whatever refers to the marker is then stale.
//!
//! | Field | Content, big-endian |
//! | --- | --- |
//! | header | version `u8`, log start offset, synced offset, CRC-32C |
//! | each closed segment | base offset, end offset, size, size and CRC-32C of its `.txnindex` |
//! | trailer | CRC-32C of the segments |
//!
//! The header is valid by itself, so a full volume can drop the segments by truncating the file.

use std::path::Path;

use barnabas_records::crc::crc32c;
use bytes::{Buf, BufMut, TryGetError};

use crate::disk::{Disk, DiskError, Entry, read_file};
use crate::file_names::{Stage, Suffix, file_name, parse_file_name};

/// The lowest number in the name of a marker. No log reaches this offset.
const ID_MIN: i64 = 9_000_000_000_000_000_000;
const VERSION: u8 = 1;
pub(crate) const HEADER_BYTES: usize = 21;
/// Holds more than a million segments.
const FILE_BYTES_MAX: u64 = 64 << 20;

/// The identity of a log's content. It changes before the log is truncated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Marker(pub(crate) i64);

impl Marker {
    /// The marker for a new log.
    #[must_use]
    pub fn from_random(random: u64) -> Self {
        Self(ID_MIN + (random % ID_MIN.abs_diff(i64::MAX)).cast_signed())
    }

    pub(crate) fn next(self) -> Self {
        Self::from_random(self.0.abs_diff(ID_MIN) + 1)
    }

    pub(crate) fn parse(name: &str) -> Option<Self> {
        let file = parse_file_name(name)?;
        let is_marker = file.stage == Stage::Deleted && file.suffix == Suffix::Snapshot;
        (is_marker && file.offset >= ID_MIN).then_some(Self(file.offset))
    }

    pub(crate) fn file_name(self) -> String {
        file_name(self.0, Suffix::Snapshot) + Stage::Deleted.ending()
    }
}

/// A marker that was found in a partition directory.
#[derive(Debug)]
pub(crate) struct FoundMarker {
    pub(crate) marker: Marker,
    /// `None` if the content is damaged.
    pub(crate) list: Option<SegmentList>,
}

impl FoundMarker {
    /// Reads the marker among `entries`, which must include its size. Several markers, as left by
    /// merging two directories, count as none.
    pub(crate) fn load(
        disk: &dyn Disk,
        dir: &Path,
        entries: &[Entry],
    ) -> Result<Option<Self>, DiskError> {
        let mut found = entries.iter().filter_map(|it| Some((Marker::parse(&it.name)?, it)));
        let (Some((marker, entry)), None) = (found.next(), found.next()) else { return Ok(None) };
        let list = match entry.metadata.size {
            0 => Some(SegmentList::default()),
            _ => SegmentList::load(disk, &dir.join(&entry.name))?,
        };
        Ok(Some(Self { marker, list }))
    }
}

/// What a log must contain. An empty file is the default list.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct SegmentList {
    pub(crate) start: i64,
    /// The segments below this offset are closed and synced, so compaction may have rewritten them.
    pub(crate) synced: i64,
    /// Segments that end at or below `synced`, in order. A segment leaves before it is changed.
    pub(crate) segments: Vec<ListedSegment>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ListedSegment {
    pub(crate) base: i64,
    pub(crate) end: i64,
    pub(crate) size: u64,
    pub(crate) txn_index: Fingerprint,
}

/// The size and checksum of a file. The default is that of a missing or empty file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Fingerprint {
    pub(crate) size: u64,
    pub(crate) crc: u32,
}

impl Fingerprint {
    /// Reads a file that is smaller than a segment.
    pub(crate) fn of(disk: &dyn Disk, path: &Path) -> Result<Self, DiskError> {
        Ok(Self::of_bytes(&read_file(disk, path, u32::MAX.into())?.unwrap_or_default()))
    }

    pub(crate) fn of_bytes(content: &[u8]) -> Self {
        Self { size: content.len() as u64, crc: crc32c(content) }
    }

    /// Both fields as one number, for the name of a file.
    pub(crate) fn digest(self) -> i64 {
        (self.size << 32 | u64::from(self.crc)).cast_signed()
    }
}

impl SegmentList {
    /// `None` if the file is missing or its header is damaged.
    pub(crate) fn load(disk: &dyn Disk, path: &Path) -> Result<Option<Self>, DiskError> {
        match read_file(disk, path, FILE_BYTES_MAX) {
            Err(error) if error.is_too_large() => Ok(None),
            content => Ok(content?.and_then(|content| Self::decode(&content))),
        }
    }

    pub(crate) fn segment(&self, base: i64) -> Option<&ListedSegment> {
        self.segments.binary_search_by_key(&base, |it| it.base).ok().map(|at| &self.segments[at])
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut out = vec![VERSION];
        out.put_i64(self.start);
        out.put_i64(self.synced);
        out.put_u32(crc32c(&out));
        for segment in &self.segments {
            out.put_i64(segment.base);
            out.put_i64(segment.end);
            out.put_u64(segment.size);
            out.put_u64(segment.txn_index.size);
            out.put_u32(segment.txn_index.crc);
        }
        out.put_u32(crc32c(&out[HEADER_BYTES..]));
        out
    }

    fn decode(content: &[u8]) -> Option<Self> {
        let (header, body) = content.split_at_checked(HEADER_BYTES)?;
        let mut header = checked(header)?.strip_prefix(&[VERSION])?;
        let (start, synced) = (header.try_get_i64().ok()?, header.try_get_i64().ok()?);
        let mut body = checked(body).unwrap_or_default();
        let segments = std::iter::from_fn(|| decode_segment(&mut body).ok()).collect();
        Some(Self { start, synced, segments })
    }
}

/// The bytes before a trailing checksum, if it matches.
pub(crate) fn checked(bytes: &[u8]) -> Option<&[u8]> {
    let (content, crc) = bytes.split_last_chunk()?;
    (crc32c(content) == u32::from_be_bytes(*crc)).then_some(content)
}

fn decode_segment(input: &mut &[u8]) -> Result<ListedSegment, TryGetError> {
    Ok(ListedSegment {
        base: input.try_get_i64()?,
        end: input.try_get_i64()?,
        size: input.try_get_u64()?,
        txn_index: Fingerprint { size: input.try_get_u64()?, crc: input.try_get_u32()? },
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_marker_is_named_like_a_deleted_segment_file() {
        let highest = Marker::from_random(ID_MIN.abs_diff(i64::MAX) - 1);
        for marker in [Marker::from_random(0), Marker::from_random(u64::MAX), highest] {
            assert_eq!(Marker::parse(&marker.file_name()), Some(marker));
            assert!(Marker::parse(&marker.next().file_name()).is_some_and(|next| next != marker));
        }
        assert_eq!(Marker::from_random(7).file_name(), "09000000000000000007.snapshot.deleted");
        assert_eq!(Marker::parse("00000000000000000007.snapshot.deleted"), None);
    }

    #[test]
    fn damage_never_changes_a_value() {
        let txn_index = Fingerprint { size: 34, crc: 9 };
        let segments = vec![ListedSegment { base: 5, end: 20, size: 700, txn_index }];
        let list = SegmentList { start: 7, synced: 20, segments };
        let header = SegmentList { segments: Vec::new(), ..list.clone() };
        let encoded = list.encode();
        assert_eq!(SegmentList::decode(&encoded), Some(list));
        for at in 0..encoded.len() {
            let expected = (at >= HEADER_BYTES).then(|| header.clone());
            assert_eq!(SegmentList::decode(&encoded[..at]), expected);
            let mut flipped = encoded.clone();
            flipped[at] ^= 1;
            assert_eq!(SegmentList::decode(&flipped), expected);
        }
    }
}
