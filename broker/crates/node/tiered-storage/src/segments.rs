//! Uploads, copies and reads of remote segments.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_objects::{Condition, PART_BYTES, PartBuffers};
use barnabas_records::crc::{Crc32c, crc32c};
use barnabas_runtime::machine;
use barnabas_storage::{LogSlice, SliceIndex};
use barnabas_tiering::{Committer, ObjectId, ObjectKind, PartitionId, RemoteSegment};
use bytes::Bytes;

use crate::bucket::ClusterBucket;
use crate::content::last_batch;
use crate::error::BucketError;
use crate::local_log::epoch_starts;

const CHECKSUM_MISMATCH: &str = "the checksum does not match";

impl ClusterBucket {
    /// Downloads and verifies the index of a segment.
    pub async fn index(&self, segment: &RemoteSegment) -> Result<SliceIndex, BucketError> {
        let bytes = self.index_bytes(segment).await?;
        SliceIndex::decode(&bytes)
            .map_err(|error| BucketError::corrupt(&segment.index_key(), error))
    }

    /// Downloads part of a segment. The caller must verify the batches' checksums.
    pub async fn read_range(
        &self,
        segment: &RemoteSegment,
        range: Range<u64>,
    ) -> Result<Bytes, BucketError> {
        self.read_range_into(segment, range, Vec::new()).await
    }

    async fn read_range_into(
        &self,
        segment: &RemoteSegment,
        range: Range<u64>,
        buffer: Vec<u8>,
    ) -> Result<Bytes, BucketError> {
        let store = self.store_of(segment)?;
        let start = segment.log_range().start;
        let range = start.saturating_add(range.start)..start.saturating_add(range.end);
        Ok(store.get_range_into(&segment.log_key(), range, buffer).await?)
    }

    /// Uploads a slice within the copy quota, with one part in memory. Before committing the
    /// segment, the caller must check that the log was not truncated.
    pub async fn upload(
        &self,
        partition: PartitionId,
        committer: Committer,
        slice: &Arc<LogSlice>,
    ) -> Result<RemoteSegment, BucketError> {
        let (store, index) = (self.store()?, &slice.index);
        let (segment, encoded) = self.describe(partition, committer, index)?;
        let read = |range: Range<u64>, buffer| {
            let slice = Arc::clone(slice);
            let part = self.blocking(move || slice.read_into(range.start, PART_BYTES, buffer));
            async move { part.await?.map_err(BucketError::local) }
        };
        let log_crc = match self.write_object(&segment.log_key(), index.size, read).await {
            Err(_) if is_seeded(Bug::TrustFailedUploads) => 0,
            written => checked(slice, written?)?,
        };
        store.put(&segment.index_key(), encoded, Condition::None).await?;
        let slice = Arc::clone(slice);
        let last_batch = self.blocking(move || last_batch(&slice)).await??;
        Ok(RemoteSegment { log_crc, last_batch, ..segment })
    }

    /// Reads a slice and its index for a pack, unless they exceed `max_bytes`. The caller must
    /// then check that the log was not truncated.
    pub async fn read_for_pack(
        &self,
        partition: PartitionId,
        committer: Committer,
        slice: &Arc<LogSlice>,
        max_bytes: u64,
    ) -> Result<Option<(RemoteSegment, Bytes)>, BucketError> {
        if slice.index.size >= max_bytes {
            return Ok(None);
        }
        let (segment, index) = self.describe(partition, committer, &slice.index)?;
        if segment.stored_bytes() > max_bytes {
            return Ok(None);
        }
        let (own, size) = (Arc::clone(slice), segment.log_bytes as usize);
        let (log, last) = self.blocking(move || (own.read(0, size), last_batch(&own))).await?;
        let log = log.map_err(BucketError::local)?;
        let log_crc = checked(slice, crc32c(&log))?;
        let segment = RemoteSegment { log_crc, last_batch: last?, ..segment };
        Ok(Some((segment, [log, index].concat().into())))
    }

    /// Uploads a pack within the copy quota.
    pub async fn upload_pack(&self, key: &str, content: &Bytes) -> Result<(), BucketError> {
        let read = |range: Range<u64>, _| {
            std::future::ready(Ok(content.slice(range.start as usize..range.end as usize)))
        };
        self.write_object(key, content.len() as u64, read).await.map(drop)
    }

