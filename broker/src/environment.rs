//! The configuration of a container: what its environment variables say, by the rules of the image
//! `apache/kafka`. A compose file for that image starts this broker, too.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use barnabas_server::config::{BrokerConfig, Origin, Settings, SettingsError, Unknown};

/// A properties file that somebody may mount. Variables win over it.
const MOUNTED: &str = "/mnt/shared/config/server.properties";
/// Where the files are that [`FILES`] name.
const SECRETS: &str = "/etc/kafka/secrets";
const PREFIX: &str = "KAFKA_";
/// The cluster id of containers that are given none: several have to agree on it.
const CLUSTER_ID: &str = "5L6g3nShT-eMCtK--X86sw";

/// Variables that are for the JVM, its logs or the image.
const NO_CONFIGS: [&str; 11] = [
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

/// Makes a value of the path of a file.
type Read = fn(PathBuf) -> Value;

/// Variables that name a file in [`SECRETS`], with the config that it is for.
const FILES: [(&str, &str, Read); 5] = [
    ("KAFKA_SSL_KEYSTORE_CREDENTIALS", "ssl.keystore.password", Value::ContentOf),
    ("KAFKA_SSL_KEYSTORE_FILENAME", "ssl.keystore.location", Value::Path),
    ("KAFKA_SSL_KEY_CREDENTIALS", "ssl.key.password", Value::ContentOf),
    ("KAFKA_SSL_TRUSTSTORE_CREDENTIALS", "ssl.truststore.password", Value::ContentOf),
    ("KAFKA_SSL_TRUSTSTORE_FILENAME", "ssl.truststore.location", Value::Path),
];

/// What a container is that nobody configures: one node, for clients on the same host.
const DEFAULTS: [(&str, &str); 12] = [
    ("process.roles", "broker,controller"),
    ("node.id", "1"),
    ("controller.quorum.voters", "1@localhost:9093"),
    ("listeners", "PLAINTEXT://:9092,CONTROLLER://:9093"),
    ("advertised.listeners", "PLAINTEXT://127.0.0.1:9092"),
    ("controller.listener.names", "CONTROLLER"),
    ("log.dirs", "/tmp/kraft-combined-logs"),
    ("offsets.topic.replication.factor", "1"),
    ("transaction.state.log.replication.factor", "1"),
    ("transaction.state.log.min.isr", "1"),
    ("share.coordinator.state.topic.replication.factor", "1"),
    ("share.coordinator.state.topic.min.isr", "1"),
];

/// The environment variables of a process, by name.
pub(crate) type Variables = BTreeMap<String, String>;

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
    /// A password, without the end of its line.
    ContentOf(PathBuf),
}

impl Value {
    fn read(self) -> Result<String, SettingsError> {
        match self {
            Self::Text(text) => Ok(text),
            Self::Path(path) => Ok(path.display().to_string()),
            Self::ContentOf(path) => match fs::read_to_string(&path) {
                Ok(content) => Ok(content.trim_end_matches('\n').to_owned()),
                Err(source) => Err(SettingsError::Read { path, source }),
            },
        }
    }
}

/// Those of this process. One that is not UTF-8 is none of ours.
pub(crate) fn variables() -> Variables {
    let text = |(name, value): (std::ffi::OsString, std::ffi::OsString)| {
        Some((name.into_string().ok()?, value.into_string().ok()?))
    };
    std::env::vars_os().filter_map(text).collect()
}

/// The cluster that an empty container joins.
pub(crate) fn cluster_id(variables: &Variables) -> &str {
    let given = variables.get("CLUSTER_ID").filter(|id| !id.is_empty());
    given.map_or(CLUSTER_ID, String::as_str)
}

/// The configuration that the mounted file and the variables give, or else the defaults.
pub(crate) fn config(variables: &Variables) -> Result<BrokerConfig, SettingsError> {
    let mounted = Path::new(MOUNTED);
    // Apache Kafka ignores unknown configs, and Kubernetes adds variables for Services, such as
    // KAFKA_PORT for one named kafka.
    let mut settings = if mounted.exists() {
        Settings::read(mounted, Unknown::Ignore)?
    } else {
        Settings::new(Unknown::Ignore)
    };
    for Setting { variable, name, value } in named(variables) {
        settings.apply_variable(&variable, &name, &value.read()?)?;
    }
    if settings.values().is_empty() {
        for (name, value) in DEFAULTS {
            settings.set(name, value, Origin::Preset)?;
        }
    }
    BrokerConfig::new(settings)
}

/// What the variables set, by `KafkaDockerWrapper` and the scripts around it.
fn named(variables: &Variables) -> Vec<Setting> {
    let is_file = |name: &str| FILES.iter().any(|(variable, ..)| *variable == name);
    let plain = variables.iter().filter_map(|(variable, value)| {
        let rest = variable.strip_prefix(PREFIX)?;
        let is_config = !NO_CONFIGS.contains(&variable.as_str()) && !is_file(variable);
        is_config.then(|| setting(variable, &config_name(rest), Value::Text(value.clone())))
    });
    let mut settings: Vec<Setting> = plain.collect();
    let text = |name: &str| variables.get(name).filter(|value| !value.is_empty());
    let Some(advertised) = text("KAFKA_ADVERTISED_LISTENERS") else { return settings };
    let is_controller = text("KAFKA_PROCESS_ROLES").is_some_and(|roles| roles == "controller");
    if text("KAFKA_LISTENERS").is_none() && !is_controller {
        let listeners = Value::Text(on_all_addresses(advertised));
        settings.push(setting("KAFKA_ADVERTISED_LISTENERS", "listeners", listeners));
    }
    if advertised.contains("SSL://") {
        settings.extend(FILES.iter().filter_map(|(variable, name, value)| {
            let file = Path::new(SECRETS).join(text(variable)?);
            Some(setting(variable, name, value(file)))
        }));
    }
    settings
}

