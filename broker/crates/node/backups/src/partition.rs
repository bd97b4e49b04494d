//! Backs up one partition.

use std::ops::Range;
use std::sync::Arc;

use barnabas_backup::{BackupPlan, BackupStep, Cut, PartitionBackup};
use barnabas_partitions::{ReadKind, Replica};
use barnabas_storage::{ExportRequest, Log, LogSlice};
use barnabas_tiered_storage::{lineage, partition_id, repair};
use barnabas_tiering::{Committer, Manifest, RemoteSegment};

use crate::error::{BackupError, Result};
use crate::service::Backups;

/// The maximum size of an uploaded segment.
const SEGMENT_BYTES: u64 = 256 << 20;

/// One attempt to back up a partition.
pub(crate) struct PartitionUpload {
    pub replica: Arc<Replica>,
    pub generation: u64,
    /// Whether to check that reused segments exist.
    pub repairs: bool,
    /// The reusable segments, ascending. Uploads are added even if the attempt fails later.
    pub segments: Vec<RemoteSegment>,
}

/// A plan, and the state of the log that it is valid for.
struct Snapshot {
    plan: BackupPlan,
    leader_epoch: i32,
    /// The size of the records, if the log is compacted.
    compacted_bytes: Option<u64>,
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
        if self.repairs {
            Box::pin(repair(&backups.bucket, &self.replica, &mut self.segments)).await?;
        }
        let (replica, previous) = (Arc::clone(&self.replica), self.segments.clone());
        let is_tiered = replica.log.has_remote() || replica.log.config().local_retention.is_some();
        let manifest = if is_tiered {
            backups.bucket.manifest(partition_id(self.replica.key), None).await?
        } else {
            None
        };
        let job = move || {
            snapshot(&replica, manifest.as_ref().map_or(&[][..], Manifest::segments), &previous)
        };
        let Some(snapshot) = backups.bucket.blocking(job).await?? else { return Ok(None) };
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
        let backup = PartitionBackup {
            partition: self.replica.key.partition,
            leader_epoch: snapshot.leader_epoch,
            log_start_offset: snapshot.plan.offsets.start,
            end_offset: snapshot.plan.offsets.end,
            segments,
        };
        Ok((is_consistent && backup.is_contiguous()).then_some(backup))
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
            let committer = Committer::Generation(self.generation);
            let segment =
                backups.bucket.upload(partition_id(self.replica.key), committer, &slice).await?;
            backups.metrics().uploaded_bytes.inc_by(segment.log_bytes);
            if self.replica.log.truncations() != truncations {
                break;
            }
            from = segment.end_offset;
            last = Some(slice);
            self.remember(segment.clone());
            uploaded.push(segment);
        }
        Ok(uploaded)
    }

    /// Replaces the segments that overlap `segment`.
    fn remember(&mut self, segment: RemoteSegment) {
        let (base, end) = (segment.base_offset, segment.end_offset);
        self.segments.retain(|it| it.end_offset <= base || it.base_offset >= end);
        let position = self.segments.partition_point(|it| it.end_offset <= base);
        self.segments.insert(position, segment);
    }
}

/// Blocks on the disk. Returns `None` unless the replica is a leader whose high watermark covers
/// everything that earlier leaders acknowledged.
fn snapshot(
    replica: &Replica,
    tiered: &[RemoteSegment],
    previous: &[RemoteSegment],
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
    let plan = cut.plan(tiered, previous, size)?;
    Ok(Some(Snapshot { plan, leader_epoch: end.leader_epoch, compacted_bytes }))
}

fn closed_sizes(log: &Log) -> Vec<u64> {
    log.segments().iter().filter(|it| !it.is_active).map(|it| it.size).collect()
}
