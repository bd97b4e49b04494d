//! Findings about static and dynamic configs. The config definitions decide what is valid.

use barnabas_metadata::config::{
    ConfigError, Scope, Support, canonical, check, check_dynamic, check_group, check_topic, find,
};
use barnabas_metadata::image::{ConfigResource, ConfigResourceType};
use barnabas_metadata::{Image, LiveConfig};
use barnabas_server::config::{BrokerConfig, Settings, SettingsError};
use barnabas_server::lifecycle::unenforced;

use super::report::{Category, Report};

/// Configs that turn on a feature which needs every node to run Barnabas.
const OWN_FEATURES: [&str; 6] = [
    "barnabas.backup.enable",
    "barnabas.bucket.url",
    "barnabas.sasl.oauthbearer.groups.claim.name",
    "console.listener",
    "rest.proxy.listener",
    "schema.registry.listener",
];
const HIDDEN: &str = "[hidden]";
const RESTORE: &str = "barnabas.restore.url";
const TIERING: &str = "remote.log.storage.system.enable";

pub(super) fn uses_zookeeper(settings: &Settings) -> bool {
    settings.list("process.roles").unwrap_or_default().is_empty()
        && settings.inert().any(|(name, _)| name == "zookeeper.connect")
}

/// `run` finds this only when it binds the port. Host names are not resolved.
pub(super) fn check_http_port(report: &mut Report, config: &BrokerConfig) {
    let Some(http) = config.http.filter(|it| it.port() != 0) else { return };
    let (ip, port) = (http.ip(), http.port());
    let overlaps = |host: &str| match host {
        "" | "0.0.0.0" | "::" => true,
        "localhost" => ip.is_loopback(),
        _ => ip.is_unspecified() || host == ip.to_string(),
    };
    if config.listeners.iter().any(|it| it.port == port && overlaps(&it.host)) {
        let message = format!("another listener uses port {port}. Choose a free port");
        report.block(Category::Config, "barnabas.http.listener", &message);
    }
}

pub(super) fn check_static(report: &mut Report, settings: &Settings) {
    for (name, (origin, error)) in settings.rejected() {
        if may_be_secret(name) {
            let message = "no config has this name. Correct it, or if the line continues a value, \
                           end the previous line with a backslash";
            report.block(Category::Config, HIDDEN, message).push(origin.to_string());
            continue;
        }
        let category = category(name);
        let step = match category {
            Category::Plugin if name == "authorizer.class.name" => {
                "Move to StandardAuthorizer on Kafka first: without an authorizer, every client \
                 has full access"
            }
            Category::Plugin => "Replace what the plugin does, then remove the config",
            _ => "Correct or remove the config",
        };
        let cause = error.to_string();
        let end = if cause.ends_with(['.', '?']) { "" } else { "." };
        report.block(category, name, &format!("{cause}{end} {step}")).push(origin.to_string());
    }
    for (name, reason) in settings.inert() {
        let name = if may_be_secret(name) { HIDDEN } else { name };
        report.warn(Category::Config, name, &no_effect(reason));
    }
    for name in settings.read_differently_by_java() {
        let message = "Barnabas reads this value as UTF-8, and Kafka as ISO 8859-1. Write its \
                       non-ASCII characters as \\u escapes";
        report.warn(Category::Config, name, message);
    }
    for (name, value) in settings.values() {
        check_variables(report, name, value);
        check_client_auth(report, name, value);
        let Ok(definition) = find(Scope::Broker, name) else { continue };
        if definition.is_default(value) {
            continue;
        }
        if name == RESTORE {
            report.block(Category::Feature, name, "a restore needs a new cluster. Remove it");
        } else if OWN_FEATURES.contains(&definition.name) {
            let message = "this feature needs every node to run Barnabas. Set it after the last \
                           replacement";
            report.warn(Category::Feature, name, message);
        }
    }
    if settings.has_jaas_file() {
        let message = "the JAAS file comes from KAFKA_OPTS or JAVA_TOOL_OPTIONS. Start Barnabas \
                       with the same variable";
        report.warn(Category::Config, "java.security.auth.login.config", message);
    }
}

/// Reports an error of configs that are valid individually.
pub(super) fn report_conflict(report: &mut Report, error: &SettingsError) {
    match error {
        SettingsError::Invalid { name, reason } if reason.starts_with("GSSAPI") => {
            let message = format!("{reason}. Move Kerberos users to one of these first");
            report.block(Category::Plugin, name, &message)
        }
        SettingsError::Invalid { name: TIERING, .. } => {
            let message = "Barnabas cannot use Kafka's remote storage. Remove the config";
            report.block(Category::TieredData, TIERING, message)
        }
        SettingsError::Invalid { name, reason } => report.block(category(name), name, reason),
        other => report.block(Category::Config, "properties", &other.to_string()),
    };
}

