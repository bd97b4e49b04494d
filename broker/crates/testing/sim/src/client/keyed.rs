//! A plain producer of keys and tombstones.

use std::sync::Arc;

use barnabas_records::{BatchBuilder, BatchOptions};
use barnabas_wire::ErrorCode;
use tokio::sync::watch;

use super::producer::produce_once;
use super::{NoResponse, Router};
use crate::history::{History, KeyedWrite, Partition, Value};

/// Writes to a compacted topic with `acks=all`, and never sends a batch twice.
#[derive(Debug)]
pub struct KeyedProducer {
    /// The client's connections.
    pub router: Router,
    /// Where the writes are recorded.
    pub history: Arc<History>,
    /// Makes its keys and values unique.
    pub number: u32,
    /// The partition to produce to.
    pub partition: Partition,
    /// Mean pause between two batches, in milliseconds.
    pub pause_ms: u64,
    /// Becomes true when the client has to stop.
    pub stop: watch::Receiver<bool>,
}

impl KeyedProducer {
    /// Runs until stopped.
    pub async fn run(mut self) {
        let mut values = (0..).map(|number| Value { producer: self.number, number });
        while !*self.stop.borrow() {
            let pause = self.router.random().millis(0..self.pause_ms * 2 + 1);
            tokio::time::sleep(pause).await;
            if self.router.leader(&self.partition).await.is_err() {
                continue;
            }
            let count = 1 + self.router.random().index(4);
            let values: Vec<Value> = values.by_ref().take(count).collect();
            let mut batch = BatchBuilder::new(BatchOptions::default());
            for value in &values {
                append_keyed(&mut batch, *value);
            }
            let write = match produce_once(&mut self.router, &self.partition, batch).await {
                Ok(ErrorCode::NONE) => KeyedWrite::Acknowledged,
                Ok(_) => KeyedWrite::Failed,
                Err(NoResponse) => KeyedWrite::NoResponse,
            };
            self.history.wrote_keys(&self.partition, &values, write);
        }
    }
}

/// Appends the value with its key, or the corresponding tombstone.
pub fn append_keyed(batch: &mut BatchBuilder, value: Value) {
    let text = (!value.is_tombstone()).then(|| value.to_string());
    let key = value.key();
    batch.append(value.timestamp_ms(), Some(key.as_bytes()), text.as_deref().map(str::as_bytes));
}
