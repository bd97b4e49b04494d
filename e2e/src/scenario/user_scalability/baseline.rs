//! Measures the API server's time for the writes that every new user requires. This is a lower
//! bound for any operator, and dominates on a small machine.
//!
//! The writes use a copy of the KafkaUser CRD that no operator watches.

use std::fs;
use std::future::ready;
use std::time::Instant;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::repository;
use futures::{StreamExt, TryStreamExt};
use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::api::{DeleteParams, ListParams, Patch, PatchParams, PostParams};
use kube::core::{ApiResource, DynamicObject, GroupVersionKind};
use kube::{Api, Resource, ResourceExt};
use serde_json::{Value, json};
use tokio::time::timeout;

use super::{MANY, name_of, spec_of};
use crate::scenario::bulk::{HANG_TIMEOUT, WRITES};
use crate::scenario::context::{Fixture, READY_TIMEOUT};

/// API group of the copied CRD.
const GROUP: &str = "bare.barnabas.dev";
/// Name of the copied CRD.
const DEFINITION: &str = "kafkausers.bare.barnabas.dev";
/// Label of the baseline's Secrets.
const LABEL: &str = "bare.barnabas.dev/user";
/// The API server removes this finalizer itself on background deletion, as used for namespaces. Any
/// other finalizer would cost an extra write per resource or block deletion.
const FINALIZER: &str = "foregroundDeletion";
/// Goal in seconds for creating [`MANY`] users.
const GOAL: f64 = 15.0;
/// Goal on slow machines, as a multiple of the baseline.
const BASELINE_FACTOR: f64 = 2.0;

/// Returns the goal in seconds and a note that explains it. `baseline` is in seconds, if measured.
pub(super) fn goal(baseline: Option<f64>) -> (f64, &'static str) {
    match baseline.map(|seconds| (BASELINE_FACTOR * seconds).round()) {
        Some(seconds) if seconds > GOAL => (seconds, ", twice what the API server alone takes"),
        _ => (GOAL, ""),
    }
}

/// Returns the seconds needed to write [`MANY`] resources, then removes them.
pub(super) fn measure(fixture: &Fixture<'_>) -> Result<f64> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let baseline = runtime.block_on(Baseline::new(fixture))?;
    let written = define(fixture).and_then(|()| runtime.block_on(baseline.write_all()));
    // Clean up even after a failure, because the CRD is cluster-scoped.
    let emptied = runtime.block_on(baseline.remove_all());
    let delete = ["delete", "crd", DEFINITION, "--ignore-not-found", "--timeout=120s"];
    let removed = fixture.kubectl(&delete);
    let seconds = written?;
    emptied?;
    removed?;
    fixture.log(&format!("the API server alone, for the same writes  {seconds:.1} s"));
    Ok(seconds)
}

/// Installs the CRD and waits until it is served. The first request is slow, because the API server
/// compiles the validation rules.
fn define(fixture: &Fixture<'_>) -> Result<()> {
    let manifest = fs::read_to_string(repository().join("manifests/crds/kafkausers.yaml"))?;
    fixture.apply(&manifest.replace("kafka.barnabas.dev", GROUP))?;
    let is_served = || fixture.kubectl(&["get", DEFINITION]).map(|_| true);
    let what = format!("{DEFINITION} is served");
    fixture.kubernetes.until(&what, READY_TIMEOUT, is_served).map(|_| ())
}

/// Resources of the copy, and their Secrets.
struct Baseline {
    kind: ApiResource,
    users: Api<DynamicObject>,
    secrets: Api<Secret>,
}

impl Baseline {
    async fn new(fixture: &Fixture<'_>) -> Result<Self> {
        let client = fixture.kubernetes.client().await?;
        let kind = ApiResource::from_gvk(&GroupVersionKind::gvk(GROUP, "v1alpha1", "KafkaUser"));
        let users = Api::namespaced_with(client.clone(), &fixture.namespace, &kind);
        Ok(Self { kind, users, secrets: Api::namespaced(client, &fixture.namespace) })
    }

    /// Returns the elapsed seconds.
    async fn write_all(&self) -> Result<f64> {
        let started_at = Instant::now();
        let written = futures::stream::iter(0..MANY)
            .map(|number| self.write(number))
            .buffer_unordered(WRITES)
            .try_for_each(|()| ready(Ok(())));
        timeout(HANG_TIMEOUT, written).await.context("the writes without an operator")??;
        Ok(started_at.elapsed().as_secs_f64())
    }

    /// Creates a resource and replays the operator's writes for it.
    async fn write(&self, number: u32) -> Result<()> {
        let name = name_of(number);
        let user = DynamicObject::new(&name, &self.kind).data(json!({"spec": spec_of(&name)}));
        let user = self.users.create(&PostParams::default(), &user).await?;
        let is_same = json!({"op": "test", "path": "/metadata/uid", "value": user.uid()});
        let finalizers = "/metadata/finalizers";
        let patch = json_patch(json!([
            is_same,
            {"op": "test", "path": finalizers, "value": null},
            {"op": "add", "path": finalizers, "value": [FINALIZER]},
        ]))?;
        self.users.patch(&name, &PatchParams::default(), &patch).await?;
        self.secrets.create(&PostParams::default(), &self.secret(&user)).await?;
        let status = json!({"op": "add", "path": "/status", "value": status(&name)});
        let patch = json_patch(json!([is_same, status]))?;
        self.users.patch_status(&name, &PatchParams::default(), &patch).await?;
        Ok(())
    }

    /// About as large as the operator's.
    fn secret(&self, user: &DynamicObject) -> Secret {
        let data = ["ca.crt", "client.properties", "ssl.ca.pem"]
            .map(|key| (key.to_owned(), ByteString(vec![b'x'; 2_048])));
        Secret {
            metadata: ObjectMeta {
                name: user.metadata.name.clone(),
                labels: Some([(LABEL.to_owned(), String::new())].into()),
                owner_references: user.controller_owner_ref(&self.kind).map(|owner| vec![owner]),
                ..ObjectMeta::default()
            },
            data: Some(data.into()),
            ..Secret::default()
        }
    }

    /// Deletes Secrets first, or the garbage collector would do so during the measurement.
    async fn remove_all(&self) -> Result<()> {
        let (background, selector) =
            (DeleteParams::background(), ListParams::default().labels(LABEL));
        let secrets = self.secrets.delete_collection(&background, &selector).await;
        let users = self.users.delete_collection(&background, &ListParams::default()).await;
        secrets?;
        users?;
        Ok(())
    }
}

/// The status of a Ready user.
fn status(name: &str) -> Value {
    json!({
        "observedGeneration": 1,
        "userName": name,
        "secretName": name,
        "conditions": [{
            "type": "Ready",
            "status": "True",
            "reason": "InSync",
            "message": "the user matches the spec",
            "observedGeneration": 1,
            "lastTransitionTime": "2026-01-01T00:00:00Z",
        }],
    })
}

fn json_patch(operations: Value) -> Result<Patch<()>> {
    Ok(Patch::Json(serde_json::from_value(operations)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn goal_scales_with_slow_baseline() {
        assert_eq!(goal(None), (15.0, ""));
        assert_eq!(goal(Some(5.0)), (15.0, ""));
        assert_eq!(goal(Some(14.9)), (30.0, ", twice what the API server alone takes"));
    }
}
