//! Appends by the leader and by followers.

use barnabas_bugs::{Bug, Unpoisoned, is_seeded};
use barnabas_records::{BatchError, EncodedBatch, HEADER_LEN, RecordBatch};
use bytes::Bytes;

use super::producers::{ProducerCheck, Reset};
use super::{AppendError, Log, LogConfig, View, Writer};
use crate::disk::{DiskError, Severity};
use crate::producer::Origin;
use crate::segment::{PendingBatch, can_hold};

/// The outcome of an accepted append.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Appended {
    /// The batch duplicates a recent one and was not appended. Holds the original offsets.
    Duplicate(AppendInfo),
    /// The batches are in the log, in the page cache.
    Written(AppendInfo),
}

impl Appended {
    /// The offsets for the producer's response.
    #[must_use]
    pub fn info(&self) -> &AppendInfo {
        match self {
            Self::Duplicate(info) | Self::Written(info) => info,
        }
    }
}

/// The offsets and size of an append.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AppendInfo {
    /// Offset of the first record.
    pub first_offset: i64,
    /// Offset of the last record.
    pub last_offset: i64,
    /// Largest timestamp, in milliseconds, or -1 if there is none.
    pub max_timestamp: i64,
    /// Start of the log.
    pub log_start_offset: i64,
    /// End of the log after the append.
    pub log_end_offset: i64,
    /// Bytes appended.
    pub bytes: u64,
    /// A batch belongs to a transaction.
    pub is_transactional: bool,
    /// A segment was closed: a flush up to `first_offset` is due.
    pub rolled: bool,
}

impl Log {
    /// Appends batches at the end, giving them offsets and the leader's epoch. They must have
    /// passed validation; their checksums are not computed again and their records not copied.
    ///
    /// All batches are appended or none. `now_ms` ages segments without timestamps. A producer
    /// reset must be the last batch.
    ///
    /// # Errors
    ///
    /// See [`AppendError`]; nothing was appended.
    pub fn append_as_leader(
        &self,
        batches: &[EncodedBatch],
        leader_epoch: i32,
        origin: Origin,
        now_ms: i64,
    ) -> Result<Appended, AppendError> {
        let mut writer = self.writer.lock().unpoisoned();
        let mut next = self.end_offset();
        let mut pending = batches.iter().map(|batch| {
            let mut header = batch.header();
            header.base_offset = next;
            header.partition_leader_epoch = leader_epoch;
            next = header.next_offset();
            let [_, payload] = batch.parts();
            PendingBatch { header, payload }
        });
        if batches.len() == 1 {
            return self.append(&mut writer, pending.next().as_slice(), origin, now_ms);
        }
        self.append(&mut writer, &pending.collect::<Vec<_>>(), origin, now_ms)
    }

    /// Appends the leader's batches unchanged, stopping before any with an epoch above
    /// `leader_epoch`. A partial trailing batch is ignored. An empty log restarts at a first batch
    /// that straddles its start offset, because the leader's log starts inside that batch.
    ///
    /// # Errors
    ///
    /// See [`AppendError`]. Batches whose offsets do not fit one segment, or that surround a
    /// producer reset, are appended in parts, and the parts before a failure remain.
    pub fn append_as_follower(
        &self,
        records: &Bytes,
        leader_epoch: i32,
        now_ms: i64,
    ) -> Result<Option<AppendInfo>, AppendError> {
        self.restart_at_straddling(records, leader_epoch, now_ms)?;
        let mut writer = self.writer.lock().unpoisoned();
        let batches = self.parse_replicated(records, leader_epoch)?;
        let appending: Vec<PendingBatch<'_>> = batches
            .iter()
            .map(|batch| PendingBatch {
                header: batch.header,
                payload: &batch.bytes()[HEADER_LEN..],
            })
            .collect();
        let (mut rest, mut total, floor) =
            (appending.as_slice(), None, self.config.load().epoch_floor);
        while !rest.is_empty() {
            let count = count_in_next_segment(&self.view.lock().unpoisoned(), rest);
            let (part, later) = rest.split_at(count_until_reset(&rest[..count], floor));
            let info = *self.append(&mut writer, part, Origin::Replication, now_ms)?.info();
            total = Some(total.map_or(info, |before: AppendInfo| AppendInfo {
                first_offset: before.first_offset,
                max_timestamp: before.max_timestamp.max(info.max_timestamp),
                bytes: before.bytes + info.bytes,
                is_transactional: before.is_transactional || info.is_transactional,
                rolled: before.rolled || info.rolled,
                ..info
            }));
            rest = later;
        }
        Ok(total)
    }

