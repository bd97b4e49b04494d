//! The export queue for client metrics.

use std::collections::VecDeque;
use std::sync::Mutex;

use barnabas_runtime::Unpoisoned;
use tokio::sync::Notify;

/// Queue capacity. An empty queue accepts a push of any size.
pub(super) const WAITING_BYTES_MAX: usize = 16 << 20;
/// Target size of one export request.
const BATCH_BYTES: usize = 1 << 20;

/// A FIFO queue of client pushes.
#[derive(Debug, Default)]
pub(super) struct Queue {
    waiting: Mutex<Waiting>,
    arrived: Notify,
}

#[derive(Debug, Default)]
struct Waiting {
    pushes: VecDeque<Vec<u8>>,
    bytes: usize,
}

impl Queue {
    /// Adds a non-empty push. Returns `false` if the queue is full.
    pub(super) fn add(&self, push: Vec<u8>) -> bool {
        let mut waiting = self.waiting.lock().unpoisoned();
        let bytes = waiting.bytes + push.len();
        if bytes > WAITING_BYTES_MAX && !waiting.pushes.is_empty() {
            return false;
        }
        waiting.bytes = bytes;
        waiting.pushes.push_back(push);
        drop(waiting);
        self.arrived.notify_one();
        true
    }

    /// Waits for pushes and returns the next batch.
    pub(super) async fn next(&self) -> Vec<Vec<u8>> {
        loop {
            let batch = self.take();
            if !batch.is_empty() {
                return batch;
            }
            self.arrived.notified().await;
        }
    }

    fn take(&self) -> Vec<Vec<u8>> {
        let mut waiting = self.waiting.lock().unpoisoned();
        let (mut batch, mut bytes) = (Vec::new(), 0);
        while bytes < BATCH_BYTES
            && let Some(push) = waiting.pushes.pop_front()
        {
            bytes += push.len();
            batch.push(push);
        }
        waiting.bytes -= bytes;
        batch
    }
}
