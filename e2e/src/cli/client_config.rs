//! What `barnabas user config` prints, taken by the clients that it is for.

use std::fs;
use std::path::Path;
use std::process::Command;

use barnabas_testkit::broker::Broker;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::security_config::{ADMIN, Secured};
use barnabas_testkit::test_cluster::packages;
use barnabas_testkit::{clients, ensure, process, repository, system};
use tempfile::TempDir;

/// A shell, and other languages, would take some of it for something else.
const PASSWORD: &str = "it's $5 & 100%";
const PROTOCOL: &str = "SASL_SSL";
const TOPIC: &str = "seen";
/// The file with what was printed.
const FILE: &str = "settings";
/// Gives the variables of a shell to a client.
const FROM_SHELL: &str = ". ./settings && exec kcat -L -b \"$KAFKA_BOOTSTRAP_SERVERS\" \
    -X security.protocol=\"$KAFKA_SECURITY_PROTOCOL\" \
    -X sasl.mechanisms=\"$KAFKA_SASL_MECHANISMS\" \
    -X sasl.username=\"$KAFKA_SASL_USERNAME\" \
    -X sasl.password=\"$KAFKA_SASL_PASSWORD\" \
    -X ssl.ca.pem=\"$KAFKA_SSL_CA_PEM\"";
/// Behind the settings, which are a client for JavaScript.
const LISTS: &str = "
    const admin = kafka.admin();
    admin.connect()
        .then(() => admin.listTopics())
        .then((topics) => console.log(topics))
        .then(() => admin.disconnect())
        .catch((error) => { console.error(error); process.exit(1); });";

/// By TLS and with a password, each client finds the topic of a broker.
pub(super) fn are_taken(program: &Path, broker: &Path) -> Result<()> {
    packages::ensure(&[("kcat", "kcat")])?;
    let folder = TempDir::with_prefix("barnabas-settings-")?;
    let secured = Secured::create(folder.path(), PASSWORD)?.lines(PROTOCOL);
    let secured: Vec<&str> = secured.iter().map(String::as_str).collect();
    let broker = Broker::start(broker, folder.path(), &secured)?;
    let bootstrap = broker.bootstrap();
    let admin = folder.path().join("admin.properties");
    fs::write(&admin, of_admin(folder.path(), &bootstrap)?)?;
    let types = |line: &str| {
        let mut command = Command::new(program);
        process::output(command.arg("--properties").arg(&admin).args(line.split(' ')))
    };
    types(&format!("topic create {TOPIC}"))?;
    let lists = |client: &str, command: &mut Command| -> Result<()> {
        fs::write(folder.path().join(FILE), types(&format!("user config --for {client}"))?)?;
        // The settings of librdkafka name another file there.
        let found = process::output(command.current_dir(folder.path())).context(client)?;
        ensure!(found.contains(TOPIC), "{client}: there is {found:?}");
        Ok(())
    };
    let tool = ["org.apache.kafka.tools.TopicCommand", "--list", "--command-config", FILE];
    lists("java", system::java()?.args(tool).args(["--bootstrap-server", &bootstrap]))?;
    lists("librdkafka", Command::new("kcat").args(["-F", FILE, "-L"]))?;
    lists("env", Command::new("sh").args(["-c", FROM_SHELL]))?;
    let script = format!("{}{LISTS}", types("user config --for kafkajs")?);
    lists("kafkajs", clients::node(&repository().join("e2e/clients"))?.args(["-e", &script]))
}

/// The file that the administrator connects with.
fn of_admin(folder: &Path, bootstrap: &str) -> Result<String> {
    let authorities = fs::read_to_string(folder.join("ca.crt")).context("ca.crt")?;
    let authorities = authorities.trim().replace('\n', "\\n");
    Ok(format!(
        "bootstrap.servers={bootstrap}\n\
         security.protocol={PROTOCOL}\n\
         sasl.mechanism=PLAIN\n\
         sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
         username=\"{ADMIN}\" password=\"{PASSWORD}\";\n\
         ssl.truststore.type=PEM\n\
         ssl.truststore.certificates={authorities}\n"
    ))
}
