//! Configures a container from environment variables, following the `apache/kafka` image. Compose
//! files for that image or for `bitnami/kafka` also work with this broker.

mod bitnami;
mod existing_data;
mod format_arguments;
pub(crate) mod links;
pub(crate) mod volume;
mod zookeeper;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use barnabas_server::config::{
    BrokerConfig, Origin, Settings, SettingsError, UnknownConfigPolicy, read_text,
};

use crate::bootstrap::Bootstrap;
use crate::cli::VoterArguments;
use crate::error::StartError;
use crate::voters::InitialVoters;

use bitnami::Bitnami;
use format_arguments::FormatOptions;

/// An optional mounted properties file. Variables take precedence.
const MOUNTED: &str = "mnt/shared/config/server.properties";
/// The directory of the files that [`FILES`] refers to.
const SECRETS: &str = "etc/kafka/secrets";
const PREFIX: &str = "KAFKA_";
/// The default cluster ID. Fixed, so that multiple containers can form a cluster.
const CLUSTER_ID: &str = "5L6g3nShT-eMCtK--X86sw";

/// Variables that are for the JVM, its logs or the image.
const NON_CONFIG_VARIABLES: [&str; 11] = [
    "KAFKA_GC_LOG_OPTS",
    "KAFKA_HEAP_OPTS",
    "KAFKA_JMX_HOSTNAME",
    "KAFKA_JMX_OPTS",
    "KAFKA_JVM_PERFORMANCE_OPTS",
    "KAFKA_LOG4J_LOGGERS",
    "KAFKA_LOG4J_OPTS",
    "KAFKA_LOG4J_ROOT_LOGLEVEL",
    "KAFKA_OPTS",
    "KAFKA_TOOLS_LOG4J_LOGLEVEL",
    "KAFKA_VERSION",
];

/// Converts a file path to a config value.
type ToValue = fn(PathBuf) -> Value;

/// Variables that name a file in [`SECRETS`], and the configs that they set.
const FILES: [(&str, &str, ToValue); 5] = [
    ("KAFKA_SSL_KEYSTORE_CREDENTIALS", "ssl.keystore.password", Value::ContentOf),
    ("KAFKA_SSL_KEYSTORE_FILENAME", "ssl.keystore.location", Value::Path),
    ("KAFKA_SSL_KEY_CREDENTIALS", "ssl.key.password", Value::ContentOf),
    ("KAFKA_SSL_TRUSTSTORE_CREDENTIALS", "ssl.truststore.password", Value::ContentOf),
    ("KAFKA_SSL_TRUSTSTORE_FILENAME", "ssl.truststore.location", Value::Path),
];

/// Defaults for an unconfigured container: a single node for clients on the same host.
const DEFAULTS: [(&str, &str); 6] = [
    ("process.roles", "broker,controller"),
    ("node.id", "1"),
    ("controller.quorum.voters", "1@localhost:9093"),
    ("listeners", "PLAINTEXT://:9092,CONTROLLER://:9093"),
    ("advertised.listeners", "PLAINTEXT://127.0.0.1:9092"),
    ("controller.listener.names", "CONTROLLER"),
];

/// Internal topic configs that default to 1 in an unconfigured container.
const SINGLE_REPLICA: [&str; 5] = [
    "offsets.topic.replication.factor",
    "transaction.state.log.replication.factor",
    "transaction.state.log.min.isr",
    "share.coordinator.state.topic.replication.factor",
    "share.coordinator.state.topic.min.isr",
];

/// The environment variables of a process, by name.
pub(crate) type Variables = BTreeMap<String, String>;

/// A container's startup settings. All fields except `config` apply only to formatting.
#[derive(Debug)]
pub(crate) struct Container {
    pub(crate) config: BrokerConfig,
    pub(crate) cluster_id: String,
    pub(crate) voters: InitialVoters,
    pub(crate) bootstrap: Bootstrap,
}

/// A config that a variable sets.
#[derive(Debug, PartialEq, Eq)]
struct Setting {
    variable: String,
    name: String,
    value: Value,
}

#[derive(Debug, PartialEq, Eq)]
enum Value {
    Text(String),
    Path(PathBuf),
    /// The contents of a password file, without trailing newlines.
    ContentOf(PathBuf),
}

impl Value {
    fn read(self) -> Result<String, SettingsError> {
        match self {
            Self::Text(text) => Ok(text),
            Self::Path(path) => Ok(path.display().to_string()),
            Self::ContentOf(path) => Ok(read_text(&path)?.trim_end_matches('\n').to_owned()),
        }
    }
}

