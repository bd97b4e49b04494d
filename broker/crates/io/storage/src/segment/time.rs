//! Record lookup by timestamp.

use std::cmp::Ordering;
use std::ops::ControlFlow;

use barnabas_bugs::Unpoisoned;
use barnabas_records::{HEADER_LEN, TimestampType, scan::scan};

use super::{MaxTimestamp, PositionedBatch, Segment, SegmentState, Suffix, WalkError, file_name};
use crate::disk::{DiskError, DiskFile, ReadMode, read_full};
use crate::index::{IndexError, TimeEntry};

/// A record found by its timestamp.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TimestampMatch {
    pub(crate) timestamp: i64,
    pub(crate) offset: i64,
    pub(crate) leader_epoch: i32,
}

impl Segment {
    /// The largest timestamp; `None` if no record has one.
    pub(crate) fn largest_timestamp(&self) -> Result<Option<TimeEntry>, IndexError> {
        let size = self.size();
        let is_unread = matches!(self.state.lock().unpoisoned().largest, MaxTimestamp::Unread);
        let scanned = if is_unread { self.read_largest_unlocked()? } else { MaxTimestamp::Unread };
        let mut state = self.state.lock().unpoisoned();
        let largest = match (state.largest, scanned) {
            (MaxTimestamp::Known(cached), _) => cached,
            (_, MaxTimestamp::Known(scanned)) if self.size() == size => scanned,
            _ => self.read_largest(&mut state)?,
        };
        state.largest = MaxTimestamp::Known(largest);
        drop(state);
        self.check_in_use()?;
        Ok(largest)
    }

    /// Like [`Segment::read_largest`], without holding the lock while waiting for the disk.
    /// `Unread` if the time index is unusable.
    fn read_largest_unlocked(&self) -> Result<MaxTimestamp, IndexError> {
        let last = self.search_sorted(ReadMode::Exact, |state, dir| {
            state.times.entries.load(dir).map(|()| state.times.last())
        })?;
        let Some(last) = last else { return Ok(MaxTimestamp::Unread) };
        let indexed = last.map_or(self.base, |entry| entry.offset);
        let from = self.scan_from_with(ReadMode::Exact, indexed)?;
        self.scan_largest(from, last).map(MaxTimestamp::Known)
    }

    /// The last time index entry, unless a later batch is newer. A roll may add that entry after
    /// the records were synced, so a power failure can lose or zero it in a segment that recovery
    /// skips.
    pub(super) fn read_largest(
        &self,
        state: &mut SegmentState,
    ) -> Result<Option<TimeEntry>, IndexError> {
        state.load_times(&self.partition_dir, self)?;
        let last = state.times.last();
        let indexed = last.map_or(self.base, |entry| entry.offset);
        self.scan_largest(state.scan_from(&self.partition_dir, self, indexed), last)
    }

    /// The largest timestamp of the batches from position `from` on. They include the batch of the
    /// index's `last` entry, so all batches are read if none confirms that entry.
    fn scan_largest(
        &self,
        from: u64,
        last: Option<TimeEntry>,
    ) -> Result<Option<TimeEntry>, IndexError> {
        if self.size() == 0 {
            return Ok(last);
        }
        let file = self.file()?;
        let mut walk = self.walk(file.as_ref(), from);
        let mut largest: Option<TimeEntry> = None;
        let timestamp_of = |entry: Option<TimeEntry>| entry.map_or(-1, |entry| entry.timestamp);
        let is_intact = loop {
            let header = match walk.next() {
                Ok(Some(placed)) => placed.header,
                Ok(None) => break true,
                // Corruption is reported when the records are read.
                Err(WalkError::Invalid { .. }) => break false,
                Err(WalkError::Disk(error)) => return Err(error.into()),
            };
            let timestamp = header.max_timestamp;
            if timestamp > timestamp_of(largest) {
                largest = Some(TimeEntry { timestamp, offset: header.last_offset() });
            }
        };
        match timestamp_of(largest).cmp(&timestamp_of(last)) {
            Ordering::Greater => Ok(largest),
            Ordering::Less if is_intact => self.scan_largest(0, None),
            _ => Ok(last),
        }
    }

    /// Largest timestamp of the records at or above `start`. Reads every header: the index also
    /// covers batches that compaction has emptied.
    pub(crate) fn newest_record_ms(&self, start: i64) -> Result<Option<i64>, WalkError> {
        let file = self.file()?;
        let from = self.scan_from_with(ReadMode::Exact, start)?;
        let mut walk = self.walk(file.as_ref(), from);
        let mut newest = None;
        while let Some(placed) = walk.next()? {
            let header = &placed.header;
            if header.records_count == 0 || header.last_offset() < start {
                continue;
            }
            if header.base_offset >= start
                || header.timestamp_type() == TimestampType::LogAppendTime
            {
                newest = newest.max(Some(header.max_timestamp));
                continue;
            }
            visit_timestamps(file.as_ref(), &placed, |offset, at| {
                newest = newest.max((offset >= start).then_some(at));
                ControlFlow::Continue(())
            })?;
        }
        Ok(newest.filter(|newest| *newest >= 0))
    }

