//! Derives component options from the broker configuration.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use barnabas_controller::{ControllerConfig, TokenConfig};
use barnabas_metadata_log::{MetadataOptions, read_bootstrap};
use barnabas_partitions::Intervals;
use barnabas_quorum::{
    Config as QuorumConfig, Endpoint, Limits, NodeId, ReplicaKey, Timeouts, Voter, VoterSet,
};
use barnabas_runtime::network::PeerTimeouts;
use barnabas_runtime::{Machine, machine};
use barnabas_security::sasl::DelegationKey;
use barnabas_server::config::{AdvertisedListener, BrokerConfig, Settings, SettingsError};
use barnabas_server::http::Health;
use barnabas_server::lifecycle::{LifecycleOptions, Registration};
use barnabas_storage::{Disk, ReserveDisk};
use barnabas_wire::Uuid;
use barnabas_wire::api::controller_registration::Listener as ControllerListener;

use crate::error::StartError;
use crate::format::FormattedDir;

/// How long a resigning quorum leader waits for a new leader at shutdown.
const QUORUM_SHUTDOWN_MS: u64 = 5_000;

/// Builds the options of the metadata thread.
pub(crate) fn metadata(
    config: &BrokerConfig,
    dirs: &[FormattedDir],
    machine: &Machine,
    endpoints: &[AdvertisedListener],
) -> Result<MetadataOptions, StartError> {
    let settings = config.settings();
    let disk = ReserveDisk::new(Arc::clone(&machine.disk), &config.metadata_log_dir);
    let disk: Arc<dyn Disk> = Arc::new(disk);
    let dir = &config.metadata_log_dir;
    let formatted = dirs.iter().find(|formatted| formatted.path == *dir);
    let directory = formatted.map_or(Uuid::ZERO, |formatted| formatted.meta.directory_id);
    let cluster_id = formatted.map(|formatted| formatted.meta.cluster_id.clone());
    let cluster_id = cluster_id.unwrap_or_default();
    let quorum = quorum(config, directory, &cluster_id, endpoints)?;
    let static_voters = static_voters(config, &quorum.listener);
    let controller = controller(config, cluster_id, disk.as_ref(), dir)?;
    let bytes: i64 = settings.number("metadata.log.segment.bytes")?;
    let options =
        MetadataOptions::new(disk, Arc::clone(&machine.clock), dir.clone(), quorum, controller);
    Ok(MetadataOptions {
        static_voters,
        dialer: Some(Arc::clone(&machine.dialer)),
        local_broker: config.roles.broker.then_some(config.node_id),
        segment_bytes: bytes.unsigned_abs(),
        segment_ms: settings.number("metadata.log.segment.ms")?,
        snapshot_bytes: settings.number("metadata.log.max.record.bytes.between.snapshots")?,
        snapshot_interval_ms: settings.number("metadata.log.max.snapshot.interval.ms")?,
        retention_bytes: settings.number("metadata.max.retention.bytes")?,
        retention_ms: settings.number("metadata.max.retention.ms")?,
        ..options
    })
}

/// Builds the registration, heartbeat and shutdown options.
pub(crate) fn lifecycle(
    config: &BrokerConfig,
    registration: Option<Registration>,
    controller_listeners: Vec<ControllerListener>,
    health: Arc<Health>,
) -> Result<LifecycleOptions, SettingsError> {
    let settings = config.settings();
    let ms = |name| settings.number(name).map(Duration::from_millis);
    Ok(LifecycleOptions {
        registration,
        controller_listeners,
        inter_broker_listener: config.inter_broker_listener_name.clone(),
        silence_timeout: ms("barnabas.broker.silence.timeout.ms")?,
        heartbeat_interval: ms("broker.heartbeat.interval.ms")?,
        registration_timeout: ms("initial.broker.registration.timeout.ms")?,
        controlled_shutdown: settings.boolean("controlled.shutdown.enable")?,
        health,
    })
}

/// The timeout for reporting a failed log directory to the controller.
pub(crate) fn dir_failure_timeout(config: &BrokerConfig) -> Result<Duration, SettingsError> {
    config.settings().number("log.dir.failure.timeout.ms").map(Duration::from_millis)
}

