//! The kinds and annotations of an adoption, and typed access to its objects.
//!
//! The types of custom resources have only the fields that decisions read: a whole `KafkaCluster`
//! would fail on an enum value of a newer operator. Edits are merge patches, which keep the rest.

use barnabas_crds::cluster::Adoption;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::Value;

use crate::error::{Error, Result};
use crate::kubernetes::{ApiKind, Namespace};

const GROUP: &str = "kafka.strimzi.io";
pub(super) const KAFKA: ApiKind = ApiKind::new(GROUP, "v1", "Kafka", "kafkas");
pub(super) const POOL: ApiKind = ApiKind::new(GROUP, "v1", "KafkaNodePool", "kafkanodepools");
pub(super) const TOPIC: ApiKind = ApiKind::new(GROUP, "v1", "KafkaTopic", "kafkatopics");
pub(super) const USER: ApiKind = ApiKind::new(GROUP, "v1", "KafkaUser", "kafkausers");
pub(super) const POD_SET: ApiKind =
    ApiKind::new("core.strimzi.io", "v1", "StrimziPodSet", "strimzipodsets");
pub(super) const ACCOUNT: ApiKind = ApiKind::new("", "v1", "ServiceAccount", "serviceaccounts");
pub(super) const CONFIG_MAP: ApiKind = ApiKind::new("", "v1", "ConfigMap", "configmaps");
pub(super) const POLICY: ApiKind =
    ApiKind::new("networking.k8s.io", "v1", "NetworkPolicy", "networkpolicies");
pub(super) const STATEFUL_SET: ApiKind = ApiKind::new("apps", "v1", "StatefulSet", "statefulsets");

/// KafkaCluster annotation that is set from the first step that cannot be undone.
pub(super) const CONFIRMED: &str = "kafka.barnabas.dev/adoption-confirmed";
/// PVC annotation with the pod that Strimzi ran on it.
pub(super) const SAVED_POD: &str = "kafka.barnabas.dev/strimzi-pod";
pub(super) const PAUSE: &str = "strimzi.io/pause-reconciliation";
/// Maximum number of concurrent requests.
pub(super) const REQUESTS: usize = 16;

pub(super) type Cluster = Resource<ClusterSpec, Status>;
/// One of Barnabas's resources, with its whole spec.
pub(super) type Manifest = Resource<Value, Status>;
pub(super) type Kafka = Resource<IgnoredAny, KafkaStatus>;
pub(super) type KafkaNodePool = Resource<Pool, PoolStatus>;
pub(super) type PodSet = Resource<PodSetSpec, PodSetStatus>;

/// An object of any kind. By default, only its metadata is read.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Resource<Spec = IgnoredAny, State = IgnoredAny> {
    pub kind: String,
    pub metadata: ObjectMeta,
    pub spec: Spec,
    pub status: State,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct ClusterSpec {
    pub adoption: Option<Adoption>,
    pub node_pools: Vec<Pool>,
}

/// A pool of a KafkaCluster, or the spec of a KafkaNodePool, which has no name and no IDs.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct Pool {
    pub name: String,
    pub roles: Vec<String>,
    pub first_node_id: i32,
    pub replicas: i32,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct Status {
    pub observed_generation: Option<i64>,
    pub conditions: Vec<Condition>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct KafkaStatus {
    pub cluster_id: Option<String>,
    /// Its form depends on Strimzi's version.
    pub cluster_security: Value,
    pub conditions: Vec<Condition>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct PoolStatus {
    pub node_ids: Vec<i32>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct PodSetSpec {
    /// JSON, because a patch replaces the whole list.
    pub pods: Vec<Value>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct PodSetStatus {
    pub pods: i32,
    pub current_pods: i32,
}

/// Strimzi omits fields that Kubernetes' type requires.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Condition {
    pub r#type: String,
    pub status: String,
    pub reason: Option<String>,
    pub message: String,
}

/// The cluster to adopt.
pub(super) struct Scope {
    pub namespace: Namespace,
    pub name: String,
}

impl Scope {
    pub(super) async fn find<T: DeserializeOwned>(
        &self,
        kind: ApiKind,
        name: &str,
    ) -> Result<Option<T>> {
        Box::pin(self.namespace.find(kind, name)).await?.as_ref().map(parse).transpose()
    }

    /// A kind without a CRD has no objects: Strimzi may have been uninstalled.
    pub(super) async fn select<T: DeserializeOwned>(
        &self,
        kind: ApiKind,
        labels: &str,
    ) -> Result<Vec<T>> {
        match self.namespace.select(kind, labels).await {
            Err(Error::NotFound(_)) => Ok(Vec::new()),
            listed => listed?.iter().map(parse).collect(),
        }
    }

    /// Like [`Namespace::edit`], with a typed object.
    pub(super) async fn edit<T: DeserializeOwned>(
        &self,
        kind: ApiKind,
        name: &str,
        edit: impl Fn(&T) -> Value,
    ) -> Result<Option<T>> {
        // An object that cannot be parsed gets no patch, and fails below.
        let patch = |object: &Value| parse::<T>(object).map_or(Value::Null, |it| edit(&it));
        Box::pin(self.namespace.edit(kind, name, patch)).await?.as_ref().map(parse).transpose()
    }

    /// Sends a merge patch, unless the object is gone.
    pub(super) async fn patch(&self, kind: ApiKind, name: &str, patch: Value) -> Result<()> {
        Box::pin(self.namespace.edit(kind, name, move |_| patch.clone())).await.map(drop)
    }
}

pub(super) fn parse<T: DeserializeOwned>(object: &Value) -> Result<T> {
    T::deserialize(object).map_err(|error| {
        let kind = object["kind"].as_str().unwrap_or("object");
        Error::Failed(format!("failed to read {kind} {}: {error}", name_of(object)))
    })
}

pub(super) fn name_of(object: &Value) -> &str {
    object["metadata"]["name"].as_str().unwrap_or_default()
}

pub(super) fn name_in(metadata: &ObjectMeta) -> &str {
    metadata.name.as_deref().unwrap_or_default()
}

pub(super) fn label<'a>(metadata: &'a ObjectMeta, key: &str) -> Option<&'a str> {
    metadata.labels.as_ref()?.get(key).map(String::as_str)
}

pub(super) fn annotation<'a>(metadata: &'a ObjectMeta, key: &str) -> Option<&'a str> {
    metadata.annotations.as_ref()?.get(key).map(String::as_str)
}

/// The condition of this type, if it is `True`.
pub(super) fn active<'a>(conditions: &'a [Condition], kind: &str) -> Option<&'a Condition> {
    conditions.iter().find(|it| it.r#type == kind && it.status == "True")
}
