//! Volumes expand without a broker restart, an unsatisfiable size can be corrected, and shrinking
//! is reported in the status and ignored.

use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use serde_json::json;

use crate::scenario::context::{READY_TIMEOUT, Stage};

/// Expands from 1 GiB to 2 GiB after a mistaken 10 TiB. The test StorageClass only updates the
/// reported capacity, and does not grant 10 TiB.
pub(super) fn run(stage: &Stage<'_>) -> Result<()> {
    stage.cluster("growing")?;
    let started = restart(stage)?;
    resize(stage, "10Ti")?;
    stage.until_condition("growing", "Reconciling", "GrowingStorage", READY_TIMEOUT)?;
    resize(stage, "2Gi")?;
    stage.kubernetes.until("the claim has 2Gi", READY_TIMEOUT, || {
        let capacity = "jsonpath={.items[*].status.capacity.storage}";
        let sizes = stage.kubectl(&["get", "persistentvolumeclaims", "-o", capacity])?;
        Ok(sizes.trim() == "2Gi")
    })?;
    stage.ready("kafkacluster/growing")?;
    resize(stage, "1Gi")?;
    let message =
        stage.until_condition("growing", "Stalled", "StorageCannotShrink", READY_TIMEOUT)?;
    ensure!(message.contains("has 2Gi and cannot shrink"), "{message}");
    resize(stage, "2Gi")?;
    stage.settled("growing", READY_TIMEOUT)?;
    ensure!(stage.pod_uid("growing")? == started, "the broker was restarted");
    Ok(())
}

/// Restarts the broker manually and returns the new pod's UID. The operator must not repeat the
/// restart when it recreates the StatefulSet for the larger volume.
fn restart(stage: &Stage<'_>) -> Result<String> {
    let before = stage.pod_uid("growing")?;
    let sets = "kafka.barnabas.dev/cluster=growing";
    stage.kubectl(&["rollout", "restart", "statefulset", "-l", sets])?;
    let is_new = || Ok(stage.pod_uid("growing")? != before);
    stage.kubernetes.until("the broker was restarted", READY_TIMEOUT, is_new)?;
    stage.settled("growing", READY_TIMEOUT)?;
    stage.pod_uid("growing")
}

fn resize(stage: &Stage<'_>, size: &str) -> Result<()> {
    let patch = json!([{"op": "replace", "path": "/spec/nodePools/0/storage/size", "value": size}]);
    let patch = patch.to_string();
    stage.kubectl(&["patch", "kafkacluster", "growing", "--type", "json", "-p", &patch]).map(drop)
}
