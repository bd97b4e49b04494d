//! The remote segments that belong to a replica's log.

use barnabas_partitions::{PartitionKey, Replica};
use barnabas_tiered_storage::{ClusterBucket, lineage, partition_id};
use barnabas_tiering::{Manifest, RemoteSegment};

use crate::cache::Cached;
use crate::error::LoadError;

/// The estimated memory of a manifest entry.
const SEGMENT_BYTES: u64 = 256;

/// Changes whenever records of a replica may have been replaced. Part of the key of every cached
/// value that depends on the local log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct LogVersion {
    partition: PartitionKey,
    leader_epoch: i32,
    truncations: u64,
}

impl LogVersion {
    pub(crate) fn of(replica: &Replica) -> Self {
        let leader_epoch = replica.inspect(|core| core.leader_epoch().0);
        Self { partition: replica.key, leader_epoch, truncations: replica.log.truncations() }
    }
}

#[derive(Debug)]
pub(crate) struct History {
    manifest: Manifest,
    /// The end of the segments within the log's lineage.
    end_offset: i64,
    /// The local start offset before the download. All records below it were uploaded by then.
    local_start: i64,
}

impl History {
    /// Downloads the manifest, except for the pages that `previous` has.
    pub(crate) async fn load(
        bucket: &ClusterBucket,
        replica: &Replica,
        previous: Option<&Self>,
    ) -> Result<Self, LoadError> {
        let local_start = replica.log.local_start_offset();
        let id = partition_id(replica.key);
        let manifest = bucket.manifest(id, previous.map(|previous| &previous.manifest)).await?;
        let manifest = manifest.unwrap_or_else(|| Manifest::new(id, replica.topic()));
        let own = lineage(&replica.log).common_prefix(manifest.segments());
        let end_offset = own.last().map_or(0, |last| last.end_offset);
        Ok(Self { manifest, end_offset, local_start })
    }

    /// Whether `offset` may have been uploaded after the manifest was read.
    pub(crate) fn predates(&self, offset: i64) -> bool {
        offset >= self.end_offset.max(self.local_start)
    }

    pub(crate) fn segment_at(&self, offset: i64) -> Result<&RemoteSegment, LoadError> {
        let segment = self.manifest.segment_at(offset).filter(|_| offset < self.end_offset);
        segment.ok_or(LoadError::Missing(offset))
    }
}

impl Cached for History {
    fn weight(&self) -> u64 {
        self.manifest.segments().len() as u64 * SEGMENT_BYTES
    }
}
