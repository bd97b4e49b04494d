//! Writes the objects that describe a generation.

use std::collections::BTreeSet;
use std::sync::Arc;

use barnabas_backup_core::{
    Catalog, ContentError, Coverage, DeletedTopic, Generation, GenerationSummary, Running,
    TopicBackup, TopicList, V2, generation_prefix, snapshot,
};
use barnabas_backup_store::BackupReader;
use barnabas_metadata::{Image, LiveConfig, Release};
use barnabas_tiering::format;
use barnabas_tiering::layout::{deleted_topic, deletions_prefix};
use barnabas_wire::Uuid;

use crate::error::Result;
use crate::service::Backups;
use crate::{packs, secrets};

/// The topics that are rewound together get separate lists, so that each can expire alone, unless
/// that needs more than this many.
const REWOUND_LISTS_MAX: usize = 100;
/// The number of rewound topics that the log names.
const NAMED_TOPICS_MAX: usize = 10;

/// Adds the running generation to `catalog`, which the caller must store. `image` must be newer
/// than all parts, so that its leader epochs and producer ids cover the records.
pub(crate) async fn complete(
    backups: &Backups,
    catalog: &mut Catalog,
    running: Running,
    previous: &Arc<TopicList>,
    image: &Arc<Image>,
    static_config: &LiveConfig,
) -> Result<()> {
    backups.renew_claim(image).await?;
    let prefix = generation_prefix(backups.bucket.cluster_id(), running.generation);
    let last = catalog.newest();
    let secrets = last.and_then(|it| it.secrets.as_ref());
    let secrets = secrets::upload(backups, &prefix, image, secrets).await?;
    let mut content = assemble(backups, catalog, &previous.content, image).await?;
    for segment in packs::rewrite(backups, running.generation, &mut content).await? {
        backups.findings.update(catalog, |state| state.record(&segment, false));
    }
    let mut summary = GenerationSummary {
        topic_defaults: snapshot::topic_defaults(image, static_config.file()),
        secrets,
        retains_offsets: image.cluster.brokers().all(|it| it.release() >= Some(Release::V0_6)),
        ..GenerationSummary::of(running, &content)
    };
    let existing = content.topics.iter().map(|topic| topic.id).collect();
    let losses = Losses::find(&backups.reader, catalog, previous, &content).await?;
    let (mut image, base) = (Image::clone(image), Arc::clone(previous));
    summary.next_producer_id = Some(std::mem::take(&mut image.producer_ids).next_producer_id);
    let encode = move || -> Result<_> {
        let layer = base.next_layer(&content).map_err(ContentError::from)?;
        let layer = layer.map(|it| (format::encode_as(V2, &it), it.bases));
        Ok((snapshot::encode_metadata(&image, &content)?, layer))
    };
    let (metadata, layer) = backups.bucket.blocking(encode).await??;
    let old = last.map(|it| &it.metadata);
    summary.metadata =
        backups.put_if_changed(&prefix, "metadata.json", metadata, old, None).await?;
    if let Some((layer, bases)) = layer {
        summary.topics = backups.put(&prefix, "topics.json", layer).await?;
        summary.base_bytes = bases.iter().map(|it| it.bytes).sum();
    } else if let Some((top, layer)) = previous.layers.last() {
        summary.topics = top.clone();
        summary.base_bytes = layer.bases.iter().map(|it| it.bytes).sum();
    }
    let deleted = retain(backups, catalog, running, losses, existing).await?;
    summary.completed_ms = backups.clock().wall_ms();
    catalog.complete(summary, deleted);
    Ok(())
}

async fn assemble(
    backups: &Backups,
    catalog: &Catalog,
    previous: &Generation,
    image: &Arc<Image>,
) -> Result<Generation> {
    let mut coverage = Coverage::default();
    for (number, key) in catalog.parts.iter().enumerate() {
        let mut part = backups.reader.part(key, previous).await?;
        catalog.positions.drop_late(number, &mut part, image);
        coverage.add(part);
    }
    coverage.carry_over(previous, catalog.newest().map_or(0, |it| it.started_ms), image);
    let image = Arc::clone(image);
    Ok(backups.bucket.blocking(move || coverage.assemble(&image)).await?)
}

/// The topics of the latest readable generation that the next one does not continue, and that are
/// not retained yet.
#[derive(Debug, Default)]
pub(crate) struct Losses {
    pub last: GenerationSummary,
    /// The topics that no longer exist.
    pub gone: Vec<TopicBackup>,
    /// The topics with a log that went backwards.
    pub rewound: Vec<TopicBackup>,
}

