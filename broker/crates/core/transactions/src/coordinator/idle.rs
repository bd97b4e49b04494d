//! Deletes idle transactional ids before they expire.

use std::sync::Arc;

use super::Coordinator;
use crate::record::Record;

/// The reason why a transactional id was not deleted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeptId {
    /// The id does not exist.
    Unknown,
    /// A transaction is open, or its markers are pending.
    Unfinished,
    /// The id was used too recently.
    Recent,
}

impl Coordinator {
    /// Checks that an id has been idle for at least `idle_ms`.
    ///
    /// # Errors
    ///
    /// Returns the reason why [`Self::delete_idle`] would keep the id.
    pub fn check_idle(&self, id: &str, idle_ms: i64, now_ms: i64) -> Result<(), KeptId> {
        let transaction = self.transaction(id).ok_or(KeptId::Unknown)?;
        let since_ms = transaction.idle_since_ms().ok_or(KeptId::Unfinished)?;
        let wall_ms = now_ms.saturating_add(self.wall_ahead_ms);
        if age_ms(since_ms, wall_ms) < idle_ms { Err(KeptId::Recent) } else { Ok(()) }
    }

    /// Deletes an id that has been idle for at least `idle_ms`.
    ///
    /// # Errors
    ///
    /// Returns the reason why the id is kept.
    pub fn delete_idle(
        &mut self,
        id: &str,
        idle_ms: i64,
        now_ms: i64,
        records: &mut Vec<Record>,
    ) -> Result<(), KeptId> {
        self.check_idle(id, idle_ms, now_ms).map(|()| self.remove(id.into(), records))
    }

    /// The ids with a prefix that have been idle for at least `idle_ms`, each with its idle time.
    pub fn idle_ids(
        &self,
        prefix: &str,
        idle_ms: i64,
        wall_ms: i64,
    ) -> impl Iterator<Item = (i64, &Arc<str>)> {
        self.prefixed(prefix).filter_map(move |(id, stored)| {
            let age_ms = age_ms(stored.transaction().idle_since_ms()?, wall_ms);
            (age_ms >= idle_ms).then_some((age_ms, id))
        })
    }

    /// `transaction.max.timeout.ms`.
    #[must_use]
    pub fn max_timeout_ms(&self) -> i64 {
        self.config.max_timeout_ms.into()
    }
}

/// An earlier coordinator's clock may have been ahead.
fn age_ms(since_ms: i64, wall_ms: i64) -> i64 {
    wall_ms.saturating_sub(since_ms).max(0)
}
