//! Compares the replicas of tiered partitions with the manifests in the bucket.

use std::sync::Arc;

use barnabas_metadata::Image;
use barnabas_partitions::Replica;
use barnabas_tiering::{EpochStart, Lineage, Manifest, PartitionId};

use super::Finding;
use crate::client::LEDGER_PRODUCER_ID;
use crate::cluster::Cluster;
use crate::history::{History, Partition, ViolationKind};
use crate::store::AuditedBucket;

/// Finds records that are neither on a replica's disk nor in the bucket.
#[must_use]
pub fn find_gap(
    mut replicas: impl Iterator<Item = (i32, Partition, Arc<Replica>)>,
    bucket: &AuditedBucket,
    history: &History,
) -> Option<Finding> {
    replicas.find_map(|(id, partition, replica)| {
        let start = replica.log.start_offset().max(history.start(&partition));
        let remote = start..replica.log.local_start_offset();
        let has =
            |offset| manifest(bucket, &replica).and_then(|it| it.segment_at(offset)).is_some();
        let is_covered = remote.is_empty() || has(remote.start) && has(remote.end - 1);
        (!is_covered && !history.may_be_deleted(replica.key.topic)).then(|| {
            let text = format!("{partition}: {remote:?} is neither on {id} nor in the bucket");
            (ViolationKind::NotUploaded, text)
        })
    })
}

/// Finds a closed segment that is not uploaded, or an uploaded one that blocks local retention.
#[must_use]
pub fn find_backlog(cluster: &Cluster, bucket: &AuditedBucket) -> Option<Finding> {
    let mut tiered = replicas(cluster).filter(|it| it.2.settings().log.local_retention.is_some());
    tiered.find_map(|(id, partition, replica)| {
        let end = manifest(bucket, &replica).and_then(Manifest::end_offset);
        let end = end.unwrap_or(0).max(replica.log.start_offset());
        let segments = replica.log.segments();
        let (first, active) = (segments.first()?, segments.last()?);
        let problem = if replica.leading_epoch().is_some() && end < active.base_offset {
            "does not upload"
        } else if replica.log.awaits_upload() && !first.is_active && first.end_offset <= end {
            "keeps uploaded segments"
        } else {
            return None;
        };
        let text = format!("{partition}: {id} {problem}, the bucket ends at {end}: {segments:?}");
        Some((ViolationKind::Stalled, text))
    })
}

/// Finds a replica whose remote records are not in the manifest, or whose log has another lineage.
#[must_use]
pub fn find_mismatch(cluster: &Cluster, bucket: &AuditedBucket) -> Option<Finding> {
    replicas(cluster).find_map(|(id, partition, replica)| {
        let mut remote = replica.log.start_offset()..replica.log.local_start_offset();
        let (manifest, lineage) = (manifest(bucket, &replica), lineage(&replica));
        let segments = manifest.map_or_default(|it| it.segments_from(remote.start));
        if let Some(other) = segments.iter().find(|segment| !lineage.contains(segment)) {
            let text = format!("{partition} of {id} has {lineage:?}, the bucket {other:?}");
            return Some((ViolationKind::ReplicasDiffer, text));
        }
        let offset = remote.find(|it| manifest.and_then(|all| all.segment_at(*it)).is_none())?;
        let text = format!("{partition}: {offset} is neither on {id} nor in the bucket");
        Some((ViolationKind::NotUploaded, text))
    })
}

/// Finds a replica that starts below its local log, or whose manifest has segments.
#[must_use]
pub fn find_remote(cluster: &Cluster, bucket: &AuditedBucket) -> Option<Finding> {
    let (id, partition, _) = replicas(cluster).find(|(_, _, replica)| {
        replica.log.has_remote()
            || manifest(bucket, replica).and_then(Manifest::end_offset).is_some()
    })?;
    Some((ViolationKind::NotDeleted, format!("{partition} of {id} still has remote records")))
}

/// Finds the manifest of a deleted topic.
#[must_use]
pub fn find_obsolete_manifest(image: &Image, bucket: &AuditedBucket) -> Option<Finding> {
    let id = bucket.manifests().keys().find(|id| image.topics.by_id(id.topic_id).is_none())?;
    Some((ViolationKind::Orphan, format!("the manifest of {id} outlives its topic")))
}

/// The brokers whose replica lacks the state of the producer that wrote only its first record.
#[must_use]
pub fn lacking_first_producer(cluster: &Cluster, partition: &Partition) -> Vec<i32> {
    let copies = replicas(cluster).filter(|it| it.1 == *partition && it.2.log.end_offset() > 0);
    copies.filter(|it| it.2.log.producer(LEDGER_PRODUCER_ID).is_none()).map(|it| it.0).collect()
}

/// The online replicas of all running brokers, with the broker's id.
pub fn replicas(cluster: &Cluster) -> impl Iterator<Item = (i32, Partition, Arc<Replica>)> {
    super::running(cluster).into_iter().flat_map(|(id, node)| {
        let online = node.replicas.partitions.all().into_iter().filter(|it| !it.is_offline());
        online.map(move |it| (id, Partition::new(it.topic(), it.key.partition), it))
    })
}

pub(super) fn lineage(replica: &Replica) -> Lineage {
    let epochs = replica.log.epochs();
    let epochs =
        epochs.iter().map(|it| EpochStart { epoch: it.epoch, start_offset: it.start_offset });
    Lineage { epochs: epochs.collect(), end_offset: replica.log.end_offset() }
}

pub(super) fn partition_id(replica: &Replica) -> PartitionId {
    PartitionId { topic_id: replica.key.topic, partition: replica.key.partition }
}

fn manifest<'a>(bucket: &'a AuditedBucket, replica: &Replica) -> Option<&'a Manifest> {
    bucket.manifests().get(&partition_id(replica))
}