impl Container {
    /// Reads the variables, and the files that are mounted below `root`. Voters on the command
    /// line take precedence over those in variables.
    pub(crate) fn new(
        variables: &Variables,
        command_line: &VoterArguments,
        root: &Path,
    ) -> Result<Self, StartError> {
        let container = Self::read(variables, command_line, root);
        let advice = zookeeper::advice(variables).filter(|_| {
            let mounted = settings(&Variables::new(), root);
            mounted.is_ok_and(|it| !it.values().contains_key("process.roles"))
        });
        match (container, advice) {
            (Err(_), Some(advice)) => Err(StartError::ZooKeeperMode(advice)),
            // Without any effective config, the default node starts, as in earlier releases.
            (Ok(container), Some(advice)) => {
                tracing::warn!("starting the default node: {advice}");
                Ok(container)
            }
            (container, None) => container,
        }
    }

    fn read(
        variables: &Variables,
        command_line: &VoterArguments,
        root: &Path,
    ) -> Result<Self, StartError> {
        let mut settings = settings(variables, root)?;
        let bitnami = Bitnami::detect(variables, root, &settings)?;
        if bitnami.is_none() && settings.values().is_empty() {
            for (name, value) in DEFAULTS.into_iter().chain(SINGLE_REPLICA.map(|it| (it, "1"))) {
                set_default(&mut settings, name, value)?;
            }
        }
        let java_options = java_options(variables);
        let users = match &bitnami {
            Some(bitnami) => bitnami.apply(&mut settings, &java_options)?,
            None => settings.apply_java_options(&java_options).map(|()| Vec::new())?,
        };
        let apache = settings_with(&[root.join(MOUNTED)], variables, root)?;
        volume::apply(&mut settings, !apache.values().is_empty(), root)?;
        existing_data::keep_formatted_dirs(&mut settings, &apache, root)?;
        let config = BrokerConfig::new(settings)?;
        let is_dynamic = config.quorum.voters.is_empty();
        let is_new = !volume::is_formatted(root, &config.metadata_log_dir);
        let options = non_empty(variables, "STORAGE_FORMAT_ARGS").filter(|_| is_new);
        let options = FormatOptions::from_variable(options.unwrap_or_default())?;
        let mut voters =
            if command_line.is_empty() { options.voters } else { command_line.clone() };
        let initial = bitnami.as_ref().and_then(Bitnami::initial_controllers);
        if let Some(initial) = initial.filter(|_| is_dynamic && voters.is_empty()) {
            voters.initial_controllers = initial.split(',').map(str::to_owned).collect();
        }
        let voters = InitialVoters::new(&voters, &config)?;
        let mut bootstrap = Bootstrap::new(&options.bootstrap, is_dynamic)?;
        users.into_iter().try_for_each(|user| bootstrap.add_user(user))?;
        let bitnami_id = bitnami.as_ref().and_then(Bitnami::cluster_id);
        let cluster_id = non_empty(variables, "CLUSTER_ID").or(bitnami_id).unwrap_or(CLUSTER_ID);
        Ok(Self { config, cluster_id: cluster_id.to_owned(), voters, bootstrap })
    }
}

/// Returns this process's environment, skipping variables that are not UTF-8.
pub(crate) fn variables() -> Variables {
    let text = |(name, value): (std::ffi::OsString, std::ffi::OsString)| {
        Some((name.into_string().ok()?, value.into_string().ok()?))
    };
    std::env::vars_os().filter_map(text).collect()
}

/// Returns the JVM options that Apache Kafka would use. Later options take precedence.
pub(crate) fn java_options(variables: &Variables) -> String {
    let options = ["JAVA_TOOL_OPTIONS", "KAFKA_OPTS"].map(|name| non_empty(variables, name));
    options.into_iter().flatten().collect::<Vec<_>>().join(" ")
}

/// Formats settings as a properties file.
pub(crate) fn properties(settings: &Settings) -> String {
    let line = |(name, value): (&String, &String)| {
        let value = value.replace('\\', r"\\").replace('\n', r"\n").replace('\r', r"\r");
        format!("{name}={value}\n")
    };
    settings.values().iter().map(line).collect()
}

/// The settings of the mounted file and of the plain `KAFKA_` variables.
fn settings(variables: &Variables, root: &Path) -> Result<Settings, SettingsError> {
    let mut files = vec![root.join(MOUNTED)];
    files.extend(bitnami::mounted(root, "server.properties"));
    settings_with(&files, variables, root)
}

