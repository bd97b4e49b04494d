//! The objects of a Strimzi cluster and of its adoption.

use barnabas_crds::cluster::STRIMZI_CLUSTER;
use serde_json::Value;

use crate::error::{Error, Result};
use crate::kubernetes::{ApiKind, CLAIM, KAFKA_CLUSTER, Namespace, SECRET, SERVICE, items};

const GROUP: &str = "kafka.strimzi.io";
pub(super) const KAFKA: ApiKind = ApiKind::new(GROUP, "v1", "Kafka", "kafkas");
const POOL: ApiKind = ApiKind::new(GROUP, "v1", "KafkaNodePool", "kafkanodepools");
pub(super) const TOPIC: ApiKind = ApiKind::new(GROUP, "v1", "KafkaTopic", "kafkatopics");
const USER: ApiKind = ApiKind::new(GROUP, "v1", "KafkaUser", "kafkausers");
pub(super) const POD_SET: ApiKind =
    ApiKind::new("core.strimzi.io", "v1", "StrimziPodSet", "strimzipodsets");
const CONFIG_MAP: ApiKind = ApiKind::new("", "v1", "ConfigMap", "configmaps");
pub(super) const POLICY: ApiKind =
    ApiKind::new("networking.k8s.io", "v1", "NetworkPolicy", "networkpolicies");
pub(super) const STATEFUL_SET: ApiKind = ApiKind::new("apps", "v1", "StatefulSet", "statefulsets");

/// KafkaCluster annotation that is set from the first step that cannot be undone.
pub(super) const CONFIRMED: &str = "kafka.barnabas.dev/adoption-confirmed";
pub(super) const PAUSE: &str = "strimzi.io/pause-reconciliation";
/// Maximum number of concurrent requests.
pub(super) const REQUESTS: usize = 16;

/// The cluster to adopt.
pub(super) struct Scope {
    pub namespace: Namespace,
    pub name: String,
}

/// Has no `Debug`, because it holds private keys.
#[derive(Default)]
pub(super) struct Found {
    pub name: String,
    /// Null once it is deleted.
    pub kafka: Value,
    /// Barnabas's KafkaCluster.
    pub cluster: Option<Value>,
    pub pools: Vec<Value>,
    pub pod_sets: Vec<Value>,
    pub topics: Vec<Value>,
    pub users: Vec<Value>,
    pub claims: Vec<Value>,
    pub secrets: Vec<Value>,
    pub config_maps: Vec<Value>,
    /// The Services and NetworkPolicies of the nodes.
    pub services: Vec<Value>,
    pub policies: Vec<Value>,
}

/// A node of either kind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Node {
    pub id: i64,
    /// Name of its StrimziPodSet and StatefulSet.
    pub set: String,
    pub pod: String,
    pub roles: Vec<String>,
}

impl Found {
    pub(super) async fn read(Scope { namespace, name }: &Scope) -> Result<Self> {
        let cluster = namespace.find(KAFKA_CLUSTER, name).await?;
        let kafka = namespace.find(KAFKA, name).await?.unwrap_or_default();
        let is_other =
            |it: &Value| it["spec"]["adoption"].is_null() && annotation(it, CONFIRMED).is_none();
        if cluster.as_ref().is_some_and(is_other) {
            let text = format!("KafkaCluster {name} exists and was not adopted from Strimzi");
            return Err(Error::Failed(text));
        }
        if kafka.is_null() && cluster.is_none() {
            return Err(Error::NotFound(format!(
                "namespace {} has no Kafka {name} of Strimzi 1.2: check the name and -n",
                namespace.name
            )));
        }
        let labels = format!("{STRIMZI_CLUSTER}={name}");
        let of_nodes = format!("{labels},strimzi.io/name={name}-kafka");
        let select = async |kind, labels| match namespace.select(kind, labels).await {
            // Strimzi may have been uninstalled.
            Err(Error::NotFound(_)) => Ok(Vec::new()),
            other => other,
        };
        Ok(Self {
            name: name.clone(),
            kafka,
            cluster,
            pools: select(POOL, &labels).await?,
            pod_sets: select(POD_SET, &of_nodes).await?,
            topics: select(TOPIC, &labels).await?,
            users: select(USER, &labels).await?,
            claims: select(CLAIM, &of_nodes).await?,
            secrets: select(SECRET, &labels).await?,
            config_maps: select(CONFIG_MAP, &of_nodes).await?,
            services: select(SERVICE, &of_nodes).await?,
            policies: select(POLICY, &of_nodes).await?,
        })
    }

