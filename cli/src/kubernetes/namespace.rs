//! Untyped access to namespaced resources, which tolerates fields added by newer operators.

use std::io;

use barnabas_runtime::network::PeerStream;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{
    ApiResource, DynamicObject, GroupVersionKind, ListParams, LogParams, Patch, PatchParams,
};
use kube::{Api, Client, ResourceExt};
use serde_json::{Value, json};

use super::resource::belongs_to;
use super::{api_error, pods};
use crate::error::{Error, Result};
use crate::text::print_note;

pub(crate) const KAFKA_CLUSTER: ApiKind = custom_kind("KafkaCluster", "kafkaclusters");
pub(crate) const KAFKA_TOPIC: ApiKind = custom_kind("KafkaTopic", "kafkatopics");
pub(crate) const KAFKA_USER: ApiKind = custom_kind("KafkaUser", "kafkausers");
pub(crate) const KAFKA_SCHEMA: ApiKind = custom_kind("KafkaSchema", "kafkaschemas");
pub(crate) const KAFKA_TENANT: ApiKind = custom_kind("KafkaTenant", "kafkatenants");
pub(crate) const KAFKA_CONNECT: ApiKind = custom_kind("KafkaConnect", "kafkaconnects");
pub(crate) const KAFKA_CONNECTOR: ApiKind = custom_kind("KafkaConnector", "kafkaconnectors");
pub(crate) const KAFKA_MIRROR: ApiKind = custom_kind("KafkaMirror", "kafkamirrors");
pub(crate) const KAFKA_CLUSTER_LINK: ApiKind = custom_kind("KafkaClusterLink", "kafkaclusterlinks");
pub(crate) const POD: ApiKind = core_kind("Pod", "pods");
pub(crate) const CLAIM: ApiKind = core_kind("PersistentVolumeClaim", "persistentvolumeclaims");
pub(crate) const EVENT: ApiKind = core_kind("Event", "events");
pub(crate) const SECRET: ApiKind = core_kind("Secret", "secrets");
pub(crate) const SERVICE: ApiKind = core_kind("Service", "services");

/// Flux removes the fields of managers whose names start with `kubectl`.
const FIELD_MANAGER: &str = "barnabas";
/// Maximum number of objects in a list.
const OBJECTS_MAX: u32 = 5_000;
/// Limits on the log tail, in lines and bytes.
const LINES_MAX: i64 = 2_000;
const LOG_MAX: i64 = 2 << 20;

/// A Kubernetes group, version and kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ApiKind {
    group: &'static str,
    version: &'static str,
    pub name: &'static str,
    plural: &'static str,
}

/// A kind that the operator reconciles.
const fn custom_kind(name: &'static str, plural: &'static str) -> ApiKind {
    ApiKind { group: "kafka.barnabas.dev", version: "v1alpha1", name, plural }
}

const fn core_kind(name: &'static str, plural: &'static str) -> ApiKind {
    ApiKind { group: "", version: "v1", name, plural }
}

impl ApiKind {
    pub(crate) const fn new(
        group: &'static str,
        version: &'static str,
        name: &'static str,
        plural: &'static str,
    ) -> Self {
        Self { group, version, name, plural }
    }

    pub(crate) fn resource(self) -> ApiResource {
        let kind = GroupVersionKind::gvk(self.group, self.version, self.name);
        ApiResource::from_gvk_with_plural(&kind, self.plural)
    }
}

/// A Kubernetes client scoped to a namespace.
pub(crate) struct Namespace {
    pub(super) client: Client,
    pub name: String,
}

impl Namespace {
    /// Another namespace of the same Kubernetes cluster.
    pub(crate) fn other(&self, name: &str) -> Self {
        Self { client: self.client.clone(), name: name.to_owned() }
    }

    pub(crate) async fn get(&self, kind: ApiKind, name: &str) -> Result<DynamicObject> {
        let response = self.api(kind).get(name).await;
        response.map_err(|error| api_error(&format!("{} {name}", kind.name), &error))
    }

    /// Sets or removes an annotation, optionally as a server-side dry run.
    pub(crate) async fn annotate(
        &self,
        kind: ApiKind,
        name: &str,
        annotation: &str,
        value: Option<&str>,
        is_dry_run: bool,
    ) -> Result<()> {
        let patch = json!({"metadata": {"annotations": {annotation: value}}});
        let parameters = PatchParams { dry_run: is_dry_run, ..PatchParams::apply(FIELD_MANAGER) };
        let patched = self.api(kind).patch(name, &parameters, &Patch::Merge(&patch)).await;
        patched.map_err(|error| api_error(&format!("{} {name}", kind.name), &error))?;
        Ok(())
    }

    /// Returns the result of a merge patch or creation without storing it. Rejects unknown fields.
    pub(crate) async fn dry_run(
        &self,
        kind: ApiKind,
        name: &str,
        patch: &Value,
        exists: bool,
    ) -> Result<DynamicObject> {
        let parameters = PatchParams::apply(FIELD_MANAGER).dry_run().validation_strict();
        let patch = if exists { Patch::Merge(patch) } else { Patch::Apply(patch) };
        let patched = self.api(kind).patch(name, &parameters, &patch).await;
        patched.map_err(|error| api_error(&format!("{} {name}", kind.name), &error))
    }

