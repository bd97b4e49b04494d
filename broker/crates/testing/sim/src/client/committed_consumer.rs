//! Consumers of committed records (`isolation.level=read_committed`).

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use barnabas_records::{BatchError, Batches, ControlType};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::fetch::PartitionData;
use tokio::sync::watch;
use tokio::time::Instant;

use super::Router;
use super::consumer::fetch_partition;
use crate::history::{History, Partition, Read, Value};

const BACKOFF: Duration = Duration::from_millis(100);
const WAIT_MS: i32 = 500;
/// `IsolationLevel.READ_COMMITTED`.
const COMMITTED: i8 = 1;

/// A `read_committed` consumer of one partition.
#[derive(Debug)]
pub struct CommittedConsumer {
    /// The client's connections.
    pub router: Router,
    /// The history that records the results.
    pub history: Arc<History>,
    /// The partition to consume.
    pub partition: Partition,
    /// Becomes true when the client has to stop.
    pub stop: watch::Receiver<bool>,
}

impl CommittedConsumer {
    /// Runs until stopped.
    pub async fn run(mut self) {
        let mut offset = self.history.origin(&self.partition);
        while !*self.stop.borrow() {
            match fetch(&mut self.router, &self.partition, offset, WAIT_MS).await {
                Ok(fetched) => {
                    self.history.read_committed(&self.partition, &fetched.reads, fetched.next);
                    offset = fetched.next;
                }
                Err(_) => {
                    self.router.invalidate_leader(&self.partition);
                    tokio::time::sleep(BACKOFF).await;
                }
            }
        }
    }
}

/// Reads the committed records in `range` and all later ones, once no transaction is open.
/// Returns `None` on timeout.
pub async fn read_committed(
    router: &mut Router,
    partition: &Partition,
    range: Range<i64>,
    max_wait: Duration,
) -> Option<Vec<Read>> {
    let deadline = Instant::now() + max_wait;
    let (mut all, mut offset) = (Vec::new(), range.start);
    while Instant::now() < deadline {
        let Ok(fetched) = fetch(router, partition, offset, 0).await else {
            router.invalidate_leader(partition);
            tokio::time::sleep(BACKOFF).await;
            continue;
        };
        all.extend(fetched.reads);
        let is_idle = fetched.next == offset;
        offset = fetched.next;
        if fetched.stable_up_to_end.is_some_and(|stable| offset >= stable.max(range.end)) {
            return Some(all);
        }
        if is_idle {
            tokio::time::sleep(BACKOFF).await;
        }
    }
    None
}

#[derive(Debug)]
struct Fetched {
    reads: Vec<Read>,
    /// The next fetch offset.
    next: i64,
    /// The high watermark, if no transaction is open below it.
    stable_up_to_end: Option<i64>,
}

async fn fetch(
    router: &mut Router,
    partition: &Partition,
    offset: i64,
    max_wait_ms: i32,
) -> Result<Fetched, ErrorCode> {
    let data = fetch_partition(router, partition, offset, max_wait_ms, COMMITTED).await?;
    committed(&data, offset).map_err(|_| ErrorCode::CORRUPT_MESSAGE)
}

/// Returns the records at or above `offset`, filtered by the response's aborted transactions.
fn committed(data: &PartitionData, offset: i64) -> Result<Fetched, BatchError> {
    let is_stable = data.last_stable_offset >= data.high_watermark;
    let stable_up_to_end = is_stable.then_some(data.high_watermark);
    let mut fetched = Fetched { reads: Vec::new(), next: offset, stable_up_to_end };
    let mut aborted = data.aborted_transactions.clone().unwrap_or_default();
    aborted.sort_by_key(|transaction| Reverse(transaction.first_offset));
    let mut aborting = BTreeSet::new();
    let bytes = data.records.as_ref().and_then(|records| records.bytes().cloned());
    for batch in Batches::new(bytes.unwrap_or_default()) {
        let batch = batch?;
        let (producer, end) = (batch.header.producer_id, batch.header.next_offset());
        while let Some(started) = aborted.pop_if(|transaction| transaction.first_offset < end) {
            aborting.insert(started.producer_id);
        }
        fetched.next = end;
        let payload = batch.decompress(1 << 20)?;
        for record in batch.records(&payload) {
            let record = record?;
            if batch.header.is_control() {
                if record.key.and_then(ControlType::from_key) == Some(ControlType::Abort) {
                    aborting.remove(&producer);
                }
            } else if record.offset >= offset && !aborting.contains(&producer) {
                let value = record.value.and_then(Value::parse);
                let epoch = batch.header.partition_leader_epoch;
                fetched.reads.push(Read { offset: record.offset, epoch, value });
            }
        }
    }
    Ok(fetched)
}
