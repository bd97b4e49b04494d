//! Members get records.

use std::sync::Arc;

use super::runs::{Delivery, Fate};
use super::{Limits, SharePartition, lock, state};

/// Deliveries from which on a record may be the reason for the failures of its member, at least.
const SUSPECT_AFTER_MIN: i16 = 2;

/// How exactly the most records that a member wants are meant (KIP-1206).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AcquireMode {
    /// Record batches stay whole.
    BatchOptimized,
    /// Never more records.
    RecordLimit,
}

impl AcquireMode {
    /// `ShareAcquireMode`; none for an unknown id.
    #[must_use]
    pub fn from_id(id: i8) -> Option<Self> {
        match id {
            0 => Some(Self::BatchOptimized),
            1 => Some(Self::RecordLimit),
            _ => None,
        }
    }
}

/// What a member asks for.
#[derive(Clone, Copy, Debug)]
pub struct Asked<'a> {
    /// Who asks.
    pub member: &'a Arc<str>,
    /// How `records` is meant.
    pub mode: AcquireMode,
    /// The most records.
    pub records: i64,
    /// About how many records it wants to acknowledge at once.
    pub batch_size: i64,
}

/// A record batch that was read from the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadBatch {
    /// Its first offset.
    pub first: i64,
    /// Its last offset.
    pub last: i64,
    /// Whether members get nothing of it: it has no records of clients, or those of a transaction
    /// that was aborted.
    pub is_hidden: bool,
}

/// Records that a member has now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Acquired {
    /// The first of them.
    pub first: i64,
    /// The last of them.
    pub last: i64,
    /// How often they were delivered, this time included.
    pub count: i16,
}

impl SharePartition {
    /// Gives records to a member, out of what was read from `fetch_offset` on. That is the
    /// [next offset to fetch](Self::next_fetch_offset) as it was before.
    pub fn acquire(
        &mut self,
        asked: &Asked<'_>,
        (fetch_offset, read): (i64, &[ReadBatch]),
        limits: &Limits,
        now_ms: i64,
    ) -> Vec<Acquired> {
        let (Some(begin), Some(end)) = (read.first(), read.last()) else { return Vec::new() };
        let done = self.done();
        // Compaction has removed what was there.
        self.archive_available(fetch_offset, begin.first - 1);
        for batch in read.iter().filter(|batch| batch.is_hidden) {
            self.archive_available(batch.first, batch.last);
        }
        let mut acquired: Vec<Acquired> = Vec::new();
        let mut left = asked.records;
        let mut from = begin.first.max(self.start);
        while left > 0 {
            let Some((first, last, count)) = self.runs.next_available(from, end.last) else {
                if self.discover(read, left.min(self.room(limits))) {
                    continue;
                }
                break;
            };
            let most = suspects_at_once(count, batch_of(read, first), limits);
            if most.is_some() && !acquired.is_empty() {
                // Others are not lost with it.
                break;
            }
            let until = first.saturating_add(most.unwrap_or(left).min(left) - 1).min(last);
            let until = match asked.mode {
                AcquireMode::BatchOptimized if most.is_none() => {
                    batch_of(read, until).map_or(until, |batch| batch.last).min(last)
                }
                _ => until,
            };
            let count = count.saturating_add(1);
            let lock = lock(asked.member, limits, now_ms);
            self.runs.change(first, until, |run| {
                run.count = count;
                run.delivery = Delivery::Acquired(lock.clone());
            });
            match acquired.last_mut() {
                Some(run) if run.last + 1 == first && run.count == count => run.last = until,
                _ => acquired.push(Acquired { first, last: until, count }),
            }
            left -= until - first + 1;
            from = until + 1;
            if most.is_some() {
                break;
            }
        }
        self.advance();
        if acquired.is_empty() && self.done() > done {
            // Nobody will acknowledge anything, with which the coordinator would hear of them.
            for batch in read.iter().filter(|batch| batch.is_hidden) {
                self.unwritten.add_fact(state(batch.first, batch.last, 0, Fate::Archived));
            }
        }
        grouped(acquired, asked.batch_size, read)
    }

    /// How many records are done, those before the start included.
    fn done(&self) -> i64 {
        self.start + self.runs.complete()
    }

    /// Looks at records that nobody had yet, and at whole batches of them. Returns whether there
    /// were any.
    fn discover(&mut self, read: &[ReadBatch], records: i64) -> bool {
        let known = read.partition_point(|batch| batch.last < self.end);
        let Some(next) = read.get(known).filter(|_| records > 0) else { return false };
        let until = next.first.max(self.end).saturating_add(records - 1);
        for batch in read[known..].iter().take_while(|batch| batch.first <= until) {
            // There is nothing between batches.
            self.extend(batch.first - 1, 0, Fate::Archived);
            let fate = if batch.is_hidden { Fate::Archived } else { Fate::Available };
            self.extend(batch.last, 0, fate);
        }
        self.advance();
        true
    }

    /// Nobody gets those of these records any longer that nobody has.
    fn archive_available(&mut self, first: i64, last: i64) {
        while let Some((first, last, _)) = self.runs.next_available(first, last) {
            self.runs.change(first, last, |run| run.delivery = Delivery::Settled(Fate::Archived));
        }
    }
}

/// How many records a member gets at once of those that were delivered so often that one of them
/// may be the reason: fewer each time, the last time one. None if they are not suspect.
fn suspects_at_once(count: i16, batch: Option<&ReadBatch>, limits: &Limits) -> Option<i64> {
    let limit = limits.delivery_count;
    let suspect_after = SUSPECT_AFTER_MIN.max((limit + 1) / 2);
    if count < suspect_after {
        return None;
    }
    if limit > SUSPECT_AFTER_MIN && count >= limit - 1 {
        return Some(1);
    }
    let size = batch.map_or(1, |batch| batch.last - batch.first + 1);
    Some((size >> (count - suspect_after + 1).min(32)).max(1))
}

/// The batch with an offset.
fn batch_of(read: &[ReadBatch], offset: i64) -> Option<&ReadBatch> {
    let number = read.partition_point(|batch| batch.last < offset);
    read.get(number).filter(|batch| batch.first <= offset)
}

/// The same records in groups of about `size`, which end where record batches do.
fn grouped(acquired: Vec<Acquired>, size: i64, read: &[ReadBatch]) -> Vec<Acquired> {
    let mut groups: Vec<Acquired> = Vec::with_capacity(acquired.len());
    for run in acquired {
        let mut first = run.first;
        let next = read.partition_point(|batch| batch.first <= run.first);
        for batch in read[next..].iter().take_while(|batch| batch.first <= run.last) {
            if batch.first - first >= size.max(1) {
                groups.push(Acquired { first, last: batch.first - 1, ..run });
                first = batch.first;
            }
        }
        groups.push(Acquired { first, ..run });
    }
    groups
}
