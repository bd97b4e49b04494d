//! `.txnindex`: aborted transactions, in the order of their markers (`TransactionIndex`).

use barnabas_records::crc::Crc32c;

use super::entries::{Entries, IndexError};
use crate::disk::{DiskError, PartitionDir, write_atomically};
use crate::file_names::{Suffix, file_name};
use crate::marker::Fingerprint;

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
    /// What the segment list says about a file with entries.
    expected: Option<Box<Fingerprint>>,
}

impl TxnIndex {
    pub(crate) fn new(base: i64) -> Self {
        Self { entries: Entries::new(base, Suffix::TxnIndex), expected: None }
    }

    /// Has reads compare the file with `fingerprint` until the index is changed.
    pub(crate) fn set_fingerprint(&mut self, fingerprint: Fingerprint) {
        self.expected = (fingerprint.size > 0).then(|| Box::new(fingerprint));
    }

    /// Durably replaces the file of a closed segment.
    pub(crate) fn replace(
        &mut self,
        partition_dir: &PartitionDir,
        aborted: &[AbortedTxn],
    ) -> Result<(), DiskError> {
        let content: Vec<u8> = aborted.iter().flat_map(encode).collect();
        let path = partition_dir.path(&file_name(self.entries.base(), Suffix::TxnIndex));
        write_atomically(partition_dir.disk(), &path, &content, true)?;
        self.entries.close();
        self.set_fingerprint(Fingerprint::of_bytes(&content));
        Ok(())
    }

    /// Loads the index and checks its file. A large one is checked only once until it is released.
    fn load_checked(&mut self, partition_dir: &PartitionDir) -> Result<(), IndexError> {
        let is_checked = self.entries.is_loaded() && self.entries.has_several_pages();
        let Some(&expected) = self.expected.as_deref().filter(|_| !is_checked) else {
            return self.entries.load(partition_dir);
        };
        let error = match self.fingerprint(partition_dir) {
            Ok(found) if found == expected => return Ok(()),
            Err(IndexError::Disk(error)) if !error.is_not_found() && !error.is_unreadable() => {
                error.into()
            }
            _ => self.entries.corrupt(),
        };
        self.entries.close();
        Err(error)
    }

    fn fingerprint(&mut self, partition_dir: &PartitionDir) -> Result<Fingerprint, IndexError> {
        let (mut count, mut crc) = (0, Crc32c::default());
        loop {
            let page = self.entries.page(partition_dir, count)?;
            if page.is_empty() {
                return Ok(Fingerprint { size: count * ENTRY as u64, crc: crc.value() });
            }
            crc.update(page.as_flattened());
            count += page.len() as u64;
        }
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
        self.expected = None;
        self.entries.push(partition_dir, encode(&txn))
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
        self.load_checked(partition_dir)?;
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
        self.expected = None;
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
        self.expected = None;
        let aborted =
            self.entries.floor(partition_dir, |entry| decode(entry).last_offset < offset)?;
        self.entries.truncate(partition_dir, aborted.map_or(0, |(number, _)| number + 1))
    }
}

fn encode(txn: &AbortedTxn) -> [u8; ENTRY] {
    let mut bytes = [0; ENTRY];
    bytes[..2].copy_from_slice(&VERSION.to_be_bytes());
    let fields = [txn.producer_id, txn.first_offset, txn.last_offset, txn.last_stable_offset];
    for (at, field) in bytes[2..].as_chunks_mut::<8>().0.iter_mut().zip(fields) {
        *at = field.to_be_bytes();
    }
    bytes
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
