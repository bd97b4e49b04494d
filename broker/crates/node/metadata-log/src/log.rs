//! The on-disk metadata log and its snapshots.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_metadata::METADATA_TOPIC;
use barnabas_quorum::{ControlRecord, Epoch, LogPosition, LogView};
use barnabas_records::{BatchError, Batches};
use barnabas_storage::directory::TopicPartition;
use barnabas_storage::{AppendError, Disk, Log, LogConfig, OpenOptions, ReadRequest};
use barnabas_wire::Uuid;
use bytes::Bytes;

use super::batch::{BatchContent, DecodedBatch, decode};
use super::integrity::Segments;
use super::snapshot::{self, IncomingSnapshot};
use super::watermark::{Watermark, WatermarkFile};
use super::{MetadataError, MetadataOptions, state};

/// Directory of the metadata log in `metadata.log.dir`.
pub const METADATA_DIR: &str = "__cluster_metadata-0";

/// Read size during replay.
const REPLAY_BYTES: usize = 1 << 20;

/// The log and its snapshots.
#[derive(Debug)]
pub(super) struct MetadataLog {
    pub(super) disk: Arc<dyn Disk>,
    pub(super) dir: PathBuf,
    log: Log,
    /// IDs and sizes, oldest first. Excludes the bootstrap snapshot.
    snapshots: Vec<(LogPosition, u64)>,
    incoming: Option<IncomingSnapshot>,
    watermark: WatermarkFile,
}

impl MetadataLog {
    /// Opens and syncs the log, truncating a torn tail. Fails if synced data is corrupt or missing.
    pub(super) fn open(options: &MetadataOptions) -> Result<Self, MetadataError> {
        let disk = Arc::clone(&options.disk);
        let dir = options.dir.join(METADATA_DIR);
        disk.create_dir(&dir)?;
        let mut snapshots = Vec::new();
        for id in snapshot::list(disk.as_ref(), &dir)? {
            if id != LogPosition::BOOTSTRAP {
                snapshots.push((id, size_of(disk.as_ref(), &dir, id)?));
            }
        }
        let newest = snapshots.last().map(|(id, _)| *id);
        let stored = check(options, &dir, newest)?;
        let log = Log::open(&disk, open_options(options, &dir))?;
        let end = end_of(&log, newest);
        if let Some(newest) = newest
            && (end.offset < newest.offset || end.epoch < newest.epoch)
        {
            // The node crashed between freezing a fetched snapshot and resetting the log. The log
            // may extend past the snapshot with uncommitted records.
            log.truncate_fully_and_start_at(newest.offset, options.clock.wall_ms())?;
        }
        let synced = end_of(&log, newest);
        log.flush(synced.offset)?;
        // Later updates are not synced, so this watermark must cover the entire current log.
        let stored = Watermark { committed: stored.committed, synced, closed_bytes: 0 };
        let directory = options.quorum.directory;
        let watermark = WatermarkFile::create(disk.as_ref(), &options.dir, directory, stored)?;
        let mut metadata = Self { disk, dir, log, snapshots, incoming: None, watermark };
        metadata.remove_obsolete_snapshots()?;
        Ok(metadata)
    }

    pub(super) fn read_snapshot(
        &self,
        id: LogPosition,
    ) -> Result<Option<snapshot::Snapshot>, MetadataError> {
        let path = self.dir.join(snapshot::file_name(id));
        let mut read = snapshot::read(self.disk.as_ref(), &path)?;
        if let Some(snapshot) = read.as_mut().filter(|_| is_seeded(Bug::LoseRecordOfSnapshot)) {
            snapshot.records.pop();
        }
        Ok(read)
    }

