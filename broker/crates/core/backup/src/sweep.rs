//! Finds the objects that nothing references and that nothing can reference again.
//!
//! `docs/internals/backup.md` explains why the rules are safe with any delays.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_bugs::{Bug, is_seeded};
use barnabas_tiering::{Committer, Manifest, ObjectId, ObjectKind, PartitionId};
use barnabas_wire::Uuid;

use crate::catalog::Catalog;
use crate::generation::Generation;
use crate::object::generation_of;

/// One pass over the bucket. The caller must read in this order: the listing, the metadata image,
/// the manifests, the catalog.
#[derive(Debug, Default)]
pub struct Scan {
    unreferenced: BTreeSet<String>,
    /// The partitions that have objects, with the revisions of their manifests.
    revisions: BTreeMap<PartitionId, u64>,
    manifests: BTreeSet<PartitionId>,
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
        if is_probe || partition.is_some() || generation_of(cluster_id, &key).is_some() {
            self.unreferenced.insert(key);
        }
    }

    /// The topics that have objects, with repetitions.
    pub fn topics(&self) -> impl Iterator<Item = Uuid> {
        self.revisions.keys().map(|partition| partition.topic_id)
    }

    /// Disregards the manifests of deleted topics. Returns the manifests to read.
    pub fn retain_topics(&mut self, exists: impl Fn(Uuid) -> bool) -> Vec<PartitionId> {
        self.revisions.retain(|partition, _| exists(partition.topic_id));
        self.manifests.iter().copied().filter(|partition| exists(partition.topic_id)).collect()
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
        manifest.references().for_each(|id| self.keep(id));
    }

    /// Keeps the segments of one of the [`Catalog::topic_lists`].
    pub fn add_topics(&mut self, topics: &Generation) {
        if !is_seeded(Bug::SweepBackups) {
            topics.segments().for_each(|segment| self.keep(&segment.id));
        }
    }

    fn keep(&mut self, id: &ObjectId) {
        for kind in [ObjectKind::Log, ObjectKind::Index, ObjectKind::Page] {
            self.unreferenced.remove(&id.key(kind));
        }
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
            scan.unreferenced.remove(&object.key);
        }
        let earlier = std::mem::take(&mut self.marks);
        let is_hasty = is_seeded(Bug::SweepPendingUploads);
        let mut sweep = Sweep::default();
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
        sweep.waiting = self.marks.len() - sweep.delete.len();
        sweep
    }
}
