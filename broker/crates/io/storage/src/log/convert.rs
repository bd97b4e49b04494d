//! Segments with records of formats 0 and 1 are written anew when the log is opened: from then on
//! everything that reads a log meets batches of format 2 only, and so does Apache Kafka.

use std::sync::Arc;

use barnabas_records::{EncodedBatch, MAX_COMPACTED_BYTES, MessageConverter};

use super::LogError;
use super::recovery::Recovery;
use super::replace::{Staged, sweep};
use crate::disk::DiskError;
use crate::epoch::EpochCache;
use crate::segment::{Appending, Frames, Segment, Stored, WalkError, has_message};

/// Batches are written when there are so many bytes of them.
const WRITE_BYTES: usize = 1 << 20;

impl Recovery<'_> {
    /// Converts what has such records. They can only lie below the first leader epoch, which came
    /// with format 2: other segments are not looked at.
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

    /// The offset below which such records may be; `None` if there are none.
    fn may_have_messages_below(&self) -> Result<Option<i64>, LogError> {
        let first = &self.segments[0];
        let start = self.options.log_start_offset.max(first.base());
        let epochs = self.epochs.as_ref().and_then(|epochs| epochs.entries().first());
        let known_from = epochs.map_or(i64::MAX, |epoch| epoch.start_offset);
        if known_from > start {
            return Ok(Some(known_from));
        }
        // The first epoch moves up with the start of the log, the segment that holds it stays.
        let is_old =
            start > first.base() && has_message_below(first, i64::MIN, &mut EpochCache::default())?;
        Ok(is_old.then_some(start))
    }

    /// Writes a segment anew and puts that in its place. Batches that were messages get the leader
    /// epoch before them, else 0: followers ask for an epoch that a batch of theirs has.
    fn convert(&self, old: &Segment, epochs: &mut EpochCache) -> Result<Segment, LogError> {
        sweep(self.partition_dir)?;
        let staged = Staged::create(self.partition_dir, old.base(), old.created_ms())?;
        let written = self.write_batches(old, &staged.segment, epochs).and_then(|()| {
            staged.finish()?;
            Ok(())
        });
        if let Err(error) = written {
            staged.discard()?;
            return Err(error);
        }
        staged.take_place_of(old)?;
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
        old.aborted(old.base(), i64::MAX, &mut aborted)?;
        aborted.into_iter().for_each(|txn| output.add_aborted(txn));
        let (mut pending, mut pending_bytes, mut next) = (Vec::new(), 0, old.base());
        let mut is_announced = false;
        loop {
            let position = frames.position();
            let epoch = epochs.latest().map_or(0, |latest| latest.epoch);
            let batches = match frames.next() {
                Ok(Some(Stored::Message(message))) => {
                    // Only the checksum tells a message from a batch whose magic byte was zeroed.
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
                    tracing::warn!(dir = %dir.display(), position, %reason, "cut off a torn end");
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

    /// Whether what follows an offset was never durable: then a crash may have left it in part.
    fn is_torn_end(&self, next: i64) -> bool {
        !self.options.clean_shutdown && next >= self.options.recovery_point
    }

    fn write(&self, output: &Segment, batches: &mut Vec<EncodedBatch>) -> Result<(), LogError> {
        let appending = |batch| {
            let [_, payload] = EncodedBatch::parts(batch);
            Appending { header: batch.header(), payload }
        };
        let appending: Vec<Appending<'_>> = batches.iter().map(appending).collect();
        output.append(&appending, &self.options.config).map_err(|failure| failure.error)?;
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
