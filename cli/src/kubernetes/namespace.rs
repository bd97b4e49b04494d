//! Resources of a namespace, without their schemas: newer operators add fields.

use std::io;

use barnabas_runtime::network::PeerStream;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{
    ApiResource, DynamicObject, GroupVersionKind, ListParams, LogParams, Patch, PatchParams,
};
use kube::{Api, Client, ResourceExt};
use serde_json::{Value, json};

use super::resource::belongs_to;
use super::{failed, pods};
use crate::error::Result;
use crate::text::remark;

pub(crate) const KAFKA_CLUSTER: Kind = ours("KafkaCluster", "kafkaclusters");
pub(crate) const KAFKA_TOPIC: Kind = ours("KafkaTopic", "kafkatopics");
pub(crate) const KAFKA_USER: Kind = ours("KafkaUser", "kafkausers");
pub(crate) const KAFKA_TENANT: Kind = ours("KafkaTenant", "kafkatenants");
pub(crate) const POD: Kind = of_kubernetes("Pod", "pods");
pub(crate) const EVENT: Kind = of_kubernetes("Event", "events");
pub(super) const SECRET: Kind = of_kubernetes("Secret", "secrets");

/// Most objects of a kind that are looked at.
const OBJECTS_MAX: u32 = 5_000;
/// How much of a log is read, from its end.
const LINES_MAX: i64 = 2_000;
const LOG_MAX: i64 = 2 << 20;

/// A kind of resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Kind {
    group: &'static str,
    version: &'static str,
    pub name: &'static str,
    plural: &'static str,
}

/// A kind that the operator reconciles.
const fn ours(name: &'static str, plural: &'static str) -> Kind {
    Kind { group: "kafka.barnabas.dev", version: "v1alpha1", name, plural }
}

const fn of_kubernetes(name: &'static str, plural: &'static str) -> Kind {
    Kind { group: "", version: "v1", name, plural }
}

impl Kind {
    pub(crate) fn new(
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

/// A namespace of a Kubernetes.
pub(crate) struct Namespace {
    pub(super) client: Client,
    pub(super) name: String,
}

impl Namespace {
    pub(crate) async fn get(&self, kind: Kind, name: &str) -> Result<DynamicObject> {
        let found = self.api(kind).get(name).await;
        found.map_err(|error| failed(&format!("{} {name}", kind.name), &error))
    }

    /// Sets an annotation, or removes it. A dry run only asks whether that is allowed.
    pub(crate) async fn annotate(
        &self,
        (kind, name): (Kind, &str),
        (annotation, value): (&str, Option<&str>),
        is_dry_run: bool,
    ) -> Result<()> {
        let patch = json!({"metadata": {"annotations": {annotation: value}}});
        let parameters = PatchParams { dry_run: is_dry_run, ..PatchParams::default() };
        let patched = self.api(kind).patch(name, &parameters, &Patch::Merge(&patch)).await;
        patched.map_err(|error| failed(&format!("{} {name}", kind.name), &error))?;
        Ok(())
    }

    /// The Events about an object. Whoever may read it need not be allowed to see them.
    pub(crate) async fn events(&self, kind: Kind, name: &str) -> Vec<Value> {
        let about = format!("involvedObject.kind={},involvedObject.name={name}", kind.name);
        match self.api(EVENT).list(&ListParams::default().fields(&about)).await {
            Ok(listed) => listed.items.into_iter().map(|event| event.data).collect(),
            Err(error) => {
                remark(&failed("the Events", &error).to_string());
                Vec::new()
            }
        }
    }

    /// Its objects of a kind with these labels.
    pub(crate) async fn list(
        &self,
        kind: Kind,
        labels: Option<&str>,
    ) -> Result<Vec<DynamicObject>> {
        listed(&self.api(kind), kind, labels).await
    }

    /// All its objects of a kind, however many they are.
    pub(crate) async fn list_whole(&self, kind: Kind) -> Result<Vec<DynamicObject>> {
        let (api, all) = (self.api(kind), ListParams::default());
        let found = Box::pin(api.list(&all)).await;
        Ok(found.map_err(|error| failed(&format!("the {}s", kind.name), &error))?.items)
    }

    /// Its objects of a kind that belong to this KafkaCluster in it.
    pub(crate) async fn list_of(&self, kind: Kind, cluster: &str) -> Result<Vec<DynamicObject>> {
        let mut found = self.list(kind, None).await?;
        found.retain(|it| belongs_to(&it.data, cluster, &self.name));
        Ok(found)
    }

    /// Those with these labels in all namespaces.
    pub(crate) async fn list_everywhere(
        &self,
        kind: Kind,
        labels: &str,
    ) -> Result<Vec<DynamicObject>> {
        let api: Api<DynamicObject> = Api::all_with(self.client.clone(), &kind.resource());
        listed(&api, kind, Some(labels)).await
    }

    /// The last lines that a container wrote, or the one before it in the same pod.
    pub(crate) async fn log(
        &self,
        pod: &DynamicObject,
        container: &str,
        previous: bool,
    ) -> Result<String> {
        let part = LogParams {
            container: Some(container.to_owned()),
            previous,
            tail_lines: Some(LINES_MAX),
            limit_bytes: Some(LOG_MAX),
            ..LogParams::default()
        };
        let log = Box::pin(self.pods(pod).logs(&pod.name_any(), &part)).await;
        log.map_err(|error| failed("the log", &error))
    }

    /// A connection to a port of a pod.
    pub(crate) async fn connect(
        &self,
        pod: &DynamicObject,
        port: u16,
    ) -> io::Result<Box<dyn PeerStream>> {
        pods::connect(&self.pods(pod), &pod.name_any(), port).await
    }

    /// The pods of the namespace that a pod is in. The operator's has another one.
    fn pods(&self, pod: &DynamicObject) -> Api<Pod> {
        let namespace = pod.namespace().unwrap_or_else(|| self.name.clone());
        Api::namespaced(self.client.clone(), &namespace)
    }

    pub(super) fn api(&self, kind: Kind) -> Api<DynamicObject> {
        Api::namespaced_with(self.client.clone(), &self.name, &kind.resource())
    }
}

async fn listed(
    api: &Api<DynamicObject>,
    kind: Kind,
    labels: Option<&str>,
) -> Result<Vec<DynamicObject>> {
    let mut wanted = ListParams::default().limit(OBJECTS_MAX);
    wanted.label_selector = labels.map(str::to_owned);
    let found = Box::pin(api.list(&wanted)).await;
    let found = found.map_err(|error| failed(&format!("the {}s", kind.name), &error))?;
    if found.metadata.continue_.is_some_and(|next| !next.is_empty()) {
        let name = kind.name;
        remark(&format!("there are more than {OBJECTS_MAX} {name}s: the others are left out"));
    }
    Ok(found.items)
}
