//! Reads a whole log, including its control records and aborted transactions.

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_records::{BatchError, Batches, ControlType};
use bytes::Bytes;

use super::Router;
use super::consumer::{UNCOMMITTED, fetch_partition};
use crate::history::Partition;

const BACKOFF: Duration = Duration::from_millis(100);

/// The committed part of a log.
#[derive(Clone, Debug, Default)]
pub struct LogContents {
    /// The records by offset.
    pub records: BTreeMap<i64, StoredRecord>,
    /// The offset after the last batch.
    pub end: i64,
}

/// A record, with the fields of its batch that compaction preserves.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoredRecord {
    /// The partition leader epoch.
    pub epoch: i32,
    /// Producer id, producer epoch and base sequence.
    pub producer: (i64, i16, i32),
    /// `None` for a client's record.
    pub control: Option<ControlType>,
    /// In Unix milliseconds.
    pub timestamp: i64,
    /// `None` for a null key.
    pub key: Option<Bytes>,
    /// `None` for a tombstone.
    pub value: Option<Bytes>,
}

/// Reads from offset 0 to the high watermark, and at least to `min_end`. Retries without a limit.
pub async fn read_log(mut router: Router, partition: &Partition, min_end: i64) -> LogContents {
    read_log_with(&mut router, partition, min_end).await
}

/// Like [`read_log`], but keeps the connections.
pub async fn read_log_with(
    router: &mut Router,
    partition: &Partition,
    min_end: i64,
) -> LogContents {
    let mut log = LogContents::default();
    loop {
        let offset = log.end;
        if let Ok(data) = fetch_partition(router, partition, offset, 0, UNCOMMITTED).await {
            let bytes = data.records.as_ref().and_then(|records| records.bytes().cloned());
            let is_intact = log.append(bytes.unwrap_or_default()).is_ok();
            if is_intact && log.end >= data.high_watermark.max(min_end) {
                return log;
            }
        }
        if log.end == offset {
            router.invalidate_leader(partition);
            tokio::time::sleep(BACKOFF).await;
        }
    }
}

impl LogContents {
    fn append(&mut self, bytes: Bytes) -> Result<(), BatchError> {
        for batch in Batches::new(bytes) {
            let batch = batch?;
            batch.verify()?;
            let (header, payload) = (batch.header, batch.decompress(1 << 20)?);
            for record in batch.records(&payload) {
                let record = record?;
                let control_key = record.key.filter(|_| header.is_control());
                let stored = StoredRecord {
                    epoch: header.partition_leader_epoch,
                    producer: (header.producer_id, header.producer_epoch, header.base_sequence),
                    control: control_key.and_then(ControlType::from_key),
                    timestamp: record.timestamp,
                    key: record.key.map(Bytes::copy_from_slice),
                    value: record.value.map(Bytes::copy_from_slice),
                };
                self.records.insert(record.offset, stored);
            }
            self.end = header.next_offset();
        }
        Ok(())
    }
}
