//! What handlers share: the node's identity, its cores and its seams.

mod coordinators;
mod http;
mod tally;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::atomic::AtomicI64;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use arc_swap::ArcSwap;
use barnabas_client::Peers;
use barnabas_coordinators::{
    GroupCoordinator, Persister, ShareCoordinator, SharePartitions, TransactionCoordinator,
};
use barnabas_metadata::image::{Changes, QuotasImage};
use barnabas_metadata::live::key;
use barnabas_metadata::{Image, LiveConfig};
use barnabas_metrics::Metrics;
use barnabas_net::{ConnectionLimits, Connections, Limits};
use barnabas_partitions::follower::{Fetchers, ReplicaSettings, Throttles};
use barnabas_partitions::{CleanerSettings, LogDir, PartitionKey, Partitions};
use barnabas_replication::{Config, NodeId};
use barnabas_runtime::loggers::Loggers;
use barnabas_runtime::network::Dialer;
use barnabas_runtime::{Clock, Unpoisoned, machine};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::create_topics::CreatableTopic;
use tokio::sync::watch;

use self::coordinators::Coordinators;
use crate::access::{
    AllowAll, Authorizer, ClientQuotas, DelegationTokens, Quotas, connection_rates,
};
use crate::audit::Audit;
use crate::config::{RequestBounds, SaslConfig};
use crate::controller_link::ControllerHandle;
use crate::creation::Creations;
use crate::fetch_sessions::FetchSessions;
use crate::http::Health;
use crate::producer_ids::ProducerIds;
use crate::telemetry::ClientTelemetry;
use crate::tls::NodeTls;
use crate::turns::Turns;

/// Who this node is.
#[derive(Clone, Debug)]
pub struct Identity {
    /// `node.id`.
    pub node_id: i32,
    /// Id of the cluster, as in `meta.properties`.
    pub cluster_id: Arc<str>,
}

/// One broker's shared state. There is no other: whatever a handler may look at is a field here.
#[derive(Debug)]
pub struct Node {
    /// Who this node is.
    pub identity: Identity,
    /// The node's source of wall time and monotonic time.
    pub clock: Arc<dyn Clock>,
    /// What its connections share.
    pub connections: Arc<Connections>,
    /// Access control.
    pub authorizer: Arc<dyn Authorizer>,
    /// Logs who was not let in, who was refused what, and who changed what.
    pub audit: Audit,
    /// Quotas.
    pub quotas: Arc<dyn Quotas>,
    /// How clients authenticate.
    pub sasl: Arc<SaslConfig>,
    /// The delegation tokens that they may log in with.
    pub tokens: DelegationTokens,
    /// The metadata of the cluster, as of the last record that this broker has seen committed.
    pub image: Arc<ArcSwap<Image>>,
    /// The properties file and its overrides: what configs are when nothing dynamic is set.
    pub properties: Arc<BTreeMap<String, String>>,
    /// The partitions that this broker holds.
    pub partitions: Arc<Partitions>,
    /// The groups that this broker coordinates.
    pub groups: Arc<GroupCoordinator>,
    /// The transactions that this broker coordinates.
    pub transactions: Arc<TransactionCoordinator>,
    /// Asks the coordinators of share partitions, here and on other brokers.
    pub persister: Arc<Persister>,
    /// The state of share partitions that this broker coordinates.
    pub share_states: Arc<ShareCoordinator>,
    /// The share partitions that this broker leads.
    pub share_partitions: Arc<SharePartitions>,
    /// Batches that wait for a coordinator of transactions.
    pub turns: Turns,
    /// Incremental fetch sessions.
    pub sessions: Mutex<FetchSessions>,
    /// Producer ids to give out.
    pub producer_ids: ProducerIds,
    /// The metrics of clients.
    pub telemetry: ClientTelemetry,
    /// Topics that clients need and that are being made.
    pub creations: Creations,
    /// Where the node is in its life.
    pub health: Arc<Health>,
    /// What is counted.
    pub metrics: Arc<Metrics>,
    /// What this process logs.
    pub loggers: Arc<Loggers>,
    /// Bounds of single requests.
    pub bounds: RequestBounds,
    /// Opens connections to other brokers.
    pub dialer: Arc<dyn Dialer>,
    /// Opens connections to controllers.
    pub controller_dialer: Arc<dyn Dialer>,
    /// What connections are encrypted with.
    pub tls: Arc<NodeTls>,
    /// Who follows whom.
    pub fetchers: Fetchers,
    /// Connections to brokers, for what is asked of them now and then.
    pub peers: Peers,
    /// The limits on replication that catches up.
    pub throttles: Throttles,
    /// How replication behaves.
    pub replication: ReplicaSettings,
    /// The epoch of this process's registration; -1 before that is in the image.
    pub broker_epoch: watch::Sender<i64>,
    /// The same epoch, but set as soon as the controller has responded to the registration.
    pub registered_epoch: Arc<AtomicI64>,
    /// The way to the active controller.
    pub controller: ControllerHandle,
}