/// Checks the dynamic configs, quotas and ACLs that apply to this node.
pub(super) fn check_stored(report: &mut Report, image: &Image, node_id: i32, live: &LiveConfig) {
    let own = [ConfigResource::broker(node_id), ConfigResource::default_broker()];
    for (resource, configs) in image.configs.iter() {
        let (scope, together) = match resource.resource_type {
            ConfigResourceType::Topic => (Scope::Topic, check_topic(configs, live.layers())),
            ConfigResourceType::Group => (Scope::Group, check_group(configs, live.layers())),
            ConfigResourceType::ClientMetrics => (Scope::ClientMetrics, Ok(())),
            ConfigResourceType::Broker if own.contains(resource) => (Scope::Broker, Ok(())),
            ConfigResourceType::Broker => continue,
        };
        let entity = if resource.name.is_empty() { "default" } else { resource.name.as_str() };
        let entity = format!("{} {entity}", scope.name());
        for (name, value) in configs.iter() {
            check_client_auth(report, name, value);
            if let Some(affected) = check_override(report, scope, name, value, live) {
                affected.push(entity.clone());
            }
        }
        if let Err(error) = together {
            let message = format!("{error}. Correct it with kafka-configs.sh");
            report.warn(Category::Config, "dynamic configs", &message).push(entity);
        }
    }
    if let Some(message) = unenforced::host_names(image) {
        report.warn(Category::Config, "quotas", &message);
    }
    if live.text("authorizer.class.name").is_empty()
        && let Some(message) = unenforced::acls(image)
    {
        report.warn(Category::Config, "ACLs", &message);
    }
}

/// Returns the affected resources of the finding, if the override causes one.
fn check_override<'a>(
    report: &'a mut Report,
    scope: Scope,
    name: &str,
    value: &str,
    live: &LiveConfig,
) -> Option<&'a mut Vec<String>> {
    let checked = find(scope, name).and_then(|definition| {
        let value = canonical(definition, value);
        check(definition, name, &value)?;
        Ok((definition, value))
    });
    let (definition, value) = match checked {
        Ok(checked) => checked,
        Err(ConfigError::Unknown { .. }) => {
            return Some(report.warn(category(name), name, &no_effect("no config has this name")));
        }
        Err(error) => {
            let message = format!("{error}. Change or delete it with kafka-configs.sh");
            return Some(report.block(category(name), name, &message));
        }
    };
    if matches!(definition.support, Support::Inert(_)) {
        let reason = definition.inert_reason(&value)?;
        return Some(report.warn(Category::Config, name, &no_effect(reason)));
    }
    let is_default = definition.is_default(&value);
    let matches_file = live.file().get(name).map_or(is_default, |file| *file == value);
    if scope == Scope::Broker && !matches_file && check_dynamic(name, false).is_err() {
        let message = "Barnabas reads this config only from the properties file. Copy its dynamic \
                       value there";
        return Some(report.block(Category::Config, name, message));
    }
    check_variables(report, name, &value)
}

/// Only a handshake shows a client's certificate.
fn check_client_auth(report: &mut Report, name: &str, value: &str) {
    if name.ends_with("ssl.client.auth") && !value.trim().eq_ignore_ascii_case("none") {
        let message = "client certificates were not checked. Barnabas rejects some that Java \
                       accepts, such as X.509 version 1. Compare yours with the certificate table \
                       in docs/standalone/differences.md, and reissue them first";
        report.warn(Category::Config, name, message);
    }
}

/// Finds `${provider:key}`, which Barnabas would use literally, for example as a password.
fn check_variables<'a>(
    report: &'a mut Report,
    name: &str,
    value: &str,
) -> Option<&'a mut Vec<String>> {
    let mut variables = value.split("${").skip(1).filter_map(|rest| rest.split_once('}'));
    variables.find(|(variable, _)| variable.contains(':'))?;
    let message =
        "Barnabas does not resolve the variables of config providers. Set the value itself";
    Some(report.block(Category::Plugin, name, message))
}

/// The lines of a PEM key that was pasted without backslashes are parsed as config names.
fn may_be_secret(name: &str) -> bool {
    !name.contains('.') && !name.bytes().all(|byte| byte.is_ascii_lowercase())
}

fn no_effect(reason: &str) -> String {
    format!("has no effect in Barnabas: {reason}. Check that you do not rely on it")
}

fn category(name: &str) -> Category {
    let is_plugin =
        |word: &str| matches!(word, "assignors" | "class" | "provider" | "providers" | "reporters");
    if name.split('.').any(is_plugin) {
        Category::Plugin
    } else if ["remote.log.", "rlmm.", "rsm."].into_iter().any(|it| name.starts_with(it)) {
        Category::TieredData
    } else {
        Category::Config
    }
}
