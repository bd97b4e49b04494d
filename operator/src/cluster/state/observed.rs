//! What a cluster has in Kubernetes.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use jiff::Timestamp;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use kube::ResourceExt;
use serde_json::Value;

use super::volumes;
use crate::cluster::resources::labels;
use crate::cluster::spec::Pool;
use crate::k8s::pods;
use crate::k8s::rendered::Rendered;

/// Objects and pods of a cluster as the API server has them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Observed {
    /// When this was true.
    pub at: Timestamp,
    /// Whether it was read for an earlier pass, and no watch has reported a change since.
    pub is_kept: bool,
    /// The objects that the operator applies, by kind and name.
    pub objects: BTreeMap<(String, String), Value>,
    /// The pools' StatefulSets by name.
    pub stateful_sets: BTreeMap<String, StatefulSet>,
    /// The names of all StatefulSets of the cluster, also of pools that it no longer has, by uid.
    pub sets: BTreeMap<String, String>,
    /// Broker pods by name.
    pub pods: BTreeMap<String, Pod>,
    /// Disks by name.
    pub claims: BTreeMap<String, PersistentVolumeClaim>,
    /// Pods and disks that are on their way out: those of an earlier cluster of the same name, and
    /// disks that somebody deleted.
    pub leaving: BTreeSet<String>,
    /// Racks of the Kubernetes nodes whose pods do not know theirs, where they can be read.
    pub racks: BTreeMap<String, Option<String>>,
    /// Addresses of the Kubernetes nodes that brokers run on, where clients need them and they can
    /// be read.
    pub hosts: BTreeMap<String, String>,
    /// Objects that admission changes at each apply, by kind and name: another apply is of no use.
    pub settled: BTreeSet<(String, String)>,
    /// Why Kubernetes refuses pods that a StatefulSet wants, by the pod's name.
    pub refused_pods: BTreeMap<String, String>,
    /// Why claims get no disk, by name.
    pub refused_claims: BTreeMap<String, String>,
}

impl Observed {
    /// The object that a rendered one stands for.
    #[must_use]
    pub(crate) fn object(&self, rendered: &Rendered) -> Option<&Value> {
        self.objects.get(&(rendered.api.kind.clone(), rendered.name.clone()))
    }

    /// How many nodes a pool has: those that its StatefulSet keeps or, where there is none, those
    /// whose pods and disks it left behind.
    #[must_use]
    pub(crate) fn replicas(&self, pool: &Pool) -> Option<i32> {
        if let Some(set) = self.stateful_sets.get(&pool.full_name) {
            return set.spec.as_ref()?.replicas;
        }
        let left = self.pods.values().filter(|pod| pod.metadata.deletion_timestamp.is_none());
        let ids = left.filter_map(|pod| pool.node_id(&pod.name_any()));
        let last = ids.chain(volumes::last_node(pool, &self.claims)).max();
        last.map(|last| last + 1 - pool.first_node_id)
    }

    /// Whether a pool has been made, and has or is to get nodes.
    #[must_use]
    pub(crate) fn has_nodes(&self, pool: &Pool) -> bool {
        let stays = |pod: &Pod| pod.metadata.deletion_timestamp.is_none();
        let mut pods = self.pods.iter().filter(|(_, pod)| stays(pod));
        self.stateful_sets.contains_key(&pool.full_name)
            || pods.any(|(name, _)| pool.node_id(name).is_some())
    }

    /// The ids that a pool is to have or has.
    #[must_use]
    pub(crate) fn reach(&self, pool: &Pool) -> Range<i32> {
        let count = pool.replicas.max(self.replicas(pool).unwrap_or_default());
        pool.first_node_id..pool.first_node_id + count
    }

    /// Whether an object stays as it is however often it is applied: admission changes it.
    #[must_use]
    pub(crate) fn is_settled(&self, rendered: &Rendered) -> bool {
        self.settled.contains(&(rendered.api.kind.clone(), rendered.name.clone()))
    }

    /// Whether the cluster can be asked something: by a broker, which asks the controllers.
    #[must_use]
    pub(crate) fn serves(&self) -> bool {
        let any_ready = |role: &str| {
            let pods = self.pods.values();
            let mut pods =
                pods.filter(|pod| pod.labels().get(role).is_none_or(|has| has == "true"));
            pods.any(pods::serves)
        };
        any_ready(labels::BROKER) && any_ready(labels::CONTROLLER)
    }

    /// What the PodDisruptionBudget allows at the moment.
    #[must_use]
    pub(crate) fn disruptions(&self) -> Option<i32> {
        let budget = self.objects.iter().find(|((kind, _), _)| kind == "PodDisruptionBudget")?.1;
        i32::try_from(budget["spec"]["maxUnavailable"].as_i64()?).ok()
    }
}