    /// Age of the newest record for retention: its timestamp, else the time of the last write.
    pub(crate) fn newest_ms(&self) -> Result<i64, DiskError> {
        match self.largest_timestamp() {
            Ok(Some(entry)) => Ok(entry.timestamp),
            Ok(None) | Err(IndexError::Corrupt { .. }) => self.modified_ms(),
            Err(IndexError::Disk(error)) => Err(error),
        }
    }

    /// The age for local retention. The last write replaces a future timestamp, which would keep
    /// this and all later segments on the disk (KAFKA-20609).
    pub(crate) fn local_age_ms(&self, now_ms: i64) -> Result<i64, DiskError> {
        let newest_ms = self.newest_ms()?;
        Ok(now_ms.saturating_sub(if newest_ms > now_ms { self.modified_ms()? } else { newest_ms }))
    }

    /// The start of `max.compaction.lag.ms`, whatever the producers' clocks say.
    pub(crate) fn oldest_ms(&self) -> Result<i64, DiskError> {
        Ok(self.created_ms().min(self.first_timestamp()?.unwrap_or(i64::MAX)))
    }

    /// When the active segment was opened. Timestamps count only after a restart: otherwise, a
    /// producer of old ones would have the whole log rewritten for each record.
    pub(crate) fn opened_ms(&self) -> Result<i64, DiskError> {
        let was_found = self.state.lock().unpoisoned().was_found;
        if was_found { self.oldest_ms() } else { Ok(self.created_ms()) }
    }

    fn modified_ms(&self) -> Result<i64, DiskError> {
        let name = file_name(self.base, Suffix::Log);
        let found = self.partition_dir.disk().metadata(&self.partition_dir.path(&name))?;
        Ok(found.map_or_else(|| self.created_ms(), |found| found.modified_ms))
    }

    /// The first record with at least this timestamp and offset.
    pub(crate) fn find_timestamp(
        &self,
        timestamp: i64,
        start: i64,
    ) -> Result<Option<TimestampMatch>, WalkError> {
        let mode = ReadMode::Exact;
        let below = self.search_sorted(mode, |state, dir| state.times.below(dir, timestamp))?;
        let older = match below.flatten() {
            Some(entry) if self.has_timestamp_of(entry)? => entry.offset,
            _ => self.base,
        };
        let Some(first) = self.find_with(mode, older.max(start))? else { return Ok(None) };
        let file = self.file()?;
        let mut walk = self.walk(file.as_ref(), first.position);
        while let Some(placed) = walk.next()? {
            if placed.header.max_timestamp < timestamp {
                continue;
            }
            if let Some(found) = find_in_batch(file.as_ref(), &placed, timestamp, start)? {
                return Ok(Some(found));
            }
        }
        Ok(None)
    }

    /// Whether the batch with the entry's offset has its timestamp.
    fn has_timestamp_of(&self, entry: TimeEntry) -> Result<bool, WalkError> {
        let Some(batch) = self.find_with(ReadMode::Exact, entry.offset)? else { return Ok(false) };
        let placed = self.walk(self.file()?.as_ref(), batch.position).next()?;
        Ok(placed.is_some_and(|placed| placed.header.max_timestamp == entry.timestamp))
    }
}

fn find_in_batch(
    file: &dyn DiskFile,
    placed: &PositionedBatch,
    timestamp: i64,
    start: i64,
) -> Result<Option<TimestampMatch>, WalkError> {
    let header = &placed.header;
    let stamped = |offset, timestamp| TimestampMatch {
        timestamp,
        offset,
        leader_epoch: header.partition_leader_epoch,
    };
    if header.timestamp_type() == TimestampType::LogAppendTime && header.records_count > 0 {
        return Ok(Some(stamped(header.base_offset.max(start), header.max_timestamp)));
    }
    let mut found = None;
    visit_timestamps(file, placed, |offset, at| {
        if at >= timestamp && offset >= start {
            found = Some(stamped(offset, at));
            return ControlFlow::Break(());
        }
        ControlFlow::Continue(())
    })?;
    Ok(found)
}

/// Calls `visit` with the offset and timestamp of each record of a batch.
fn visit_timestamps(
    file: &dyn DiskFile,
    placed: &PositionedBatch,
    mut visit: impl FnMut(i64, i64) -> ControlFlow<()>,
) -> Result<(), WalkError> {
    let header = &placed.header;
    let mut payload = vec![0; header.size() - HEADER_LEN];
    read_full(file, &mut payload, placed.position + HEADER_LEN as u64)?;
    let scanned = scan(header, &payload, |record| {
        let offset = header.base_offset.saturating_add(i64::from(record.offset_delta));
        visit(offset, header.record_timestamp(record.timestamp_delta))
    });
    scanned.map_err(|reason| WalkError::Invalid { position: placed.position, reason })?;
    Ok(())
}
