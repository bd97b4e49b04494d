//! Resources that belong to a KafkaCluster, and what their workers share.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::sync::Arc;

use barnabas_crds::topic::ClusterRef;
use barnabas_crds::{KafkaCluster, KafkaClusterStatus, KafkaTopic, KafkaUser};
use kube::api::Api;
use kube::core::NamespaceResourceScope;
use kube::runtime::reflector::{ObjectRef, Store};
use kube::{Client, Resource, ResourceExt};
use serde::de::DeserializeOwned;

use crate::connections::{Reach, Trust};
use crate::event::Events;
use crate::failure::Failure;
use crate::key::Key;
use crate::metrics::Metrics;
use crate::resource_metrics::Reported;
use crate::tenant::{Grants, Tenants};

/// Namespace and name of a resource.
pub(crate) type Name = (String, String);

/// A resource that belongs to a KafkaCluster.
pub(crate) trait Member:
    Reported
    + Resource<DynamicType = (), Scope = NamespaceResourceScope>
    + Clone
    + Debug
    + DeserializeOwned
    + Send
    + Sync
    + 'static
{
    /// The KafkaCluster, as the spec names it.
    fn cluster_ref(&self) -> &ClusterRef;

    /// The namespace of the KafkaCluster.
    fn cluster_namespace(&self) -> &str {
        let own = self.meta().namespace.as_deref().unwrap_or_default();
        self.cluster_ref().namespace.as_deref().unwrap_or(own)
    }

    /// Whether the KafkaCluster is in another namespace.
    fn is_elsewhere(&self) -> bool {
        self.cluster_ref().elsewhere(self.meta().namespace.as_deref()).is_some()
    }

    /// The KafkaCluster.
    fn key(&self) -> Key {
        let namespace = self.cluster_namespace().to_owned();
        Key { namespace, cluster: self.cluster_ref().name.clone() }
    }

    /// Namespace and name of the resource itself.
    fn full_name(&self) -> Name {
        (self.namespace().unwrap_or_default(), self.name_any())
    }
}

impl Member for KafkaTopic {
    fn cluster_ref(&self) -> &ClusterRef {
        &self.spec.cluster_ref
    }
}

impl Member for KafkaUser {
    fn cluster_ref(&self) -> &ClusterRef {
        &self.spec.cluster_ref
    }
}

/// What every worker needs.
pub(crate) struct Context<K: Member> {
    /// The API server.
    pub client: Client,
    /// Every resource of the kind, as the watch knows it.
    pub members: Store<K>,
    /// Every KafkaCluster.
    pub clusters: Store<KafkaCluster>,
    /// How brokers are reached.
    pub reach: Arc<Reach>,
    /// What other namespaces may have.
    pub tenants: Arc<Tenants>,
    /// Where actions are published as Events.
    pub events: Events,
    /// Where they are counted.
    pub metrics: Metrics,
}

impl<K: Member> Context<K> {
    /// The resources of a cluster.
    pub(crate) fn members_of(&self, key: &Key) -> Vec<Arc<K>> {
        self.members.state_filter(|member| {
            member.cluster_ref().name == key.cluster && member.cluster_namespace() == key.namespace
        })
    }

    /// The resources of a cluster that are in other namespaces. Those that a pass works on,
    /// `taken`, are as it sees them, whatever has become of them since: or they would be judged by
    /// what it does not do for them.
    pub(crate) fn elsewhere<'a>(
        &self,
        key: &Key,
        taken: impl Iterator<Item = &'a Arc<K>>,
    ) -> Vec<Arc<K>> {
        let all = self.members_of(key).into_iter().chain(taken.cloned());
        let all = all.filter(|member| member.is_elsewhere());
        let all: BTreeMap<Option<String>, Arc<K>> =
            all.map(|member| (member.uid(), member)).collect();
        all.into_values().collect()
    }

    /// A resource of a cluster by namespace and name. The one of this name may belong to another
    /// cluster by now: then it is nothing to this one.
    pub(crate) fn member(&self, key: &Key, (namespace, name): &Name) -> Option<Arc<K>> {
        let found = self.members.get(&ObjectRef::new(name).within(namespace));
        found.filter(|member| member.key() == *key)
    }

    /// The API for a resource.
    pub(crate) fn api_of(&self, member: &K) -> Api<K> {
        Api::namespaced(self.client.clone(), &member.namespace().unwrap_or_default())
    }

    /// What the namespaces of these resources may have of their cluster.
    pub(crate) async fn grants(&self, key: &Key, elsewhere: &[Arc<K>]) -> Grants {
        let namespaces: BTreeSet<String> =
            elsewhere.iter().filter_map(|member| member.namespace()).collect();
        self.tenants.grants(&self.client, key, namespaces).await
    }

    /// The KafkaCluster itself.
    pub(crate) fn cluster(&self, key: &Key) -> Option<Arc<KafkaCluster>> {
        self.clusters.get(&ObjectRef::new(&key.cluster).within(&key.namespace))
    }

    /// Whether the KafkaCluster exists and is not being deleted.
    pub(crate) fn cluster_lives(&self, key: &Key) -> bool {
        self.cluster(key).is_some_and(|cluster| cluster.metadata.deletion_timestamp.is_none())
    }

    /// Whom the cluster trusts: nobody, if its nodes have no certificates.
    ///
    /// # Errors
    /// [`Failure::Early`]: it is not known yet how to talk to the nodes.
    pub(crate) fn trust(&self, key: &Key) -> Result<Arc<Trust>, Failure> {
        let trust = self.cluster(key).and_then(|_| self.reach.trust(key));
        trust.ok_or(Failure::Early)
    }

    /// Whether some broker is ready, as far as the operator knows: a start takes seconds, in which
    /// nobody has to be asked.
    pub(crate) fn cluster_serves(&self, key: &Key) -> bool {
        let serves = |cluster: Arc<KafkaCluster>| {
            cluster.status.as_ref().is_some_and(KafkaClusterStatus::serves)
        };
        self.cluster(key).is_some_and(serves)
    }
}
