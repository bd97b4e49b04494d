//! What links need from the node.

use std::fmt::Debug;
use std::sync::Arc;

use arc_swap::ArcSwap;
use barnabas_client::cluster::Client;
use barnabas_metadata::link::{
    BrokerReport, GroupOffsets, LinkDefinition, LinkRequest, LinkResponse, Problem, SyncOutcome,
};
use barnabas_metadata::{Image, LiveConfig};
use barnabas_partitions::Partitions;
use futures::future::BoxFuture;

/// The components of a broker that links use.
#[derive(Debug)]
pub struct LinkContext {
    /// `node.id`.
    pub node_id: i32,
    /// The id of this cluster.
    pub cluster_id: String,
    /// The published metadata.
    pub image: Arc<ArcSwap<Image>>,
    /// The configs of the broker's file.
    pub static_config: LiveConfig,
    /// The local replicas, and the clock.
    pub partitions: Arc<Partitions>,
    /// Requests within this cluster.
    pub cluster: Box<dyn ClusterAccess>,
    /// Connections to source clusters.
    pub sources: Box<dyn SourceAccess>,
}

/// Creates clients for source clusters.
pub trait SourceAccess: Debug + Send + Sync {
    /// A client with its own connections. Rotated credentials apply to each new connection.
    fn client(&self, definition: &LinkDefinition) -> BoxFuture<'static, Result<Client, Problem>>;
}

/// Requests to the nodes of this cluster. All have timeouts; `None` means no response.
pub trait ClusterAccess: Debug + Send + Sync {
    /// Calls the active controller. The local image may lag behind the response.
    fn controller(&self, request: LinkRequest) -> BoxFuture<'_, Option<LinkResponse>>;

    /// The state of the link's partitions that `broker` leads.
    fn report(&self, broker: i32, link: String) -> BoxFuture<'_, Option<BrokerReport>>;

    /// Whether all end offsets of a local topic are 0.
    fn is_empty(&self, topic: String) -> BoxFuture<'_, Option<bool>>;

    /// The local groups whose copied offsets would change if the source no longer had the group.
    /// Omits those of unreachable brokers.
    fn expirable_groups(&self, link: String) -> BoxFuture<'_, Vec<String>>;

    /// Stores offsets at their group coordinators. Returns one outcome per entry, in order.
    fn sync_offsets(
        &self,
        link: String,
        revision: i64,
        groups: Vec<GroupOffsets>,
    ) -> BoxFuture<'_, Vec<SyncOutcome>>;
}
