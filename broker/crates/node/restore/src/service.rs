//! Runs a node's restore tasks and reports their status.

use std::sync::Arc;

use barnabas_controller::restore_warning;
use barnabas_metadata::restore::{ClusterRestore, RestorePhase};
use barnabas_tiering::restore_status::{RestorePhase as StatusPhase, RestoreStatus};
use futures::FutureExt;

use crate::context::RestoreContext;
use crate::progress::Progress;
use crate::{coordinator, copier, loader};

/// The restore tasks of a node. While nothing is restored, they only wait for metadata changes.
#[derive(Debug)]
pub struct Restorer {
    context: RestoreContext,
    coordinator: Progress,
    loader: Progress,
    copier: Progress,
}

impl Restorer {
    /// Creates the tasks without starting them.
    #[must_use]
    pub fn new(context: RestoreContext) -> Self {
        let (coordinator, loader, copier) = Default::default();
        Self { context, coordinator, loader, copier }
    }

    /// Runs until dropped. Call when the node has joined the cluster.
    pub async fn run(self: Arc<Self>) {
        futures::future::join3(
            coordinator::run(&self.context, &self.coordinator).boxed(),
            loader::run(&self.context, &self.loader).boxed(),
            copier::run(&self.context, &self.copier).boxed(),
        )
        .await;
    }

    /// Wakes the tasks that have no work. Call after storing an image that changes topics, configs
    /// or brokers.
    pub fn metadata_changed(&self) {
        self.tasks().into_iter().for_each(Progress::wake);
    }

    /// The status of the cluster restore, if one was requested.
    pub fn status(&self) -> Option<RestoreStatus> {
        let image = self.context.image.load();
        let phase = match RestorePhase::of(&image, self.context.static_config.file())? {
            RestorePhase::Pending => StatusPhase::Pending,
            RestorePhase::Metadata => StatusPhase::Metadata,
            RestorePhase::Held => StatusPhase::Held,
            RestorePhase::Serving => StatusPhase::Serving,
            RestorePhase::Independent => StatusPhase::Independent,
            RestorePhase::Refused => StatusPhase::Refused,
        };
        let pinned = ClusterRestore::of(&image);
        let partitions = image.topics.iter().flat_map(|topic| topic.partitions.values());
        let loading_partitions = partitions.filter(|partition| partition.is_restoring()).count();
        Some(RestoreStatus {
            phase,
            source_cluster_id: pinned.as_ref().map(|pinned| pinned.source_cluster_id.clone()),
            generation: pinned.as_ref().map(|pinned| pinned.generation),
            backup_time_ms: pinned.as_ref().map(|pinned| pinned.backup_time_ms),
            credentials_restored: pinned.is_some_and(|pinned| pinned.has_credentials),
            loading_partitions,
            error: self.tasks().into_iter().find_map(Progress::error),
            warning: restore_warning(&image).map(str::to_owned),
            retention_warning: self.coordinator.warning(),
        })
    }

    fn tasks(&self) -> [&Progress; 3] {
        [&self.coordinator, &self.loader, &self.copier]
    }
}
