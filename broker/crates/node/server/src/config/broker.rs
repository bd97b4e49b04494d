//! The node's typed configuration.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use barnabas_net::Limits;
use barnabas_quotas::Window;
use barnabas_runtime::network::SocketBuffers;
use barnabas_security::SecurityProtocol;
use barnabas_security::acl::AccessRules;

use super::access::access;
use super::bucket::BucketConfig;
use super::console::ConsoleConfig;
use super::error::SettingsError;
use super::groups::check_groups;
use super::http_api::{HttpApiConfig, http_apis};
use super::listener::{AdvertisedListener, Listener, Listeners};
use super::rest_proxy::RestProxyConfig;
use super::roles::Roles;
use super::sasl::{SaslConfig, SaslRequirements};
use super::settings::Settings;
use super::telemetry::collector;
use super::voter::{Voter, parse_servers, parse_voters, routable_voter};
use crate::telemetry::CollectorSettings;

/// An effectively infinite timeout that does not overflow a clock: a century.
const NEVER: Duration = Duration::from_secs(100 * 365 * 24 * 3600);

/// The validated startup configuration of a node.
#[derive(Clone, Debug)]
pub struct BrokerConfig {
    /// `node.id`.
    pub node_id: i32,
    /// `process.roles`.
    pub roles: Roles,
    /// `broker.rack`.
    pub rack: Option<String>,
    /// `log.dirs`.
    pub log_dirs: Vec<PathBuf>,
    /// `metadata.log.dir`, or the first of `log.dirs`.
    pub metadata_log_dir: PathBuf,
    /// `listeners`.
    pub listeners: Vec<Listener>,
    /// `advertised.listeners`, without controller listeners.
    pub advertised: Vec<AdvertisedListener>,
    /// Controller listener endpoints: the advertised address, or else the bind address. The node's
    /// entry in `controller.quorum.voters` replaces a wildcard.
    pub controller_endpoints: Vec<AdvertisedListener>,
    /// `controller.listener.names`.
    pub controller_listener_names: Vec<String>,
    /// `inter.broker.listener.name`, or the listener that `security.inter.broker.protocol` selects.
    pub inter_broker_listener_name: String,
    /// `controller.quorum.*`.
    pub quorum: Quorum,
    /// `sasl.*`.
    pub sasl: Arc<SaslConfig>,
    /// Limits of the network layer.
    pub limits: Limits,
    /// `socket.send.buffer.bytes` and `socket.receive.buffer.bytes`.
    pub buffers: SocketBuffers,
    /// `barnabas.http.listener`.
    pub http: Option<SocketAddr>,
    /// Applies if the REST proxy is enabled.
    pub rest_proxy: RestProxyConfig,
    /// `console.*`, if the console is enabled.
    pub console: Option<ConsoleConfig>,
    /// The enabled HTTP APIs.
    pub http_apis: Vec<HttpApiConfig>,
    /// `schema.registry.*`, except the listener.
    pub schema_registry: barnabas_registry_api::Settings,
    /// `barnabas.telemetry.otlp.*`: the collector for client metrics.
    pub collector: Option<CollectorSettings>,
    /// The bucket for tiered storage and backups, if one is set.
    pub bucket: Option<BucketConfig>,
    /// Access rules, if an authorizer is configured.
    pub access: Option<AccessRules>,
    /// Whether unauthenticated clients are kept from tenants and administration. Not a setting,
    /// because the operator passes it to releases that would reject one.
    pub limits_anonymous: bool,
    protocols: BTreeMap<String, SecurityProtocol>,
    settings: Arc<Settings>,
}

/// Metadata quorum configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Quorum {
    /// `controller.quorum.voters`; empty for a dynamic quorum.
    pub voters: Vec<Voter>,
    /// `controller.quorum.bootstrap.servers`, host and port.
    pub bootstrap_servers: Vec<(String, u16)>,
    /// `controller.quorum.auto.join.enable`: this controller makes itself a voter.
    pub auto_join: bool,
}

