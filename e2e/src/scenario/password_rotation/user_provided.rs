//! The owner of a KafkaUser chooses its password in a Secret of their own, and replaces it there.

use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::Connection;

use super::{CLUSTER, TOPIC};
use crate::scenario::brokers::Broker;
use crate::scenario::context::{READY_MAX, Stage};
use crate::scenario::user::User;

const USER: &str = "billing-app";
/// The Secret of the owner.
const CHOICE: &str = "billing-password";

/// Without `rotation`, the old password is refused as soon as the new one counts.
pub(super) fn replace(stage: &Stage<'_>, brokers: &[Broker]) -> Result<()> {
    let old = choose(stage, brokers, ("first-choice", 1_000_000))?;
    old.send(TOPIC, "by the first choice\n")?;
    let new = choose(stage, brokers, ("second-choice", 2_000_000))?;
    for broker in brokers {
        let answer = log_in(&old, broker);
        let is_refused =
            matches!(&answer, Err(it) if it.to_string().contains("failed to authenticate"));
        ensure!(is_refused, "with the old password, {} answers {answer:?}", broker.pod);
    }
    new.send(TOPIC, "by the second choice\n")?;
    let records = new.receive(TOPIC)?;
    let is_whole = records.ends_with("by the first choice\nby the second choice\n");
    ensure!(is_whole, "these records came back: {records:?}");
    Ok(())
}

/// Applies the Secret with this password and the KafkaUser with this quota, and waits until all
/// brokers let the user in.
fn choose<'a>(
    stage: &'a Stage<'a>,
    brokers: &[Broker],
    (password, rate): (&str, u32),
) -> Result<User<'a>> {
    // The operator reads the Secret again after a minute, or at once when the KafkaUser changes: so
    // the Secret comes first, and another quota with each password.
    stage.apply(&format!(
        "apiVersion: v1
kind: Secret
metadata: {{name: {CHOICE}}}
stringData: {{password: {password}}}
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {{name: {USER}}}
spec:
  clusterRef: {{name: {CLUSTER}}}
  authentication: {{type: scram-sha-256, passwordFrom: {{name: {CHOICE}}}}}
  acls: [{{topics: [{TOPIC}], operations: [Read, Write]}}]
  quotas: {{producerByteRate: {rate}}}
"
    ))?;
    let user = User::of(stage, USER)?;
    let login = [user.files.text("sasl.mechanisms")?, user.files.text("sasl.password")?];
    ensure!(login == ["SCRAM-SHA-256", password], "the Secret has the login {login:?}");
    let lets_in = || brokers.iter().try_for_each(|broker| log_in(&user, broker)).map(|()| true);
    stage.kubernetes.until("all brokers take the chosen password", READY_MAX, lets_in)?;
    Ok(user)
}

/// Tries once, at one broker: kcat would hide a refusal.
fn log_in(user: &User<'_>, broker: &Broker) -> Result<()> {
    let servers = user.files.text("bootstrap.servers")?;
    let (host, port) = servers.rsplit_once(':').context("bootstrap.servers without a port")?;
    let address = format!("{}:{port}", broker.address);
    Connection::open_to(&address, host, &user.files.access()?).map(|_| ())
}
