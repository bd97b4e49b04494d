//! Upgrading the chart must not restart brokers. Uninstalling it must leave brokers running and
//! KafkaTopics deletable.

use barnabas_testkit::deployment;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::prometheus::Prometheus;
use barnabas_testkit::{ensure, repository};
use serde_json::{Value, json};

use crate::scenario::context::{Fixture, READY_TIMEOUT, scram_cluster, topic_manifest};
use crate::scenario::operator;

/// The operator image, retagged as a later version.
const NEXT: &str = "localhost/barnabas/operator:next";
/// Fires when no operator is active.
const DOWN: &str = "KafkaOperatorDown";
/// Fires when reconciliation keeps failing.
const FAILS: &str = "KafkaOperatorFails";
/// The operator's ClusterRole.
const ROLE: &str = "clusterrole/barnabas-operator";
/// The RBAC resource needed to update topic status.
const STATUS: &str = "kafkatopics/status";

/// The Helm arguments that render the plain manifests.
const RENDER: &[&str] = &[
    "template",
    "barnabas-operator",
    "charts/barnabas-operator",
    "--namespace",
    deployment::OPERATOR_NAMESPACE,
    "--set",
    "crds.enabled=false",
    // kubectl would apply hooks immediately.
    "--no-hooks",
    // Helm built from source defaults to a Kubernetes version that is too old for the chart.
    "--kube-version=1.34",
];

/// Upgrades, uninstalls and reinstalls the chart.
pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    check_plain_manifests(fixture)?;
    fixture.cluster("lasting")?;
    let before = fixture.pod_uid("lasting")?;
    // Another version of the operator; the brokers' image stays that of the chart.
    fixture.local_cluster.tag(deployment::OPERATOR_IMAGE, NEXT)?;
    deployment::install(&fixture.kubernetes, &["image.tag=next"])?;
    check_reconciles(fixture, 10_000_000)?;
    ensure!(
        fixture.pod_uid("lasting")? == before,
        "the upgrade of the operator restarted a broker"
    );

    let more = "  partitions: 1\n  deletionPolicy: Delete\n";
    fixture.apply(&topic_manifest("lasting", "abandoned", more))?;
    fixture.await_ready("kafkatopic/abandoned")?;
    let prometheus = monitor_operator(fixture)?;
    revoke_operator_permission(fixture, &prometheus)
        .context("an operator with a missing permission")?;

    deployment::uninstall(&fixture.kubernetes)?;
    ensure!(fixture.pod_uid("lasting")? == before, "the removal of the operator touched a broker");
    fixture
        .kubectl(&["delete", "kafkatopic", "abandoned", "--timeout=30s"])
        .context("a KafkaTopic cannot be deleted without the operator")?;
    let mut link = fixture.connect("lasting")?;
    ensure!(link.connection.partitions("abandoned")? == Some(1), "the Kafka topic was deleted too");
    link.connection.create_topic("meanwhile", 1, &[])?;
    delete_operator_namespace(fixture).context("an operator in its topics' namespace")?;
    fixture
        .in_sibling("own", |owner| {
            fixture.in_sibling("shop", |shop| with_tenant_namespaces(owner, shop))
        })
        .context("an operator with tenantNamespaces")?;
    prometheus.until_raised(DOWN)?;

    deployment::install(&fixture.kubernetes, &[])?;
    check_reconciles(fixture, 20_000_000)?;
    ensure!(fixture.pod_uid("lasting")? == before, "the new operator restarted a broker");
    // The new operator has a different address, so start a new Prometheus.
    monitor_operator(fixture).map(drop)
}

/// Starts a Prometheus and waits until it reports an active operator.
fn monitor_operator(fixture: &Fixture<'_>) -> Result<Prometheus> {
    let prometheus = Prometheus::with_chart_alerts(&operator::targets(fixture)?)?;
    prometheus.until_present("barnabas_operator_leader == 1")?;
    prometheus.until_resolved(DOWN)?;
    Ok(prometheus)
}

