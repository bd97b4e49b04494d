//! Fills the log of one restoring replica.
//!
//! Every step is idempotent and writes the same bytes on each replica, so the log of an interrupted
//! load is a prefix of the eventual leader's. If a partition is loaded again, the log may also have
//! records that it replicated from an earlier leader. These are kept.

use std::sync::Arc;

use barnabas_backup_core::PartitionBackup;
use barnabas_backup_store::{ReadError, SegmentReader};
use barnabas_metadata::image::is_internal;
use barnabas_partitions::{PartitionError, Partitions, Replica, Replicated};
use barnabas_replication::{LeaderEpoch, UNKNOWN_OFFSET};
use barnabas_storage::SliceIndex;
use barnabas_tiered_storage::{BucketError, partition_id};
use barnabas_tiering::{Manifest, RemoteSegment};
use bytes::Bytes;
use futures::future::join_all;

use crate::batches::{self, LoadedLog};
use crate::context::RestoreContext;
use crate::copier::copy_or_gap;
use crate::ends::RestoredEnds;
use crate::error::RestoreError;
use crate::gap::Gap;
use crate::progress::ROUND_BYTES;

/// Each copy holds one packed segment of up to 1 MiB in memory.
const CONCURRENT_UNPACKS: usize = 8;

/// A replica and its backup.
pub(crate) struct PartitionLoad<'a> {
    pub(crate) context: &'a RestoreContext,
    pub(crate) backup: &'a PartitionBackup,
    pub(crate) ends: &'a Arc<RestoredEnds>,
    pub(crate) replica: Arc<Replica>,
    /// The leader epoch of the restoring partition. Writes fail once an election has ended it.
    pub(crate) epoch: i32,
}

/// Whether brokers replay the topic from their local log.
pub(crate) fn is_broker_state(topic: &str) -> bool {
    is_internal(topic) || topic == "_schemas"
}

