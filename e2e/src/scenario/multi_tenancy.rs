//! A KafkaTenant grants another namespace limited topics and users on a cluster.

mod read_only;
mod tenant_cli;

use barnabas_testkit::error::{Failure, Result};
use barnabas_testkit::kubernetes::condition;
use barnabas_testkit::{ensure, process};
use serde_json::{Value, json};

use crate::scenario::context::{Fixture, READY_TIMEOUT, scram_cluster, topic_manifest};
use crate::scenario::user::User;

const CLUSTER: &str = "shared";

/// Onboards the tenant `shop` and exceeds its limits.
pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    fixture.apply(&scram_cluster(CLUSTER))?;
    fixture.await_ready(&format!("kafkacluster/{CLUSTER}"))?;
    fixture.apply(&topic_manifest(CLUSTER, "salaries", "  partitions: 1\n"))?;
    fixture.await_ready("kafkatopic/salaries")?;
    fixture.in_sibling("shop", |shop| in_shop(fixture, shop))
}

fn in_shop(fixture: &Fixture<'_>, shop: &Fixture<'_>) -> Result<()> {
    let tenant_topic = format!("{}.orders", shop.namespace);
    topic(fixture, shop, "orders", &tenant_topic, 2, 1_000_000)?;
    shop.await_rejected("kafkatopic/orders", "NotGranted")?;
    fixture.apply(&format!(
        "apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTenant
metadata: {{name: shop}}
spec:
  clusterRef: {{name: {CLUSTER}}}
  namespaceSelector:
    matchExpressions: [{{key: kubernetes.io/metadata.name, operator: In, values: [{}]}}]
  topicPrefixes: ['{{namespace}}.']
  limits: {{partitions: 3, storageBytes: 3M, producerByteRate: 1000000}}
",
        shop.namespace
    ))?;
    shop.await_ready("kafkatopic/orders")?;
    topic(fixture, shop, "foreign", "salaries", 1, 1_000_000)?;
    shop.await_rejected("kafkatopic/foreign", "TopicPrefix")?;
    for (name, partitions, bytes, rule) in
        [("wide", 2, 500_000, "PartitionLimit"), ("deep", 1, 1_000_001, "StorageLimit")]
    {
        topic(fixture, shop, name, &format!("{}.{name}", shop.namespace), partitions, bytes)?;
        shop.await_rejected(&format!("kafkatopic/{name}"), rule)?;
    }

    user(fixture, shop, "greedy", "'*'", 1_000)?;
    shop.await_rejected("kafkauser/greedy", "AclPrefix")?;
    user(fixture, shop, "app", &tenant_topic, 900_000)?;
    let app = User::load(shop, "app")?;
    user(fixture, shop, "fast", &tenant_topic, 200_000)?;
    shop.await_rejected("kafkauser/fast", "ProducerLimit")?;
    app.send(&tenant_topic, "ours\n")?;
    ensure!(app.receive(&tenant_topic)? == "ours\n", "the tenant does not get its own record back");
    let seen = app.topics()?;
    ensure!(seen == [tenant_topic.as_str()], "the tenant sees {seen:?}, not only its own topic");
    ensure!(app.receive("salaries").is_err(), "the tenant can read a foreign topic");
    ensure!(app.send("salaries", "theirs\n").is_err(), "the tenant can write a foreign topic");

    let uses = || -> Result<bool> {
        let tenant = fixture.get("kafkatenant/shop")?;
        let used = &tenant["status"]["namespaces"][0];
        let is_granted = condition(&tenant, "Ready")?["reason"] == "Granted";
        let is_counted = used["partitions"] == 2 && used["storageBytes"] == 2_000_000;
        if is_granted && used["name"] == shop.namespace.as_str() && is_counted {
            return Ok(true);
        }
        Err(Failure::new(tenant["status"].to_string()))
    };
    fixture.kubernetes.until("the KafkaTenant reports its usage", READY_TIMEOUT, uses)?;
    check_cli_usage(fixture, &shop.namespace)?;
    tenant_cli::run(fixture, shop, &tenant_topic)?;
    reports_grants(fixture, shop)?;
    read_only::run(fixture, shop, CLUSTER)?;
    let id = || Ok::<_, Failure>(fixture.get("kafkatopic/salaries")?["status"]["topicId"].clone());
    let before = id()?;
    shop.kubectl(&["delete", "kafkatopic", "foreign", "--timeout=30s"])?;
    fixture.await_topic_reconciled("salaries", READY_TIMEOUT)?;
    ensure!(id()? == before, "deleting the tenant's KafkaTopic deleted a foreign topic");
    fixture.kubectl(&["delete", "kafkatenant", "shop"])?;
    shop.await_rejected("kafkauser/app", "NotGranted")?;
    ensure!(app.receive(&tenant_topic).is_err(), "the user keeps its ACLs without a KafkaTenant");
    Ok(())
}

