//! Rotates a KafkaUser's password with a grace period for the old one. The Secret's current
//! password must always authenticate. Also covers a user-provided password, `envFrom` and the
//! kubectl plugin.

mod secret_readers;
mod user_provided;

use std::collections::BTreeSet;
use std::thread;
use std::time::Duration;

use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::user_secret::UserFiles;
use serde_json::Value;

use crate::scenario::auth_probe::{self, Clients};
use crate::scenario::brokers::{Brokers, THREE_NODE_POOL};
use crate::scenario::context::{Fixture, READY_TIMEOUT, cluster_with, topic_manifest};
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
pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    fixture.apply(&cluster_with(CLUSTER, LISTENERS, THREE_NODE_POOL))?;
    fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
    fixture.apply(&topic_manifest(CLUSTER, TOPIC, "  partitions: 1\n"))?;
    fixture.await_ready(&format!("kafkatopic/{TOPIC}"))?;
    let old = User::create(fixture, CLUSTER, USER, "scram-sha-512", TOPIC)?;
    old.send(TOPIC, "by the old one\n")?;

    let (brokers, clients) = (Brokers::new(fixture, CLUSTER).list()?, [Clients::new(&old.files)?]);
    let replace = || {
        let request = r#"{"spec": {"authentication": {"rotation": {"request": 1}}}}"#;
        fixture.kubectl(&["patch", "kafkauser", USER, "--type=merge", "-p", request])?;
        replaced_once(fixture, &old, &clients[0])
    };
    let attempts = auth_probe::probe_during(replace, &brokers, &clients, PAUSE)?;
    fixture.log(&format!("{attempts} authentications during the rotation, none rejected"));
    let new = User::load(fixture, USER)?;
    new.send(TOPIC, "by the new one\n")?;
    let records = old.receive(TOPIC)?;
    ensure!(records == "by the old one\nby the new one\n", "these records came back: {records:?}");
    user_provided::replace(fixture, &brokers)?;
    secret_readers::rotate_twice(fixture)
}

/// Passes each Secret update to the clients immediately, until the rotation is complete.
fn replaced_once(fixture: &Fixture<'_>, old: &User<'_>, clients: &Clients) -> Result<()> {
    let dir = tempfile::tempdir()?;
    let first = old.files.text("password")?;
    let mut passwords = BTreeSet::from([first.clone()]);
    let mut take = |secret: &Value| -> Result<bool> {
        let files = UserFiles::write(secret, dir.path())?;
        clients.use_secret(&files)?;
        let password = files.text("password")?;
        let is_new = password != first;
        passwords.insert(password);
        Ok(is_new)
    };
    let (namespace, secret) = (&fixture.namespace, format!("secret/{USER}"));
    let what = "there is a new password";
    fixture.kubernetes.until_object(namespace, &secret, what, READY_TIMEOUT, &mut take)?;
    fixture.await_ready(&format!("kafkauser/{USER}"))?;
    thread::sleep(NEXT_RECONCILE);
    take(&fixture.get(&secret)?)?;
    ensure!(passwords.len() == 2, "the password was replaced {} times", passwords.len() - 1);
    Ok(())
}
