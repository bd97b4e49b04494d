//! The records of a topic partition that a share group consumes, as their leader keeps them
//! (`SharePartition`).

mod acknowledge;
mod acquire;
mod persist;
#[cfg(test)]
mod properties;
mod runs;
#[cfg(test)]
mod tests;

pub use acknowledge::{AckError, AckType, Acknowledgement, acknowledgements};
pub use acquire::{AcquireMode, Acquired, Asked, ReadBatch};
pub use persist::{Write, WriteNumber};

use std::sync::Arc;

use barnabas_bugs::{Bug, is_seeded};

use self::persist::Unwritten;
use self::runs::{Delivery, Fate, Lock, Run, Runs};
use crate::batch::StateBatch;
use crate::coordinator::Progress;

/// What a group may have for itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// `share.record.lock.duration.ms`.
    pub lock_ms: i32,
    /// `share.delivery.count.limit`.
    pub delivery_count: i16,
    /// `share.partition.max.record.locks`.
    pub locks: i32,
    /// `share.renew.acknowledge.enable`.
    pub renews: bool,
}

impl Default for Limits {
    fn default() -> Self {
        Self { lock_ms: 30_000, delivery_count: 5, locks: 2_000, renews: true }
    }
}

/// The coordinator's state makes no sense.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the state of the share partition is damaged at offset {0}")]
pub struct DamagedState(pub i64);

/// The share partition of a leader.
///
/// Records below `start` are done, those from `end` on were never looked at. In between, each has a
/// place in a run.
#[derive(Debug)]
pub struct SharePartition {
    state_epoch: i32,
    start: i64,
    end: i64,
    runs: Runs,
    unwritten: Unwritten,
}

impl SharePartition {
    /// Goes on from what the coordinator knows. Its start must be an offset.
    ///
    /// # Errors
    /// If that is no state of a share partition.
    pub fn new(progress: &Progress) -> Result<Self, DamagedState> {
        let start = progress.start_offset.max(0);
        let mut partition = Self {
            state_epoch: progress.state_epoch,
            start,
            end: start,
            runs: Runs::default(),
            unwritten: Unwritten::default(),
        };
        for batch in &progress.batches {
            let StateBatch { first_offset, last_offset, .. } = *batch;
            let fate = Fate::from_id(batch.delivery_state);
            let fate = fate.ok_or(DamagedState(first_offset))?;
            if first_offset < partition.end || last_offset < first_offset || last_offset == i64::MAX
            {
                return Err(DamagedState(first_offset));
            }
            // Members had the records in between, and nobody has reported what became of them.
            let held =
                if is_seeded(Bug::SkipHeldRecords) { Fate::Archived } else { Fate::Available };
            partition.extend(first_offset - 1, 0, held);
            let count = if is_seeded(Bug::ForgetDeliveryCounts) { 0 } else { batch.delivery_count };
            partition.extend(last_offset, count, fate);
        }
        partition.advance();
        Ok(partition)
    }

    /// Counts how often the state was initialized.
    #[must_use]
    pub fn state_epoch(&self) -> i32 {
        self.state_epoch
    }

    /// Records below are done.
    #[must_use]
    pub fn start_offset(&self) -> i64 {
        self.start
    }

    /// Where to read next: the first record that can be acquired.
    #[must_use]
    pub fn next_fetch_offset(&self) -> i64 {
        self.runs.next_available(self.start, self.end).map_or(self.end, |(first, _, _)| first)
    }

    /// Whether there is room for more records, or some that were given back.
    #[must_use]
    pub fn can_acquire(&self, limits: &Limits) -> bool {
        self.has_returned() || self.room(limits) > 0
    }

    /// Whether there are records that were given back.
    #[must_use]
    pub fn has_returned(&self) -> bool {
        self.next_fetch_offset() < self.end
    }

    /// When the next lock ends.
    #[must_use]
    pub fn next_deadline(&self) -> Option<i64> {
        self.runs.next_unlock().map(|(until_ms, _)| until_ms)
    }

    /// Takes the records away from members that had them for too long. Returns how many there were.
    pub fn expire(&mut self, limits: &Limits, now_ms: i64) -> u64 {
        let mut expired = 0;
        let is_over = |until_ms: i64| until_ms <= now_ms || is_seeded(Bug::EndLocksEarly);
        while let Some((_, first)) = self.runs.next_unlock().filter(|(until, _)| is_over(*until)) {
            let Some((_, run)) = self.runs.within(first, first).next() else { break };
            let (last, count) = (run.last, run.count);
            let fate = released(count, limits);
            self.runs.change(first, last, |run| run.delivery = Delivery::Settled(fate));
            self.unwritten.add_fact(state(first, last, count, fate));
            expired += last.abs_diff(first) + 1;
        }
        self.advance();
        expired
    }

    /// The log has lost its records below an offset.
    pub fn log_started_at(&mut self, offset: i64) {
        if offset > self.start {
            self.runs.forget_below(offset);
            self.start = offset;
            self.end = self.end.max(offset);
            self.advance();
        }
    }

    /// Records that may still be looked at.
    fn room(&self, limits: &Limits) -> i64 {
        (i64::from(limits.locks) - (self.end - self.start)).max(0)
    }

    /// Adds the records up to `last`, if there are any.
    fn extend(&mut self, last: i64, count: i16, fate: Fate) {
        if last >= self.end {
            self.runs.push(self.end, Run { last, count, delivery: Delivery::Settled(fate) });
            self.end = last + 1;
        }
    }

    /// Moves the start over what is done.
    fn advance(&mut self) {
        while let Some((_, run)) = self.runs.first() {
            if !matches!(run.delivery, Delivery::Settled(Fate::Acknowledged | Fate::Archived)) {
                return;
            }
            self.start = run.last + 1;
            self.runs.forget_below(self.start);
        }
    }
}

/// What becomes of a record that a member gives back.
fn released(count: i16, limits: &Limits) -> Fate {
    let is_last = count >= limits.delivery_count || is_seeded(Bug::ArchiveReleased);
    if is_last { Fate::Archived } else { Fate::Available }
}

fn state(first_offset: i64, last_offset: i64, delivery_count: i16, fate: Fate) -> StateBatch {
    StateBatch { first_offset, last_offset, delivery_state: fate.id(), delivery_count }
}

fn lock(member: &Arc<str>, limits: &Limits, now_ms: i64) -> Lock {
    let until_ms =
        if is_seeded(Bug::KeepLocks) { i64::MAX } else { now_ms + i64::from(limits.lock_ms) };
    Lock { member: Arc::clone(member), until_ms }
}