impl PartitionLoad<'_> {
    /// Does one round's work, and returns whether the log is complete and durable.
    pub(crate) async fn advance(&self) -> Result<bool, RestoreError> {
        if !self.backup.segments.is_empty() && self.may_stay_remote() {
            self.link().await?;
        } else if !self.download().await? {
            return Ok(false);
        }
        self.finish().await.map(|()| true)
    }

    fn may_stay_remote(&self) -> bool {
        !self.replica.settings().log.compact && !is_broker_state(self.replica.topic())
    }

    /// Lists the backup's segments in the manifest, and starts the local log after the manifest.
    /// An earlier leader may have added segments to it, or raised its log start offset.
    async fn link(&self) -> Result<(), RestoreError> {
        let (bucket, id) = (&self.context.bucket, partition_id(self.replica.key));
        let mut writer = bucket.edit(id, self.replica.topic(), self.epoch).await?;
        if writer.manifest().segments().is_empty() {
            let mut next = writer.manifest().clone();
            next.trim(self.backup.log_start_offset);
            let start = next.log_start_offset();
            let expired = self.backup.segments.partition_point(|it| it.end_offset <= start);
            for segments in self.backup.segments[expired..].chunks(CONCURRENT_UNPACKS) {
                Box::pin(self.list(segments, &mut next)).await?;
            }
            writer.commit(next).await?;
        }
        let start = writer.manifest().log_start_offset();
        let index = match writer.manifest().segments().last() {
            Some(last) => bucket.index(last).await?,
            None => SliceIndex::empty_at(start),
        };
        self.install(start, index).await
    }

    /// Appends `segments` to `manifest`. Packed ones are copied, because a reference to a pack
    /// would keep other partitions' deleted records in the bucket.
    async fn list(
        &self,
        segments: &[RemoteSegment],
        manifest: &mut Manifest,
    ) -> Result<(), BucketError> {
        let (bucket, id, committer) =
            (&self.context.bucket, manifest.id(), manifest.next_committer());
        let mut copies = Vec::new();
        for segment in segments {
            copies.push(async move {
                match segment.pack {
                    Some(_) => bucket.copy(segment, id, committer).await,
                    None => Ok(segment.clone()),
                }
            });
        }
        for (segment, copy) in segments.iter().zip(join_all(copies).await) {
            let own = copy_or_gap(self.context, segment, copy, manifest).await?;
            manifest.append(own)?;
        }
        Ok(())
    }

    /// Returns whether all segments are in the local log.
    async fn download(&self) -> Result<bool, RestoreError> {
        let PartitionBackup { segments, end_offset, .. } = self.backup;
        let start = segments.first().map_or(*end_offset, |first| first.base_offset);
        self.install(start, SliceIndex::empty_at(start)).await?;
        let mut downloaded = 0;
        for (at, segment) in segments.iter().enumerate() {
            let before = self.replica.log.end_offset();
            if segment.end_offset <= before {
                continue;
            }
            if downloaded >= ROUND_BYTES {
                return Ok(false);
            }
            match self.download_segment(segment).await {
                Err(RestoreError::Damaged(error)) if self.context.is_given_up(segment) => {
                    self.skip(&segments[at..], &error).await?;
                }
                result => result?,
            }
            // A segment that ends in a compaction gap is read again in the next round.
            if self.replica.log.end_offset() > before {
                downloaded += segment.log_bytes;
            }
        }
        Ok(true)
    }

    /// Continues the log after the first of `segments`, which is lost.
    async fn skip(
        &self,
        segments: &[RemoteSegment],
        error: &ReadError,
    ) -> Result<(), RestoreError> {
        let log = &self.replica.log;
        let lost_epoch = segments.first().and_then(|it| it.epochs.first()).map_or(0, |it| it.epoch);
        let gap = Gap {
            start_offset: log.end_offset(),
            epoch: log.latest_epoch().map_or(lost_epoch, |latest| latest.epoch),
            open: log.open_transactions(),
        };
        let lost = gap.extent(segments);
        if let Some(intact) = lost.iter().find(|it| !self.context.is_given_up(it)) {
            return Err(RestoreError::NarrowGap(intact.log_key()));
        }
        let Some(last) = lost.last() else { return Ok(()) };
        tracing::warn!(
            topic = self.replica.topic(),
            partition = self.replica.key.partition,
            offsets = ?(gap.start_offset..last.end_offset),
            aborted_transactions = gap.open.len(),
            %error,
            "skipping lost records: their keys have older values or none, and deleted keys can \
             return"
        );
        self.append(self.uncommitted(gap.fill(last.end_offset, last.uploaded_ms))).await
    }

    /// The last batches are appended only if the checksum of the whole segment matches.
    async fn download_segment(&self, segment: &RemoteSegment) -> Result<(), RestoreError> {
        let bucket = &self.context.bucket;
        let store = bucket.store_of(segment)?;
        let mut reader = SegmentReader::new(segment, self.backup.leader_epoch);
        loop {
            let records = match reader.read(store).await {
                Err(error) if error.is_damage() => {
                    bucket.add_corrupt(segment);
                    return Err(RestoreError::Damaged(error));
                }
                result => result?,
            };
            let Some(records) = records else { return Ok(()) };
            let (ends, replica) = (Arc::clone(self.ends), Arc::clone(&self.replica));
            let records = bucket.blocking(move || ends.lower(replica.topic(), records)).await?;
            self.append(self.uncommitted(records)).await?;
        }
    }

    /// Appends the tail, commits the log and syncs it.
    async fn finish(&self) -> Result<(), RestoreError> {
        let (log, backup) = (&self.replica.log, self.backup);
        let link = self.replica.settings().link;
        let first_local = link.and_then(|it| log.first_epoch_from(it.epoch_floor));
        let loaded = LoadedLog {
            end_offset: log.end_offset(),
            last_epoch: log.latest_epoch().map_or(-1, |latest| latest.epoch),
            open: log.open_transactions(),
            has_producers: log.producer_count() > 0,
            is_read_only: self.replica.settings().is_read_only(),
            seal: link.map_or_default(|it| it.seal),
            first_local_offset: first_local.map(|it| it.start_offset),
        };
        let tail = batches::tail(backup, loaded, self.epoch);
        self.append(self.uncommitted(tail)).await?;
        self.on_disk(|replica, _| Ok(replica.log.flush_all()?)).await?;
        let (high_watermark, log_start_offset) = (log.end_offset(), backup.log_start_offset);
        let empty = self.uncommitted(Bytes::new());
        self.append(Replicated { high_watermark, log_start_offset, ..empty }).await
    }

    /// Does nothing if the log already reaches the end of `last`.
    async fn install(&self, log_start: i64, last: SliceIndex) -> Result<(), RestoreError> {
        self.on_disk(move |replica, partitions| {
            replica.install(log_start, &last, partitions.clock().as_ref()).map(drop)
        })
        .await
    }

    /// Presents records as a fetch from offset 0, so that batches in the log are skipped. Without a
    /// high watermark, retention and compaction leave the log alone.
    fn uncommitted(&self, records: Bytes) -> Replicated {
        Replicated {
            leader_epoch: LeaderEpoch(self.epoch),
            offset: 0,
            records,
            high_watermark: 0,
            log_start_offset: 0,
            removal_bound: UNKNOWN_OFFSET,
        }
    }

    async fn append(&self, fetched: Replicated) -> Result<(), RestoreError> {
        self.on_disk(move |replica, partitions| {
            let clock = partitions.clock().as_ref();
            replica.append_replicated(&fetched, clock).map(drop)
        })
        .await
    }

    async fn on_disk(
        &self,
        job: impl FnOnce(&Replica, &Partitions) -> Result<(), PartitionError> + Send + 'static,
    ) -> Result<(), RestoreError> {
        let (replica, partitions) =
            (Arc::clone(&self.replica), Arc::clone(&self.context.partitions));
        Ok(self.context.bucket.blocking(move || job(&replica, &partitions)).await??)
    }
}
