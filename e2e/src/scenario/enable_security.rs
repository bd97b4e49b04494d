//! Adds authenticated listeners to an open cluster, under load and with an operator outage. Then
//! removes the plaintext listener.

use std::process::Command;
use std::time::Duration;

use barnabas_crds::KafkaCluster;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::Connection;
use barnabas_testkit::{clients, ensure, process};
use k8s_openapi::api::core::v1::Pod;
use serde_json::json;

use crate::scenario::brokers::{Brokers, ClientTimeout, THREE_NODE_POOL};
use crate::scenario::context::{Fixture, READY_TIMEOUT, cluster_with_pools, topic_manifest};
use crate::scenario::operator;
use crate::scenario::user::User;
use crate::scenario::watch::{PodHistory, Watch, ensure_always_ready};

const CLUSTER: &str = "opened";
/// Timeout for all restarts, including the operator outage.
const ROLLOUT_TIMEOUT: Duration = Duration::from_secs(1_200);

pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    fixture.apply(&cluster_with_pools(CLUSTER, THREE_NODE_POOL))?;
    fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
    let brokers = Brokers::new(fixture, CLUSTER);
    brokers.create_topic("")?;

    let pods: Watch<Pod> = Watch::start(&fixture.kubernetes, &fixture.namespace, &brokers.label())?;
    let states: Watch<KafkaCluster> = Watch::start(&fixture.kubernetes, &fixture.namespace, "")?;
    let mut load = brokers.load(ClientTimeout::Default)?;
    load.mark()?;
    let open = json!({"name": "clients", "port": 9092});
    let secure = |name: &str, port: i32, type_: &str| {
        let authentication = json!({"type": type_});
        json!({"name": name, "port": port, "tls": true, "authentication": authentication})
    };
    let guarded = [secure("users", 9093, "scram-sha-512"), secure("partners", 9094, "tls")];
    fixture.patch_spec(CLUSTER, &json!({"listeners": [&open, &guarded[0], &guarded[1]]}))?;
    fixture.until_condition(CLUSTER, "Reconciling", "RollingUpdate", READY_TIMEOUT)?;
    operator::kill(fixture)?;
    let took = fixture.await_reconciled(CLUSTER, ROLLOUT_TIMEOUT)?.as_secs_f64();
    brokers.await_healthy(3)?;
    let wait = load.mark()?.as_secs_f64();
    fixture.log(&format!("secured after {took:.0} s, longest wait {wait:.2} s"));
    brokers.verify(load)?;
    PodHistory::from_events(&pods.finish()?).ensure_each_replaced(3, &(1..=1))?;
    ensure_always_ready(&states.finish()?)?;

    fixture.apply(&topic_manifest(CLUSTER, "orders", "  partitions: 1\n"))?;
    fixture.await_ready("kafkatopic/orders")?;
    let users = [("by-password", "scram-sha-512"), ("by-certificate", "tls")];
    let users = users.map(|(name, type_)| User::create(fixture, CLUSTER, name, type_, "orders"));
    let users: Vec<User<'_>> = users.into_iter().collect::<Result<_>>()?;
    java_opens_store(users.last().context("no user")?)?;
    fixture.patch_spec(CLUSTER, &json!({"listeners": guarded}))?;
    fixture.await_reconciled(CLUSTER, ROLLOUT_TIMEOUT)?;
    for (user, count) in users.iter().zip(1..) {
        user.send("orders", "a record\n")?;
        let read = user.receive("orders")?.lines().count();
        ensure!(read == count, "{read} records instead of {count}");
    }
    let address = brokers.list()?.first().context("no broker")?.address.clone();
    ensure!(
        Connection::open(&format!("{address}:9092")).is_err(),
        "the plaintext listener is still open"
    );
    Ok(())
}

/// Checks that `keytool` finds the user's key in the PKCS#12 store.
fn java_opens_store(user: &User<'_>) -> Result<()> {
    process::require(clients::JAVA)?;
    let mut keytool = Command::new("keytool");
    keytool.args(["-list", "-keystore"]).arg(user.files.path("user.p12"));
    keytool.arg("-storepass:file").arg(user.files.path("p12.password"));
    let listed = process::output(&mut keytool)?;
    ensure!(listed.contains("PrivateKeyEntry"), "user.p12 has no key for Java: {listed}");
    Ok(())
}