    /// Appends batches with preassigned offsets and epochs. Returns their control records.
    pub(super) fn append(
        &self,
        records: &Bytes,
        epoch: Epoch,
        now_ms: i64,
    ) -> Result<Vec<(i64, ControlRecord)>, MetadataError> {
        let before = self.log.end_offset();
        check_contiguous(records, before)?;
        self.log.append_as_follower(records, epoch.0, now_ms)?;
        let after = self.log.end_offset();
        let mut control = Vec::new();
        for batch in Batches::new(records.clone()).flatten() {
            let appended = (before..after).contains(&batch.header.base_offset);
            if appended
                && batch.header.is_control()
                && let BatchContent::Control(found) = decode(&batch, METADATA_DIR)?.content
            {
                control.extend((batch.header.base_offset..).zip(found));
            }
        }
        Ok(control)
    }

    /// Syncs the log and returns its end offset.
    pub(super) fn flush(&mut self, high_watermark: Option<i64>) -> Result<i64, MetadataError> {
        let end = self.end();
        self.log.flush(end.offset)?;
        self.watermark.advance(end, high_watermark)?;
        Ok(end.offset)
    }

    pub(super) fn close(&mut self, high_watermark: Option<i64>) -> Result<(), MetadataError> {
        self.flush(high_watermark)?;
        self.log.close()?;
        self.watermark.close(self.log.size())?;
        Ok(())
    }

    pub(super) fn truncate(&self, end_offset: i64, now_ms: i64) -> Result<(), MetadataError> {
        let before = self.log.end_offset();
        self.log.truncate_to(end_offset, now_ms)?;
        let end = self.log.end_offset();
        if end < before {
            tracing::warn!(before, end, "truncated the metadata log to match the leader");
        }
        Ok(())
    }

    pub(super) fn size(&self) -> u64 {
        self.log.size()
    }

    /// Visits the batches in `from..to` in order.
    pub(super) fn replay(
        &self,
        from: i64,
        to: i64,
        mut visit: impl FnMut(DecodedBatch) -> Result<(), MetadataError>,
    ) -> Result<(), MetadataError> {
        let mut offset = from;
        while offset < to {
            let bytes = self.read(offset, to, REPLAY_BYTES)?;
            let before = offset;
            for batch in Batches::new(bytes) {
                let batch = batch.map_err(|source| MetadataError::Batch {
                    location: METADATA_DIR.to_owned(),
                    source,
                })?;
                if batch.header.base_offset >= offset && batch.header.next_offset() <= to {
                    offset = batch.header.next_offset();
                    visit(decode(&batch, METADATA_DIR)?)?;
                }
            }
            if offset == before {
                return Err(MetadataError::Gap { offset, end: to });
            }
        }
        Ok(())
    }

    /// Reads batches. The first batch is returned even if it exceeds `max_bytes`.
    pub(super) fn read(
        &self,
        offset: i64,
        upper: i64,
        max_bytes: usize,
    ) -> Result<Bytes, MetadataError> {
        let request = ReadRequest { offset, max_bytes, upper, min_one: true, aborted: false };
        match self.log.read(&request)?.range {
            Some(range) => Ok(range.read()?),
            None => Ok(Bytes::new()),
        }
    }

    pub(super) fn write_incoming(
        &mut self,
        id: LogPosition,
        position: u64,
        bytes: &Bytes,
    ) -> Result<(), MetadataError> {
        if position == 0 {
            // Delete the abandoned file first, because it may have the same name.
            self.abandon_incoming();
            self.incoming = Some(IncomingSnapshot::create(&self.disk, &self.dir, id)?);
        }
        match &self.incoming {
            Some(incoming) if incoming.id == id => incoming.write(position, bytes),
            _ => Err(MetadataError::NoTransfer(snapshot::file_name(id))),
        }
    }

    /// Deletes the partly fetched snapshot, if there is one.
    pub(super) fn abandon_incoming(&mut self) {
        self.incoming = None;
    }

