//! The task of a leader: keeping the manifest in step with the log.

use std::sync::Arc;

use barnabas_metrics::{TieringCounter, TieringMetrics};
use barnabas_partitions::Replica;
use barnabas_storage::ExportRequest;
use barnabas_tiering::Manifest;
use barnabas_tiering::plan::{self, LeaderLog, Thresholds, TieringMode};

use crate::bucket::ClusterBucket;
use crate::error::BucketError;
use crate::local_log::{due_segments, lineage, partition_id, release_uploaded};
use crate::manifests::ManifestWriter;
use crate::schedule::StepOutcome;

/// A replica that leads in `epoch`.
pub(crate) struct Leader<'a> {
    pub(crate) bucket: &'a ClusterBucket,
    pub(crate) metrics: &'a TieringMetrics,
    pub(crate) replica: &'a Arc<Replica>,
    pub(crate) epoch: i32,
}

impl Leader<'_> {
    /// Applies retention and uploads at most one segment. Once the manifest is fenced, a step that
    /// changes nothing makes no request.
    pub(crate) async fn step(&self) -> Result<StepOutcome, BucketError> {
        let Self { bucket, replica, epoch, .. } = *self;
        let id = partition_id(replica.key);
        let mut writer = bucket.edit_cached(id, replica.topic(), epoch).await?;
        self.recover_empty_log(writer.manifest()).await?;
        let mut has_uploaded = false;
        if self.drop_segments(&mut writer).await? {
            release_uploaded(bucket, replica, writer.manifest().segments()).await?;
            if let Some(until) = self.next_upload_end(writer.manifest()).await? {
                self.count(TieringCounter::CopyRequests, 1);
                let uploaded = self.upload(&mut writer, until).await;
                has_uploaded =
                    uploaded.inspect_err(|_| self.count(TieringCounter::CopyErrors, 1))?;
            }
        }
        let manifest = writer.manifest();
        let remote_segments = manifest.segments().len() as u64;
        Ok(StepOutcome { has_uploaded, remote_bytes: manifest.log_bytes(), remote_segments })
    }

    /// Continues after the remote segments if the leader has lost its volume. As a follower, it
    /// may already have restarted its log at the previous leader's log start offset.
    async fn recover_empty_log(&self, manifest: &Manifest) -> Result<(), BucketError> {
        let (start, end) = (self.replica.log.start_offset(), self.replica.log.end_offset());
        let last = manifest.segments_from(end).last().filter(|_| start == end);
        let Some(last) = last else { return Ok(()) };
        let index = self.bucket.index(last).await?;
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
        let planned = planned.await?.inspect_err(|_| {
            // The manifest may be missing, and the user may put it back.
            self.replica.log.forget_uploaded();
            writer.forget();
        });
        let Some(next) = planned? else { return Ok(false) };
        let stored = writer.manifest();
        let is_retired = stored.segments().is_empty() && !self.replica.settings().log.is_tiered;
        if next == *stored || is_retired {
            return Ok(true);
        }
        if stored.end_offset().is_some_and(|end| end > upload_start(&next)) {
            self.replica.log.forget_uploaded();
            tracing::warn!(
                topic = self.replica.topic(),
                partition = self.replica.key.partition,
                offset = upload_start(&next),
                "dropping remote segments: the leader's log has diverged or tiering was disabled"
            );
        }
        let dropped = stored.segments().len() - next.segments().len();
        self.count(TieringCounter::DeleteRequests, dropped as u64);
        let committed = writer.commit(next).await;
        committed
            .inspect_err(|_| self.count(TieringCounter::DeleteErrors, (dropped > 0).into()))?;
        Ok(true)
    }

    /// The end offset of the next upload, if one is due.
    async fn next_upload_end(&self, manifest: &Manifest) -> Result<Option<i64>, BucketError> {
        let (from, now_ms) = (upload_start(manifest), self.bucket.clock.wall_ms());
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
            return Ok(Some(until));
        }
        let due = self.on_disk(move |replica| due_segments(replica, from, now_ms)).await?;
        Ok(due.first().map(|segment| segment.end_offset))
    }

    /// Uploads and commits the records from the manifest's end to `until`. Returns `false` if the
    /// manifest or the log has changed in a way that needs a new plan.
    async fn upload(
        &self,
        writer: &mut ManifestWriter<'_>,
        until: i64,
    ) -> Result<bool, BucketError> {
        let (base_offset, log) = (upload_start(writer.manifest()), &self.replica.log);
        // The objects' names must have the next revision, which the sweeper may have used.
        writer.refresh(self.epoch).await?;
        if upload_start(writer.manifest()) != base_offset {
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

fn upload_start(manifest: &Manifest) -> i64 {
    manifest.end_offset().unwrap_or(manifest.log_start_offset())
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
    // The start is read last: a concurrent DeleteRecords must not look like lost records.
    let (lineage, local_start_offset) = (lineage(log), log.local_start_offset());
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
