//! Compaction (`Cleaner.clean`): builds an offset map of the dirty range, then rewrites the closed
//! segments without superseded records.
//!
//! Appends and reads continue meanwhile. Truncating or replacing the log aborts the cleaning.
//! Segments already swapped in remain, and the next cleaning starts from the same offset.

mod cleaning;

use std::cell::Cell;
use std::sync::atomic::Ordering;
use std::sync::{Arc, MutexGuard, Weak};

use barnabas_bugs::Unpoisoned;

use self::cleaning::Cleaning;
use super::view::View;
use super::{CleanError, Log, LogError};
use crate::cleaner::{Cleanable, CleaningBounds, ClosedSegment, cleanable};
use crate::segment::Segment;

/// The parameters and limits of a cleaning.
pub struct CleanOptions<'a> {
    /// Offset map size, bytes (`log.cleaner.dedupe.buffer.size`). Keys that do not fit are left to
    /// the next cleaning.
    pub key_bytes: u64,
    /// Offset map load factor (`log.cleaner.io.buffer.load.factor`).
    pub load_factor: f64,
    /// Bytes that are read, and written, at a time (`log.cleaner.io.buffer.size`).
    pub buffer_bytes: usize,
    /// The current time, milliseconds since the epoch.
    pub now_ms: i64,
    /// The value of [`Log::truncations`] before the cleaned offset was read, to detect a stale
    /// offset. `None` skips the check.
    pub truncations: Option<u64>,
    /// Tombstones and transaction markers at and above this offset stay, even after their delete
    /// horizon: another replica may still need them.
    pub removal_bound: i64,
    /// Whether to clean even without dirty segments, to remove tombstones and markers that the
    /// removal bound previously retained.
    pub has_removable_tombstones: bool,
    /// Throttling callback. Receives the bytes read and written since the last call.
    pub pace: &'a dyn Fn(u64) -> Pace,
}

/// The throttling callback's decision.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pace {
    /// Continue.
    Continue,
    /// Call the callback again with zero bytes. The callback may have slept.
    Wait,
    /// Abort the cleaning.
    Stop,
}

/// The result of a cleaning.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Cleaned {
    /// The new cleaner checkpoint.
    pub upto: i64,
    /// The value of [`Log::truncations`] at the start.
    pub truncations: u64,
    /// Size of the segments before cleaning, bytes.
    pub bytes_before: u64,
    /// Size of the segments after cleaning, bytes.
    pub bytes_after: u64,
    /// Offset of the first expired tombstone or marker that [`CleanOptions::removal_bound`] kept.
    pub first_deferred_offset: Option<i64>,
}

impl Log {
    /// The currently cleanable range. `cleaned` is the cleaner checkpoint; if it is outside the
    /// log, the whole log is dirty. Nothing is cleanable while records are damaged or only in the
    /// bucket, because they need the later tombstones and markers.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn cleanable(&self, cleaned: Option<i64>, now_ms: i64) -> Result<Cleanable, LogError> {
        let view = self.view.lock().unpoisoned().clone();
        self.cleanable_in(&view, cleaned, now_ms)
    }

    /// Whether the active segment must be closed, so that it is cleaned within the maximum lag.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn is_active_overdue(&self, now_ms: i64) -> Result<bool, LogError> {
        let max_lag_ms = self.config().max_compaction_lag_ms;
        let active = Arc::clone(self.view.lock().unpoisoned().active());
        Ok(max_lag_ms < i64::MAX
            && active.size() > 0
            && now_ms.saturating_sub(active.opened_ms()?) > max_lag_ms)
    }

    fn cleanable_in(
        &self,
        view: &View,
        cleaned: Option<i64>,
        now_ms: i64,
    ) -> Result<Cleanable, LogError> {
        let config = self.config();
        let checkpoint = cleaned.filter(|offset| (view.start..=view.end).contains(offset));
        let from = checkpoint.unwrap_or(view.start);
        if view.has_remote() || self.is_damaged() {
            return Ok(Cleanable { from, upto: from, ..Cleanable::default() });
        }
        let high_watermark = self.high_watermark();
        let bounds = CleaningBounds {
            from,
            stable: self.first_unstable_offset().map_or(high_watermark, |o| o.min(high_watermark)),
            min_lag_ms: config.min_compaction_lag_ms,
            max_lag_ms: config.max_compaction_lag_ms,
            now_ms,
        };
        let describe = |index: usize, segment: &Segment| {
            let end = view.end_of(index);
            let (mut first_ms, mut newest_ms) = (None, None);
            if end > from && bounds.max_lag_ms < i64::MAX {
                first_ms = Some(segment.oldest_ms()?);
            }
            if end > from && bounds.min_lag_ms > 0 {
                newest_ms = Some(segment.newest_ms()?);
            }
            Ok(ClosedSegment { end, size: segment.size(), first_ms, newest_ms })
        };
        let mut closed = Vec::with_capacity(view.segments.len());
        for (index, segment) in view.segments[..view.segments.len() - 1].iter().enumerate() {
            match describe(index, segment) {
                Ok(found) => closed.push(found),
                // Retention deleted the segment concurrently.
                Err(_) if segment.is_deleted() => {}
                Err(error) => return Err(LogError::Disk(error)),
            }
        }
        Ok(cleanable(&closed, &bounds))
    }

    /// Cleans as much of [`Log::cleanable`] as fits in the offset map. Blocks while rewriting the
    /// closed segments.
    ///
    /// # Errors
    ///
    /// See [`CleanError`]. No records are lost, and the cleaning can be retried.
    pub fn clean(
        &self,
        cleaned: Option<i64>,
        options: &CleanOptions<'_>,
    ) -> Result<Cleaned, CleanError> {
        let repair = self.stored.cleaning.lock().unpoisoned();
        let (truncations, view) = self.versioned_view();
        let is_stale = options.truncations.is_some_and(|before| before != truncations);
        let needs_repair = self.is_damaged() || repair.strong_count() > 0;
        if self.has_failed() || is_stale || view.has_remote() || needs_repair {
            return Err(CleanError::Interrupted);
        }
        let cleanable = self.cleanable_in(&view, cleaned, options.now_ms)?;
        let cleaning = Cleaning {
            log: self,
            options,
            truncations,
            partition_dir: self.partition_dir(),
            config: self.config(),
            view,
            bytes: Cell::new(0),
        };
        let cleaned = cleaning.run(&cleanable).and_then(|cleaned| {
            self.store_list_unless_full()?;
            Ok(cleaned)
        });
        cleaned.map_err(|error| cleaning.classify_error(error))
    }

    /// Aborts a running cleaning and prevents new ones until the guard is dropped.
    pub fn pause_cleaning(&self) -> MutexGuard<'_, Weak<()>> {
        self.is_cleaning_paused.store(true, Ordering::Release);
        let guard = self.stored.cleaning.lock().unpoisoned();
        self.is_cleaning_paused.store(false, Ordering::Release);
        guard
    }
}
