//! The active controller's task: moves a cluster restore through its phases.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use barnabas_backup_core::Selection;
use barnabas_backup_store::UtcTime;
use barnabas_controller::{RestoreRequest, RestoredCluster};
use barnabas_metadata::Image;
use barnabas_metadata::restore::{ClusterRestore, RestorePhase, awaits_metadata, holds_listeners};
use barnabas_tiering::{Manifest, PartitionId};
use futures::future::try_join_all;
use tokio::time::sleep;

use crate::context::RestoreContext;
use crate::copier::foreign_manifest;
use crate::error::RestoreError;
use crate::progress::Progress;
use crate::source;

/// Manifests that are read concurrently.
const CONCURRENT_READS: usize = 16;
/// The pause before the manifests or the retention are checked again.
const RECHECK_PAUSE: Duration = Duration::from_secs(1);

/// What earlier checks have found.
#[derive(Default)]
struct Checks {
    /// The leader epochs in which partitions passed. An election may follow the loss of a replica.
    passed: BTreeMap<PartitionId, i32>,
    /// Up to [`CONCURRENT_READS`] manifests that reference the source. The next check downloads
    /// only their changed pages.
    pending: BTreeMap<PartitionId, Manifest>,
    /// The backup, while the restore is held.
    held: Option<Selection>,
}

/// Runs until the restore has ended.
pub(crate) async fn run(context: &RestoreContext, progress: &Progress) {
    let mut checks = Checks::default();
    loop {
        let image = context.image.load_full();
        if RestorePhase::stored(&image) >= Some(RestorePhase::Independent) {
            progress.end_round();
            return;
        }
        if RestorePhase::of(&image, context.static_config.file()).is_none() {
            drop(image);
            progress.idle().await;
            continue;
        }
        if context.controller.active() == Some(context.node_id) {
            if let Err(error) = step(context, progress, &image, &mut checks).await {
                progress.fail(error);
            }
        } else if checks.held.take().is_some() {
            // The next active controller keeps the warning up to date.
            progress.set_warning(None);
        }
        sleep(progress.end_round()).await;
    }
}

async fn step(
    context: &RestoreContext,
    progress: &Progress,
    image: &Image,
    checks: &mut Checks,
) -> Result<(), RestoreError> {
    match RestorePhase::of(image, context.static_config.file()) {
        Some(RestorePhase::Pending | RestorePhase::Metadata) => {
            let choice = source::cluster(context).await?;
            write_metadata(context, Arc::new(choice.metadata), choice.log_bytes).await?;
            progress.set_warning(choice.retention_warning);
        }
        Some(RestorePhase::Held) if holds_listeners(image, context.static_config.file()) => {
            if checks.held.is_none()
                && let Some(pinned) = ClusterRestore::of(image)
            {
                checks.held = Some(source::pinned_cluster(&context.bucket, &pinned, image).await?);
            }
            check_retention(context, progress, image, checks);
            sleep(RECHECK_PAUSE).await;
        }
        Some(RestorePhase::Held) => {
            check_retention(context, progress, image, checks);
            checks.held = None;
            send(context, RestoreRequest::Advance(RestorePhase::Serving)).await?;
            tracing::info!("released the client listeners of the restored cluster");
        }
        Some(RestorePhase::Serving) if is_independent(context, image, checks).await? => {
            send(context, RestoreRequest::Advance(RestorePhase::Independent)).await?;
            tracing::info!("the restore is complete: the source is no longer needed");
        }
        Some(RestorePhase::Refused) => {
            send(context, RestoreRequest::Advance(RestorePhase::Refused)).await?;
            tracing::error!("ignoring barnabas.restore.url: the cluster already has topics");
        }
        _ => {}
    }
    Ok(())
}

/// Updates the warning of a held restore: its records age, and the user may raise their retention.
fn check_retention(
    context: &RestoreContext,
    progress: &Progress,
    image: &Image,
    checks: &mut Checks,
) {
    if let Some(backup) = &mut checks.held {
        backup.update_topics(image);
        progress.set_warning(backup.retention_warning(context.partitions.clock().wall_ms()));
    }
}

async fn write_metadata(
    context: &RestoreContext,
    backup: Arc<RestoredCluster>,
    log_bytes: u64,
) -> Result<(), RestoreError> {
    while awaits_metadata(&context.image.load_full(), context.static_config.file()) {
        send(context, RestoreRequest::Cluster(Arc::clone(&backup))).await?;
        // A step without records returns before the image has caught up.
        sleep(Duration::from_millis(1)).await;
    }
    // The default log filter shows this target.
    tracing::info!(
        target: "barnabas_server::cluster_events",
        source = %backup.source.source_cluster_id,
        generation = backup.source.generation,
        recovery_point = %UtcTime(backup.source.backup_time_ms),
        topics = backup.topics.len(),
        bytes = log_bytes,
        credentials = backup.source.has_credentials,
        "restored the metadata"
    );
    if let Some(warning) = &backup.warning {
        tracing::warn!(%warning, "the restored backup lacks some data");
    }
    Ok(())
}

/// Whether every partition has a leader, has a second copy if it is replicated, and references only
/// the cluster's own objects.
async fn is_independent(
    context: &RestoreContext,
    image: &Image,
    checks: &mut Checks,
) -> Result<bool, RestoreError> {
    let (mut unknown, mut is_replicated) = (Vec::new(), true);
    for topic in image.topics.iter() {
        for (number, partition) in &topic.partitions {
            let id = PartitionId { topic_id: topic.id, partition: *number };
            if checks.passed.get(&id) == Some(&partition.leader_epoch) {
                continue;
            }
            if partition.is_restored() && !partition.has_leader() && !partition.is_restoring() {
                return Err(RestoreError::Offline(format!("{}-{number}", topic.name)));
            }
            is_replicated &= partition.has_leader() && partition.isr.len() >= partition.min_isr(2);
            unknown.push((id, partition.leader_epoch));
        }
    }
    if !is_replicated {
        return Ok(false);
    }
    for group in unknown.chunks(CONCURRENT_READS) {
        let read = |id| foreign_manifest(&context.bucket, id, checks.pending.get(&id));
        let reads: Vec<_> = group.iter().map(|(id, _)| read(*id)).collect();
        let foreign = try_join_all(reads).await?;
        checks.pending = foreign.into_iter().flatten().map(|it| (it.id(), it)).collect();
        let passed = group.iter().filter(|(id, _)| !checks.pending.contains_key(id));
        checks.passed.extend(passed.copied());
        if !checks.pending.is_empty() {
            sleep(RECHECK_PAUSE).await;
            return Ok(false);
        }
    }
    Ok(true)
}

async fn send(context: &RestoreContext, request: RestoreRequest) -> Result<(), RestoreError> {
    context.controller.restore(request).await.ok_or(RestoreError::NoController)??;
    Ok(())
}
