//! With `deleteClaim`, records survive a deleted StatefulSet and a hibernation. A suspended cluster
//! still revokes access, and a user that was deleted during the hibernation never gets in.

use barnabas_testkit::error::Result;
use barnabas_testkit::{ensure, process};
use serde_json::json;

use crate::scenario::context::{Fixture, READY_TIMEOUT, scram_cluster, topic_manifest};
use crate::scenario::user::User;

const CLUSTER: &str = "resting";
const CLAIM: &str = "persistentvolumeclaim/data-resting-brokers-0";
const POD: &str = "pod/resting-brokers-0";
const TOPIC: &str = "orders";

pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    fixture.apply(&scram_cluster(CLUSTER).replace("size: 1Gi", "size: 1Gi, deleteClaim: true"))?;
    fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
    fixture.apply(&topic_manifest(CLUSTER, TOPIC, "  partitions: 1\n"))?;
    fixture.await_ready(&format!("kafkatopic/{TOPIC}"))?;
    let user = User::create(fixture, CLUSTER, "app", "scram-sha-512", TOPIC)?;
    fixture
        .kubernetes
        .until("the user authenticates", READY_TIMEOUT, || user.can_authenticate())?;
    user.send(TOPIC, "kept\n")?;
    let deleted = User::create(fixture, CLUSTER, "deleted", "scram-sha-512", TOPIC)?;
    fixture
        .kubernetes
        .until("the second user authenticates", READY_TIMEOUT, || deleted.can_authenticate())?;
    let (claim, pod) = (fixture.uid(CLAIM)?, fixture.uid(POD)?);

    fixture.kubectl(&["delete", "statefulset", "resting-brokers"])?;
    fixture.await_recreated(POD, &pod, READY_TIMEOUT)?;
    fixture.patch_spec(CLUSTER, &json!({"hibernate": true}))?;
    let path = "jsonpath={.status.conditions[*].reason}";
    fixture.kubernetes.until("the cluster hibernates", READY_TIMEOUT, || {
        Ok(fixture.kubectl(&["get", "kafkacluster", CLUSTER, "-o", path])?.trim() == "Hibernated")
    })?;
    ensure!(fixture.get(POD).is_err(), "the hibernated cluster has a pod");
    fixture.kubectl(&["delete", "kafkauser", "deleted", "--timeout=60s"])?;
    wake(fixture, &deleted)?;
    ensure!(fixture.uid(CLAIM)? == claim, "the PVC was replaced");
    fixture.kubernetes.until("the record is readable", READY_TIMEOUT, || {
        Ok(user.receive(TOPIC).is_ok_and(|it| it.trim() == "kept"))
    })?;

    fixture.patch_spec(CLUSTER, &json!({"suspend": true}))?;
    fixture.until_condition(CLUSTER, "Reconciling", "Suspended", READY_TIMEOUT)?;
    fixture.kubectl(&["delete", "kafkauser", "app", "--timeout=60s"])?;
    fixture
        .kubernetes
        .until("the user is rejected", READY_TIMEOUT, || Ok(!user.can_authenticate()?))?;

    fixture.kubectl(&["delete", "kafkacluster", CLUSTER])?;
    fixture
        .kubernetes
        .until("the PVC is deleted", READY_TIMEOUT, || {
            Ok(fixture.kubectl(&["get", CLAIM, "--ignore-not-found"])?.trim().is_empty())
        })
        .map(drop)
}

/// Wakes the cluster, and tries the credentials of `deleted` until the cluster is ready.
fn wake(fixture: &Fixture<'_>, deleted: &User<'_>) -> Result<()> {
    fixture.patch_spec(CLUSTER, &json!({"hibernate": false}))?;
    let path = r#"jsonpath={.status.conditions[?(@.type=="Ready")].status}"#;
    let mut was_admitted = false;
    fixture.kubernetes.until("the cluster is ready", READY_TIMEOUT, || {
        let ready = fixture.kubectl(&["get", "kafkacluster", CLUSTER, "-o", path])?;
        let arguments = ["-L", "-m", "1", "-X", "reconnect.backoff.max.ms=100"];
        was_admitted |= process::output(deleted.kcat()?.args(arguments)).is_ok();
        Ok(ready.trim() == "True")
    })?;
    ensure!(!was_admitted, "the deleted user authenticated while the cluster woke");
    fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
    let path = "jsonpath={.data.released-token}";
    let token = fixture.kubectl(&["get", "configmap", "resting-brokers", "-o", path])?;
    ensure!(!token.trim().is_empty(), "the end of the client hold was not recorded");
    Ok(())
}
