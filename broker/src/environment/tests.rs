use std::fs;

use barnabas_client::Credentials;
use barnabas_metadata::record::MetadataRecord;
use tempfile::TempDir;

use super::*;

const APACHE: &str = "KAFKA_PROCESS_ROLES=broker,controller KAFKA_NODE_ID=1 \
    KAFKA_LISTENERS=CLIENT://:9092,CONTROLLER://:9093 KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER \
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=CLIENT:PLAINTEXT,CONTROLLER:PLAINTEXT \
    KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:9093";
const BITNAMI_SASL: &str = "KAFKA_CFG_LISTENERS=SASL_PLAINTEXT://:1,INTERNAL://:2,CONTROLLER://:3 \
    KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=\
    SASL_PLAINTEXT:SASL_PLAINTEXT,INTERNAL:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT \
    KAFKA_CFG_INTER_BROKER_LISTENER_NAME=INTERNAL \
    KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL=SCRAM-SHA-512 \
    KAFKA_CFG_SASL_MECHANISM_CONTROLLER_PROTOCOL=PLAIN \
    KAFKA_CLIENT_USERS=alice,bob KAFKA_CLIENT_PASSWORDS=a\"\\;hunter2 \
    KAFKA_INTER_BROKER_USER=node KAFKA_INTER_BROKER_PASSWORD=hunter2 \
    KAFKA_CONTROLLER_PASSWORD=hunter2";

/// Parses `NAME=value` words. The last value wins.
fn words(text: &str) -> Variables {
    variables_from(
        &text.split_whitespace().filter_map(|word| word.split_once('=')).collect::<Vec<_>>(),
    )
}

fn bitnami_node(extra: &str) -> Variables {
    words(&format!("{} {extra}", APACHE.replace("KAFKA_", "KAFKA_CFG_")))
}

fn mount(files: &[(&str, &str)]) -> TempDir {
    let root = TempDir::new().unwrap();
    for (name, content) in files {
        let path = root.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    }
    root
}

fn start_in(root: &TempDir, variables: &Variables) -> Result<Container, StartError> {
    Container::new(variables, &VoterArguments::default(), root.path())
}

fn start(variables: &Variables) -> Result<Container, StartError> {
    start_in(&mount(&[]), variables)
}

fn config(variables: &Variables) -> Result<BrokerConfig, StartError> {
    start(variables).map(|container| container.config)
}

fn scram_users(container: &Container) -> Vec<(&str, i8)> {
    let users = container.bootstrap.records.iter().filter_map(|record| match record {
        MetadataRecord::UserScramCredential(user) => Some((user.name.as_str(), user.mechanism)),
        _ => None,
    });
    users.collect()
}

fn variables_from(variables: &[(&str, &str)]) -> Variables {
    variables.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}

fn find(variables: &[(&str, &str)], name: &str) -> Option<Value> {
    // The last value wins, as in a file.
    variable_settings(&variables_from(variables))
        .into_iter()
        .rfind(|found| found.name == name)
        .map(|it| it.value)
}

fn text(value: &str) -> Option<Value> {
    Some(Value::Text(value.to_owned()))
}

