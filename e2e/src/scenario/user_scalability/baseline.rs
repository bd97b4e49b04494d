//! How long the API server alone takes for the writes that new users cannot do without. No operator
//! is faster, and on a small machine they take most of the time.
//!
//! The writes go to a copy of the definition of KafkaUsers that no operator watches.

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

use super::{HANGS, MANY, WRITES, name_of, spec_of};
use crate::scenario::context::{READY_MAX, Stage};

/// The group of the copy.
const GROUP: &str = "bare.barnabas.dev";
/// The name of its definition.
const DEFINITION: &str = "kafkausers.bare.barnabas.dev";
/// The label of its Secrets.
const LABEL: &str = "bare.barnabas.dev/user";
/// The API server itself takes this finalizer away when it deletes in the background, as it does
/// with a namespace. Any other one would cost one more write for each resource, or block both.
const FINALIZER: &str = "foregroundDeletion";
/// Seconds that many users may take on any machine.
const GOAL: f64 = 15.0;
/// How many times as long as the API server alone they may take on a slow one.
const TIMES: f64 = 2.0;

/// The seconds that many users may take until all are Ready, and what to say of that goal. `alone`
/// is what the API server alone takes, if that was measured.
pub(super) fn goal(alone: Option<f64>) -> (f64, &'static str) {
    match alone.map(|seconds| (TIMES * seconds).round()) {
        Some(seconds) if seconds > GOAL => (seconds, ", twice what the API server alone takes"),
        _ => (GOAL, ""),
    }
}

/// Measures the seconds for as many resources as there are users at once, and removes them.
pub(super) fn measure(stage: &Stage<'_>) -> Result<f64> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let bare = runtime.block_on(Bare::new(stage))?;
    let written = define(stage).and_then(|()| runtime.block_on(bare.write_all()));
    // After a failure, too: the definition is there for all namespaces.
    let emptied = runtime.block_on(bare.remove_all());
    let delete = ["delete", "crd", DEFINITION, "--ignore-not-found", "--timeout=120s"];
    let removed = stage.kubectl(&delete);
    let seconds = written?;
    emptied?;
    removed?;
    stage.say(&format!("the API server alone, for the same writes  {seconds:.1} s"));
    Ok(seconds)
}

/// Defines the copy and waits until it is served. The first request takes longer than others: the
/// API server compiles the rules of the definition.
fn define(stage: &Stage<'_>) -> Result<()> {
    let manifest = fs::read_to_string(repository().join("manifests/crds/kafkausers.yaml"))?;
    stage.apply(&manifest.replace("kafka.barnabas.dev", GROUP))?;
    let is_served = || stage.kubectl(&["get", DEFINITION]).map(|_| true);
    let what = format!("{DEFINITION} is served");
    stage.kubernetes.until(&what, READY_MAX, is_served).map(|_| ())
}

/// Resources of the copy, and their Secrets.
struct Bare {
    kind: ApiResource,
    users: Api<DynamicObject>,
    secrets: Api<Secret>,
}

impl Bare {
    async fn new(stage: &Stage<'_>) -> Result<Self> {
        let client = stage.kubernetes.client().await?;
        let kind = ApiResource::from_gvk(&GroupVersionKind::gvk(GROUP, "v1alpha1", "KafkaUser"));
        let users = Api::namespaced_with(client.clone(), &stage.namespace, &kind);
        Ok(Self { kind, users, secrets: Api::namespaced(client, &stage.namespace) })
    }

    /// Returns the seconds that it takes.
    async fn write_all(&self) -> Result<f64> {
        let begun = Instant::now();
        let written = futures::stream::iter(0..MANY)
            .map(|number| self.write(number))
            .buffer_unordered(WRITES)
            .try_for_each(|()| ready(Ok(())));
        timeout(HANGS, written).await.context("the writes without an operator")??;
        Ok(begun.elapsed().as_secs_f64())
    }

    /// Creates a resource as a person does, and writes what the operator does for it.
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

    /// The Secrets go first: otherwise the garbage collector deletes them one by one, while users
    /// are measured.
    async fn remove_all(&self) -> Result<()> {
        let (background, ours) = (DeleteParams::background(), ListParams::default().labels(LABEL));
        let secrets = self.secrets.delete_collection(&background, &ours).await;
        let users = self.users.delete_collection(&background, &ListParams::default()).await;
        secrets?;
        users?;
        Ok(())
    }
}

/// What the operator says of a user that is Ready.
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
    fn only_a_slow_api_server_gives_users_more_time() {
        assert_eq!(goal(None), (15.0, ""));
        assert_eq!(goal(Some(5.0)), (15.0, ""));
        assert_eq!(goal(Some(14.9)), (30.0, ", twice what the API server alone takes"));
    }
}
