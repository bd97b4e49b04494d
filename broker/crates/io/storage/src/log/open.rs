//! Opening a partition directory (`LogLoader`).

use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU8, AtomicU64};
use std::sync::{Arc, Mutex};

use barnabas_disk::DiskMutex;
use barnabas_wire::Uuid;

use super::files::{ScannedDir, clean_up};
use super::offset_marker::{ABSENT, CONTIGUOUS_FROM, LOCAL_FROM};
use super::recovery::{RecoveredLog, Recovery};
use super::view::View;
use super::{Epochs, Log, LogError, NOT_UPLOADED, OpenOptions, UP_TO_DATE, Writer, remote_file};
use crate::directory::PartitionMetadata;
use crate::disk::{Disk, DiskError, PartitionDir};
use crate::epoch;

impl Log {
    /// Opens or creates a partition directory. After an unclean shutdown, validates everything
    /// above the recovery point and truncates a torn tail. If the recovery point advanced, the
    /// caller must store it before appending.
    ///
    /// # Errors
    ///
    /// Fails on a disk error or if data below the recovery point is corrupt.
    pub fn open(disk: &Arc<dyn Disk>, options: OpenOptions) -> Result<Self, LogError> {
        disk.create_dir(&options.dir)?;
        let metadata = PartitionMetadata::load(disk.as_ref(), &options.dir)?;
        let scanned = ScannedDir::list(disk.as_ref(), &options.dir, metadata)?;
        Self::open_scanned(disk, options, &scanned)
    }

    /// Like [`Log::open`], for a directory that is unchanged since it was scanned.
    ///
    /// # Errors
    ///
    /// See [`Log::open`].
    pub fn open_scanned(
        disk: &Arc<dyn Disk>,
        mut options: OpenOptions,
        scanned: &ScannedDir,
    ) -> Result<Self, LogError> {
        let partition_dir = Arc::new(PartitionDir::new(Arc::clone(disk), options.dir.clone()));
        let adds_topic_id = scanned.metadata.is_none() && options.topic_id.is_some();
        let is_clean = options.clean_shutdown && !adds_topic_id;
        if is_clean {
            partition_dir.assume_clean();
        }
        let found_marker = options.marker.and(scanned.marker.as_ref());
        let list = found_marker.and_then(|found| found.list.as_ref());
        let clean_end = scanned.clean_end(&options);
        if found_marker.is_some() {
            options.log_start_offset = scanned.start_offset(&options);
            options.recovery_point = options.recovery_point.max(scanned.synced_offset());
        }
        let marker = found_marker.map(|it| it.marker);
        let mut found = clean_up(&partition_dir, &scanned.entries, marker)?;
        clean_end.map_or(Ok(()), |end| found.keep_last(&partition_dir, end))?;
        list.map_or(Ok(()), |it| found.keep_listed(&partition_dir, it, options.log_start_offset))?;
        found.remove_orphans(&partition_dir)?;
        let topic_id = open_metadata(disk.as_ref(), &options, scanned.metadata)?;
        let remote = remote_file::load(disk.as_ref(), &options.dir, scanned)?;
        let mut recovery = Recovery::new(&partition_dir, &options, found, remote.as_ref(), list)?;
        let names = || scanned.entries.iter().map(|entry| entry.name.as_str());
        let marker = names().filter_map(|it| CONTIGUOUS_FROM.parse(it)).min().unwrap_or(ABSENT);
        let local_from = names().find_map(|it| LOCAL_FROM.parse(it)).unwrap_or(ABSENT);
        let contiguous_from = if options.is_never_compacted { 0 } else { marker };
        (recovery.contiguous_from, recovery.local_from) = (contiguous_from, local_from);
        // If the last segment is listed, a later one is missing without a trace.
        let last = recovery.segments[recovery.segments.len() - 1].base();
        recovery.clean_end = clean_end.filter(|_| last >= scanned.synced_offset());
        let has_file = names().any(|name| name == epoch::EPOCH_FILE);
        if has_file {
            recovery.epochs = epoch::load(disk.as_ref(), &options.dir)?;
        }
        let were_rebuilt = !recovery.unindexed.is_empty();
        let mut opened = recovery.run(scanned.entries.is_empty())?;
        let suspects = std::mem::take(&mut opened.suspects);
        log_opened(&options, &opened);
        let was_synced = options.clean_shutdown || options.recovery_point > opened.start;
        let has_unsynced_topic_id = adds_topic_id || (topic_id.is_some() && !was_synced);
        let (has_unsynced_gap, new_marker) = (opened.has_unsynced_gap, options.marker);
        let writer = Writer { has_unsynced_topic_id, contiguous_from, ..Writer::default() };
        let mut log = Self::new(partition_dir, options, opened, writer, has_file);
        log.topic_id = topic_id;
        log.local_from = AtomicI64::new(local_from);
        log.has_remote_file = AtomicBool::new(remote.is_some());
        log.open_list(found_marker, new_marker, were_rebuilt, is_clean)?;
        if has_unsynced_gap {
            log.flush_all()?;
        }
        log.find_known_damage(&suspects, names())?;
        Ok(log)
    }

    fn new(
        partition_dir: Arc<PartitionDir>,
        options: OpenOptions,
        opened: RecoveredLog,
        writer: Writer,
        has_epoch_file: bool,
    ) -> Self {
        Self {
            partition_dir: Mutex::new(partition_dir),
            partition: options.partition,
            topic_id: None,
            flushing: Mutex::new(()),
            stored: Box::default(),
            writer: DiskMutex::new(Writer { snapshot: opened.snapshot, ..writer }),
            config: arc_swap::ArcSwap::from_pointee(options.config),
            epochs: DiskMutex::new(Epochs {
                cache: opened.epochs,
                outdated_from: opened.epochs_outdated_from.unwrap_or(UP_TO_DATE),
                has_file: has_epoch_file,
                written: 0,
            }),
            producers: Mutex::new(opened.producers),
            view: Mutex::new(View {
                segments: Arc::new(opened.segments),
                start: opened.start,
                end: opened.end,
            }),
            recovery_point: AtomicI64::new(opened.recovery_point),
            high_watermark: AtomicI64::new(opened.start),
            uploaded: AtomicI64::new(NOT_UPLOADED),
            local_from: AtomicI64::new(ABSENT),
            awaits_upload: AtomicBool::new(false),
            has_remote_file: AtomicBool::new(false),
            truncations: AtomicU64::new(0),
            is_cleaning_paused: AtomicBool::new(false),
            failed: AtomicBool::new(false),
            deleted: AtomicBool::new(false),
            in_use: AtomicU8::new(super::IDLE),
        }
    }
}

fn log_opened(options: &OpenOptions, opened: &RecoveredLog) {
    tracing::debug!(
        dir = %options.dir.display(),
        clean = options.clean_shutdown,
        start = opened.start,
        end = opened.end,
        recovery_point = opened.recovery_point,
        epochs = ?opened.epochs.entries(),
        "opened a log"
    );
}

fn open_metadata(
    disk: &dyn Disk,
    options: &OpenOptions,
    stored: Option<PartitionMetadata>,
) -> Result<Option<Uuid>, DiskError> {
    match (stored, options.topic_id) {
        (Some(stored), _) => Ok(Some(stored.topic_id)),
        (None, Some(topic_id)) => {
            PartitionMetadata { topic_id }.store(disk, &options.dir)?;
            Ok(Some(topic_id))
        }
        (None, None) => Ok(None),
    }
}
