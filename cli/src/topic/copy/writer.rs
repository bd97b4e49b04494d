//! Writes records to the partitions of the same numbers as those that they come from.

use std::collections::BTreeMap;
use std::io;
use std::mem::take;
use std::ops::ControlFlow;
use std::time::Duration;

use barnabas_client::cluster::Sink;
use barnabas_records::{BatchBuilder, BatchOptions, Codec, Record};
use bytes::Bytes;
use futures::future::try_join_all;
use tokio::time::Instant;

use crate::cluster::Cluster;
use crate::error::{Error, Result};
use crate::produce::ALL_IN_SYNC;
use crate::text::{records, remark};

/// Most bytes that a record and a header need beside their keys and values.
const RECORD_OVERHEAD: usize = 36;
const HEADER_OVERHEAD: usize = 10;
/// How often the progress is printed.
const PROGRESS_EVERY: Duration = Duration::from_secs(5);

/// Writes to one topic.
pub(super) struct Writer<'a> {
    cluster: &'a Cluster,
    topic: &'a str,
    /// Records go out together up to so many bytes. A larger one goes alone.
    batch_bytes: usize,
    /// Records that are not sent yet, by partition: those of one answer of a broker.
    waiting: BTreeMap<i32, Queue>,
    taken: u64,
    copied: u64,
    /// How many there are at most.
    most: i64,
    printed_at: Instant,
}

impl<'a> Writer<'a> {
    pub(super) fn new(cluster: &'a Cluster, topic: &'a str, batch_bytes: usize, most: i64) -> Self {
        let (waiting, printed_at) = (BTreeMap::new(), Instant::now());
        Self { cluster, topic, batch_bytes, waiting, taken: 0, copied: 0, most, printed_at }
    }

    /// How many records the topic surely has.
    pub(super) fn copied(&self) -> u64 {
        self.copied
    }

    /// One batch after the other: the order stays.
    async fn send(&self, partition: i32, queue: Queue) -> Result<()> {
        for batch in queue.batches() {
            self.cluster.produce(self.topic, partition, batch, ALL_IN_SYNC).await?;
        }
        Ok(())
    }
}

impl Sink for Writer<'_> {
    type Error = Error;

    fn take(
        &mut self,
        _: &str,
        partition: i32,
        codec: Codec,
        record: &Record<'_>,
    ) -> io::Result<ControlFlow<()>> {
        self.waiting.entry(partition).or_default().add(codec, record, self.batch_bytes);
        self.taken += 1;
        Ok(ControlFlow::Continue(()))
    }

    async fn flush(&mut self) -> Result<()> {
        let waiting = take(&mut self.waiting);
        if waiting.is_empty() {
            return Ok(());
        }
        let sent = waiting.into_iter().map(|(partition, queue)| self.send(partition, queue));
        // Nothing may be read again because of it.
        try_join_all(sent).await.map_err(|error| Error::Failed(error.to_string()))?;
        self.copied = self.taken;
        if self.printed_at.elapsed() >= PROGRESS_EVERY {
            remark(&format!("{} of at most {} copied", self.copied, records(self.most)));
            self.printed_at = Instant::now();
        }
        // Refreshes the leader cache. After a failure, the cached leaders remain in use.
        let _ = self.cluster.metadata(Some(&[self.topic.to_owned()])).await;
        Ok(())
    }
}

/// Records of a partition, in batches. Each is compressed as it was.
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
        let of_headers = headers.iter().map(|(key, value)| key.len() + length(*value));
        let size = RECORD_OVERHEAD
            + length(record.key)
            + length(record.value)
            + of_headers.map(|size| size + HEADER_OVERHEAD).sum::<usize>();
        let has_room = |(open, batch): &(Codec, BatchBuilder)| {
            *open == codec && batch.uncompressed_size() + size <= batch_bytes
        };
        if !self.open.as_ref().is_some_and(has_room) {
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
    use crate::produce::BATCH_BYTES;

    /// What is in each batch: its codec, and the values with their timestamps.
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
    fn records_stay_in_order_and_as_compressed_as_they_were() {
        let (none, zstd) = (Codec::None, Codec::Zstd);
        let records = [(zstd, 5, "a"), (zstd, 3, "b"), (none, 4, "c"), (zstd, 9, "d")];
        let expected = [(zstd, "5=a 3=b "), (none, "4=c "), (zstd, "9=d ")];
        assert_eq!(
            queued(&records, BATCH_BYTES),
            expected.map(|(codec, all)| (codec, all.to_owned()))
        );
    }

    #[test]
    fn a_batch_is_as_small_as_the_topic_wants_it() {
        let records = ["a", "b", "c"].map(|value| (Codec::None, 1, value));
        assert_eq!(queued(&records, 110).len(), 2);
        // None is left out because it is too large.
        assert_eq!(queued(&records, 1).len(), 3);
    }
}
