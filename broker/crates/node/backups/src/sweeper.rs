//! Deletes orphans. No other task deletes segments, manifests or backups.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use barnabas_backup_core::{Catalog, ObjectRef, Orphans, ReadBack, Scan, Sweep};
use barnabas_bugs::{Bug, is_seeded};
use barnabas_objects::{Bucket, StoreError};
use barnabas_tiering::{Manifest, PartitionId};
use futures::future::join_all;

use crate::erasure::{Erasures, Scanned};
use crate::error::{BackupError, Result};
use crate::service::{Backups, Metadata, Task, millis};

const CONCURRENT_REQUESTS: usize = 16;
/// The maximum time before the first scan, and before a failed scan is repeated.
const RETRY: Duration = Duration::from_secs(300);

pub(crate) async fn run(backups: Arc<Backups>, metadata: Arc<dyn Metadata>) {
    backups.bucket.claimed().await;
    let grace = backups.settings.orphan_grace;
    let (mut orphans, mut has_swept) = (Orphans::default(), false);
    let mut erasures = Erasures::default();
    loop {
        tokio::time::sleep(if has_swept { grace } else { grace.min(RETRY) }).await;
        let result = if backups.is_coordinator(&metadata.image()) {
            let swept = sweep(&backups, metadata.as_ref(), &mut orphans, &mut erasures);
            Box::pin(swept).await.map(|()| true)
        } else {
            (orphans, erasures) = (Orphans::default(), Erasures::default());
            backups.findings.clear();
            backups.metrics().orphans.set(0);
            backups.set_unknown_topics(&[]);
            Ok(false)
        };
        if let Some(key) = result.as_ref().err().and_then(BackupError::unreadable_key)
            && let Ok((catalog, _)) = backups.catalog().await
        {
            backups.findings.update(&catalog, |state| state.record_lost(key));
        }
        has_swept = matches!(result, Ok(true) | Err(BackupError::Missing(_)));
        backups.report(Task::Sweeper, result);
    }
}

/// Any read error ends the scan before it has an effect.
async fn sweep(
    backups: &Backups,
    metadata: &dyn Metadata,
    orphans: &mut Orphans,
    erasures: &mut Erasures,
) -> Result<()> {
    backups.renew_claim(&metadata.image()).await?;
    let mut scan = list(backups).await?;
    let mut image = metadata.image();
    if scan.needs_current_image(|topic| image.topics.by_id(topic).is_some()) {
        image = metadata.current_image().await.ok_or(BackupError::NoController)?;
    }
    let manifests = scan.retain_topics(|topic| image.topics.by_id(topic).is_some());
    add_manifests(backups, &mut scan, &manifests).await?;
    let catalog = catalog(backups).await?;
    // A repair can only replace the objects of the manifests and of the newest generation.
    let mut current = scan.take_unlisted();
    let (mut older, mut packs) = (catalog.topic_lists(), BTreeSet::new());
    if let Some(newest) = catalog.newest() {
        packs.extend(add_list(backups, &mut scan, &newest.topics).await?);
        current.extend(scan.take_unlisted());
        older.retain(|it| **it != newest.topics);
    }
    for object in older {
        packs.extend(add_list(backups, &mut scan, object).await?);
    }
    let grace_ms = millis(backups.settings.orphan_grace);
    let now_ms = backups.clock().monotonic_ms();
    let sweep = orphans.sweep(scan, &catalog, now_ms, grace_ms);
    backups.metrics().orphans.set(i64::try_from(sweep.waiting).unwrap_or(i64::MAX));
    backups.set_unknown_topics(&sweep.unknown);
    sweep.unmarked.iter().for_each(|topic| backups.topic_deleted(*topic));
    let applied = apply(backups, &sweep).await;
    let scanned = Scanned { catalog: &catalog, packs, now_ms, grace_ms };
    let erased = Box::pin(erasures.apply(backups.bucket.store()?, &backups.reader, scanned)).await;
    let applied = applied.and(erased);
    let current = find_missing(backups, current).await?;
    let older = find_missing(backups, sweep.unlisted).await?;
    backups.findings.update(&catalog, |state| {
        state.lost.clear();
        // The limit must leave room for the damage of the newest generation.
        let missing = current.iter().chain(&older).take(ReadBack::KEYS_MAX);
        missing.for_each(|key| state.record_lost(key));
    });
    if backups.settings.enabled && !current.is_empty() {
        request_repair(backups).await?;
    }
    current.into_iter().chain(older).next().map_or(applied, |key| Err(BackupError::Missing(key)))
}