/// Changes a topic while the operator lacks permission to write its status, then restores the
/// permission. Does not wait for the alert to resolve, which takes 15 minutes.
fn revoke_operator_permission(fixture: &Fixture<'_>, prometheus: &Prometheus) -> Result<()> {
    let all = fixture.get(ROLE)?["rules"].clone();
    let mut rest = all.clone();
    for rule in rest.as_array_mut().into_iter().flatten() {
        if let Some(resources) = rule["resources"].as_array_mut() {
            resources.retain(|resource| resource != STATUS);
        }
    }
    ensure!(rest != all, "the operator has no permission on {STATUS}: {all}");
    let change = |object: &str, patch: &Value| {
        fixture.kubectl(&["patch", object, "--type=merge", "-p", &patch.to_string()])
    };
    change(ROLE, &json!({"rules": rest}))?;
    change("kafkatopic/abandoned", &json!({"spec": {"config": {"retention.ms": 3_600_000}}}))?;
    prometheus.until_raised(FAILS)?;
    change(ROLE, &json!({"rules": all}))?;
    fixture.await_topic_reconciled("abandoned", READY_TIMEOUT).map(|_| ())
}

/// A team installs and upgrades its own operator with a tool that ignores hook annotations, then
/// deletes the namespace. The uninstall hook is created with the rest and must do nothing.
fn delete_operator_namespace(fixture: &Fixture<'_>) -> Result<()> {
    fixture.in_sibling("team", upgrade_team_operator)
}

fn upgrade_team_operator(inner: &Fixture<'_>) -> Result<()> {
    let namespace = inner.namespace.as_str();
    let chart = repository().join("charts/barnabas-operator").display().to_string();
    let watched = format!("watchNamespaces={{{namespace}}}");
    let render = ["template", "team", &chart, "--namespace", namespace, "--kube-version=1.34"];
    let values = ["--set", "crds.enabled=false", "--set", &watched];
    let rendered = |more: &[&str]| inner.kubernetes.helm(&[&render[..], &values, more].concat());
    inner.apply(&rendered(&[])?)?;
    inner.cluster("own")?;
    inner.apply(&topic_manifest(
        "own",
        "guarded",
        "  partitions: 1\n  deletionPolicy: Delete\n",
    ))?;
    inner.await_ready("kafkatopic/guarded")?;
    inner.apply(&rendered(&["--set", "image.tag=next"])?).context("the upgrade")?;
    inner.kubectl(&["rollout", "status", "deployment/team", "--timeout=60s"])?;
    let topic = inner.get("kafkatopic/guarded")?;
    ensure!(topic["metadata"]["finalizers"][0].is_string(), "the topic was released: {topic}");
    Ok(())
}

