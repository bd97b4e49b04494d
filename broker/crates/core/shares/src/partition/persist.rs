//! What the coordinator has to know, one write after the other: the state that it has is never
//! older than what a member has received.

use super::runs::Delivery;
use super::{Limits, SharePartition, released};
use crate::batch::{StateBatch, combine};

/// Numbers the writes of a share partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct WriteNumber(u64);

/// What to send to the coordinator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Write {
    /// Of the state that the leader has read.
    pub state_epoch: i32,
    /// Records below are done.
    pub start_offset: i64,
    /// Records from there on that are done.
    pub delivery_complete_count: i32,
    /// What has changed since the last write.
    pub batches: Vec<StateBatch>,
}

/// What the coordinator does not know yet.
#[derive(Debug, Default)]
pub(super) struct Unwritten {
    /// The write that comes next.
    next: WriteNumber,
    waiting: Changes,
    under_way: Option<Changes>,
}

/// What one write contains.
#[derive(Debug, Default)]
struct Changes {
    /// What has happened: it is sent until the coordinator knows it.
    facts: Vec<StateBatch>,
    /// What happens when the coordinator knows it.
    settling: Vec<StateBatch>,
}

impl Unwritten {
    /// Something that has happened, whether the coordinator knows it or not.
    pub(super) fn add_fact(&mut self, batch: StateBatch) {
        self.waiting.facts.push(batch);
    }

    /// Something that happens when the coordinator knows it.
    pub(super) fn settle(&mut self, batches: Vec<StateBatch>) -> WriteNumber {
        self.waiting.settling.extend(batches);
        self.next
    }

    fn is_empty(&self) -> bool {
        self.waiting.facts.is_empty() && self.waiting.settling.is_empty()
    }
}

impl SharePartition {
    /// What to write now; none while a write is under way or there is nothing to write. The outcome
    /// is to be [reported](Self::written).
    pub fn next_write(&mut self) -> Option<Write> {
        if self.unwritten.under_way.is_some() || self.unwritten.is_empty() {
            return None;
        }
        let changes = std::mem::take(&mut self.unwritten.waiting);
        let batches = [&changes.facts[..], &changes.settling[..]].concat();
        self.unwritten.under_way = Some(changes);
        self.unwritten.next.0 += 1;
        Some(Write {
            state_epoch: self.state_epoch,
            start_offset: self.start,
            delivery_complete_count: i32::try_from(self.runs.complete()).unwrap_or(i32::MAX),
            batches: combine(batches, self.start),
        })
    }

    /// The write that was under way has ended. Returns its number, with which all acknowledgements
    /// up to it are answered. If it failed, members still have what they acknowledged.
    pub fn written(&mut self, has_succeeded: bool, limits: &Limits, now_ms: i64) -> WriteNumber {
        let Changes { mut facts, settling } = self.unwritten.under_way.take().unwrap_or_default();
        if !has_succeeded {
            facts.append(&mut self.unwritten.waiting.facts);
            // Only the latest of each record is of use.
            self.unwritten.waiting.facts = combine(facts, self.start);
        }
        for StateBatch { first_offset, last_offset: last, .. } in settling {
            let first = first_offset.max(self.start);
            if first > last {
                continue;
            }
            self.runs.change(first, last, |run| {
                let Delivery::Settling(lock, fate) = &run.delivery else { return };
                run.delivery = match fate {
                    fate if has_succeeded => Delivery::Settled(*fate),
                    _ if lock.until_ms <= now_ms => Delivery::Settled(released(run.count, limits)),
                    _ => Delivery::Acquired(lock.clone()),
                };
            });
        }
        self.advance();
        WriteNumber(self.unwritten.next.0.saturating_sub(1))
    }

    /// Whether the coordinator knows everything.
    #[must_use]
    pub fn is_written(&self) -> bool {
        self.unwritten.under_way.is_none() && self.unwritten.is_empty()
    }

    /// Whether a member has records.
    #[must_use]
    pub fn is_acquired(&self) -> bool {
        let is_open = |delivery: &Delivery| !matches!(delivery, Delivery::Settled(_));
        self.runs.iter().any(|(_, run)| is_open(&run.delivery))
    }
}
