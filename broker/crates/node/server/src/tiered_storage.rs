//! Connects a node to its bucket, and starts everything that uses the bucket.

use std::io;
use std::sync::Arc;

use barnabas_backups::{Backups, Metadata};
use barnabas_metadata::LiveConfig;
use barnabas_objects::{Bucket, StoreError, StoreSettings};
use barnabas_runtime::Machine;
use barnabas_runtime::machine::inherit;
use barnabas_tiered_storage::{ClusterBucket, TieredStorage};
use tokio::task::JoinSet;

use crate::Node;
use crate::config::BrokerConfig;
use crate::restore::restorer;

/// The node cannot use its bucket settings.
#[derive(Debug, thiserror::Error)]
pub enum OpenBucketError {
    /// The settings of the bucket with this config prefix are unusable.
    #[error("cannot open the bucket: check {0}.*: {1}")]
    Store(&'static str, StoreError),
    /// A thread cannot be spawned.
    #[error("cannot start the threads of tiered storage: {0}")]
    Threads(#[from] io::Error),
}

/// Gives the node its bucket, if one is configured. Makes no request.
///
/// # Errors
///
/// See [`OpenBucketError`].
pub fn open(
    node: &mut Node,
    config: &BrokerConfig,
    machine: &Machine,
) -> Result<(), OpenBucketError> {
    let Some(settings) = &config.bucket else { return Ok(()) };
    let open = |prefix, store: &StoreSettings| {
        Bucket::open(machine.stores.as_ref(), store)
            .map_err(|it| OpenBucketError::Store(prefix, it))
    };
    let store = open("barnabas.bucket", &settings.store)?;
    let restore = settings.restore.as_ref();
    let source = restore.map(|it| open("barnabas.restore", &it.source)).transpose()?;
    let cluster_id = Arc::clone(&node.cluster.identity.cluster_id);
    let bucket = ClusterBucket::new(cluster_id, store, source.as_ref(), Arc::clone(&node.clock))?;
    let bucket = Arc::new(bucket);
    if config.roles.broker {
        let (partitions, live) = (&node.replicas.partitions, LiveConfig::new(config.file()));
        barnabas_remote_reads::start(partitions, Arc::clone(&bucket), settings.cache_bytes, &live)?;
        node.bucket_services.backups = Some(Arc::new(Backups::new(
            config.node_id,
            settings.backup.clone(),
            Arc::clone(&bucket),
            Arc::clone(partitions),
            Arc::clone(&machine.disk),
        )));
        node.bucket_services.tiered_storage = Some(Arc::new(TieredStorage::new(
            Arc::clone(&bucket),
            Arc::clone(&node.replicas.partitions),
            Arc::clone(&node.cluster.image),
            config.node_id,
            live,
        )));
    }
    node.bucket_services.restorer = Some(restorer(node, &bucket, restore, machine));
    node.bucket_services.bucket = Some(bucket);
    Ok(())
}

/// Spawns the tasks that use the bucket. Call when the node has joined the cluster.
pub fn start(tasks: &mut JoinSet<()>, node: &Arc<Node>) {
    if let Some(restorer) = &node.bucket_services.restorer {
        tasks.spawn(inherit(Arc::clone(restorer).run()));
    }
    if let Some(tiered_storage) = &node.bucket_services.tiered_storage {
        let node = Arc::clone(node);
        let voters =
            move || node.cluster.controller.get().map_or_default(|link| link.quorum_state().voters);
        tasks.spawn(inherit(Arc::clone(tiered_storage).run(Arc::new(voters))));
    }
    if let Some(backups) = &node.bucket_services.backups {
        let metadata: Arc<dyn Metadata> = node.clone();
        barnabas_backups::start(tasks, backups, &metadata);
    }
}
