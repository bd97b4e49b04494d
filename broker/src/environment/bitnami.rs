//! Supports the environment variables of the `bitnami/kafka` image.
//!
//! The mounted file and the plain `KAFKA_` variables take precedence.

mod sasl;
mod tls;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use barnabas_metadata::record::MetadataRecord;
use barnabas_security::SecurityProtocol;
use barnabas_server::config::{Origin, Settings, SettingsError, UnknownConfigPolicy, read_text};

use super::{DEFAULTS, SINGLE_REPLICA, Variables, config_name, non_empty, set_default};

const PREFIX: &str = "KAFKA_CFG_";
const TLS_PREFIX: &str = "KAFKA_TLS_";
/// Where users mount `server.properties`, `kafka_jaas.conf` and `certs/`.
const CONFIG_DIRS: [&str; 2] = ["bitnami/kafka/config", "opt/bitnami/kafka/config"];
const JAAS_PROPERTY: &str = "java.security.auth.login.config";
const PROTOCOL_MAP: &str = "listener.security.protocol.map";

/// Variables with users and passwords.
const CREDENTIALS: [&str; 7] = [
    "KAFKA_CERTIFICATE_PASSWORD",
    "KAFKA_CLIENT_PASSWORDS",
    "KAFKA_CLIENT_USERS",
    "KAFKA_CONTROLLER_PASSWORD",
    "KAFKA_CONTROLLER_USER",
    "KAFKA_INTER_BROKER_PASSWORD",
    "KAFKA_INTER_BROKER_USER",
];
/// Variables for formatting.
const STORAGE: [&str; 2] = ["KAFKA_INITIAL_CONTROLLERS", "KAFKA_KRAFT_CLUSTER_ID"];
/// Substrings that identify security-related config names.
const SECURITY: [&str; 6] = ["acl", "authorizer", "listener", "sasl", "ssl", "super.users"];
/// Configs that name listeners or their protocols.
const LISTENERS: [&str; 5] = [
    "controller.listener.names",
    "inter.broker.listener.name",
    PROTOCOL_MAP,
    "listeners",
    "security.inter.broker.protocol",
];

/// A container with variables of Bitnami's image.
pub(super) struct Bitnami<'a> {
    variables: Variables,
    root: &'a Path,
    /// Whether the node is configured primarily by Bitnami variables. If not, Bitnami's defaults
    /// are skipped, because they could change the node's log directories or TLS settings.
    is_primary: bool,
}

/// A listener that this node has or connects to.
struct Listener {
    name: String,
    protocol: SecurityProtocol,
}

/// Whether a variable belongs to Bitnami's image, and so is not a plain `KAFKA_` config.
pub(super) fn owns(variable: &str) -> bool {
    let name = variable.strip_suffix("_FILE").unwrap_or(variable);
    variable.starts_with(PREFIX) || is_security_variable(variable) || STORAGE.contains(&name)
}

/// A mounted file in one of the image's config directories.
pub(super) fn mounted(root: &Path, name: &str) -> Option<PathBuf> {
    CONFIG_DIRS.iter().map(|dir| root.join(dir).join(name)).find(|path| path.exists())
}

impl<'a> Bitnami<'a> {
    /// `None` if no variable is specific to the image. `settings` are those from other sources.
    pub(super) fn detect(
        variables: &Variables,
        root: &'a Path,
        settings: &Settings,
    ) -> Result<Option<Self>, SettingsError> {
        if !variables.keys().any(|name| name.starts_with(PREFIX) || is_security_variable(name)) {
            return Ok(None);
        }
        let mut variables = variables.clone();
        let others = ["KAFKA_CFG_SASL_ENABLED_MECHANISMS", "KAFKA_TLS_CLIENT_AUTH"];
        for name in CREDENTIALS.into_iter().chain(STORAGE).chain(others) {
            let file = variables.remove(&format!("{name}_FILE")).filter(|path| !path.is_empty());
            if let Some(path) = file {
                variables.insert(name.to_owned(), read_text(Path::new(&path))?.trim().to_owned());
            }
        }
        let is_primary = !settings.values().contains_key("process.roles");
        Ok(Some(Self { variables, root, is_primary }))
    }

    /// Applies the variables to `settings` and returns the initial SCRAM users.
    pub(super) fn apply(
        &self,
        settings: &mut Settings,
        java_options: &str,
    ) -> Result<Vec<MetadataRecord>, SettingsError> {
        let has_others = !settings.values().is_empty();
        self.apply_configs(settings)?;
        if self.is_primary {
            self.apply_defaults(settings, has_others)?;
        } else if !settings.names_log_dirs() {
            tracing::warn!("data is in the default directory, not in /bitnami: set KAFKA_LOG_DIRS");
        }
        let jaas_file = mounted(self.root, "kafka_jaas.conf");
        let default = jaas_file.map(|path| format!("-D{JAAS_PROPERTY}={}", path.display()));
        settings.apply_java_options(java_options)?;
        if let Some(default) = default.filter(|_| !settings.has_jaas_file()) {
            settings.apply_java_options(&format!("{default} {java_options}"))?;
        }
        let listeners = listeners(settings)?;
        self.apply_tls(settings, &listeners)?;
        self.apply_sasl(settings, &listeners)
    }

