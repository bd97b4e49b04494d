//! A bucket that checks each write and deletion as it takes effect.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use barnabas_backup_core::{Catalog, Generation, GenerationSummary, Layer, PartitionBackup};
use barnabas_objects::{
    Condition, MemoryStore, Object, ObjectStore, Page, Reply, StoreError, Version,
};
use barnabas_records::{Batches, RecordBatch};
use barnabas_tiering::layout::{CLAIM_KEY, deleted_topic, deletion_key};
use barnabas_tiering::{
    Manifest, ManifestRoot, ObjectId, ObjectKind, PartitionId, RemoteSegment, format,
};
use barnabas_wire::Uuid;
use bytes::Bytes;
use futures::FutureExt;

use crate::history::{History, Partition, RecoveryPoint, ViolationKind};

/// Small, so that the bucket changes between the pages of a listing.
const PAGE_OBJECTS: usize = 100;
/// The id of the topic that [`AuditedBucket::add_unknown_topic`] adds.
const UNKNOWN_TOPIC: Uuid = Uuid([0x55; 16]);

type Decoded<T> = Result<T, Box<dyn std::error::Error>>;

/// The objects below one URL, and the references between them.
#[derive(Debug)]
pub struct AuditedBucket {
    history: Arc<History>,
    objects: MemoryStore,
    /// The keys that each manifest and the catalog reference, directly or not.
    references: BTreeMap<String, BTreeSet<String>>,
    manifests: BTreeMap<PartitionId, Manifest>,
    highest_ends: BTreeMap<PartitionId, i64>,
    /// The topics that have ever had a deletion marker.
    marked: BTreeSet<Uuid>,
    catalog: Catalog,
    /// What was acknowledged when the running generation started.
    recovery_point: RecoveryPoint,
    latest: Option<Backup>,
    /// The newest generation, if it is partial.
    partial: Option<Backup>,
    has_unknown_topic: bool,
    is_frozen: bool,
    /// Whether the cluster was restored, so that the history is not its own.
    is_restored: bool,
}

/// A generation.
#[derive(Clone, Debug)]
pub struct Backup {
    /// The catalog entry.
    pub summary: GenerationSummary,
    /// The topics.
    pub content: Generation,
    /// What the generation has to contain.
    pub recovery_point: RecoveryPoint,
}

impl Backup {
    /// The logs of all partitions.
    pub fn logs(&self) -> impl Iterator<Item = (Partition, &PartitionBackup)> {
        self.content.topics.iter().flat_map(|topic| {
            topic.partitions.iter().map(|log| (Partition::new(&topic.name, log.partition), log))
        })
    }

    /// Whether a partition of `topic` has kept an earlier entry.
    #[must_use]
    pub fn is_stale(&self, topic: &str) -> bool {
        self.logs().any(|(it, log)| *it.topic == *topic && log.stale_since_ms.is_some())
    }
}

impl AuditedBucket {
    pub(super) fn new(history: Arc<History>) -> Self {
        Self {
            history,
            objects: MemoryStore::default(),
            references: BTreeMap::new(),
            manifests: BTreeMap::new(),
            highest_ends: BTreeMap::new(),
            marked: BTreeSet::new(),
            catalog: Catalog::default(),
            recovery_point: RecoveryPoint::default(),
            latest: None,
            partial: None,
            has_unknown_topic: false,
            is_frozen: false,
            is_restored: false,
        }
    }

    /// The bucket as the loss of the whole cluster would leave it. Changing it is a violation.
    #[must_use]
    pub fn frozen_copy(&self) -> Self {
        let copy = Self::new(Arc::clone(&self.history));
        for (key, bytes) in self.objects.snapshot() {
            let _ = ready(copy.objects.put(&key, bytes, Condition::None));
        }
        Self { latest: self.latest.clone(), partial: self.partial.clone(), is_frozen: true, ..copy }
    }

    /// Removes all objects, without checks.
    pub fn destroy(&mut self) {
        self.objects = MemoryStore::default();
    }

    /// Exempts backups from the recovery point, which refers to the source cluster.
    pub fn mark_restored(&mut self) {
        self.is_restored = true;
    }

    /// The current manifests.
    #[must_use]
    pub fn manifests(&self) -> &BTreeMap<PartitionId, Manifest> {
        &self.manifests
    }