/// Continues after a failure, such as that of a locked object, and returns the first one.
async fn apply(backups: &Backups, sweep: &Sweep) -> Result<()> {
    if let Some(key) = &sweep.violation {
        return Err(BackupError::InUse(key.clone()));
    }
    let (objects, mut outcome) = delete_all(backups.bucket.store()?, &sweep.delete).await;
    if objects > 0 {
        backups.metrics().deleted_objects.inc_by(objects);
        tracing::info!(objects, "deleted unreferenced objects from the bucket");
    }
    for (partition, revision) in &sweep.bump {
        let result = backups.bucket.bump_revision(*partition, *revision).await;
        outcome = outcome.and(result.map_err(BackupError::from));
    }
    outcome
}

/// Returns the number of deleted objects and the first failure.
async fn delete_all(store: &Bucket, keys: &[String]) -> (u64, Result<()>) {
    let (mut deleted, mut outcome) = (0, Ok(()));
    for keys in keys.chunks(CONCURRENT_REQUESTS) {
        let deletions: Vec<_> = keys.iter().map(|key| store.delete(key)).collect();
        for result in join_all(deletions).await {
            deleted += u64::from(result.is_ok());
            outcome = outcome.and(result.map_err(BackupError::from));
        }
    }
    (deleted, outcome)
}

/// Stops when it has found as many as the findings can hold.
async fn find_missing(backups: &Backups, keys: BTreeSet<String>) -> Result<Vec<String>> {
    let mut missing = Vec::new();
    for keys in Vec::from_iter(keys).chunks(CONCURRENT_REQUESTS) {
        let reads: Vec<_> = keys.iter().map(|key| backups.bucket.reader().size(key)).collect();
        let results = join_all(reads).await;
        for (key, result) in keys.iter().zip(results) {
            match result {
                Ok(_) => {}
                Err(StoreError::NotFound(_)) => missing.push(key.clone()),
                Err(error) => return Err(error.into()),
            }
        }
        if missing.len() >= ReadBack::KEYS_MAX {
            break;
        }
    }
    Ok(missing)
}

async fn request_repair(backups: &Backups) -> Result<()> {
    loop {
        let (mut catalog, condition) = backups.catalog().await?;
        let next = catalog.last_started.saturating_add(1);
        if catalog.needs_repair(next) {
            return Ok(());
        }
        catalog.repair_from = next;
        if backups.replace(catalog, condition).await? {
            return Ok(());
        }
        tokio::time::sleep(backups.poll()).await;
    }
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

/// Returns the keys of the packs that the list would have left, but for a damaged segment.
async fn add_list(backups: &Backups, scan: &mut Scan, top: &ObjectRef) -> Result<Vec<String>> {
    let (mut content, keys) = match backups.reader.topics_and_keys(top).await {
        Err(error) if error.is_damage() => return Err(BackupError::UnreadableList(error)),
        result => result?,
    };
    scan.add_topics(&content);
    keys.into_iter().for_each(|key| scan.keep(key));
    Ok(content.evict_packs().into_keys().collect())
}

async fn add_manifests(backups: &Backups, scan: &mut Scan, all: &[PartitionId]) -> Result<()> {
    for ids in all.chunks(CONCURRENT_REQUESTS) {
        let reads: Vec<_> = ids.iter().map(|id| backups.bucket.manifest(*id, None)).collect();
        let results = join_all(reads).await;
        for (id, result) in ids.iter().zip(results) {
            match result {
                Err(_) if is_seeded(Bug::SweepAfterReadError) => scan.forget_partition(*id),
                result => {
                    let stored = result.map_err(BackupError::of_manifest)?;
                    let manifest = stored.unwrap_or_else(|| Manifest::new(*id, ""));
                    scan.add_manifest(backups.bucket.cluster_id(), &manifest);
                }
            }
        }
    }
    Ok(())
}

/// Reads the catalog. If backups are disabled, nothing expires, and no coordinator ends a running
/// generation, so this function does. The change takes effect in the next scan.
async fn catalog(backups: &Backups) -> Result<Catalog> {
    let (catalog, condition) = backups.catalog().await?;
    if !backups.settings.enabled && catalog.running.is_some() {
        let mut stopped = catalog.clone();
        stopped.stop();
        backups.replace(stopped, condition).await?;
    }
    Ok(catalog)
}

#[cfg(test)]
mod tests {
    use barnabas_objects::MemoryStore;

    use super::*;

    #[tokio::test]
    async fn deletes_remaining_objects_after_failure() {
        let store = Bucket::new(Arc::new(MemoryStore::default()), RETRY);
        let mut keys: Vec<_> = (0..40).map(|number| number.to_string()).collect();
        keys[0] = "invalid key".to_owned();
        assert!(matches!(delete_all(&store, &keys).await, (39, Err(_))));
    }
}