/// The intervals of log directory maintenance.
pub(crate) fn intervals(config: &BrokerConfig) -> Result<Intervals, SettingsError> {
    let ms = |name| config.settings().number(name).map(Duration::from_millis);
    Ok(Intervals {
        retention: ms("log.retention.check.interval.ms")?,
        high_watermark: ms("replica.high.watermark.checkpoint.interval.ms")?,
        recovery_point: ms("log.flush.offset.checkpoint.interval.ms")?,
        log_start: ms("log.flush.start.offset.checkpoint.interval.ms")?,
        scrub: ms("barnabas.log.scrub.interval.ms")?,
    })
}

/// The timeouts between nodes that are set explicitly and positive.
pub(crate) fn peer_timeouts(settings: &Settings) -> PeerTimeouts {
    let timeout = |name: &'static str| {
        let is_set = settings.values().contains_key(name);
        let ms = settings.number::<u64>(name).ok().filter(|ms| is_set && *ms > 0)?;
        // Capped so that computing a deadline cannot overflow.
        Some(Duration::from_millis(ms.min(u32::MAX.into())))
    };
    PeerTimeouts {
        setup: timeout("socket.connection.setup.timeout.ms"),
        setup_max: timeout("socket.connection.setup.timeout.max.ms"),
        request: timeout("request.timeout.ms"),
    }
}

fn quorum(
    config: &BrokerConfig,
    directory: Uuid,
    cluster_id: &str,
    endpoints: &[AdvertisedListener],
) -> Result<QuorumConfig, SettingsError> {
    let settings = config.settings();
    let listener = config.controller_listener_names.first().cloned().unwrap_or_default();
    let endpoints = endpoints.iter().map(|endpoint| Endpoint {
        listener: endpoint.name.clone(),
        host: endpoint.host.clone(),
        port: endpoint.port,
    });
    let bootstrap = config.quorum.bootstrap_servers.iter().map(|(host, port)| Endpoint {
        listener: listener.clone(),
        host: host.clone(),
        port: *port,
    });
    let fetch_ms: u64 = settings.number("controller.quorum.fetch.timeout.ms")?;
    let request_ms: u64 = settings.number("controller.quorum.request.timeout.ms")?;
    // The leader must respond to an idle Fetch before either timeout.
    let fetch_max_wait_ms = Timeouts::default().fetch_max_wait_ms.min(fetch_ms.min(request_ms) / 2);
    Ok(QuorumConfig {
        node: NodeId(config.node_id),
        directory,
        cluster_id: cluster_id.to_owned(),
        endpoints: endpoints.collect(),
        bootstrap: bootstrap.collect(),
        listener,
        is_controller: config.roles.controller,
        auto_join: config.quorum.auto_join,
        timeouts: Timeouts {
            election_ms: settings.number("controller.quorum.election.timeout.ms")?,
            fetch_ms,
            election_backoff_max_ms: settings
                .number("controller.quorum.election.backoff.max.ms")?,
            request_ms,
            fetch_max_wait_ms,
            retry_backoff_ms: settings.number("controller.quorum.retry.backoff.ms")?,
            shutdown_ms: QUORUM_SHUTDOWN_MS,
            ..Timeouts::default()
        },
        limits: Limits {
            fetch_max_bytes: settings.number("controller.quorum.fetch.max.bytes")?,
            snapshot_chunk_max_bytes: settings
                .number("controller.quorum.fetch.snapshot.max.bytes")?,
            ..Limits::default()
        },
        seed: machine::random(),
    })
}

fn static_voters(config: &BrokerConfig, listener: &str) -> VoterSet {
    VoterSet::new(config.quorum.voters.iter().map(|voter| Voter {
        key: ReplicaKey { id: NodeId(voter.id), directory: None },
        endpoints: vec![Endpoint {
            listener: listener.to_owned(),
            host: voter.host.clone(),
            port: voter.port,
        }],
        ..Voter::default()
    }))
}