    /// Lists an object's Events. A failure only prints a note, because RBAC may allow reading the
    /// object but not its Events.
    pub(crate) async fn events(&self, kind: ApiKind, name: &str) -> Vec<Value> {
        let field_selector =
            format!("involvedObject.kind={},involvedObject.name={name}", kind.name);
        match self.api(EVENT).list(&ListParams::default().fields(&field_selector)).await {
            Ok(list) => list.items.into_iter().map(|event| event.data).collect(),
            Err(error) => {
                print_note(&api_error("failed to list Events", &error).to_string());
                Vec::new()
            }
        }
    }

    /// Lists up to [`OBJECTS_MAX`] objects that match a label selector.
    pub(crate) async fn list(
        &self,
        kind: ApiKind,
        labels: Option<&str>,
    ) -> Result<Vec<DynamicObject>> {
        list_limited(&self.api(kind), kind, labels).await
    }

    /// Like [`Self::list`], but a kind without a CRD has no objects.
    pub(crate) async fn list_if_installed(&self, kind: ApiKind) -> Result<Vec<DynamicObject>> {
        match self.list(kind, None).await {
            Err(Error::NotFound(_)) => Ok(Vec::new()),
            other => other,
        }
    }

    /// Lists all objects of a kind, without a limit.
    pub(crate) async fn list_unlimited(&self, kind: ApiKind) -> Result<Vec<DynamicObject>> {
        list_all(&self.api(kind), kind).await
    }

    /// Like [`Self::list_unlimited`], across all namespaces.
    pub(crate) async fn list_everywhere(&self, kind: ApiKind) -> Result<Vec<DynamicObject>> {
        list_all(&Api::all_with(self.client.clone(), &kind.resource()), kind).await
    }

    /// Lists the objects that refer to the KafkaCluster `cluster` in this namespace.
    pub(crate) async fn list_for_cluster(
        &self,
        kind: ApiKind,
        cluster: &str,
    ) -> Result<Vec<DynamicObject>> {
        let mut response = self.list(kind, None).await?;
        response.retain(|it| belongs_to(&it.data, cluster, &self.name));
        Ok(response)
    }

    /// Lists the objects that match a label selector across all namespaces.
    pub(crate) async fn list_all_namespaces(
        &self,
        kind: ApiKind,
        labels: &str,
    ) -> Result<Vec<DynamicObject>> {
        let api: Api<DynamicObject> = Api::all_with(self.client.clone(), &kind.resource());
        list_limited(&api, kind, Some(labels)).await
    }

    /// Returns the log tail of a container, or of its `previous` instance.
    pub(crate) async fn log(
        &self,
        pod: &DynamicObject,
        container: &str,
        previous: bool,
    ) -> Result<String> {
        let params = LogParams {
            container: Some(container.to_owned()),
            previous,
            tail_lines: Some(LINES_MAX),
            limit_bytes: Some(LOG_MAX),
            ..LogParams::default()
        };
        let log = Box::pin(self.pods(pod).logs(&pod.name_any(), &params)).await;
        log.map_err(|error| api_error("failed to read logs", &error))
    }

    /// Opens a port-forward to a pod.
    pub(crate) async fn connect(
        &self,
        pod: &DynamicObject,
        port: u16,
    ) -> io::Result<Box<dyn PeerStream>> {
        pods::connect(&self.pods(pod), &pod.name_any(), port).await
    }

    /// Returns the Pod API for the namespace of `pod`, which may differ for operator pods.
    fn pods(&self, pod: &DynamicObject) -> Api<Pod> {
        let namespace = pod.namespace().unwrap_or_else(|| self.name.clone());
        Api::namespaced(self.client.clone(), &namespace)
    }

    pub(super) fn api(&self, kind: ApiKind) -> Api<DynamicObject> {
        Api::namespaced_with(self.client.clone(), &self.name, &kind.resource())
    }
}

async fn list_all(api: &Api<DynamicObject>, kind: ApiKind) -> Result<Vec<DynamicObject>> {
    let all = ListParams::default();
    let response = Box::pin(api.list(&all)).await;
    Ok(response
        .map_err(|error| api_error(&format!("failed to list {}s", kind.name), &error))?
        .items)
}

async fn list_limited(
    api: &Api<DynamicObject>,
    kind: ApiKind,
    labels: Option<&str>,
) -> Result<Vec<DynamicObject>> {
    let mut params = ListParams::default().limit(OBJECTS_MAX);
    params.label_selector = labels.map(str::to_owned);
    let response = Box::pin(api.list(&params)).await;
    let response =
        response.map_err(|error| api_error(&format!("failed to list {}s", kind.name), &error))?;
    if response.metadata.continue_.is_some_and(|next| !next.is_empty()) {
        let name = kind.name;
        print_note(&format!("list truncated to the first {OBJECTS_MAX} {name}s"));
    }
    Ok(response.items)
}
