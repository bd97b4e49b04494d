//! What restores need from their node.

use std::fmt::Debug;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicI64;

use arc_swap::ArcSwap;
use barnabas_backup_core::SelectionOptions;
use barnabas_controller::{RestoreRequest, RestoreResponse};
use barnabas_metadata::{Image, LiveConfig};
use barnabas_partitions::Partitions;
use barnabas_storage::Disk;
use barnabas_tiered_storage::ClusterBucket;
use barnabas_tiering::RemoteSegment;
use barnabas_wire::api::{AlterPartitionRequest, AlterPartitionResponse};
use futures::future::BoxFuture;

/// The config with the keys of the `.log` and `.pack` objects whose loss the user accepts.
pub(crate) const LOST_OBJECTS: &str = "barnabas.restore.lost.objects";

/// The components of a node that has a bucket.
#[derive(Debug)]
pub struct RestoreContext {
    /// `node.id`.
    pub node_id: i32,
    /// The epoch of this process's broker registration.
    pub broker_epoch: Arc<AtomicI64>,
    /// The static configs.
    pub static_config: LiveConfig,
    /// The committed metadata.
    pub image: Arc<ArcSwap<Image>>,
    /// The local replicas.
    pub partitions: Arc<Partitions>,
    /// The cluster's bucket and the read-only source.
    pub bucket: Arc<ClusterBucket>,
    /// The link to the active controller.
    pub controller: Box<dyn ControllerAccess>,
    /// The disk that has the key file.
    pub disk: Arc<dyn Disk>,
    /// The settings of a cluster restore.
    pub source: SourceOptions,
}

impl RestoreContext {
    /// Whether the user accepts the loss of `segment`, in the restore of a cluster or a topic.
    pub(crate) fn is_given_up(&self, segment: &RemoteSegment) -> bool {
        let key = segment.log_key();
        self.static_config.text(LOST_OBJECTS).split(',').any(|it| it.trim() == key)
    }
}

/// `barnabas.restore.*`, apart from the location.
#[derive(Debug, Default)]
pub struct SourceOptions {
    /// The backup to restore; the latest one by default.
    pub generation: Option<u64>,
    /// The key that decrypts credentials.
    pub key_file: Option<PathBuf>,
    /// The brokers to wait for; 0 for as many as the backup had.
    pub brokers: usize,
    /// Changes to the backup's topics.
    pub selection: SelectionOptions,
}

/// Requests to the active controller. A response is `None` if no controller is reachable.
pub trait ControllerAccess: Debug + Send + Sync {
    /// The node id of the active controller.
    fn active(&self) -> Option<i32>;

    /// Sends a step of a restore, which succeeds only on the active controller's node. Returns when
    /// the node has applied it.
    fn restore(&self, request: RestoreRequest) -> BoxFuture<'_, Option<RestoreResponse>>;

    /// Sends AlterPartition.
    fn alter_partition(
        &self,
        request: AlterPartitionRequest,
    ) -> BoxFuture<'_, Option<AlterPartitionResponse>>;
}
