//! Connects the HTTP APIs to a node's users, ACLs, quotas, audit log and peers.

mod access;
mod cluster;
mod gate;
mod host;
mod meter;
mod revocations;

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use barnabas_http_api::{
    Api, ApiKind, ApiService, Caller, ClusterAccess, HttpListener, Principal, Revocations,
    SessionLayer, Throttles, UserStore,
};
use barnabas_net::Listening;
use barnabas_runtime::machine;
use futures::future::join_all;
use tokio::sync::watch;

use self::access::NodeAccess;
use self::cluster::NodeClusterAccess;
use self::gate::GatedApi;
use self::host::ListenerHost;
use self::revocations::StoredRevocations;
use crate::config::HttpApiConfig;
use crate::node::Node;

/// Time allowed for HTTP requests to complete at shutdown.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);

/// The running HTTP listeners of a broker. Dropping this stops them.
#[derive(Debug)]
pub struct HttpListeners {
    node: Arc<Node>,
    cluster: Arc<dyn ClusterAccess>,
    services: Vec<Arc<ApiService>>,
    stop: watch::Sender<bool>,
}

impl HttpListeners {
    /// Creates an empty set. In-process Kafka connections close when `node_stopped` becomes true.
    #[must_use]
    pub fn new(node: &Arc<Node>, node_stopped: watch::Receiver<bool>) -> Self {
        Self {
            node: Arc::clone(node),
            cluster: Arc::new(NodeClusterAccess::new(node, node_stopped)),
            services: Vec::new(),
            stop: watch::Sender::new(false),
        }
    }

    /// The APIs' access to the cluster. It does not keep the node alive.
    #[must_use]
    pub fn cluster_access(&self) -> Arc<dyn ClusterAccess> {
        Arc::clone(&self.cluster)
    }

    /// The users of a Kafka listener, for signing in to the console.
    #[must_use]
    pub fn console_users(&self, listener: &str) -> Arc<dyn UserStore> {
        Arc::new(ListenerHost::new(&self.node, ApiKind::Console, listener))
    }

    /// The console sessions that were signed out on any broker.
    #[must_use]
    pub fn revocations(&self) -> Arc<dyn Revocations> {
        Arc::new(StoredRevocations {
            image: Arc::clone(&self.node.cluster.image),
            controller: self.node.cluster.controller.clone(),
            health: Arc::clone(&self.node.monitoring.health),
        })
    }

    /// The user of the developer page: an anonymous client on this machine.
    #[must_use]
    pub fn dev_page_caller(&self) -> Caller {
        let node = Arc::clone(&self.node);
        let access = NodeAccess { node, kind: ApiKind::Console, throttles: Arc::default() };
        Caller::new(Principal::anonymous(), Ipv4Addr::LOCALHOST.into(), Arc::new(access))
    }

    /// Serves `api` on `socket`, and to other brokers.
    pub fn serve(&mut self, config: &HttpApiConfig, socket: Listening, api: Arc<dyn Api>) {
        let (listener, service) = self.listener(config, api);
        self.node.http_apis.install(config.kind, &service);
        machine::spawn(listener.run(socket, self.stop.subscribe()));
    }

    /// Serves `api` on `socket` to the users of `sessions`, and not to other brokers.
    pub fn serve_with_sessions(
        &mut self,
        config: &HttpApiConfig,
        socket: Listening,
        api: Arc<dyn Api>,
        sessions: Arc<dyn SessionLayer>,
    ) {
        let (listener, _) = self.listener(config, api);
        machine::spawn(listener.run_with_sessions(sessions, socket, self.stop.subscribe()));
    }

    fn listener(
        &mut self,
        config: &HttpApiConfig,
        api: Arc<dyn Api>,
    ) -> (Arc<HttpListener>, Arc<ApiService>) {
        let (node, kind, throttles) = (&self.node, config.kind, Arc::<Throttles>::default());
        let access = NodeAccess { node: Arc::clone(node), kind, throttles: Arc::clone(&throttles) };
        let gate = Arc::clone(&node.bucket_services.listener_gate);
        let api = Arc::new(GatedApi { api, gate, image: Arc::clone(&node.cluster.image) });
        let service = Arc::new(ApiService::new(api, Arc::new(access), throttles, config.limits));
        let host = Arc::new(ListenerHost::new(node, kind, &config.security.name));
        let (hosts, connections) = (config.allowed_hosts.clone(), Arc::clone(&node.connections));
        let cpu = node.cpu.clone();
        let listener =
            HttpListener::new(Arc::clone(&service), host.clone(), host, hosts, connections, cpu);
        self.services.push(Arc::clone(&service));
        (listener, service)
    }

    /// Stops accepting connections and waits for running requests. Forwarded requests are still
    /// served, because this broker may lead `_schemas` until its controlled shutdown.
    pub async fn drain(&self) {
        self.stop.send_replace(true);
        let drained = async {
            join_all(self.services.iter().map(|service| service.shut_down())).await;
            self.stop.closed().await;
        };
        if tokio::time::timeout(DRAIN_TIMEOUT, drained).await.is_err() {
            let connections = self.stop.receiver_count();
            tracing::warn!(connections, "continuing shutdown with HTTP requests in flight");
        }
    }
}
