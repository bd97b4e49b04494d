//! Producer state of a log: checks, transactions, snapshots.

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_bugs::{Bug, Unpoisoned, is_seeded};
use barnabas_records::{BatchHeader, ControlType, EndTxnMarker, Records};

use super::{Log, LogError, ReadError, Writer};
use crate::disk::{DiskError, OpenMode, PartitionDir, ReadMode, read_file, write_atomically};
use crate::index::AbortedTxn;
use crate::producer::{
    BatchMeta, CompletedTxn, Marker, OpenTransaction, Origin, ProducerAppend, ProducerEntry,
    ProducerError, Producers, SEALING_EPOCH, SNAPSHOT_BYTES_MAX, SnapshotError, decode, encode,
};
use crate::segment::{PendingBatch, Segment, Suffix, file_name};

/// Result of checking an append against the producers' state.
pub(super) enum ProducerCheck {
    /// The batch duplicates an earlier batch.
    Duplicate(BatchMeta),
    Accepted(ProducerUpdates),
}

/// Producer state changes to apply once the append is written.
#[derive(Debug, Default)]
pub(super) struct ProducerUpdates {
    appends: BTreeMap<i64, ProducerAppend>,
    completed: Vec<CompletedTxn>,
    /// Set if the last batch is one.
    reset: Option<Reset>,
}

/// A batch that ends the producers of another cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reset {
    /// A [`ControlType::ProducerReset`].
    Record,
    /// An [`OpenTransaction::sealing_marker`], which counts if it ends the last open transaction.
    Marker,
}

impl Reset {
    pub(super) fn of(header: &BatchHeader, payload: &[u8]) -> Option<Self> {
        if !header.is_control() {
            return None;
        }
        if header.has_producer() {
            return Self::of_marker(read_marker(header, payload)?);
        }
        let kind = ControlType::from_key(Records::new(*header, payload).next()?.ok()?.key?)?;
        (kind == ControlType::ProducerReset).then_some(Self::Record)
    }

    fn of_marker(marker: Marker) -> Option<Self> {
        (marker.coordinator_epoch == SEALING_EPOCH).then_some(Self::Marker)
    }
}

impl ProducerUpdates {
    pub(super) fn has_abort(&self) -> bool {
        self.completed.iter().any(|txn| txn.is_aborted)
    }

    pub(super) fn add(
        &mut self,
        producers: &Producers,
        header: &BatchHeader,
        payload: &[u8],
        origin: Origin,
    ) -> Result<(), ProducerError> {
        if !header.has_producer() {
            self.reset = Reset::of(header, payload);
            return Ok(());
        }
        self.reset = None;
        let id = header.producer_id;
        let append = self
            .appends
            .entry(id)
            .or_insert_with(|| ProducerAppend::new(producers.get(id), id, origin));
        if !header.is_control() {
            return append.add_batch(header);
        }
        if let Some(marker) = read_marker(header, payload) {
            self.reset = Reset::of_marker(marker);
            self.completed.extend(append.add_marker(header, marker)?);
        }
        Ok(())
    }
}

pub(super) fn affects_producers(header: &BatchHeader) -> bool {
    header.has_producer() || header.is_control()
}

/// Forgets all producers, unless a transaction is open. Returns whether none is.
pub(super) fn reset_if_idle(producers: &mut Producers) -> bool {
    let is_idle = producers.in_transaction().next().is_none();
    if is_idle {
        reset(producers);
    }
    is_idle
}

fn reset(producers: &mut Producers) {
    if !is_seeded(Bug::LinkKeepsProducers) {
        producers.reset();
    }
}

/// The end-of-transaction marker of a control batch; `None` for other control batches.
pub(super) fn read_marker(header: &BatchHeader, payload: &[u8]) -> Option<Marker> {
    let record = Records::new(*header, payload).next()?.ok()?;
    let kind = ControlType::from_key(record.key?)?;
    if !matches!(kind, ControlType::Abort | ControlType::Commit) {
        return None;
    }
    let coordinator_epoch = EndTxnMarker::decode(record.value?)?.coordinator_epoch;
    Some(Marker { kind, coordinator_epoch })
}

