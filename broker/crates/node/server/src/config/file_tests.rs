//! Properties and JAAS files as users write and save them.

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
    let dir = TempDir::new().expect("a directory");
    let (file, jaas_file) = (dir.path().join("server.properties"), dir.path().join("jaas.conf"));
    std::fs::write(&file, properties).expect("writable");
    std::fs::write(&jaas_file, jaas).expect("writable");
    let mut settings = Settings::read(&file, UnknownConfigPolicy::Reject)?;
    let options = format!("-Xmx1g -Djava.security.auth.login.config={}", jaas_file.display());
    settings.apply_java_options(&options)?;
    BrokerConfig::new(settings)
}

fn server_section() -> String {
    format!("KafkaServer {{\n{PLAIN}\nusername=node password=hunter2 user_node=hunter2;\n}};\n")
}

fn with(extra: &str) -> Result<BrokerConfig, SettingsError> {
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
        text.chars().map(|character| u8::try_from(character).expect("ISO 8859-1")).collect(),
    ]
}

#[test]
fn encoding_line_endings_and_trailing_blanks_do_not_change_the_result() {
    let text = format!("{NODE}# Gr\u{f6}\u{df}e\nbroker.rack=Z\u{fc}rich\nnum.partitions=3\n");
    let jaas = format!("// Gr\u{f6}\u{df}e\n{}", server_section());
    let expected = load(text.as_bytes(), jaas.as_bytes()).expect("valid");
    assert_eq!(expected.rack.as_deref(), Some("Z\u{fc}rich"));
    for (properties, jaas) in variants(&text).into_iter().zip(variants(&jaas)) {
        let config = load(&properties, &jaas).expect("valid");
        assert_eq!(config.file(), expected.file());
        assert!(config.sasl.listeners["CLIENT"].passwords["node"].is("hunter2"));
    }
    let error = load(b"node.id=1\n\0", b"").expect_err("binary").to_string();
    assert!(error.contains("server.properties: line 2") && error.contains("UTF-8"), "{error}");
}

#[test]
fn the_letter_case_of_keywords_does_not_change_the_result() {
    let keywords = "ssl.client.auth=required\nlog.cleanup.policy=compact,delete\n\
        compression.type=zstd\nlog.message.timestamp.type=LogAppendTime\n\
        delete.topic.enable=false\ngroup.consumer.assignors=range\n";
    let text = format!("{NODE}{keywords}");
    let expected = with(keywords).expect("valid");
    for change in [str::to_ascii_lowercase, str::to_ascii_uppercase] {
        let lines = text.lines().filter_map(|line| line.split_once('='));
        let lines: Vec<_> = lines.map(|(name, it)| format!("{name}={}", change(it))).collect();
        let config = load(lines.join("\n").as_bytes(), server_section().as_bytes()).expect("valid");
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
fn a_utf8_password_is_read_as_utf8_and_reported() {
    let name = "listener.name.client.plain.sasl.jaas.config";
    for (written, reported) in [("p\u{e4}ss", vec![name]), ("p\\u00e4ss", vec![])] {
        let config = with(&format!("{name}={PLAIN} user_app=\"{written}\";")).expect("valid");
        assert!(config.sasl.listeners["CLIENT"].passwords["app"].is("p\u{e4}ss"));
        assert_eq!(Vec::from_iter(config.settings().read_differently_by_java()), reported);
    }
}

#[test]
fn a_missing_config_is_reported_with_the_file() {
    let error = load(b"node.id=1", b"").expect_err("no roles").to_string();
    assert!(error.starts_with("Missing required configuration process.roles"), "{error}");
    assert!(error.ends_with("server.properties"), "{error}");
}

#[test]
fn harmless_settings_are_accepted_and_reported_if_they_differ_from_the_default() {
    let assignor = "org.apache.kafka.coordinator.group.assignor";
    let classes = format!(
        "group.consumer.assignors={assignor}.RangeAssignor, {assignor}.UniformAssignor\n\
         group.share.assignors={assignor}.SimpleAssignor\n\
         ssl.engine.factory.class=org.apache.kafka.common.security.ssl.DefaultSslEngineFactory\n\
         group.coordinator.rebalance.protocols=streams, consumer,classic\n\
         unstable.api.versions.enable=FALSE"
    );
    let config = with(&classes).expect("valid");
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
        assert_eq!(with(line).expect(line).settings().inert().count(), 1, "{line}");
    }
    assert!(with("group.consumer.assignors=org.example.RangeAssignor").is_err());
}

#[test]
fn settings_for_absent_listeners_are_ignored_unless_access_could_widen() {
    let jaas = format!("listener.name.old.plain.sasl.jaas.config={PLAIN} user_old=x;");
    assert_eq!(users(&with(&jaas).expect("a leftover"), "CLIENT"), ["node"]);
    let misspelled = "listener.name.clinet.ssl.client.auth=required\n";
    let error = with(misspelled).expect_err("CLIENT would be open").to_string();
    assert!(error.contains("CLIENT has no such restriction"), "{error}");
    with(&format!("{misspelled}listener.name.client.ssl.client.auth=required")).expect("closed");
    let controller = "process.roles=controller\nlisteners=CONTROLLER://:9093\n\
        listener.security.protocol.map=CLIENT:SASL_SSL,CONTROLLER:SSL\n\
        listener.name.client.ssl.client.auth=required\n";
    with(&format!("{controller}{}", jaas.replace(".old.", ".client."))).expect("a shared file");
}

#[test]
fn the_config_precedes_the_listener_section_which_precedes_the_server_section() {
    let scram = "org.apache.kafka.common.security.scram.ScramLoginModule required username=s;";
    let jaas = format!(
        "{}client.KafkaServer {{ {scram} {PLAIN} user_a=first; {PLAIN} user_a=second user_b=x; }};\
         KafkaClient {{ {PLAIN} user_c=x; }};",
        server_section()
    );
    let config = load(NODE.as_bytes(), jaas.as_bytes()).expect("valid");
    assert_eq!(users(&config, "INNER"), ["node"]);
    assert_eq!(users(&config, "CLIENT"), ["a", "b"]);
    assert!(config.sasl.listeners["CLIENT"].passwords["a"].is("first"));
    let Some(Credentials::Fixed(login)) = &config.sasl.to_brokers else { panic!("no login") };
    assert!(login.user == "node" && login.password.is("hunter2"));
    assert!(!format!("{config:?}").contains("hunter2"));
    let inline = format!("{NODE}listener.name.client.plain.sasl.jaas.config={PLAIN} user_d=x;");
    assert_eq!(users(&load(inline.as_bytes(), jaas.as_bytes()).expect("valid"), "CLIENT"), ["d"]);
}

#[test]
fn a_broken_jaas_file_is_reported_only_if_it_is_needed() {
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
    load(open.as_bytes(), b"not a JAAS file").expect("not needed");
}
