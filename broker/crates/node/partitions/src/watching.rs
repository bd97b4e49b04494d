//! Registers and notifies the fetch sessions that watch an idle partition.

use std::sync::{Arc, MutexGuard};

use barnabas_replication::{BrokerEpoch, NodeId, Partition, SessionPosition};
use barnabas_runtime::Unpoisoned;

use crate::watch::{Watch, Watcher};
use crate::{ReadResult, Replica};

impl Replica {
    /// Watches the partition if it is idle at `offset` and unchanged since `read`. Returns whether
    /// the watch was registered.
    pub fn watch(
        &self,
        watch: &Arc<Watch>,
        position: SessionPosition,
        follower: Option<(NodeId, BrokerEpoch)>,
        offset: i64,
        read: &ReadResult,
    ) -> bool {
        let mut core = self.core();
        if !self.is_unchanged_since(&core, read)
            || !core.is_idle_for(follower, offset)
            || self.is_offline()
            || self.is_retired()
        {
            return false;
        }
        let mut watchers = self.watchers.lock().unpoisoned();
        // Keep one watcher per live session, so that closed sessions do not leak.
        watchers.retain(|watcher| {
            watcher.report_fetches(&mut core);
            watcher.is_for_other_session(watch)
        });
        watchers.reserve_exact(1);
        watchers.push(Watcher::new(watch, position, follower));
        true
    }

    /// Locks the replication state and notifies watchers, for a change that idle readers must see.
    pub(super) fn lock_and_notify(&self) -> MutexGuard<'_, Partition> {
        let mut core = self.core();
        self.end_watches(&mut core);
        core
    }

    /// Makes the partition active in all sessions. They read it when `core` is unlocked.
    pub(super) fn end_watches(&self, core: &mut Partition) {
        let watchers = std::mem::take(&mut *self.watchers.lock().unpoisoned());
        for watcher in watchers {
            watcher.report_fetches(core);
            watcher.report_change();
        }
    }
}

#[cfg(test)]
mod tests {
    use barnabas_storage::SimDisk;

    use super::*;
    use crate::fixture::{self, DIR_ID, KEY};

    #[tokio::test]
    async fn removed_replica_is_not_watched() {
        let partitions = fixture::start(&SimDisk::new(1), Vec::new());
        partitions.set_started();
        fixture::apply(&partitions, DIR_ID, &[1]).await;
        let replica = partitions.get(&KEY).unwrap();
        let read = replica.redirected(NodeId(1));
        let watch = Arc::new(Watch::default());
        let try_watch = || replica.watch(&watch, SessionPosition(0), None, 0, &read);
        assert!(try_watch());
        replica.set_retired();
        assert!(!try_watch());
    }
}
