//! The config, cluster metadata and time passed to consumer, share and streams groups.

use crate::cluster::Cluster;
use crate::config::Config;

#[derive(Clone, Copy)]
pub(crate) struct GroupContext<'a> {
    pub(crate) config: &'a Config,
    pub(crate) cluster: &'a dyn Cluster,
    pub(crate) now_ms: i64,
}

impl GroupContext<'_> {
    /// The wall-clock time, for timestamps in records.
    pub(crate) fn wall_ms(self) -> i64 {
        self.now_ms + self.config.wall_ahead_ms
    }

    /// Whether `interval_ms` has elapsed since the last target assignment; the interval batches
    /// joins. Also true if the clock was set back.
    pub(crate) fn may_assign(self, last_ms: i64, interval_ms: i32) -> bool {
        let elapsed_ms = self.wall_ms().saturating_sub(last_ms);
        last_ms == 0 || !(0..i64::from(interval_ms)).contains(&elapsed_ms)
    }
}
