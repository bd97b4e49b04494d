//! Backs up one partition.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use barnabas_backup_core::{BackupPlan, BackupStep, Cut, PACKED_SEGMENT_BYTES, PartitionBackup};
use barnabas_partitions::{ReadKind, Replica};
use barnabas_storage::{ExportRequest, Log, LogSlice};
use barnabas_tiered_storage::{has_rewritten, lineage, partition_id, repair, replaced_from};
use barnabas_tiering::{Committer, Manifest, RemoteSegment};

use crate::error::{BackupError, Result};
use crate::packs::Tails;
use crate::service::Backups;

/// The maximum size of an uploaded segment.
const SEGMENT_BYTES: u64 = 256 << 20;

/// One attempt to back up a partition.
pub(crate) struct PartitionUpload {
    pub replica: Arc<Replica>,
    pub generation: u64,
    /// The known damage, if the reused segments are to be checked.
    pub repairs: Option<Arc<BTreeSet<String>>>,
    /// The entry of the previous generation, or an empty one.
    pub previous: Arc<PartitionBackup>,
    /// Whether `previous` may be from before this broker started, and so from before a volume
    /// snapshot was put back.
    pub follows_restart: bool,
    /// The reusable segments, ascending. Uploads are added even if the attempt fails later.
    pub segments: Vec<RemoteSegment>,
    /// The segments that the caller must store in a pack.
    pub tails: Tails,
}

/// A plan, and the state of the log that it is valid for.
struct Snapshot {
    plan: BackupPlan,
    leader_epoch: i32,
    /// The size of the records, if the log is compacted.
    compacted_bytes: Option<u64>,
    /// Whether no record of the previous generation was deleted.
    keeps_previous: bool,
    /// See [`PartitionBackup::is_rewritten`].
    is_rewritten: bool,
}

impl PartitionUpload {
    /// Returns `None` if the attempt must be repeated because the log or its leader changed.
    pub(crate) async fn run(&mut self, backups: &Backups) -> Result<Option<PartitionBackup>> {
        let replica = Arc::clone(&self.replica);
        let log = &replica.log;
        let (truncations, local_start) = (log.truncations(), log.local_start_offset());
        match self.attempt(backups, truncations).await {
            _ if log.truncations() != truncations || log.is_deleted() => Ok(None),
            Err(BackupError::Log(_)) if log.local_start_offset() != local_start => Ok(None),
            result => result,
        }
    }

    async fn attempt(
        &mut self,
        backups: &Backups,
        truncations: u64,
    ) -> Result<Option<PartitionBackup>> {
        if let Some(damaged) = &self.repairs {
            let repaired = repair(&backups.bucket, &self.replica, &mut self.segments, damaged);
            Box::pin(repaired).await.map_err(BackupError::of_manifest)?;
        }
        let (replica, reusable) = (Arc::clone(&self.replica), self.segments.clone());
        let (manifest, previous) = (self.manifest(backups).await?, Arc::clone(&self.previous));
        let follows_restart = self.follows_restart;
        let job = move || {
            let tiered = manifest.as_deref().map_or(&[][..], Manifest::segments);
            snapshot(&replica, tiered, reusable, &previous, follows_restart)
        };
        // A link can release or claim the topic while the snapshot is taken.
        let was_copy =
            self.replica.has_foreign_producers() || self.replica.settings().is_read_only();
        let Some(snapshot) = backups.bucket.blocking(job).await?? else { return Ok(None) };
        let has_foreign_producers = was_copy || self.replica.has_foreign_producers();
        let mut segments = Vec::new();
        for step in snapshot.plan.steps {
            match step {
                BackupStep::Reuse(segment) if segment.is_foreign(backups.bucket.cluster_id()) => {
                    return Err(BackupError::NotIndependent);
                }
                BackupStep::Reuse(segment) => segments.push(segment),
                BackupStep::Upload(offsets) => {
                    segments.extend(self.upload(backups, offsets, truncations).await?);
                }
            }
        }
        // The cleaner may since have removed records in favour of those after the end offset.
        let bytes = segments.iter().map(|segment| segment.log_bytes).fold(0, u64::saturating_add);
        let is_consistent = snapshot.compacted_bytes.is_none_or(|expected| expected == bytes);
        let mut backup = PartitionBackup {
            partition: self.replica.key.partition,
            leader_epoch: snapshot.leader_epoch,
            log_start_offset: snapshot.plan.offsets.start,
            end_offset: snapshot.plan.offsets.end,
            segments,
            has_foreign_producers,
            is_rewritten: snapshot.is_rewritten,
            ..PartitionBackup::default()
        };
        if snapshot.keeps_previous {
            backup.supersede(&self.previous);
        }
        Ok((is_consistent && backup.is_contiguous()).then_some(backup))
    }

    /// The manifest in memory may be outdated, and its segments swept. It is therefore used only if
    /// the previous generation protects them all.
    async fn manifest(&self, backups: &Backups) -> Result<Option<Arc<Manifest>>> {
        let (id, log) = (partition_id(self.replica.key), &self.replica.log);
        if !log.has_remote() && log.config().local_retention.is_none() {
            return Ok(None);
        }
        let epoch = self.replica.leading_epoch().map(|it| it.0);
        let recent =
            backups.bucket.recent_manifest(id).filter(|it| is_covered(it, epoch, &self.previous));
        if recent.is_some() {
            return Ok(recent);
        }
        let stored = backups.bucket.manifest(id, None).await.map_err(BackupError::of_manifest)?;
        Ok(stored.map(Arc::new))
    }

