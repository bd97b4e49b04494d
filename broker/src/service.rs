//! Starts and stops a node's components in order.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use barnabas_client::{ConfiguredDialer, LoggingDialer, SaslDialer};
use barnabas_console::Action;
use barnabas_http_api::ApiKind;
use barnabas_metadata::LiveConfig;
use barnabas_net::{BoundListener, ListenerRole, Listening};
use barnabas_oauth::own_token::OwnTokens;
use barnabas_oauth::token_keys::TokenKeysReader;
use barnabas_partitions::{Intervals, LogDir, OpenDirError, clean_logs, maintain, scrub};
use barnabas_runtime::Machine;
use barnabas_runtime::machine::{self, inherit};
use barnabas_server::access::{AllowAll, Authorizer, StandardAuthorizer};
use barnabas_server::config::{AdvertisedListener, BrokerConfig};
use barnabas_server::follower::replicate;
use barnabas_server::http::BrokerState;
use barnabas_server::http_api::HttpListeners;
use barnabas_server::lag::measure_lag;
use barnabas_server::lifecycle::{self, Lifecycle, LifecycleError, Registration};
use barnabas_server::node::{HttpApis, Identity, NodeParts};
use barnabas_server::telemetry::{Collector, CollectorError};
use barnabas_server::tls::NodeTls;
use barnabas_server::{Node, api, http, links, tiered_storage};
use barnabas_storage::directory::LockError;
use barnabas_wire::api::broker_registration::Listener as RegisteredListener;
use barnabas_wire::api::controller_registration::Listener as ControllerListener;
use tokio::sync::watch;
use tokio::task::{JoinHandle, JoinSet};

use crate::console::PreparedConsole;
use crate::error::StartError;
use crate::format::{FormattedDir, skip_failed_dir};
use crate::http_apis::{PreparedApis, RunningApis};
use crate::peers::{MonitoredNode, PeerMonitor};
use crate::sockets::{bind_all, listen, reachable};
use crate::{console, host, options};

/// Time allowed for in-flight requests to complete at shutdown.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(10);
/// Poll interval while waiting for connections to close.
const DRAIN_POLL_INTERVAL: Duration = Duration::from_millis(5);

/// A running node.
#[derive(Debug)]
pub struct Service {
    node: Arc<Node>,
    lifecycle: Lifecycle,
    clients: Vec<SocketAddr>,
    http: Option<SocketAddr>,
    http_apis: RunningApis,
    /// Follower fetches and ISR updates.
    replication: JoinHandle<()>,
    /// Cluster links, on a broker.
    links: Option<JoinHandle<()>>,
    /// Background tasks that run until shutdown.
    tasks: JoinSet<()>,
    stop: watch::Sender<bool>,
    /// Signalled last, so that probes work throughout shutdown.
    stop_http: watch::Sender<bool>,
    metadata_dir: PathBuf,
    /// `log.dir.failure.timeout.ms`.
    dir_failure_timeout: Duration,
}

impl Service {
    /// Starts a node on formatted directories and waits until it is serving. Returns `None` if
    /// `stop` completes first.
    ///
    /// # Errors
    ///
    /// Fails if a component cannot start or the node cannot join the cluster.
    pub async fn start(
        config: &BrokerConfig,
        dirs: Vec<FormattedDir>,
        machine: &Machine,
        stop: impl Future<Output = ()>,
    ) -> Result<Option<Self>, StartError> {
        let tls = Arc::new(NodeTls::new(config)?);
        let own_tokens = OwnTokens::new(&config.sasl.token_endpoints, machine)?;
        let tokens = (TokenKeysReader::open(config.sasl.token_keys(), machine)?, own_tokens);
        let bound = bind_all(machine.network.as_ref(), &config.listeners, config.buffers, &tls)?;
        let peers = PeerMonitor::new(Arc::clone(&machine.dialer));
        let node = Arc::new(node(config, &dirs, machine, tls, &peers)?);
        let joining = Self::join(config, &dirs, machine, &node, &peers, bound, tokens);
        let started = tokio::select! {
            biased;
            started = Box::pin(joining) => started.map(Some),
            () = stop => Ok(None),
        };
        if !matches!(started, Ok(Some(_))) {
            abort_startup(&node).await;
        }
        started.map_err(|error| match (error, peers.first_outage()) {
            (StartError::Lifecycle(source @ LifecycleError::Registration(_)), Some(peer)) => {
                StartError::PeerUnreachable { source, peer }
            }
            (error, _) => error,
        })
    }

