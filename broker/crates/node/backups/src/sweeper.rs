//! Deletes orphans. No other task deletes segments, manifests or backups.

use std::sync::Arc;
use std::time::Duration;

use barnabas_backup::{Catalog, Orphans, Scan};
use barnabas_bugs::{Bug, is_seeded};
use barnabas_metadata::Image;
use barnabas_tiering::{Manifest, PartitionId};
use futures::future::{join_all, try_join_all};

use crate::error::{BackupError, Result};
use crate::service::{Backups, Metadata, Task, millis};

const CONCURRENT_REQUESTS: usize = 16;
/// The maximum time before the first scan, and before a failed scan is repeated.
const RETRY: Duration = Duration::from_secs(300);

pub(crate) async fn run(backups: Arc<Backups>, metadata: Arc<dyn Metadata>) {
    backups.bucket.claimed().await;
    let grace = backups.settings.orphan_grace;
    let (mut orphans, mut has_swept) = (Orphans::default(), false);
    loop {
        tokio::time::sleep(if has_swept { grace } else { grace.min(RETRY) }).await;
        let result = if backups.is_coordinator(&metadata.image()) {
            Box::pin(sweep(&backups, metadata.as_ref(), &mut orphans)).await.map(|()| true)
        } else {
            orphans = Orphans::default();
            backups.metrics().orphans.set(0);
            Ok(false)
        };
        has_swept = backups.report(Task::Sweeper, result) == Some(true);
    }
}

/// Any read error ends the scan before it has an effect.
async fn sweep(backups: &Backups, metadata: &dyn Metadata, orphans: &mut Orphans) -> Result<()> {
    let mut scan = list(backups).await?;
    let mut image = metadata.image();
    if scan.topics().any(|topic| image.topics.by_id(topic).is_none()) {
        // A stale image also lacks new topics.
        image = metadata.current_image().await.ok_or(BackupError::NoController)?;
    }
    let manifests = scan.retain_topics(|topic| image.topics.by_id(topic).is_some());
    add_manifests(backups, &mut scan, &manifests).await?;
    let catalog = catalog(backups, &image).await?;
    for object in catalog.topic_lists() {
        scan.add_topics(&backups.reader.topics(object).await?);
    }
    let grace_ms = millis(backups.settings.orphan_grace);
    let sweep = orphans.sweep(scan, &catalog, backups.clock().monotonic_ms(), grace_ms);
    backups.metrics().orphans.set(i64::try_from(sweep.waiting).unwrap_or(i64::MAX));
    for keys in sweep.delete.chunks(CONCURRENT_REQUESTS) {
        let store = backups.bucket.store()?;
        let deletions: Vec<_> = keys.iter().map(|key| store.delete(key)).collect();
        try_join_all(deletions).await?;
        backups.metrics().deleted_objects.inc_by(keys.len() as u64);
    }
    if !sweep.delete.is_empty() {
        tracing::info!(
            objects = sweep.delete.len(),
            "deleted unreferenced objects from the bucket"
        );
    }
    for (partition, revision) in sweep.bump {
        backups.bucket.bump_revision(partition, revision).await?;
    }
    Ok(())
}

async fn list(backups: &Backups) -> Result<Scan> {
    let (store, cluster_id) = (backups.bucket.store()?, backups.bucket.cluster_id());
    let mut scan = Scan::default();
    for object in store.list(Scan::PROBES).await? {
        scan.add_key(cluster_id, object.key);
    }
    let mut page = store.list_page(cluster_id, None).await?;
    loop {
        page.objects.into_iter().for_each(|object| scan.add_key(cluster_id, object.key));
        let Some(token) = page.next else { return Ok(scan) };
        page = store.list_page(cluster_id, Some(&token)).await?;
    }
}

async fn add_manifests(backups: &Backups, scan: &mut Scan, all: &[PartitionId]) -> Result<()> {
    for ids in all.chunks(CONCURRENT_REQUESTS) {
        let reads: Vec<_> = ids.iter().map(|id| backups.bucket.manifest(*id, None)).collect();
        let results = join_all(reads).await;
        for (id, result) in ids.iter().zip(results) {
            match result {
                Err(_) if is_seeded(Bug::SweepAfterReadError) => scan.forget_partition(*id),
                result => {
                    let manifest = result?.unwrap_or_else(|| Manifest::new(*id, ""));
                    scan.add_manifest(backups.bucket.cluster_id(), &manifest);
                }
            }
        }
    }
    Ok(())
}

/// Reads the catalog. If backups are disabled, no coordinator ends a generation or applies
/// retention, so this function does. The change takes effect in the next scan.
async fn catalog(backups: &Backups, image: &Image) -> Result<Catalog> {
    let (catalog, condition) = backups.catalog().await?;
    if !backups.settings.enabled {
        let mut changed = catalog.clone();
        changed.stop();
        backups.expire(&mut changed, image);
        if changed != catalog {
            backups.replace(changed, condition).await?;
        }
    }
    Ok(catalog)
}