    /// The highest end offset of any revision of a manifest, or 0.
    #[must_use]
    pub fn highest_end(&self, id: PartitionId) -> i64 {
        self.highest_ends.get(&id).copied().unwrap_or(0)
    }

    /// The last generation that was started.
    #[must_use]
    pub fn last_started(&self) -> u64 {
        self.catalog.last_started
    }

    /// The latest complete generation.
    #[must_use]
    pub fn latest_backup(&self) -> Option<&Backup> {
        self.latest.as_ref()
    }

    /// The newest generation, complete or partial.
    #[must_use]
    pub fn newest_backup(&self) -> Option<&Backup> {
        self.partial.as_ref().or(self.latest.as_ref())
    }

    /// The keys of all objects that nothing references, except deletion markers.
    #[must_use]
    pub fn orphans(&self) -> BTreeSet<String> {
        let mut keys: BTreeSet<String> = self.objects.snapshot().into_keys().collect();
        keys.remove(CLAIM_KEY);
        keys.retain(|key| deleted_topic(cluster_of(key), key).is_none());
        for key in self.references.keys().chain(self.references.values().flatten()) {
            keys.remove(key);
        }
        keys
    }

    /// Copies the first tiered segment to a topic that the metadata has never had. Does nothing
    /// before there is a segment, and after it has succeeded once.
    pub fn add_unknown_topic(&mut self) {
        let first = self.manifests.values().find_map(|it| it.segments().first());
        let Some(original) = first.filter(|_| !self.has_unknown_topic).cloned() else { return };
        self.has_unknown_topic = true;
        let mut copy = original.clone();
        copy.id.partition.topic_id = UNKNOWN_TOPIC;
        for (from, to) in keys_of(&original).into_iter().zip(keys_of(&copy)) {
            let bytes = self.get(&from).map_or_default(|object| object.bytes);
            let _ = self.put(&to, &bytes, Condition::None);
        }
        let (cluster_id, id) = (&original.id.cluster_id, copy.id.partition);
        let mut manifest = Manifest::new(id, "unknown");
        manifest.trim(copy.base_offset);
        let _ = manifest.append(copy);
        let root = format::encode(&manifest.next_revision(cluster_id, 0).0);
        let _ = self.put(&id.manifest_key(cluster_id), &root.into(), Condition::None);
    }

    /// Records the deletion of a topic, like `barnabas-broker purge-topic`.
    pub fn purge(&mut self, cluster_id: &str, topic: Uuid) {
        if topic == UNKNOWN_TOPIC {
            self.history.deleting_topic(topic);
        }
        let _ = self.put(&deletion_key(cluster_id, topic), &Bytes::new(), Condition::None);
    }

    /// The batches of a partition's backup.
    #[must_use]
    pub fn batches(&self, log: &PartitionBackup) -> Vec<RecordBatch> {
        let read = |it: &RemoteSegment| self.get_range(&it.log_key(), it.log_range()).ok();
        let segments = log.segments.iter().filter_map(read);
        segments.flat_map(|bytes| Batches::new(bytes).map_while(Result::ok)).collect()
    }

    /// Reads an object.
    ///
    /// # Errors
    ///
    /// Fails if the object does not exist.
    pub fn get(&self, key: &str) -> Result<Object, StoreError> {
        ready(self.objects.get(key))
    }

    pub(super) fn get_range(&self, key: &str, range: Range<u64>) -> Result<Bytes, StoreError> {
        ready(self.objects.get_range(key, range))
    }

    pub(super) fn list(&self, prefix: &str, token: Option<&str>) -> Result<Page, StoreError> {
        let mut page = ready(self.objects.list(prefix, token))?;
        if page.objects.len() > PAGE_OBJECTS {
            page.objects.truncate(PAGE_OBJECTS);
            page.next = page.objects.last().map(|last| last.key.clone());
        }
        Ok(page)
    }

