//! The active controller's task: moves a cluster restore through its phases.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use barnabas_controller::{RestoreRequest, RestoredCluster};
use barnabas_metadata::Image;
use barnabas_metadata::restore::{RestorePhase, awaits_metadata, holds_listeners};
use barnabas_tiering::PartitionId;
use futures::future::try_join_all;
use tokio::time::sleep;

use crate::context::RestoreContext;
use crate::copier::needs_source;
use crate::error::RestoreError;
use crate::progress::Progress;
use crate::source;

/// Manifests that are read concurrently.
const CONCURRENT_READS: usize = 16;
/// The pause after finding a manifest that still references the source.
const RECHECK_PAUSE: Duration = Duration::from_secs(1);

/// Runs until the restore has ended.
pub(crate) async fn run(context: &RestoreContext, progress: &Progress) {
    let mut independent = BTreeSet::new();
    loop {
        let image = context.image.load_full();
        if RestorePhase::stored(&image) >= Some(RestorePhase::Independent) {
            progress.end_round();
            return;
        }
        if RestorePhase::of(&image, &context.properties).is_none() {
            drop(image);
            progress.idle().await;
            continue;
        }
        if context.controller.active() == Some(context.node_id)
            && let Err(error) = step(context, &image, &mut independent).await
        {
            progress.fail(error);
        }
        sleep(progress.end_round()).await;
    }
}

async fn step(
    context: &RestoreContext,
    image: &Image,
    independent: &mut BTreeSet<PartitionId>,
) -> Result<(), RestoreError> {
    match RestorePhase::of(image, &context.properties) {
        Some(RestorePhase::Pending | RestorePhase::Metadata) => {
            write_metadata(context, Arc::new(source::cluster(context).await?)).await?;
        }
        Some(RestorePhase::Held) if !holds_listeners(image, &context.properties) => {
            send(context, RestoreRequest::Advance(RestorePhase::Serving)).await?;
            tracing::info!("released the client listeners of the restored cluster");
        }
        Some(RestorePhase::Serving) if is_independent(context, image, independent).await? => {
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

async fn write_metadata(
    context: &RestoreContext,
    backup: Arc<RestoredCluster>,
) -> Result<(), RestoreError> {
    while awaits_metadata(&context.image.load_full(), &context.properties) {
        send(context, RestoreRequest::Cluster(Arc::clone(&backup))).await?;
        // A step without records returns before the image has caught up.
        sleep(Duration::from_millis(1)).await;
    }
    tracing::info!(
        source = %backup.source.source_cluster_id,
        generation = backup.source.generation,
        topics = backup.topics.len(),
        credentials = backup.source.has_credentials,
        "restored the metadata"
    );
    Ok(())
}

/// Whether every partition is loaded, has a second copy if it is replicated, and references only
/// the cluster's own objects. `known` caches the partitions that have passed.
async fn is_independent(
    context: &RestoreContext,
    image: &Image,
    known: &mut BTreeSet<PartitionId>,
) -> Result<bool, RestoreError> {
    let mut unknown = Vec::new();
    for topic in image.topics.iter() {
        for (number, partition) in &topic.partitions {
            let id = PartitionId { topic_id: topic.id, partition: *number };
            if known.contains(&id) {
                continue;
            }
            if partition.isr.len() < partition.min_isr(2) {
                return Ok(false);
            }
            unknown.push(id);
        }
    }
    for group in unknown.chunks(CONCURRENT_READS) {
        let reads: Vec<_> = group.iter().map(|id| needs_source(&context.bucket, *id)).collect();
        let needed = try_join_all(reads).await?;
        known.extend(group.iter().zip(&needed).filter(|(_, needs)| !**needs).map(|(id, _)| *id));
        if needed.contains(&true) {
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
