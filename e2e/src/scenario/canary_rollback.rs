//! Applies harmful changes under load. Each must stop at the canary, be rolled back and be
//! explained. A harmless change must reach all nodes, although the operator is killed meanwhile.

use std::time::Duration;

use barnabas_crds::KafkaCluster;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::Connection;
use barnabas_testkit::{ensure, image};
use barnabas_wire::api::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use k8s_openapi::api::core::v1::Pod;
use serde_json::{Value, json};

use crate::scenario::brokers::{Brokers, THREE_NODE_POOL};
use crate::scenario::context::{Fixture, READY_TIMEOUT, cluster_with, cluster_with_pools};
use crate::scenario::operator;
use crate::scenario::watch::{PodHistory, Watch, ensure_always_ready};

const CLUSTER: &str = "canary";
const SINGLE: &str = "single";
/// A listener for which the operator has neither credentials nor standing network access.
const RESTRICTED: &str = "  - name: clients
    port: 9092
    tls: true
    authentication: {type: scram-sha-512}
    networkPolicy: [shop]
";
/// Timeout for a phase to be reached. The operator waits a minute for an image.
const PHASE_TIMEOUT: Duration = Duration::from_secs(240);
/// `ConfigResource.Type` of a broker.
const BROKER_RESOURCE: i8 = 4;

/// Three brokers under a Java producer.
pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    fixture.apply(&cluster_with_pools(CLUSTER, THREE_NODE_POOL))?;
    fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
    let brokers = Brokers::new(fixture, CLUSTER);
    brokers.create_topic("")?;
    let watch_pods =
        || Watch::<Pod>::start(&fixture.kubernetes, &fixture.namespace, &brokers.label());
    let watch = || Watch::<KafkaCluster>::start(&fixture.kubernetes, &fixture.namespace, "");
    let mut load = brokers.java_load()?;
    for (change, reason, restarts) in [
        (json!({"image": image::BUSYBOX}), "CrashLoopBackOff", 2),
        (json!({"config": {"socket.request.max.bytes": 100}}), "ProbeFailed", 2),
        (json!({"config": {"max.connections": 1}}), "ProbeFailed", 0),
    ] {
        let (pods, states) = (watch_pods()?, watch()?);
        fixture.patch_spec(CLUSTER, &change)?;
        await_rollback(fixture, CLUSTER, reason).context(change.to_string())?;
        let canary = &await_phase(fixture, CLUSTER, "RolledBack")?["canary"];
        check_restored(fixture, brokers, &change)?;
        fixture.patch_spec(CLUSTER, &json!({"image": null, "config": null}))?;
        brokers.await_healthy(3)?;
        fixture.log(&format!("{change}: {}", load.mark()?));

        let (pods, states) = (PodHistory::from_events(&pods.finish()?), states.finish()?);
        let expected = vec![format!("{CLUSTER}-brokers-{canary}"); restarts];
        ensure!(pods.names() == expected, "{change} restarted {:?}", pods.names());
        let mut phases = states.iter().map(|it| json!(it.object.status)["rollout"]["phase"].take());
        ensure!(phases.all(|phase| phase != "Progressing"), "{change} went beyond the canary");
        ensure_always_ready(&states)?;
    }

    let pods = watch_pods()?;
    fixture.patch_spec(CLUSTER, &json!({"config": {"num.partitions": 2}}))?;
    for phase in ["Soaking", "Progressing"] {
        await_phase(fixture, CLUSTER, phase)?;
        operator::kill_without_lease(fixture)?;
    }
    fixture.log(&await_phase(fixture, CLUSTER, "Succeeded")?.to_string());
    brokers.await_healthy(3)?;
    PodHistory::from_events(&pods.finish()?).ensure_each_replaced(3, &(1..=1))?;
    let leftover = brokers.topic("__barnabas_probe").unwrap_or_default();
    ensure!(leftover.is_empty(), "the probe topic still exists");
    let events = fixture.kubectl(&["get", "events", "--field-selector=reason=RolledBack"])?;
    ensure!(events.matches("probes failed").count() == 3, "expected three reports: {events}");
    load.verify().map(|_| ())
}

