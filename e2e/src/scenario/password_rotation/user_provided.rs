//! Sets and changes a KafkaUser's password through a user-provided Secret.

use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::Connection;

use super::{CLUSTER, TOPIC};
use crate::scenario::brokers::Broker;
use crate::scenario::context::{Fixture, READY_TIMEOUT};
use crate::scenario::user::User;

const USER: &str = "billing-app";
/// The user-provided Secret.
const PASSWORD_SECRET: &str = "billing-password";

/// Without `rotation`, the old password is rejected as soon as the new one takes effect.
pub(super) fn replace(fixture: &Fixture<'_>, brokers: &[Broker]) -> Result<()> {
    let old = set_password(fixture, brokers, "first-choice", 1_000_000)?;
    old.send(TOPIC, "by the first choice\n")?;
    let new = set_password(fixture, brokers, "second-choice", 2_000_000)?;
    for broker in brokers {
        let result = authenticate(&old, broker);
        let is_rejected =
            matches!(&result, Err(it) if it.to_string().contains("failed to authenticate"));
        ensure!(is_rejected, "with the old password, {} returned {result:?}", broker.pod);
    }
    new.send(TOPIC, "by the second choice\n")?;
    let records = new.receive(TOPIC)?;
    let is_complete = records.ends_with("by the first choice\nby the second choice\n");
    ensure!(is_complete, "these records came back: {records:?}");
    Ok(())
}

/// Applies the password and quota, and waits until the user can authenticate to all brokers.
fn set_password<'a>(
    fixture: &'a Fixture<'a>,
    brokers: &[Broker],
    password: &str,
    rate: u32,
) -> Result<User<'a>> {
    // The operator rereads the Secret after a minute or when the KafkaUser changes. So apply the
    // Secret first, and change the quota with each password.
    fixture.apply(&format!(
        "apiVersion: v1
kind: Secret
metadata: {{name: {PASSWORD_SECRET}}}
stringData: {{password: {password}}}
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {{name: {USER}}}
spec:
  clusterRef: {{name: {CLUSTER}}}
  authentication: {{type: scram-sha-256, passwordFrom: {{name: {PASSWORD_SECRET}}}}}
  acls: [{{topics: [{TOPIC}], operations: [Read, Write]}}]
  quotas: {{producerByteRate: {rate}}}
"
    ))?;
    let user = User::load(fixture, USER)?;
    let login = [user.files.text("sasl.mechanisms")?, user.files.text("sasl.password")?];
    ensure!(login == ["SCRAM-SHA-256", password], "the Secret has the login {login:?}");
    let all_accept =
        || brokers.iter().try_for_each(|broker| authenticate(&user, broker)).map(|()| true);
    fixture.kubernetes.until("all brokers accept the password", READY_TIMEOUT, all_accept)?;
    Ok(user)
}

/// Authenticates once to one broker. kcat's retries would hide a rejection.
fn authenticate(user: &User<'_>, broker: &Broker) -> Result<()> {
    let servers = user.files.text("bootstrap.servers")?;
    let (host, port) = servers.rsplit_once(':').context("bootstrap.servers without a port")?;
    let address = format!("{}:{port}", broker.address);
    Connection::open_with_server_name(&address, host, &user.files.access()?).map(|_| ())
}
