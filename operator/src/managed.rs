//! Resources that belong to a KafkaCluster, and the context shared by their workers.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::sync::Arc;

use barnabas_crds::topic::ClusterRef;
use barnabas_crds::{KafkaClusterLink, KafkaSchema, KafkaTopic, KafkaUser};
use k8s_openapi::api::core::v1::Namespace;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::api::Api;
use kube::core::NamespaceResourceScope;
use kube::runtime::reflector::{ObjectRef, Store};
use kube::{Client, Resource, ResourceExt};
use serde::de::DeserializeOwned;

use crate::connections::{ClusterTrust, Connections};
use crate::event::Events;
use crate::failure::ReconcileError;
use crate::key::ClusterKey;
use crate::metrics::Metrics;
use crate::resource_metrics::StatusMetrics;
use crate::tenant::{Grants, Tenants};
use crate::view::{ClusterView, Clusters};

/// Namespace and name of a resource.
pub(crate) type Name = (String, String);

/// A resource that belongs to a KafkaCluster.
pub(crate) trait ManagedResource:
    StatusMetrics
    + Resource<DynamicType = (), Scope = NamespaceResourceScope>
    + Clone
    + Debug
    + DeserializeOwned
    + Send
    + Sync
    + 'static
{
    /// `spec.clusterRef`.
    fn cluster_ref(&self) -> &ClusterRef;

    /// The namespace of the KafkaCluster.
    fn cluster_namespace(&self) -> &str {
        let resource_namespace = self.meta().namespace.as_deref().unwrap_or_default();
        self.cluster_ref().namespace.as_deref().unwrap_or(resource_namespace)
    }

    /// Whether the KafkaCluster is in another namespace.
    fn is_cross_namespace(&self) -> bool {
        self.cluster_ref().foreign_namespace(self.meta().namespace.as_deref()).is_some()
    }

    /// The KafkaCluster.
    fn key(&self) -> ClusterKey {
        let namespace = self.cluster_namespace().to_owned();
        ClusterKey { namespace, cluster: self.cluster_ref().name.clone() }
    }

    /// The value of `status.clusterRef`.
    fn resolved_ref(&self) -> ClusterRef {
        let ClusterKey { namespace, cluster } = self.key();
        ClusterRef { name: cluster, namespace: Some(namespace) }
    }

    /// Whether the spec names another cluster than `recorded`, a `status.clusterRef`. Such a status
    /// proves nothing about the current cluster.
    fn has_left(&self, recorded: Option<&ClusterRef>) -> bool {
        recorded.is_some_and(|it| {
            it.name != self.cluster_ref().name
                || it.namespace.as_deref() != Some(self.cluster_namespace())
        })
    }

    /// Namespace and name of the resource itself.
    fn full_name(&self) -> Name {
        (self.namespace().unwrap_or_default(), self.name_any())
    }
}

impl ManagedResource for KafkaTopic {
    fn cluster_ref(&self) -> &ClusterRef {
        &self.spec.cluster_ref
    }
}

impl ManagedResource for KafkaSchema {
    fn cluster_ref(&self) -> &ClusterRef {
        &self.spec.cluster_ref
    }
}

impl ManagedResource for KafkaClusterLink {
    fn cluster_ref(&self) -> &ClusterRef {
        &self.spec.cluster_ref
    }

    /// No grant lets another namespace link a cluster, whatever the installed CRD allows.
    fn cluster_namespace(&self) -> &str {
        self.metadata.namespace.as_deref().unwrap_or_default()
    }
}

impl ManagedResource for KafkaUser {
    fn cluster_ref(&self) -> &ClusterRef {
        &self.spec.cluster_ref
    }
}

impl StatusMetrics for KafkaUser {
    fn conditions(&self) -> &[Condition] {
        self.status.as_ref().map_or_default(|status| status.conditions.as_slice())
    }

    fn certificates(&self) -> Vec<(&str, &str)> {
        let expires = self.status.as_ref().and_then(|it| it.certificate_expires.as_deref());
        expires.into_iter().map(|at| ("", at)).collect()
    }

    fn issuer(&self) -> Option<ClusterKey> {
        self.status.as_ref()?.certificate_expires.as_ref()?;
        Some(self.key())
    }
}

