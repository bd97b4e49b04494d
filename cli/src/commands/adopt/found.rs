//! The observed state of a Strimzi cluster and of its adoption.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use barnabas_crds::cluster::STRIMZI_CLUSTER;
use k8s_openapi::api::core::v1::{Pod, PodSpec, Secret, Service};
use serde_json::Value;

use super::objects::{
    ACCOUNT, CONFIRMED, Cluster, KAFKA, Kafka, KafkaNodePool, PAUSE, POD_SET, POLICY, POOL, PodSet,
    Resource, SAVED_POD, STATEFUL_SET, Scope, TOPIC, USER, active, annotation, name_in, name_of,
    parse,
};
use crate::error::{Error, Result};
use crate::kubernetes::{CLAIM, KAFKA_CLUSTER, POD, SECRET, SERVICE};

/// The state that the next step depends on. Its size does not grow with the topics and users.
pub(super) struct Found {
    pub objects: Objects,
    pub kafka: Option<Kafka>,
    pub cluster: Option<Cluster>,
    pub pools: Vec<KafkaNodePool>,
    /// In the order of their replacement: brokers before controllers, and the highest ID first,
    /// because a StatefulSet can only grow at its ends.
    pub nodes: Vec<Node>,
    /// The ServiceAccounts of Strimzi's pods that no longer exist.
    pub missing_accounts: BTreeSet<String>,
}

/// The cluster's objects. Those that the converters read are JSON, and null if they do not exist.
#[derive(Default)]
pub(super) struct Objects {
    pub name: String,
    pub kafka: Value,
    pub cluster: Value,
    pub pools: Vec<Value>,
    pub pod_sets: Vec<PodSet>,
    pub pods: Vec<Resource>,
    pub claims: Vec<Resource>,
    pub services: Vec<Service>,
    pub policies: Vec<Resource>,
}

/// Strimzi's topics and users, and the Secrets by name. Has no `Debug`, because of private keys.
#[derive(Default)]
pub(super) struct Members {
    pub topics: Vec<Value>,
    pub users: Vec<Value>,
    pub secrets: BTreeMap<String, Secret>,
}

/// A node of either side.
pub(super) struct Node {
    pub id: i32,
    /// Name of its StrimziPodSet and StatefulSet.
    pub set: String,
    pub pod: String,
    pub roles: Vec<String>,
    /// Whether `spec.adoption` leaves the node to Strimzi.
    pub is_foreign: bool,
    /// The node's entry in the StrimziPodSet.
    pub listed: Option<Value>,
    /// The copy of that entry, which the command stores before it stops the node.
    pub saved: Option<Value>,
    /// The spec of the listed or the saved pod.
    pub strimzi_spec: PodSpec,
    /// The owner of the node's current pod.
    pub runner: Option<Side>,
    pub claims: Vec<String>,
    /// The Services that select only this node, and whose pod each selects.
    pub services: Vec<(String, Side)>,
}

/// One of the two operators.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Side {
    Strimzi,
    Barnabas,
}

impl Side {
    const BOTH: [Self; 2] = [Self::Strimzi, Self::Barnabas];

    /// The kind that owns this side's pods.
    pub(super) fn pod_owner(self) -> &'static str {
        if self == Self::Strimzi { POD_SET.name } else { STATEFUL_SET.name }
    }

    /// The label with the name of this side's pods. No label names both.
    pub(super) fn pod_label(self) -> &'static str {
        match self {
            Self::Strimzi => "strimzi.io/pod-name",
            Self::Barnabas => "statefulset.kubernetes.io/pod-name",
        }
    }
}

impl Found {
    pub(super) async fn read(scope: &Scope) -> Result<Self> {
        let (name, of_nodes) = (&scope.name, node_selector(&scope.name));
        let mut found = Self::new(Objects {
            name: name.clone(),
            cluster: scope.find(KAFKA_CLUSTER, name).await?.unwrap_or(Value::Null),
            kafka: scope.find(KAFKA, name).await?.unwrap_or(Value::Null),
            pools: scope.select(POOL, &format!("{STRIMZI_CLUSTER}={name}")).await?,
            pod_sets: scope.select(POD_SET, &of_nodes).await?,
            pods: scope.select(POD, &of_nodes).await?,
            claims: scope.select(CLAIM, &of_nodes).await?,
            services: scope.select(SERVICE, &of_nodes).await?,
            policies: scope.select(POLICY, &of_nodes).await?,
        })?;
        if found.kafka.is_none() && found.cluster.is_none() {
            return Err(Error::NotFound(format!(
                "namespace {} has no Kafka {name} of Strimzi 1.2: check the name and -n",
                scope.namespace.name
            )));
        }
        let accounts =
            found.nodes.iter().filter_map(|it| it.strimzi_spec.service_account_name.clone());
        for account in accounts.collect::<BTreeSet<_>>() {
            if scope.find::<Resource>(ACCOUNT, &account).await?.is_none() {
                found.missing_accounts.insert(account);
            }
        }
        Ok(found)
    }

    pub(super) fn new(objects: Objects) -> Result<Self> {
        let found = Self {
            kafka: parse(&objects.kafka)?,
            cluster: parse(&objects.cluster)?,
            pools: objects.pools.iter().map(parse).collect::<Result<_>>()?,
            objects,
            nodes: Vec::new(),
            missing_accounts: BTreeSet::new(),
        };
        let mut nodes = Vec::new();
        if let Some(cluster) = &found.cluster {
            for pool in &cluster.spec.node_pools {
                for id in pool.first_node_id..pool.first_node_id + pool.replicas {
                    nodes.push(found.node(&pool.name, &pool.roles, id)?);
                }
            }
        } else {
            for pool in &found.pools {
                for id in &pool.status.node_ids {
                    nodes.push(found.node(name_in(&pool.metadata), &pool.spec.roles, *id)?);
                }
            }
        }
        nodes.sort_by_key(|node| (node.is_controller(), Reverse(node.id)));
        Ok(Self { nodes, ..found })
    }

