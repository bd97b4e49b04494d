//! A cluster that takes its disks with it is deleted, and made again before they are gone: the new
//! one begins with new disks, and not with what it has seen of the old ones. One that never got a
//! disk need not be made again. One that is recreated on its disks revokes deleted users.

use std::fs;
use std::time::{Duration, Instant};

use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use serde_json::Value;

use crate::scenario::context::{READY_MAX, Stage, cluster_of, scram_cluster};
use crate::scenario::user::User;

const CLUSTER: &str = "anew";
const POOL: &str = "  - {name: brokers, replicas: 3, storage: {size: 1Gi, deleteClaim: true}}\n";
/// How long the old pods may take to end and the new ones to start, beside others that do.
const AGAIN_MAX: Duration = Duration::from_secs(120);

/// Twice the same manifest, without a pause.
pub(super) fn run(stage: &Stage<'_>) -> Result<()> {
    correct_the_class(stage)?;
    let manifest = cluster_of(CLUSTER, POOL);
    stage.apply(&manifest)?;
    stage.settled(CLUSTER, READY_MAX)?;
    let before = cluster_id(stage)?;
    let begun = Instant::now();
    stage.kubectl(&["delete", "kafkacluster", CLUSTER, "--wait=false"])?;
    stage.apply(&manifest)?;
    stage.settled(CLUSTER, AGAIN_MAX)?;
    stage.say(&format!("made again after {:.1} s", begun.elapsed().as_secs_f64()));
    ensure!(cluster_id(stage)? != before, "it took the id from disks that were being deleted");
    revoke_on_return(stage)
}

/// A KafkaUser is deleted while there is no KafkaCluster, whose disk still has its password.
fn revoke_on_return(stage: &Stage<'_>) -> Result<()> {
    let manifest = scram_cluster("kept");
    stage.apply(&manifest)?;
    let deleted = User::create(stage, ("kept", "deleted"), "scram-sha-512", "orders")?;
    let mut other = User::create(stage, ("kept", "other"), "scram-sha-512", "orders")?;
    stage.kubernetes.until("the user authenticates", READY_MAX, || deleted.is_let_in())?;
    stage.kubectl(&["delete", "kafkacluster", "kept", "--cascade=foreground", "--timeout=120s"])?;
    stage.kubectl(&["delete", "kafkauser", "deleted", "--timeout=60s"])?;
    stage.apply(&manifest)?;
    stage.settled("kept", AGAIN_MAX)?;
    stage.kubernetes.until("only the deleted user is rejected", READY_MAX, || {
        // The cluster has a new CA.
        other.renew()?;
        fs::copy(other.files.path("ca.crt"), deleted.files.path("ca.crt"))?;
        Ok(other.is_let_in()? && !deleted.is_let_in()?)
    })?;
    Ok(())
}

/// A claim waits for a storage class that does not exist, until the spec names the right one.
fn correct_the_class(stage: &Stage<'_>) -> Result<()> {
    let of_class = |class: &str| {
        let pool = format!("  - {{name: brokers, storage: {{size: 1Gi, class: {class}}}}}\n");
        cluster_of("mistyped", &pool)
    };
    stage.apply(&of_class("standart"))?;
    let until = |object: &str, what: &str, path: &str, value: Value| {
        let holds = |object: &Value| Ok(object.pointer(path) == Some(&value));
        stage.kubernetes.until_object(&stage.namespace, object, what, READY_MAX, holds)
    };
    let claim = "persistentvolumeclaim/data-mistyped-brokers-0";
    until(claim, "the claim waits for a disk", "/status/phase", "Pending".into())?;
    let disks = "/status/nodePools/0/disks";
    until("kafkacluster/mistyped", "the status says that it has no disk", disks, 0.into())?;
    stage.apply(&of_class("standard"))?;
    let took = stage.settled("mistyped", READY_MAX)?.as_secs_f64();
    stage.say(&format!("serves {took:.1} s after its storage class was corrected"));
    Ok(())
}

fn cluster_id(stage: &Stage<'_>) -> Result<String> {
    let cluster = stage.get(&format!("kafkacluster/{CLUSTER}"))?;
    let id = cluster["status"]["clusterId"].as_str();
    Ok(id.context("a cluster without an id")?.to_owned())
}
