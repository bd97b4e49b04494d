//! The stored form of a [`SliceIndex`]. Integers are big-endian, and a list starts with a `u64`
//! count.
//!
//! | Field | Content |
//! | --- | --- |
//! | header | `BSLI`, version `u16` |
//! | bounds | base offset, end offset, size |
//! | chunks | list of offset, position, largest timestamp |
//! | aborted | list of producer id, first offset, last offset, last stable offset |
//! | epochs | list of epoch `i32`, start offset |
//! | producers | the content of a `.snapshot` file |
//! | checksum | CRC-32C of all preceding bytes |

use barnabas_records::crc::crc32c;
use bytes::{Buf, BufMut, Bytes, TryGetError};

use super::{SliceChunk, SliceIndex};
use crate::epoch::EpochEntry;
use crate::index::AbortedTxn;
use crate::producer;

const MAGIC: &[u8] = b"BSLI";
const VERSION: u16 = 1;

/// A stored [`SliceIndex`] is unusable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SliceIndexError {
    /// The content was damaged.
    #[error("the checksum of the index does not match")]
    Checksum,
    /// The content is not an index, or contradicts itself.
    #[error("the index is malformed")]
    Malformed,
    /// A later release wrote the index.
    #[error("index version {0} is not supported; upgrade Barnabas")]
    Version(u16),
}

impl From<TryGetError> for SliceIndexError {
    fn from(_: TryGetError) -> Self {
        Self::Malformed
    }
}

impl SliceIndex {
    /// Serializes the index, with a version and a checksum.
    #[must_use]
    pub fn encode(&self) -> Bytes {
        let mut out = MAGIC.to_vec();
        out.put_u16(VERSION);
        out.put_i64(self.base_offset);
        out.put_i64(self.end_offset);
        out.put_u64(self.size);
        out.put_u64(self.chunks.len() as u64);
        for chunk in &self.chunks {
            out.put_i64(chunk.offset);
            out.put_u64(chunk.position);
            out.put_i64(chunk.max_timestamp);
        }
        out.put_u64(self.aborted.len() as u64);
        for txn in &self.aborted {
            out.put_i64(txn.producer_id);
            out.put_i64(txn.first_offset);
            out.put_i64(txn.last_offset);
            out.put_i64(txn.last_stable_offset);
        }
        out.put_u64(self.epochs.len() as u64);
        for entry in &self.epochs {
            out.put_i32(entry.epoch);
            out.put_i64(entry.start_offset);
        }
        out.extend(producer::encode(self.producers.iter()));
        let checksum = crc32c(&out);
        out.put_u32(checksum);
        out.into()
    }

    /// Parses the result of [`SliceIndex::encode`].
    ///
    /// # Errors
    ///
    /// See [`SliceIndexError`].
    pub fn decode(bytes: &[u8]) -> Result<Self, SliceIndexError> {
        let (covered, crc) = bytes.split_last_chunk::<4>().ok_or(SliceIndexError::Malformed)?;
        let mut rest = covered.strip_prefix(MAGIC).ok_or(SliceIndexError::Malformed)?;
        let version = rest.try_get_u16()?;
        if version != VERSION {
            return Err(SliceIndexError::Version(version));
        }
        if crc32c(covered) != u32::from_be_bytes(*crc) {
            return Err(SliceIndexError::Checksum);
        }
        let index = Self {
            base_offset: rest.try_get_i64()?,
            end_offset: rest.try_get_i64()?,
            size: rest.try_get_u64()?,
            chunks: list(&mut rest, |rest| {
                Ok(SliceChunk {
                    offset: rest.try_get_i64()?,
                    position: rest.try_get_u64()?,
                    max_timestamp: rest.try_get_i64()?,
                })
            })?,
            aborted: list(&mut rest, |rest| {
                Ok(AbortedTxn {
                    producer_id: rest.try_get_i64()?,
                    first_offset: rest.try_get_i64()?,
                    last_offset: rest.try_get_i64()?,
                    last_stable_offset: rest.try_get_i64()?,
                })
            })?,
            epochs: list(&mut rest, |rest| {
                Ok(EpochEntry { epoch: rest.try_get_i32()?, start_offset: rest.try_get_i64()? })
            })?,
            producers: producer::decode(rest).map_err(|_| SliceIndexError::Malformed)?,
        };
        if index.is_consistent() { Ok(index) } else { Err(SliceIndexError::Malformed) }
    }

    fn is_consistent(&self) -> bool {
        (0..=self.end_offset).contains(&self.base_offset)
            && self.chunk_bytes(0).start == 0
            && self.chunks.last().is_none_or(|last| last.position < self.size)
            && self.chunks.is_sorted_by(|a, b| a.offset < b.offset && a.position < b.position)
            && self.epochs.is_sorted_by(|a, b| a.epoch < b.epoch && a.start_offset < b.start_offset)
    }
}

/// Reads a list. Memory grows with the entries that are present, not with the stored count.
fn list<T>(
    rest: &mut &[u8],
    entry: impl Fn(&mut &[u8]) -> Result<T, TryGetError>,
) -> Result<Vec<T>, TryGetError> {
    let mut entries = Vec::new();
    for _ in 0..rest.try_get_u64()? {
        entries.push(entry(rest)?);
    }
    Ok(entries)
}
