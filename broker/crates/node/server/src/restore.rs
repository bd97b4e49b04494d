//! Connects restores to a node.

use std::sync::Arc;

use barnabas_controller::{RestoreRequest, RestoreResponse};
use barnabas_restore::{ControllerAccess, RestoreContext, Restorer, SourceOptions};
use barnabas_runtime::Machine;
use barnabas_tiered_storage::ClusterBucket;
use barnabas_wire::api::{AlterPartitionRequest, AlterPartitionResponse};
use futures::future::BoxFuture;

use crate::config::RestoreConfig;
use crate::controller_link::ControllerHandle;
use crate::node::Node;

/// Creates the restore tasks. Without `config`, they only restore single topics.
pub(crate) fn restorer(
    node: &Node,
    bucket: &Arc<ClusterBucket>,
    config: Option<&RestoreConfig>,
    machine: &Machine,
) -> Arc<Restorer> {
    let source = config.map(|config| SourceOptions {
        generation: config.generation,
        key_file: config.key_file.clone(),
        brokers: config.brokers,
        selection: config.selection.clone(),
    });
    Arc::new(Restorer::new(RestoreContext {
        node_id: node.cluster.identity.node_id,
        broker_epoch: Arc::clone(&node.cluster.registered_epoch),
        static_config: node.cluster.static_config.clone(),
        image: Arc::clone(&node.cluster.image),
        partitions: Arc::clone(&node.replicas.partitions),
        bucket: Arc::clone(bucket),
        controller: Box::new(node.cluster.controller.clone()),
        disk: Arc::clone(&machine.disk),
        source: source.unwrap_or_default(),
    }))
}

impl ControllerAccess for ControllerHandle {
    fn active(&self) -> Option<i32> {
        self.get()?.quorum_state().leader
    }

    fn restore(&self, request: RestoreRequest) -> BoxFuture<'_, Option<RestoreResponse>> {
        Box::pin(async move { self.call(request).await.ok() })
    }

    fn alter_partition(
        &self,
        request: AlterPartitionRequest,
    ) -> BoxFuture<'_, Option<AlterPartitionResponse>> {
        Box::pin(async move { self.call(request).await.ok() })
    }
}
