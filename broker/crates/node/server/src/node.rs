//! The shared state of a node, grouped into the components that request handlers receive.

mod bucket_services;
mod cluster;
mod coordinator_metrics;
mod coordinators;
mod http;
mod http_apis;
mod link_status;
mod log_in;
pub(crate) mod log_sizes;
mod monitoring;
mod replicas;
mod schema_registry;
mod security;
mod tenant_usage;

use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use barnabas_client::Peers;
use barnabas_links::Links;
use barnabas_metadata::image::{ConfigResourceType, ImageChanges, QuotasImage};
use barnabas_metadata::live::key;
use barnabas_metadata::{Image, LiveConfig};
use barnabas_metrics::Metrics;
use barnabas_net::{ConnectionLimits, Connections, Limits};
use barnabas_partitions::follower::ReplicaSettings;
use barnabas_partitions::{CleanerSettings, LogDir, Partitions};
use barnabas_registry_api::SchemaRegistry;
use barnabas_replication::{Config, NodeId};
use barnabas_runtime::cpu::CpuPool;
use barnabas_runtime::network::Dialer;
use barnabas_runtime::{Clock, Unpoisoned};
use barnabas_tiered_storage::ClusterBucket;
use tokio::sync::Semaphore;

use self::bucket_services::BucketServices;
pub use self::cluster::{ClusterState, Identity};
pub use self::coordinators::Coordinators;
pub use self::http_apis::HttpApis;
pub use self::monitoring::Monitoring;
pub use self::replicas::ReplicaManager;
pub use self::security::Security;
use crate::access::{ClientQuotas, connection_rates};
use crate::recalls::Recalls;

const SCHEMA_RECHECK_BYTES_MAX: usize = 32 << 20;

/// All shared state of one broker or controller.
#[derive(Debug)]
pub struct Node {
    /// The node's source of wall time and monotonic time.
    pub clock: Arc<dyn Clock>,
    /// State shared by all connections.
    pub connections: Arc<Connections>,
    /// This node's identity and configuration, the cluster metadata, and links to other nodes.
    pub cluster: ClusterState,
    /// Local partition replicas and their replication state.
    pub replicas: ReplicaManager,
    /// The group, transaction and share coordinators, and the share partitions led here.
    pub coordinators: Coordinators,
    /// Authentication, authorization, quotas and the audit log.
    pub security: Security,
    /// Health, metrics, log levels and client telemetry.
    pub monitoring: Monitoring,
    /// The enabled HTTP APIs.
    pub http_apis: HttpApis,
    /// Runs expensive work of clients.
    pub cpu: CpuPool,
    /// Speeds up the failover of librdkafka clients.
    pub(crate) recalls: Arc<Recalls>,
    /// Tiered storage, backups and restores.
    pub(crate) bucket_services: BucketServices,
    /// Memory for appended batches that schema validation in report mode checks again.
    pub(crate) schema_recheck_bytes: Arc<Semaphore>,
    /// Cluster links. Set when a broker starts serving.
    pub(crate) links: OnceLock<Arc<Links>>,
    schema_registry: OnceLock<SchemaRegistry>,
}

/// The inputs to [`Node::new`].
#[derive(Debug)]
pub struct NodeParts {
    /// The node id and cluster id.
    pub identity: Identity,
    /// The node's source of wall time and monotonic time.
    pub clock: Arc<dyn Clock>,
    /// Limits of the network layer.
    pub limits: Limits,
    /// The properties file and its overrides.
    pub config: LiveConfig,
    /// The open log directories.
    pub dirs: Vec<Arc<LogDir>>,
    /// Log directories that could not be opened and are treated as offline.
    pub absent_dirs: Vec<PathBuf>,
    /// `replica.lag.time.max.ms`.
    pub replica_lag_time_max_ms: i64,
    /// `max.incremental.fetch.session.cache.slots`.
    pub fetch_session_slots: usize,
    /// The listener of other brokers that `dialer` is configured for.
    pub inter_broker_listener: String,
    /// Opens connections to other brokers.
    pub dialer: Arc<dyn Dialer>,
}

impl Node {
    /// A node with an empty image and without access control.
    #[must_use]
    pub fn new(parts: NodeParts) -> Self {
        let NodeParts { identity, clock, limits, config, dirs, .. } = parts;
        let metrics = Arc::new(Metrics::new());
        let replication = ReplicaSettings::new(&config, parts.inter_broker_listener);
        let client_id = format!("broker-{}", identity.node_id);
        let partitions = Partitions::new(
            Config {
                node: NodeId(identity.node_id),
                replica_lag_time_max_ms: parts.replica_lag_time_max_ms,
                replica_silence_max_ms: replication.silence_max_ms(),
            },
            Arc::clone(&clock),
            Arc::new(config.clone()),
            dirs,
            parts.absent_dirs,
            Arc::clone(&metrics),
        );
        let partitions = Arc::new(partitions);
        let quotas = ClientQuotas::new(Arc::clone(&clock), &config);
        let coordinators = Coordinators::new(
            identity.node_id,
            &config,
            &partitions,
            |purpose| Peers::new(Arc::clone(&parts.dialer), format!("{client_id}-{purpose}")),
            &replication,
        );
        let verifies = config.get(&key::TRANSACTION_PARTITION_VERIFICATION_ENABLE);
        coordinators.transactions.set_verification_enabled(verifies);
        let cluster = ClusterState::new(identity, config.clone(), parts.dialer, Arc::clone(&clock));
        let slots = parts.fetch_session_slots;
        Self {
            connections: Arc::new(connections(limits, &config)),
            security: Security::new(&config, quotas),
            replicas: ReplicaManager::new(partitions, replication, slots, Arc::clone(&clock)),
            monitoring: Monitoring::new(metrics, &cluster.bounds),
            http_apis: HttpApis::default(),
            cpu: CpuPool::default(),
            recalls: Recalls::new(
                cluster.identity.node_id,
                config.get(&key::CLIENT_FAILOVER_ENABLE),
                Arc::clone(&clock),
                Arc::clone(&cluster.image),
            ),
            bucket_services: BucketServices::new(&config),
            schema_recheck_bytes: Arc::new(Semaphore::new(SCHEMA_RECHECK_BYTES_MAX)),
            links: OnceLock::new(),
            schema_registry: OnceLock::new(),
            clock,
            cluster,
            coordinators,
        }
    }