/// The effects of [`apply`] outside the producer state.
pub(super) struct Applied {
    /// The transactions to index.
    pub(super) aborted: Vec<AbortedTxn>,
    is_reset: bool,
}

pub(super) fn apply(producers: &mut Producers, updates: ProducerUpdates) -> Applied {
    for append in updates.appends.into_values() {
        producers.update(append);
    }
    let mut aborted = Vec::new();
    for txn in updates.completed {
        if txn.is_aborted {
            aborted.push(AbortedTxn {
                producer_id: txn.producer_id,
                first_offset: txn.first_offset,
                last_offset: txn.last_offset,
                last_stable_offset: producers.last_stable_after(txn),
            });
        }
        producers.complete(txn);
    }
    if updates.reset == Some(Reset::Record) {
        reset(producers);
    }
    let is_reset = updates.reset.is_some_and(|it| it == Reset::Record || reset_if_idle(producers));
    Applied { aborted, is_reset }
}

impl Log {
    pub(super) fn check_producers(
        &self,
        batches: &[PendingBatch<'_>],
        origin: Origin,
    ) -> Result<ProducerCheck, ProducerError> {
        let mut updates = ProducerUpdates::default();
        if batches.iter().all(|batch| !affects_producers(&batch.header)) {
            return Ok(ProducerCheck::Accepted(updates));
        }
        let producers = self.producers.lock().unpoisoned();
        for batch in batches {
            let header = &batch.header;
            let checked = origin.is_client() && !is_seeded(Bug::IgnoreDuplicates);
            if checked && header.has_producer() {
                let producer = producers.get(header.producer_id);
                if let Some(duplicate) = producer.and_then(|entry| entry.find_duplicate(header)) {
                    return Ok(ProducerCheck::Duplicate(*duplicate));
                }
            }
            if origin == Origin::Replication && is_seeded(Bug::FollowWithoutProducers) {
                continue;
            }
            updates.add(&producers, header, batch.payload, origin)?;
        }
        Ok(ProducerCheck::Accepted(updates))
    }

    /// Returns whether the producers were reset.
    pub(super) fn update_producers(
        &self,
        updates: ProducerUpdates,
        active: &Segment,
        log_end: i64,
    ) -> bool {
        let mut producers = self.producers.lock().unpoisoned();
        let Applied { aborted, is_reset } = apply(&mut producers, updates);
        producers.set_end(log_end);
        drop(producers);
        for txn in aborted {
            active.add_aborted(txn);
        }
        is_reset
    }

    /// The first offset of the earliest open or unreplicated transaction. The last stable offset is
    /// the minimum of this and the high watermark. Does not block.
    #[must_use]
    pub fn first_unstable_offset(&self) -> Option<i64> {
        let start = self.start_offset();
        self.producers.lock().unpoisoned().first_unstable().map(|offset| offset.max(start))
    }

    /// The first offset of the earliest open transaction. Does not block.
    #[must_use]
    pub fn first_open_offset(&self) -> Option<i64> {
        self.producers.lock().unpoisoned().in_transaction().next()?.txn_first_offset
    }

    /// The open transactions. Does not block.
    #[must_use]
    pub fn open_transactions(&self) -> Vec<OpenTransaction> {
        let producers = self.producers.lock().unpoisoned();
        let open: Vec<ProducerEntry> = producers.in_transaction().cloned().collect();
        drop(producers);
        let view = self.view.lock().unpoisoned().clone();
        let transactions = open.into_iter().filter_map(|producer| {
            let first_offset = producer.txn_first_offset?;
            let last_offset = producer.last_offset().max(first_offset);
            Some(OpenTransaction {
                producer_id: producer.producer_id,
                producer_epoch: producer.producer_epoch,
                coordinator_epoch: producer.coordinator_epoch,
                first_offset,
                last_write_ms: view.segments[view.floor(last_offset)].created_ms(),
            })
        });
        transactions.collect()
    }

    /// The producers known to the partition, by id. Does not block.
    #[must_use]
    pub fn producers(&self) -> Vec<ProducerEntry> {
        self.producers.lock().unpoisoned().entries().cloned().collect()
    }

    /// The state of one producer. Does not block.
    #[must_use]
    pub fn producer(&self, producer_id: i64) -> Option<ProducerEntry> {
        self.producers.lock().unpoisoned().get(producer_id).cloned()
    }

    /// The offset of the last record of any known producer. Does not block.
    #[must_use]
    pub fn last_produced_offset(&self) -> Option<i64> {
        self.producers.lock().unpoisoned().entries().map(ProducerEntry::last_offset).max()
    }

    /// The number of known producers. Does not block.
    #[must_use]
    pub fn producer_count(&self) -> usize {
        self.producers.lock().unpoisoned().count()
    }

    /// Removes producers that were inactive for `producer.id.expiration.ms`. Does not block.
    pub fn expire_producers(&self, now_ms: i64) {
        let expiration_ms = self.config().producer_id_expiration_ms;
        self.producers.lock().unpoisoned().expire(now_ms, expiration_ms);
    }

    /// Aborted transactions with records in `start..upper`, for a read_committed reader.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn aborted_transactions(
        &self,
        start: i64,
        upper: i64,
    ) -> Result<Vec<AbortedTxn>, ReadError> {
        self.with_view(|view| Ok(self.aborted_in(view, ReadMode::Exact, start, upper)?))
    }

