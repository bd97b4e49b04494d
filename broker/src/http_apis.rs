//! Starts the Schema Registry, the REST proxy and the console.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use barnabas_console::Sessions;
use barnabas_http_api::{Api, ApiKind};
use barnabas_net::{BoundListener, Listening};
use barnabas_rest_proxy::{ProxyConfig, RestProxy, Services};
use barnabas_runtime::network::Network;
use barnabas_security::SecurityProtocol;
use barnabas_server::Node;
use barnabas_server::config::{BrokerConfig, HttpApiConfig, Listener, RestProxyConfig};
use barnabas_server::http_api::HttpListeners;
use barnabas_server::tls::NodeTls;

use crate::console::PreparedConsole;
use crate::error::StartError;
use crate::host::local_hostname;
use crate::sockets::{bind_one, encrypted, reachable};

/// The APIs and their sockets before the broker serves clients.
pub(crate) struct PreparedApis {
    listeners: HttpListeners,
    apis: BTreeMap<ApiKind, Arc<dyn Api>>,
    /// Set if the console is enabled.
    sessions: Option<Arc<Sessions>>,
    sockets: Vec<(HttpApiConfig, SocketAddr, Listening)>,
}

/// The running APIs.
#[derive(Debug)]
pub(crate) struct RunningApis {
    pub listeners: HttpListeners,
    /// Base URLs for clients on this machine.
    pub urls: BTreeMap<ApiKind, String>,
}

impl PreparedApis {
    /// Does everything that can fail. Connections wait in the backlog until [`Self::start`].
    pub(crate) fn new(
        config: &BrokerConfig,
        network: &dyn Network,
        console: Option<PreparedConsole>,
        node: &Arc<Node>,
        listeners: HttpListeners,
    ) -> Result<Self, StartError> {
        let mut sockets = Vec::new();
        for api in &config.http_apis {
            let failed = |source| StartError::HttpApi {
                setting: api.setting,
                address: format!("{}:{}", api.host, api.port),
                source,
            };
            let bound = bind(network, config, api, &node.security.tls).map_err(failed)?;
            let (address, socket) = (bound.address(), bound.listen().map_err(failed)?);
            let mut api = api.clone();
            let advertised = config.advertised.iter();
            api.allowed_hosts.extend(advertised.map(|it| match it.host.as_str() {
                "" => local_hostname().to_ascii_lowercase(),
                host => host.to_ascii_lowercase(),
            }));
            sockets.push((api, address, socket));
        }
        let mut apis = BTreeMap::<ApiKind, Arc<dyn Api>>::new();
        if config.http_apis.iter().any(|api| api.kind == ApiKind::SchemaRegistry) {
            let registry =
                node.enable_schema_registry(config.schema_registry, listeners.cluster_access());
            apis.insert(ApiKind::SchemaRegistry, Arc::new(registry));
        }
        if config.http_apis.iter().any(|api| api.kind == ApiKind::RestProxy) {
            apis.insert(ApiKind::RestProxy, rest_proxy(config.rest_proxy, node, &listeners));
        }
        let sessions = console.as_ref().map(|it| Arc::clone(&it.sessions));
        if let Some(console) = console {
            apis.insert(ApiKind::Console, console.start(node, &listeners));
        }
        Ok(Self { listeners, apis, sessions, sockets })
    }

    pub(crate) fn start(self) -> RunningApis {
        let Self { mut listeners, mut apis, sessions, sockets } = self;
        let mut urls = BTreeMap::new();
        for (config, address, socket) in sockets {
            let Some(api) = apis.remove(&config.kind) else { continue };
            let is_console = config.kind == ApiKind::Console;
            match sessions.clone().filter(|_| is_console) {
                Some(sessions) => listeners.serve_with_sessions(&config, socket, api, sessions),
                None => listeners.serve(&config, socket, api),
            }
            let (api, protocol) = (config.kind.name(), config.security.protocol);
            tracing::info!(api, %address, %protocol, "serving HTTP");
            if !is_console
                && config.security.protocols().any(|it| it == SecurityProtocol::SaslPlaintext)
            {
                tracing::warn!(api, "HTTP clients send credentials unencrypted; use SASL_SSL");
            }
            let scheme = if protocol.has_tls() { "https" } else { "http" };
            urls.insert(config.kind, format!("{scheme}://{}", reachable(address)));
        }
        RunningApis { listeners, urls }
    }
}

fn rest_proxy(config: RestProxyConfig, node: &Node, listeners: &HttpListeners) -> Arc<RestProxy> {
    RestProxy::start(Services {
        config: ProxyConfig {
            max_instances: config.max_instances,
            max_instances_per_user: config.max_instances_per_user,
            instance_timeout: config.instance_timeout,
            creates_topics: config.creates_topics,
        },
        cluster: listeners.cluster_access(),
        registry: node.schema_registry().cloned(),
        clock: Arc::clone(&node.clock),
        cpu: node.cpu.clone(),
        metrics: node.monitoring.metrics.rest_proxy.clone(),
    })
}

fn bind(
    network: &dyn Network,
    config: &BrokerConfig,
    api: &HttpApiConfig,
    tls: &NodeTls,
) -> io::Result<BoundListener> {
    let listener = Listener {
        name: api.kind.name().to_owned(),
        host: api.host.clone(),
        port: api.port,
        is_internal: false,
        ..api.security.clone()
    };
    Ok(encrypted(bind_one(network, &listener, config.buffers)?, &api.security, tls))
}