/// State shared by all workers of a resource kind.
pub(crate) struct WorkerContext<K: ManagedResource> {
    /// The Kubernetes client.
    pub client: Client,
    /// Watch cache of all resources of this kind.
    pub members: Store<K>,
    /// Every KafkaCluster.
    pub clusters: Clusters,
    /// Connection settings of the clusters.
    pub connections: Arc<Connections>,
    /// Grants for other namespaces.
    pub tenants: Arc<Tenants>,
    pub events: Events,
    pub metrics: Metrics,
}

impl<K: ManagedResource> WorkerContext<K> {
    /// The resources of a cluster.
    pub(crate) fn members_of(&self, key: &ClusterKey) -> Vec<Arc<K>> {
        self.members.state_filter(|member| {
            member.cluster_ref().name == key.cluster && member.cluster_namespace() == key.namespace
        })
    }

    /// A cluster's resources in other namespaces. The versions in `batch` override the cache, so
    /// that the tenancy check sees the same specs that the reconciliation applies.
    pub(crate) fn cross_namespace<'a>(
        &self,
        key: &ClusterKey,
        batch: impl Iterator<Item = &'a Arc<K>>,
    ) -> Vec<Arc<K>> {
        let all = self.members_of(key).into_iter().chain(batch.cloned());
        let all = all.filter(|member| member.is_cross_namespace());
        let all: BTreeMap<Option<String>, Arc<K>> =
            all.map(|member| (member.uid(), member)).collect();
        all.into_values().collect()
    }

    /// Looks up a resource by namespace and name. Returns `None` if it now belongs to another
    /// cluster.
    pub(crate) fn member(&self, key: &ClusterKey, (namespace, name): &Name) -> Option<Arc<K>> {
        let found = self.members.get(&ObjectRef::new(name).within(namespace));
        found.filter(|member| member.key() == *key)
    }

    /// The API for a resource.
    pub(crate) fn api_of(&self, member: &K) -> Api<K> {
        Api::namespaced(self.client.clone(), &member.namespace().unwrap_or_default())
    }

    /// The grants for the namespaces of these resources.
    pub(crate) async fn grants(&self, key: &ClusterKey, resources: &[Arc<K>]) -> Grants {
        let namespaces: BTreeSet<String> =
            resources.iter().filter_map(|member| member.namespace()).collect();
        self.tenants.grants(&self.client, key, namespaces).await
    }

    pub(crate) fn cluster(&self, key: &ClusterKey) -> Option<ClusterView> {
        self.clusters.get(key)
    }

    /// Whether the KafkaCluster exists and is not being deleted.
    pub(crate) fn cluster_exists(&self, key: &ClusterKey) -> bool {
        self.cluster(key).is_some_and(|cluster| !cluster.is_deleted())
    }

    /// Whether the cluster has a bucket and its namespace is being deleted. Kubernetes may delete
    /// the KafkaCluster last, and a final backup would lack whatever finalizers deleted before.
    ///
    /// # Errors
    ///
    /// Fails if the namespace cannot be read.
    pub(crate) async fn preserves_data(&self, key: &ClusterKey) -> kube::Result<bool> {
        if self.cluster(key).is_none_or(|cluster| !cluster.has_bucket()) {
            return Ok(false);
        }
        // Not cached: a namespace is marked before any of its objects is deleted.
        let namespace = Api::<Namespace>::all(self.client.clone()).get(&key.namespace).await?;
        Ok(namespace.metadata.deletion_timestamp.is_some())
    }

    /// The cluster's CAs, which are empty if its nodes have no certificates.
    ///
    /// # Errors
    ///
    /// Fails if the cluster's TLS config is not loaded yet.
    pub(crate) fn trust(&self, key: &ClusterKey) -> Result<Arc<ClusterTrust>, ReconcileError> {
        let trust = self.cluster(key).and_then(|_| self.connections.trust(key));
        trust.ok_or(ReconcileError::TrustNotLoaded)
    }

    /// Whether the cluster's status accepts changes. Avoids futile requests during startup.
    pub(crate) fn cluster_serves(&self, key: &ClusterKey) -> bool {
        self.cluster(key).is_some_and(|cluster| cluster.accepts_changes())
    }
}
