//! Reads a cluster's Kubernetes state. Makes no decisions.

pub(crate) mod brokers;
pub(crate) mod bucket;
pub(crate) mod cache;
mod claims;
pub(crate) mod cordoned_nodes;
pub(crate) mod dns;
mod egress;
pub(crate) mod events;
mod foreign;
pub(crate) mod healing;
pub(crate) mod moves;
pub(crate) mod peers;
mod repair;
mod templates;
pub(crate) mod usage;

use std::collections::{BTreeMap, BTreeSet};

use barnabas_crds::{KafkaCluster, KafkaClusterLink};
use jiff::Timestamp;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ConfigMap, Node, Pod, Service};
use kube::api::{Api, DynamicObject, ListParams};
use kube::{Client, Resource, ResourceExt};
use serde_json::Value;

use super::history::History;
use super::ownership::is_ours;
use super::plan::addresses;
use super::plan::desired::DesiredState;
use super::plan::objects::has_drifted;
use super::resources::endpoints::LISTENER;
use super::resources::pod::waits_for_rack;
use super::resources::{
    CLUSTER_ID, QUORUM_FORMED, bucket_check, labels, names, pool_names, routes,
};
use super::spec::Spec;
use super::spec::rollout::record_name;
use super::state::observed::Observed;
use super::state::volumes;
use super::{Context, key_of};
use crate::k8s::apply;
use crate::k8s::rendered::api;

/// Returns the cluster ID recorded on existing PVCs, which outlive the resource.
///
/// # Errors
///
/// Fails if an API request fails.
pub(super) async fn id_from_claims(
    client: &Client,
    cluster: &KafkaCluster,
) -> kube::Result<Option<String>> {
    let sets = sets(client, cluster).await?;
    let claims = claims::read(client, cluster, &sets).await?.usable;
    let (formed, others): (Vec<_>, Vec<_>) =
        claims.values().partition(|it| it.annotations().contains_key(QUORUM_FORMED));
    // A failed start on existing volumes leaves a wrong ID on their PVCs.
    let others = others.into_iter().filter(|_| cluster.spec.cluster_id.is_none());
    Ok(formed.into_iter().chain(others).find_map(|it| it.annotations().get(CLUSTER_ID).cloned()))
}

/// Returns the Kubernetes state, from the [`cache`] if possible, or `None` if `cluster` has been
/// edited or deleted meanwhile.
///
/// # Errors
///
/// Fails if an API request fails.
pub(super) async fn load(
    context: &Context,
    cluster: &KafkaCluster,
    spec: &Spec,
) -> kube::Result<Option<Observed>> {
    let key = key_of(cluster);
    if let Some(observed) = context.cache.get(&key, cluster) {
        return Ok(Some(Observed { at: context.io.now(), ..observed }));
    }
    let change_count = context.cache.change_count(&key);
    let observed = read_state(&context.client, context.io.now(), cluster, spec).await?;
    // Objects that a deletion has orphaned must not get their owner back, or they would be
    // garbage-collected. Writes are conditional on the versions read before this check.
    let api = Api::<KafkaCluster>::namespaced(context.client.clone(), &key.namespace);
    let is_current = api.get_opt(&key.cluster).await?.is_some_and(|now| {
        now.uid() == cluster.uid()
            && now.metadata.generation == cluster.metadata.generation
            && now.metadata.deletion_timestamp.is_none()
    });
    if !is_current {
        return Ok(None);
    }
    context.cache.insert(&key, change_count, cluster, &observed);
    Ok(Some(observed))
}

