//! Tests for loading properties and JAAS files.

use barnabas_client::Credentials;
use tempfile::TempDir;

use super::*;

const NODE: &str = "\
process.roles=broker,controller
node.id=1
listeners=CLIENT://:9092,INNER://:9094,CONTROLLER://localhost:9093
listener.security.protocol.map=CLIENT:SASL_SSL,INNER:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT
inter.broker.listener.name=INNER
controller.listener.names=CONTROLLER
controller.quorum.voters=1@localhost:9093
log.dirs=/tmp/a
sasl.enabled.mechanisms=PLAIN
sasl.mechanism.inter.broker.protocol=PLAIN
";
const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";

/// Loads a properties file with a JAAS file.
fn load(properties: &[u8], jaas: &[u8]) -> Result<BrokerConfig, SettingsError> {
    let dir = TempDir::new().expect("temporary directory should be created");
    let (file, jaas_file) = (dir.path().join("server.properties"), dir.path().join("jaas.conf"));
    std::fs::write(&file, properties).expect("file should be writable");
    std::fs::write(&jaas_file, jaas).expect("file should be writable");
    let mut settings = Settings::read(&file, UnknownConfigPolicy::Reject)?;
    let options = format!("-Xmx1g -Djava.security.auth.login.config={}", jaas_file.display());
    settings.apply_java_options(&options)?;
    BrokerConfig::new(settings)
}

fn server_section() -> String {
    format!("KafkaServer {{\n{PLAIN}\nusername=node password=hunter2 user_node=hunter2;\n}};\n")
}

fn load_with(extra: &str) -> Result<BrokerConfig, SettingsError> {
    load(format!("{NODE}{extra}").as_bytes(), server_section().as_bytes())
}

fn users<'a>(config: &'a BrokerConfig, listener: &str) -> Vec<&'a str> {
    config.sasl.listeners[listener].passwords.keys().map(String::as_str).collect()
}

/// The same text as different editors save it.
fn variants(text: &str) -> Vec<Vec<u8>> {
    let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    vec![
        text.into(),
        windows.clone().into(),
        windows.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        windows.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        text.replace('\n', "\r").into(),
        text.replace('\n', " \t\n").into(),
        text.trim_end().into(),
    ]
}

#[test]
fn ignores_encoding_line_endings_and_trailing_whitespace() {
    let text = format!("{NODE}# Gr\u{f6}\u{df}e\nbroker.rack=Z\u{fc}rich\nnum.partitions=3\n");
    let jaas = format!("// Gr\u{f6}\u{df}e\n{}", server_section());
    let expected = load(text.as_bytes(), jaas.as_bytes()).expect("config should be valid");
    assert_eq!(expected.rack.as_deref(), Some("Z\u{fc}rich"));
    for (properties, jaas) in variants(&text).into_iter().zip(variants(&jaas)) {
        let config = load(&properties, &jaas).expect("config should be valid");
        assert_eq!(config.file(), expected.file());
        assert!(config.sasl.listeners["CLIENT"].passwords["node"].is("hunter2"));
    }
    for bytes in [&b"node.id=1\n\0"[..], b"# Gr\xf6\xdfe\nbroker.rack=Z\xfcrich"] {
        let error = load(bytes, b"").expect_err("file should be rejected").to_string();
        assert!(error.contains("server.properties: line 2") && error.contains("UTF-8"), "{error}");
    }
}

#[test]
fn keywords_are_case_insensitive() {
    let keywords = "ssl.client.auth=required\nlog.cleanup.policy=compact,delete\n\
        compression.type=zstd\nlog.message.timestamp.type=LogAppendTime\n\
        delete.topic.enable=false\ngroup.consumer.assignors=range\n";
    let text = format!("{NODE}{keywords}");
    let expected = load_with(keywords).expect("config should be valid");
    for change in [str::to_ascii_lowercase, str::to_ascii_uppercase] {
        let lines = text.lines().filter_map(|line| line.split_once('='));
        let lines: Vec<_> = lines.map(|(name, it)| format!("{name}={}", change(it))).collect();
        let config = load(lines.join("\n").as_bytes(), server_section().as_bytes())
            .expect("config should be valid");
        assert_eq!(config.roles, expected.roles);
        assert_eq!(config.inter_broker_listener_name, "INNER");
        assert_eq!(config.protocol("CLIENT"), expected.protocol("CLIENT"));
        assert_eq!(users(&config, "CLIENT"), ["node"]);
        assert_eq!(config.settings().boolean("delete.topic.enable").ok(), Some(false));
        let names = keywords.lines().filter_map(|line| Some(line.split_once('=')?.0));
        for name in names.filter(|name| *name != "delete.topic.enable") {
            assert_eq!(config.file()[name], expected.file()[name], "{name}");
        }
    }
}

#[test]
fn reads_and_reports_utf8_password() {
    let name = "listener.name.client.plain.sasl.jaas.config";
    for (written, reported) in [("p\u{e4}ss", vec![name]), ("p\\u00e4ss", vec![])] {
        let config = load_with(&format!("{name}={PLAIN} user_app=\"{written}\";"))
            .expect("config should be valid");
        assert!(config.sasl.listeners["CLIENT"].passwords["app"].is("p\u{e4}ss"));
        assert_eq!(Vec::from_iter(config.settings().read_differently_by_java()), reported);
    }
}

