//! The task of a leader: keeping the manifest in step with the log.

use std::sync::Arc;

use arc_swap::ArcSwap;
use barnabas_metadata::Image;
use barnabas_metrics::{TieringCounter, TieringMetrics};
use barnabas_partitions::Replica;
use barnabas_storage::{ExportRequest, SliceIndex};
use barnabas_tiering::plan::{self, LeaderLog, Thresholds, TieringMode};
use barnabas_tiering::{Manifest, RemoteSegment};

use crate::bucket::ClusterBucket;
use crate::content::replaced_from;
use crate::error::BucketError;
use crate::local_log::{
    confirm, due_segments, end_after_record, lineage, lineage_up_to, partition_id, release_uploaded,
};
use crate::manifests::ManifestWriter;
use crate::schedule::{Blocker, StepOutcome};

/// A replica that leads in `epoch`.
pub(crate) struct Leader<'a> {
    pub(crate) bucket: &'a ClusterBucket,
    pub(crate) image: &'a ArcSwap<Image>,
    pub(crate) voters: &'a [i32],
    pub(crate) metrics: &'a TieringMetrics,
    pub(crate) replica: &'a Arc<Replica>,
    pub(crate) epoch: i32,
    /// Receives the segments that are about to be removed from the manifest.
    pub(crate) on_expired: &'a (dyn Fn(&[RemoteSegment]) + Sync),
    /// Decides whether retention applies inside the oldest segment.
    pub(crate) take_trim: &'a (dyn Fn(&RemoteSegment) -> bool + Sync),
}

/// What a leader uploads next.
enum NextUpload {
    /// The records below this offset.
    Until(i64),
    Nothing,
    Blocked(Blocker),
}