    /// Stops early after a truncation.
    async fn upload(
        &mut self,
        backups: &Backups,
        offsets: Range<i64>,
        truncations: u64,
    ) -> Result<Vec<RemoteSegment>> {
        let Range { start: mut from, end: until } = offsets;
        let (mut uploaded, mut last) = (Vec::new(), None::<Arc<LogSlice>>);
        while from < until {
            let replica = Arc::clone(&self.replica);
            let export = move || {
                let previous = last.as_ref().map(|slice| &slice.index);
                replica.log.export(&ExportRequest {
                    from,
                    until,
                    max_bytes: SEGMENT_BYTES,
                    previous,
                })
            };
            let slice = backups.bucket.blocking(export).await??;
            let slice = Arc::new(slice.ok_or(BackupError::NoBatch(from))?);
            let segment = self.store(backups, &slice, truncations).await?;
            backups.metrics().uploaded_bytes.inc_by(segment.log_bytes);
            if self.replica.log.truncations() != truncations {
                break;
            }
            from = segment.end_offset;
            last = Some(slice);
            uploaded.push(segment);
        }
        Ok(uploaded)
    }

    /// Uploads a slice, or adds it to the tails if it is small.
    async fn store(
        &mut self,
        backups: &Backups,
        slice: &Arc<LogSlice>,
        truncations: u64,
    ) -> Result<RemoteSegment> {
        let (bucket, id) = (&backups.bucket, partition_id(self.replica.key));
        let committer = Committer::Generation(self.generation);
        let used: u64 = self.tails.values().map(|it| it.len() as u64).sum();
        let room = PACKED_SEGMENT_BYTES.saturating_sub(used);
        if let Some((segment, content)) = bucket.read_for_pack(id, committer, slice, room).await? {
            self.tails.insert(segment.base_offset, content);
            return Ok(segment);
        }
        let segment = bucket.upload(id, committer, slice).await?;
        if self.replica.log.truncations() == truncations {
            self.remember(segment.clone());
        }
        Ok(segment)
    }

    /// Replaces the segments that overlap `segment`.
    fn remember(&mut self, segment: RemoteSegment) {
        let (base, end) = (segment.base_offset, segment.end_offset);
        self.segments.retain(|it| it.end_offset <= base || it.base_offset >= end);
        let position = self.segments.partition_point(|it| it.end_offset <= base);
        self.segments.insert(position, segment);
    }
}

/// Whether the leader of `epoch` wrote `manifest`, and `previous` has all of its segments.
pub(crate) fn is_covered(
    manifest: &Manifest,
    epoch: Option<i32>,
    previous: &PartitionBackup,
) -> bool {
    Some(manifest.leader_epoch()) == epoch && manifest.segments().iter().all(|it| previous.has(it))
}

/// Blocks on the disk. Returns `None` unless the replica is a leader whose high watermark covers
/// everything that earlier leaders acknowledged.
fn snapshot(
    replica: &Replica,
    tiered: &[RemoteSegment],
    mut reusable: Vec<RemoteSegment>,
    previous: &PartitionBackup,
    follows_restart: bool,
) -> Result<Option<Snapshot>> {
    let log = &replica.log;
    let (start_offset, closed) = (log.start_offset(), closed_sizes(log));
    let end = replica.latest(ReadKind::Uncommitted);
    let Some(end) = end.filter(|end| replica.check_leader(end.leader_epoch).is_ok()) else {
        return Ok(None);
    };
    let cut = Cut {
        start_offset,
        local_start_offset: log.local_start_offset(),
        end_offset: end.offset,
        lineage: lineage(log),
        is_compacted: log.config().compact && !log.has_remote(),
    };
    let size = |offsets: Range<i64>| log.size_between(offsets.start, offsets.end);
    let compacted_bytes = cut.is_compacted.then(|| size(start_offset..end.offset)).transpose()?;
    if cut.is_compacted && closed_sizes(log) != closed {
        return Ok(None);
    }
    // Reading the log in every generation would keep the files of idle partitions open.
    let suspects = previous.segments.iter().rev().filter(|_| follows_restart);
    // A restart raises the leader epoch, unless the metadata went back.
    let is_suspect = end.leader_epoch <= previous.leader_epoch;
    let mut rewritten = Vec::new();
    for segment in suspects.skip_while(|it| !cut.lineage.contains(it)) {
        if !has_rewritten(log, segment, is_suspect)? {
            break;
        }
        rewritten.push(segment);
    }
    reusable.retain(|it| !rewritten.contains(&it));
    // The task of tiered storage may not have dropped them yet.
    let replaced = replaced_from(log, tiered)?.unwrap_or(i64::MAX);
    let tiered = &tiered[..tiered.partition_point(|it| it.base_offset < replaced)];
    let is_rewritten = !rewritten.is_empty();
    Ok(Some(Snapshot {
        plan: cut.plan(tiered, &reusable, size)?,
        leader_epoch: end.leader_epoch,
        compacted_bytes,
        keeps_previous: !is_rewritten && cut.keeps(previous, size)?,
        is_rewritten,
    }))
}

fn closed_sizes(log: &Log) -> Vec<u64> {
    log.segments().iter().filter(|it| !it.is_active).map(|it| it.size).collect()
}
