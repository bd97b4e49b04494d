//! Deleting local segments that are in the bucket. The log start offset does not change.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use barnabas_bugs::{Bug, Unpoisoned, is_seeded};

use super::remote_file::{REMOTE_FILE, create_marker, ensure_snapshot};
use super::{Log, LogError, View};
use crate::config::LocalRetention;
use crate::disk::{DiskError, Severity, stage};
use crate::slice::SliceIndex;

impl Log {
    /// Deletes the uploaded segments that exceed `limits` and returns their number. Appends do not
    /// wait for the syncs. The caller holds the cleaning lock.
    pub(super) fn apply_local_retention(
        &self,
        limits: LocalRetention,
        may_roll: bool,
        now_ms: i64,
    ) -> Result<usize, LogError> {
        let mut writer = self.writer.lock().unpoisoned();
        let (truncations, view) = (self.truncations(), self.view.lock().unpoisoned().clone());
        let due = self.count_due(&view, limits, now_ms)?;
        let mut uploaded = (0..due).take_while(|at| self.is_uploaded(view.end_of(*at))).count();
        self.awaits_upload.store(uploaded < due, Ordering::Release);
        if !may_roll {
            uploaded = uploaded.min(view.segments.len() - 1);
        } else if due == view.segments.len() && uploaded + 1 >= due {
            // Only closed segments are uploaded, so an idle partition would keep its last one.
            match self.roll_locked(&mut writer, view.end, now_ms) {
                // Deleting the closed segments frees space for the next attempt.
                Err(error) if error.severity() == Severity::Full => uploaded = due - 1,
                rolled => rolled?,
            }
        }
        drop(writer);
        let Some(last) = uploaded.checked_sub(1) else { return Ok(0) };
        let prepared = self.prepare_local_start(&view, view.end_of(last), truncations);
        let mut listing = self.listing();
        let first = Arc::clone(&self.view.lock().unpoisoned().segments[0]);
        // After a concurrent truncation, errors only mean that files have changed.
        if self.truncations() != truncations
            || !Arc::ptr_eq(&first, &view.segments[0])
            || !prepared?
        {
            return Ok(0);
        }
        create_marker(&self.partition_dir())?;
        self.delete_first(&mut listing, uploaded, view.start, now_ms)?;
        Ok(uploaded)
    }

    /// The number of oldest segments that are committed and exceed `limits`.
    fn count_due(
        &self,
        view: &View,
        limits: LocalRetention,
        now_ms: i64,
    ) -> Result<usize, DiskError> {
        let (mut left, mut due) = (self.size(), 0);
        for (number, segment) in view.segments.iter().enumerate() {
            if segment.size() == 0 {
                continue;
            }
            left = left.saturating_sub(segment.size());
            let is_due = u64::try_from(limits.bytes).is_ok_and(|limit| left >= limit)
                || limits.ms >= 0 && segment.local_age_ms(now_ms)? > limits.ms;
            if !is_due || view.end_of(number) > self.high_watermark() {
                break;
            }
            due = number + 1;
        }
        Ok(due)
    }

    fn is_uploaded(&self, end: i64) -> bool {
        self.uploaded_offset().is_some_and(|uploaded| end <= uploaded)
            || is_seeded(Bug::DeleteBeforeUpload)
    }

    /// Makes recovery independent of the segments below `local_start`. Returns whether they may
    /// be deleted.
    fn prepare_local_start(
        &self,
        view: &View,
        local_start: i64,
        truncations: u64,
    ) -> Result<bool, LogError> {
        let state = self.state_below(view, local_start).map_err(|error| self.walk_error(error))?;
        let is_prepared = match self.replace_remote_file(&state, truncations) {
            // Proceed, since deletion frees space. The previous file has the log start offset.
            Err(error) if error.severity() == Severity::Full && view.has_remote() => {
                tracing::warn!(%error, "deleting uploaded segments without saving their state");
                self.is_uploaded(local_start)
            }
            replaced => replaced?,
        };
        self.partition_dir().sync()?;
        Ok(is_prepared)
    }

    /// Returns `false` if `state` became outdated while it was written.
    fn replace_remote_file(&self, state: &SliceIndex, truncations: u64) -> Result<bool, DiskError> {
        let partition_dir = self.partition_dir();
        let path = partition_dir.path(REMOTE_FILE);
        let staged = stage(partition_dir.disk(), &path, &state.encode())?;
        let _writer = self.writer.lock().unpoisoned();
        if self.truncations() != truncations || !self.is_uploaded(state.end_offset) {
            return Ok(false);
        }
        ensure_snapshot(&partition_dir, state)?;
        self.has_remote_file.store(true, Ordering::Release);
        partition_dir.disk().rename(&staged, &path)?;
        Ok(true)
    }
}