/// What a node is made of.
#[derive(Debug)]
pub struct NodeParts {
    /// Who it is.
    pub identity: Identity,
    /// The node's source of wall time and monotonic time.
    pub clock: Arc<dyn Clock>,
    /// Limits of the network layer.
    pub limits: Limits,
    /// The properties file and its overrides.
    pub properties: Arc<BTreeMap<String, String>>,
    /// The log directories, open.
    pub dirs: Vec<Arc<LogDir>>,
    /// Log directories that could not be opened: they count as failed.
    pub absent_dirs: Vec<PathBuf>,
    /// `replica.lag.time.max.ms`.
    pub replica_lag_time_max_ms: i64,
    /// `max.incremental.fetch.session.cache.slots`.
    pub fetch_session_slots: usize,
    /// Opens connections to other brokers.
    pub dialer: Arc<dyn Dialer>,
}

impl Node {
    /// A node with an empty image and without access control.
    #[must_use]
    pub fn new(parts: NodeParts) -> Self {
        let NodeParts { identity, clock, limits, properties, dirs, .. } = parts;
        let metrics = Arc::new(Metrics::new());
        let bounds = RequestBounds::new(&properties);
        let replication = ReplicaSettings::new(&properties);
        let client_id = format!("broker-{}", identity.node_id);
        let throttles = Throttles::new(Arc::clone(&clock));
        let partitions = Partitions::new(
            Config {
                node: NodeId(identity.node_id),
                replica_lag_time_max_ms: parts.replica_lag_time_max_ms,
                replica_silence_max_ms: replication.silence_max_ms(),
            },
            Arc::clone(&clock),
            Arc::clone(&properties),
            dirs,
            parts.absent_dirs,
            Arc::clone(&metrics),
        );
        let partitions = Arc::new(partitions);
        let live = LiveConfig::new(Arc::clone(&properties));
        let quotas = ClientQuotas::new(Arc::clone(&clock), &live);
        let coordinators = Coordinators::new(
            identity.node_id,
            &properties,
            &partitions,
            |purpose| Peers::new(Arc::clone(&parts.dialer), format!("{client_id}-{purpose}")),
            &replication,
        );
        let Coordinators { groups, transactions, persister, share_states, share_partitions } =
            coordinators;
        transactions.set_verifies(live.get(&key::TRANSACTION_PARTITION_VERIFICATION_ENABLE));
        Self {
            identity,
            creations: Creations::new(Arc::clone(&clock)),
            clock,
            connections: Arc::new(connections(limits, &live)),
            authorizer: Arc::new(AllowAll),
            audit: Audit::default(),
            quotas: Arc::new(quotas),
            sasl: Arc::default(),
            tokens: DelegationTokens::new(&properties),
            image: Arc::default(),
            properties,
            partitions,
            groups,
            transactions,
            persister,
            share_states,
            share_partitions,
            turns: Turns::default(),
            sessions: Mutex::new(FetchSessions::new(parts.fetch_session_slots, machine::random())),
            producer_ids: ProducerIds::default(),
            telemetry: telemetry(&bounds, &metrics),
            health: Arc::default(),
            metrics,
            loggers: Arc::default(),
            bounds,
            controller_dialer: Arc::clone(&parts.dialer),
            peers: Peers::new(Arc::clone(&parts.dialer), client_id),
            dialer: parts.dialer,
            tls: Arc::default(),
            fetchers: Fetchers::new(&replication),
            throttles,
            replication,
            broker_epoch: watch::Sender::new(-1),
            registered_epoch: Arc::new(AtomicI64::new(-1)),
            controller: ControllerHandle::default(),
        }
    }