fn controller(
    config: &BrokerConfig,
    cluster_id: String,
    disk: &dyn Disk,
    dir: &Path,
) -> Result<ControllerConfig, StartError> {
    let settings = config.settings();
    let rebalance = settings.boolean("auto.leader.rebalance.enable")?;
    let imbalance_s: u64 = settings.number("leader.imbalance.check.interval.seconds")?;
    // Clamp the interval so that deadlines cannot overflow.
    let imbalance_ms = imbalance_s.min(u32::MAX.into()) * 1000;
    Ok(ControllerConfig {
        cluster_id,
        num_partitions: settings.number("num.partitions")?,
        default_replication_factor: settings.number("default.replication.factor")?,
        min_insync_replicas: settings.number("min.insync.replicas")?,
        unclean_leader_election: settings.boolean("unclean.leader.election.enable")?,
        delete_topic: settings.boolean("delete.topic.enable")?,
        session_timeout_ms: settings.number("broker.session.timeout.ms")?,
        max_idle_interval_ms: settings.number("metadata.max.idle.interval.ms")?,
        leader_imbalance_check_ms: if rebalance { imbalance_ms } else { 0 },
        unclean_election_interval_ms: settings.number("unclean.leader.election.interval.ms")?,
        tokens: tokens(settings)?,
        file: settings.values().clone(),
        bootstrap: read_bootstrap(disk, dir)?,
        ..ControllerConfig::default()
    })
}

fn tokens(settings: &Settings) -> Result<TokenConfig, SettingsError> {
    let secret = settings.text("delegation.token.secret.key")?;
    Ok(TokenConfig {
        key: secret.and_then(DelegationKey::new),
        max_lifetime_ms: settings.number("delegation.token.max.lifetime.ms")?,
        expiry_time_ms: settings.number("delegation.token.expiry.time.ms")?,
        check_interval_ms: settings.number("delegation.token.expiry.check.interval.ms")?,
    })
}

#[cfg(test)]
mod tests {
    use barnabas_metadata::config::{ConfigType, Scope, check, definitions};
    use barnabas_server::config::Origin;

    use super::*;

    const MINIMAL: &str = "process.roles=broker,controller\nnode.id=1\n\
        listeners=PLAINTEXT://:9092,CONTROLLER://localhost:9093\n\
        controller.listener.names=CONTROLLER\ncontroller.quorum.voters=1@localhost:9093\n\
        log.dirs=/nonexistent/barnabas\n";

    fn start_with(name: &str, value: &str) -> Result<(), StartError> {
        let mut settings = Settings::parse(MINIMAL, Path::new("server.properties"))?;
        settings.set(name, value, Origin::Override)?;
        let config = BrokerConfig::new(settings)?;
        metadata(&config, &[], &Machine::real(), &[])?;
        lifecycle(&config, None, Vec::new(), Arc::new(Health::default()))?;
        dir_failure_timeout(&config)?;
        intervals(&config)?;
        Ok(())
    }

    #[test]
    fn ignores_unset_and_negative_peer_timeouts() {
        let text = "request.timeout.ms=90000\nsocket.connection.setup.timeout.ms=-1";
        let settings = Settings::parse(text, Path::new("server.properties")).unwrap();
        let request = Some(Duration::from_secs(90));
        assert_eq!(peer_timeouts(&settings), PeerTimeouts { request, ..PeerTimeouts::default() });
    }

    #[test]
    fn accepts_boundary_values_of_all_numeric_configs() {
        let ids = ["broker.id", "node.id"];
        // Group protocol configs also constrain each other.
        let group_prefixes = ["group.consumer.", "group.share.", "group.streams."];
        let is_independent = |name: &str| {
            !ids.contains(&name) && !group_prefixes.iter().any(|prefix| name.starts_with(prefix))
        };
        for definition in definitions(Scope::Broker).filter(|d| is_independent(d.name)) {
            let edges = match definition.config_type {
                ConfigType::Short | ConfigType::Int => [i32::MIN.into(), i32::MAX.into()],
                ConfigType::Long => [i64::MIN, i64::MAX],
                _ => continue,
            };
            for value in edges.into_iter().chain([-2, -1, 0, 1, 32_768]) {
                let text = value.to_string();
                if check(definition, definition.name, &text).is_ok() {
                    let started = start_with(definition.name, &text);
                    assert!(started.is_ok(), "{}={text}: {started:?}", definition.name);
                }
            }
        }
    }
}
