//! Access to the catalog and the generations of one cluster.

use std::ops::Range;

use barnabas_backup_core::{
    BackupKey, Catalog, DeletedTopic, Generation, GenerationSummary, Layer, ObjectRef, Part,
    Selection, SelectionOptions, TopicBackup, TopicList, catalog_key, partial_warning, snapshot,
};
use barnabas_metadata::Image;
use barnabas_objects::{Bucket, Condition};
use barnabas_tiering::layout::CLAIM_KEY;
use barnabas_tiering::{Claim, format};
use bytes::Bytes;

use crate::choice::{Search, TopicChoice, check_deleted_name};
use crate::error::ReadError;

/// The size of one download, so that a large object does not need a longer request timeout.
const RANGE_BYTES: u64 = 8 << 20;

/// A read-only view of a cluster's backups. Nothing is cached.
#[derive(Clone, Debug)]
pub struct BackupReader {
    pub(crate) store: Bucket,
    cluster_id: String,
}

impl BackupReader {
    /// A reader for a known cluster.
    pub fn new(store: &Bucket, cluster_id: &str) -> Self {
        Self { store: store.read_only(), cluster_id: cluster_id.to_owned() }
    }

    /// A reader for the cluster that has claimed the prefix.
    pub async fn open(store: &Bucket) -> Result<Self, ReadError> {
        let object = store.find(CLAIM_KEY).await?.ok_or(ReadError::NoCluster)?;
        let claim: Claim =
            format::decode(&object.bytes).map_err(|cause| ReadError::content(CLAIM_KEY, cause))?;
        Ok(Self::new(store, &claim.cluster_id))
    }

    /// The cluster that made the backups.
    pub fn cluster_id(&self) -> &str {
        &self.cluster_id
    }

    /// Reads the catalog, which is empty if the cluster never started a backup.
    pub async fn catalog(&self) -> Result<Catalog, ReadError> {
        Ok(self.catalog_for_update().await?.0)
    }

    /// Reads the catalog and the condition under which it may be replaced.
    pub async fn catalog_for_update(&self) -> Result<(Catalog, Condition), ReadError> {
        let key = catalog_key(&self.cluster_id);
        let Some(object) = self.store.find(&key).await? else {
            return Ok((Catalog::default(), Condition::Absent));
        };
        let catalog = Catalog::decode(&object.bytes).map_err(|it| ReadError::content(&key, it))?;
        Ok((catalog, Condition::Matches(object.version)))
    }

    /// Finds a generation by number, or the latest complete one.
    pub async fn summary(&self, generation: Option<u64>) -> Result<GenerationSummary, ReadError> {
        let missing = generation.map_or(ReadError::NoBackup, ReadError::NoGeneration);
        self.catalog().await?.find(generation).cloned().ok_or(missing)
    }

    /// Reads the topics of a generation.
    pub async fn generation(&self, summary: &GenerationSummary) -> Result<Generation, ReadError> {
        self.topics(&summary.topics).await
    }

    /// Reads the topics that a cluster restore from `generation`, or the latest one, creates.
    pub async fn select(
        &self,
        generation: Option<u64>,
        options: &SelectionOptions,
    ) -> Result<Selection, ReadError> {
        let (summary, mut catalog) = (self.summary(generation).await?, self.catalog().await?);
        let topics = self.generation(&summary).await?.topics;
        let mut selection = Selection { summary, topics, warning: None };
        for name in &options.deleted_topics {
            check_deleted_name(&catalog, &selection, name)?;
        }
        let deleted = selection.take_deleted(&mut catalog, &options.deleted_topics);
        selection.topics.extend(self.deleted_topics(&deleted.map_err(ReadError::NoTopic)?).await?);
        let number = selection.summary.generation;
        let mut warnings = Vec::from_iter(partial_warning(&selection.topics));
        warnings.extend(catalog.deleted_topics_warning(number));
        warnings.extend(catalog.rewound_topics_warning(number));
        warnings.extend(catalog.newer_partial_warning(number));
        selection.warning = (!warnings.is_empty()).then(|| warnings.join("; "));
        selection.raise_retention(options.min_retention_ms);
        Ok(selection)
    }

    /// Reads the last backups of deleted topics, under the names in `deleted`.
    pub async fn deleted_topics(
        &self,
        deleted: &[DeletedTopic],
    ) -> Result<Vec<TopicBackup>, ReadError> {
        let (mut topics, mut rest) = (Vec::new(), deleted);
        while let Some(first) = rest.first() {
            let count = rest.iter().take_while(|it| it.topics == first.topics).count();
            for topic in self.topics(&first.topics).await?.topics {
                if let Some(entry) = rest[..count].iter().find(|it| it.id == topic.id) {
                    topics.push(TopicBackup { name: entry.name.clone(), ..topic });
                }
            }
            rest = &rest[count..];
        }
        Ok(topics)
    }

