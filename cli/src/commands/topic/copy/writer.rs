//! Produces copied records, preserving their partition numbers.

use std::collections::BTreeMap;
use std::io;
use std::mem::take;
use std::ops::ControlFlow;
use std::time::Duration;

use barnabas_client::cluster::{Delivery, Producer, Sink};
use barnabas_records::{BatchBuilder, BatchOptions, Codec, Record};
use bytes::Bytes;
use tokio::time::Instant;

use crate::cluster::Cluster;
use crate::error::{Error, Result};
use crate::text::{print_note, records};

/// Maximum encoding overhead per record and per header, in bytes.
const RECORD_OVERHEAD: usize = 36;
const HEADER_OVERHEAD: usize = 10;
const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);

/// Writes to one topic.
pub(super) struct Writer<'a> {
    cluster: &'a Cluster,
    topic: &'a str,
    producer: Producer<'a>,
    /// Maximum batch size. A larger record is sent alone.
    batch_bytes: usize,
    /// Unsent records from the current fetch response, by partition.
    pending: BTreeMap<i32, Queue>,
    taken: u64,
    copied: u64,
    /// Upper bound on the number of records to copy.
    max_records: i64,
    printed_at: Instant,
}

impl<'a> Writer<'a> {
    pub(super) fn new(
        cluster: &'a Cluster,
        topic: &'a str,
        batch_bytes: usize,
        max_records: i64,
    ) -> Self {
        let (pending, printed_at) = (BTreeMap::new(), Instant::now());
        let producer = cluster.producer(topic, Delivery::All);
        Self {
            cluster,
            topic,
            producer,
            batch_bytes,
            pending,
            taken: 0,
            copied: 0,
            max_records,
            printed_at,
        }
    }

    /// Returns the number of acknowledged records.
    pub(super) fn copied(&self) -> u64 {
        self.copied
    }
}

impl Sink for Writer<'_> {
    type Error = Error;

    fn on_record(
        &mut self,
        _: &str,
        partition: i32,
        codec: Codec,
        record: &Record<'_>,
    ) -> io::Result<ControlFlow<()>> {
        self.pending.entry(partition).or_default().add(codec, record, self.batch_bytes);
        self.taken += 1;
        Ok(ControlFlow::Continue(()))
    }

    async fn flush(&mut self) -> Result<()> {
        let pending = take(&mut self.pending);
        if pending.is_empty() {
            return Ok(());
        }
        let batches = pending.into_iter().map(|(partition, queue)| (partition, queue.batches()));
        let produced = self.producer.send(batches.collect()).await;
        if let Some(failure) = produced.into_values().find_map(|it| it.failure) {
            // Make the error non-retriable, so that the fetcher does not deliver records again.
            return Err(Error::Failed(Error::from(failure.error).to_string()));
        }
        self.copied = self.taken;
        if self.printed_at.elapsed() >= PROGRESS_INTERVAL {
            print_note(&format!("{} of at most {} copied", self.copied, records(self.max_records)));
            self.printed_at = Instant::now();
        }
        // Refreshes the leader cache. After a failure, the cached leaders remain in use.
        let _ = self.cluster.metadata(Some(&[self.topic.to_owned()])).await;
        Ok(())
    }
}

/// Pending batches of one partition. Records keep their original compression codec.
#[derive(Debug, Default)]
struct Queue {
    full: Vec<Bytes>,
    open: Option<(Codec, BatchBuilder)>,
}

impl Queue {
    fn add(&mut self, codec: Codec, record: &Record<'_>, batch_bytes: usize) {
        let headers: Vec<(&[u8], Option<&[u8]>)> =
            record.headers().map(|header| (header.key, header.value)).collect();
        let length = |bytes: Option<&[u8]>| bytes.map_or(0, <[u8]>::len);
        let header_sizes = headers.iter().map(|(key, value)| key.len() + length(*value));
        let size = RECORD_OVERHEAD
            + length(record.key)
            + length(record.value)
            + header_sizes.map(|size| size + HEADER_OVERHEAD).sum::<usize>();
        let fits = |(open, batch): &(Codec, BatchBuilder)| {
            *open == codec && batch.uncompressed_size() + size <= batch_bytes
        };
        if !self.open.as_ref().is_some_and(fits) {
            self.close();
        }
        let options = BatchOptions { codec, ..BatchOptions::default() };
        let (_, batch) = self.open.get_or_insert_with(|| (codec, BatchBuilder::new(options)));
        batch.append_with_headers(record.timestamp, record.key, record.value, &headers);
    }

    fn close(&mut self) {
        self.full.extend(self.open.take().map(|(_, batch)| batch.build().to_bytes()));
    }

    fn batches(mut self) -> Vec<Bytes> {
        self.close();
        self.full
    }
}

#[cfg(test)]
mod tests {
    use barnabas_records::Batches;

    use super::*;
    use crate::cluster::BATCH_BYTES;

    /// Queues `records` and returns each batch's codec and `timestamp=value` pairs.
    fn queued(records: &[(Codec, i64, &str)], batch_bytes: usize) -> Vec<(Codec, String)> {
        let mut queue = Queue::default();
        for (codec, timestamp, value) in records {
            let mut batch = BatchBuilder::new(BatchOptions::default());
            batch.append(*timestamp, None, Some(value.as_bytes()));
            let batch = Batches::new(batch.build().to_bytes()).next().unwrap().unwrap();
            let payload = batch.payload();
            let record = batch.records(&payload).next().unwrap().unwrap();
            queue.add(*codec, &record, batch_bytes);
        }
        let shown = |bytes: Bytes| {
            let batch = Batches::new(bytes).next().unwrap().unwrap();
            let payload = batch.decompress(1 << 20).unwrap();
            let records = batch.records(&payload).map(|record| {
                let record = record.unwrap();
                let value = String::from_utf8_lossy(record.value.unwrap()).into_owned();
                format!("{}={value} ", record.timestamp)
            });
            (batch.header.codec().unwrap(), records.collect())
        };
        queue.batches().into_iter().map(shown).collect()
    }

    #[test]
    fn preserves_order_and_compression() {
        let (none, zstd) = (Codec::None, Codec::Zstd);
        let records = [(zstd, 5, "a"), (zstd, 3, "b"), (none, 4, "c"), (zstd, 9, "d")];
        let expected = [(zstd, "5=a 3=b "), (none, "4=c "), (zstd, "9=d ")];
        assert_eq!(
            queued(&records, BATCH_BYTES),
            expected.map(|(codec, all)| (codec, all.to_owned()))
        );
    }

    #[test]
    fn respects_batch_size_limit() {
        let records = ["a", "b", "c"].map(|value| (Codec::None, 1, value));
        assert_eq!(queued(&records, 110).len(), 2);
        // Oversized records are sent alone, not dropped.
        assert_eq!(queued(&records, 1).len(), 3);
    }
}
