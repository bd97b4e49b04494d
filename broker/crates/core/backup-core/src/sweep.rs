//! Finds the objects that nothing references and that nothing can reference again.
//!
//! `docs/internals/backup.md` explains why the rules are safe with any delays.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_bugs::{Bug, invariant, is_seeded};
use barnabas_tiering::layout::{CLAIM_KEY, deleted_topic};
use barnabas_tiering::{Committer, Manifest, ObjectId, ObjectKind, PartitionId, RemoteSegment};
use barnabas_wire::Uuid;

use crate::catalog::Catalog;
use crate::generation::Generation;
use crate::object::{catalog_key, generation_of};

/// One pass over the bucket. The caller must read in this order: the listing, the metadata image,
/// the manifests, the catalog.
#[derive(Debug, Default)]
pub struct Scan {
    unreferenced: BTreeSet<String>,
    /// The partitions that have objects, with the revisions of their manifests.
    revisions: BTreeMap<PartitionId, u64>,
    manifests: BTreeSet<PartitionId>,
    referenced: BTreeSet<String>,
    unlisted: BTreeSet<String>,
    /// The keys of the deletion markers of absent topics.
    markers: BTreeMap<Uuid, String>,
    /// The topics that have objects, and neither exist nor have a marker.
    unknown: BTreeSet<Uuid>,
}

impl Scan {
    /// The directory in which an interrupted probe of the store leaves its object.
    pub const PROBES: &str = "probes/";

    /// Adds a listed key. Ignores keys that the cluster `cluster_id` cannot have written.
    pub fn add_key(&mut self, cluster_id: &str, key: String) {
        let object = ObjectId::from_key(&key).filter(|(id, _)| id.cluster_id == cluster_id);
        let manifest = PartitionId::from_manifest_key(cluster_id, &key);
        let partition = object.map(|(id, _)| id.partition).or(manifest);
        self.manifests.extend(manifest);
        self.revisions.extend(partition.map(|partition| (partition, 0)));
        let nonce = key.strip_prefix(Self::PROBES).filter(|nonce| nonce.len() == 16);
        let is_probe = nonce.is_some_and(|nonce| nonce.bytes().all(|it| it.is_ascii_hexdigit()));
        let deleted = deleted_topic(cluster_id, &key);
        self.markers.extend(deleted.map(|topic| (topic, key.clone())));
        let has_topic = partition.is_some() || deleted.is_some();
        if is_probe || has_topic || generation_of(cluster_id, &key).is_some() {
            self.unreferenced.insert(key);
        }
    }

    /// Whether the scan needs an image that is newer than the listing. A stale one lacks new
    /// topics, and has deleted ones.
    pub fn needs_current_image(&self, exists: impl Fn(Uuid) -> bool) -> bool {
        !self.markers.is_empty() || self.revisions.keys().any(|it| !exists(it.topic_id))
    }

    /// Disregards the manifests of deleted topics. Returns the manifests to read.
    pub fn retain_topics(&mut self, exists: impl Fn(Uuid) -> bool) -> Vec<PartitionId> {
        if is_seeded(Bug::SweepUnknownTopics) {
            self.revisions.retain(|partition, _| exists(partition.topic_id));
        }
        self.markers.retain(|topic, _| !exists(*topic));
        for topic in self.revisions.keys().map(|it| it.topic_id).filter(|it| !exists(*it)) {
            match self.markers.get(&topic) {
                Some(marker) => self.unreferenced.remove(marker),
                None => self.unknown.insert(topic),
            };
        }
        self.revisions.retain(|partition, _| !self.markers.contains_key(&partition.topic_id));
        self.manifests.iter().copied().filter(|it| self.revisions.contains_key(it)).collect()
    }

    /// The referenced keys that the listing lacked. Each is missing, or newer than the listing.
    pub fn take_unlisted(&mut self) -> BTreeSet<String> {
        std::mem::take(&mut self.unlisted)
    }

    /// Treats a manifest as empty and final, for [`Bug::SweepAfterReadError`].
    pub fn forget_partition(&mut self, partition: PartitionId) {
        self.revisions.remove(&partition);
    }

    /// Keeps a manifest and what it references.
    pub fn add_manifest(&mut self, cluster_id: &str, manifest: &Manifest) {
        // A leader rewrites an empty or outdated manifest on every retry. Its revision says nothing
        // about the segments of the lost one.
        let revision = if manifest.may_lack_segments() { 0 } else { manifest.revision() };
        self.revisions.insert(manifest.id(), revision);
        self.unreferenced.remove(&manifest.id().manifest_key(cluster_id));
        for id in manifest.references() {
            self.unreferenced.remove(&id.key(ObjectKind::Page));
        }
        let own = manifest.segments().iter().filter(|it| !it.is_foreign(cluster_id));
        own.for_each(|segment| self.keep_segment(segment));
    }

    /// Keeps the segments and deletion markers of one of the [`Catalog::topic_lists`].
    pub fn add_topics(&mut self, topics: &Generation) {
        for marker in topics.topics.iter().filter_map(|topic| self.markers.get(&topic.id)) {
            self.unreferenced.remove(marker);
        }
        if !is_seeded(Bug::SweepBackups) {
            topics.segments().for_each(|segment| self.keep_segment(segment));
        }
    }

    fn keep_segment(&mut self, segment: &RemoteSegment) {
        self.keep(segment.log_key());
        self.keep(segment.index_key());
    }

