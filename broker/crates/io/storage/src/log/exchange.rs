//! Copying and swapping logs for moves between log directories (KIP-113).

use std::mem::swap;
use std::sync::atomic::Ordering;

use barnabas_bugs::Unpoisoned;

use super::{Log, LogConfig, LogError, ReadError, ReadRequest};

/// The result of [`Log::copy_from`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Copied {
    /// Bytes copied.
    pub bytes: u64,
    /// The copy reached the source's end offset as of the start of the call.
    pub caught_up: bool,
}

impl Log {
    /// Advances this copy: removes records that `source` no longer has, then copies about
    /// `max_bytes`, at least one batch.
    ///
    /// `source` may be appended to or truncated concurrently.
    ///
    /// # Errors
    ///
    /// Fails on a disk error or if the source is corrupt.
    pub fn copy_from(
        &self,
        source: &Self,
        max_bytes: usize,
        now_ms: i64,
    ) -> Result<Copied, CopyError> {
        let (start, end) = (source.start_offset(), source.end_offset());
        let (config, epoch_floor) = (self.config(), source.config().epoch_floor);
        if config.epoch_floor != epoch_floor {
            self.set_config(LogConfig { epoch_floor, ..LogConfig::clone(&config) });
        }
        if self.end_offset() < start {
            self.truncate_fully_and_start_at(start, now_ms)?;
        }
        self.increment_start_offset(start)?;
        self.drop_divergence(source, now_ms)?;
        self.skip_remote(source, now_ms)?;
        let before = self.size();
        let offset = self.end_offset();
        if offset < end {
            let request =
                ReadRequest { offset, max_bytes, upper: end, min_one: true, aborted: false };
            let range = match source.read(&request) {
                // Local retention overtook the copy; the next call skips ahead.
                Err(ReadError::Remote { .. }) => None,
                read => read.map_err(CopyError::Source)?.range,
            };
            if let Some(range) = range {
                let bytes = source.load(&range).map_err(CopyError::Source)?;
                self.append_as_follower(&bytes, i32::MAX, now_ms).map_err(CopyError::Target)?;
            }
        }
        let bytes = self.size().saturating_sub(before);
        Ok(Copied { bytes, caught_up: self.end_offset() >= end })
    }

    /// Continues at the local start of `source` if the next records are only in the bucket.
    fn skip_remote(&self, source: &Self, now_ms: i64) -> Result<(), CopyError> {
        if !source.has_remote() || self.end_offset() >= source.local_start_offset() {
            return Ok(());
        }
        let state = source.export_gap(source.start_offset()).map_err(CopyError::Source)?.index;
        Ok(self.install(state.base_offset, &state, now_ms)?)
    }

    /// Truncates where the copy diverges from `source`. Every epoch must end at the same offset in
    /// both logs, except that the last may be longer in `source`.
    fn drop_divergence(&self, source: &Self, now_ms: i64) -> Result<(), LogError> {
        let epochs = self.epochs();
        let ends = epochs.iter().skip(1).map(|next| next.start_offset).chain([self.end_offset()]);
        for (index, (entry, end)) in epochs.iter().zip(ends).enumerate() {
            let in_source = source.end_offset_for_epoch(entry.epoch);
            let has_epoch = in_source.epoch == entry.epoch;
            let is_last = index + 1 == epochs.len();
            let agrees = in_source.end_offset == end
                || is_last && in_source.end_offset > end
                // Apache Kafka's compaction may have removed the first batch of the next epoch.
                || in_source.end_offset < end && !self.has_batch_in(in_source.end_offset, end)?;
            if has_epoch && agrees {
                continue;
            }
            // An epoch missing from the source was truncated entirely.
            let common_end =
                if has_epoch { in_source.end_offset.min(end) } else { entry.start_offset };
            self.truncate_to(common_end.min(source.end_offset()), now_ms)?;
            break;
        }
        if self.end_offset() > source.end_offset() {
            self.truncate_to(source.end_offset(), now_ms)?;
        }
        Ok(())
    }

    /// Whether a batch begins in `from..end`, or reaches into it.
    fn has_batch_in(&self, from: i64, end: i64) -> Result<bool, LogError> {
        let view = self.view.lock().unpoisoned().clone();
        for segment in &view.segments[view.floor(from)..] {
            let found = segment.find(from).map_err(|e| LogError::from_walk(self.dir(), e))?;
            if let Some(batch) = found {
                return Ok(batch.base_offset < end);
            }
        }
        Ok(false)
    }

