//! A cluster's Kubernetes state.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::ops::Range;

use barnabas_crds::cluster::NodePool;
use barnabas_metadata::machines::Machines;
use jiff::Timestamp;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use k8s_openapi::api::networking::v1::NetworkPolicyPeer;
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use kube::ResourceExt;
use serde::Deserialize;
use serde_json::Value;

use super::volumes;
use crate::cluster::disruption_budget::Budget;
use crate::cluster::resources::egress::EgressInputs;
use crate::cluster::resources::pod::BROKER_CONTAINER;
use crate::cluster::resources::{BUDGET, POOL_SPEC, REPLICAS, REPLICATION_PORT, labels};
use crate::cluster::spec::{Pool, Spec};
use crate::k8s::pods;
use crate::k8s::rendered::Rendered;

/// Objects and pods of a cluster as the API server has them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Observed {
    /// Time of the observation.
    pub at: Timestamp,
    /// Whether this state came from the cache.
    pub is_cached: bool,
    /// The objects that the operator applies, by kind and name.
    pub objects: BTreeMap<(String, String), Value>,
    /// The pools' StatefulSets by name.
    pub stateful_sets: BTreeMap<String, StatefulSet>,
    /// StatefulSet names by UID, including those of removed pools.
    pub sets: BTreeMap<String, String>,
    /// Broker pods by name.
    pub pods: BTreeMap<String, Pod>,
    /// PVCs by name.
    pub claims: BTreeMap<String, PersistentVolumeClaim>,
    /// Pods and PVCs being deleted, including those of an earlier cluster of the same name.
    pub terminating: BTreeSet<String>,
    /// Racks of the Kubernetes nodes whose pods await a rack or are dedicated controllers, if
    /// readable.
    pub racks: BTreeMap<String, Option<String>>,
    /// Addresses of the brokers' Kubernetes nodes, if needed and readable.
    pub hosts: BTreeMap<String, String>,
    /// Objects that admission mutates on every apply, by kind and name. Reapplying has no effect.
    pub converged: BTreeSet<(String, String)>,
    pub egress: EgressInputs,
    /// The peers that may read metrics, if tenants restrict them. Never cached.
    pub metrics_peers: Option<Vec<NetworkPolicyPeer>>,
    /// Whether the cluster has a KafkaClusterLink that has not ended.
    pub has_links: bool,
    /// Restarted pods whose DNS records are stale. Never cached.
    pub unresolved: BTreeSet<String>,
    /// Pod creation errors by pod name.
    pub rejected_pods: BTreeMap<String, String>,
    /// Provisioning errors by PVC name.
    pub claim_errors: BTreeMap<String, String>,
    /// PVCs that a user created and that have no volume yet. They are not in `claims`.
    pub unbound: BTreeSet<String>,
    /// The kubelet's errors for pods whose broker has never run, by pod name.
    pub pod_errors: BTreeMap<String, String>,
    /// The errors of a dry run of new pod templates, by StatefulSet name.
    pub rejected_templates: BTreeMap<String, String>,
}

impl Observed {
    /// Whether a node has a pod in any pool.
    #[must_use]
    pub(crate) fn has_pod_of(&self, node_id: i32) -> bool {
        let suffix = format!("-{node_id}");
        self.pods.keys().any(|name| name.ends_with(&suffix))
    }

    /// Returns the live counterpart of a rendered object.
    #[must_use]
    pub(crate) fn object(&self, rendered: &Rendered) -> Option<&Value> {
        self.objects.get(&(rendered.api.kind.clone(), rendered.name.clone()))
    }

    /// Returns a pool's current size from its StatefulSet or, without one, from leftover pods and
    /// PVCs.
    #[must_use]
    pub(crate) fn replicas(&self, pool: &Pool) -> Option<i32> {
        if let Some(set) = self.stateful_sets.get(&pool.full_name) {
            let recorded = set.annotations().get(REPLICAS).and_then(|it| it.parse().ok());
            let moving = self.claims.iter().filter(|(_, claim)| volumes::is_moving(claim));
            let last = moving.filter_map(|(name, _)| pool.node_of_claim(name)).max();
            let needed = last.map(|last| last + 1 - pool.first_node_id);
            return set.spec.as_ref()?.replicas.max(recorded).max(needed);
        }
        let remaining = self.pods.values().filter(|pod| pod.metadata.deletion_timestamp.is_none());
        let ids = remaining.filter_map(|pod| pool.node_id(&pod.name_any()));
        let last = ids.chain(volumes::last_node(pool, &self.claims)).max();
        last.map(|last| last + 1 - pool.first_node_id)
    }

    /// Returns the pool spec that a StatefulSet was last applied with.
    #[must_use]
    pub(crate) fn recorded_pool(&self, set: &str) -> Option<NodePool> {
        self.pool_annotations(set, POOL_SPEC).find_map(|text| serde_json::from_str(text).ok())
    }