/// Loads the first existing file in `files`, then applies the plain `KAFKA_` variables.
fn settings_with(
    files: &[PathBuf],
    variables: &Variables,
    root: &Path,
) -> Result<Settings, SettingsError> {
    // Apache Kafka ignores unknown configs, and Kubernetes injects variables such as KAFKA_PORT for
    // a Service named kafka.
    let mut settings = match files.iter().find(|path| path.exists()) {
        Some(path) => Settings::read(path, UnknownConfigPolicy::Ignore)?,
        None => Settings::new(UnknownConfigPolicy::Ignore),
    };
    for Setting { variable, name, value } in variable_settings(variables) {
        settings.apply_variable(&variable, &name, &value.read()?)?;
    }
    // Apache's image reads these variables only if a listener name ends in SSL. Otherwise, use them
    // as defaults if their files exist.
    let advertised = non_empty(variables, "KAFKA_ADVERTISED_LISTENERS");
    let is_required = advertised.is_some_and(|listeners| listeners.contains("SSL://"));
    let has_any = !settings.values().is_empty();
    for (variable, name, value) in FILES {
        let Some(file) = non_empty(variables, variable) else { continue };
        let file = root.join(SECRETS).join(file);
        if is_required || (has_any && file.exists() && !has_store(&settings, name)) {
            settings.apply_variable(variable, name, &value(file).read()?)?;
        }
    }
    Ok(settings)
}

/// Whether `name` is set, or is the location of a store that is given as PEM text.
fn has_store(settings: &Settings, name: &str) -> bool {
    let inline = match name {
        "ssl.keystore.location" => "ssl.keystore.key",
        "ssl.truststore.location" => "ssl.truststore.certificates",
        _ => name,
    };
    settings.values().keys().any(|key| key == name || key.ends_with(inline))
}

/// Maps variables to settings, as `KafkaDockerWrapper` and its scripts do.
fn variable_settings(variables: &Variables) -> Vec<Setting> {
    let is_file = |name: &str| FILES.iter().any(|(variable, ..)| *variable == name);
    let plain = variables.iter().filter_map(|(variable, value)| {
        let rest = variable.strip_prefix(PREFIX)?;
        let is_other = NON_CONFIG_VARIABLES.contains(&variable.as_str()) || bitnami::owns(variable);
        let is_config = !is_other && !is_file(variable);
        let is_list = matches!(rest, "LISTENERS" | "ADVERTISED_LISTENERS");
        // Testcontainers for .NET leaves a trailing comma.
        let value = if is_list { value.trim_end_matches(',') } else { value };
        is_config.then(|| setting(variable, &config_name(rest), Value::Text(value.to_owned())))
    });
    let mut settings: Vec<Setting> = plain.collect();
    let text = |name: &str| non_empty(variables, name);
    let Some(advertised) = text("KAFKA_ADVERTISED_LISTENERS") else { return settings };
    let is_controller = text("KAFKA_PROCESS_ROLES") == Some("controller");
    let has_listeners = text("KAFKA_LISTENERS").or(text("KAFKA_CFG_LISTENERS")).is_some();
    if !has_listeners && !is_controller {
        let listeners = Value::Text(on_all_addresses(advertised));
        settings.push(setting("KAFKA_ADVERTISED_LISTENERS", "listeners", listeners));
    }
    settings
}

fn non_empty<'a>(variables: &'a Variables, name: &str) -> Option<&'a str> {
    variables.get(name).map(String::as_str).filter(|value| !value.is_empty())
}

/// Sets a config unless it already has a value.
fn set_default(settings: &mut Settings, name: &str, value: &str) -> Result<(), SettingsError> {
    if settings.values().contains_key(name) {
        return Ok(());
    }
    settings.set(name, value, Origin::Preset)
}

fn setting(variable: &str, name: &str, value: Value) -> Setting {
    Setting { variable: variable.to_owned(), name: name.to_owned(), value }
}

/// One underscore stands for a dot, two for an underscore, three for a dash.
fn config_name(rest: &str) -> String {
    rest.to_lowercase().replace('_', ".").replace("...", "-").replace("..", "_")
}

/// Converts `A://host:1,B://[::1]:2` to `A://0.0.0.0:1,B://0.0.0.0:2`.
fn on_all_addresses(advertised: &str) -> String {
    let listener = |text: &str| {
        let parts = text.split_once("://").zip(text.rsplit_once(':'));
        parts.map_or_else(
            || text.to_owned(),
            |((name, _), (_, port))| format!("{name}://0.0.0.0:{port}"),
        )
    };
    advertised.trim_end_matches(',').split(',').map(listener).collect::<Vec<_>>().join(",")
}
