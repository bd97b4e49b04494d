//! Connects cluster links to a node.

mod brokers;
pub(crate) mod offsets;
mod sources;

use std::sync::{Arc, Weak};
use std::time::Duration;

use barnabas_client::Peers;
use barnabas_client::cluster::link_wire::LinkCall;
use barnabas_groups::Partitions;
use barnabas_links::{ClusterAccess, LinkContext, Links};
use barnabas_metadata::link::{
    BrokerReport, GroupOffsets, LinkRequest, LinkResponse, LinkStatus, SyncOutcome, coordinator_of,
};
use barnabas_runtime::{Machine, machine};
use futures::future::BoxFuture;
use tokio::task::JoinHandle;

use self::sources::Sources;
use crate::config::BrokerConfig;
use crate::node::Node;
use crate::share_states::ends;

/// The timeout for reports and statuses, which brokers serve from memory.
const QUERY_TIMEOUT: Duration = Duration::from_secs(3);

/// Starts the link task of a broker that has joined the cluster.
pub fn start(node: &Arc<Node>, config: &BrokerConfig, machine: &Machine) -> JoinHandle<()> {
    let cluster = &node.cluster;
    let node_id = cluster.identity.node_id;
    let peers = |purpose: &str| {
        Peers::new(Arc::clone(&cluster.dialer), format!("broker-{node_id}-link-{purpose}"))
    };
    let context = LinkContext {
        node_id,
        cluster_id: cluster.identity.cluster_id.to_string(),
        image: Arc::clone(&cluster.image),
        static_config: cluster.static_config.clone(),
        partitions: Arc::clone(&node.replicas.partitions),
        cluster: Box::new(LocalCluster {
            node: Arc::downgrade(node),
            reports: peers("reports"),
            offsets: peers("offsets"),
        }),
        sources: Box::new(Sources::new(config, machine)),
    };
    let links = node.links.get_or_init(|| Arc::new(Links::new(context)));
    machine::spawn(Arc::clone(links).run())
}

/// Ends the task of [`start`] and its subtasks. They append, so this must precede closing the logs.
pub async fn stop(node: &Node, task: JoinHandle<()>) {
    task.abort();
    let _ = task.await;
    if let Some(links) = node.links.get() {
        links.stopped().await;
    }
}

/// The status from the link's coordinator, or else the stored one. `None` for an unknown link.
pub(crate) async fn status(node: &Node, name: &str, with_topics: bool) -> Option<LinkStatus> {
    let image = node.cluster.image.load_full();
    let link = image.links.get(name)?;
    let observed: Option<LinkStatus> = match coordinator_of(&image, name) {
        Some(broker) if broker != node.cluster.identity.node_id => {
            let call = LinkCall::LocalStatus { name: name.to_owned(), with_topics };
            let reply = brokers::call(node, &node.cluster.link_peers, broker, &call, QUERY_TIMEOUT);
            reply.await.unwrap_or_default()
        }
        _ => node.link_status(name, with_topics),
    };
    // The coordinator may not yet know a change that this broker has acknowledged.
    let observed = observed.filter(|status| status.link.revision >= link.revision);
    Some(observed.unwrap_or_else(|| LinkStatus::stored(&image, link, with_topics)))
}

/// A link coordinator's access to its own cluster.
#[derive(Debug)]
struct LocalCluster {
    node: Weak<Node>,
    reports: Peers,
    /// Separate, because offset writes wait for replication.
    offsets: Peers,
}

impl ClusterAccess for LocalCluster {
    fn controller(&self, request: LinkRequest) -> BoxFuture<'_, Option<LinkResponse>> {
        Box::pin(async move { self.node.upgrade()?.cluster.controller.call(request).await.ok() })
    }

    fn report(&self, broker: i32, link: String) -> BoxFuture<'_, Option<BrokerReport>> {
        Box::pin(async move {
            let node = self.node.upgrade()?;
            if broker == node.cluster.identity.node_id {
                return node.links.get().map(|links| links.report(&link));
            }
            let call = LinkCall::Report { name: link };
            brokers::call(&node, &self.reports, broker, &call, QUERY_TIMEOUT).await.ok()
        })
    }

    fn is_empty(&self, topic: String) -> BoxFuture<'_, Option<bool>> {
        Box::pin(async move {
            let node = self.node.upgrade()?;
            let image = node.cluster.image.load_full();
            let topic = image.topics.by_name(&topic)?;
            let (indexes, count) = (topic.partitions.keys().copied(), topic.partitions.len());
            let partitions = Partitions::from([(topic.id, indexes.collect())]);
            let ends = ends(&node, &partitions).await;
            if ends.values().flatten().any(|end| *end > 0) {
                return Some(false);
            }
            (ends.values().filter(|end| **end == Ok(0)).count() == count).then_some(true)
        })
    }

    fn expirable_groups(&self, link: String) -> BoxFuture<'_, Vec<String>> {
        Box::pin(async move {
            let Some(node) = self.node.upgrade() else { return Vec::new() };
            brokers::expirable_groups(&node, &self.offsets, &link).await
        })
    }

    fn sync_offsets(
        &self,
        link: String,
        revision: i64,
        groups: Vec<GroupOffsets>,
    ) -> BoxFuture<'_, Vec<SyncOutcome>> {
        Box::pin(async move {
            let Some(node) = self.node.upgrade() else {
                return vec![SyncOutcome::Failed("the broker is stopping".into()); groups.len()];
            };
            brokers::sync_offsets(&node, &self.offsets, &link, revision, groups).await
        })
    }
}