impl Leader<'_> {
    /// Applies retention and uploads at most one segment. Once the manifest is fenced, a step that
    /// changes nothing makes no request.
    pub(crate) async fn step(&self) -> Result<StepOutcome, BucketError> {
        let Self { bucket, replica, epoch, .. } = *self;
        let id = partition_id(replica.key);
        let mut writer = bucket.edit_cached(id, replica.topic(), epoch).await?;
        // After an error, the user may replace the manifest.
        self.recover_empty_log(writer.manifest()).await.inspect_err(|_| writer.forget())?;
        confirm(replica, epoch, writer.manifest());
        let (mut has_uploaded, mut blocker) = (false, None);
        if self.drop_segments(&mut writer).await? {
            let own = lineage(&replica.log).common_prefix(writer.manifest().segments());
            release_uploaded(bucket, replica, own).await?;
            self.trim_oldest(writer.manifest()).await?;
            match self.next_upload(writer.manifest()).await? {
                NextUpload::Until(until) => {
                    self.count(TieringCounter::CopyRequests, 1);
                    let uploaded = self.upload(&mut writer, until).await;
                    has_uploaded =
                        uploaded.inspect_err(|_| self.count(TieringCounter::CopyErrors, 1))?;
                }
                NextUpload::Nothing => {}
                NextUpload::Blocked(cause) => blocker = Some(cause),
            }
        }
        let manifest = writer.manifest();
        let remote_segments = manifest.segments().len() as u64;
        Ok(StepOutcome {
            has_uploaded,
            blocker,
            remote_bytes: manifest.log_bytes(),
            remote_segments,
        })
    }

    /// Continues after the remote segments if the leader has lost its volume. As a follower, it
    /// may already have restarted its log at the previous leader's log start offset.
    async fn recover_empty_log(&self, manifest: &Manifest) -> Result<(), BucketError> {
        let (start, end) = (self.replica.log.start_offset(), self.replica.log.end_offset());
        let next = manifest.next_offset();
        if start < end || next <= end {
            return Ok(());
        }
        let index = match manifest.segments().last() {
            Some(last) => self.bucket.index(last).await?,
            // Everything has expired, but consumers have committed these offsets.
            None => SliceIndex::empty_at(next),
        };
        let (start, clock) =
            (start.max(manifest.log_start_offset()), Arc::clone(&self.bucket.clock));
        let epoch = self.epoch;
        let install = move |replica: &Replica| {
            if leads(replica, epoch) { replica.install(start, &index, &*clock) } else { Ok(false) }
        };
        self.on_disk(install).await?.map(drop).map_err(BucketError::local)
    }

    /// Drops the segments that are expired or not in the log's lineage, after advancing the log
    /// start offset. Returns whether the manifest now agrees with the log.
    async fn drop_segments(&self, writer: &mut ManifestWriter<'_>) -> Result<bool, BucketError> {
        let (manifest, epoch) = (writer.manifest().clone(), self.epoch);
        let now_ms = self.bucket.clock.wall_ms();
        let planned = self.on_disk(move |replica| advance_start(replica, epoch, manifest, now_ms));
        let planned = planned.await?;
        if let Err(error) = &planned {
            self.replica.log.forget_uploaded();
            if matches!(error, BucketError::MissingHistory(_)) {
                mark_outdated(writer).await?;
            }
            // The user may put the manifest back.
            writer.forget();
        }
        let Some(next) = planned? else { return Ok(false) };
        let stored = writer.manifest();
        let is_retired = stored.segments().is_empty() && !self.replica.settings().log.is_tiered;
        if next == *stored || (is_retired && !stored.is_outdated()) {
            return Ok(true);
        }
        if stored.end_offset().is_some_and(|end| end > next.next_offset()) {
            self.replica.log.forget_uploaded();
            tracing::warn!(
                topic = self.replica.topic(),
                partition = self.replica.key.partition,
                offset = next.next_offset(),
                "dropping remote segments: the leader's log has diverged or tiering was disabled"
            );
        }
        let dropped = stored.segments().len() - next.segments().len();
        self.count(TieringCounter::DeleteRequests, dropped as u64);
        let expired = stored.segments().len() - stored.segments_from(next.log_start_offset()).len();
        (self.on_expired)(&stored.segments()[..expired]);
        let committed = writer.commit(next).await;
        committed
            .inspect_err(|_| self.count(TieringCounter::DeleteErrors, (dropped > 0).into()))?;
        (self.on_expired)(&[]);
        Ok(true)
    }

    /// Advances the log start offset inside the oldest segment, as DeleteRecords would.
    async fn trim_oldest(&self, manifest: &Manifest) -> Result<(), BucketError> {
        let oldest = manifest.segments().first().filter(|it| (self.take_trim)(it));
        let Some(oldest) = oldest else { return Ok(()) };
        let index = self.bucket.index(oldest).await?;
        let (remote, end) = (manifest.log_bytes() - oldest.log_bytes, manifest.next_offset());
        let (epoch, now_ms) = (self.epoch, self.bucket.clock.wall_ms());
        let trim = move |replica: &Replica| {
            let later = remote + replica.log.size_from(end).map_err(BucketError::local)?;
            let start = index.retained_start(&replica.log.config(), later, now_ms);
            if start > replica.log.start_offset() {
                replica.advance_log_start(epoch, start).map_err(BucketError::local)?;
            }
            Ok(())
        };
        self.on_disk(trim).await?
    }

    async fn next_upload(&self, manifest: &Manifest) -> Result<NextUpload, BucketError> {
        let (from, now_ms) = (manifest.next_offset(), self.bucket.clock.wall_ms());
        let log = &self.replica.log;
        if log.has_remote() && from < log.local_start_offset() {
            // Unclean elections have lost these records. Readers need a segment that spans them.
            let (topic, partition) = (self.replica.topic(), self.replica.key.partition);
            let until = log.local_start_offset();
            tracing::warn!(
                topic,
                partition,
                from,
                until,
                "skipping offsets whose records are lost"
            );
            return Ok(NextUpload::Until(until));
        }
        let next = self.on_disk(move |replica| plan_upload(replica, from, now_ms)).await??;
        if matches!(next, NextUpload::Until(_)) {
            // A Kafka controller accepts `remote.storage.enable` in a mixed cluster.
            self.image.load().blocking_kafka_nodes(self.voters).check("tiered storage")?;
        }
        Ok(next)
    }

    /// Uploads and commits the records from the manifest's end to `until`. Returns `false` if the
    /// manifest or the log has changed in a way that needs a new plan.
    async fn upload(
        &self,
        writer: &mut ManifestWriter<'_>,
        until: i64,
    ) -> Result<bool, BucketError> {
        let (base_offset, log) = (writer.manifest().next_offset(), &self.replica.log);
        // The objects' names must have the next revision, which the sweeper may have used.
        writer.refresh(self.epoch).await?;
        if writer.manifest().next_offset() != base_offset {
            return Ok(false);
        }
        let export = move |replica: &Replica| {
            let (from, log) = (base_offset, &replica.log);
            if log.has_remote() && from < log.local_start_offset() {
                return log.export_gap(from).map(Some);
            }
            log.export(&ExportRequest { from, until, max_bytes: u64::MAX, previous: None })
        };
        let exported = self.on_disk(export).await?.map_err(BucketError::local)?;
        let Some(slice) = exported else { return Ok(false) };
        let (slice, mut next) = (Arc::new(slice), writer.manifest().clone());
        next.append(self.bucket.upload(next.id(), next.next_committer(), &slice).await?)?;
        if log.truncations() != slice.truncations || !leads(self.replica, self.epoch) {
            return Ok(false);
        }
        writer.commit(next).await?;
        self.count(TieringCounter::CopyBytes, slice.index.size);
        release_uploaded(self.bucket, self.replica, writer.manifest().segments()).await?;
        Ok(true)
    }

    async fn on_disk<T: Send + 'static>(
        &self,
        job: impl FnOnce(&Replica) -> T + Send + 'static,
    ) -> Result<T, BucketError> {
        let replica = Arc::clone(self.replica);
        self.bucket.blocking(move || job(&replica)).await
    }

    fn count(&self, counter: TieringCounter, amount: u64) {
        self.metrics.count(counter, self.replica.topic(), amount);
    }
}

