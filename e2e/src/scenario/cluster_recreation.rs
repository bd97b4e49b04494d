//! A cluster recreated while its PVCs are being deleted must start from new volumes. A cluster
//! whose PVC never bound can be fixed in place. A cluster recreated on retained volumes must revoke
//! deleted users.

use std::time::{Duration, Instant};

use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use serde_json::Value;

use crate::scenario::context::{Fixture, READY_TIMEOUT, cluster_with_pools, scram_cluster};
use crate::scenario::user::User;

const CLUSTER: &str = "anew";
const POOL: &str = "  - {name: brokers, replicas: 3, storage: {size: 1Gi, deleteClaim: true}}\n";
/// Timeout for old pods to terminate and new ones to start on a shared machine.
const RECREATE_TIMEOUT: Duration = Duration::from_secs(120);

/// Deletes the cluster and immediately reapplies its manifest.
pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    fix_storage_class(fixture)?;
    let manifest = cluster_with_pools(CLUSTER, POOL);
    fixture.apply(&manifest)?;
    fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
    let before = cluster_id(fixture)?;
    let started_at = Instant::now();
    fixture.kubectl(&["delete", "kafkacluster", CLUSTER, "--wait=false"])?;
    fixture.apply(&manifest)?;
    fixture.await_reconciled(CLUSTER, RECREATE_TIMEOUT)?;
    fixture.log(&format!("recreated after {:.1} s", started_at.elapsed().as_secs_f64()));
    ensure!(
        cluster_id(fixture)? != before,
        "reused the cluster id of PVCs that were being deleted"
    );
    revoke_on_return(fixture)
}

/// Deletes a KafkaUser while the KafkaCluster is absent and its volume still holds the password.
fn revoke_on_return(fixture: &Fixture<'_>) -> Result<()> {
    let manifest = scram_cluster("kept");
    fixture.apply(&manifest)?;
    let deleted = User::create(fixture, "kept", "deleted", "scram-sha-512", "orders")?;
    let other = User::create(fixture, "kept", "other", "scram-sha-512", "orders")?;
    fixture
        .kubernetes
        .until("the user authenticates", READY_TIMEOUT, || deleted.can_authenticate())?;
    fixture.kubectl(&[
        "delete",
        "kafkacluster",
        "kept",
        "--cascade=foreground",
        "--timeout=120s",
    ])?;
    fixture.kubectl(&["delete", "kafkauser", "deleted", "--timeout=60s"])?;
    fixture.apply(&manifest)?;
    fixture.await_reconciled("kept", RECREATE_TIMEOUT)?;
    fixture.kubernetes.until("only the deleted user is rejected", READY_TIMEOUT, || {
        // Both clients keep their CA file.
        Ok(other.can_authenticate()? && !deleted.can_authenticate()?)
    })?;
    Ok(())
}

/// Corrects a nonexistent storage class while the PVC is pending.
fn fix_storage_class(fixture: &Fixture<'_>) -> Result<()> {
    let with_class = |class: &str| {
        let pool = format!("  - {{name: brokers, storage: {{size: 1Gi, class: {class}}}}}\n");
        cluster_with_pools("mistyped", &pool)
    };
    fixture.apply(&with_class("standart"))?;
    let until = |object: &str, what: &str, path: &str, value: Value| {
        let holds = |object: &Value| Ok(object.pointer(path) == Some(&value));
        fixture.kubernetes.until_object(&fixture.namespace, object, what, READY_TIMEOUT, holds)
    };
    let claim = "persistentvolumeclaim/data-mistyped-brokers-0";
    until(claim, "the PVC is pending", "/status/phase", "Pending".into())?;
    let disks = "/status/nodePools/0/disks";
    until("kafkacluster/mistyped", "the status reports no volumes", disks, 0.into())?;
    fixture.apply(&with_class("standard"))?;
    let took = fixture.await_reconciled("mistyped", READY_TIMEOUT)?.as_secs_f64();
    fixture.log(&format!("serves {took:.1} s after its storage class was corrected"));
    Ok(())
}

fn cluster_id(fixture: &Fixture<'_>) -> Result<String> {
    let cluster = fixture.get(&format!("kafkacluster/{CLUSTER}"))?;
    let id = cluster["status"]["clusterId"].as_str();
    Ok(id.context("a cluster without an id")?.to_owned())
}
