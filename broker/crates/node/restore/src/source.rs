//! Reads the backups that restores start from.

use std::collections::BTreeSet;
use std::sync::Arc;

use barnabas_backup_core::{BackupKey, Selection, TopicBackup, rewind_links};
use barnabas_backup_store::{BackupReader, TopicChoice};
use barnabas_controller::{RestoredCluster, RestoredTopic};
use barnabas_metadata::LiveConfig;
use barnabas_metadata::group_hashing::MASKED;
use barnabas_metadata::image::{Delta, Image};
use barnabas_metadata::restore::{ClusterRestore, TopicRestore, legacy_placement_record};
use barnabas_storage::disk::read_file;
use barnabas_tiered_storage::ClusterBucket;

use crate::context::RestoreContext;
use crate::error::RestoreError;

/// A later restore from the same backup skips more producer ids, because the producers of an
/// earlier attempt may still run.
const PRODUCER_IDS_PER_MS: i64 = 1_000;

/// The backup that a cluster is restored from.
pub(crate) struct ClusterChoice {
    pub(crate) metadata: RestoredCluster,
    /// The size of the record batches.
    pub(crate) log_bytes: u64,
    pub(crate) retention_warning: Option<String>,
}

/// Finds a topic in the cluster's own backups, and returns the backup and the topic to create.
///
/// # Errors
///
/// Fails if no backup has the topic, if the name is ambiguous, or if the bucket cannot be read.
pub async fn find_topic(
    bucket: &ClusterBucket,
    name_or_id: &str,
    generation: Option<u64>,
) -> Result<(TopicChoice, RestoredTopic), RestoreError> {
    let choice = own_backups(bucket).choose_topic(name_or_id, generation).await?;
    let topic = metadata_of(&choice.topic);
    Ok((choice, topic))
}

/// The wall time until which groups without an offset start at the first record of a deleted topic
/// that is restored now. `None` if they get their own offsets, which are retained from
/// `retained_ms` or later.
#[must_use]
pub fn rewind_until_ms(config: &LiveConfig, retained_ms: Option<i64>, now_ms: i64) -> Option<i64> {
    let retention_ms = config.number("offsets.retention.minutes") * 60_000;
    let are_retained = retained_ms.is_some_and(|ms| now_ms.saturating_sub(ms) < retention_ms);
    (!are_retained).then(|| now_ms.saturating_add(retention_ms))
}

/// The segments of a single restored topic.
pub(crate) async fn pinned_topic(
    bucket: &ClusterBucket,
    pinned: TopicRestore,
) -> Result<TopicBackup, RestoreError> {
    let id = pinned.source_topic_id.to_string();
    Ok(own_backups(bucket).choose_topic(&id, Some(pinned.generation)).await?.topic)
}

/// The segments of a restored cluster, including the deleted topics that `image` has again.
pub(crate) async fn pinned_cluster(
    bucket: &ClusterBucket,
    pinned: &ClusterRestore,
    image: &Image,
) -> Result<Selection, RestoreError> {
    let store = bucket.source().ok_or(RestoreError::NoSource)?;
    let reader = BackupReader::new(store, &pinned.source_cluster_id);
    let summary = reader.summary(Some(pinned.generation)).await?;
    let mut topics = reader.generation(&summary).await?.topics;
    let mut ids: BTreeSet<_> = topics.iter().map(|it| it.id).collect();
    // Only the latest entry of an absent topic is read, so that damage to others blocks nothing.
    let mut deleted = reader.catalog().await?.deleted_topics;
    deleted.reverse();
    deleted.retain(|it| {
        it.generation < pinned.generation
            && image.topics.by_id(it.id).is_some()
            && ids.insert(it.id)
    });
    topics.extend(reader.deleted_topics(&deleted).await?);
    Ok(Selection { summary, topics, warning: None })
}

/// Reads the pinned generation, or else the configured one.
pub(crate) async fn cluster(context: &RestoreContext) -> Result<ClusterChoice, RestoreError> {
    let store = context.bucket.source().ok_or(RestoreError::NoSource)?;
    let reader = BackupReader::open(store).await?;
    // The cluster id of a segment selects the store that has it.
    if reader.cluster_id() == context.bucket.cluster_id() {
        return Err(RestoreError::SameClusterId);
    }
    let pinned = ClusterRestore::of(&context.image.load()).map(|pinned| pinned.generation);
    let generation = pinned.or(context.source.generation);
    let selection = reader.select(generation, &context.source.selection).await?;
    let now_ms = context.partitions.clock().wall_ms();
    let retention_warning = selection.retention_warning(now_ms);
    let log_bytes = selection.log_bytes();
    let Selection { summary, topics, warning } = selection;
    let key = match context.source.key_file.clone() {
        Some(path) => {
            let disk = Arc::clone(&context.disk);
            let load = move || BackupKey::load(&path, |path, max| read_file(&*disk, path, max));
            Some(context.bucket.blocking(load).await??)
        }
        None => None,
    };
    let image = reader.image(&summary, key.as_ref()).await?;
    let mut records = rewind_links(&image, &topics, summary.started_ms);
    // The placement follows from broker registrations, which are not restored.
    records.extend((image.group_hashing() == MASKED).then(|| legacy_placement_record(true)));
    let mut delta = Delta::new(&image);
    for record in &records {
        delta.replay(record).map_err(|_| RestoreError::Corrupt(summary.metadata.key.clone()))?;
    }
    let mut image = delta.finish(image.provenance).0;
    let skipped =
        now_ms.saturating_sub(summary.started_ms).max(0).saturating_mul(PRODUCER_IDS_PER_MS);
    let next_id = &mut image.producer_ids.next_producer_id;
    *next_id = next_id.saturating_add(skipped);
    if key.is_none() && summary.secrets.is_some() {
        tracing::warn!("credentials are not restored: barnabas.restore.key.file is not set");
    }
    let mut topics: Vec<_> = topics.iter().map(metadata_of).collect();
    let deleted = reader.catalog().await?.deleted_topics;
    for topic in topics.iter_mut().filter(|it| image.topics.by_id(it.id).is_none()) {
        let entry = deleted.iter().rfind(|it| it.id == topic.id && it.name == topic.name);
        let until_ms = entry.and_then(|it| {
            let retained_ms = it.retains_offsets.then_some(it.backup_ms);
            rewind_until_ms(&context.static_config, retained_ms, now_ms)
        });
        topic.rewind_until_ms = until_ms.unwrap_or_default();
    }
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
    let topic_defaults = summary.topic_defaults;
    let metadata = RestoredCluster { source, image, topics, topic_defaults, brokers, warning };
    Ok(ClusterChoice { metadata, log_bytes, retention_warning })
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
        offsets: topic.partitions.iter().map(|it| it.log_start_offset..it.end_offset).collect(),
        rewind_until_ms: 0,
        copy_ends: (topic.partitions.iter().any(|it| it.has_foreign_producers))
            .then(|| topic.partitions.iter().map(|it| it.end_offset).collect()),
    }
}
