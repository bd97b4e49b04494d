//! `listeners`, `advertised.listeners` and `listener.security.protocol.map`.

mod prefixes;

use std::collections::{BTreeMap, BTreeSet};

use barnabas_net::ListenerRole;
use barnabas_security::SecurityProtocol;

use self::prefixes::check_prefixes;
use super::error::SettingsError;
use super::roles::Roles;
use super::settings::Settings;

/// An address to listen on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listener {
    /// Name, upper case.
    pub name: String,
    /// Host; empty for all interfaces.
    pub host: String,
    /// Port; 0 for an ephemeral port.
    pub port: u16,
    /// Whether this is a broker or controller listener.
    pub role: ListenerRole,
    /// The security protocol.
    pub protocol: SecurityProtocol,
    /// A second protocol that is accepted during a migration.
    pub migration_protocol: Option<SecurityProtocol>,
    /// Whether only nodes use the listener: true for controller listeners, and for the inter-broker
    /// listener unless it is the only broker listener.
    pub is_internal: bool,
}

/// An address that is advertised to clients.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AdvertisedListener {
    /// Listener name.
    pub name: String,
    /// Host; empty for the machine's name.
    pub host: String,
    /// Port; 0 for the listener's bound port.
    pub port: u16,
}

/// The listeners of a node.
pub(super) struct Listeners {
    pub(super) listeners: Vec<Listener>,
    pub(super) advertised: Vec<AdvertisedListener>,
    pub(super) controllers: Vec<AdvertisedListener>,
    pub(super) controller_names: Vec<String>,
    pub(super) inter_broker: String,
    /// Security protocols by listener name, including listeners of other nodes.
    pub(super) protocols: BTreeMap<String, SecurityProtocol>,
}

impl Listener {
    /// The accepted security protocols.
    pub fn protocols(&self) -> impl Iterator<Item = SecurityProtocol> {
        [Some(self.protocol), self.migration_protocol].into_iter().flatten()
    }
}

impl Listeners {
    pub(super) fn new(settings: &Settings, roles: Roles) -> Result<Self, SettingsError> {
        let controller_names = controller_names(settings)?;
        let mut listeners = listeners(settings, &controller_names)?;
        check_roles(&listeners, &controller_names, roles)?;
        let protocols = set_protocols(settings, &mut listeners, &controller_names)?;
        set_migration_protocols(settings, &mut listeners)?;
        check_prefixes(settings, &listeners, &controller_names)?;
        let (advertised, controllers) = advertised(settings, &listeners)?;
        let inter_broker = inter_broker(settings, &advertised, roles)?;
        let is_shared = listeners.iter().filter(|it| it.role == ListenerRole::Broker).count() == 1;
        for listener in &mut listeners {
            let is_inter_broker = listener.name == inter_broker && !is_shared;
            listener.is_internal = listener.role == ListenerRole::Controller || is_inter_broker;
        }
        Ok(Self { listeners, advertised, controllers, controller_names, inter_broker, protocols })
    }
}

/// Resolves the inter-broker listener's name, for settings that still lack its credentials.
///
/// # Errors
///
/// Fails if the roles or listeners are invalid.
pub fn inter_broker_listener(settings: &Settings) -> Result<String, SettingsError> {
    let listeners = listeners(settings, &controller_names(settings)?)?;
    inter_broker(settings, &advertised(settings, &listeners)?.0, Roles::new(settings)?)
}

fn controller_names(settings: &Settings) -> Result<Vec<String>, SettingsError> {
    let names = settings.list("controller.listener.names")?;
    Ok(names.iter().map(|name| name.to_ascii_uppercase()).collect())
}

fn listeners(
    settings: &Settings,
    controller_names: &[String],
) -> Result<Vec<Listener>, SettingsError> {
    let name = "listeners";
    let invalid = |reason| SettingsError::invalid(name, reason);
    let mut listeners = Vec::new();
    let mut seen = (BTreeSet::new(), BTreeSet::new());
    for text in settings.list(name)? {
        let (listener, host, port) = endpoint(&text).map_err(invalid)?;
        if !seen.0.insert(listener.clone()) {
            return Err(invalid(format!(
                "{listener} is given twice: listener names must be unique"
            )));
        }
        if port != 0 && !seen.1.insert((host.clone(), port)) {
            return Err(invalid(format!("{host}:{port} is given twice")));
        }
        let role = if controller_names.contains(&listener) {
            ListenerRole::Controller
        } else {
            ListenerRole::Broker
        };
        let protocol = SecurityProtocol::default();
        let (secondary, is_internal) = (None, false);
        listeners.push(Listener {
            name: listener,
            host,
            port,
            role,
            protocol,
            migration_protocol: secondary,
            is_internal,
        });
    }
    Ok(listeners)
}