    pub(super) fn is_confirmed(&self) -> bool {
        self.cluster.as_ref().is_some_and(|it| annotation(it, CONFIRMED).is_some())
    }

    /// Without its Kafka, Strimzi neither starts nor stops a pod.
    pub(super) fn has_kafka(&self) -> bool {
        !self.kafka.is_null() && self.kafka["metadata"]["deletionTimestamp"].is_null()
    }

    /// Whether Strimzi is to run the node.
    pub(super) fn is_foreign(&self, id: i64) -> bool {
        self.cluster.as_ref().is_none_or(|it| foreign_nodes(it).contains(&id))
    }

    /// All nodes in the order of their replacement: brokers before controllers, and the highest ID
    /// first, because a StatefulSet can only grow at its ends.
    pub(super) fn nodes(&self) -> Vec<Node> {
        let of_pool = |pool: &Value, name: &str, ids: Vec<i64>| {
            let roles: Vec<String> =
                items(&pool["roles"]).filter_map(Value::as_str).map(str::to_owned).collect();
            let set = format!("{}-{name}", self.name);
            let node = |id| Node {
                id,
                pod: format!("{set}-{id}"),
                set: set.clone(),
                roles: roles.clone(),
            };
            Vec::from_iter(ids.into_iter().map(node))
        };
        let adopted = |pool: &Value| {
            let [first, count] =
                ["firstNodeId", "replicas"].map(|it| pool[it].as_i64().unwrap_or(0));
            of_pool(
                pool,
                pool["name"].as_str().unwrap_or_default(),
                (first..first + count).collect(),
            )
        };
        let mut nodes: Vec<Node> = match &self.cluster {
            Some(cluster) => items(&cluster["spec"]["nodePools"]).flat_map(adopted).collect(),
            None => self
                .pools
                .iter()
                .flat_map(|it| of_pool(&it["spec"], name_of(it), node_ids(it)))
                .collect(),
        };
        nodes.sort_by_key(|node| (node.roles.iter().any(|it| it == "controller"), -node.id));
        nodes
    }

    /// The pod that Strimzi is to run for a node.
    pub(super) fn listed_pod(&self, node: &Node) -> Option<&Value> {
        let set = named(&self.pod_sets, &node.set)?;
        items(&set["spec"]["pods"]).find(|pod| name_of(pod) == node.pod)
    }

    /// The PVCs with a node's name.
    pub(super) fn claims_of(&self, node: &Node) -> Vec<&Value> {
        let is_of_node = |claim: &&Value| {
            let volume =
                name_of(claim).strip_suffix(&node.pod).and_then(|it| it.strip_prefix("data-"));
            volume.is_some_and(|id| id.chars().all(|it| it.is_ascii_digit() || it == '-'))
        };
        self.claims.iter().filter(is_of_node).collect()
    }
}

/// The sorted IDs of a KafkaNodePool's nodes.
pub(super) fn node_ids(pool: &Value) -> Vec<i64> {
    let mut ids: Vec<i64> = items(&pool["status"]["nodeIds"]).filter_map(Value::as_i64).collect();
    ids.sort_unstable();
    ids
}

pub(super) fn foreign_nodes(cluster: &Value) -> Vec<i64> {
    items(&cluster["spec"]["adoption"]["foreignNodes"]).filter_map(Value::as_i64).collect()
}

pub(super) fn name_of(object: &Value) -> &str {
    object["metadata"]["name"].as_str().unwrap_or_default()
}

pub(super) fn named<'a>(objects: &'a [Value], name: &str) -> Option<&'a Value> {
    objects.iter().find(|it| name_of(it) == name)
}

pub(super) fn annotation<'a>(object: &'a Value, name: &str) -> Option<&'a str> {
    object["metadata"]["annotations"][name].as_str()
}