impl Losses {
    /// `previous` is the newest generation's list, which has no layers if it is damaged.
    pub(crate) async fn find(
        reader: &BackupReader,
        catalog: &Catalog,
        previous: &TopicList,
        next: &Generation,
    ) -> Result<Self> {
        if let Some(newest) = catalog.newest().filter(|_| !previous.layers.is_empty()) {
            return Ok(Self::between(catalog, newest, &previous.content, next));
        }
        for last in catalog.generations.iter().rev() {
            match reader.generation(last).await {
                Err(error) if error.is_damage() => {}
                result => return Ok(Self::between(catalog, last, &result?, next)),
            }
        }
        Ok(Self::default())
    }

    fn between(
        catalog: &Catalog,
        last: &GenerationSummary,
        content: &Generation,
        next: &Generation,
    ) -> Self {
        let retained = catalog.deleted_topics.iter().filter(|it| it.generation >= last.generation);
        let retained: BTreeSet<_> = retained.map(|it| it.id).collect();
        let is_new = |topic: &&TopicBackup| !retained.contains(&topic.id);
        let existing: BTreeSet<_> = next.topics.iter().map(|topic| topic.id).collect();
        let absent = content.topics.iter().filter(|it| !existing.contains(&it.id));
        let rewound = content.rewound_topics(next, &last.topic_defaults).into_iter();
        Self {
            last: last.clone(),
            gone: absent.filter(is_new).cloned().collect(),
            rewound: rewound.filter(is_new).cloned().collect(),
        }
    }
}

/// Copies the lost topics to lists and packs of their own. Lets the retained topics expire that
/// have a deletion marker, or that are `known` because they are backed up again.
async fn retain(
    backups: &Backups,
    catalog: &mut Catalog,
    running: Running,
    losses: Losses,
    mut known: BTreeSet<Uuid>,
) -> Result<Vec<DeletedTopic>> {
    let Losses { last, gone, rewound } = losses;
    let cluster_id = backups.bucket.cluster_id();
    if !gone.is_empty() || catalog.deleted_topics.iter().any(|topic| topic.is_unconfirmed) {
        let markers = backups.bucket.reader().list(&deletions_prefix(cluster_id)).await?;
        known.extend(markers.iter().filter_map(|it| deleted_topic(cluster_id, &it.key)));
    }
    for topic in &mut catalog.deleted_topics {
        topic.is_unconfirmed &= !known.contains(&topic.id);
    }
    // The topics of a list leave the bucket together, but each unconfirmed one is purged alone.
    let (unconfirmed, confirmed): (Vec<TopicBackup>, Vec<TopicBackup>) =
        gone.into_iter().partition(|it| it.log_bytes() > 0 && !known.contains(&it.id));
    let mut lists: Vec<_> = unconfirmed.into_iter().map(|topic| (vec![topic], true)).collect();
    if !confirmed.is_empty() {
        lists.push((confirmed, false));
    }
    let rewound_ids: BTreeSet<_> = rewound.iter().map(|topic| topic.id).collect();
    if !rewound.is_empty() {
        let topics: Vec<_> = rewound.iter().take(NAMED_TOPICS_MAX).map(|it| &it.name).collect();
        tracing::warn!(
            ?topics,
            count = rewound.len(),
            generation = last.generation,
            "logs went backwards; keeping their last backup like that of a deleted topic: get the \
             lost records back with `barnabas topic restore NAME --generation NUMBER --to NEW`"
        );
        let size = rewound.len().div_ceil(REWOUND_LISTS_MAX);
        lists.extend(rewound.chunks(size).map(|topics| (topics.to_vec(), false)));
    }
    let (prefix, mut deleted) = (generation_prefix(cluster_id, running.generation), Vec::new());
    for (topics, is_unconfirmed) in lists {
        let mut list = Generation { topics };
        packs::rewrite(backups, running.generation, &mut list).await?;
        let encoded = format::encode_as(V2, &list);
        let object = backups.put(&prefix, "deleted.json", encoded).await?;
        let now_ms = backups.clock().wall_ms();
        for topic in &list.topics {
            let entry = DeletedTopic::new(topic, &last, object.clone(), now_ms);
            let is_rewound = rewound_ids.contains(&topic.id);
            deleted.push(DeletedTopic { is_unconfirmed, is_rewound, ..entry });
        }
    }
    Ok(deleted)
}