#[test]
fn maps_underscores_to_separators() {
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
fn ignores_jvm_variables() {
    let others = [("KAFKA_HEAP_OPTS", "-Xmx1g"), ("KAFKA_OPTS", ""), ("PATH", "/bin")];
    assert!(variable_settings(&variables_from(&others)).is_empty());
}

#[test]
fn derives_listeners_from_advertised_listeners() {
    let advertised = ("KAFKA_ADVERTISED_LISTENERS", "A://broker:19092,B://[::1]:9092");
    let everywhere = text("A://0.0.0.0:19092,B://0.0.0.0:9092");
    assert_eq!(find(&[advertised], "listeners"), everywhere);
    assert_eq!(find(&[advertised, ("KAFKA_LISTENERS", "")], "listeners"), everywhere);
    let explicit = ("KAFKA_LISTENERS", "A://:1");
    assert_eq!(find(&[advertised, explicit], "listeners"), text("A://:1"));
    let controller = ("KAFKA_PROCESS_ROLES", "controller");
    assert_eq!(find(&[advertised, controller], "listeners"), None);
}

#[test]
fn reads_stores_and_passwords_from_secrets_dir() {
    let root = mount(&[("etc/kafka/secrets/a.jks", ""), ("etc/kafka/secrets/a", "\u{feff}pw\r\n")]);
    let files = "KAFKA_SSL_KEYSTORE_FILENAME=a.jks KAFKA_SSL_KEYSTORE_CREDENTIALS=a";
    let location = root.path().join(SECRETS).join("a.jks").display().to_string();
    let load = |extra: &str| settings(&words(&format!("{files} {extra}")), root.path());
    let by_name = "KAFKA_ADVERTISED_LISTENERS=SASL_SSL://broker:9093";
    let by_map = "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=CLIENT:SSL";
    for listener in [by_name, by_map] {
        let settings = load(listener).unwrap();
        assert_eq!(settings.values()["ssl.keystore.location"], location);
        assert_eq!(settings.values()["ssl.keystore.password"], "pw");
    }
    let overridden = load(&format!("{by_map} KAFKA_SSL_KEYSTORE_LOCATION=/b")).unwrap();
    assert_eq!(overridden.values()["ssl.keystore.location"], "/b");
    let error = load(&format!("{by_name} KAFKA_SSL_KEY_CREDENTIALS=absent")).unwrap_err();
    assert!(error.to_string().contains("secrets/absent"), "{error}");
}

#[test]
fn unconfigured_container_uses_defaults() {
    let service = ("KAFKA_PORT", "tcp://10.0.0.1:9092");
    for variables in
        [variables_from(&[]), variables_from(&[service, ("KAFKA_HEAP_OPTS", "-Xmx1g")])]
    {
        let config = config(&variables).expect("config should be valid");
        assert_eq!(config.advertised[0].host, "127.0.0.1");
        assert_eq!(start(&variables).unwrap().cluster_id, CLUSTER_ID);
    }
}

#[test]
fn compose_example_is_valid_and_binds_to_loopback() {
    let example = fs::read_to_string("../compose.yaml").unwrap();
    let image = format!("image: localhost/barnabas/broker:{}\n", env!("CARGO_PKG_VERSION"));
    assert!(example.contains(&image) && example.contains("- 127.0.0.1:9092:9092\n"));
    let lines = example.lines().filter_map(|line| line.trim().split_once(": "));
    let variables: Vec<_> = lines.filter(|(name, _)| name.starts_with(PREFIX)).collect();
    let config = config(&variables_from(&variables)).expect("config should be valid");
    assert_eq!(config.settings().inert().next(), None);
    let advertised = config.advertised.iter().map(|it| (it.host.as_str(), it.port));
    assert_eq!(advertised.collect::<Vec<_>>(), [("127.0.0.1", 9092), ("kafka", 19092)]);
}

#[test]
fn error_names_the_invalid_variable() {
    let variables = variables_from(&[("KAFKA_NUM_PARTITIONS", "many")]);
    let error = config(&variables).expect_err("non-numeric value should be rejected").to_string();
    assert!(error.starts_with("KAFKA_NUM_PARTITIONS: "), "{error}");
}

#[test]
fn reads_jaas_file_from_kafka_opts() {
    let jaas = "KafkaServer { org.apache.kafka.common.security.plain.PlainLoginModule required \
        username=a password=b user_a=b; };";
    let root = mount(&[("jaas.conf", jaas)]);
    let variables = words(&format!(
        "{} KAFKA_SASL_ENABLED_MECHANISMS=PLAIN KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL=PLAIN \
         KAFKA_OPTS=-Djava.security.auth.login.config={}",
        APACHE.replace("CLIENT:PLAINTEXT", "CLIENT:SASL_PLAINTEXT"),
        root.path().join("jaas.conf").display()
    ));
    assert!(config(&variables).unwrap().sasl.listeners["CLIENT"].passwords["a"].is("b"));
}

#[test]
fn storage_format_args_apply_to_empty_directories() {
    let with = |options: &str| {
        let mut variables = words(&format!(
            "{APACHE} KAFKA_CONTROLLER_QUORUM_VOTERS= KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=a:1"
        ));
        variables.insert("STORAGE_FORMAT_ARGS".to_owned(), options.to_owned());
        start(&variables)
    };
    assert_eq!(with("").unwrap().voters, InitialVoters::Unspecified);
    let initial = with("--initial-controllers 1@a:1:J8aAPcfLQt2bqs1JT_rMgQ").unwrap();
    assert!(matches!(initial.voters, InitialVoters::Initial(_)));
    let all = with("-s -g --release-version=4.1 -S 'SCRAM-SHA-256=[name=a,password=b]'").unwrap();
    assert_eq!(all.voters, InitialVoters::Standalone);
    assert_eq!(all.bootstrap.version.name(), "4.1-IV1");
    assert_eq!(scram_users(&all), [("a", 1)]);
    let error = with("-S SCRAM-SHA-256=[name=a, password=hunter2]").unwrap_err().to_string();
    assert!(error.starts_with("STORAGE_FORMAT_ARGS") && !error.contains("hunter2"), "{error}");
}

#[test]
fn bitnami_node_uses_bitnami_volume() {
    let root = mount(&[("bitnami/kafka/data/file", "")]);
    let variables = bitnami_node("KAFKA_KRAFT_CLUSTER_ID=abc KAFKA_CFG_NUM_PARTITIONS=");
    let container = start_in(&root, &variables).unwrap();
    assert_eq!(container.cluster_id, "abc");
    assert_eq!(container.config.log_dirs, [root.path().join("bitnami/kafka/data")]);
    assert_eq!(container.config.file()["offsets.topic.replication.factor"], "1");
    let tuned = config(&words("KAFKA_CFG_NUM_PARTITIONS=3")).unwrap();
    assert_eq!(tuned.file()["num.partitions"], "3");
    let mixed = start_in(&root, &words(&format!("{APACHE} KAFKA_CFG_NUM_PARTITIONS=3"))).unwrap();
    assert_eq!(mixed.config.log_dirs, config(&words(APACHE)).unwrap().log_dirs);
    assert_eq!(mixed.config.file()["num.partitions"], "3");
}

#[test]
fn bitnami_credentials_become_login_modules_and_scram_users() {
    let container = start(&bitnami_node(BITNAMI_SASL)).unwrap();
    let sasl = &container.config.sasl;
    assert!(sasl.listeners["SASL_PLAINTEXT"].passwords.keys().eq(["alice", "bob"]));
    assert!(sasl.listeners["SASL_PLAINTEXT"].passwords["alice"].is("a\"\\"));
    assert!(sasl.listeners["CONTROLLER"].passwords.keys().eq(["controller_user"]));
    assert_eq!(sasl.listeners["CONTROLLER"].mechanisms.len(), 1);
    assert!(matches!(&sasl.to_brokers, Some(Credentials::Fixed(login)) if login.user == "node"));
    let expected = [("alice", 1), ("bob", 1), ("alice", 2), ("bob", 2), ("node", 2)];
    assert_eq!(scram_users(&container), expected);
}

#[test]
fn bitnami_login_applies_to_implicit_inter_broker_listener() {
    let variables = bitnami_node(&format!("{BITNAMI_SASL} KAFKA_CFG_INTER_BROKER_LISTENER_NAME="));
    let config = config(&variables).unwrap();
    assert_eq!(config.inter_broker_listener_name, "SASL_PLAINTEXT");
    assert!(matches!(&config.sasl.to_brokers, Some(Credentials::Fixed(it)) if it.user == "node"));
}

#[test]
fn incomplete_bitnami_security_settings_fail_closed() {
    let sasl = |extra: &str| bitnami_node(&format!("{BITNAMI_SASL} {extra}"));
    let map = "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP";
    let protocol = "SECURITY_INTER_BROKER_PROTOCOL";
    let conflict = format!("{APACHE} KAFKA_{protocol}=PLAINTEXT KAFKA_CFG_{protocol}=SSL");
    for (variables, expected) in [
        (words("KAFKA_CFG_SASL_ENABLED_MECHANISMS=PLAIN"), "process.roles"),
        (words("KAFKA_CLIENT_USERS=a KAFKA_CLIENT_PASSWORDS=hunter2"), "process.roles"),
        (sasl("KAFKA_CLIENT_PASSWORDS="), "KAFKA_CLIENT_PASSWORDS: "),
        (sasl("KAFKA_CLIENT_USERS=a"), "2 passwords for 1 users"),
        (sasl("KAFKA_CONTROLLER_PASSWORD="), "KAFKA_CONTROLLER_PASSWORD: "),
        (sasl("KAFKA_INTER_BROKER_PASSWORD="), "KAFKA_INTER_BROKER_PASSWORD: "),
        (words(&format!("{APACHE} {map}=CLIENT:SASL_SSL")), map),
        (words(&conflict), "KAFKA_CFG_SECURITY_INTER_BROKER_PROTOCOL"),
        (bitnami_node(&format!("{map}=CLIENT:SSL")), "certs/kafka.keystore.jks"),
    ] {
        let error = start(&variables).expect_err(expected).to_string();
        assert!(error.contains(expected) && !error.contains("hunter2"), "{error}");
    }
}

#[test]
fn bitnami_tls_loads_stores_and_requires_client_auth() {
    let root = mount(&[
        ("bitnami/kafka/config/certs/kafka.keystore.jks", ""),
        ("bitnami/kafka/config/certs/kafka.truststore.jks", ""),
        ("password", "hunter2\n"),
    ]);
    let variables = bitnami_node(&format!(
        "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=CLIENT:SSL,CONTROLLER:SSL \
         KAFKA_TLS_CLIENT_CLIENT_AUTH=none KAFKA_CERTIFICATE_PASSWORD_FILE={}",
        root.path().join("password").display()
    ));
    let values = start_in(&root, &variables).unwrap().config.file();
    assert!(values["ssl.keystore.location"].ends_with("certs/kafka.keystore.jks"));
    assert!(values["ssl.truststore.location"].ends_with("certs/kafka.truststore.jks"));
    assert_eq!(values["ssl.keystore.password"], "hunter2");
    assert_eq!(values["ssl.client.auth"], "required");
    assert_eq!(values["listener.name.client.ssl.client.auth"], "none");
}

#[test]
fn bitnami_settings_keep_existing_log_dirs() {
    let dirs = |files: &[(&str, &str)], variables: &Variables| {
        let config = start_in(&mount(files), variables).unwrap().config;
        (config.log_dirs[0].display().to_string(), config.metadata_log_dir.display().to_string())
    };
    let both = |dir: &str| (dir.to_owned(), dir.to_owned());
    let default = [("tmp/kraft-combined-logs/meta.properties", ""), ("bitnami/kafka/file", "")];
    for variables in [words("KAFKA_CFG_NUM_PARTITIONS=3"), bitnami_node("KAFKA_CFG_LOG_DIRS=/b")] {
        assert_eq!(dirs(&default, &variables), both(volume::UNCONFIGURED_DIR));
    }
    let plain = format!("{APACHE} KAFKA_LOG_DIR=/a");
    let mixed = words(&format!("{plain} KAFKA_CFG_LOG_DIRS=/b KAFKA_CFG_METADATA_LOG_DIR=/m"));
    let (old, log) = (("a/meta.properties", ""), ("a/__cluster_metadata-0/file", ""));
    assert_eq!(dirs(&[old, log], &mixed), both("/a"));
    let file = ("bitnami/kafka/config/server.properties", "log.dirs=/b");
    assert_eq!(dirs(&[old, log, file], &words(&plain)), both("/a"));
    let moved = [old, log, ("b/meta.properties", ""), ("m/meta.properties", "")];
    for files in [&moved[..0], &moved[..]] {
        assert_eq!(dirs(files, &mixed), ("/b".to_owned(), "/m".to_owned()));
    }
}

#[test]
fn ignores_leftover_variables() {
    let tls_to_controllers = "KAFKA_PROCESS_ROLES=broker KAFKA_NODE_ID=2 \
        KAFKA_LISTENERS=CLIENT://:9092 \
        KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=CLIENT:PLAINTEXT,CONTROLLER:SSL \
        KAFKA_SSL_TRUSTSTORE_LOCATION=/ca.p12 KAFKA_CERTIFICATE_PASSWORD=other";
    for extra in [
        "KAFKA_CFG_LISTENERS=PLAINTEXT://:1",
        "KAFKA_NUM_PARTITIONS=2 KAFKA_CFG_NUM_PARTITIONS=many",
        "KAFKA_OPTS=-Djava.security.auth.login.config=/absent/jaas.conf",
        tls_to_controllers,
    ] {
        let values = config(&words(&format!("{APACHE} {extra}"))).expect(extra).file();
        assert!(values["listeners"].starts_with("CLIENT://:9092"), "{extra}");
        assert!(!values.contains_key("ssl.truststore.password"), "{extra}");
    }
    let service = config(&words("KAFKA_TLS_PORT=tcp://10.0.0.1:9093")).unwrap();
    assert_eq!(service.log_dirs, [PathBuf::from("/var/lib/kafka/data")]);
    let options = words(&format!("{APACHE} KAFKA_LOG_DIRS=/a STORAGE_FORMAT_ARGS=--unknown"));
    assert!(start(&options).is_err());
    assert!(start_in(&mount(&[("a/meta.properties", "")]), &options).is_ok());
}

#[test]
fn default_log_dir_is_the_volume_unless_another_is_in_use() {
    let dir = |root: &TempDir, variables: &str| {
        start_in(root, &words(variables)).unwrap().config.log_dirs[0].display().to_string()
    };
    let volume = "/var/lib/kafka/data";
    let formatted = |dir: &str| format!("{}/meta.properties", &dir[1..]);
    for (variables, old) in [(APACHE, "/tmp/kafka-logs"), ("", "/tmp/kraft-combined-logs")] {
        let root = mount(&[("tmp/other", "")]);
        assert_eq!(dir(&root, variables), volume);
        // Stands in for a mount.
        std::os::unix::fs::symlink("/", root.path().join(&old[1..])).unwrap();
        assert_eq!(dir(&root, variables), old);
        fs::create_dir_all(root.path().join(&volume[1..])).unwrap();
        fs::write(root.path().join(formatted(volume)), "").unwrap();
        assert_eq!(dir(&root, variables), volume);

        let all = ["/tmp/kafka-logs", "/tmp/kraft-combined-logs", volume].map(formatted);
        assert_eq!(dir(&mount(&all.each_ref().map(|it| (it.as_str(), ""))), variables), old);
    }
    assert_eq!(dir(&mount(&[]), &format!("{APACHE} KAFKA_LOG_DIRS=")), volume);
    assert_eq!(dir(&mount(&[]), &format!("{APACHE} KAFKA_LOG_DIR=/a")), "/a");
}

#[test]
fn log_dir_of_the_sample_file_is_the_volume_unless_it_is_in_use() {
    let dir = |root: TempDir| {
        let sample = "log.dirs=/tmp/kraft-combined-logs";
        let mut settings = Settings::parse(sample, Path::new("file")).unwrap();
        volume::apply_to_file(&mut settings, root.path()).unwrap();
        settings.list("log.dirs").unwrap()
    };
    assert_eq!(dir(mount(&[])), ["/var/lib/kafka/data"]);
    let formatted = mount(&[("tmp/kraft-combined-logs/meta.properties", "")]);
    assert_eq!(dir(formatted), ["/tmp/kraft-combined-logs"]);
}

#[test]
fn written_properties_have_the_same_values() {
    let mut settings = Settings::default();
    settings.set("ssl.keystore.key", "a\\n\r\nlog.dirs=/b\\", Origin::Preset).unwrap();
    let read = Settings::parse(&properties(&settings), Path::new("file")).unwrap();
    assert_eq!(read.values(), settings.values());
}
