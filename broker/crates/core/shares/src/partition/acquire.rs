//! Acquisition of records by members.

use std::sync::Arc;

use super::runs::{Delivery, RecordState};
use super::{Limits, SharePartition, lock, state_batch};

/// The lowest delivery count at which a record is treated as a possible poison record.
const SUSPECT_AFTER_MIN: i16 = 2;

/// How strictly a fetch's record limit is applied (KIP-1206).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AcquireMode {
    /// Acquire whole record batches, even beyond the limit.
    BatchOptimized,
    /// Never exceed the limit.
    RecordLimit,
}

impl AcquireMode {
    /// Parses a `ShareAcquireMode` id.
    #[must_use]
    pub fn from_id(id: i8) -> Option<Self> {
        match id {
            0 => Some(Self::BatchOptimized),
            1 => Some(Self::RecordLimit),
            _ => None,
        }
    }
}

/// The parameters of an acquisition.
#[derive(Clone, Copy, Debug)]
pub struct AcquireRequest<'a> {
    /// The member id.
    pub member: &'a Arc<str>,
    /// How strictly `records` is applied.
    pub mode: AcquireMode,
    /// The maximum number of records.
    pub records: i64,
    /// The preferred number of records per acknowledgement batch.
    pub batch_size: i64,
}

/// A record batch that was read from the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadBatch {
    /// The first offset.
    pub first: i64,
    /// The last offset, inclusive.
    pub last: i64,
    /// Whether the batch is not delivered, because it has no client records or is from an aborted
    /// transaction.
    pub is_hidden: bool,
}

/// A range of acquired records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Acquired {
    /// The first offset.
    pub first: i64,
    /// The last offset, inclusive.
    pub last: i64,
    /// The delivery count, including this delivery.
    pub count: i16,
}

impl SharePartition {
    /// Acquires records from the batches read at `fetch_offset`, the value of
    /// [`Self::next_fetch_offset`] before the read.
    pub fn acquire(
        &mut self,
        request: &AcquireRequest<'_>,
        fetch_offset: i64,
        read: &[ReadBatch],
        limits: &Limits,
        now_ms: i64,
    ) -> Vec<Acquired> {
        let (Some(begin), Some(end)) = (read.first(), read.last()) else { return Vec::new() };
        let completed = self.completed();
        // Archive offsets removed by compaction.
        self.archive_available(fetch_offset, begin.first - 1);
        for batch in read.iter().filter(|batch| batch.is_hidden) {
            self.archive_available(batch.first, batch.last);
        }
        let mut acquired: Vec<Acquired> = Vec::new();
        let mut remaining = request.records;
        let mut from = begin.first.max(self.start);
        while remaining > 0 {
            let Some((first, last, count)) = self.runs.next_available(from, end.last) else {
                if self.extend_in_flight(read, remaining.min(self.free_locks(limits))) {
                    continue;
                }
                break;
            };
            let limit = redelivery_limit(count, batch_of(read, first), limits);
            if limit.is_some() && !acquired.is_empty() {
                // Deliver possible poison records separately, so that other records do not fail
                // with them.
                break;
            }
            let until =
                first.saturating_add(limit.unwrap_or(remaining).min(remaining) - 1).min(last);
            let until = match request.mode {
                AcquireMode::BatchOptimized if limit.is_none() => {
                    batch_of(read, until).map_or(until, |batch| batch.last).min(last)
                }
                _ => until,
            };
            let count = count.saturating_add(1);
            let lock = lock(request.member, limits, now_ms);
            self.runs.change(first, until, |run| {
                run.count = count;
                run.delivery = Delivery::Acquired(lock.clone());
            });
            match acquired.last_mut() {
                Some(run) if run.last + 1 == first && run.count == count => run.last = until,
                _ => acquired.push(Acquired { first, last: until, count }),
            }
            remaining -= until - first + 1;
            from = until + 1;
            if limit.is_some() {
                break;
            }
        }
        self.advance();
        if acquired.is_empty() && self.completed() > completed {
            // No acknowledgement will trigger a write, so persist the archived records explicitly.
            for batch in read.iter().filter(|batch| batch.is_hidden) {
                self.unwritten.add_applied(state_batch(
                    batch.first,
                    batch.last,
                    0,
                    RecordState::Archived,
                ));
            }
        }
        split_ranges(acquired, request.batch_size, read)
    }

    /// The number of complete records, including those below the start offset.
    fn completed(&self) -> i64 {
        self.start + self.runs.complete()
    }

    /// Extends the in-flight range by whole batches of new records. Returns whether there were any.
    fn extend_in_flight(&mut self, read: &[ReadBatch], records: i64) -> bool {
        let first_new = read.partition_point(|batch| batch.last < self.end);
        let Some(next) = read.get(first_new).filter(|_| records > 0) else { return false };
        let until = next.first.max(self.end).saturating_add(records - 1);
        for batch in read[first_new..].iter().take_while(|batch| batch.first <= until) {
            // Offsets between batches have no records.
            self.extend(batch.first - 1, 0, RecordState::Archived);
            let record_state =
                if batch.is_hidden { RecordState::Archived } else { RecordState::Available };
            self.extend(batch.last, 0, record_state);
        }
        self.advance();
        true
    }

    /// Archives the available records in the range.
    pub(super) fn archive_available(&mut self, first: i64, last: i64) {
        while let Some((first, last, _)) = self.runs.next_available(first, last) {
            self.runs
                .change(first, last, |run| run.delivery = Delivery::Settled(RecordState::Archived));
        }
    }
}

/// Limits the delivery size for possible poison records: it halves with each attempt and is 1 for
/// the last. Returns `None` below the threshold.
fn redelivery_limit(count: i16, batch: Option<&ReadBatch>, limits: &Limits) -> Option<i64> {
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

/// The batch that contains `offset`.
fn batch_of(read: &[ReadBatch], offset: i64) -> Option<&ReadBatch> {
    let number = read.partition_point(|batch| batch.last < offset);
    read.get(number).filter(|batch| batch.first <= offset)
}

/// Splits ranges at record batch boundaries into chunks of about `size` records.
fn split_ranges(acquired: Vec<Acquired>, size: i64, read: &[ReadBatch]) -> Vec<Acquired> {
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
