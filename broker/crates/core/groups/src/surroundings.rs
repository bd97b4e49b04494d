//! What a group in which the coordinator assigns needs beside itself.

use crate::cluster::Cluster;
use crate::config::Config;

#[derive(Clone, Copy)]
pub(crate) struct Surroundings<'a> {
    pub(crate) config: &'a Config,
    pub(crate) cluster: &'a dyn Cluster,
    pub(crate) now_ms: i64,
}

impl Surroundings<'_> {
    /// The time that records carry.
    pub(crate) fn wall_ms(self) -> i64 {
        self.now_ms + self.config.wall_ahead_ms
    }

    /// Whether `interval_ms` have passed since the last target assignment, so that members which
    /// come one after the other share the next. A clock that was set back does not count.
    pub(crate) fn may_assign(self, last_ms: i64, interval_ms: i32) -> bool {
        let elapsed_ms = self.wall_ms().saturating_sub(last_ms);
        last_ms == 0 || !(0..i64::from(interval_ms)).contains(&elapsed_ms)
    }
}
