//! Client settings against a broker with TLS and SASL: errors name the config to change, the
//! settings of a new user connect, and revoking or deleting the user closes its connections.

use std::fs;
use std::path::Path;
use std::process::Command;

use barnabas_security::sasl::{Mechanism, ScramMechanism};
use barnabas_testkit::broker::Broker;
use barnabas_testkit::cluster::until;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::Connection;
use barnabas_testkit::security_config::{ADMIN, SecurityConfig};
use barnabas_testkit::{ensure, process};
use serde_json::Value;
use tempfile::TempDir;

use super::VISIBLE_TIMEOUT;

const PROTOCOL: &str = "SASL_SSL";
const PASSWORD: &str = "secret";
const LOGIN_MODULE: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";

pub(super) fn check(program: &Path, broker: &Path) -> Result<()> {
    let dir = TempDir::with_prefix("barnabas-logins-")?;
    let security = SecurityConfig::create(dir.path(), PASSWORD)?;
    let secured = security.lines(PROTOCOL);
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
    let connect = |password: &str| {
        let scram = Mechanism::Scram(ScramMechanism::Sha512);
        let access = security.access(PROTOCOL, scram, "app", password);
        Connection::open_with(&broker.bootstrap(), &access)
    };
    revokes(
        |line| Ok(serde_json::from_str(&run(&admin, &format!("{line} --output json"))?)?),
        connect,
    )
}

/// A connection of `app` outlasts a password change, but not a revocation or a deletion.
fn revokes(
    run: impl Fn(&str) -> Result<Value>,
    connect: impl Fn(&str) -> Result<Connection>,
) -> Result<()> {
    let change_and_connect = || {
        let changed = run("user password app")?;
        let password = changed[0]["password"].as_str().context("no password")?;
        let mut connection = None;
        until("the new password works", VISIBLE_TIMEOUT, || {
            connection = Some(connect(password)?);
            Ok(None)
        })?;
        connection.context("no connection")
    };
    let (mut old, mut new) = (change_and_connect()?, change_and_connect()?);
    old.brokers().and(new.brokers())?;
    let listed = run("connection list app")?;
    let states = listed.as_array().into_iter().flatten().map(|it| &it["credential"]);
    ensure!(states.eq(["outdated", "current"]), "the connections are {listed}");
    run("user revoke app")?;
    ensure!(old.brokers().is_err() && new.brokers().is_err(), "a revoked connection works");
    let mut last = change_and_connect()?;
    run("user delete app")?;
    until("the deleted user's connection closes", VISIBLE_TIMEOUT, || {
        Ok(last.brokers().is_ok().then(|| "it is open".to_owned()))
    })?;
    Ok(())
}
