//! Replaces the segments that the bucket has lost or damaged.

use std::collections::BTreeSet;
use std::sync::Arc;

use barnabas_partitions::Replica;
use barnabas_storage::ExportRequest;
use barnabas_tiering::RemoteSegment;
use barnabas_tiering::layout::data_prefix;

use crate::bucket::ClusterBucket;
use crate::error::BucketError;
use crate::leader::leads;
use crate::local_log::{lineage, partition_id};

/// Finds the segments that lack an object or have a `damaged` log key, and whose records the leader
/// still has. Uploads those of the manifest again, and removes those of `backup`. A missing pack
/// must be in `damaged`.
pub async fn repair(
    bucket: &ClusterBucket,
    replica: &Arc<Replica>,
    backup: &mut Vec<RemoteSegment>,
    damaged: &BTreeSet<String>,
) -> Result<(), BucketError> {
    let (id, log) = (partition_id(replica.key), &replica.log);
    let manifest = bucket.manifest(id, None).await?;
    let listed = bucket.reader().list(&data_prefix(bucket.cluster_id(), id)).await?;
    let exists = |key: String| listed.binary_search_by(|it| it.key.cmp(&key)).is_ok();
    let is_replaceable = |segment: &RemoteSegment, from: i64| {
        let is_present =
            segment.pack.is_some() || (exists(segment.log_key()) && exists(segment.index_key()));
        from >= log.local_start_offset() && (!is_present || damaged.contains(&segment.log_key()))
    };
    backup.retain(|segment| !is_replaceable(segment, segment.base_offset));
    let Some(manifest) = manifest else { return Ok(()) };
    for segment in manifest.segments() {
        // DeleteRecords can leave the log start offset inside the first segment.
        let from = segment.base_offset.max(manifest.log_start_offset());
        if is_replaceable(segment, from) {
            upload_again(bucket, replica, segment, from).await?;
        }
    }
    Ok(())
}

async fn upload_again(
    bucket: &ClusterBucket,
    replica: &Arc<Replica>,
    lost: &RemoteSegment,
    from: i64,
) -> Result<(), BucketError> {
    let Some(epoch) = replica.leading_epoch().map(|it| it.0) else { return Ok(()) };
    let mut writer = bucket.edit(partition_id(replica.key), replica.topic(), epoch).await?;
    let (until, source) = (lost.end_offset, Arc::clone(replica));
    let request = ExportRequest { from, until, max_bytes: u64::MAX, previous: None };
    let exported = bucket.blocking(move || source.log.export(&request)).await?;
    let Some(slice) = exported.map_err(BucketError::local)? else { return Ok(()) };
    let (slice, mut next) = (Arc::new(slice), writer.manifest().clone());
    let copy = bucket.upload(next.id(), next.next_committer(), &slice).await?;
    if replica.log.truncations() == slice.truncations
        && lineage(&replica.log).contains(lost)
        && leads(replica, epoch)
        && next.replace(copy)
    {
        writer.commit(next).await?;
    }
    Ok(())
}