    /// Does what the next image says. To be called with every published image in turn.
    pub async fn apply(&self, image: &Arc<Image>, changes: &Changes) {
        // Rights count before the logs are open, which may take long.
        self.authorizer.apply(&image.acls);
        if changes.acls {
            self.sessions.lock().unpoisoned().rights_changed();
        }
        // Logs are open and roles known before responses name the new leaders.
        self.partitions.apply(image, changes).await;
        self.image.store(Arc::clone(image));
        self.fetchers.apply(&self.partitions, image, changes);
        if !changes.configs.is_empty() {
            self.apply_configs(image);
        }
        if changes.quotas || !changes.configs.is_empty() {
            self.apply_quotas(image);
        }
        self.telemetry.apply(image, changes);
        self.groups.apply(image, changes);
        self.transactions.apply(image);
        self.share_states.apply(image, changes);
        self.share_partitions.apply(image);
    }

    /// Takes over what an image says about this broker's configs, topics' apart.
    fn apply_configs(&self, image: &Image) {
        let live = LiveConfig::new(Arc::clone(&self.properties));
        let live = live.with_image(self.identity.node_id, image);
        let limit = |key| usize::try_from(live.get::<i64>(key)).unwrap_or(usize::MAX);
        self.connections.admission.set_limits(ConnectionLimits {
            total: limit(&key::MAX_CONNECTIONS),
            per_address: limit(&key::MAX_CONNECTIONS_PER_IP),
            by_address: live.get(&key::MAX_CONNECTIONS_PER_IP_OVERRIDES),
            by_listener: live.by_listener("max.connections"),
        });
        let rate = live.get(&key::REPLICA_ALTER_LOG_DIRS_IO_MAX_BYTES_PER_SECOND);
        self.partitions.set_move_rate(rate);
        self.partitions.cleaner.set(CleanerSettings::new(&live), self.clock.monotonic_ms());
        self.throttles.set_rates(
            live.get(&key::LEADER_REPLICATION_THROTTLED_RATE),
            live.get(&key::FOLLOWER_REPLICATION_THROTTLED_RATE),
        );
        let fetchers = usize::try_from(live.get(&key::NUM_REPLICA_FETCHERS)).unwrap_or(1);
        self.fetchers.resize(&self.partitions, fetchers.max(1));
        self.partitions.set_cordoned(&live.get(&key::CORDONED_LOG_DIRS));
        self.tls.configure(&live);
        self.transactions.set_verifies(live.get(&key::TRANSACTION_PARTITION_VERIFICATION_ENABLE));
    }

    /// Takes over what an image says about the use of this broker.
    pub fn apply_quotas(&self, image: &Image) {
        self.quotas.apply(image);
        let live = LiveConfig::new(Arc::clone(&self.properties));
        let live = live.with_image(self.identity.node_id, image);
        self.connections.arrivals.set_rates(connection_rates(&live, &image.quotas));
    }

    /// Whether a reassignment adds a replica of the partition to a broker, and has not ended.
    pub(crate) fn is_being_added(&self, key: &PartitionKey, broker: i32) -> bool {
        let image = self.image.load();
        let topic = image.topics.by_id(key.topic);
        let partition = topic.and_then(|topic| topic.partition(key.partition));
        partition.is_some_and(|partition| partition.adding_replicas.contains(&broker))
    }

    /// Has internal topics made, which count for no quota. See [`Creations::create`].
    pub async fn create_topics(&self, topics: Vec<CreatableTopic>, received_ms: i64) {
        self.creations.create(&self.controller, topics, Duration::ZERO, received_ms, |_| ()).await;
    }

    /// A producer id that nobody had before.
    ///
    /// # Errors
    /// See [`ProducerIds::next`].
    pub async fn next_producer_id(&self) -> Result<i64, ErrorCode> {
        self.producer_ids.next(self.identity.node_id, &self.image, &self.controller).await
    }
}

fn telemetry(bounds: &RequestBounds, metrics: &Metrics) -> ClientTelemetry {
    let max_bytes = usize::try_from(bounds.telemetry_max_bytes).unwrap_or(usize::MAX);
    ClientTelemetry::new(max_bytes, metrics.telemetry.clone())
}

/// No connections yet, with the limits of the properties file.
fn connections(limits: Limits, live: &LiveConfig) -> Connections {
    let admitted = ConnectionLimits {
        total: limits.max_connections,
        per_address: limits.max_connections_per_ip,
        by_address: live.get(&key::MAX_CONNECTIONS_PER_IP_OVERRIDES),
        by_listener: live.by_listener("max.connections"),
    };
    let connections = Connections::new(limits, admitted);
    connections.arrivals.set_rates(connection_rates(live, &QuotasImage::default()));
    connections
}
