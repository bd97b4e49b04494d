//! Sends records, and notes how long each waits for its acknowledgement.

use std::cell::RefCell;
use std::time::Duration;

use barnabas_records::{BatchBuilder, BatchOptions};
use barnabas_runtime::machine;
use bytes::Bytes;
use futures::future::try_join_all;
use jiff::Timestamp;
use tokio::time::{Instant, sleep_until};

use super::schedule::Schedule;
use super::tally::Tally;
use crate::cluster::{Cluster, Metadata};
use crate::error::Result;

/// Bytes that go out together, if so many are due.
const BATCH_BYTES: usize = 64 << 10;
const BATCH_RECORDS: usize = 1000;
/// Batches that may be on their way at the same time.
const LANES: usize = 16;
/// A record begins with the mark of its benchmark, and the time when it was due.
pub(super) const HEAD: usize = 16;

/// Load on a topic.
pub(super) struct Writer<'a> {
    pub cluster: &'a Cluster,
    pub metadata: &'a Metadata,
    pub topic: &'a str,
    pub acks: i16,
    pub begun: Instant,
    pub schedule: RefCell<Schedule>,
    pub tally: RefCell<Tally>,
    /// What each record has; the time in it changes.
    pub value: Vec<u8>,
}

/// The content of records: no compression makes it smaller.
pub(super) fn value(size: usize) -> Vec<u8> {
    (0..size).map(|_| machine::random()).collect()
}

/// µs since a moment.
pub(super) fn since(begun: Instant) -> u64 {
    u64::try_from(begun.elapsed().as_micros()).unwrap_or(u64::MAX)
}

/// When a record was due, if it belongs to the benchmark of `value`.
pub(super) fn due_us(record: &[u8], value: &[u8]) -> Option<u64> {
    let (mark, rest) = record.split_first_chunk::<{ HEAD / 2 }>()?;
    let time = rest.first_chunk()?;
    value.starts_with(mark).then(|| u64::from_be_bytes(*time))
}

impl Writer<'_> {
    /// Sends all that the schedule has.
    pub(super) async fn run(&self) -> Result<()> {
        let partitions = self.metadata.topic(self.topic)?.partitions.iter();
        let partitions: Vec<i32> = partitions.map(|it| it.partition_index).collect();
        let lanes = partitions.len().min(LANES);
        let lane = |first| self.lane(partitions.iter().copied().skip(first).step_by(lanes).cycle());
        try_join_all((0..lanes).map(lane)).await.map(|_| ())
    }

    /// Sends one batch after another, to each of its partitions in turn.
    async fn lane(&self, partitions: impl Iterator<Item = i32>) -> Result<()> {
        let most = (BATCH_BYTES / self.value.len()).clamp(1, BATCH_RECORDS);
        for partition in partitions {
            let now_us = since(self.begun);
            let first_us = self.schedule.borrow_mut().take(now_us, u64::MAX);
            let Some(first_us) = first_us else { return Ok(()) };
            // Only who is busy is late: a timer that wakes late says nothing about the brokers.
            let is_early = first_us > now_us;
            if is_early {
                sleep_until(self.begun + Duration::from_micros(first_us)).await;
            }
            let now_us = since(self.begun);
            let start = |due_us: u64| if is_early { now_us } else { due_us };
            let mut starts = vec![start(first_us)];
            while starts.len() < most
                && let Some(due_us) = self.schedule.borrow_mut().take(now_us, now_us)
            {
                starts.push(start(due_us));
            }
            let batch = self.batch(&starts);
            self.cluster.produce(self.topic, partition, batch, self.acks).await?;
            let now_us = since(self.begun);
            let mut tally = self.tally.borrow_mut();
            for start_us in starts {
                tally.add(self.value.len(), Some(now_us.saturating_sub(start_us)));
            }
        }
        Ok(())
    }

    fn batch(&self, starts: &[u64]) -> Bytes {
        let now_ms = Timestamp::now().as_millisecond();
        let mut value = self.value.clone();
        let mut batch = BatchBuilder::new(BatchOptions::default());
        for start_us in starts {
            value[HEAD / 2..HEAD].copy_from_slice(&start_us.to_be_bytes());
            batch.append(now_ms, None, Some(&value));
        }
        batch.build().to_bytes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_of_others_have_no_time() {
        let value = value(HEAD);
        let mut record = value.clone();
        record[HEAD / 2..].copy_from_slice(&7_u64.to_be_bytes());
        assert_eq!(due_us(&record, &value), Some(7));
        record[0] ^= 1;
        assert_eq!(due_us(&record, &value), None);
        assert_eq!(due_us(b"short", &value), None);
    }
}