fn setting(variable: &str, name: &str, value: Value) -> Setting {
    Setting { variable: variable.to_owned(), name: name.to_owned(), value }
}

/// One underscore stands for a dot, two for an underscore, three for a dash.
fn config_name(rest: &str) -> String {
    rest.to_lowercase().replace('_', ".").replace("...", "-").replace("..", "_")
}

/// `A://host:1,B://[::1]:2` as `A://0.0.0.0:1,B://0.0.0.0:2`.
fn on_all_addresses(advertised: &str) -> String {
    let listener = |text: &str| {
        let parts = text.split_once("://").zip(text.rsplit_once(':'));
        parts.map_or_else(
            || text.to_owned(),
            |((name, _), (_, port))| format!("{name}://0.0.0.0:{port}"),
        )
    };
    advertised.split(',').map(listener).collect::<Vec<_>>().join(",")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(variables: &[(&str, &str)]) -> Variables {
        variables.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
    }

    fn find(variables: &[(&str, &str)], name: &str) -> Option<Value> {
        // As in a file, the last counts.
        named(&of(variables)).into_iter().rfind(|found| found.name == name).map(|it| it.value)
    }

    fn text(value: &str) -> Option<Value> {
        Some(Value::Text(value.to_owned()))
    }

    #[test]
    fn underscores_say_what_separates_the_words_of_a_config() {
        for (variable, name) in [
            ("NODE_ID", "node.id"),
            ("ABC__DEF", "abc_def"),
            ("ABC___DEF", "abc-def"),
            (
                "LISTENER_NAME_SASL__SSL_PLAIN_SASL_JAAS_CONFIG",
                "listener.name.sasl_ssl.plain.sasl.jaas.config",
            ),
        ] {
            assert_eq!(config_name(variable), name);
        }
    }

    #[test]
    fn what_is_for_the_jvm_is_no_config() {
        let others = [("KAFKA_HEAP_OPTS", "-Xmx1g"), ("KAFKA_OPTS", ""), ("PATH", "/bin")];
        assert!(named(&of(&others)).is_empty());
    }

    #[test]
    fn a_broker_listens_where_its_advertised_ports_are() {
        let advertised = ("KAFKA_ADVERTISED_LISTENERS", "A://broker:19092,B://[::1]:9092");
        let everywhere = text("A://0.0.0.0:19092,B://0.0.0.0:9092");
        assert_eq!(find(&[advertised], "listeners"), everywhere);
        assert_eq!(find(&[advertised, ("KAFKA_LISTENERS", "")], "listeners"), everywhere);
        let said = ("KAFKA_LISTENERS", "A://:1");
        assert_eq!(find(&[advertised, said], "listeners"), text("A://:1"));
        let controller = ("KAFKA_PROCESS_ROLES", "controller");
        assert_eq!(find(&[advertised, controller], "listeners"), None);
    }

    #[test]
    fn stores_and_passwords_are_files_among_the_secrets() {
        let store = ("KAFKA_SSL_KEYSTORE_FILENAME", "broker.p12");
        let password = ("KAFKA_SSL_KEYSTORE_CREDENTIALS", "password");
        let secure = ("KAFKA_ADVERTISED_LISTENERS", "SASL_SSL://broker:9093");
        let variables = [store, password, secure];
        let file = |name| Path::new(SECRETS).join(name);
        let location = Some(Value::Path(file("broker.p12")));
        assert_eq!(find(&variables, "ssl.keystore.location"), location);
        let content = Some(Value::ContentOf(file("password")));
        assert_eq!(find(&variables, "ssl.keystore.password"), content);
        let open = ("KAFKA_ADVERTISED_LISTENERS", "PLAINTEXT://broker:9092");
        assert_eq!(named(&of(&[store, open])).len(), 2);
    }

    #[test]
    fn containers_that_nobody_configures_start() {
        let service = ("KAFKA_PORT", "tcp://10.0.0.1:9092");
        for variables in [of(&[]), of(&[service, ("KAFKA_HEAP_OPTS", "-Xmx1g")])] {
            let config = config(&variables).expect("valid");
            assert_eq!(config.advertised[0].host, "127.0.0.1");
            assert_eq!(cluster_id(&variables), CLUSTER_ID);
        }
    }

    #[test]
    fn the_example_for_docker_compose_is_valid_and_stays_on_its_host() {
        let example = fs::read_to_string("../compose.yaml").unwrap();
        let image = format!("image: localhost/barnabas/broker:{}\n", env!("CARGO_PKG_VERSION"));
        assert!(example.contains(&image) && example.contains("- 127.0.0.1:9092:9092\n"));
        let lines = example.lines().filter_map(|line| line.trim().split_once(": "));
        let variables: Vec<_> = lines.filter(|(name, _)| name.starts_with(PREFIX)).collect();
        let config = config(&of(&variables)).expect("valid");
        assert_eq!(config.settings().inert().next(), None);
        let advertised = config.advertised.iter().map(|it| (it.host.as_str(), it.port));
        assert_eq!(advertised.collect::<Vec<_>>(), [("127.0.0.1", 9092), ("kafka", 19092)]);
    }

    #[test]
    fn a_mistake_is_answered_with_the_variable() {
        let variables = of(&[("KAFKA_NUM_PARTITIONS", "many")]);
        let error = config(&variables).expect_err("no number").to_string();
        assert!(error.starts_with("KAFKA_NUM_PARTITIONS: "), "{error}");
    }
}