    /// Writes a producer snapshot at the log end offset, unless it already exists.
    pub(super) fn take_snapshot(&self, writer: &mut Writer) -> Result<(), DiskError> {
        let end = self.producers.lock().unpoisoned().end();
        let exists = writer.snapshot.map_or(end == self.start_offset(), |taken| end <= taken);
        if exists { Ok(()) } else { self.write_snapshot(writer) }
    }

    /// Writes or replaces the producer snapshot at the log end offset.
    pub(super) fn write_snapshot(&self, writer: &mut Writer) -> Result<(), DiskError> {
        let (content, end) = {
            let producers = self.producers.lock().unpoisoned();
            (encode(producers.entries()), producers.end())
        };
        let path = self.partition_dir().path(&file_name(end, Suffix::Snapshot));
        write_atomically(self.partition_dir().disk(), &path, &content, false)?;
        let previous = writer.snapshot.replace(end);
        writer.snapshot_written = self.partition_dir().volume().now();
        writer.snapshots_taken += 1;
        self.prune_snapshots(writer, previous)
    }

    /// Syncs the newest snapshot before a flush moves the recovery point past it. Does not block
    /// appends.
    pub(super) fn sync_newest_snapshot(&self) -> Result<(), DiskError> {
        loop {
            let writer = self.writer.lock().unpoisoned();
            let taken = writer.snapshots_taken;
            let Some(offset) = self.unsynced_snapshot(&writer) else {
                return Ok(());
            };
            drop(writer);
            let synced = self.sync_snapshot_at(offset);
            let mut writer = self.writer.lock().unpoisoned();
            if writer.snapshots_taken == taken {
                synced?;
                writer.snapshot_written = 0;
                return Ok(());
            }
        }
    }

    /// Syncs the newest snapshot under the writer lock, before deleting the segments that could
    /// rebuild it.
    pub(super) fn sync_snapshot(&self, writer: &mut Writer) -> Result<(), DiskError> {
        let Some(offset) = self.unsynced_snapshot(writer) else {
            return Ok(());
        };
        self.sync_snapshot_at(offset)?;
        writer.snapshot_written = 0;
        Ok(())
    }