    /// Keeps a referenced object, such as a layer of a topic list.
    pub fn keep(&mut self, key: String) {
        if self.unreferenced.remove(&key) {
            self.referenced.insert(key);
        } else if !self.referenced.contains(&key) {
            self.unlisted.insert(key);
        }
    }

    /// Keeps the objects of unknown topics. Returns the topics for which a marker would free any.
    fn keep_unknown(&mut self, catalog: &Catalog) -> BTreeSet<Uuid> {
        let mut kept: BTreeSet<_> = self.manifests.iter().map(|it| it.topic_id).collect();
        kept.retain(|topic| self.unknown.contains(topic));
        self.unreferenced.retain(|key| {
            let topic = ObjectId::from_key(key).map(|(id, _)| id.partition.topic_id);
            let unknown = topic.filter(|topic| self.unknown.contains(topic));
            kept.extend(unknown);
            unknown.is_none()
        });
        let retained = catalog.deleted_topics.iter().filter(|it| it.is_unconfirmed);
        kept.extend(retained.map(|it| it.id).filter(|id| !self.markers.contains_key(id)));
        kept
    }

    /// Whether the deletion of `key` would destroy something in use. Repeats, from other state,
    /// what removes keys from `unreferenced`.
    fn is_in_use(&self, key: &str) -> bool {
        let cluster_id = key.split('/').next().unwrap_or_default();
        let manifest = PartitionId::from_manifest_key(cluster_id, key);
        let topic = ObjectId::from_key(key).map(|(id, _)| id.partition.topic_id);
        self.referenced.contains(key)
            || key == CLAIM_KEY
            || key == catalog_key(cluster_id)
            || manifest.is_some_and(|it| self.revisions.contains_key(&it))
            || topic.is_some_and(|it| self.unknown.contains(&it))
    }

    /// The manifest that may still commit `key`, and its current revision.
    fn pending_commit(&self, key: &str) -> Option<(PartitionId, u64)> {
        let (id, _) = ObjectId::from_key(key)?;
        let current = *self.revisions.get(&id.partition)?;
        let is_pending = matches!(id.committer, Committer::Revision(next) if next > current);
        is_pending.then_some((id.partition, current))
    }
}

/// The objects that earlier scans found unreferenced. Losing them only delays deletions.
#[derive(Debug, Default)]
pub struct Orphans {
    marks: BTreeMap<String, Mark>,
    unknown: BTreeSet<Uuid>,
}

#[derive(Clone, Copy, Debug)]
struct Mark {
    since_ms: i64,
    /// Whether a manifest could still commit the object.
    is_pending: bool,
    /// The last generation that may have uploaded the object, or seen it in a manifest.
    generation: u64,
}

/// The actions after a scan.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Sweep {
    /// The keys to delete.
    pub delete: Vec<String>,
    /// The manifests to advance past these revisions, so that abandoned uploads cannot commit.
    pub bump: BTreeMap<PartitionId, u64>,
    /// The number of unreferenced objects that cannot be deleted yet.
    pub waiting: usize,
    /// The topics without a marker whose deletion the catalog records, as 0.3.0 left them.
    pub unmarked: Vec<Uuid>,
    /// The unknown topics of this scan and the previous one. One scan can precede a marker.
    pub unknown: Vec<Uuid>,
    /// See [`Scan::take_unlisted`].
    pub unlisted: BTreeSet<String>,
    /// A key in use that a bug has selected for deletion. `delete` is then empty.
    pub violation: Option<String>,
}

impl Orphans {
    /// Compares a complete scan with the earlier ones. `now_ms` is monotonic.
    pub fn sweep(
        &mut self,
        mut scan: Scan,
        catalog: &Catalog,
        now_ms: i64,
        grace_ms: i64,
    ) -> Sweep {
        for object in catalog.objects() {
            scan.keep(object.key.clone());
        }
        let earlier = std::mem::take(&mut self.marks);
        let is_hasty = is_seeded(Bug::SweepPendingUploads);
        let unknown = std::mem::replace(&mut self.unknown, scan.keep_unknown(catalog));
        let deleted = catalog.deleted_topics.iter().filter(|it| !it.needs_marker);
        let mut sweep = Sweep {
            unmarked: deleted.map(|it| it.id).filter(|id| scan.unknown.contains(id)).collect(),
            unknown: unknown.intersection(&self.unknown).copied().collect(),
            unlisted: scan.take_unlisted(),
            ..Sweep::default()
        };
        for key in std::mem::take(&mut scan.unreferenced) {
            let pending = scan.pending_commit(&key).filter(|_| !is_hasty);
            let (is_pending, generation) = (pending.is_some(), catalog.last_started);
            // The generation decreases only if a user deletes the catalog.
            let is_valid = |it: &Mark| it.is_pending == is_pending && it.generation <= generation;
            let mark = earlier.get(&key).copied().filter(is_valid);
            if let Some(mark) = mark.filter(|mark| now_ms - mark.since_ms >= grace_ms) {
                let has_ended = mark.generation <= catalog.last_ended() || is_hasty;
                sweep.bump.extend(pending);
                if !is_pending && has_ended && !is_seeded(Bug::KeepOrphans) {
                    sweep.delete.push(key.clone());
                }
            }
            self.marks
                .insert(key, mark.unwrap_or(Mark { since_ms: now_ms, is_pending, generation }));
        }
        sweep.violation = sweep.delete.iter().find(|key| scan.is_in_use(key)).cloned();
        if !invariant!(sweep.violation.is_none(), "{:?} is in use", sweep.violation) {
            sweep.delete.clear();
        }
        sweep.waiting = self.marks.len() - sweep.delete.len();
        sweep
    }
}
