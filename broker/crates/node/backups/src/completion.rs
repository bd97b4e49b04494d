//! Writes the objects that describe a generation.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use barnabas_backup::{
    Catalog, Coverage, DeletedTopic, Generation, GenerationSummary, Running, TopicBackup,
    generation_prefix, snapshot,
};
use barnabas_metadata::Image;
use barnabas_tiering::format;
use barnabas_tiering::layout::{deleted_topic, deletions_prefix};

use crate::error::Result;
use crate::secrets;
use crate::service::Backups;

/// Adds the running generation to `catalog`, which the caller must store. `image` must be newer
/// than all parts, so that its leader epochs and producer ids cover the records.
pub(crate) async fn complete(
    backups: &Backups,
    catalog: &mut Catalog,
    running: Running,
    image: &Arc<Image>,
    static_configs: &BTreeMap<String, String>,
) -> Result<()> {
    backups.renew_claim(image).await?;
    let prefix = generation_prefix(backups.bucket.cluster_id(), running.generation);
    let secrets = secrets::upload(backups, &prefix, image).await?;
    let mut coverage = Coverage::default();
    for (number, key) in catalog.parts.iter().enumerate() {
        let mut part = backups.reader.part(key).await?;
        catalog.positions.drop_late(number, &mut part, image);
        coverage.add(part);
    }
    let topic_defaults = snapshot::topic_defaults(image, static_configs);
    let image = Arc::clone(image);
    let encode = move || {
        let generation = coverage.assemble(&image);
        (snapshot::encode_metadata(&image, &generation), format::encode(&generation), generation)
    };
    let (metadata, topics, generation) = backups.bucket.blocking(encode).await?;
    let metadata = backups.put(&prefix, "metadata.json", metadata?).await?;
    let topics = backups.put(&prefix, "topics.json", topics).await?;
    let deleted = retain_deleted(backups, &prefix, catalog, &generation).await?;
    let summary = GenerationSummary {
        generation: running.generation,
        started_ms: running.started_ms,
        completed_ms: backups.clock().wall_ms(),
        topic_count: generation.topics.len(),
        partition_count: generation.topics.iter().map(|topic| topic.partitions.len()).sum(),
        log_bytes: generation
            .topics
            .iter()
            .map(TopicBackup::log_bytes)
            .fold(0, u64::saturating_add),
        topic_defaults,
        topics,
        metadata,
        secrets,
    };
    catalog.complete(summary, deleted);
    confirm_deletions(backups, catalog, &generation).await
}

/// Lets the retained topics expire that have a deletion marker, or that are backed up again.
async fn confirm_deletions(
    backups: &Backups,
    catalog: &mut Catalog,
    generation: &Generation,
) -> Result<()> {
    if catalog.deleted_topics.iter().any(|topic| topic.is_unconfirmed) {
        let cluster_id = backups.bucket.cluster_id();
        let markers = backups.bucket.reader().list(&deletions_prefix(cluster_id)).await?;
        let deleted = markers.iter().filter_map(|it| deleted_topic(cluster_id, &it.key));
        let known: BTreeSet<_> = deleted.chain(generation.topics.iter().map(|it| it.id)).collect();
        for topic in &mut catalog.deleted_topics {
            topic.is_unconfirmed &= !known.contains(&topic.id);
        }
    }
    Ok(())
}

/// Copies the entries of the previous generation that `generation` lacks to an object of their own.
async fn retain_deleted(
    backups: &Backups,
    prefix: &str,
    catalog: &Catalog,
    generation: &Generation,
) -> Result<Vec<DeletedTopic>> {
    let existing: BTreeSet<_> = generation.topics.iter().map(|topic| topic.id).collect();
    let mut deleted = backups.previous(catalog).await?;
    deleted.topics.retain(|topic| !existing.contains(&topic.id));
    let Some(last) = catalog.latest().filter(|_| !deleted.topics.is_empty()) else {
        return Ok(Vec::new());
    };
    let object = backups.put(prefix, "deleted.json", format::encode(&deleted)).await?;
    let now_ms = backups.clock().wall_ms();
    let entry = |topic: &TopicBackup| DeletedTopic {
        is_unconfirmed: topic.log_bytes() > 0,
        ..DeletedTopic::new(topic, last, object.clone(), now_ms)
    };
    Ok(deleted.topics.iter().map(entry).collect())
}
