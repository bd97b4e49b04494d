//! Connects a worker to the fakes, with watch caches that the test fills.

use std::collections::BTreeSet;
use std::sync::Arc;

use barnabas_crds::KafkaTenant;
use futures::FutureExt;
use kube::Resource;
use kube::runtime::reflector::store::Writer;
use kube::runtime::reflector::{self, Store};
use kube::runtime::watcher::Event;

use super::FakeApi;
use crate::connections::Connections;
use crate::event::Events;
use crate::key::ClusterKey;
use crate::managed::{ManagedResource, WorkerContext};
use crate::metrics::Metrics;
use crate::tenant::Tenants;
use crate::view::Clusters;

/// The key of the fixtures' KafkaCluster.
pub(crate) fn cluster_key() -> ClusterKey {
    ClusterKey { namespace: "kafka".to_owned(), cluster: "events".to_owned() }
}

/// Connections to the broker at `address`, with the cluster's trust loaded.
pub(crate) fn connections(address: String) -> Arc<Connections> {
    let connections = Connections::new(Box::new(move |_| address.clone()));
    connections.set_trust(&cluster_key(), Some(Arc::default()));
    Arc::new(connections)
}

/// A context whose KafkaTenants are not listed yet.
pub(crate) fn worker_context<K: ManagedResource>(
    api: &FakeApi,
    members: Store<K>,
    clusters: Clusters,
    connections: Arc<Connections>,
) -> WorkerContext<K> {
    WorkerContext {
        client: api.client(),
        members,
        clusters,
        connections,
        tenants: Tenants::new().0,
        events: Events::new(api.client(), "test"),
        metrics: Metrics::new().unwrap(),
    }
}

/// Runs the tenant controller only until it has marked the KafkaTenants as listed.
pub(crate) async fn listed_tenants(api: &FakeApi) -> (Arc<Tenants>, Writer<KafkaTenant>) {
    let (tenants, writer) = Tenants::new();
    let (client, key) = (api.client(), cluster_key());
    let listed = tenants.grants(&client, &key, BTreeSet::from(["shop".to_owned()])).map(drop);
    let (watched, unused) = (Arc::clone(&tenants), Tenants::new().1);
    Box::pin(crate::tenant::run(client.clone(), &[None], watched, unused, None, listed))
        .await
        .unwrap();
    (tenants, writer)
}

/// A watch cache with fixed content.
pub(crate) fn cache<K>(all: impl IntoIterator<Item = K>) -> Store<K>
where
    K: Resource<DynamicType = ()> + Clone + 'static,
{
    let (store, mut writer) = reflector::store();
    relist(&mut writer, all);
    store
}

/// Replaces the content of a watch cache.
pub(crate) fn relist<K>(writer: &mut Writer<K>, all: impl IntoIterator<Item = K>)
where
    K: Resource<DynamicType = ()> + Clone + 'static,
{
    writer.apply_watcher_event(&Event::Init);
    for object in all {
        writer.apply_watcher_event(&Event::InitApply(object));
    }
    writer.apply_watcher_event(&Event::InitDone);
}
