//! A work queue of internal topic partitions.

use std::collections::BTreeSet;
use std::mem;
use std::sync::Mutex;

use barnabas_runtime::Unpoisoned;
use tokio::sync::Notify;

/// A deduplicated set of partitions that need processing.
#[derive(Debug, Default)]
pub(super) struct DuePartitions {
    partitions: Mutex<BTreeSet<i32>>,
    added: Notify,
}

impl DuePartitions {
    pub(super) fn add(&self, partition: i32) {
        self.partitions.lock().unpoisoned().insert(partition);
        self.added.notify_one();
    }

    /// Waits for partitions and drains the set.
    pub(super) async fn take(&self) -> BTreeSet<i32> {
        self.added.notified().await;
        mem::take(&mut *self.partitions.lock().unpoisoned())
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[test]
    fn take_returns_each_added_partition_once() {
        let due = DuePartitions::default();
        assert_eq!(due.take().now_or_never(), None);
        for partition in [7, 3, 7] {
            due.add(partition);
        }
        assert_eq!(due.take().now_or_never(), Some(BTreeSet::from([3, 7])));
        assert_eq!(due.take().now_or_never(), None);
        due.add(3);
        assert_eq!(due.take().now_or_never(), Some(BTreeSet::from([3])));
    }
}