    /// Freezes the fetched snapshot and restarts the log at its end. A crash at any step leaves a
    /// state that [`MetadataLog::open`] completes.
    pub(super) fn install_incoming(
        &mut self,
        id: LogPosition,
        now_ms: i64,
    ) -> Result<snapshot::Snapshot, MetadataError> {
        let incoming = self.incoming.take().filter(|incoming| incoming.id == id);
        let incoming =
            incoming.ok_or_else(|| MetadataError::NoTransfer(snapshot::file_name(id)))?;
        let mut snapshot = incoming.finish()?;
        self.log.truncate_fully_and_start_at(id.offset, now_ms)?;
        self.log.flush_all()?;
        let size = size_of(self.disk.as_ref(), &self.dir, id)?;
        for (old, _) in std::mem::replace(&mut self.snapshots, vec![(id, size)]) {
            if old != id || is_seeded(Bug::FetchMetadataTwice) {
                self.remove_snapshot(old)?;
            }
        }
        if is_seeded(Bug::LoseRecordOfSnapshot) {
            snapshot.records.pop();
        }
        Ok(snapshot)
    }

    /// Registers a newly written snapshot.
    pub(super) fn add_snapshot(&mut self, id: LogPosition) -> Result<(), MetadataError> {
        let size = size_of(self.disk.as_ref(), &self.dir, id)?;
        self.snapshots.retain(|(stored, _)| *stored != id);
        self.snapshots.push((id, size));
        self.snapshots.sort_unstable_by_key(|(id, _)| (id.offset, id.epoch));
        // A fetched snapshot may have been installed while this one was written.
        self.remove_obsolete_snapshots()
    }

    /// Deletes snapshots that end before the log start offset, except the newest.
    fn remove_obsolete_snapshots(&mut self) -> Result<(), MetadataError> {
        while let [(oldest, _), _, ..] = self.snapshots[..]
            && oldest.offset < self.log.start_offset()
        {
            self.snapshots.remove(0);
            self.remove_snapshot(oldest)?;
        }
        Ok(())
    }

    /// Deletes the oldest snapshots that exceed size or time retention, and advances the log start
    /// offset. Always keeps the newest snapshot.
    pub(super) fn clean(
        &mut self,
        retention_bytes: i64,
        retention_ms: i64,
        now_ms: i64,
    ) -> Result<(), MetadataError> {
        while let [(oldest, _), (next, _), ..] = self.snapshots[..] {
            let bytes = self.size() + self.snapshots.iter().map(|(_, size)| size).sum::<u64>();
            let large = u64::try_from(retention_bytes).is_ok_and(|limit| bytes > limit);
            if !large && (retention_ms < 0 || !self.is_expired(oldest, now_ms - retention_ms)) {
                break;
            }
            self.snapshots.remove(0);
            self.remove_snapshot(oldest)?;
            self.log.set_high_watermark(next.offset);
            self.log.increment_start_offset(next.offset)?;
        }
        self.log.apply_retention(now_ms)?;
        self.log.remove_deleted(now_ms)?;
        Ok(())
    }

    /// Whether a superseded snapshot is older than `limit_ms` or unreadable.
    fn is_expired(&self, id: LogPosition, limit_ms: i64) -> bool {
        let path = self.dir.join(snapshot::file_name(id));
        match snapshot::read_timestamp_ms(self.disk.as_ref(), &path) {
            Ok(timestamp_ms) => timestamp_ms < limit_ms,
            Err(error) => {
                tracing::warn!(%error, "deleting a superseded snapshot that cannot be read");
                true
            }
        }
    }

    fn remove_snapshot(&self, id: LogPosition) -> Result<(), MetadataError> {
        match self.disk.remove_file(&self.dir.join(snapshot::file_name(id))) {
            Err(error) if !error.is_not_found() => Err(error.into()),
            _ => Ok(()),
        }
    }
}

