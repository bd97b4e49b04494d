//! Read-only access to another team's topics.

use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::kubernetes::condition;
use serde_json::{Value, json};

use crate::scenario::context::{Fixture, topic_manifest};
use crate::scenario::user::User;

const TOPIC: &str = "bank.rates";

/// Grants the KafkaTenant `shop` read-only access to `bank.`, and withdraws it.
pub(super) fn run(fixture: &Fixture<'_>, shop: &Fixture<'_>, cluster: &str) -> Result<()> {
    fixture.apply(&topic_manifest(cluster, TOPIC, "  partitions: 1\n"))?;
    fixture.await_ready(&format!("kafkatopic/{TOPIC}"))?;
    User::create(fixture, cluster, "bank", "scram-sha-512", TOPIC)?.send(TOPIC, "1.08\n")?;
    let grant = |prefixes: Value| {
        let patch = json!({"spec": {"readOnlyTopicPrefixes": prefixes}}).to_string();
        fixture.kubectl(&["patch", "kafkatenant", "shop", "--type=merge", "-p", &patch])
    };
    let apply_reader = |operation: &str, quotas: &str| {
        shop.apply(&format!(
            "apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {{name: reader}}
spec:
  clusterRef: {{name: {cluster}, namespace: {}}}
  authentication: {{type: scram-sha-512}}
  acls: [{{topics: ['bank.*'], operations: [{operation}]}}]
  quotas: {{producerByteRate: {quotas}}}
",
            fixture.namespace
        ))
    };

    grant(json!(["bank."]))?;
    apply_reader("Write", "2000000")?;
    shop.await_rejected("kafkauser/reader", "AclReadOnly")?;
    let rejected = shop.get("kafkauser/reader")?;
    let message = condition(&rejected, "Stalled")?["message"].to_string();
    ensure!(message.contains("(AclReadOnly, ProducerLimit)"), "a rule is missing in {message}");

    apply_reader("Read", "1000")?;
    let reader = User::load(shop, "reader")?;
    ensure!(reader.send(TOPIC, "0\n").is_err(), "the tenant can write a read-only topic");
    ensure!(reader.receive(TOPIC)? == "1.08\n", "the tenant cannot read a read-only topic");

    grant(Value::Null)?;
    shop.await_rejected("kafkauser/reader", "AclPrefix")?;
    ensure!(reader.receive(TOPIC).is_err(), "the tenant can read after the grant was withdrawn");
    shop.kubectl(&["delete", "kafkauser", "reader", "--timeout=30s"]).map(|_| ())
}
