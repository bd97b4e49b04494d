//! Reads and conditional writes of manifests.

use std::sync::Arc;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_objects::{Condition, Version};
use barnabas_runtime::{Unpoisoned, machine};
use barnabas_tiering::{Manifest, ManifestRoot, ObjectKind, Page, PageRef, PartitionId, format};
use futures::future::try_join_all;
use tokio::sync::OwnedMutexGuard;

use crate::bucket::ClusterBucket;
use crate::error::BucketError;

/// Pages of one manifest that are downloaded concurrently.
const CONCURRENT_PAGES: usize = 8;

/// Exclusive access, within this broker, to a manifest that is fenced with the writer's epoch.
#[derive(Debug)]
pub struct ManifestWriter<'a> {
    bucket: &'a ClusterBucket,
    slot: OwnedMutexGuard<Option<(Arc<Manifest>, Version)>>,
    manifest: Arc<Manifest>,
    condition: Condition,
}

impl ClusterBucket {
    /// Reads the current manifest. The pages that `previous` has are not downloaded again; it
    /// defaults to the manifest that the task of the local replica has seen last.
    pub async fn manifest(
        &self,
        id: PartitionId,
        previous: Option<&Manifest>,
    ) -> Result<Option<Manifest>, BucketError> {
        let recent = self.recent_manifest(id);
        let stored = self.read_manifest(id, previous.or(recent.as_deref())).await?;
        Ok(stored.map(|(manifest, _)| manifest))
    }

    /// The manifest that the task of the local replica has seen last. It may be outdated.
    pub fn recent_manifest(&self, id: PartitionId) -> Option<Arc<Manifest>> {
        self.recent.lock().unpoisoned().get(&id).cloned()
    }

    pub(crate) fn set_recent(&self, manifest: &Arc<Manifest>) {
        self.recent.lock().unpoisoned().insert(manifest.id(), Arc::clone(manifest));
    }

    /// Waits for the broker's other writers of a manifest, then reads or creates it and fences it.
    pub async fn edit(
        &self,
        id: PartitionId,
        topic: &str,
        leader_epoch: i32,
    ) -> Result<ManifestWriter<'_>, BucketError> {
        let mut writer = self.lock_manifest(id, topic).await?;
        writer.refresh(leader_epoch).await?;
        Ok(writer)
    }

    /// Like [`edit`](Self::edit), but makes no request if this broker has fenced the manifest.
    pub(crate) async fn edit_cached(
        &self,
        id: PartitionId,
        topic: &str,
        leader_epoch: i32,
    ) -> Result<ManifestWriter<'_>, BucketError> {
        let mut writer = self.lock_manifest(id, topic).await?;
        if writer.manifest.leader_epoch() != leader_epoch {
            writer.refresh(leader_epoch).await?;
        }
        Ok(writer)
    }

    /// Advances a manifest that is still at `revision`, so that the objects uploaded for the next
    /// revision can no longer be committed.
    pub async fn bump_revision(&self, id: PartitionId, revision: u64) -> Result<(), BucketError> {
        let stored = self.read_root(id).await?.filter(|(root, _)| root.revision == revision);
        let Some((mut root, version)) = stored else { return Ok(()) };
        root.revision = revision.saturating_add(1);
        self.write_root(&root, Condition::Matches(version)).await.map(drop)
    }

    /// Frees the cached manifests that are neither in use nor accepted by `keep`.
    pub(crate) fn retain_manifests(&self, keep: impl Fn(&PartitionId) -> bool) {
        self.manifests
            .lock()
            .unpoisoned()
            .retain(|id, slot| Arc::strong_count(slot) > 1 || keep(id));
    }

    async fn lock_manifest(
        &self,
        id: PartitionId,
        topic: &str,
    ) -> Result<ManifestWriter<'_>, BucketError> {
        self.store()?;
        let slot = Arc::clone(self.manifests.lock().unpoisoned().entry(id).or_default());
        let slot = slot.lock_owned().await;
        let (manifest, condition) = match slot.clone() {
            Some((manifest, version)) => (manifest, Condition::Matches(version)),
            None => (Arc::new(Manifest::new(id, topic)), Condition::Absent),
        };
        Ok(ManifestWriter { bucket: self, slot, manifest, condition })
    }

    async fn read_manifest(
        &self,
        id: PartitionId,
        previous: Option<&Manifest>,
    ) -> Result<Option<(Manifest, Version)>, BucketError> {
        let Some((root, version)) = self.read_root(id).await? else { return Ok(None) };
        // A manifest has dropped the entries of its pages that are below its log start offset.
        let previous = previous.filter(|it| it.log_start_offset() <= root.log_start_offset);
        let mut pages = Vec::new();
        for group in root.pages.chunks(CONCURRENT_PAGES) {
            let reads: Vec<_> = group.iter().map(|page| self.read_page(page, previous)).collect();
            pages.extend(try_join_all(reads).await?);
        }
        let key = id.manifest_key(self.cluster_id());
        let manifest = Manifest::assemble(root, pages).map_err(BucketError::format(&key))?;
        Ok(Some((manifest, version)))
    }

    async fn read_page(
        &self,
        page: &PageRef,
        previous: Option<&Manifest>,
    ) -> Result<Page, BucketError> {
        if let Some(known) = previous.and_then(|previous| previous.page(page)) {
            return Ok(known);
        }
        let key = page.id.key(ObjectKind::Page);
        let object = self.reader().get(&key).await?;
        format::decode(&object.bytes).map_err(BucketError::format(&key))
    }

    async fn read_root(
        &self,
        id: PartitionId,
    ) -> Result<Option<(ManifestRoot, Version)>, BucketError> {
        let key = id.manifest_key(self.cluster_id());
        let Some(object) = self.reader().find(&key).await? else { return Ok(None) };
        let root: ManifestRoot =
            format::decode(&object.bytes).map_err(BucketError::format(&key))?;
        if root.id != id {
            return Err(BucketError::corrupt(&key, "the manifest is that of another partition"));
        }
        Ok(Some((root, object.version)))
    }

    async fn write_root(
        &self,
        root: &ManifestRoot,
        condition: Condition,
    ) -> Result<Version, BucketError> {
        let key = root.id.manifest_key(self.cluster_id());
        let condition = if is_seeded(Bug::OverwriteManifest) { Condition::None } else { condition };
        let store = self.store()?;
        match store.put(&key, format::encode(root).into(), condition).await {
            Ok(version) => Ok(version),
            // Only the response may have been lost.
            Err(error) => match self.read_root(root.id).await {
                Ok(Some((stored, version))) if stored == *root => Ok(version),
                _ => Err(error.into()),
            },
        }
    }
}

