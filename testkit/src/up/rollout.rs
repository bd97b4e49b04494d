//! Waits for a KafkaCluster to run an image. Its `Ready` condition is not enough, since that also
//! holds before and during a rolling upgrade.

use std::time::Duration;

use crate::error::{Context, Result};
use crate::kubernetes::{Kubernetes, condition};
use crate::{ensure, fail};
use serde_json::Value;

/// Allows for the several rolling restarts that enable security on a cluster of earlier samples.
const TIMEOUT: Duration = Duration::from_secs(540);

/// Waits until all pods are ready with `image` and the operator is idle. Prints progress.
pub(super) fn wait(
    kubernetes: &Kubernetes,
    namespace: &str,
    name: &str,
    image: &str,
) -> Result<()> {
    let object = format!("kafkacluster/{name}");
    let cluster = || kubernetes.get(namespace, &object)?.context("the KafkaCluster is gone");
    if let Some(pinned) = cluster()?["spec"]["image"].as_str() {
        ensure!(pinned == image, "spec.image of {object} is {pinned}: remove it to deploy {image}");
    }
    let selector = format!("--selector=kafka.barnabas.dev/cluster={name}");
    let mut shown = 0;
    let waited = kubernetes.until("all brokers are updated and ready", TIMEOUT, || {
        let listed = kubernetes.kubectl(&["get", "pods", "-n", namespace, &selector, "-o=json"])?;
        let listed: Value = serde_json::from_str(&listed)?;
        let pods = listed["items"].as_array().context("no pod list")?;
        let updated = pods.iter().filter(|pod| is_updated(pod, image)).count();
        if updated != shown {
            println!("    {updated} of {} pods are updated and ready", pods.len());
            shown = updated;
        }
        Ok(updated > 0 && updated == pods.len() && is_reconciled(&cluster()?))
    });
    if let Err(error) = waited {
        let events = kubernetes.kubectl(&["get", "events,pods", "-n", namespace])?;
        fail!("{error}\nstatus of {object}: {:#}\n{events}", cluster()?["status"]);
    }
    Ok(())
}

fn is_updated(pod: &Value, image: &str) -> bool {
    let mut containers = pod["spec"]["containers"].as_array().into_iter().flatten();
    containers.any(|container| container["image"] == image) && holds(pod, "Ready")
}

fn is_reconciled(cluster: &Value) -> bool {
    cluster["status"]["observedGeneration"] == cluster["metadata"]["generation"]
        && holds(cluster, "Ready")
        && !holds(cluster, "Reconciling")
        && !holds(cluster, "Stalled")
}

fn holds(object: &Value, kind: &str) -> bool {
    condition(object, kind).is_ok_and(|condition| condition["status"] == "True")
}
