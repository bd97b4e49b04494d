//! Rotates a KafkaUser's password with a grace period for the old one. The Secret's current
//! password must always authenticate. Also covers a user-provided password.

mod user_provided;

use std::collections::BTreeSet;
use std::thread;
use std::time::Duration;

use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::user_secret::UserFiles;
use serde_json::Value;

use crate::scenario::auth_probe::{self, Clients};
use crate::scenario::brokers::{Brokers, THREE};
use crate::scenario::context::{READY_TIMEOUT, Stage, cluster_with, topic_of};
use crate::scenario::user::User;

const CLUSTER: &str = "passwords";
const TOPIC: &str = "orders";
/// The operator looks for a listener with the same authentication as the KafkaUser.
const LISTENERS: &str =
    "  - {name: secure, port: 9093, tls: true, authentication: {type: scram-sha-512}}
  - {name: sha-256, port: 9094, tls: true, authentication: {type: scram-sha-256}}
";
const USER: &str = "orders-app";
/// Pause between probe connections to a broker, to limit CPU load.
const PAUSE: Duration = Duration::from_millis(50);
/// Time for another reconciliation of all users, which must not rotate the password again.
const NEXT_RECONCILE: Duration = Duration::from_secs(5);

/// Tests the old and the new Secret while a probe authenticates continuously.
pub(super) fn run(stage: &Stage<'_>) -> Result<()> {
    stage.apply(&cluster_with(CLUSTER, LISTENERS, THREE))?;
    stage.settled(CLUSTER, READY_TIMEOUT)?;
    stage.apply(&topic_of(CLUSTER, TOPIC, "  partitions: 1\n"))?;
    stage.ready(&format!("kafkatopic/{TOPIC}"))?;
    let old = User::create(stage, (CLUSTER, USER), "scram-sha-512", TOPIC)?;
    old.send(TOPIC, "by the old one\n")?;

    let (brokers, clients) = (Brokers::new(stage, CLUSTER).list()?, [Clients::new(&old.files)?]);
    let replace = || {
        let request = r#"{"spec": {"authentication": {"rotation": {"request": 1}}}}"#;
        stage.kubectl(&["patch", "kafkauser", USER, "--type=merge", "-p", request])?;
        replaced_once(stage, &old, &clients[0])
    };
    let attempts = auth_probe::during(replace, (&brokers, &clients, PAUSE))?;
    stage.say(&format!("{attempts} authentications during the rotation, none rejected"));
    let new = User::of(stage, USER)?;
    new.send(TOPIC, "by the new one\n")?;
    let records = old.receive(TOPIC)?;
    ensure!(records == "by the old one\nby the new one\n", "these records came back: {records:?}");
    user_provided::replace(stage, &brokers)
}

/// Passes each Secret update to the clients immediately, until the rotation is complete.
fn replaced_once(stage: &Stage<'_>, old: &User<'_>, clients: &Clients) -> Result<()> {
    let dir = tempfile::tempdir()?;
    let first = old.files.text("password")?;
    let mut passwords = BTreeSet::from([first.clone()]);
    let mut take = |secret: &Value| -> Result<bool> {
        let files = UserFiles::write(secret, dir.path())?;
        clients.take(&files)?;
        let password = files.text("password")?;
        let is_new = password != first;
        passwords.insert(password);
        Ok(is_new)
    };
    let (namespace, secret) = (&stage.namespace, format!("secret/{USER}"));
    let what = "there is a new password";
    stage.kubernetes.until_object(namespace, &secret, what, READY_TIMEOUT, &mut take)?;
    stage.ready(&format!("kafkauser/{USER}"))?;
    thread::sleep(NEXT_RECONCILE);
    take(&stage.get(&secret)?)?;
    ensure!(passwords.len() == 2, "the password was replaced {} times", passwords.len() - 1);
    Ok(())
}
