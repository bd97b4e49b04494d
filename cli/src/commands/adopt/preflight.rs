//! Runs `barnabas-broker preflight` on a volume while Kafka still uses it.

use k8s_openapi::api::core::v1::Pod;
use serde_json::{Value, json};

use super::found::Node;
use super::objects::{STATEFUL_SET, Scope, name_of, parse};
use super::wait::{self, Poll};
use crate::error::{Error, Result};
use crate::kubernetes::{POD, items};
use crate::text::print_note;

/// The reasons for which a container waits while all is well.
const STARTING: [&str; 2] = ["ContainerCreating", "PodInitializing"];

/// Returns `false` if only the cluster's health is in the way, which may pass. This also pulls the
/// image onto the node before Kafka stops.
pub(super) async fn run(scope: &Scope, node: &Node) -> Result<bool> {
    let namespace = &scope.namespace;
    let set = json!(namespace.get(STATEFUL_SET, &node.set).await?);
    let pod = pod(&set, &json!(namespace.get(POD, &node.pod).await?), node);
    let name = name_of(&pod);
    namespace.delete(POD, name).await?;
    wait::pod_gone(scope, name, "KafkaCluster").await?;
    namespace.create(POD, &pod).await?;
    let (ended, status) = wait::until(async || {
        let object = namespace.get(POD, name).await?;
        let status = parse::<Pod>(&json!(object))?.status.unwrap_or_default();
        if matches!(status.phase.as_deref(), Some("Succeeded" | "Failed")) {
            return Ok(Poll::Done((object, status)));
        }
        let container = status.container_statuses.into_iter().flatten().next();
        let waiting = container.and_then(|it| it.state?.waiting).unwrap_or_default();
        Ok(match waiting.reason.as_deref() {
            Some(reason) if !STARTING.contains(&reason) => {
                let message = json!(waiting.message);
                Poll::Stalled(format!("pod {name} cannot start: {reason}: {message}"))
            }
            _ => Poll::Pending(format!("running the preflight check of {}", node.pod)),
        })
    })
    .await?;
    let report = namespace.log(&ended, name_of_container(&pod), false).await;
    let report = report.unwrap_or_else(|error| format!("{error}; {}", json!(status.message)));
    namespace.delete(POD, name).await?;
    report.lines().filter(|it| !it.is_empty()).for_each(print_note);
    let is_passed = status.phase.as_deref() == Some("Succeeded");
    if is_passed || may_pass_later(&report) { Ok(is_passed) } else { Err(failed(node)) }
}

pub(super) fn may_pass_later(report: &str) -> bool {
    let mut blockers = report.lines().filter_map(|it| it.strip_prefix("blocker ")).peekable();
    blockers.peek().is_some() && blockers.all(|it| it.starts_with("[cluster]"))
}

pub(super) fn failed(node: &Node) -> Error {
    Error::Failed(format!("the preflight check failed, so Kafka still runs {}", node.pod))
}

fn name_of_container(pod: &Value) -> &str {
    pod["spec"]["containers"][0]["name"].as_str().unwrap_or_default()
}

/// The node's future pod, beside the `running` one. No Service selects it. The volume is read-only,
/// so that the kubelet changes neither its owners nor its SELinux labels.
///
/// Copies JSON, to keep the fields of a newer operator or Kubernetes.
fn pod(set: &Value, running: &Value, node: &Node) -> Value {
    let template = &set["spec"]["template"];
    let (mut spec, mut container) =
        (template["spec"].clone(), template["spec"]["containers"][0].clone());
    let is_config = |it: &&Value| {
        it.as_str().is_some_and(|it| it.starts_with("--config=") || it.starts_with("--override="))
    };
    let command = json!("preflight");
    container["args"] = [&command]
        .into_iter()
        .chain(items(&container["args"]).filter(is_config))
        .cloned()
        .collect();
    for field in ["startupProbe", "livenessProbe", "readinessProbe", "ports"] {
        container[field] = Value::Null;
    }
    // The node has no room for a second broker's requests.
    container["resources"]["requests"] = json!({"cpu": "1m", "memory": "16Mi"});
    let volume = name_of(&set["spec"]["volumeClaimTemplates"][0]);
    let claim = json!({"claimName": format!("{volume}-{}", node.pod), "readOnly": true});
    let data = json!({"name": volume, "persistentVolumeClaim": claim});
    spec["volumes"] = items(&spec["volumes"]).chain([&data]).cloned().collect();
    spec["containers"] = json!([container]);
    spec["nodeName"] = running["spec"]["nodeName"].clone();
    spec["restartPolicy"] = json!("Never");
    for field in ["affinity", "topologySpreadConstraints", "initContainers"] {
        spec[field] = Value::Null;
    }
    let mut owners = set["metadata"]["ownerReferences"].clone();
    if let Some(owner) = owners.get_mut(0) {
        owner["controller"] = json!(false);
    }
    let metadata = json!({
        "name": format!("{}-preflight", node.pod),
        "labels": {
            "apps.kubernetes.io/pod-index": node.id.to_string(),
            "sidecar.istio.io/inject": "false",
        },
        "annotations": template["metadata"]["annotations"],
        "ownerReferences": owners,
    });
    json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec})
}
