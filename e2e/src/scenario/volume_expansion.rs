//! Volumes expand without a broker restart, an unsatisfiable size can be corrected, and shrinking
//! is reported in the status and ignored.

use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use serde_json::json;

use crate::scenario::context::{Fixture, READY_TIMEOUT};

/// Expands from 1 GiB to 2 GiB after a mistaken 10 TiB. The test StorageClass only updates the
/// reported capacity, and does not grant 10 TiB.
pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    fixture.cluster("growing")?;
    let started = restart(fixture)?;
    resize(fixture, "10Ti")?;
    fixture.until_condition("growing", "Reconciling", "GrowingStorage", READY_TIMEOUT)?;
    resize(fixture, "2Gi")?;
    fixture.kubernetes.until("the claim has 2Gi", READY_TIMEOUT, || {
        let capacity = "jsonpath={.items[*].status.capacity.storage}";
        let sizes = fixture.kubectl(&["get", "persistentvolumeclaims", "-o", capacity])?;
        Ok(sizes.trim() == "2Gi")
    })?;
    fixture.await_ready("kafkacluster/growing")?;
    resize(fixture, "1Gi")?;
    let message =
        fixture.until_condition("growing", "Stalled", "StorageCannotShrink", READY_TIMEOUT)?;
    ensure!(message.contains("has 2Gi and cannot shrink"), "{message}");
    resize(fixture, "2Gi")?;
    fixture.await_reconciled("growing", READY_TIMEOUT)?;
    ensure!(fixture.pod_uid("growing")? == started, "the broker was restarted");
    Ok(())
}

/// Restarts the broker manually and returns the new pod's UID. The operator must not repeat the
/// restart when it recreates the StatefulSet for the larger volume.
fn restart(fixture: &Fixture<'_>) -> Result<String> {
    let before = fixture.pod_uid("growing")?;
    let sets = "kafka.barnabas.dev/cluster=growing";
    fixture.kubectl(&["rollout", "restart", "statefulset", "-l", sets])?;
    let is_new = || Ok(fixture.pod_uid("growing")? != before);
    fixture.kubernetes.until("the broker was restarted", READY_TIMEOUT, is_new)?;
    fixture.await_reconciled("growing", READY_TIMEOUT)?;
    fixture.pod_uid("growing")
}

fn resize(fixture: &Fixture<'_>, size: &str) -> Result<()> {
    let patch = json!([{"op": "replace", "path": "/spec/nodePools/0/storage/size", "value": size}]);
    let patch = patch.to_string();
    fixture.kubectl(&["patch", "kafkacluster", "growing", "--type", "json", "-p", &patch]).map(drop)
}