    fn node(&self, pool: &str, roles: &[String], id: i32) -> Result<Node> {
        let set = format!("{}-{pool}", self.objects.name);
        let pod = format!("{set}-{id}");
        let is_of_node = |claim: &&Resource| {
            let volume = name_in(&claim.metadata).strip_suffix(&pod);
            let id = volume.and_then(|it| it.strip_prefix("data-"));
            id.is_some_and(|id| id.chars().all(|it| it.is_ascii_digit() || it == '-'))
        };
        let claims = Vec::from_iter(self.objects.claims.iter().filter(is_of_node));
        let saved = claims.iter().find_map(|it| annotation(&it.metadata, SAVED_POD));
        let saved: Option<Value> = saved.and_then(|it| serde_json::from_str(it).ok());
        let entries = self.pod_set(&set).map(|it| &it.spec.pods);
        let listed = entries.into_iter().flatten().find(|it| name_of(it) == pod).cloned();
        let strimzi_pod = listed.as_ref().or(saved.as_ref()).map(parse::<Pod>).transpose()?;
        let current = self.objects.pods.iter().find(|it| name_in(&it.metadata) == pod);
        let owners = current.and_then(|it| it.metadata.owner_references.as_ref());
        let owns = |side: &Side| owners.into_iter().flatten().any(|it| it.kind == side.pod_owner());
        let service = |it: &Service| {
            let selector = it.spec.as_ref()?.selector.as_ref()?;
            let selects = |side: &Side| selector.get(side.pod_label()) == Some(&pod);
            Some((name_in(&it.metadata).to_owned(), Side::BOTH.into_iter().find(selects)?))
        };
        let is_foreign = self.cluster.as_ref().is_none_or(|cluster| {
            cluster.spec.adoption.as_ref().is_some_and(|it| it.foreign_nodes.contains(&id))
        });
        Ok(Node {
            id,
            roles: roles.to_vec(),
            is_foreign,
            strimzi_spec: strimzi_pod.and_then(|it| it.spec).unwrap_or_default(),
            runner: Side::BOTH.into_iter().find(owns),
            claims: claims.iter().map(|it| name_in(&it.metadata).to_owned()).collect(),
            services: self.objects.services.iter().filter_map(service).collect(),
            listed,
            saved,
            set,
            pod,
        })
    }

    pub(super) fn pod_set(&self, name: &str) -> Option<&PodSet> {
        self.objects.pod_sets.iter().find(|it| name_in(&it.metadata) == name)
    }

    /// Whether the KafkaCluster exists and has `spec.adoption`.
    pub(super) fn is_adopting(&self) -> bool {
        self.cluster.as_ref().is_some_and(|it| it.spec.adoption.is_some())
    }

    pub(super) fn is_confirmed(&self) -> bool {
        self.cluster.as_ref().is_some_and(|it| annotation(&it.metadata, CONFIRMED).is_some())
    }

    /// Without its Kafka, Strimzi neither starts nor stops a pod.
    pub(super) fn has_kafka(&self) -> bool {
        self.kafka.as_ref().is_some_and(|it| it.metadata.deletion_timestamp.is_none())
    }

    /// Reports that Strimzi is not paused, in which case it takes its nodes back.
    pub(super) fn pause_problem(&self) -> Option<String> {
        let kafka = self.kafka.as_ref()?;
        if annotation(&kafka.metadata, PAUSE) != Some("true") {
            return Some(format!(
                "Strimzi is not paused: set the annotation {PAUSE}: \"true\" on the Kafka, in Git \
                 if it comes from there"
            ));
        }
        let text = "Strimzi has not reported the pause yet: wait for its operator";
        active(&kafka.status.conditions, "ReconciliationPaused").is_none().then(|| text.to_owned())
    }
}

impl Members {
    pub(super) async fn read(scope: &Scope) -> Result<Self> {
        let labels = format!("{STRIMZI_CLUSTER}={}", scope.name);
        let by_name = |it: Secret| (name_in(&it.metadata).to_owned(), it);
        Ok(Self {
            topics: scope.select(TOPIC, &labels).await?,
            users: scope.select(USER, &labels).await?,
            secrets: scope.select(SECRET, &labels).await?.into_iter().map(by_name).collect(),
        })
    }
}

impl Node {
    pub(super) fn is_controller(&self) -> bool {
        self.roles.iter().any(|it| it == "controller")
    }

    /// The pod that Strimzi runs, or would run again.
    pub(super) fn strimzi_pod(&self) -> Option<&Value> {
        self.listed.as_ref().or(self.saved.as_ref())
    }

    pub(super) fn is_routed_to(&self, side: Side) -> bool {
        self.services.iter().all(|(_, selected)| *selected == side)
    }
}

/// The label selector for the objects of the nodes.
pub(super) fn node_selector(cluster: &str) -> String {
    format!("{STRIMZI_CLUSTER}={cluster},strimzi.io/name={cluster}-kafka")
}

pub(super) fn secret_value<'a>(secret: &'a Secret, key: &str) -> Option<&'a [u8]> {
    Some(secret.data.as_ref()?.get(key)?.0.as_slice())
}