    /// Joins the cluster and starts the listeners.
    async fn join(
        config: &BrokerConfig,
        dirs: &[FormattedDir],
        machine: &Machine,
        node: &Arc<Node>,
        peers: &Arc<PeerMonitor>,
        bound: Vec<(BoundListener, ListenerRole)>,
        tokens: (TokenKeysReader, OwnTokens),
    ) -> Result<Self, StartError> {
        let ((stop, stopped), (stop_http, http_stopped)) =
            (watch::channel(false), watch::channel(false));
        let listeners = HttpListeners::new(node, stopped.clone());
        let console =
            config.console.as_ref().map(|it| PreparedConsole::new(it, machine, node, &listeners));
        let console = console.transpose().map_err(StartError::Console)?;
        let intervals = options::intervals(config)?;
        let dir_failure_timeout = options::dir_failure_timeout(config)?;
        node.monitoring.health.set(BrokerState::Starting);
        let mut tasks = JoinSet::new();
        tasks.spawn(inherit(Arc::clone(node).watch_tls()));
        let server = MonitoredNode { node: Arc::clone(node), peers: Arc::clone(peers) };
        let http_address = start_http(&mut tasks, config.http, server, http_stopped).await?;
        start_oauth(&mut tasks, tokens).await;
        let controllers = controller_endpoints(config, &bound);
        let mut options = options::metadata(config, dirs, machine, &controllers)?;
        options.metrics = Some(node.monitoring.metrics.controller.clone());
        options.dialer = Some(Arc::clone(&node.cluster.controller_dialer));
        let metadata = barnabas_metadata_log::start(options)?;
        let (bound, controller_listeners): (Vec<_>, Vec<_>) =
            bound.into_iter().partition(|(_, role)| *role == ListenerRole::Broker);
        let registration = config.roles.broker.then(|| registration(config, node, &bound));
        let health = Arc::clone(&node.monitoring.health);
        let registered = controllers.iter().map(|it| controller_listener(config, it)).collect();
        let options = options::lifecycle(config, registration, registered, health)?;
        // Joining the cluster requires the quorum, so start the controller listeners first.
        for (listener, _) in controller_listeners {
            let listening = listen(listener)?;
            tasks.spawn(serve(listening, node, &stopped));
        }
        let joining = lifecycle::start(Arc::clone(node), metadata, options).await?;
        // Connections were refused until now, so that clients fail over and failure detectors see
        // that the previous process has exited.
        let clients = bound.iter().map(|(bound, _)| reachable(bound.address())).collect();
        let listening: Vec<Listening> =
            bound.into_iter().map(|(bound, _)| listen(bound)).collect::<Result<_, _>>()?;
        let http_apis = PreparedApis::new(config, &*machine.network, console, node, listeners)?;
        let lifecycle = joining.start_serving().await?;
        // Startup cannot fail after this point, so it is safe to accept records.
        let replication = machine::spawn(replicate(Arc::clone(node)));
        let links = config.roles.broker.then(|| links::start(node, config, machine));
        spawn_background_tasks(&mut tasks, node, intervals);
        tiered_storage::start(&mut tasks, node);
        for listening in listening {
            tasks.spawn(serve(listening, node, &stopped));
        }
        tracing::info!(
            node_id = config.node_id,
            cluster_id = %node.cluster.identity.cluster_id,
            epoch = lifecycle.broker_epoch(),
            ?clients,
            "serving"
        );
        Ok(Self {
            node: Arc::clone(node),
            lifecycle,
            replication,
            links,
            clients,
            http: http_address,
            http_apis: http_apis.start(),
            tasks,
            stop,
            stop_http,
            metadata_dir: config.metadata_log_dir.clone(),
            dir_failure_timeout,
        })
    }

    /// Returns the state shared by request handlers.
    #[must_use]
    pub fn node(&self) -> &Arc<Node> {
        &self.node
    }

    /// Addresses that clients of this machine can use.
    pub(crate) fn clients(&self) -> &[SocketAddr] {
        &self.clients
    }

    /// Address of probes and metrics.
    pub(crate) fn http(&self) -> Option<SocketAddr> {
        self.http
    }