/// Fails if synced metadata is corrupt or missing. Returns the watermark.
fn check(
    options: &MetadataOptions,
    dir: &Path,
    snapshot: Option<LogPosition>,
) -> Result<Watermark, MetadataError> {
    let (disk, is_controller) = (options.disk.as_ref(), options.quorum.is_controller);
    let epoch = state::find(disk, dir)?.map(|election| election.epoch);
    let segments = Segments::scan(disk, dir, epoch)?;
    // The quorum does not depend on a broker's copy, so a broker may restart with an empty log.
    let starts_over = !is_controller && snapshot.is_none() && segments.is_empty();
    if starts_over || is_seeded(Bug::ReplayWithoutSnapshot) {
        return Ok(Watermark::default());
    }
    let watermark = Watermark::load(disk, &options.dir, options.quorum.directory);
    let checked = segments.check(dir, snapshot, watermark, epoch);
    checked.map_err(|loss| MetadataError::Lost { loss, is_controller })?;
    Ok(watermark.unwrap_or_default())
}

fn open_options(options: &MetadataOptions, dir: &Path) -> OpenOptions {
    let partition = TopicPartition::new(METADATA_TOPIC, 0);
    OpenOptions {
        topic_id: Some(Uuid::METADATA_TOPIC),
        config: LogConfig {
            segment_bytes: options.segment_bytes,
            segment_ms: options.segment_ms,
            retention_ms: -1,
            retention_bytes: -1,
            delete: false,
            ..LogConfig::default()
        },
        is_never_compacted: true,
        clean_shutdown: false,
        ..OpenOptions::new(dir.to_path_buf(), partition, options.clock.wall_ms())
    }
}

/// Rejects offset gaps. The metadata log is not compacted, and checksums do not cover offsets.
fn check_contiguous(records: &Bytes, mut end: i64) -> Result<(), AppendError> {
    if is_seeded(Bug::FetchMetadataTwice) {
        return Ok(());
    }
    for batch in Batches::new(records.clone()) {
        let header = batch?.header;
        if header.base_offset != end {
            return Err(AppendError::OffsetOutOfOrder { offset: header.base_offset, end });
        }
        end = header.next_offset();
    }
    Ok(())
}

/// Checks the batches that were read for a fetch at `offset`, which may be inside the first one.
pub(super) fn verify_served(records: &Bytes, offset: i64) -> Result<(), BatchError> {
    Batches::new(records.clone()).try_for_each(|batch| batch?.verify())?;
    let first = Batches::new(records.clone()).next().transpose()?;
    let start = first.map_or(offset, |batch| batch.header.base_offset.min(offset));
    check_contiguous(records, start).map_err(|_| BatchError::MalformedRecord("offset out of order"))
}

/// An empty log ends in the epoch of its newest snapshot.
fn end_of(log: &Log, snapshot: Option<LogPosition>) -> LogPosition {
    let snapshot = snapshot.map_or(Epoch(0), |id| id.epoch);
    let epoch = log.latest_epoch().map_or(snapshot, |entry| Epoch(entry.epoch));
    LogPosition { offset: log.end_offset(), epoch }
}

fn size_of(disk: &dyn Disk, dir: &Path, id: LogPosition) -> Result<u64, MetadataError> {
    let metadata = disk.metadata(&dir.join(snapshot::file_name(id)))?;
    Ok(metadata.map_or(0, |metadata| metadata.size))
}

impl LogView for MetadataLog {
    fn end(&self) -> LogPosition {
        end_of(&self.log, self.latest_snapshot())
    }

    fn start_offset(&self) -> i64 {
        self.log.start_offset()
    }

    fn end_for_epoch(&self, epoch: Epoch) -> LogPosition {
        let end = self.end();
        if epoch >= end.epoch {
            return end;
        }
        let found = self.log.end_offset_for_epoch(epoch.0);
        if found.epoch < 0 {
            return LogPosition { offset: self.log.start_offset(), epoch };
        }
        LogPosition { offset: found.end_offset, epoch: Epoch(found.epoch) }
    }

    fn latest_snapshot(&self) -> Option<LogPosition> {
        self.snapshots.last().map(|(id, _)| *id)
    }

    fn earliest_snapshot(&self) -> Option<LogPosition> {
        self.snapshots.first().map(|(id, _)| *id)
    }

    fn snapshot_size(&self, id: LogPosition) -> Option<u64> {
        self.snapshots.iter().find(|(stored, _)| *stored == id).map(|(_, size)| *size)
    }
}
