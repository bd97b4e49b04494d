//! ListOffsets by timestamp.

use super::{Log, ReadError, View};
use crate::disk::ReadMode;
use crate::index::TimeEntry;
use crate::segment::{Damage, Segment, TimestampMatch};

/// A record found by its timestamp.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimestampOffset {
    /// The record's timestamp, in milliseconds.
    pub timestamp: i64,
    /// The record's offset.
    pub offset: i64,
    /// The record's leader epoch; -1 if unknown.
    pub leader_epoch: i32,
}

impl Log {
    /// The first record with at least this timestamp.
    ///
    /// # Errors
    ///
    /// Fails on a disk error or if the log is corrupt.
    pub fn offset_for_timestamp(
        &self,
        timestamp: i64,
    ) -> Result<Option<TimestampOffset>, ReadError> {
        self.with_view(|view| {
            for segment in view.segments.iter() {
                if segment.size() == 0 {
                    continue;
                }
                let largest = largest(segment)?;
                if largest.is_some_and(|largest| largest.timestamp < timestamp) {
                    continue;
                }
                let found = largest.map(|_| segment.find_timestamp(timestamp, view.start));
                let found = self.explain(segment, ReadMode::Exact, found.unwrap_or(Ok(None)))?;
                let last = found.as_ref().map_or(i64::MAX, |found| found.offset);
                let overlaps = |it: &Damage| it.end.offset > view.start && it.start.offset <= last;
                if let Some(damage) = segment.integrity.first_damage(overlaps) {
                    return Err(damage.error().into());
                }
                if let Some(found) = found {
                    return Ok(Some(found.into()));
                }
            }
            Ok(None)
        })
    }

    /// The first record that has the largest timestamp.
    ///
    /// # Errors
    ///
    /// Fails on a disk error or if the log is corrupt.
    pub fn max_timestamp(&self) -> Result<Option<TimestampOffset>, ReadError> {
        let is_compacted = self.config().compact;
        self.with_view(|view| {
            let indexed = |segment: &Segment| Ok(largest(segment)?.map(|entry| entry.timestamp));
            let found = find_newest(view, indexed)?;
            if found.is_some() {
                return Ok(found);
            }
            // The indexed record was removed by compaction or DeleteRecords.
            find_newest(view, |segment| {
                if is_compacted || segment.base() < view.start {
                    Ok(segment.newest_record_ms(view.start)?)
                } else {
                    indexed(segment)
                }
            })
        })
    }
}

/// The first record with the largest timestamp that `newest_of` returns for a segment.
fn find_newest(
    view: &View,
    newest_of: impl Fn(&Segment) -> Result<Option<i64>, ReadError>,
) -> Result<Option<TimestampOffset>, ReadError> {
    let mut newest: Option<(i64, &Segment)> = None;
    for segment in view.segments.iter() {
        let Some(timestamp) = newest_of(segment)? else { continue };
        if newest.is_none_or(|(max_so_far, _)| timestamp > max_so_far) {
            newest = Some((timestamp, segment));
        }
    }
    let Some((timestamp, segment)) = newest else { return Ok(None) };
    Ok(segment.find_timestamp(timestamp, view.start)?.map(Into::into))
}

fn largest(segment: &Segment) -> Result<Option<TimeEntry>, ReadError> {
    match segment.largest_timestamp() {
        Ok(entry) => Ok(entry),
        Err(error) => super::error::index_failed(error).map_or(Ok(None), |e| Err(e.into())),
    }
}

impl From<TimestampMatch> for TimestampOffset {
    fn from(found: TimestampMatch) -> Self {
        let TimestampMatch { timestamp, offset, leader_epoch } = found;
        Self { timestamp, offset, leader_epoch }
    }
}