    pub(super) fn unsynced_snapshot(&self, writer: &Writer) -> Option<i64> {
        writer.snapshot.filter(|_| !self.partition_dir().volume().covers(writer.snapshot_written))
    }

    fn sync_snapshot_at(&self, offset: i64) -> Result<(), DiskError> {
        let path = self.partition_dir().path(&file_name(offset, Suffix::Snapshot));
        self.partition_dir().disk().open(&path, OpenMode::Write)?.sync()
    }

    /// Calls [`prune_snapshots`] for the current segments.
    pub(super) fn prune_snapshots(
        &self,
        writer: &Writer,
        offsets: impl IntoIterator<Item = i64>,
    ) -> Result<(), DiskError> {
        let view = self.view.lock().unpoisoned().clone();
        prune_snapshots(&self.partition_dir(), &view.segments, writer.snapshot, offsets)
    }

    /// Removes snapshots above a new log end.
    pub(super) fn drop_snapshots_above(
        &self,
        writer: &mut Writer,
        end: i64,
    ) -> Result<(), LogError> {
        let mut newest = None;
        for offset in list_snapshots(&self.partition_dir())? {
            if offset > end {
                remove_snapshot(&self.partition_dir(), offset)?;
            } else {
                newest = Some(offset);
            }
        }
        if writer.snapshot != newest {
            writer.snapshot_written = 0;
        }
        writer.snapshots_taken += 1;
        writer.snapshot = newest;
        Ok(())
    }
}

/// Removes the snapshots at `offsets`, except the newest and those at segment bases, which
/// truncations and uploads need.
pub(super) fn prune_snapshots(
    partition_dir: &PartitionDir,
    segments: &[Arc<Segment>],
    newest: Option<i64>,
    offsets: impl IntoIterator<Item = i64>,
) -> Result<(), DiskError> {
    let is_base = |offset: &i64| segments.binary_search_by_key(offset, |it| it.base()).is_ok();
    let mut unused = offsets.into_iter().filter(|it| Some(*it) != newest && !is_base(it));
    unused.try_for_each(|offset| remove_snapshot(partition_dir, offset))
}

/// Offsets of the snapshots in a directory, ascending.
pub(super) fn list_snapshots(partition_dir: &PartitionDir) -> Result<Vec<i64>, DiskError> {
    let entries = partition_dir.disk().list(&partition_dir.dir())?;
    let parsed = entries.iter().filter_map(|entry| crate::segment::parse_file_name(&entry.name));
    let snapshots = parsed.filter(|file| {
        file.suffix == Suffix::Snapshot && file.stage == crate::segment::Stage::InUse
    });
    Ok(snapshots.map(|file| file.offset).collect())
}

pub(super) fn remove_snapshot(partition_dir: &PartitionDir, offset: i64) -> Result<(), DiskError> {
    match partition_dir
        .disk()
        .remove_file(&partition_dir.path(&file_name(offset, Suffix::Snapshot)))
    {
        Err(error) if error.is_not_found() => Ok(()),
        done => done,
    }
}

/// Entries of a snapshot; `None` if it cannot be used.
pub(super) fn load_snapshot(
    partition_dir: &PartitionDir,
    offset: i64,
) -> Result<Option<Vec<ProducerEntry>>, DiskError> {
    let path = partition_dir.path(&file_name(offset, Suffix::Snapshot));
    let disk = partition_dir.disk();
    let decoded = match read_file(disk, &path, SNAPSHOT_BYTES_MAX) {
        Ok(None) => return Ok(None),
        Ok(Some(content)) => decode(&content),
        Err(error) if error.is_too_large() => Err(SnapshotError::TooLarge),
        Err(error) => return Err(error),
    };
    match decoded {
        Ok(entries) => Ok(Some(entries)),
        Err(error) => {
            tracing::warn!(%error, path = %path.display(), "ignoring a producer snapshot");
            Ok(None)
        }
    }
}
