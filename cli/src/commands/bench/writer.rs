//! Produces records and measures acknowledgement latency.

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

/// Maximum batch size.
const BATCH_BYTES: usize = 64 << 10;
const BATCH_RECORDS: usize = 1000;
/// Maximum number of in-flight batches.
const MAX_IN_FLIGHT: usize = 16;
/// Length of the value prefix: the run ID followed by the record's due time.
pub(super) const PREFIX_LEN: usize = 16;

/// The benchmark producer.
pub(super) struct Writer<'a> {
    pub cluster: &'a Cluster,
    pub metadata: &'a Metadata,
    pub topic: &'a str,
    pub acks: i16,
    pub started: Instant,
    pub schedule: RefCell<Schedule>,
    pub tally: RefCell<Tally>,
    /// Template for record values. The due time is overwritten in each record.
    pub value: Vec<u8>,
}

/// Generates an incompressible record value.
pub(super) fn value(size: usize) -> Vec<u8> {
    (0..size).map(|_| machine::random()).collect()
}

/// Returns the elapsed time in µs.
pub(super) fn elapsed_us(started: Instant) -> u64 {
    u64::try_from(started.elapsed().as_micros()).unwrap_or(u64::MAX)
}

/// Returns the due time of `record` if it has the same run ID as `value`.
pub(super) fn due_us(record: &[u8], value: &[u8]) -> Option<u64> {
    let (run_id, rest) = record.split_first_chunk::<{ PREFIX_LEN / 2 }>()?;
    let time = rest.first_chunk()?;
    value.starts_with(run_id).then(|| u64::from_be_bytes(*time))
}

impl Writer<'_> {
    /// Produces until the schedule is exhausted.
    pub(super) async fn run(&self) -> Result<()> {
        let partitions = self.metadata.topic(self.topic)?.partitions.iter();
        let partitions: Vec<i32> = partitions.map(|it| it.partition_index).collect();
        let lanes = partitions.len().min(MAX_IN_FLIGHT);
        let lane = |first| self.lane(partitions.iter().copied().skip(first).step_by(lanes).cycle());
        try_join_all((0..lanes).map(lane)).await.map(|_| ())
    }

    /// Sends one batch at a time, round-robin over `partitions`.
    async fn lane(&self, partitions: impl Iterator<Item = i32>) -> Result<()> {
        let max_records = (BATCH_BYTES / self.value.len()).clamp(1, BATCH_RECORDS);
        for partition in partitions {
            let now_us = elapsed_us(self.started);
            let first_us = self.schedule.borrow_mut().take(now_us, u64::MAX);
            let Some(first_us) = first_us else { return Ok(()) };
            // After a sleep, measure from the wake-up: timer delay is not broker latency.
            let is_early = first_us > now_us;
            if is_early {
                sleep_until(self.started + Duration::from_micros(first_us)).await;
            }
            let now_us = elapsed_us(self.started);
            let start = |due_us: u64| if is_early { now_us } else { due_us };
            let mut starts = vec![start(first_us)];
            while starts.len() < max_records
                && let Some(due_us) = self.schedule.borrow_mut().take(now_us, now_us)
            {
                starts.push(start(due_us));
            }
            let batch = self.batch(&starts);
            self.cluster.produce(self.topic, partition, batch, self.acks).await?;
            let now_us = elapsed_us(self.started);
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
            value[PREFIX_LEN / 2..PREFIX_LEN].copy_from_slice(&start_us.to_be_bytes());
            batch.append(now_ms, None, Some(&value));
        }
        batch.build().to_bytes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ignores_records_of_other_runs() {
        let value = value(PREFIX_LEN);
        let mut record = value.clone();
        record[PREFIX_LEN / 2..].copy_from_slice(&7_u64.to_be_bytes());
        assert_eq!(due_us(&record, &value), Some(7));
        record[0] ^= 1;
        assert_eq!(due_us(&record, &value), None);
        assert_eq!(due_us(b"short", &value), None);
    }
}