/// Checks that the spec still has `change`, while every broker runs without it.
fn check_restored(fixture: &Fixture<'_>, brokers: Brokers<'_>, change: &Value) -> Result<()> {
    let spec = &fixture.get(&format!("kafkacluster/{CLUSTER}"))?["spec"];
    let is_kept =
        ["image", "config"].iter().all(|it| change[it].is_null() || spec[it] == change[it]);
    ensure!(is_kept, "the operator changed the spec: {spec}");
    fixture.kubernetes.until("all brokers run the last good revision", READY_TIMEOUT, || {
        let all = brokers.list()?;
        for broker in &all {
            let resources = vec![DescribeConfigsResource {
                resource_type: BROKER_RESOURCE,
                resource_name: broker.id.to_string(),
                configuration_keys: None,
            }];
            let request = DescribeConfigsRequest { resources, ..Default::default() };
            let mut connection = Connection::open(&format!("{}:9092", broker.address))?;
            let results = connection.request(&request, 4)?.results;
            for (name, harmful) in change["config"].as_object().into_iter().flatten() {
                let config = results.iter().flat_map(|it| &it.configs).find(|it| it.name == *name);
                let is_restored = config.is_some_and(|it| it.value != Some(harmful.to_string()));
                ensure!(is_restored, "broker {} has {config:?}", broker.id);
            }
        }
        Ok(all.len() == 3)
    })?;
    Ok(())
}

/// A single node, which has no other broker to be compared with or managed through.
pub(super) fn single_node(fixture: &Fixture<'_>) -> Result<()> {
    let pool = "  - {name: brokers, replicas: 1, storage: {size: 1Gi}}\n";
    fixture.apply(&cluster_with(SINGLE, RESTRICTED, pool))?;
    fixture.await_reconciled(SINGLE, READY_TIMEOUT)?;
    fixture.patch_spec(SINGLE, &json!({"config": {"message.max.bytes": 512}}))?;
    let report = await_phase(fixture, SINGLE, "Succeeded")?;
    ensure!(report["probes"].as_i64() > report["failedProbes"].as_i64(), "{report}");
    for (name, value, cause) in [
        ("max.connections", 1, "did not accept 2 connections"),
        ("socket.request.max.bytes", 100, "producing and fetching"),
    ] {
        fixture.patch_spec(SINGLE, &json!({"config": {name: value}}))?;
        let message = await_rollback(fixture, SINGLE, "ProbeFailed")?;
        ensure!(message.contains(cause) && message.contains(name), "{message}");
        fixture.patch_spec(SINGLE, &json!({"config": {name: null}}))?;
        fixture.await_reconciled(SINGLE, READY_TIMEOUT)?;
    }
    Ok(())
}

/// Waits until the current spec has been rolled back, and returns the message of `Stalled`.
pub(super) fn await_rollback(fixture: &Fixture<'_>, cluster: &str, reason: &str) -> Result<String> {
    let report = await_phase(fixture, cluster, "RolledBack")?;
    let message = fixture.until_condition(cluster, "Stalled", reason, READY_TIMEOUT)?;
    fixture.log(&format!("after {} s: {message}", report["durationSeconds"]));
    ensure!(message.contains("was rolled back"), "{message}");
    Ok(message)
}

/// Waits until the rollout of the current spec is in `phase`, and returns `status.rollout`.
fn await_phase(fixture: &Fixture<'_>, cluster: &str, phase: &str) -> Result<Value> {
    let (object, mut report) = (format!("kafkacluster/{cluster}"), Value::Null);
    let what = format!("the rollout of {cluster} is {phase}");
    fixture.kubernetes.until_object(&fixture.namespace, &object, &what, PHASE_TIMEOUT, |it| {
        let status = &it["status"];
        report = status["rollout"].clone();
        ensure!(report["phase"] == phase, "{report} {}", status["conditions"]);
        Ok(status["observedGeneration"] == it["metadata"]["generation"])
    })?;
    Ok(report)
}