impl BrokerConfig {
    /// Builds the configuration from individually validated settings.
    ///
    /// # Errors
    ///
    /// Fails if a required setting is missing or settings conflict.
    pub fn new(settings: Settings) -> Result<Self, SettingsError> {
        let roles = Roles::new(&settings)?;
        let (node_id, metadata_log_dir) = Self::locate(&settings)?;
        let Listeners {
            listeners,
            advertised,
            controllers,
            controller_names,
            inter_broker,
            protocols,
        } = Listeners::new(&settings, roles)?;
        let sasl = sasl(&settings, &listeners, &inter_broker, &protocols, &controller_names)?;
        check_groups(&settings)?;
        let log_dirs = log_dirs(&settings)?;
        let http_apis = http_apis(&settings, &listeners, roles)?;
        let mut config = Self {
            node_id,
            roles,
            rack: settings.text("broker.rack")?.map(str::to_owned),
            log_dirs,
            metadata_log_dir,
            rest_proxy: RestProxyConfig::read(&settings)?,
            console: ConsoleConfig::read(&settings, &http_apis, &sasl)?,
            http_apis,
            schema_registry: barnabas_registry_api::Settings {
                takeover: settings.boolean("schema.registry.takeover")?,
                max_bytes: settings.number("schema.registry.max.bytes")?,
            },
            listeners,
            advertised,
            controller_endpoints: controllers,
            controller_listener_names: controller_names,
            inter_broker_listener_name: inter_broker,
            protocols,
            quorum: quorum(&settings, node_id, roles)?,
            sasl: Arc::new(sasl),
            limits: limits(&settings)?,
            buffers: buffers(&settings)?,
            http: http(&settings)?,
            collector: collector(&settings)?,
            bucket: BucketConfig::read(&settings)?,
            access: access(&settings)?,
            limits_anonymous: false,
            settings: Arc::new(settings),
        };
        config.check_hold()?;
        config.advertise_voter_address();
        Ok(config)
    }

    /// The node's id and metadata log directory, whether or not other settings conflict.
    ///
    /// # Errors
    ///
    /// Fails if either is missing or invalid.
    pub fn locate(settings: &Settings) -> Result<(i32, PathBuf), SettingsError> {
        let id = node_id(settings)?;
        Ok(match settings.text("metadata.log.dir")? {
            Some(dir) => (id, PathBuf::from(dir)),
            None => (id, log_dirs(settings)?.first().cloned().unwrap_or_default()),
        })
    }

    /// The errors in sections that do not depend on the listeners. [`BrokerConfig::new`] reports
    /// only its first error.
    #[must_use]
    pub fn section_errors(settings: &Settings) -> Vec<SettingsError> {
        let errors = [
            Roles::new(settings).and_then(|it| quorum(settings, node_id(settings)?, it)).err(),
            log_dirs(settings).err(),
            check_groups(settings).err(),
            limits(settings).err(),
            http(settings).err(),
            collector(settings).err(),
            BucketConfig::read(settings).err(),
            access(settings).err(),
        ];
        errors.into_iter().flatten().collect()
    }

    /// Other nodes may be unable to resolve the machine's name, so a static voter that listens on a
    /// wildcard advertises its configured address (`effectiveAdvertisedControllerListeners`).
    fn advertise_voter_address(&mut self) {
        let Some(voter) = routable_voter(&self.quorum.voters, self.node_id) else { return };
        let listener = self.controller_listener_names.first();
        for endpoint in &mut self.controller_endpoints {
            if endpoint.host.is_empty() && Some(&endpoint.name) == listener {
                (endpoint.host, endpoint.port) = (voter.host.clone(), voter.port);
            }
        }
    }

    /// On the inter-broker listener, only an authorizer can tell clients from brokers.
    fn check_hold(&self) -> Result<(), SettingsError> {
        let restore = self.bucket.as_ref().and_then(|bucket| bucket.restore.as_ref());
        let is_held = restore.is_some_and(|restore| restore.hold_listeners);
        if is_held && self.access.is_none() && self.advertised.len() == 1 {
            let reason = "cannot reject clients on the inter-broker listener: set \
                          authorizer.class.name, or add a listener for clients";
            return Err(SettingsError::invalid("barnabas.restore.hold.listeners", reason));
        }
        Ok(())
    }

    /// The security protocol of a listener on this or another node.
    #[must_use]
    pub fn protocol(&self, listener: &str) -> SecurityProtocol {
        self.protocols.get(listener).copied().unwrap_or_default()
    }

    /// All settings by name, including those without a field here.
    #[must_use]
    pub fn settings(&self) -> &Settings {
        &self.settings
    }

    /// The static settings as text. As in Kafka, includes both `node.id` and `broker.id`.
    #[must_use]
    pub fn file(&self) -> Arc<BTreeMap<String, String>> {
        let mut values = self.settings.values().clone();
        let id = |name: &str| (name.to_owned(), self.node_id.to_string());
        values.extend([id("node.id"), id("broker.id")]);
        Arc::new(values)
    }
}

fn sasl(
    settings: &Settings,
    listeners: &[Listener],
    inter_broker: &str,
    protocols: &BTreeMap<String, SecurityProtocol>,
    controller_names: &[String],
) -> Result<SaslConfig, SettingsError> {
    let has_sasl = |name: &&str| protocols.get(*name).is_some_and(|it| it.has_sasl());
    let local_names = listeners.iter().map(|listener| listener.name.as_str());
    SaslConfig::new(
        settings,
        SaslRequirements {
            listeners,
            // A controller without this listener only probes brokers for liveness.
            brokers: local_names.filter(|name| *name == inter_broker).find(has_sasl),
            controllers: controller_names.first().map(String::as_str).filter(has_sasl),
        },
    )
}

