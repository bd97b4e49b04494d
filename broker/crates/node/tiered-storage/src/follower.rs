//! The task of a follower: learning which local segments it may delete.

use std::sync::Arc;

use barnabas_partitions::Replica;
use barnabas_tiering::Manifest;

use crate::bucket::ClusterBucket;
use crate::error::BucketError;
use crate::local_log::{lineage, partition_id, release_uploaded};

/// Reads the manifest, and applies local retention to the segments that it has.
pub(crate) async fn follow(
    bucket: &ClusterBucket,
    replica: &Arc<Replica>,
) -> Result<(), BucketError> {
    let leader_epoch = || replica.inspect(|partition| partition.leader_epoch().0);
    let epoch = leader_epoch();
    let manifest = bucket.manifest(partition_id(replica.key), None).await?;
    // Until the current leader has fenced the manifest, an earlier leader can still drop segments.
    let manifest = manifest.filter(|it| it.leader_epoch() == epoch && leader_epoch() == epoch);
    let segments = manifest.as_ref().map(Manifest::segments).unwrap_or_default();
    release_uploaded(bucket, replica, lineage(&replica.log).common_prefix(segments)).await
}