    /// Reads a list of topics that the catalog references.
    pub async fn topics(&self, object: &ObjectRef) -> Result<Generation, ReadError> {
        merge(self.layers(object).await?)
    }

    /// Like [`topics`](Self::topics), but also returns the keys of the layers.
    pub async fn topics_and_keys(
        &self,
        object: &ObjectRef,
    ) -> Result<(Generation, Vec<String>), ReadError> {
        let layers = self.layers(object).await?;
        let keys = layers.iter().map(|(object, _)| object.key.clone()).collect();
        Ok((merge(layers)?, keys))
    }

    /// Like [`topics`](Self::topics), but also returns a copy of the layers.
    pub async fn topic_list(&self, object: &ObjectRef) -> Result<TopicList, ReadError> {
        let layers = self.layers(object).await?;
        Ok(TopicList { content: merge(layers.clone())?, layers })
    }

    /// Reads the metadata, which has exactly the generation's topics. Credentials are included if
    /// the generation has them and `key` is given.
    pub async fn image(
        &self,
        summary: &GenerationSummary,
        key: Option<&BackupKey>,
    ) -> Result<Image, ReadError> {
        let sealed = match key.zip(summary.secrets.as_ref()) {
            Some((key, secrets)) if key.id() != secrets.key_id => {
                let (expected, given) = (secrets.key_id.clone(), key.id().to_owned());
                return Err(ReadError::WrongKey { expected, given });
            }
            Some((_, secrets)) => Some(self.object(&secrets.credentials).await?),
            None => None,
        };
        let metadata = self.object(&summary.metadata).await?;
        let mut image = snapshot::decode_image(&metadata, key.zip(sealed.as_deref()))
            .map_err(|cause| ReadError::content(&summary.metadata.key, cause))?;
        if let Some(next) = summary.next_producer_id {
            image.producer_ids.next_producer_id = next;
        }
        Ok(image)
    }

    /// Reads the secret files without decrypting them. See [`barnabas_backup_core::unseal_files`].
    pub async fn sealed_files(
        &self,
        summary: &GenerationSummary,
    ) -> Result<Option<Bytes>, ReadError> {
        match summary.secrets.as_ref().and_then(|secrets| secrets.files.as_ref()) {
            Some(files) => self.object(files).await.map(Some),
            None => Ok(None),
        }
    }

    /// Finds the backup of an existing or deleted topic in `generation`, or else its newest one
    /// without stale partitions. Without a `generation`, the name of a recreated topic is rejected.
    pub async fn choose_topic(
        &self,
        name_or_id: &str,
        generation: Option<u64>,
    ) -> Result<TopicChoice, ReadError> {
        let catalog = self.catalog().await?;
        let mut search = Search::new(&catalog, name_or_id, generation);
        loop {
            let source = search.next_source()?;
            let list = self.topics(source.list).await?;
            if let Some(choice) = search.add(source, list)? {
                return Ok(choice);
            }
        }
    }

    /// Reads a part of the running generation, which follows `previous`.
    pub async fn part(&self, key: &str, previous: &Generation) -> Result<Part, ReadError> {
        let bytes = self.store.get(key).await?.bytes;
        let mut part: Part = format::decode(&bytes).map_err(|it| ReadError::content(key, it))?;
        part.expand(previous).map_err(|cause| ReadError::content(key, cause))?;
        Ok(part)
    }

    /// Reads an object and checks its checksum.
    pub async fn object(&self, object: &ObjectRef) -> Result<Bytes, ReadError> {
        let mut content = Vec::new();
        for range in ranges(self.store.size(&object.key).await?.min(object.bytes)) {
            content.extend_from_slice(&self.store.get_range(&object.key, range).await?);
        }
        object.check(&content).map_err(|cause| ReadError::content(&object.key, cause))?;
        Ok(content.into())
    }

    async fn layers(&self, object: &ObjectRef) -> Result<Vec<(ObjectRef, Layer)>, ReadError> {
        let (top, mut layers) = (self.layer(object).await?, Vec::new());
        for base in &top.bases {
            layers.push((base.clone(), self.layer(base).await?));
        }
        layers.push((object.clone(), top));
        Ok(layers)
    }

    async fn layer(&self, object: &ObjectRef) -> Result<Layer, ReadError> {
        let bytes = self.object(object).await?;
        Layer::decode(&bytes).map_err(|cause| ReadError::content(&object.key, cause))
    }
}

fn merge(layers: Vec<(ObjectRef, Layer)>) -> Result<Generation, ReadError> {
    let mut content = Generation::default();
    for (object, layer) in layers {
        content.apply(layer).map_err(|cause| ReadError::content(&object.key, cause))?;
    }
    Ok(content)
}

/// Splits an object into downloads.
fn ranges(bytes: u64) -> impl Iterator<Item = Range<u64>> {
    let starts = (0..bytes.div_ceil(RANGE_BYTES)).map(|number| number * RANGE_BYTES);
    starts.map(move |start| start..bytes.min(start.saturating_add(RANGE_BYTES)))
}