    /// The base URL of an enabled HTTP API.
    pub(crate) fn api_url(&self, api: ApiKind) -> Option<&str> {
        self.http_apis.urls.get(&api).map(String::as_str)
    }

    /// Serves the developer page until the node stops. Returns its address.
    pub(crate) async fn serve_page(
        &mut self,
        port: Option<u16>,
        actions: &[Action],
    ) -> io::Result<SocketAddr> {
        let listeners = &self.http_apis.listeners;
        let actions = actions.iter().copied().collect();
        let services = console::services("Development broker", actions, &self.node, listeners);
        let (caller, stopped) = (listeners.dev_page_caller(), self.stop.subscribe());
        let (address, served) = services.serve_dev_page(port, caller, stopped).await?;
        self.tasks.spawn(served);
        Ok(address)
    }

    /// Waits for a fatal error.
    pub async fn failed(&self) -> StartError {
        let partitions = &self.node.replicas.partitions;
        tokio::select! {
            biased;
            error = self.lifecycle.failed() => error.into(),
            loss = partitions.fatal_dir_failure(&self.metadata_dir, self.dir_failure_timeout) => {
                loss.into()
            }
        }
    }

    /// Shuts down cleanly: transfers leadership, drains requests and closes the logs.
    ///
    /// # Errors
    ///
    /// Fails if a log cannot be closed. The next start then recovers it.
    pub async fn stop(mut self) -> Result<(), StartError> {
        tracing::info!("stopping");
        // HTTP requests need the partitions and coordinators of this broker.
        self.http_apis.listeners.drain().await;
        self.lifecycle.controlled_shutdown().await;
        let epoch = self.lifecycle.broker_epoch();
        // Resign quorum leadership while the other voters can still reach this node.
        self.lifecycle.stop().await;
        if let Some(task) = self.links.take() {
            links::stop(&self.node, task).await;
        }
        self.node.coordinators.groups.stop();
        self.node.coordinators.transactions.stop();
        self.node.coordinators.share_states.stop();
        // Fails only if all listeners have already stopped.
        let _ = self.stop.send(true);
        self.drain().await;
        self.replication.abort();
        // Wait for replication to stop appending before closing the logs.
        let _ = (&mut self.replication).await;
        let closed = self.node.replicas.partitions.close(epoch).await;
        self.node.monitoring.health.set(BrokerState::NotRunning);
        let _ = self.stop_http.send(true);
        self.tasks.abort_all();
        closed.map_err(StartError::Close)?;
        tracing::info!("stopped");
        Ok(())
    }

    async fn drain(&self) {
        let drained = async {
            while self.node.connections.gate.connections() > 0 {
                tokio::time::sleep(DRAIN_POLL_INTERVAL).await;
            }
        };
        if tokio::time::timeout(DRAIN_TIMEOUT, drained).await.is_err() {
            let connections = self.node.connections.gate.connections();
            tracing::warn!(connections, "drain timed out; stopping with requests in flight");
        }
    }
}

/// Starts the HTTP listener, if one is configured, and the tasks whose results it serves.
async fn start_http(
    tasks: &mut JoinSet<()>,
    address: Option<SocketAddr>,
    server: MonitoredNode,
    stopped: watch::Receiver<bool>,
) -> Result<Option<SocketAddr>, StartError> {
    let Some(address) = address else { return Ok(None) };
    let (node, peers) = (Arc::clone(&server.node), Arc::clone(&server.peers));
    let listening = http::serve(address, Arc::new(server), stopped).await;
    let (bound, serving) = listening.map_err(|source| StartError::Http { address, source })?;
    tasks.spawn(serving);
    tasks.spawn(inherit(measure_lag(node)));
    tasks.spawn(inherit(peers.run()));
    Ok(Some(bound))
}

/// Fetches the JWKS and this node's OAuth tokens, and spawns their refresh tasks.
async fn start_oauth(tasks: &mut JoinSet<()>, tokens: (TokenKeysReader, OwnTokens)) {
    let (mut keys, mut own_tokens) = tokens;
    tokio::join!(keys.fetch_initial(), own_tokens.fetch_initial());
    tasks.spawn(inherit(keys.run()));
    tasks.spawn(inherit(own_tokens.run()));
}