/// Statuses show the effective grant, and a second KafkaTenant for all namespaces gets warnings.
fn reports_grants(fixture: &Fixture<'_>, shop: &Fixture<'_>) -> Result<()> {
    let tenant = fixture.get("kafkatenant/shop")?;
    let limits = &tenant["status"]["effectiveGrant"]["limits"];
    ensure!(limits["storageBytes"] == 3_000_000 && limits["topics"] == "unlimited", "{limits}");
    let user = shop.get("kafkauser/app")?;
    let acl = user["status"]["effectiveGrant"]["acls"][0].as_str().unwrap_or_default();
    ensure!(acl.starts_with("Allow Read, Write from any host"), "the user's grant is {acl:?}");
    fixture.apply(&format!(
        "apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTenant
metadata: {{name: world}}
spec: {{clusterRef: {{name: {CLUSTER}}}, namespaceSelector: {{}}, topicPrefixes: [public.]}}
"
    ))?;
    let expected = format!("namespace {} is assigned to KafkaTenant shop", shop.namespace);
    let warns = || -> Result<bool> {
        let tenant = fixture.get("kafkatenant/world")?;
        let warning = condition(&tenant, "Warning")?;
        let names_namespace =
            warning["message"].as_str().is_some_and(|text| text.contains(&expected));
        ensure!(
            warning["reason"] == "AllNamespaces" && names_namespace,
            "the warning is {warning}"
        );
        Ok(true)
    };
    fixture.kubernetes.until("the KafkaTenant has warnings", READY_TIMEOUT, warns)?;
    fixture.kubectl(&["delete", "kafkatenant", "world"]).map(|_| ())
}

/// Checks that the CLI shows usage and limits.
fn check_cli_usage(fixture: &Fixture<'_>, tenant: &str) -> Result<()> {
    let top = ["top", "tenants", "--output", "json"];
    let shown = process::output(fixture.barnabas()?.args(top))?;
    let shown: Value = serde_json::from_str(&shown)?;
    let expected = json!({
        "name": tenant, "tenant": "shop", "of": "partitions", "used": 2, "limit": 3, "percent": 66,
    });
    let has_row = shown.as_array().is_some_and(|rows| rows.contains(&expected));
    ensure!(has_row, "the CLI shows {shown}");
    Ok(())
}

/// Applies a topic with the given partition count and `retention.bytes`.
fn topic(
    fixture: &Fixture<'_>,
    shop: &Fixture<'_>,
    name: &str,
    in_kafka: &str,
    partitions: i32,
    bytes: i32,
) -> Result<()> {
    let cluster = format!("{CLUSTER}, namespace: {}", fixture.namespace);
    let more = format!(
        "  topicName: {in_kafka}
  partitions: {partitions}
  config: {{retention.bytes: {bytes}}}
  deletionPolicy: Delete
"
    );
    shop.apply(&topic_manifest(&cluster, name, &more))
}

/// Applies a user with access to `topics` and a produce quota of `rate` bytes/s.
fn user(
    fixture: &Fixture<'_>,
    shop: &Fixture<'_>,
    name: &str,
    topics: &str,
    rate: u32,
) -> Result<()> {
    shop.apply(&format!(
        "apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {{name: {name}}}
spec:
  clusterRef: {{name: {CLUSTER}, namespace: {}}}
  authentication: {{type: scram-sha-512}}
  acls: [{{topics: [{topics}], operations: [Read, Write]}}]
  quotas: {{producerByteRate: {rate}}}
",
        fixture.namespace
    ))
}