/// Reads the Kubernetes state from the API server.
async fn read_state(
    client: &Client,
    at: Timestamp,
    cluster: &KafkaCluster,
    spec: &Spec,
) -> kube::Result<Observed> {
    let namespace = cluster.namespace().unwrap_or_default();
    let sets = sets(client, cluster).await?;
    let claims = claims::read(client, cluster, &sets).await?;
    let mut observed = Observed {
        at,
        claims: claims.usable,
        terminating: claims.terminating,
        unbound: claims.unbound,
        ..Observed::default()
    };
    observed.objects = external_objects(client, cluster).await?;
    let mut names = names(spec);
    names.push((api::<ConfigMap>(), record_name(&spec.name)));
    // The status shows whether the check of a removed `tieredStorage` has to be cleaned up.
    let had_bucket = cluster.status.as_ref().is_some_and(|it| it.tiered_storage.is_some());
    if spec.bucket.is_some() || had_bucket {
        names.extend(bucket_check::names(spec));
    }
    // Removed pools are only known by their StatefulSets and PVCs.
    let with_claims: BTreeSet<&str> =
        observed.claims.keys().filter_map(|it| Some(volumes::parse_claim(it)?.0)).collect();
    names.extend(with_claims.into_iter().flat_map(pool_names));
    names.extend(sets.values().flat_map(|set| pool_names(set)));
    for (resource, name) in names {
        if observed.objects.contains_key(&(resource.kind.clone(), name.clone())) {
            continue;
        }
        let api: Api<DynamicObject> = Api::namespaced_with(client.clone(), &namespace, &resource);
        let found = match api.get_opt(&name).await {
            // Continue without RBAC permission for routes. Applying one reports the error.
            Err(kube::Error::Api(status)) if status.code == 403 && routes().contains(&resource) => {
                continue;
            }
            found => found?,
        };
        let Some(object) = found.map(trimmed) else { continue };
        let value = serde_json::to_value(&object).map_err(kube::Error::SerdeError)?;
        // A StatefulSet of this name may belong to another cluster.
        let is_owned = is_ours(&object.metadata, &cluster.name_any(), cluster.uid().as_deref());
        if resource.kind == "StatefulSet" && is_owned {
            let set = serde_json::from_value(value.clone()).map_err(kube::Error::SerdeError)?;
            observed.stateful_sets.insert(name.clone(), set);
        }
        observed.objects.insert((resource.kind, name), value);
    }
    let pods: Api<Pod> = Api::namespaced(client.clone(), &namespace);
    let pods = pods.list(&cluster_selector(cluster)).await?.items.into_iter();
    let (pods, leaving): (Vec<_>, Vec<_>) = pods.partition(|pod| has_no_foreign_owner(pod, &sets));
    observed.sets = sets;
    observed.pods = pods.into_iter().map(|pod| (pod.name_any(), trimmed(pod))).collect();
    observed.terminating.extend(leaving.iter().map(ResourceExt::name_any));
    Box::pin(read_surroundings(client, spec, &mut observed)).await?;
    Box::pin(foreign::add_pods(client, spec, &mut observed)).await?;
    Ok(observed)
}

/// Reads the KafkaClusterLinks of the cluster.
async fn links(client: &Client, spec: &Spec) -> kube::Result<Vec<KafkaClusterLink>> {
    let api: Api<KafkaClusterLink> = Api::namespaced(client.clone(), &spec.namespace);
    let mut links = match api.list(&ListParams::default()).await {
        // The CRD is optional.
        Err(kube::Error::Api(status)) if matches!(status.code, 403 | 404) => Vec::new(),
        links => links?.items,
    };
    links.retain(|it| {
        it.spec.cluster_ref.name == spec.name && it.metadata.deletion_timestamp.is_none()
    });
    Ok(links)
}

/// Reads what the pods depend on, and why they cannot start.
async fn read_surroundings(
    client: &Client,
    spec: &Spec,
    observed: &mut Observed,
) -> kube::Result<()> {
    let (namespace, admitted) = (&spec.namespace, History::read(spec, observed).admitted(spec));
    let running = admitted.as_ref().unwrap_or(spec);
    observed.racks = racks(client, &running.topology_key, observed.pods.values()).await?;
    if [spec, running].into_iter().any(|it| addresses::needs_node_addresses(it, observed)) {
        observed.hosts =
            hosts(client, spec.layout.node_address_types(), observed.pods.values()).await?;
    }
    let links = links(client, spec).await?;
    observed.has_links =
        links.iter().any(|it| it.status.as_ref().is_none_or(|it| it.cutover.is_none()));
    observed.egress = egress::read(client, spec, running, &links).await?;
    observed.rejected_pods =
        events::rejected_pods(client, namespace, &observed.stateful_sets).await?;
    observed.claim_errors = events::claim_errors(client, namespace, &observed.claims).await?;
    observed.pod_errors = events::pod_errors(client, namespace, observed).await?;
    observed.rejected_templates =
        templates::rejected(&Api::namespaced(client.clone(), namespace), observed).await?;
    Ok(())
}

/// Strips `managedFields`, which doubles the size of a cached object and is only needed for PVCs.
fn trimmed<K: Resource>(mut object: K) -> K {
    object.meta_mut().managed_fields = None;
    object
}

/// Records the objects that differ from the desired state but that another apply would not change.
///
/// # Errors
///
/// Fails if an API request fails.
pub(super) async fn mark_converged(
    client: &Client,
    desired: &DesiredState,
    observed: &mut Observed,
) -> kube::Result<()> {
    for rendered in &desired.objects {
        let Some(live) = observed.object(rendered) else { continue };
        let namespace = &desired.target.namespace;
        let api = Api::namespaced_with(client.clone(), namespace, &rendered.api);
        if has_drifted(rendered, live) && !apply::would_change(&api, rendered, live).await? {
            observed.converged.insert((rendered.api.kind.clone(), rendered.name.clone()));
        }
    }
    Ok(())
}