/// Checks that the node has listeners for each of its roles and for no other.
fn check_roles(
    listeners: &[Listener],
    controller_names: &[String],
    roles: Roles,
) -> Result<(), SettingsError> {
    let names = "controller.listener.names";
    let Some(first) = controller_names.first() else {
        let reason = "must name the listener used to reach controllers, such as CONTROLLER";
        return Err(SettingsError::invalid(names, reason));
    };
    for controller in controller_names {
        let is_bound = listeners.iter().any(|listener| listener.name == *controller);
        if roles.controller && !is_bound {
            let reason =
                format!("{controller} is not among the listeners: add {controller}://:9093");
            return Err(SettingsError::invalid(names, reason));
        }
        if !roles.controller && is_bound {
            let reason = format!(
                "{first} is a controller listener, but this node is not a controller: remove it"
            );
            return Err(SettingsError::invalid("listeners", reason));
        }
    }
    let for_clients = listeners.iter().any(|listener| listener.role == ListenerRole::Broker);
    if roles.broker && !for_clients {
        let reason = "a broker needs a client listener: add PLAINTEXT://:9092".to_owned();
        return Err(SettingsError::invalid("listeners", reason));
    }
    if !roles.broker && for_clients {
        let reason = "a controller serves no clients: keep only controller.listener.names";
        return Err(SettingsError::invalid("listeners", reason.to_owned()));
    }
    Ok(())
}

/// Resolves the security protocol of each local listener and controller listener.
fn set_protocols(
    settings: &Settings,
    listeners: &mut [Listener],
    controller_names: &[String],
) -> Result<BTreeMap<String, SecurityProtocol>, SettingsError> {
    let name = "listener.security.protocol.map";
    let mut protocols = protocols(settings, name)?;
    let is_explicit = settings.values().contains_key(name);
    for listener in &mut *listeners {
        // KIP-901: the default map serves controller listeners of any name.
        let is_assumed = !is_explicit && controller_names.contains(&listener.name);
        listener.protocol = match protocols.get(&listener.name) {
            Some(protocol) => *protocol,
            None if is_assumed => SecurityProtocol::Plaintext,
            None => {
                let reason = format!("has no protocol for {0}: add {0}:PLAINTEXT", listener.name);
                return Err(SettingsError::invalid(name, reason));
            }
        };
    }
    let has_tls = listeners.iter().any(|listener| listener.protocol.has_tls());
    for controller in controller_names {
        let protocol = match protocols.get(controller) {
            Some(protocol) => *protocol,
            // If any listener uses TLS, do not silently default to plaintext.
            None if has_tls => {
                let reason = format!(
                    "has no protocol for {controller}, which is used to reach controllers: add \
                     {controller}:SSL, or {controller}:PLAINTEXT if that is intended"
                );
                return Err(SettingsError::invalid(name, reason));
            }
            None => SecurityProtocol::Plaintext,
        };
        protocols.insert(controller.clone(), protocol);
    }
    Ok(protocols)
}

/// Resolves the additional protocols that listeners accept during a migration.
fn set_migration_protocols(
    settings: &Settings,
    listeners: &mut [Listener],
) -> Result<(), SettingsError> {
    let name = "barnabas.migration.protocol.map";
    for (listener, secondary) in protocols(settings, name)? {
        let invalid = |reason: String| SettingsError::invalid(name, reason);
        let Some(entry) = listeners.iter_mut().find(|entry| entry.name == listener) else {
            return Err(invalid(format!("{listener} is not among the listeners")));
        };
        let protocol = entry.protocol;
        if protocol.has_tls() == secondary.has_tls() {
            return Err(invalid(format!(
                "{listener}:{secondary}: exactly one of {secondary} and {protocol} must use \
                 TLS, so that connections can be distinguished"
            )));
        }
        entry.migration_protocol = Some(secondary);
    }
    Ok(())
}

fn protocols(
    settings: &Settings,
    name: &'static str,
) -> Result<BTreeMap<String, SecurityProtocol>, SettingsError> {
    let mut protocols = BTreeMap::new();
    for pair in settings.list(name)? {
        let (listener, protocol) = pair.split_once(':').ok_or_else(|| {
            SettingsError::invalid(name, format!("{pair}: expected NAME:PROTOCOL"))
        })?;
        let Some(parsed) = SecurityProtocol::parse(protocol.trim()) else {
            let reason = format!(
                "{} is not a security protocol: \
                 expected PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL",
                protocol.trim().to_ascii_uppercase()
            );
            return Err(SettingsError::invalid(name, reason));
        };
        protocols.insert(listener.trim().to_ascii_uppercase(), parsed);
    }
    Ok(protocols)
}

