//! A node's view of the cluster.

use std::sync::Arc;
use std::sync::atomic::AtomicI64;
use std::time::Duration;

use arc_swap::ArcSwap;
use barnabas_client::Peers;
use barnabas_metadata::{Image, LiveConfig};
use barnabas_runtime::Clock;
use barnabas_runtime::network::Dialer;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::create_topics::CreatableTopic;
use tokio::sync::watch;

use crate::config::RequestBounds;
use crate::controller_link::ControllerHandle;
use crate::creation::AutoTopicCreator;
use crate::producer_ids::ProducerIds;

/// The node id and cluster id.
#[derive(Clone, Debug)]
pub struct Identity {
    /// `node.id`.
    pub node_id: i32,
    /// Id of the cluster, as in `meta.properties`.
    pub cluster_id: Arc<str>,
}

/// This node's identity and configuration, the cluster metadata, and links to other nodes.
#[derive(Debug)]
pub struct ClusterState {
    /// The node id and cluster id.
    pub identity: Identity,
    /// Static configs: the properties file and its overrides.
    pub static_config: LiveConfig,
    /// Per-request limits.
    pub(crate) bounds: RequestBounds,
    /// The metadata of the cluster, as of the last record that this broker has seen committed.
    pub image: Arc<ArcSwap<Image>>,
    /// The link to the active controller.
    pub controller: ControllerHandle,
    /// Opens connections to other brokers.
    pub(crate) dialer: Arc<dyn Dialer>,
    /// Opens connections to controllers.
    pub controller_dialer: Arc<dyn Dialer>,
    /// Connections to brokers for occasional requests.
    pub(crate) peers: Peers,
    /// Connections for the status of cluster links, which may be large enough to delay followers.
    pub(crate) link_peers: Peers,
    /// The epoch of this process's registration; -1 before that is in the image.
    pub broker_epoch: watch::Sender<i64>,
    /// The same epoch, but set as soon as the controller has responded to the registration.
    pub registered_epoch: Arc<AtomicI64>,
    /// Automatic topic creation.
    pub(crate) creations: AutoTopicCreator,
    /// The producer id allocator.
    pub(crate) producer_ids: ProducerIds,
}

impl ClusterState {
    pub(super) fn new(
        identity: Identity,
        static_config: LiveConfig,
        dialer: Arc<dyn Dialer>,
        clock: Arc<dyn Clock>,
    ) -> Self {
        Self {
            bounds: RequestBounds::new(&static_config),
            image: Arc::default(),
            controller: ControllerHandle::default(),
            controller_dialer: Arc::clone(&dialer),
            peers: Peers::new(Arc::clone(&dialer), format!("broker-{}", identity.node_id)),
            link_peers: Peers::new(
                Arc::clone(&dialer),
                format!("broker-{}-link-status", identity.node_id),
            ),
            broker_epoch: watch::Sender::new(-1),
            registered_epoch: Arc::new(AtomicI64::new(-1)),
            creations: AutoTopicCreator::new(clock),
            producer_ids: ProducerIds::default(),
            identity,
            static_config,
            dialer,
        }
    }

    /// This node's effective configs under `image`.
    pub(crate) fn config(&self, image: &Image) -> LiveConfig {
        self.static_config.with_image(self.identity.node_id, image)
    }

    /// Creates internal topics, exempt from quotas. See [`AutoTopicCreator::create`].
    pub(crate) async fn create_topics(&self, topics: Vec<CreatableTopic>, received_ms: i64) {
        self.creations
            .create(&self.controller, topics, Duration::ZERO, received_ms, |_, _| ())
            .await;
    }

    /// Allocates a new producer id.
    ///
    /// # Errors
    /// See [`ProducerIds::next`].
    pub(crate) async fn next_producer_id(&self) -> Result<i64, ErrorCode> {
        self.producer_ids.next(self.identity.node_id, &self.image, &self.controller).await
    }
}
