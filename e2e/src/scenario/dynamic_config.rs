//! Dynamic configs reach a canary and then all brokers without a restart, and `metadata.version`
//! follows the spec.

mod metadata_version;

use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::Connection;
use barnabas_wire::api::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use serde_json::{Value, json};

use crate::scenario::brokers::{Broker, Brokers, THREE_NODE_POOL, TOPIC};
use crate::scenario::context::{Fixture, READY_TIMEOUT, cluster_with_pools};

const CLUSTER: &str = "tuned";
const HOUR: &str = "3600000";
const DAY: &str = "86400000";
const WEEK: &str = "604800000";
/// `ConfigResource.Type` of a broker.
const BROKER: i8 = 4;

/// Changes, removes and restores `log.retention.ms`.
pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    let manifest = cluster_with_pools(CLUSTER, THREE_NODE_POOL);
    let spec = format!("  config: {{log.retention.ms: {HOUR}}}\n  metadataVersion: '4.3'\n");
    fixture.apply(&format!("{manifest}{spec}"))?;
    let cluster = fixture.await_reconciled_cluster(CLUSTER, READY_TIMEOUT)?;
    let brokers = Brokers::new(fixture, CLUSTER);
    brokers.create_topic("")?;
    let pods = brokers.list()?;
    let retention = |expected| await_values(fixture, &pods, "retention.ms", expected);
    let reconcile = |spec: Value| {
        fixture.patch_spec(CLUSTER, &spec)?;
        fixture.await_reconciled(CLUSTER, READY_TIMEOUT)
    };
    set_by_hand(brokers, "", "log.roll.ms", DAY)?;
    for pod in &pods {
        set_by_hand(brokers, &pod.id.to_string(), "compression.type", "lz4")?;
    }

    let config = json!({"log.retention.ms": DAY, "compression.type": "zstd"});
    fixture.patch_spec(CLUSTER, &json!({"config": config, "rollout": {"soakSeconds": 3600}}))?;
    retention([HOUR, HOUR, DAY])?;
    reconcile(json!({"rollout": {"soakSeconds": 0}}))?;
    retention([DAY; 3])?;

    // The pods' config files still have the first value.
    reconcile(json!({"config": null}))?;
    retention([WEEK; 3])?;

    let interval = "group.share.assignment.interval.ms";
    let config = json!({"log.retention.ms": HOUR, interval: DAY});
    fixture.patch_spec(CLUSTER, &json!({"config": config}))?;
    await_stalled_by(fixture, interval)?;
    retention([WEEK; 3])?;
    reconcile(json!({"config": {interval: null}}))?;
    retention([HOUR; 3])?;

    let claims = fixture.kubectl(&["get", "pvc", "-o", "jsonpath={..annotations}"])?;
    ensure!(!claims.contains("dynamic-configs"), "overrides are left: {claims}");
    await_values(fixture, &pods, "segment.ms", [DAY; 3])?;
    await_values(fixture, &pods, "compression.type", ["lz4"; 3])?;
    metadata_version::raise_to_4_4(fixture, CLUSTER)?;
    ensure!(brokers.list()? == pods, "a dynamic config or metadataVersion restarted a broker");
    metadata_version::run(fixture, cluster["status"]["image"].as_str().context("no image")?)
}

/// Waits until the brokers report these values, in ascending order, for a config of [`TOPIC`].
fn await_values(
    fixture: &Fixture<'_>,
    pods: &[Broker],
    name: &str,
    expected: [&str; 3],
) -> Result<()> {
    let value = |pod: &Broker| {
        let mut connection = Connection::open(&format!("{}:9092", pod.address))?;
        connection.topic_config(TOPIC, name)?.context("the config has no value")
    };
    fixture.kubernetes.until(&format!("{name} is {expected:?}"), READY_TIMEOUT, || {
        let mut found = pods.iter().map(value).collect::<Result<Vec<_>>>()?;
        found.sort_unstable();
        ensure!(found == expected, "the brokers report {found:?}");
        Ok(true)
    })?;
    Ok(())
}

fn await_stalled_by(fixture: &Fixture<'_>, config: &str) -> Result<()> {
    let path = "jsonpath={.status.conditions[?(@.type==\"Stalled\")].message}";
    fixture.kubernetes.until(&format!("{config} is rejected"), READY_TIMEOUT, || {
        let message = fixture.kubectl(&["get", "kafkacluster", CLUSTER, "-o", path])?;
        ensure!(message.contains(config), "the Stalled message is {message:?}");
        Ok(true)
    })?;
    Ok(())
}

/// Sets a dynamic config of one broker, or of all if `broker` is empty.
fn set_by_hand(brokers: Brokers<'_>, broker: &str, name: &str, value: &str) -> Result<()> {
    let config =
        AlterableConfig { name: name.into(), config_operation: 0, value: Some(value.into()) };
    let resource = AlterConfigsResource {
        resource_type: BROKER,
        resource_name: broker.to_owned(),
        configs: vec![config],
    };
    let request =
        IncrementalAlterConfigsRequest { resources: vec![resource], validate_only: false };
    let response = brokers.query(|connection| connection.request(&request, 1))?;
    ensure!(response.responses.iter().all(|it| it.error_code.is_none()), "{response:?}");
    Ok(())
}
