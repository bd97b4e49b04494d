//! The sessions for which a partition is idle: they are told of its next change.

use std::sync::{Arc, MutexGuard};

use barnabas_replication::{BrokerEpoch, LinePlace, NodeId, Partition};
use barnabas_runtime::Unpoisoned;

use crate::watch::{Watch, Watcher};
use crate::{Read, Replica};

impl Replica {
    /// Has the next change reported, if the partition is idle for a reader at `offset` and still
    /// as it was `read`. Returns whether it is.
    pub fn watch(
        &self,
        (watch, place): (&Arc<Watch>, LinePlace),
        follower: Option<(NodeId, BrokerEpoch)>,
        offset: i64,
        read: &Read,
    ) -> bool {
        let mut core = self.core();
        if !self.is_as_read(&core, read) || !core.is_idle_for(follower, offset) || self.is_offline()
        {
            return false;
        }
        let mut watchers = self.watchers.lock().unpoisoned();
        // One for each session that exists, so that sessions which come and go leave nothing.
        watchers.retain(|known| {
            known.report_fetches(&mut core);
            known.is_of_another(watch)
        });
        watchers.reserve_exact(1);
        watchers.push(Watcher::new(watch, place, follower));
        true
    }

    /// The replication state, for a change that readers at the log's end have to see.
    pub(super) fn core_to_change(&self) -> MutexGuard<'_, Partition> {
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