fn node_id(settings: &Settings) -> Result<i32, SettingsError> {
    let old: i32 = settings.number("broker.id")?;
    if !settings.values().contains_key("node.id") && old >= 0 {
        return Ok(old);
    }
    let id = settings.number("node.id")?;
    if old >= 0 && old != id {
        let reason = format!("{id} differs from broker.id {old}: remove broker.id");
        return Err(SettingsError::invalid("node.id", reason));
    }
    Ok(id)
}

fn log_dirs(settings: &Settings) -> Result<Vec<PathBuf>, SettingsError> {
    // A controller stores only metadata.
    if !settings.names_log_dirs()
        && settings.list("process.roles")? == ["controller"]
        && let Some(dir) = settings.text("metadata.log.dir")?
    {
        return Ok(vec![dir.into()]);
    }
    let mut dirs = settings.list("log.dirs")?;
    if dirs.is_empty() {
        dirs = settings.list("log.dir")?;
    }
    let dirs: Vec<PathBuf> =
        dirs.into_iter().filter(|dir| !dir.is_empty()).map(Into::into).collect();
    for (index, dir) in dirs.iter().enumerate() {
        if dirs[..index].contains(dir) {
            let reason = format!("{} is given twice", dir.display());
            return Err(SettingsError::invalid("log.dirs", reason));
        }
    }
    if dirs.is_empty() {
        return Err(SettingsError::invalid("log.dirs", "must name at least one directory"));
    }
    Ok(dirs)
}

fn quorum(settings: &Settings, node_id: i32, roles: Roles) -> Result<Quorum, SettingsError> {
    let voters = parse_voters(settings)?;
    let bootstrap_servers = parse_servers(settings)?;
    let name = "controller.quorum.voters";
    if voters.is_empty() && bootstrap_servers.is_empty() {
        let reason = format!(
            "neither it nor controller.quorum.bootstrap.servers is set: \
             set it to {node_id}@localhost:9093"
        );
        return Err(SettingsError::invalid(name, reason));
    }
    let is_voter = voters.iter().any(|voter| voter.id == node_id);
    if !voters.is_empty() && is_voter != roles.controller {
        let reason = if is_voter {
            format!("includes node {node_id}, but process.roles does not include controller")
        } else {
            format!("must include node {node_id}, because process.roles includes controller")
        };
        return Err(SettingsError::invalid(name, reason));
    }
    let auto_join = settings.boolean("controller.quorum.auto.join.enable")? && roles.controller;
    if auto_join && !voters.is_empty() {
        let reason = "static voters cannot change: remove controller.quorum.voters";
        return Err(SettingsError::invalid("controller.quorum.auto.join.enable", reason));
    }
    Ok(Quorum { voters, bootstrap_servers, auto_join })
}

fn limits(settings: &Settings) -> Result<Limits, SettingsError> {
    let idle = u64::try_from(settings.integer("connections.max.idle.ms")?);
    let max_frame_bytes = settings.number("socket.request.max.bytes")?;
    Ok(Limits {
        max_frame_bytes,
        max_queued_bytes: max_queued_bytes(settings, max_frame_bytes)?,
        scales_queued_bytes: !settings.values().contains_key("queued.max.request.bytes"),
        max_connections: settings.number("max.connections")?,
        max_connections_per_ip: settings.number("max.connections.per.ip")?,
        rate_window: Window {
            samples: settings.number("quota.window.num")?,
            sample: Duration::from_secs(settings.number("quota.window.size.seconds")?),
        },
        max_idle: idle.map_or(NEVER, Duration::from_millis).min(NEVER),
        ..Limits::default()
    })
}

/// As in Kafka, 0 or less means unlimited. The limit is raised to fit the largest request.
fn max_queued_bytes(settings: &Settings, max_frame: usize) -> Result<Option<usize>, SettingsError> {
    let bytes = settings.integer("queued.max.request.bytes")?;
    let bytes = usize::try_from(bytes).ok().filter(|bytes| *bytes > 0);
    Ok(bytes.map(|bytes| bytes.max(max_frame)))
}

fn buffers(settings: &Settings) -> Result<SocketBuffers, SettingsError> {
    let bytes = |name| {
        let value: i32 = settings.number(name)?;
        Ok::<_, SettingsError>(usize::try_from(value).ok())
    };
    Ok(SocketBuffers {
        send: bytes("socket.send.buffer.bytes")?,
        receive: bytes("socket.receive.buffer.bytes")?,
    })
}

fn http(settings: &Settings) -> Result<Option<SocketAddr>, SettingsError> {
    let name = "barnabas.http.listener";
    match settings.text(name)? {
        None | Some("") => Ok(None),
        Some(text) => text.parse().map(Some).map_err(|_| {
            let reason = format!("{text}: expected an IP address and a port, such as 0.0.0.0:8080");
            SettingsError::invalid(name, reason)
        }),
    }
}