    /// The segment list keeps the old start, so that a crash exposes no records below it.
    fn restart_at_straddling(
        &self,
        records: &Bytes,
        leader_epoch: i32,
        now_ms: i64,
    ) -> Result<(), AppendError> {
        let (start, end) = (self.start_offset(), self.end_offset());
        if start != end || records.len() < HEADER_LEN {
            return Ok(());
        }
        let Ok(first) = RecordBatch::parse(records) else { return Ok(()) };
        let straddles = first.header.base_offset < end && first.header.next_offset() > end;
        if !straddles || first.header.partition_leader_epoch > leader_epoch {
            return Ok(());
        }
        first.verify()?;
        if self.has_failed() {
            return Err(AppendError::Offline);
        }
        let mut listing = self.listing();
        self.update_list(&mut listing)?;
        let mut writer = self.writer.lock().unpoisoned();
        self.unlist_truncated(&mut listing, 0, start, first.header.base_offset)?;
        self.start_at_locked(&mut writer, first.header.base_offset, now_ms)?;
        Ok(())
    }

    fn parse_replicated(
        &self,
        records: &Bytes,
        leader_epoch: i32,
    ) -> Result<Vec<RecordBatch>, AppendError> {
        let mut rest = records.clone();
        let mut end = self.end_offset();
        let mut batches = Vec::new();
        while !rest.is_empty() {
            let batch = match RecordBatch::parse(&rest) {
                Ok(batch) => batch,
                Err(BatchError::Truncated) => break,
                Err(error) => return Err(error.into()),
            };
            if batch.header.partition_leader_epoch > leader_epoch {
                break;
            }
            batch.verify()?;
            let offset = batch.header.base_offset;
            if offset < end || batch.header.last_offset_delta < 0 {
                return Err(AppendError::OffsetOutOfOrder { offset, end });
            }
            end = batch.header.next_offset();
            rest = rest.slice(batch.header.size()..);
            batches.push(batch);
        }
        Ok(batches)
    }

