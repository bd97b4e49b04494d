//! Reads the backups that restores start from.

use std::sync::Arc;

use barnabas_backup::{BackupKey, TopicBackup};
use barnabas_backup_store::BackupReader;
use barnabas_controller::{RestoredCluster, RestoredTopic};
use barnabas_metadata::restore::{ClusterRestore, TopicRestore};
use barnabas_storage::disk::read_file;
use barnabas_tiered_storage::ClusterBucket;

use crate::context::RestoreContext;
use crate::error::RestoreError;

/// Finds a topic in the cluster's own backups, and returns it with its generation.
///
/// # Errors
///
/// Fails if no backup has the topic, or if the bucket cannot be read.
pub async fn find_topic(
    bucket: &ClusterBucket,
    name_or_id: &str,
    generation: Option<u64>,
) -> Result<(u64, RestoredTopic), RestoreError> {
    let (generation, topic) = own_backups(bucket).topic(name_or_id, generation).await?;
    Ok((generation, metadata_of(&topic)))
}

/// The segments of a single restored topic.
pub(crate) async fn pinned_topic(
    bucket: &ClusterBucket,
    pinned: TopicRestore,
) -> Result<TopicBackup, RestoreError> {
    let id = pinned.source_topic_id.to_string();
    Ok(own_backups(bucket).topic(&id, Some(pinned.generation)).await?.1)
}

/// The segments of a restored cluster.
pub(crate) async fn pinned_topics(
    bucket: &ClusterBucket,
    pinned: &ClusterRestore,
) -> Result<Vec<TopicBackup>, RestoreError> {
    let store = bucket.source().ok_or(RestoreError::NoSource)?;
    let reader = BackupReader::new(store, &pinned.source_cluster_id);
    let summary = reader.summary(Some(pinned.generation)).await?;
    Ok(reader.generation(&summary).await?.topics)
}

/// The metadata of the pinned generation, or else of the configured one.
pub(crate) async fn cluster(context: &RestoreContext) -> Result<RestoredCluster, RestoreError> {
    let store = context.bucket.source().ok_or(RestoreError::NoSource)?;
    let reader = BackupReader::open(store).await?;
    // The cluster id of a segment selects the store that has it.
    if reader.cluster_id() == context.bucket.cluster_id() {
        return Err(RestoreError::SameClusterId);
    }
    let pinned = ClusterRestore::of(&context.image.load()).map(|pinned| pinned.generation);
    let summary = reader.summary(pinned.or(context.source.generation)).await?;
    let warning = reader.catalog().await?.deleted_topics_warning(summary.generation);
    let key = match context.source.key_file.clone() {
        Some(path) => {
            let disk = Arc::clone(&context.disk);
            let load = move || BackupKey::load(&path, |path, max| read_file(&*disk, path, max));
            Some(context.bucket.blocking(load).await??)
        }
        None => None,
    };
    let image = reader.image(&summary, key.as_ref()).await?;
    if key.is_none() && summary.secrets.is_some() {
        tracing::warn!("credentials are not restored: barnabas.restore.key.file is not set");
    }
    let topics = reader.generation(&summary).await?.topics.iter().map(metadata_of).collect();
    let source = ClusterRestore {
        source_cluster_id: reader.cluster_id().to_owned(),
        generation: summary.generation,
        backup_time_ms: summary.started_ms,
        has_credentials: key.is_some() && summary.secrets.is_some(),
    };
    let brokers = match context.source.brokers {
        0 => image.cluster.broker_count().max(1),
        configured => configured,
    };
    Ok(RestoredCluster {
        source,
        image,
        topics,
        topic_defaults: summary.topic_defaults,
        brokers,
        warning,
    })
}

fn own_backups(bucket: &ClusterBucket) -> BackupReader {
    BackupReader::new(bucket.reader(), bucket.cluster_id())
}

fn metadata_of(topic: &TopicBackup) -> RestoredTopic {
    RestoredTopic {
        name: topic.name.clone(),
        id: topic.id,
        configs: topic.configs.clone(),
        replication_factor: i16::try_from(topic.replication_factor).unwrap_or(i16::MAX),
        leader_epochs: topic.partitions.iter().map(|partition| partition.leader_epoch).collect(),
    }
}
