//! Removes the samples and the operator from a cluster that keeps running.

use std::time::Duration;

use crate::deployment::uninstall;
use crate::ensure;
use crate::error::Result;
use crate::kubernetes::Kubernetes;
use crate::progress::step;
use serde_json::Value;

const VOLUMES_TIMEOUT: Duration = Duration::from_secs(90);

/// Deletes the namespace and the operator, and waits until the provisioner has deleted the volumes.
pub(super) fn run(kubernetes: &Kubernetes, namespace: &str) -> Result<()> {
    step("delete the samples", || delete_namespace(kubernetes, namespace))?;
    step("uninstall the operator", || uninstall(kubernetes))?;
    let mut retained = Vec::new();
    step("wait for the deletion of the volumes", || {
        kubernetes.until("the volumes are deleted", VOLUMES_TIMEOUT, || {
            let listed = kubernetes.kubectl(&["get", "persistentvolumes", "-o", "json"])?;
            let listed = serde_json::from_str(&listed)?;
            retained = volumes(&listed, namespace, "Retain");
            let pending = volumes(&listed, namespace, "Delete");
            ensure!(
                pending.is_empty(),
                "the provisioner has not deleted {}. Delete these PVs and their directories, or a \
                 new cluster may find the old data: see docs/start/quickstart.md",
                pending.join(", ")
            );
            Ok(true)
        })
    })?;
    if retained.is_empty() {
        println!("operator, samples and their volumes are removed from the current cluster");
    } else {
        println!("operator and samples are removed; retained volumes: {}", retained.join(", "));
    }
    Ok(())
}

/// Deletes the pods before the namespace. Otherwise Kubernetes waits half a pod grace period before
/// rechecking whether the namespace is empty.
fn delete_namespace(kubernetes: &Kubernetes, namespace: &str) -> Result<()> {
    let scope = ["--all", "--timeout=60s", "-n", namespace];
    for command in [&["delete", "kafkaclusters"][..], &["wait", "pods", "--for=delete"]] {
        // Errors are ignored: the deletion of the namespace reports those that matter.
        let _ignored = kubernetes.kubectl(&[command, &scope].concat());
    }
    kubernetes.kubectl(&["delete", "namespace", namespace, "--ignore-not-found"]).map(|_| ())
}

/// The names and host paths of a namespace's PVs with the given reclaim policy.
fn volumes(list: &Value, namespace: &str, policy: &str) -> Vec<String> {
    let describe = |volume: &Value| {
        let name = volume["metadata"]["name"].as_str().unwrap_or_default();
        let path = volume["spec"]["hostPath"]["path"].as_str();
        path.map_or_else(|| name.to_owned(), |path| format!("{name} ({path})"))
    };
    let all = list["items"].as_array().into_iter().flatten();
    all.filter(|volume| volume["spec"]["claimRef"]["namespace"] == namespace)
        .filter(|volume| volume["spec"]["persistentVolumeReclaimPolicy"] == policy)
        .map(describe)
        .collect()
}