/// Closes the logs after a failed or cancelled startup, to avoid recovery at the next start.
async fn abort_startup(node: &Arc<Node>) {
    node.coordinators.groups.stop();
    let epoch = node.cluster.registered_epoch.load(Ordering::Acquire);
    if let Err(error) = node.replicas.partitions.close(epoch).await {
        tracing::error!(%error, "failed to close the logs; the next start will recover them");
    }
}

/// Serves connections until the node stops.
fn serve(
    listening: Listening,
    node: &Arc<Node>,
    stopped: &watch::Receiver<bool>,
) -> impl Future<Output = ()> + use<> {
    inherit(listening.run(Arc::clone(&node.connections), api::service(node), stopped.clone()))
}

/// Spawns the broker's background tasks, except replication.
fn spawn_background_tasks(tasks: &mut JoinSet<()>, node: &Arc<Node>, intervals: Intervals) {
    for dir in node.replicas.partitions.dirs() {
        let partitions = Arc::clone(&node.replicas.partitions);
        tasks.spawn(inherit(scrub(Arc::clone(&partitions), Arc::clone(dir), intervals.scrub)));
        tasks.spawn(inherit(maintain(partitions, Arc::clone(dir), intervals)));
    }
    tasks.spawn(inherit(clean_logs(Arc::clone(&node.replicas.partitions))));
    tasks.spawn(inherit(Arc::clone(&node.coordinators.groups).run_timers()));
    if let Some(collector) = &node.monitoring.telemetry.collector {
        tasks.spawn(inherit(Arc::clone(collector).run()));
    }
    let (transactions, shared) = (Arc::clone(&node.coordinators.transactions), Arc::clone(node));
    tasks.spawn(inherit(transactions.run(move || shared.cluster.image.load_full())));
    tasks.spawn(inherit(Arc::clone(&node.coordinators.share_states).run()));
    tasks.spawn(inherit(Arc::clone(&node.coordinators.share_partitions).run()));
    if let Some(registry) = node.schema_registry() {
        tasks.spawn(inherit(registry.clone().run()));
    }
}

fn node(
    config: &BrokerConfig,
    dirs: &[FormattedDir],
    machine: &Machine,
    tls: Arc<NodeTls>,
    peers: &Arc<PeerMonitor>,
) -> Result<Node, StartError> {
    let settings = config.settings();
    let threads = settings.number("num.recovery.threads.per.data.dir")?;
    let mut open = Vec::with_capacity(dirs.len());
    let mut absent = config.log_dirs.clone();
    for formatted in dirs.iter().filter(|formatted| config.log_dirs.contains(&formatted.path)) {
        let FormattedDir { path, meta } = formatted;
        match LogDir::open(Arc::clone(&machine.disk), path, meta.directory_id, threads) {
            Ok(dir) => {
                absent.retain(|absent| absent != path);
                open.push(Arc::new(dir));
            }
            Err(OpenDirError::Disk(error) | OpenDirError::Lock(LockError::Disk(error))) => {
                skip_failed_dir(config, path, error)?;
            }
            Err(error) => return Err(error.into()),
        }
    }
    if open.is_empty() {
        return Err(StartError::NoLogDir);
    }
    let cluster_id = dirs.first().map_or_default(|dir| dir.meta.cluster_id.as_str());
    let tcp = LoggingDialer::wrap(Arc::clone(peers) as _);
    // SASL runs over TLS.
    let dialer = |listener: &str, login| {
        let dialer = SaslDialer::wrap(tls.dialer(listener, &tcp), login);
        ConfiguredDialer::wrap(dialer, options::peer_timeouts(settings))
    };
    let mut node = Node::new(NodeParts {
        identity: Identity { node_id: config.node_id, cluster_id: Arc::from(cluster_id) },
        clock: Arc::clone(&machine.clock),
        limits: config.limits,
        config: LiveConfig::new(config.file()),
        dirs: open,
        absent_dirs: absent,
        replica_lag_time_max_ms: settings.number("replica.lag.time.max.ms")?,
        fetch_session_slots: settings.number("max.incremental.fetch.session.cache.slots")?,
        inter_broker_listener: config.inter_broker_listener_name.clone(),
        dialer: dialer(&config.inter_broker_listener_name, config.sasl.to_brokers.as_ref()),
    });
    let authorizer: Arc<dyn Authorizer> = match &config.access {
        Some(rules) => Arc::new(StandardAuthorizer::new(rules.clone())),
        None => Arc::new(AllowAll),
    };
    let controllers = config.controller_listener_names.first().map_or("", String::as_str);
    let collector = collector(config, machine, &node)?;
    node.cluster.controller_dialer = dialer(controllers, config.sasl.to_controllers.as_ref());
    let apis = config.http_apis.iter().map(|api| api.kind);
    node.http_apis = HttpApis::new(&config.inter_broker_listener_name, apis);
    node.security.authorizer = authorizer;
    if config.limits_anonymous {
        node.security.limit_anonymous();
    }
    node.security.sasl = Arc::clone(&config.sasl);
    node.security.tls = tls;
    node.monitoring.loggers = Arc::clone(&machine.loggers);
    node.monitoring.telemetry = node.monitoring.telemetry.with_collector(collector);
    tiered_storage::open(&mut node, config, machine)?;
    Ok(node)
}