    pub(super) fn put(
        &mut self,
        key: &str,
        bytes: &Bytes,
        condition: Condition,
    ) -> Result<Version, StoreError> {
        self.check_writable(key);
        let previous = self.get(key).ok().map(|object| object.bytes);
        let version = ready(self.objects.put(key, bytes.clone(), condition))?;
        self.marked.extend(deleted_topic(cluster_of(key), key));
        if previous.as_ref() == Some(bytes) {
            return Ok(version);
        }
        let references = if key.ends_with("/manifest.json") {
            self.commit_manifest(key, bytes)
        } else if key.ends_with("/catalog.json") {
            self.commit_catalog(bytes)
        } else {
            if previous.is_some() && self.referrer(key).is_some() {
                self.history.violation(ViolationKind::Overwritten, format!("{key} has changed"));
            }
            return Ok(version);
        };
        match references {
            Ok(references) => self.set_references(key, references),
            Err(error) => self.dangling(format!("{key} is unreadable: {error}")),
        }
        Ok(version)
    }

    pub(super) fn delete(&mut self, key: &str) -> Result<(), StoreError> {
        self.check_writable(key);
        if let Some(referrer) = self.referrer(key) {
            self.dangling(format!("{key} was deleted, but {referrer} references it"));
        }
        if let Some(id) = PartitionId::from_manifest_key(cluster_of(key), key) {
            self.manifests.remove(&id);
        }
        let is_root = self.references.remove(key).is_some() || key == CLAIM_KEY;
        if is_root && !self.is_obsolete(key) {
            self.dangling(format!("{key} was deleted while in use"));
        }
        ready(self.objects.delete(key))
    }

    /// Returns the keys that the new revision references in this bucket.
    fn commit_manifest(&mut self, key: &str, bytes: &[u8]) -> Decoded<BTreeSet<String>> {
        let root: ManifestRoot = format::decode(bytes)?;
        let mut keys: Vec<_> = root.pages.iter().map(|it| it.id.key(ObjectKind::Page)).collect();
        let mut pages = Vec::new();
        for key in &keys {
            pages.push(format::decode(&self.get(key)?.bytes)?);
        }
        let manifest = Manifest::assemble(root, pages)?;
        let own = manifest.segments().iter().filter(|it| !it.is_foreign(cluster_of(key)));
        keys.extend(own.flat_map(keys_of));
        let highest_end = self.highest_end(manifest.id()).max(manifest.end_offset().unwrap_or(0));
        self.highest_ends.insert(manifest.id(), highest_end);
        let state = |it: &Manifest| (it.revision(), it.leader_epoch());
        let new = state(&manifest);
        let old = self.manifests.insert(manifest.id(), manifest).as_ref().map(state);
        if let Some(old) = old.filter(|old| new.0 != old.0 + 1 || new.1 < old.1) {
            let text = format!("{key}: revision and leader epoch {new:?} replace {old:?}");
            self.history.violation(ViolationKind::Overwritten, text);
        }
        Ok(keys.into_iter().collect())
    }

    fn commit_catalog(&mut self, bytes: &[u8]) -> Decoded<BTreeSet<String>> {
        let catalog = Catalog::decode(bytes)?;
        if catalog.revision <= self.catalog.revision {
            let text = format!("the catalog went back to revision {}", catalog.revision);
            self.history.violation(ViolationKind::Overwritten, text);
        }
        let mut keys: BTreeSet<_> = catalog.objects().map(|it| it.key.clone()).collect();
        let previous = self.catalog.newest().map(|it| it.generation);
        let mut ended = catalog.newest().filter(|it| Some(it.generation) > previous);
        for list in catalog.topic_lists() {
            let top = Layer::decode(&self.get(&list.key)?.bytes)?;
            let mut content = Generation::default();
            for base in &top.bases {
                keys.insert(base.key.clone());
                content.apply(Layer::decode(&self.get(&base.key)?.bytes)?)?;
            }
            content.apply(top)?;
            keys.extend(content.segments().flat_map(keys_of));
            if let Some(summary) = ended.take_if(|it| it.topics == *list).cloned() {
                let recovery_point = std::mem::take(&mut self.recovery_point);
                self.check_rewound(&catalog, &content);
                self.add_generation(Backup { summary, content, recovery_point });
            }
        }
        if catalog.last_started > self.catalog.last_started {
            self.recovery_point = self.history.recovery_point();
        }
        self.catalog = catalog;
        Ok(keys)
    }

    fn add_generation(&mut self, backup: Backup) {
        let stale = self.check_stale(&backup);
        if !self.is_restored {
            let ranges = backup.logs().map(|(it, log)| (it, log.log_start_offset..log.end_offset));
            self.history.backed_up(&backup.recovery_point, ranges.collect(), &stale);
        }
        if backup.summary.is_partial() {
            self.partial = Some(backup);
        } else {
            (self.latest, self.partial) = (Some(backup), None);
        }
    }