    /// The cluster that an empty container joins.
    pub(super) fn cluster_id(&self) -> Option<&str> {
        let id = self.text("KAFKA_CLUSTER_ID").or_else(|| self.text("KAFKA_KRAFT_CLUSTER_ID"));
        id.filter(|_| self.is_primary)
    }

    /// The first voters of a dynamic quorum. Without them, the image joins a running quorum.
    pub(super) fn initial_controllers(&self) -> Option<&str> {
        self.text("KAFKA_INITIAL_CONTROLLERS").or(self.is_primary.then_some(""))
    }

    fn text(&self, name: &str) -> Option<&str> {
        non_empty(&self.variables, name)
    }

    fn apply_configs(&self, settings: &mut Settings) -> Result<(), SettingsError> {
        for (variable, value) in self.variables.iter().filter(|(_, value)| !value.is_empty()) {
            let Some(rest) = variable.strip_prefix(PREFIX) else { continue };
            let name = config_name(rest)
                .replace("name.sasl.ssl.", "name.sasl_ssl.")
                .replace("name.sasl.plaintext.", "name.sasl_plaintext.");
            let Some(other) = settings.values().get(&name) else {
                settings.apply_variable(variable, &name, value)?;
                continue;
            };
            let mut alone = Settings::new(UnknownConfigPolicy::Ignore);
            let is_valid = alone.apply_variable(variable, &name, value).is_ok();
            if is_valid && alone.values().get(&name) == Some(other) {
                continue;
            }
            let conflict = format!("a KAFKA_ variable or the mounted file sets {name} differently");
            if restricts_access(&name, value) {
                let reason = format!("{conflict}: remove that or {variable}");
                return Err(SettingsError::Invalid { name: "KAFKA_CFG_*", reason });
            }
            tracing::warn!("{variable} is ignored: {conflict}");
        }
        Ok(())
    }

    fn apply_defaults(
        &self,
        settings: &mut Settings,
        has_others: bool,
    ) -> Result<(), SettingsError> {
        let volume = self.root.join("bitnami");
        if volume.exists() && !settings.values().contains_key("log.dir") {
            set_default(settings, "log.dirs", &volume.join("kafka/data").display().to_string())?;
        }
        for name in SINGLE_REPLICA {
            set_default(settings, name, "1")?;
        }
        // The default node is unsecured, so never fall back to it if security is configured.
        let has_security = self.variables.keys().any(|name| is_security_variable(name))
            || settings.values().keys().any(|name| is_security_config(name));
        if settings.values().contains_key("process.roles") {
            return Ok(());
        }
        if has_others || has_security {
            let reason = "is not set: set KAFKA_CFG_PROCESS_ROLES, with the node id, listeners and \
                          voters of a KRaft node";
            return Err(SettingsError::Invalid { name: "process.roles", reason: reason.into() });
        }
        DEFAULTS.into_iter().try_for_each(|(name, value)| set_default(settings, name, value))
    }

    /// Sets config `name` from the variable `from`, unless it is already set.
    fn derive(&self, settings: &mut Settings, name: &str, from: &str) -> Result<(), SettingsError> {
        match self.text(from) {
            Some(value) if !settings.values().contains_key(name) => {
                settings.set(name, value, Origin::Variable(from.to_owned()))
            }
            _ => Ok(()),
        }
    }
}

fn is_security_variable(variable: &str) -> bool {
    let name = variable.strip_suffix("_FILE").unwrap_or(variable);
    // Kubernetes sets other variables with this prefix for a Service named kafka-tls.
    let is_tls = name
        .strip_prefix(TLS_PREFIX)
        .is_some_and(|rest| matches!(rest, "TYPE" | "TRUSTSTORE") || rest.ends_with("CLIENT_AUTH"));
    CREDENTIALS.contains(&name) || is_tls
}

/// Whether ignoring the setting could weaken security.
fn restricts_access(name: &str, value: &str) -> bool {
    if LISTENERS.contains(&name) {
        let value = value.to_ascii_uppercase();
        return value.contains("SASL") || value.contains("SSL");
    }
    is_security_config(name)
}

fn is_security_config(name: &str) -> bool {
    name != "advertised.listeners" && SECURITY.iter().any(|part| name.contains(part))
}

/// Parses the listeners. Skips malformed entries, which config validation reports later.
fn listeners(settings: &Settings) -> Result<Vec<Listener>, SettingsError> {
    let mut protocols = BTreeMap::new();
    for pair in settings.list(PROTOCOL_MAP)? {
        let Some((name, protocol)) = pair.split_once(':') else { continue };
        protocols
            .insert(name.trim().to_ascii_lowercase(), SecurityProtocol::parse(protocol.trim()));
    }
    let mut entries = settings.list("listeners")?;
    entries.extend(controller_names(settings));
    let listeners = entries.iter().filter_map(|entry| {
        let name = entry.split(':').next()?.to_ascii_lowercase();
        let protocol = protocols.remove(&name).flatten()?;
        Some(Listener { name, protocol })
    });
    Ok(listeners.collect())
}

/// `controller.listener.names`, in lower case.
fn controller_names(settings: &Settings) -> Vec<String> {
    let names = settings.values().get("controller.listener.names");
    let names = names.into_iter().flat_map(|names| names.split(','));
    names.map(|name| name.trim().to_ascii_lowercase()).collect()
}
