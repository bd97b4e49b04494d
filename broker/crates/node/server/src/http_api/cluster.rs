//! Reaches brokers, including this one, on behalf of HTTP clients.

use std::io;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use barnabas_client::PeerAddress;
use barnabas_client::cluster::ClientConfig;
use barnabas_http_api::{
    ApiKind, ApiRequest, ApiResponse, BrokerLinks, Caller, ClusterAccess, ForwardError,
};
use barnabas_net::{AddressLimits, BusyTime, Closer, ConnectionContext, ListenerRole};
use barnabas_runtime::machine;
use barnabas_runtime::network::{Dialer, PeerStream};
use futures::future::BoxFuture;
use tokio::sync::watch;

use crate::api;
use crate::node::{Identity, Node};

/// The bootstrap port, which stands for this broker. No broker registers port 0.
const LOCAL_PORT: u16 = 0;
/// Buffer size of an in-process connection, in each direction.
const PIPE_BYTES: usize = 64 << 10;

#[derive(Clone, Debug)]
pub(super) struct NodeClusterAccess {
    node: Weak<Node>,
    identity: Identity,
    links: Arc<BrokerLinks>,
    stopped: watch::Receiver<bool>,
}

#[derive(Debug)]
struct CallerDialer {
    cluster: NodeClusterAccess,
    caller: Caller,
}

impl NodeClusterAccess {
    pub(super) fn new(node: &Arc<Node>, stopped: watch::Receiver<bool>) -> Self {
        let links = Arc::new(BrokerLinks::new(Arc::clone(&node.cluster.dialer)));
        Self { node: Arc::downgrade(node), identity: node.cluster.identity.clone(), links, stopped }
    }

    /// A broker's inter-broker address and its epoch.
    fn locate(&self, id: i32) -> Option<(PeerAddress, i64)> {
        let node = self.node.upgrade()?;
        let image = node.cluster.image.load();
        let broker = image.cluster.broker(id)?;
        let endpoint = broker.endpoint(&node.http_apis.inter_broker_listener)?;
        Some((PeerAddress { id, host: endpoint.host.clone(), port: endpoint.port }, broker.epoch))
    }

    fn connect_in_process(&self, caller: &Caller) -> io::Result<Box<dyn PeerStream>> {
        let node = self.node.upgrade().ok_or(io::ErrorKind::ConnectionRefused)?;
        let context = ConnectionContext {
            // Metadata responses then contain the addresses that this broker can connect to.
            listener: Arc::clone(&node.http_apis.inter_broker_listener),
            role: ListenerRole::Broker,
            is_internal: false,
            address_limits: AddressLimits::default(),
            peer: (caller.address(), 0).into(),
            is_encrypted: false,
            principal: caller.principal().clone(),
            certificate: None,
            closer: Closer::default(),
            software: OnceLock::new(),
            busy: BusyTime::default(),
        };
        let ((client, server), stopped) = (tokio::io::duplex(PIPE_BYTES), self.stopped.clone());
        machine::spawn(async move {
            let service = api::authenticated_service(&node);
            barnabas_net::serve(Box::new(server), context, &node.connections, &*service, stopped)
                .await;
        });
        Ok(Box::new(client))
    }
}

impl ClusterAccess for NodeClusterAccess {
    fn node_id(&self) -> i32 {
        self.identity.node_id
    }

    fn cluster_id(&self) -> String {
        self.identity.cluster_id.to_string()
    }

    fn online_partitions(&self, topic: &str) -> Option<Vec<bool>> {
        let node = self.node.upgrade()?;
        let image = node.cluster.image.load();
        Some(image.topics.by_name(topic)?.partitions.values().map(|it| it.has_leader()).collect())
    }

    fn dialer(&self, caller: &Caller) -> Arc<dyn Dialer> {
        Arc::new(CallerDialer { cluster: self.clone(), caller: caller.clone() })
    }

    fn client_config(&self) -> ClientConfig {
        ClientConfig::new(ApiKind::RestProxy.name(), vec![("localhost".to_owned(), LOCAL_PORT)])
    }

    fn forward<'a>(
        &'a self,
        node_id: i32,
        api: ApiKind,
        caller: &'a Caller,
        request: ApiRequest,
        timeout: Duration,
    ) -> BoxFuture<'a, Result<ApiResponse, ForwardError>> {
        Box::pin(async move {
            let (to, epoch) = self.locate(node_id).ok_or(ForwardError::UnknownBroker(node_id))?;
            self.links.forward(&to, epoch, api, caller, request, timeout).await
        })
    }
}

impl Dialer for CallerDialer {
    fn dial(&self, host: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let (Self { cluster, caller }, host) = (self, host.to_owned());
        Box::pin(async move {
            let (own, _) = cluster.locate(cluster.node_id()).ok_or(io::ErrorKind::NotConnected)?;
            if port != LOCAL_PORT && (&host, port) != (&own.host, own.port) {
                cluster.links.delegate(&host, port, caller).await
            } else if caller.is_broker() {
                // Only a real connection establishes the broker's own principal.
                cluster.links.delegate(&own.host, own.port, caller).await
            } else {
                cluster.connect_in_process(caller)
            }
        })
    }
}