    /// The cluster's bucket, if one is configured.
    #[must_use]
    pub fn bucket(&self) -> Option<&Arc<ClusterBucket>> {
        self.bucket_services.bucket.as_ref()
    }

    /// Applies a metadata image. Must be called with every published image, in order.
    pub async fn apply(&self, image: &Arc<Image>, changes: &ImageChanges) {
        if changes.tenants {
            self.security.tenants.apply(&image.tenants, &self.monitoring.metrics.tenants);
        }
        // Apply ACLs early, because opening logs may be slow.
        self.security.authorizer.apply_tenants(image);
        self.security.authorizer.apply(&image.acls);
        for (user, connections) in self.security.logins.apply(&image.revocations) {
            crate::audit::revoked(&user, connections);
        }
        if changes.acls || changes.tenants {
            self.replicas.sessions.lock().unpoisoned().acls_changed();
        }
        self.replicas.observe_restarts(image, self.clock.monotonic_ms());
        // Logs are open and roles known before responses name the new leaders.
        self.replicas.partitions.apply(image, changes).await;
        self.recalls.before_image(image, changes);
        self.cluster.image.store(Arc::clone(image));
        self.recalls.after_image(changes);
        self.replicas.fetchers.apply(&self.replicas.partitions, image, changes);
        if !changes.configs.is_empty() {
            self.apply_configs(image);
        }
        let mut configured = changes.configs.iter().map(|it| it.resource_type);
        if changes.quotas || configured.any(|it| it == ConfigResourceType::Broker) {
            self.apply_quotas(image);
        }
        self.bucket_services.listener_gate.apply(image, &self.cluster.static_config);
        self.monitoring.telemetry.apply(image, changes);
        self.coordinators.groups.apply(image, changes);
        self.coordinators.transactions.apply(image);
        self.coordinators.share_states.apply(image, changes);
        self.coordinators.share_partitions.apply(image);
        self.bucket_services.metadata_changed(changes);
        if let Some(links) = self.links.get() {
            links.metadata_changed();
        }
        if let Some(registry) = self.schema_registry() {
            registry.metadata_changed();
        }
    }

    /// Applies the dynamic broker configs of an image, but not topic configs.
    fn apply_configs(&self, image: &Image) {
        let live = self.cluster.config(image);
        let limit = |key| usize::try_from(live.get::<i64>(key)).unwrap_or(usize::MAX);
        self.connections.gate.set_limits(ConnectionLimits {
            total: limit(&key::MAX_CONNECTIONS),
            per_address: limit(&key::MAX_CONNECTIONS_PER_IP),
            by_address: live.get(&key::MAX_CONNECTIONS_PER_IP_OVERRIDES),
            by_listener: live.by_listener("max.connections"),
        });
        let rate = live.get(&key::REPLICA_ALTER_LOG_DIRS_IO_MAX_BYTES_PER_SECOND);
        self.replicas.partitions.set_move_rate(rate);
        self.replicas
            .partitions
            .cleaner
            .set(CleanerSettings::new(&live), self.clock.monotonic_ms());
        self.replicas.throttles.set_rates(
            live.get(&key::LEADER_REPLICATION_THROTTLED_RATE),
            live.get(&key::FOLLOWER_REPLICATION_THROTTLED_RATE),
        );
        let fetchers = ReplicaSettings::fetcher_count(&live);
        self.replicas.fetchers.resize(&self.replicas.partitions, fetchers);
        self.replicas.fetchers.set_skips_uploaded(live.get(&key::FOLLOWER_SKIPS_UPLOADED));
        self.replicas.partitions.set_cordoned(&live.get(&key::CORDONED_LOG_DIRS));
        if let Some(remote) = self.replicas.partitions.remote_log() {
            remote.configure(&live);
        }
        self.security.tls.configure(&live);
        self.coordinators
            .transactions
            .set_verification_enabled(live.get(&key::TRANSACTION_PARTITION_VERIFICATION_ENABLE));
    }

    /// Applies the client quotas and connection rate limits of an image.
    pub fn apply_quotas(&self, image: &Image) {
        self.security.quotas.apply(image);
        let live = self.cluster.config(image);
        self.connections.rate_limiter.set_rates(connection_rates(&live, &image.quotas));
    }
}

/// Creates the connection state with the static limits.
fn connections(limits: Limits, live: &LiveConfig) -> Connections {
    let admitted = ConnectionLimits {
        total: limits.max_connections,
        per_address: limits.max_connections_per_ip,
        by_address: live.get(&key::MAX_CONNECTIONS_PER_IP_OVERRIDES),
        by_listener: live.by_listener("max.connections"),
    };
    let connections = Connections::new(limits, admitted);
    connections.rate_limiter.set_rates(connection_rates(live, &QuotasImage::default()));
    connections
}