/// Returns the advertised broker listeners and controller listeners.
fn advertised(
    settings: &Settings,
    listeners: &[Listener],
) -> Result<(Vec<AdvertisedListener>, Vec<AdvertisedListener>), SettingsError> {
    let name = "advertised.listeners";
    let invalid = |reason| SettingsError::invalid(name, reason);
    let mut given: Vec<AdvertisedListener> = Vec::new();
    for text in settings.list(name)? {
        let (listener, host, port) = endpoint(&text).map_err(invalid)?;
        if !listeners.iter().any(|entry| entry.name == listener) {
            return Err(invalid(format!("{listener} is not among the listeners")));
        }
        if host == "0.0.0.0" || host == "::" {
            let reason = format!("{host} is not routable: use an address that clients can reach");
            return Err(invalid(reason));
        }
        if given.iter().any(|entry| entry.name == listener) {
            return Err(invalid(format!("{listener} is given twice")));
        }
        given.push(AdvertisedListener { name: listener, host, port });
    }
    let with_role = |role| listeners.iter().filter(move |listener| listener.role == role);
    let is_client = |entry: &AdvertisedListener| {
        with_role(ListenerRole::Broker).any(|listener| listener.name == entry.name)
    };
    let (clients, controllers): (Vec<_>, Vec<_>) = given.into_iter().partition(is_client);
    let controller_endpoints = with_role(ListenerRole::Controller).map(|listener| {
        let entry = controllers.iter().find(|entry| entry.name == listener.name);
        entry.cloned().unwrap_or_else(|| listener.advertised())
    });
    let bind_addresses = || with_role(ListenerRole::Broker).map(Listener::advertised).collect();
    let clients = if clients.is_empty() { bind_addresses() } else { clients };
    Ok((clients, controller_endpoints.collect()))
}

fn inter_broker(
    settings: &Settings,
    advertised: &[AdvertisedListener],
    roles: Roles,
) -> Result<String, SettingsError> {
    let name = "inter.broker.listener.name";
    let is_advertised =
        |requested: &str| advertised.iter().any(|listener| listener.name == requested);
    match settings.text(name)? {
        Some(requested) => {
            let requested = requested.to_ascii_uppercase();
            // A controller has no such listener: the setting names a listener of the brokers.
            if is_advertised(&requested) || !roles.broker {
                return Ok(requested);
            }
            let reason = format!("{requested} is not among the advertised listeners");
            Err(SettingsError::invalid(name, reason))
        }
        None => {
            let name = "security.inter.broker.protocol";
            let protocol = settings.text(name)?.unwrap_or_default();
            if is_advertised(protocol) {
                return Ok(protocol.to_owned());
            }
            if roles.broker && settings.values().contains_key(name) {
                let reason = format!(
                    "no advertised listener is named {protocol}: set inter.broker.listener.name \
                     to the one that brokers use"
                );
                return Err(SettingsError::invalid(name, reason));
            }
            Ok(advertised.first().map_or_default(|listener| listener.name.clone()))
        }
    }
}

impl Listener {
    fn advertised(&self) -> AdvertisedListener {
        let wildcard = self.host == "0.0.0.0" || self.host == "::";
        let host = if wildcard { String::new() } else { self.host.clone() };
        AdvertisedListener { name: self.name.clone(), host, port: self.port }
    }
}

/// `NAME://host:port`, the host in brackets when it is an IPv6 address.
pub(super) fn endpoint(text: &str) -> Result<(String, String, u16), String> {
    let malformed = || format!("{text}: expected NAME://host:port");
    let (name, address) = text.split_once("://").ok_or_else(malformed)?;
    let (host, port) = address.rsplit_once(':').ok_or_else(malformed)?;
    let name_ok = |byte: u8| byte.is_ascii_alphanumeric() || b"_-.".contains(&byte);
    if name.is_empty() || !name.bytes().all(name_ok) {
        return Err(malformed());
    }
    let port = port.parse().map_err(|_| format!("{text}: {port} is not a port"))?;
    let host = host.strip_prefix('[').and_then(|h| h.strip_suffix(']')).unwrap_or(host);
    Ok((name.to_ascii_uppercase(), host.to_owned(), port))
}