/// An operator in `owner` manages the resources in `shop`, where it may not touch workloads.
fn with_tenant_namespaces(owner: &Fixture<'_>, shop: &Fixture<'_>) -> Result<()> {
    let (home, tenant) = (owner.namespace.as_str(), shop.namespace.as_str());
    let chart = repository().join("charts/barnabas-operator").display().to_string();
    let values =
        format!("crds.enabled=false,watchNamespaces={{{home}}},tenantNamespaces={{{tenant}}}");
    owner.kubernetes.helm(&["install", "small", &chart, "--namespace", home, "--set", &values])?;
    let rules = shop.get("role/small")?["rules"].to_string();
    for resource in ["statefulsets", "pods", "persistentvolumeclaims", "networkpolicies"] {
        ensure!(!rules.contains(resource), "the Role in {tenant} covers {resource}");
    }
    owner.apply(&(scram_cluster("shared") + "  schemaRegistry: {}\n"))?;
    owner.apply(&format!(
        "apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTenant
metadata: {{name: shop}}
spec:
  clusterRef: {{name: shared}}
  namespaceSelector: {{matchLabels: {{kubernetes.io/metadata.name: {tenant}}}}}
  topicPrefixes: [shop.]
"
    ))?;
    shop.apply(&format!(
        "apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaTopic
metadata: {{name: shop.orders}}
spec:
  clusterRef: {{name: shared, namespace: {home}}}
  deletionPolicy: Delete
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {{name: app}}
spec:
  clusterRef: {{name: shared, namespace: {home}}}
  authentication: {{type: scram-sha-512}}
  acls: [{{topics: [shop.orders], operations: [Read]}}]
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaSchema
metadata: {{name: shop.orders-key}}
spec:
  clusterRef: {{name: shared, namespace: {home}}}
  schemaFrom: {{configMapKeyRef: {{name: schemas, key: key}}}}
  deletionPolicy: Delete
"
    ))?;
    shop.kubectl(&["create", "configmap", "schemas", r#"--from-literal=key={"type": "long"}"#])?;
    owner.await_ready("kafkacluster/shared")?;
    shop.await_ready("kafkatopic/shop.orders")?;
    shop.await_ready("kafkauser/app")?;
    shop.await_ready("kafkaschema/shop.orders-key")?;
    shop.get("secret/app")?;
    check_connect_permissions(owner, "shared")?;
    // The finalizers must be removed before the Role is deleted with the namespace.
    let kinds = "kafkatopics,kafkausers,kafkaschemas";
    shop.kubectl(&["delete", kinds, "--all", "--timeout=60s"]).map(drop)
}

/// Checks that the chart provides the CRDs and RBAC rules for Kafka Connect. Starts no worker.
fn check_connect_permissions(fixture: &Fixture<'_>, cluster: &str) -> Result<()> {
    fixture.apply(&format!(
        "apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnect
metadata: {{name: idle}}
spec: {{clusterRef: {{name: {cluster}}}, replicas: 0}}
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaConnector
metadata: {{name: orphan}}
spec: {{connectRef: {{name: absent}}, class: Absent}}
---
apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaMirror
metadata: {{name: orphan}}
spec:
  connectRef: {{name: absent}}
  source: {{bootstrapServers: 'old.invalid:9092'}}
  topics: [orders]
"
    ))?;
    let (connect, user) = ("kafkaconnect/idle", "kafkauser/idle-connect");
    let orphans = ["kafkaconnector/orphan", "kafkamirror/orphan"];
    for object in [connect, user, "kafkatopic/idle-connect-configs"] {
        fixture.await_ready(object)?;
    }
    for object in orphans {
        let is_reported = "--for=jsonpath={.status.conditions[?(@.type==\"Reconciling\")].reason}=ConnectNotFound";
        fixture.kubectl(&["wait", object, is_reported, "--timeout=120s"])?;
    }
    // The user's finalizer must be removed while the operator still has its permissions.
    for object in [connect, user].into_iter().chain(orphans) {
        fixture.kubectl(&["delete", object, "--ignore-not-found", "--timeout=60s"])?;
    }
    Ok(())
}

/// Checks that the operator reconciles the cluster, using a change that needs no restart.
fn check_reconciles(fixture: &Fixture<'_>, throttle: i64) -> Result<()> {
    fixture.patch_spec("lasting", &json!({"replicationThrottle": throttle}))?;
    fixture.await_reconciled("lasting", READY_TIMEOUT).map(|_| ())
}

/// Checks that `manifests/operator.yaml` ends with the chart's default rendering.
fn check_plain_manifests(fixture: &Fixture<'_>) -> Result<()> {
    let chart = repository().join("charts/barnabas-operator").display().to_string();
    let mut arguments = RENDER.to_vec();
    arguments[2] = &chart;
    let rendered = fixture.kubernetes.helm(&arguments)?;
    let recorded = std::fs::read_to_string(repository().join("manifests/operator.yaml"))?;
    ensure!(
        recorded.trim_end().ends_with(rendered.trim()),
        "manifests/operator.yaml differs from the chart: regenerate it as its header describes"
    );
    Ok(())
}
