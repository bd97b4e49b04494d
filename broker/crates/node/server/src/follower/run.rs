//! Spawns the replica fetcher tasks.

use std::sync::Arc;

use barnabas_runtime::machine::inherit;
use tokio::task::JoinSet;

use super::fetch;
use crate::node::Node;

/// Runs all fetchers for as long as it is polled.
pub(super) async fn run(node: &Arc<Node>) {
    // Until this process is registered, leaders would attribute its fetches to its predecessor.
    let mut registered = node.cluster.broker_epoch.subscribe();
    if registered.wait_for(|epoch| *epoch >= 0).await.is_err() {
        return;
    }
    let mut tasks = JoinSet::new();
    tasks.spawn(inherit(unfollow_offline(Arc::clone(node))));
    let mut sources = node.replicas.fetchers.sources();
    loop {
        for source in sources {
            tasks.spawn(inherit(fetch::run(Arc::clone(node), source)));
        }
        sources = node.replicas.fetchers.new_sources().await;
    }
}

async fn unfollow_offline(node: Arc<Node>) {
    let mut offline_count = 0;
    loop {
        node.replicas.partitions.wait_for_dir_failure(offline_count).await;
        offline_count = node.replicas.partitions.offline_dirs().count();
        node.replicas.fetchers.unfollow_offline(&node.replicas.partitions);
    }
}