    /// Returns an annotation of a pool's StatefulSet, and then of its ConfigMap.
    pub(crate) fn pool_annotations<'a>(
        &'a self,
        set: &str,
        key: &str,
    ) -> impl Iterator<Item = &'a str> + use<'a> {
        let first = self.stateful_sets.get(set).and_then(|it| it.annotations().get(key));
        let map = self.objects.get(&("ConfigMap".to_owned(), set.to_owned()));
        let second = map.and_then(|it| it["metadata"]["annotations"][key].as_str());
        first.map(String::as_str).into_iter().chain(second)
    }

    /// Whether a pool has a StatefulSet or a non-terminating pod.
    #[must_use]
    pub(crate) fn has_nodes(&self, pool: &Pool) -> bool {
        let is_active = |pod: &Pod| pod.metadata.deletion_timestamp.is_none();
        let mut pods = self.pods.iter().filter(|(_, pod)| is_active(pod));
        self.stateful_sets.contains_key(&pool.full_name)
            || pods.any(|(name, _)| pool.node_id(name).is_some())
    }

    /// Whether the cluster exists already, as a StatefulSet or a pod.
    #[must_use]
    pub(crate) fn has_any_nodes(&self, spec: &Spec) -> bool {
        spec.pools.iter().any(|pool| self.has_nodes(pool))
    }

    /// Returns the range that covers a pool's current and desired node IDs.
    #[must_use]
    pub(crate) fn id_range(&self, pool: &Pool) -> Range<i32> {
        let count = pool.replicas.max(self.replicas(pool).unwrap_or_default());
        pool.first_node_id..pool.first_node_id + count
    }

    /// Returns the replication listener of each running broker pod. Uses pod IPs, because tenants
    /// control the addresses that brokers advertise.
    #[must_use]
    pub(crate) fn broker_addresses(&self, spec: &Spec) -> BTreeMap<i32, SocketAddr> {
        let address = |(name, pod): (&String, &Pod)| {
            let id = spec.pools.iter().filter(|it| it.broker).find_map(|it| it.node_id(name))?;
            let status = pod.status.as_ref().filter(|it| it.phase.as_deref() == Some("Running"))?;
            let ip = status.pod_ip.as_ref()?.parse().ok()?;
            Some((id, SocketAddr::new(ip, REPLICATION_PORT.try_into().ok()?)))
        };
        self.pods.iter().filter_map(address).collect()
    }

    /// Returns the brokers that share a Kubernetes node. One whose pod is not scheduled is expected
    /// back where its group in `stored` runs.
    #[must_use]
    pub(crate) fn machines(&self, spec: &Spec, stored: &Machines) -> Machines {
        let host = |(name, pod): (&String, &Pod)| {
            let id = spec.pools.iter().filter(|it| it.broker).find_map(|it| it.node_id(name))?;
            Some((id, pod.spec.as_ref()?.node_name.clone()?))
        };
        let hosts: BTreeMap<i32, String> = self.pods.iter().filter_map(host).collect();
        let expected =
            spec.nodes().filter(|(id, _)| !hosts.contains_key(id)).filter_map(|(id, _)| {
                let (_, host) =
                    hosts.iter().find(|(other, _)| stored.of(**other) == stored.of(id))?;
                Some((id, host))
            });
        Machines::from_names(hosts.iter().map(|(id, host)| (*id, host)).chain(expected))
    }

    /// Whether reapplying the object has no effect because admission mutates it.
    #[must_use]
    pub(crate) fn is_converged(&self, rendered: &Rendered) -> bool {
        self.converged.contains(&(rendered.api.kind.clone(), rendered.name.clone()))
    }

    /// Whether a broker and a controller are ready, so that the cluster can be queried.
    #[must_use]
    pub(crate) fn is_queryable(&self) -> bool {
        let any_ready = |role: &str| {
            let pods = self.pods.values();
            let mut pods =
                pods.filter(|pod| pod.labels().get(role).is_none_or(|has| has == "true"));
            pods.any(|pod| pods::is_main_serving(pod, BROKER_CONTAINER))
        };
        any_ready(labels::BROKER) && any_ready(labels::CONTROLLER)
    }

    /// Returns what the PodDisruptionBudget allows now.
    #[must_use]
    pub(crate) fn budget(&self) -> Option<Budget> {
        self.budget_object().as_ref().map(Budget::of)
    }

    /// Returns the pods whose eviction was granted, but which may not be terminating yet.
    #[must_use]
    pub(crate) fn evicted_pods(&self) -> Vec<String> {
        let pods = self.budget_object().and_then(|it| it.status?.disrupted_pods);
        pods.unwrap_or_default().into_keys().collect()
    }

    fn budget_object(&self) -> Option<PodDisruptionBudget> {
        let (_, value) = self.objects.iter().find(|((kind, _), _)| kind == BUDGET)?;
        PodDisruptionBudget::deserialize(value).ok()
    }
}