#[test]
fn missing_config_error_includes_path() {
    let error = load(b"node.id=1", b"").expect_err("process.roles should be required").to_string();
    assert!(error.starts_with("Missing required configuration process.roles"), "{error}");
    assert!(error.ends_with("server.properties"), "{error}");
}

#[test]
fn reports_non_default_inert_settings() {
    let assignor = "org.apache.kafka.coordinator.group.assignor";
    let classes = format!(
        "group.consumer.assignors={assignor}.RangeAssignor, {assignor}.UniformAssignor\n\
         group.share.assignors={assignor}.SimpleAssignor\n\
         ssl.engine.factory.class=org.apache.kafka.common.security.ssl.DefaultSslEngineFactory\n\
         group.coordinator.rebalance.protocols=streams, consumer,classic\n\
         unstable.api.versions.enable=FALSE"
    );
    let config = load_with(&classes).expect("config should be valid");
    assert_eq!(config.file()["group.consumer.assignors"], "range,uniform");
    assert_eq!(config.settings().inert().next(), None);
    for line in [
        "group.coordinator.rebalance.protocols=classic,consumer",
        "group.coordinator.rebalance.protocols=classic,consumer,share,streams",
        "early.start.listeners=CONTROLLER",
        "unstable.api.versions.enable=true",
        "unstable.feature.versions.enable=true",
        "transaction.two.phase.commit.enable=true",
        "log.preallocate=true",
    ] {
        assert_eq!(load_with(line).expect(line).settings().inert().count(), 1, "{line}");
    }
    assert!(load_with("group.consumer.assignors=org.example.RangeAssignor").is_err());
}

#[test]
fn reports_only_unreadable_store_types() {
    for name in ["ssl.keystore.type", "listener.name.client.ssl.truststore.type"] {
        for (format, expected) in [("PEM", 0), ("JKS", 0), ("pkcs12", 0), ("BCFKS", 1)] {
            let line = format!("{name}={format}");
            let config = load_with(&line).expect("config should be valid");
            assert_eq!(config.settings().inert().count(), expected, "{line}");
        }
    }
}

#[test]
fn ignores_unknown_listener_settings_except_restrictions() {
    let jaas = format!("listener.name.old.plain.sasl.jaas.config={PLAIN} user_old=x;");
    assert_eq!(
        users(
            &load_with(&jaas).expect("setting of a removed listener should be ignored"),
            "CLIENT"
        ),
        ["node"]
    );
    let misspelled = "listener.name.clinet.ssl.client.auth=required\n";
    let error =
        load_with(misspelled).expect_err("misspelled restriction should be rejected").to_string();
    assert!(error.contains("CLIENT has no such restriction"), "{error}");
    load_with(&format!("{misspelled}listener.name.client.ssl.client.auth=required"))
        .expect("config should be valid once CLIENT is restricted");
    let controller = "process.roles=controller\nlisteners=CONTROLLER://:9093\n\
        listener.security.protocol.map=CLIENT:SASL_SSL,CONTROLLER:SSL\n\
        listener.name.client.ssl.client.auth=required\n";
    load_with(&format!("{controller}{}", jaas.replace(".old.", ".client.")))
        .expect("settings for other nodes should be accepted");
}

#[test]
fn prefers_inline_jaas_then_listener_section() {
    let scram = "org.apache.kafka.common.security.scram.ScramLoginModule required username=s;";
    let jaas = format!(
        "{}client.KafkaServer {{ {scram} {PLAIN} user_a=first; {PLAIN} user_a=second user_b=x; }};\
         KafkaClient {{ {PLAIN} user_c=x; }};",
        server_section()
    );
    let config = load(NODE.as_bytes(), jaas.as_bytes()).expect("config should be valid");
    assert_eq!(users(&config, "INNER"), ["node"]);
    assert_eq!(users(&config, "CLIENT"), ["a", "b"]);
    assert!(config.sasl.listeners["CLIENT"].passwords["a"].is("first"));
    let Some(Credentials::Fixed(login)) = &config.sasl.to_brokers else {
        panic!("expected fixed credentials")
    };
    assert!(login.user == "node" && login.password.is("hunter2"));
    assert!(!format!("{config:?}").contains("hunter2"));
    let inline = format!("{NODE}listener.name.client.plain.sasl.jaas.config={PLAIN} user_d=x;");
    assert_eq!(
        users(&load(inline.as_bytes(), jaas.as_bytes()).expect("config should be valid"), "CLIENT"),
        ["d"]
    );
}

#[test]
fn reports_invalid_jaas_file_only_when_used() {
    for (jaas, expected) in [
        (server_section().replace(";\n}", "\n}"), "jaas.conf: line 2: "),
        (server_section().replace("password=", "password "), "jaas.conf: line 2: "),
        (server_section().replace("username=node", ""), "jaas.conf has no username"),
        (server_section().replace("KafkaServer", "KafkaClient"), "section KafkaServer of "),
    ] {
        let error = load(NODE.as_bytes(), jaas.as_bytes()).expect_err(expected).to_string();
        assert!(error.contains(expected) && !error.contains("hunter2"), "{error}");
    }
    let open = NODE.replace("SASL_", "");
    load(open.as_bytes(), b"not a JAAS file").expect("unused JAAS file should be ignored");
}