async fn racks(
    client: &Client,
    topology_key: &str,
    pods: impl Iterator<Item = &Pod>,
) -> kube::Result<BTreeMap<String, Option<String>>> {
    let api: Api<Node> = Api::all(client.clone());
    // A dedicated controller registers no rack with Kafka.
    let is_controller =
        |pod: &Pod| pod.labels().get(labels::BROKER).is_some_and(|it| it == "false");
    let pods = pods.filter(|pod| waits_for_rack(pod) || is_controller(pod));
    let nodes = pods.filter_map(|pod| pod.spec.as_ref()?.node_name.clone());
    let mut racks = BTreeMap::new();
    for node in nodes.collect::<BTreeSet<_>>() {
        let rack = match api.get_metadata_opt(&node).await {
            Ok(found) => found.and_then(|node| node.labels().get(topology_key).cloned()),
            // A namespace-scoped operator may not read Nodes.
            Err(kube::Error::Api(status)) if status.code == 403 => None,
            Err(error) => return Err(error),
        };
        racks.insert(node, rack);
    }
    Ok(racks)
}

/// The addresses of the Kubernetes nodes that pods run on.
async fn hosts(
    client: &Client,
    types: &[&str],
    pods: impl Iterator<Item = &Pod>,
) -> kube::Result<BTreeMap<String, String>> {
    let api: Api<Node> = Api::all(client.clone());
    let nodes = pods.filter_map(|pod| pod.spec.as_ref()?.node_name.clone());
    let mut hosts = BTreeMap::new();
    for name in nodes.collect::<BTreeSet<_>>() {
        match api.get_opt(&name).await {
            Ok(node) => {
                let address = node.as_ref().and_then(|it| addresses::node_address(it, types));
                hosts.extend(address.map(|address| (name, address)));
            }
            // A namespace-scoped operator may not read Nodes. The pod's host IP is the fallback.
            Err(kube::Error::Api(status)) if status.code == 403 => break,
            Err(error) => return Err(error),
        }
    }
    Ok(hosts)
}

/// Lists the per-broker Services and routes, including those of removed listeners.
async fn external_objects(
    client: &Client,
    cluster: &KafkaCluster,
) -> kube::Result<BTreeMap<(String, String), Value>> {
    let namespace = cluster.namespace().unwrap_or_default();
    let label = format!("{}={},{LISTENER}", labels::CLUSTER, cluster.name_any());
    let labelled = ListParams::default().labels(&label);
    let mut external_objects = BTreeMap::new();
    let services: Api<Service> = Api::namespaced(client.clone(), &namespace);
    for service in services.list(&labelled).await?.items {
        let value = serde_json::to_value(&service).map_err(kube::Error::SerdeError)?;
        external_objects.insert(("Service".to_owned(), service.name_any()), value);
    }
    if external_objects.is_empty() {
        return Ok(external_objects);
    }
    for api in routes() {
        let routes: Api<DynamicObject> = Api::namespaced_with(client.clone(), &namespace, &api);
        let routes = match routes.list(&labelled).await {
            Ok(routes) => routes.items,
            // The API is not installed or not permitted, so there are no routes.
            Err(kube::Error::Api(status)) if matches!(status.code, 403 | 404) => continue,
            Err(error) => return Err(error),
        };
        for route in routes {
            let mut value = serde_json::to_value(&route).map_err(kube::Error::SerdeError)?;
            // List items may omit `apiVersion` and `kind`.
            value["apiVersion"] = api.api_version.clone().into();
            value["kind"] = api.kind.clone().into();
            external_objects.insert((api.kind.clone(), route.name_any()), value);
        }
    }
    Ok(external_objects)
}

/// Returns the names of the cluster's StatefulSets by UID. Excludes those of a deleted cluster of
/// the same name that await garbage collection.
async fn sets(client: &Client, cluster: &KafkaCluster) -> kube::Result<BTreeMap<String, String>> {
    let namespace = cluster.namespace().unwrap_or_default();
    let api: Api<StatefulSet> = Api::namespaced(client.clone(), &namespace);
    let (name, uid) = (cluster.name_any(), cluster.uid());
    let sets = api.list_metadata(&cluster_selector(cluster)).await?.items.into_iter();
    let ours = sets.filter(|set| is_ours(&set.metadata, &name, uid.as_deref()));
    Ok(ours.filter_map(|set| Some((set.uid()?, set.name_any()))).collect())
}

/// Whether the object is unowned or owned only by these StatefulSets.
fn has_no_foreign_owner<K: Resource>(object: &K, sets: &BTreeMap<String, String>) -> bool {
    object.owner_references().iter().all(|owner| sets.contains_key(&owner.uid))
}

fn cluster_selector(cluster: &KafkaCluster) -> ListParams {
    ListParams::default().labels(&format!("{}={}", labels::CLUSTER, cluster.name_any()))
}
