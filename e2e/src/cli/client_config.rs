//! Checks that real clients accept the output of `barnabas user config`.

use std::fs;
use std::path::Path;
use std::process::Command;

use barnabas_testkit::broker::Broker;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::security_config::{ADMIN, SecurityConfig};
use barnabas_testkit::test_cluster::packages;
use barnabas_testkit::{clients, ensure, process, repository, system};
use tempfile::TempDir;

/// Contains characters that need escaping in shells and other languages.
const PASSWORD: &str = "it's $5 & 100%";
const PROTOCOL: &str = "SASL_SSL";
const TOPIC: &str = "seen";
/// The file that receives the output.
const FILE: &str = "settings";
/// Passes the shell variables to kcat.
const FROM_SHELL: &str = ". ./settings && exec kcat -L -b \"$KAFKA_BOOTSTRAP_SERVERS\" \
    -X security.protocol=\"$KAFKA_SECURITY_PROTOCOL\" \
    -X sasl.mechanisms=\"$KAFKA_SASL_MECHANISMS\" \
    -X sasl.username=\"$KAFKA_SASL_USERNAME\" \
    -X sasl.password=\"$KAFKA_SASL_PASSWORD\" \
    -X ssl.ca.pem=\"$KAFKA_SSL_CA_PEM\"";
/// Appended to the generated KafkaJS client to list topics.
const LISTS: &str = "
    const admin = kafka.admin();
    admin.connect()
        .then(() => admin.listTopics())
        .then((topics) => console.log(topics))
        .then(() => admin.disconnect())
        .catch((error) => { console.error(error); process.exit(1); });";

/// Checks that each client lists topics over TLS with a password.
pub(super) fn clients_accept(program: &Path, broker: &Path) -> Result<()> {
    packages::ensure(&[("kcat", "kcat")])?;
    let dir = TempDir::with_prefix("barnabas-settings-")?;
    let secured = SecurityConfig::create(dir.path(), PASSWORD)?.lines(PROTOCOL);
    let secured: Vec<&str> = secured.iter().map(String::as_str).collect();
    let broker = Broker::start(broker, dir.path(), &secured)?;
    let bootstrap = broker.bootstrap();
    let admin = dir.path().join("admin.properties");
    fs::write(&admin, admin_properties(dir.path(), &bootstrap)?)?;
    let run = |line: &str| {
        let mut command = Command::new(program);
        process::output(command.arg("--properties").arg(&admin).args(line.split(' ')))
    };
    run(&format!("topic create {TOPIC}"))?;
    let lists = |client: &str, command: &mut Command| -> Result<()> {
        fs::write(dir.path().join(FILE), run(&format!("user config --for {client}"))?)?;
        // The librdkafka settings refer to another file in this directory.
        let found = process::output(command.current_dir(dir.path())).context(client)?;
        ensure!(found.contains(TOPIC), "{client}: unexpected output {found:?}");
        Ok(())
    };
    let tool = ["org.apache.kafka.tools.TopicCommand", "--list", "--command-config", FILE];
    lists("java", system::java()?.args(tool).args(["--bootstrap-server", &bootstrap]))?;
    lists("librdkafka", Command::new("kcat").args(["-F", FILE, "-L"]))?;
    lists("env", Command::new("sh").args(["-c", FROM_SHELL]))?;
    let script = format!("{}{LISTS}", run("user config --for kafkajs")?);
    lists("kafkajs", clients::node(&repository().join("e2e/clients"))?.args(["-e", &script]))
}

/// Returns the admin's client properties.
fn admin_properties(dir: &Path, bootstrap: &str) -> Result<String> {
    let ca_pem = fs::read_to_string(dir.join("ca.crt")).context("ca.crt")?;
    let ca_pem = ca_pem.trim().replace('\n', "\\n");
    Ok(format!(
        "bootstrap.servers={bootstrap}\n\
         security.protocol={PROTOCOL}\n\
         sasl.mechanism=PLAIN\n\
         sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
         username=\"{ADMIN}\" password=\"{PASSWORD}\";\n\
         ssl.truststore.type=PEM\n\
         ssl.truststore.certificates={ca_pem}\n"
    ))
}