    /// Checks that a topic is kept as rewound only if `next` lacks one of its last batches.
    fn check_rewound(&self, catalog: &Catalog, next: &Generation) {
        let Some(previous) = self.newest_backup() else { return };
        let identity = |it: &RecordBatch| {
            (it.header.base_offset, it.header.partition_leader_epoch, it.header.max_timestamp)
        };
        let continues = |old: &PartitionBackup, new: &PartitionBackup| {
            let last = self.batches(old).last().map(identity);
            last.is_none_or(|last| self.batches(new).iter().any(|it| identity(it) == last))
                && new.end_offset >= old.end_offset
        };
        let number = previous.summary.generation;
        for entry in catalog.rewound_topics().filter(|it| it.generation == number) {
            let topics = previous.content.topic(entry.id).zip(next.topic(entry.id));
            let Some((old, new)) = topics else { continue };
            let mut logs = old.partitions.iter();
            if logs.all(|log| new.partition(log.partition).is_some_and(|it| continues(log, it))) {
                let text = format!("{} is kept as rewound, but has lost no record", entry.name);
                self.history.violation(ViolationKind::Orphan, text);
            }
        }
    }

    /// Checks that stale partitions are reported and keep their previous offsets. Returns them.
    fn check_stale(&self, backup: &Backup) -> BTreeSet<Partition> {
        let offsets = |log: &PartitionBackup| log.log_start_offset..log.end_offset;
        let mut stale = BTreeSet::new();
        for topic in &backup.content.topics {
            let previous = self.newest_backup().and_then(|it| it.content.topic(topic.id));
            for log in topic.partitions.iter().filter(|log| log.stale_since_ms.is_some()) {
                let partition = Partition::new(&topic.name, log.partition);
                let before = previous.and_then(|it| it.partition(log.partition));
                let (before, now) = (before.map_or_default(offsets), offsets(log));
                if now != before {
                    let text = format!("{partition} is stale with {now:?}, not {before:?}");
                    self.history.violation(ViolationKind::BackupIncomplete, text);
                }
                stale.insert(partition);
            }
        }
        let reported = backup.summary.stale_count;
        if reported != stale.len() {
            let text = format!("a generation reports {reported} stale partitions of {stale:?}");
            self.history.violation(ViolationKind::BackupIncomplete, text);
        }
        stale
    }

    fn set_references(&mut self, root: &str, keys: BTreeSet<String>) {
        let before = self.references.remove(root).unwrap_or_default();
        for key in keys.difference(&before) {
            if self.get(key).is_err() && !self.is_obsolete(root) {
                self.dangling(format!("{root} references {key}, which does not exist"));
            }
            if matches!(ObjectId::from_key(key), Some((_, ObjectKind::Log))) {
                self.history.segment_committed();
            }
        }
        self.references.insert(root.to_owned(), keys);
    }

    fn referrer(&self, key: &str) -> Option<&String> {
        let roots = self.references.iter().filter(|(_, keys)| keys.contains(key));
        roots.map(|(root, _)| root).find(|root| !self.is_obsolete(root))
    }

    /// Whether `root` is the manifest of a topic whose deletion was requested and recorded.
    fn is_obsolete(&self, root: &str) -> bool {
        let id = PartitionId::from_manifest_key(cluster_of(root), root);
        id.is_some_and(|id| {
            self.history.may_be_deleted(id.topic_id) && self.marked.contains(&id.topic_id)
        })
    }

    fn check_writable(&self, key: &str) {
        if self.is_frozen {
            let text = format!("{key} was changed in the source of a restore");
            self.history.violation(ViolationKind::Overwritten, text);
        }
    }

    fn dangling(&self, text: String) {
        self.history.violation(ViolationKind::DanglingReference, text);
    }
}

fn keys_of(segment: &RemoteSegment) -> [String; 2] {
    [segment.log_key(), segment.index_key()]
}

fn cluster_of(key: &str) -> &str {
    key.split('/').next().unwrap_or_default()
}

#[expect(clippy::expect_used, reason = "see the message")]
fn ready<T>(reply: Reply<'_, T>) -> Result<T, StoreError> {
    reply.now_or_never().expect("a MemoryStore responds when first polled")
}