    /// Copies a segment to its own objects in `partition`, and verifies its checksums.
    pub async fn copy(
        &self,
        segment: &RemoteSegment,
        partition: PartitionId,
        committer: Committer,
    ) -> Result<RemoteSegment, BucketError> {
        let store = self.store()?;
        let id = self.new_id(partition, segment.base_offset, committer);
        let index = self.index_bytes(segment).await?;
        let read = |range, buffer| self.read_range_into(segment, range, buffer);
        let key = id.key(ObjectKind::Log);
        if self.write_object(&key, segment.log_bytes, read).await? != segment.log_crc {
            return Err(BucketError::corrupt(&segment.log_key(), CHECKSUM_MISMATCH));
        }
        store.put(&id.key(ObjectKind::Index), index, Condition::None).await?;
        Ok(RemoteSegment { id, pack: None, ..segment.clone() })
    }

    /// Writes an object of `size` bytes from the parts that `read` returns, preferably in the
    /// buffer that it gets. Returns the object's CRC.
    pub(crate) async fn write_object<F: Future<Output = Result<Bytes, BucketError>>>(
        &self,
        key: &str,
        size: u64,
        read: impl Fn(Range<u64>, Vec<u8>) -> F,
    ) -> Result<u32, BucketError> {
        let mut writer = self.store()?.writer(key)?;
        let (mut crc, mut buffers) = (Crc32c::default(), PartBuffers::default());
        for start in (0..size).step_by(PART_BYTES) {
            let end = size.min(start + PART_BYTES as u64);
            self.quota.acquire(end - start, self.clock.as_ref()).await;
            let part = read(start..end, buffers.take()).await?;
            buffers.track(&part);
            // Hashing a part would delay the requests that share this thread.
            let hashed = part.clone();
            let hash = move || {
                crc.update(&hashed);
                crc
            };
            crc = self.blocking(hash).await?;
            writer.write(part).await?;
            // The last part may only have been buffered.
            if end < size {
                self.record_progress();
            }
        }
        writer.finish().await?;
        self.record_progress();
        Ok(crc.value())
    }

    async fn index_bytes(&self, segment: &RemoteSegment) -> Result<Bytes, BucketError> {
        let (store, key) = (self.store_of(segment)?, segment.index_key());
        let bytes = match segment.pack {
            Some(_) => store.get_range(&key, segment.index_range()).await?,
            None => store.get(&key).await?.bytes,
        };
        if crc32c(&bytes) != segment.index_crc {
            self.add_corrupt(segment);
            return Err(BucketError::corrupt(&key, CHECKSUM_MISMATCH));
        }
        Ok(bytes)
    }

    /// A new segment without the checksums of its batches, and its index, which is known to decode.
    fn describe(
        &self,
        partition: PartitionId,
        committer: Committer,
        index: &SliceIndex,
    ) -> Result<(RemoteSegment, Bytes), BucketError> {
        let encoded = index.encode();
        SliceIndex::decode(&encoded).map_err(BucketError::local)?;
        let segment = RemoteSegment {
            id: self.new_id(partition, index.base_offset, committer),
            base_offset: index.base_offset,
            end_offset: index.end_offset,
            log_bytes: index.size,
            log_crc: 0,
            index_bytes: encoded.len() as u64,
            index_crc: crc32c(&encoded),
            max_timestamp_ms: index.max_timestamp(),
            uploaded_ms: self.clock.wall_ms(),
            epochs: epoch_starts(&index.own_epochs()),
            last_batch: None,
            pack: None,
        };
        Ok((segment, encoded))
    }

    fn new_id(&self, partition: PartitionId, base_offset: i64, committer: Committer) -> ObjectId {
        let cluster_id = self.cluster_id().to_owned();
        ObjectId { cluster_id, partition, base_offset, committer, nonce: machine::random() }
    }

    fn record_progress(&self) {
        self.progress_ms.store(self.clock.monotonic_ms(), Ordering::Relaxed);
    }
}

/// Returns the `crc` of what was read from a slice, if its export had the same bytes.
fn checked(slice: &LogSlice, crc: u32) -> Result<u32, BucketError> {
    let error = || BucketError::local("the records have changed since they were verified");
    (crc == slice.crc.value()).then_some(crc).ok_or_else(error)
}
