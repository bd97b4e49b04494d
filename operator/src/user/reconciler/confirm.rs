//! Asks each broker whether it enforces the revocations that resources have requested.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use barnabas_crds::cluster::NodeStatus;
use futures::StreamExt;
use k8s_openapi::api::core::v1::Pod;
use kube::Api;
use tokio::time::timeout;

use super::super::plan::ObservedUsers;
use super::super::revocation::Record;
use super::UserReconciler;
use crate::cluster::resources::REPLICATION_PORT;
use crate::k8s::requests::concurrently;
use crate::kafka::{Error, Revocations};
use crate::view::ClusterView;

/// Bounds the query of one broker, which delays the cluster's other users.
const TIMEOUT: Duration = Duration::from_secs(2);

impl UserReconciler {
    /// Adds the progress of the `held` users' revocations to `observed`.
    pub(super) async fn confirm(
        &mut self,
        held: &BTreeSet<String>,
        cluster: &ClusterView,
        observed: &mut ObservedUsers,
    ) -> Result<(), Error> {
        let awaits =
            |name: &&String| self.revocations.get(name).is_some_and(Record::awaits_brokers);
        let names: Vec<String> = held.iter().filter(awaits).cloned().collect();
        let brokers = self.applied(&names, cluster).await?;
        for name in held {
            self.revocations.update(name, |record| {
                let mut unconfirmed = Vec::new();
                if record.awaits_brokers() {
                    let lagging =
                        brokers.iter().filter(|(_, it)| !record.is_enforced_by(it.get(name)));
                    unconfirmed.extend(lagging.map(|(id, _)| *id));
                    record.is_confirmed = record.is_stored && unconfirmed.is_empty();
                }
                let revoked = observed.revoked.entry(name.clone()).or_default();
                revoked.progress = record.progress(unconfirmed);
                revoked.awaits_brokers = record.awaits_brokers();
            });
        }
        Ok(())
    }

    /// What each registered broker has applied, except those whose pod is gone. A broker that does
    /// not respond, or is not one of the KafkaCluster's nodes, has applied nothing.
    async fn applied(
        &self,
        names: &[String],
        cluster: &ClusterView,
    ) -> Result<BTreeMap<i32, Revocations>, Error> {
        if names.is_empty() {
            return Ok(BTreeMap::new());
        }
        let mut queries = Vec::new();
        for id in self.admin.registered().await?.into_keys() {
            let node = cluster.status().and_then(|it| it.nodes.iter().find(|node| node.id == id));
            queries.push(async move {
                let Some(node) = node else { return Some((id, Revocations::new())) };
                let applied = timeout(TIMEOUT, Box::pin(self.query(node, names))).await;
                Some((id, applied.unwrap_or(Some(Revocations::new()))?))
            });
        }
        let all: Vec<_> = concurrently(queries).collect().await;
        Ok(all.into_iter().flatten().collect())
    }

    /// `None` if the pod is gone. One without an address is a replacement that has not started, and
    /// a broker catches up with the metadata before it accepts clients.
    async fn query(&self, node: &NodeStatus, names: &[String]) -> Option<Revocations> {
        let pods: Api<Pod> = Api::namespaced(self.context.client.clone(), &self.key.namespace);
        let Ok(pod) = pods.get_opt(&node.pod).await else { return Some(Revocations::new()) };
        let ip = pod?.status?.pod_ip?;
        let (Ok(ip), Ok(port)) = (ip.parse(), u16::try_from(REPLICATION_PORT)) else {
            return Some(Revocations::new());
        };
        let applied = self
            .admin
            .for_broker(SocketAddr::new(ip, port))
            .revocations(Some(node.id), names)
            .await;
        Some(applied.ok().flatten().unwrap_or_default())
    }
}
