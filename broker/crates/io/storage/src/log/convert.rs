//! Converts segments with format 0 and 1 records when the log is opened, so that all later readers,
//! including Apache Kafka, see only format 2.

use std::sync::Arc;

use barnabas_records::{EncodedBatch, MAX_COMPACTED_BYTES, MessageConverter};

use super::LogError;
use super::recovery::Recovery;
use super::replace::{StagedSegment, remove_staged_files};
use crate::disk::{DiskError, ReadMode};
use crate::epoch::EpochCache;
use crate::segment::{Frames, PendingBatch, Segment, Stored, WalkError, has_message};

/// Write buffer size, bytes.
const WRITE_BYTES: usize = 1 << 20;

impl Recovery<'_> {
    /// Converts the segments with legacy records. Leader epochs were introduced with format 2, so
    /// only segments below the first epoch are checked.
    pub(super) fn convert_messages(&mut self) -> Result<(), LogError> {
        let Some(until) = self.may_have_messages_below()? else { return Ok(()) };
        let mut added = EpochCache::default();
        for index in 0..self.segments.len() {
            let segment = Arc::clone(&self.segments[index]);
            if segment.base() >= until {
                break;
            }
            if has_message_below(&segment, until, &mut added)? {
                self.segments[index] = Arc::new(self.convert(&segment, &mut added)?);
            } else {
                segment.release()?;
            }
        }
        if let Some(epochs) = self.epochs.as_mut().filter(|_| added.latest().is_some()) {
            for entry in epochs.entries() {
                added.assign(entry.epoch, entry.start_offset);
            }
            *epochs = added;
            self.epochs_dirty = true;
        }
        Ok(())
    }

    /// The offset below which legacy records may exist, if any.
    fn may_have_messages_below(&self) -> Result<Option<i64>, LogError> {
        let first = &self.segments[0];
        let start = self.options.log_start_offset.max(first.base());
        let epochs = self.epochs.as_ref().and_then(|epochs| epochs.entries().first());
        let first_epoch_start = epochs.map_or(i64::MAX, |epoch| epoch.start_offset);
        if first_epoch_start > start {
            return Ok(Some(first_epoch_start));
        }
        // The first epoch advances with the log start, but the first segment may still hold older
        // records.
        let is_old =
            start > first.base() && has_message_below(first, i64::MIN, &mut EpochCache::default())?;
        Ok(is_old.then_some(start))
    }

    /// Rewrites and replaces a segment. Converted batches get the preceding leader epoch, or 0,
    /// because followers send their last batch's epoch.
    fn convert(&self, old: &Segment, epochs: &mut EpochCache) -> Result<Segment, LogError> {
        remove_staged_files(self.partition_dir)?;
        let staged = StagedSegment::create(self.partition_dir, old.base(), old.created_ms())?;
        let written = self.write_batches(old, &staged.segment, epochs).and_then(|()| {
            staged.finish()?;
            Ok(())
        });
        if let Err(error) = written {
            staged.discard()?;
            return Err(error);
        }
        staged.replace_segment(old)?;
        let (base, size) = (old.base(), staged.segment.size());
        Ok(Segment::open(Arc::clone(self.partition_dir), base, size, old.created_ms()))
    }

    fn write_batches(
        &self,
        old: &Segment,
        output: &Segment,
        epochs: &mut EpochCache,
    ) -> Result<(), LogError> {
        let mut frames = Frames::new(old.file()?, old.size());
        let mut converter = MessageConverter::new(MAX_COMPACTED_BYTES);
        let mut aborted = Vec::new();
        old.aborted(ReadMode::Sequential, old.base(), i64::MAX, &mut aborted)
            .map_err(|error| error.into_disk(self.partition_dir))?;
        aborted.into_iter().for_each(|txn| output.add_aborted(txn));
        let (mut pending, mut pending_bytes, mut next) = (Vec::new(), 0, old.base());
        let mut is_announced = false;
        loop {
            let position = frames.position();
            let epoch = epochs.latest().map_or(0, |latest| latest.epoch);
            let batches = match frames.next() {
                Ok(Some(Stored::Message(message))) => {
                    // Only the checksum distinguishes a message from a batch whose magic byte was
                    // zeroed.
                    if !std::mem::replace(&mut is_announced, true) {
                        self.announce(old);
                    }
                    next = message.offset.saturating_add(1);
                    let added = converter.add(&message, epoch);
                    added.map_err(|reason| WalkError::Invalid { position, reason })
                }
                Ok(Some(Stored::Batch(batch))) => {
                    next = batch.header.next_offset();
                    Ok(converter.finish().into_iter().chain([(&batch).into()]).collect())
                }
                Ok(None) => break,
                Err(error) => Err(error),
            };
            let batches: Vec<EncodedBatch> = match batches {
                Ok(batches) => batches,
                Err(WalkError::Invalid { position, reason }) if self.is_torn_end(next) => {
                    let dir = self.partition_dir.dir();
                    tracing::warn!(dir = %dir.display(), position, %reason, "truncated torn tail");
                    break;
                }
                Err(error) => return Err(LogError::from_walk(self.partition_dir.dir(), error)),
            };
            for batch in batches {
                let header = batch.header();
                epochs.assign(header.partition_leader_epoch, header.base_offset);
                pending_bytes += batch.size();
                pending.push(batch);
            }
            if pending_bytes >= WRITE_BYTES {
                self.write(output, &mut pending)?;
                pending_bytes = 0;
            }
        }
        pending.extend(converter.finish().inspect(|batch| {
            let header = batch.header();
            epochs.assign(header.partition_leader_epoch, header.base_offset);
        }));
        self.write(output, &mut pending)
    }

    fn announce(&self, old: &Segment) {
        let dir = self.partition_dir.dir();
        tracing::info!(
            dir = %dir.display(),
            segment = old.base(),
            bytes = old.size(),
            "converting records of a format from before Kafka 0.11"
        );
    }

    /// Whether data from `next` on was never synced, so that a crash may have torn it.
    fn is_torn_end(&self, next: i64) -> bool {
        !self.options.clean_shutdown && next >= self.options.recovery_point
    }

    fn write(&self, output: &Segment, batches: &mut Vec<EncodedBatch>) -> Result<(), LogError> {
        let appending = |batch| {
            let [_, payload] = EncodedBatch::parts(batch);
            PendingBatch { header: batch.header(), payload }
        };
        let appending: Vec<PendingBatch<'_>> = batches.iter().map(appending).collect();
        output.append(&appending, &self.options.config, -1).map_err(|failure| failure.error)?;
        batches.clear();
        Ok(())
    }
}

fn has_message_below(
    segment: &Segment,
    until: i64,
    epochs: &mut EpochCache,
) -> Result<bool, DiskError> {
    let size = segment.size();
    Ok(size > 0 && has_message(segment.file()?.as_ref(), size, until, epochs)?)
}
