//! Partitions of an internal topic that somebody has to look at.

use std::collections::BTreeSet;
use std::mem;
use std::sync::Mutex;

use barnabas_runtime::Unpoisoned;
use tokio::sync::Notify;

/// The numbers of the partitions, each once, however often it is named.
#[derive(Debug, Default)]
pub(super) struct Due {
    partitions: Mutex<BTreeSet<i32>>,
    has_some: Notify,
}

impl Due {
    pub(super) fn add(&self, partition: i32) {
        self.partitions.lock().unpoisoned().insert(partition);
        self.has_some.notify_one();
    }

    /// Waits until there are some, and takes them.
    pub(super) async fn take(&self) -> BTreeSet<i32> {
        self.has_some.notified().await;
        mem::take(&mut *self.partitions.lock().unpoisoned())
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[test]
    fn only_partitions_that_were_named_are_due_and_each_once() {
        let due = Due::default();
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
