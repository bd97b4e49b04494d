//! `schema.registry.listener`, `rest.proxy.listener`, `console.listener` and `http.api.*`.

use std::net::IpAddr;
use std::time::Duration;

use barnabas_http_api::{ApiKind, HttpLimits};
use barnabas_net::ListenerRole;

use super::error::SettingsError;
use super::listener::{Listener, endpoint};
use super::roles::Roles;
use super::settings::Settings;

/// The configuration of one enabled HTTP API.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HttpApiConfig {
    /// The API.
    pub kind: ApiKind,
    /// The config that enables the API.
    pub setting: &'static str,
    /// The Kafka listener whose TLS and authentication apply.
    pub security: Listener,
    /// Host; empty for all interfaces.
    pub host: String,
    /// Port; 0 for an ephemeral port.
    pub port: u16,
    /// `http.api.allowed.hosts` and `host`, in lowercase.
    pub allowed_hosts: Vec<String>,
    /// The limits.
    pub limits: HttpLimits,
}

/// A dedicated controller ignores these configs, so it can share them with brokers.
pub(super) fn http_apis(
    settings: &Settings,
    listeners: &[Listener],
    roles: Roles,
) -> Result<Vec<HttpApiConfig>, SettingsError> {
    let mut apis: Vec<HttpApiConfig> = Vec::new();
    for (kind, setting) in [
        (ApiKind::SchemaRegistry, "schema.registry.listener"),
        (ApiKind::RestProxy, "rest.proxy.listener"),
        (ApiKind::Console, "console.listener"),
    ] {
        let Some(text) = settings.text(setting)?.filter(|_| roles.broker) else { continue };
        let invalid = |reason| SettingsError::invalid(setting, reason);
        let (name, host, port) = endpoint(text.trim()).map_err(invalid)?;
        let clients = || listeners.iter().filter(|it| it.role == ListenerRole::Broker);
        let Some(security) = clients().find(|it| it.name == name).cloned() else {
            let names: Vec<&str> = clients().map(|it| it.name.as_str()).collect();
            return Err(invalid(format!(
                "{name} is not a broker listener: name the one whose TLS and authentication \
                 should apply ({})",
                names.join(", ")
            )));
        };
        let kafka = listeners.iter().map(|it| (&it.host, it.port));
        let mut taken = kafka.chain(apis.iter().map(|it| (&it.host, it.port)));
        if port != 0 && taken.any(|address| address == (&host, port)) {
            return Err(invalid(format!("another listener uses port {port}: choose a free port")));
        }
        let (allowed_hosts, limits) = (allowed_hosts(settings, &host)?, limits(settings)?);
        apis.push(HttpApiConfig { kind, setting, security, host, port, allowed_hosts, limits });
    }
    Ok(apis)
}

fn allowed_hosts(settings: &Settings, bound: &str) -> Result<Vec<String>, SettingsError> {
    let name = "http.api.allowed.hosts";
    let mut hosts = settings.list(name)?;
    for host in &mut hosts {
        host.make_ascii_lowercase();
        let domain = host.strip_prefix("*.").unwrap_or(host);
        let is_name = domain.bytes().all(|it| it.is_ascii_alphanumeric() || b"-_.".contains(&it));
        if !is_name && host != "*" {
            let reason = format!("{host}: expected a host name without a port, *.DOMAIN or *");
            return Err(SettingsError::invalid(name, reason));
        }
    }
    hosts.extend(host_name(bound));
    Ok(hosts)
}

/// `host` in lowercase, unless it is empty or an IP address such as `0.0.0.0`.
fn host_name(host: &str) -> Option<String> {
    (!host.is_empty() && host.parse::<IpAddr>().is_err()).then(|| host.to_ascii_lowercase())
}

fn limits(settings: &Settings) -> Result<HttpLimits, SettingsError> {
    let ms = |name| settings.number(name).map(Duration::from_millis);
    Ok(HttpLimits {
        max_connections: settings.number("http.api.max.connections")?,
        max_request_bytes: settings.number("http.api.max.request.bytes")?,
        max_buffered_bytes: settings.number("http.api.max.buffered.bytes")?,
        idle_timeout: ms("http.api.idle.timeout.ms")?,
        transfer_timeout: ms("http.api.transfer.timeout.ms")?,
    })
}