    fn append(
        &self,
        writer: &mut Writer,
        batches: &[PendingBatch<'_>],
        origin: Origin,
        now_ms: i64,
    ) -> Result<Appended, AppendError> {
        if self.has_failed() {
            return Err(AppendError::Offline);
        }
        self.touch();
        // Borrowed, since most logs share the config and its reference count.
        let config = self.config.load();
        let rolled_at_floor = match config.epoch_floor.zip(batches.first()) {
            Some((floor, first)) => self.cross_floor(writer, first, floor, now_ms)?,
            None => false,
        };
        let view = self.view.lock().unpoisoned().clone();
        let Some(mut info) = summary(batches, &view) else {
            return Err(BatchError::Truncated.into());
        };
        // The leader has checked replicated batches, and a fetch may return several at once.
        if info.bytes > config.segment_bytes && origin != Origin::Replication {
            return Err(AppendError::TooLarge { bytes: info.bytes, max: config.segment_bytes });
        }
        if !can_hold(info.first_offset, info.last_offset) && !is_seeded(Bug::AppendAcrossGaps) {
            return Err(BatchError::MalformedRecord("too many offsets for one segment").into());
        }
        let checked = match self.check_producers(batches, origin)? {
            ProducerCheck::Duplicate(batch) => {
                info.first_offset = batch.first_offset();
                info.last_offset = batch.last_offset;
                info.max_timestamp = batch.timestamp;
                info.log_end_offset = view.end;
                info.bytes = 0;
                return Ok(Appended::Duplicate(info));
            }
            ProducerCheck::Accepted(checked) => checked,
        };
        self.sync_topic_id(writer)?;
        info.rolled = self.roll_if_due(writer, &view, &info, &config, now_ms)?;
        let view = if info.rolled { self.view.lock().unpoisoned().clone() } else { view };
        info.rolled |= rolled_at_floor;
        let active = view.active();
        if checked.has_abort() {
            active.load_aborted()?;
        }
        self.record_epochs(batches.iter().map(|batch| &batch.header));
        active.append(batches, &config, now_ms).inspect_err(|failure| {
            if !failure.clean {
                self.fail();
            }
        })?;
        self.view.lock().unpoisoned().end = info.log_end_offset;
        let is_reset = self.update_producers(checked, active, info.log_end_offset);
        // Apache Kafka and 0.3.0 ignore a reset that they replay. They start from a snapshot, and
        // keep those at segment bases. The append has succeeded even if the roll fails.
        if is_reset && let Err(error) = self.roll_locked(writer, info.log_end_offset, now_ms) {
            let partition = &self.partition;
            tracing::warn!(%partition, %error, "failed to roll the log after a producer reset");
        }
        Ok(Appended::Written(info))
    }

    /// Records that outlive their topic id would pass for those of a recreated topic.
    fn sync_topic_id(&self, writer: &mut Writer) -> Result<(), DiskError> {
        if writer.has_unsynced_topic_id && !is_seeded(Bug::SkipTopicIdSync) {
            let dir = self.partition_dir();
            self.sync_for_append(|| dir.sync_topic_id())?;
            self.sync_for_append(|| dir.disk().sync_dir(&dir.dir()))?;
            writer.has_unsynced_topic_id = false;
        }
        Ok(())
    }

    fn roll_if_due(
        &self,
        writer: &mut Writer,
        view: &View,
        info: &AppendInfo,
        config: &LogConfig,
        now_ms: i64,
    ) -> Result<bool, AppendError> {
        let (active, end) = (view.active(), view.end);
        let due =
            active.should_roll(info.bytes, info.max_timestamp, info.last_offset, config, now_ms)?;
        if due {
            let base = next_base(end, info.first_offset, info.last_offset);
            if base > end {
                // Recovery accepts this gap, so it must not hide a lost tail.
                self.sync_for_append(|| active.file()?.sync())?;
            }
            self.roll_locked(writer, base, now_ms)?;
        }
        Ok(due)
    }

    /// A failed sync fails the log, as in [`Log::flush`].
    pub(super) fn sync_for_append(
        &self,
        sync: impl Fn() -> Result<(), DiskError>,
    ) -> Result<(), DiskError> {
        sync().inspect_err(|error| {
            if !matches!(error.severity(), Severity::Full | Severity::Transient) {
                self.fail();
            }
        })
    }
}

/// The base offset of a new segment for `first..=last`. Prefers the log end even before a
/// compaction gap, which recovery would otherwise mistake for lost records.
fn next_base(end: i64, first: i64, last: i64) -> i64 {
    if can_hold(end, last) { end } else { first }
}

/// The number of leading batches whose offsets fit the same segment as the first one.
fn count_in_next_segment(view: &View, batches: &[PendingBatch<'_>]) -> usize {
    if is_seeded(Bug::AppendAcrossGaps) {
        return batches.len();
    }
    let Some((PendingBatch { header, .. }, rest)) = batches.split_first() else { return 0 };
    let mut base = view.active().base();
    if !can_hold(base, header.last_offset()) {
        base = next_base(view.end, header.base_offset, header.last_offset());
    }
    1 + rest.partition_point(|batch| can_hold(base, batch.header.last_offset()))
}

/// The number of leading batches before the first point at which the producers may be reset.
fn count_until_reset(batches: &[PendingBatch<'_>], floor: Option<i32>) -> usize {
    let is_local = |it: &PendingBatch<'_>| {
        floor.is_some_and(|floor| it.header.partition_leader_epoch >= floor)
    };
    let last = batches.windows(2).position(|pair| {
        Reset::of(&pair[0].header, pair[0].payload).is_some()
            || is_local(&pair[0]) != is_local(&pair[1])
    });
    last.map_or(batches.len(), |at| at + 1)
}

/// `None` if there are no batches.
fn summary(batches: &[PendingBatch<'_>], view: &View) -> Option<AppendInfo> {
    let (first, last) = (batches.first()?, batches.last()?);
    Some(AppendInfo {
        first_offset: first.header.base_offset,
        last_offset: last.header.last_offset(),
        max_timestamp: batches.iter().map(|b| b.header.max_timestamp).max().unwrap_or(-1),
        log_start_offset: view.start,
        log_end_offset: last.header.next_offset(),
        bytes: batches.iter().map(|batch| batch.header.size() as u64).sum(),
        is_transactional: batches.iter().any(|batch| batch.header.is_transactional()),
        rolled: false,
    })
}
