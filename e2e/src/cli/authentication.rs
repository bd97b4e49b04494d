//! Client settings against a broker with TLS and SASL: errors name the config to change, and the
//! settings of a new user connect.

use std::fs;
use std::path::Path;
use std::process::Command;

use barnabas_testkit::broker::Broker;
use barnabas_testkit::cluster::until;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::security_config::{ADMIN, SecurityConfig};
use barnabas_testkit::{ensure, process};
use tempfile::TempDir;

use super::VISIBLE_TIMEOUT;

const PROTOCOL: &str = "SASL_SSL";
const PASSWORD: &str = "secret";
const LOGIN_MODULE: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";

pub(super) fn check(program: &Path, broker: &Path) -> Result<()> {
    let dir = TempDir::with_prefix("barnabas-logins-")?;
    let secured = SecurityConfig::create(dir.path(), PASSWORD)?.lines(PROTOCOL);
    let secured: Vec<&str> = secured.iter().map(String::as_str).collect();
    let broker = Broker::start(broker, dir.path(), &secured)?;
    let (file, jaas) = (dir.path().join("client.properties"), dir.path().join("jaas.conf"));
    let login =
        |password: &str| format!("{LOGIN_MODULE} username=\"{ADMIN}\" password=\"{password}\";");
    fs::write(&jaas, format!("KafkaClient {{\n  {}\n}};\n", login(PASSWORD)))?;
    let run = |settings: &str, line: &str| -> Result<String> {
        fs::write(&file, settings)?;
        let mut command = Command::new(program);
        command.env("KAFKA_OPTS", format!("-Djava.security.auth.login.config={}", jaas.display()));
        process::output(command.arg("--properties").arg(&file).args(line.split(' ')))
    };
    let without_ca = format!(
        "bootstrap.servers={}\nsecurity.protocol={PROTOCOL}\nsasl.mechanism=PLAIN\n",
        broker.bootstrap()
    );
    let ca = dir.path().join("ca.crt");
    let admin = format!("{without_ca}ssl.truststore.location={}\n", ca.display());
    let wrong_password = format!("{admin}sasl.jaas.config={}\n", login("wrong"));
    let cases = [(without_ca, "ssl.truststore.location"), (wrong_password, "sasl.jaas.config")];
    for (settings, config) in cases {
        let error = run(&settings, "topic list")
            .err()
            .context("the bad settings were accepted")?
            .to_string();
        ensure!(error.contains(config) && !error.contains("security.protocol"), "{error}");
    }
    let app = run(&admin, "user create app")?;
    until("the new user connects", VISIBLE_TIMEOUT, || {
        Ok(run(&app, "topic list").err().map(|error| error.to_string()))
    })?;
    Ok(())
}
