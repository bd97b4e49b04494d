//! Compaction (`Cleaner.clean`): reads the part that was not cleaned for the newest offset of each
//! key, then writes the closed segments anew without what is outdated.
//!
//! Appends and reads go on; a log that is cut or replaced meanwhile ends the cleaning. What was
//! swapped in until then stays, and the next cleaning begins where this one did.

mod cleaning;

use std::cell::Cell;
use std::sync::MutexGuard;
use std::sync::atomic::Ordering;

use barnabas_bugs::Unpoisoned;

use self::cleaning::Cleaning;
use super::view::View;
use super::{CleanError, Log, LogError};
use crate::cleaner::{Bounds, Cleanable, Closed, cleanable};
use crate::segment::Segment;

/// What a cleaning may use.
pub struct CleanOptions<'a> {
    /// Memory for keys, bytes (`log.cleaner.dedupe.buffer.size`). What does not fit is left to the
    /// next cleaning.
    pub key_bytes: u64,
    /// Share of it that may be in use (`log.cleaner.io.buffer.load.factor`).
    pub key_load: f64,
    /// Bytes that are read, and written, at a time (`log.cleaner.io.buffer.size`).
    pub buffer_bytes: usize,
    /// Now, milliseconds since the epoch.
    pub now_ms: i64,
    /// The value of [`Log::cuts`] before the cleaned offset was looked up. If the value has changed
    /// since, that offset is out of date. `None` if nothing else happens to the log.
    pub cuts: Option<u64>,
    /// Tombstones and transaction markers at and above this offset stay, even after their delete
    /// horizon: another replica may still need them.
    pub removal_bound: i64,
    /// Whether to clean a log without dirty segments too, to remove what [`Cleaned::held`]
    /// reported.
    pub revisits: bool,
    /// Is called with the bytes that were read and written since the last call.
    pub pace: &'a dyn Fn(u64) -> Pace,
}

/// How a cleaning goes on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pace {
    /// At once.
    Go,
    /// After it was asked again, about no more bytes. It may have waited.
    Wait,
    /// Not at all.
    Stop,
}

/// What a cleaning has done.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Cleaned {
    /// Everything below it was cleaned: for the checkpoint.
    pub upto: i64,
    /// The value of [`Log::cuts`] when it began.
    pub cuts: u64,
    /// Bytes of the segments before.
    pub bytes_before: u64,
    /// Bytes that are left of them.
    pub bytes_after: u64,
    /// Offset of the first expired tombstone or marker that [`CleanOptions::removal_bound`] kept.
    pub held: Option<i64>,
}

impl Log {
    /// What may be cleaned now. `cleaned` is what the last cleaning reached, from the checkpoint;
    /// if that is not in the log, everything counts as dirty.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn cleanable(&self, cleaned: Option<i64>, now_ms: i64) -> Result<Cleanable, LogError> {
        let view = self.view.lock().unpoisoned().clone();
        self.cleanable_in(&view, cleaned, now_ms)
    }

    fn cleanable_in(
        &self,
        view: &View,
        cleaned: Option<i64>,
        now_ms: i64,
    ) -> Result<Cleanable, LogError> {
        let config = self.config();
        let known = cleaned.filter(|offset| (view.start..=view.end).contains(offset));
        let from = known.unwrap_or(view.start);
        let high_watermark = self.high_watermark();
        let bounds = Bounds {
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
                first_ms = segment.first_timestamp()?;
            }
            if end > from && bounds.min_lag_ms > 0 {
                newest_ms = Some(segment.newest_ms()?);
            }
            Ok(Closed { end, size: segment.size(), first_ms, newest_ms })
        };
        let mut closed = Vec::with_capacity(view.segments.len());
        for (index, segment) in view.segments[..view.segments.len() - 1].iter().enumerate() {
            match describe(index, segment) {
                Ok(found) => closed.push(found),
                // Retention was faster.
                Err(_) if segment.is_deleted() => {}
                Err(error) => return Err(LogError::Disk(error)),
            }
        }
        Ok(cleanable(&closed, &bounds))
    }

    /// Cleans what [`Log::cleanable`] returns, as far as the memory for keys reaches. Takes as long
    /// as it takes to read and write the closed segments.
    ///
    /// # Errors
    /// [`CleanError`]; the log is as good as before, and can be cleaned again.
    pub fn clean(
        &self,
        cleaned: Option<i64>,
        options: &CleanOptions<'_>,
    ) -> Result<Cleaned, CleanError> {
        let _cleaning = self.cleaning.lock().unpoisoned();
        let (cuts, view) = self.seen();
        if self.has_failed() || options.cuts.is_some_and(|before| before != cuts) {
            return Err(CleanError::Interrupted);
        }
        let cleanable = self.cleanable_in(&view, cleaned, options.now_ms)?;
        let cleaning = Cleaning {
            log: self,
            options,
            cuts,
            partition_dir: self.partition_dir(),
            config: self.config(),
            view,
            bytes: Cell::new(0),
        };
        cleaning.run(&cleanable).map_err(|error| cleaning.blame(error))
    }

    /// Ends a cleaning that is under way; none begins as long as the guard lives.
    pub fn keep_from_cleaning(&self) -> MutexGuard<'_, ()> {
        self.is_kept_from_cleaning.store(true, Ordering::Release);
        let guard = self.cleaning.lock().unpoisoned();
        self.is_kept_from_cleaning.store(false, Ordering::Release);
        guard
    }
}