    /// Swaps the contents and directories of two logs of one partition. Existing file ranges stay
    /// readable.
    ///
    /// The caller must ensure that both hold the same records, and block appends and cleaning.
    pub fn exchange(&self, other: &Self) {
        self.record_truncation();
        other.record_truncation();
        let (_flushing, _other_flushing) =
            (self.flushing.lock().unpoisoned(), other.flushing.lock().unpoisoned());
        let (mut listing, mut other_listing) = (self.listing(), other.listing());
        let (mut writer, mut other_writer) =
            (self.writer.lock().unpoisoned(), other.writer.lock().unpoisoned());
        let (mut epochs, mut other_epochs) =
            (self.epochs.lock().unpoisoned(), other.epochs.lock().unpoisoned());
        let (mut producers, mut others) =
            (self.producers.lock().unpoisoned(), other.producers.lock().unpoisoned());
        let (mut view, mut other_view) =
            (self.view.lock().unpoisoned(), other.view.lock().unpoisoned());
        swap(
            &mut *self.partition_dir.lock().unpoisoned(),
            &mut *other.partition_dir.lock().unpoisoned(),
        );
        swap(&mut *listing, &mut *other_listing);
        swap(&mut *self.durable(), &mut *other.durable());
        swap(&mut *writer, &mut *other_writer);
        swap(&mut *epochs, &mut *other_epochs);
        swap(&mut *producers, &mut *others);
        swap(&mut *view, &mut *other_view);
        self.stored.findings.fetch_add(other.findings(), Ordering::AcqRel);
        for (own, others) in
            [(&self.recovery_point, &other.recovery_point), (&self.local_from, &other.local_from)]
        {
            let offset = own.swap(others.load(Ordering::Acquire), Ordering::AcqRel);
            others.store(offset, Ordering::Release);
        }
        for (own, others) in
            [(&self.failed, &other.failed), (&self.has_remote_file, &other.has_remote_file)]
        {
            let flag = own.swap(others.load(Ordering::Acquire), Ordering::AcqRel);
            others.store(flag, Ordering::Release);
        }
    }
}

/// A log cannot be copied.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum CopyError {
    /// The log that is copied cannot be read.
    #[error("failed to read the source log: {0}")]
    Source(ReadError),
    /// The copy cannot be written.
    #[error("failed to write the copy: {0}")]
    Target(super::AppendError),
    /// The copy cannot be truncated.
    #[error("failed to truncate the copy: {0}")]
    Truncate(#[from] LogError),
}

#[cfg(test)]
mod tests {
    use super::super::tests::{append, batch, open_sim, options, read_all};
    use super::*;
    use crate::disk::SimDisk;
    use crate::producer::Origin;

    fn pair() -> (Log, Log) {
        let disk = SimDisk::new(0);
        let mut small = options("/a/topic-0");
        small.config.segment_bytes = 700;
        let source = open_sim(&disk, small);
        let copy = open_sim(&disk, options("/b/topic-0.x-future"));
        (source, copy)
    }

    fn copy_all(copy: &Log, source: &Log) {
        for _ in 0..1000 {
            if copy.copy_from(source, 300, 1_000).unwrap().caught_up {
                return;
            }
        }
        panic!("the copy does not catch up");
    }

    #[test]
    fn copy_tracks_appends_deletions_and_truncations() {
        let (source, copy) = pair();
        for number in 0..30 {
            source.append_as_leader(&[batch(3, 50)], number / 10, Origin::Client, 1_000).unwrap();
        }
        copy_all(&copy, &source);
        assert_eq!(read_all(&copy, 0), read_all(&source, 0));
        assert_eq!(copy.epochs(), source.epochs());
        // A new leader lacks the last records and appends others.
        source.truncate_to(70, 1_000).unwrap();
        for _ in 0..10 {
            source.append_as_leader(&[batch(3, 70)], 5, Origin::Client, 1_000).unwrap();
        }
        source.set_high_watermark(60);
        source.increment_start_offset(31).unwrap();
        copy_all(&copy, &source);
        assert_eq!(read_all(&copy, 31), read_all(&source, 31));
        assert_eq!(copy.epochs(), source.epochs());
        assert_eq!((copy.start_offset(), copy.end_offset()), (31, source.end_offset()));
    }

    #[test]
    fn copy_below_source_start_restarts() {
        let (source, copy) = pair();
        append(&source, batch(3, 50));
        copy_all(&copy, &source);
        source.truncate_fully_and_start_at(100, 1_000).unwrap();
        append(&source, batch(3, 50));
        copy_all(&copy, &source);
        assert_eq!(read_all(&copy, 100), [(100, 102)]);
        assert_eq!(copy.start_offset(), 100);
    }

    #[test]
    fn copy_replaces_log() {
        let (log, copy) = pair();
        for _ in 0..10 {
            append(&log, batch(3, 50));
        }
        log.flush(6).unwrap();
        copy_all(&copy, &log);
        let end = log.end_offset();
        let before =
            ReadRequest { offset: 0, max_bytes: 500, upper: end, min_one: true, aborted: false };
        let range = log.read(&before).unwrap().range.unwrap();
        copy.rename_dir(std::path::Path::new("/b/topic-0")).unwrap();
        log.exchange(&copy);
        assert_eq!(log.dir(), std::path::Path::new("/b/topic-0"));
        assert_eq!((log.recovery_point(), copy.recovery_point()), (0, 6));
        copy.delete().unwrap();
        assert!(!log.has_failed() && copy.has_failed());
        assert!(!range.read().unwrap().is_empty(), "an earlier range should stay readable");
        append(&log, batch(3, 50));
        assert_eq!(read_all(&log, 0).len(), 11);
        log.flush_all().unwrap();
        assert_eq!(log.recovery_point(), end + 3);
    }
}