/// Whether the replica still leads in `epoch`.
pub fn leads(replica: &Replica, epoch: i32) -> bool {
    replica.leading_epoch().is_some_and(|it| it.0 == epoch) && !replica.log.is_deleted()
}

/// Keeps the sweeper from deleting the segments that only a later revision lists.
async fn mark_outdated(writer: &mut ManifestWriter<'_>) -> Result<(), BucketError> {
    if writer.manifest().may_lack_segments() {
        return Ok(());
    }
    let mut marked = writer.manifest().clone();
    marked.set_outdated(true);
    writer.commit(marked).await
}

/// Blocks on the disk.
fn plan_upload(replica: &Replica, from: i64, now_ms: i64) -> Result<NextUpload, BucketError> {
    let committed = replica.high_watermark();
    let Some(due) = due_segments(replica, from..committed, now_ms).first().copied() else {
        return Ok(NextUpload::Nothing);
    };
    Ok(match (end_after_record(replica, due.end_offset)?, replica.last_stable_offset()) {
        (Some(until), _) => NextUpload::Until(until),
        (None, stable) if stable < committed => NextUpload::Blocked(Blocker::Transaction(stable)),
        (None, _) => NextUpload::Nothing,
    })
}

/// Plans the next manifest and advances the log to its start. Returns `None` if the high watermark
/// is still below that offset, or if the leadership has ended. Blocks on the disk.
fn advance_start(
    replica: &Replica,
    epoch: i32,
    mut manifest: Manifest,
    now_ms: i64,
) -> Result<Option<Manifest>, BucketError> {
    let (settings, log) = (replica.settings(), &replica.log);
    let mode = match (settings.log.is_tiered, settings.tiering.deletes_on_disable) {
        (true, _) => TieringMode::Enabled,
        (false, false) => TieringMode::Disabled,
        (false, true) => TieringMode::DeleteOnDisable,
    };
    let mut lineage = match manifest.segments().last() {
        Some(last) => lineage_up_to(log, last)?,
        None => lineage(log),
    };
    if let Some(offset) = replaced_from(log, manifest.segments())? {
        lineage.end_offset = lineage.end_offset.min(offset);
    }
    // The start is read last: a concurrent DeleteRecords must not look like lost records.
    let local_start_offset = log.local_start_offset();
    let snapshot = LeaderLog { start_offset: log.start_offset(), local_start_offset, lineage };
    plan::reconcile(&mut manifest, &snapshot, mode)?;
    if let Some(end) = manifest.end_offset().filter(|_| settings.log.delete) {
        let (ms, bytes) = (settings.log.retention_ms, settings.log.retention_bytes);
        let local_bytes =
            if bytes < 0 { 0 } else { log.size_from(end).map_err(BucketError::local)? };
        plan::expire(&mut manifest, Thresholds { ms, bytes }, local_bytes, now_ms);
    }
    let start = manifest.log_start_offset();
    if start > log.start_offset() {
        replica.advance_log_start(epoch, start).map_err(BucketError::local)?;
    }
    Ok((start <= log.start_offset() && leads(replica, epoch)).then_some(manifest))
}