/// Creates the exporter for client metrics, if a collector is configured.
fn collector(
    config: &BrokerConfig,
    machine: &Machine,
    node: &Node,
) -> Result<Option<Arc<Collector>>, CollectorError> {
    let Some(settings) = config.collector.clone() else { return Ok(None) };
    let Identity { node_id, cluster_id } = &node.cluster.identity;
    let labels = vec![("broker_id", node_id.to_string()), ("cluster_id", cluster_id.to_string())];
    let (dialer, metrics) =
        (Arc::clone(&machine.dialer), node.monitoring.metrics.telemetry.clone());
    Ok(Some(Arc::new(Collector::new(settings, dialer, labels, metrics)?)))
}

fn registration(
    config: &BrokerConfig,
    node: &Node,
    bound: &[(BoundListener, ListenerRole)],
) -> Registration {
    let dirs = node.replicas.partitions.dirs();
    // The epoch is valid only if the same process closed every directory (KIP-966).
    let complete = node.replicas.partitions.absent_dirs().is_empty();
    let mut epochs = dirs.iter().map(|dir| dir.clean_shutdown()?.broker_epoch);
    let first = epochs.next().flatten();
    let agreed = first.filter(|first| complete && epochs.all(|epoch| epoch == Some(*first)));
    let is_durable_by_default = LiveConfig::new(config.file()).topic(None).durable_acks;
    let has_recovered = complete && dirs.iter().all(|dir| dir.has_recovered_crash());
    Registration {
        broker_id: config.node_id,
        cluster_id: node.cluster.identity.cluster_id.to_string(),
        listeners: config.advertised.iter().map(|it| registered(config, it, bound)).collect(),
        rack: config.rack.clone(),
        log_dirs: dirs.iter().map(|dir| dir.id).collect(),
        previous_broker_epoch: agreed.unwrap_or(-1),
        is_durable_by_default,
        has_durable_logs: is_durable_by_default && has_recovered,
    }
}

fn registered(
    config: &BrokerConfig,
    advertised: &AdvertisedListener,
    bound: &[(BoundListener, ListenerRole)],
) -> RegisteredListener {
    let AdvertisedListener { name, host, port } = resolved(advertised, bound);
    let security_protocol = config.protocol(&name).id();
    RegisteredListener { name, host, port, security_protocol }
}

/// Returns this controller's advertised endpoints.
fn controller_endpoints(
    config: &BrokerConfig,
    bound: &[(BoundListener, ListenerRole)],
) -> Vec<AdvertisedListener> {
    config.controller_endpoints.iter().map(|listener| resolved(listener, bound)).collect()
}

fn controller_listener(config: &BrokerConfig, endpoint: &AdvertisedListener) -> ControllerListener {
    ControllerListener {
        name: endpoint.name.clone(),
        host: endpoint.host.clone(),
        port: endpoint.port,
        security_protocol: config.protocol(&endpoint.name).id(),
    }
}

/// Replaces port 0 with the bound port, and an empty host with this machine's name.
fn resolved(
    advertised: &AdvertisedListener,
    bound: &[(BoundListener, ListenerRole)],
) -> AdvertisedListener {
    let port = match advertised.port {
        0 => bound
            .iter()
            .find(|(bound, _)| **bound.name() == *advertised.name)
            .map_or(0, |(bound, _)| bound.address().port()),
        port => port,
    };
    let host = match advertised.host.as_str() {
        "" => host::local_hostname(),
        host => host.to_owned(),
    };
    AdvertisedListener { name: advertised.name.clone(), host, port }
}