impl ManifestWriter<'_> {
    /// The manifest as of the last read or write.
    pub fn manifest(&self) -> &Manifest {
        &self.manifest
    }

    /// Writes `next`, a changed clone of [`manifest`](Self::manifest), as the next revision.
    ///
    /// # Errors
    ///
    /// Fails if another broker has written the manifest, or if a request fails. The write may then
    /// still take effect, until the next [`ClusterBucket::edit`] succeeds.
    pub async fn commit(&mut self, mut next: Manifest) -> Result<(), BucketError> {
        let store = self.bucket.store()?;
        let (root, pages) = next.next_revision(self.bucket.cluster_id(), machine::random());
        self.forget();
        for (id, page) in pages {
            store
                .put(&id.key(ObjectKind::Page), format::encode(&page).into(), Condition::None)
                .await?;
        }
        let version = self.bucket.write_root(&root, self.condition.clone()).await?;
        self.remember(next, version);
        Ok(())
    }

    /// Reads the manifest again, and fences it unless this broker has done so.
    pub(crate) async fn refresh(&mut self, leader_epoch: i32) -> Result<(), BucketError> {
        let id = self.manifest.id();
        let stored = self.bucket.read_manifest(id, Some(&self.manifest)).await?;
        // After a failed write, only another write guarantees that the former never takes effect.
        let is_settled = self.slot.take().is_some();
        let (mut manifest, condition) = match stored {
            Some((manifest, version)) if is_settled && manifest.leader_epoch() == leader_epoch => {
                self.remember(manifest, version);
                return Ok(());
            }
            Some((manifest, version)) => (manifest, Condition::Matches(version)),
            None => (Manifest::new(id, self.manifest.topic()), Condition::Absent),
        };
        manifest.fence(leader_epoch)?;
        self.condition = condition;
        self.commit(manifest).await
    }

    /// Makes the next writer read and fence the manifest.
    pub(crate) fn forget(&mut self) {
        *self.slot = None;
    }

    fn remember(&mut self, manifest: Manifest, version: Version) {
        self.manifest = Arc::new(manifest);
        self.bucket.set_recent(&self.manifest);
        self.condition = Condition::Matches(version.clone());
        *self.slot = Some((Arc::clone(&self.manifest), version));
    }
}
