//! `.txnindex`: aborted transactions, in the order of their markers (`TransactionIndex`).

use super::entries::{Entries, IndexError};
use crate::disk::PartitionDir;
use crate::file_names::Suffix;

/// Bytes of an entry: version, producer id, first offset, last offset, last stable offset.
const ENTRY: usize = 34;
const VERSION: i16 = 0;

/// A transaction whose abort marker is in the segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AbortedTxn {
    /// The transaction's producer.
    pub producer_id: i64,
    /// Offset of the first record.
    pub first_offset: i64,
    /// Offset of the abort marker.
    pub last_offset: i64,
    /// Last stable offset once the marker is replicated. Reads below it need no later entries.
    pub last_stable_offset: i64,
}

impl AbortedTxn {
    /// A loss of power can leave zeros, which read as a transaction of producer 0 without records.
    fn is_valid(&self) -> bool {
        self.first_offset < self.last_offset
    }
}

/// The file exists only once an abort was written.
#[derive(Debug)]
pub(crate) struct TxnIndex {
    pub(crate) entries: Entries<ENTRY>,
}

impl TxnIndex {
    pub(crate) fn new(base: i64) -> Self {
        Self { entries: Entries::new(base, Suffix::TxnIndex) }
    }

    /// Whether a file of this size ends in part of an entry.
    pub(crate) fn is_torn(size: u64) -> bool {
        !size.is_multiple_of(ENTRY as u64)
    }

    /// Appends an entry. Ignores out-of-order markers.
    pub(crate) fn push(
        &mut self,
        partition_dir: &PartitionDir,
        txn: AbortedTxn,
    ) -> Result<(), IndexError> {
        self.entries.load(partition_dir)?;
        let last = self.entries.last().map(decode);
        if last.is_some_and(|last| last.last_offset >= txn.last_offset) {
            return Ok(());
        }
        let mut bytes = [0; ENTRY];
        bytes[..2].copy_from_slice(&VERSION.to_be_bytes());
        let fields = [txn.producer_id, txn.first_offset, txn.last_offset, txn.last_stable_offset];
        for (at, field) in bytes[2..].as_chunks_mut::<8>().0.iter_mut().zip(fields) {
            *at = field.to_be_bytes();
        }
        self.entries.push(partition_dir, bytes)
    }

    /// Adds the transactions that overlap `fetch_offset..upper` to `aborted`. Returns whether the
    /// search is complete.
    pub(crate) fn collect(
        &mut self,
        partition_dir: &PartitionDir,
        fetch_offset: i64,
        upper: i64,
        aborted: &mut Vec<AbortedTxn>,
    ) -> Result<bool, IndexError> {
        self.entries.load(partition_dir)?;
        let mut number = 0;
        if self.entries.has_several_pages() {
            let earlier = self.entries.floor(partition_dir, |entry| {
                let txn = decode(entry);
                txn.is_valid() && txn.last_offset < fetch_offset
            })?;
            number = earlier.map_or(0, |(number, _)| number);
        }
        loop {
            let page = self.entries.page(partition_dir, number)?;
            if page.is_empty() {
                return Ok(false);
            }
            number += page.len() as u64;
            for txn in page.iter().map(decode) {
                if txn.is_valid() && txn.last_offset >= fetch_offset && txn.first_offset < upper {
                    aborted.push(txn);
                }
                // Followers of Apache Kafka and of Barnabas 0.1.0 may have written a last stable
                // offset beyond the first records of later transactions.
                if txn.last_stable_offset.min(txn.last_offset.saturating_add(1)) >= upper {
                    return Ok(true);
                }
            }
        }
    }

    /// Truncates at the first entry that is out of order or has its marker at or above `offset`.
    /// Used in recovery.
    pub(crate) fn keep_below(
        &mut self,
        partition_dir: &PartitionDir,
        offset: i64,
    ) -> Result<(), IndexError> {
        let mut last = i64::MIN;
        self.entries.keep_while(partition_dir, |entry| {
            let txn = decode(entry);
            let grows = txn.last_offset > last && txn.is_valid();
            last = txn.last_offset;
            grows && txn.last_offset < offset
        })
    }

    /// Drops transactions whose marker is at or above `offset`.
    pub(crate) fn truncate_to(
        &mut self,
        partition_dir: &PartitionDir,
        offset: i64,
    ) -> Result<(), IndexError> {
        let aborted =
            self.entries.floor(partition_dir, |entry| decode(entry).last_offset < offset)?;
        self.entries.truncate(partition_dir, aborted.map_or(0, |(number, _)| number + 1))
    }
}

fn decode(entry: &[u8; ENTRY]) -> AbortedTxn {
    let field = |from: usize| {
        let mut bytes = [0; 8];
        bytes.copy_from_slice(&entry[from..from + 8]);
        i64::from_be_bytes(bytes)
    };
    AbortedTxn {
        producer_id: field(2),
        first_offset: field(10),
        last_offset: field(18),
        last_stable_offset: field(26),
    }
}
