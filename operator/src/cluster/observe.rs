//! Reads what a cluster has in Kubernetes. Only here, and nothing is decided here.

pub(crate) mod brokers;
pub(crate) mod cache;
pub(crate) mod events;

use std::collections::{BTreeMap, BTreeSet};

use barnabas_crds::{KafkaCluster, KafkaTopic};
use jiff::Timestamp;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{Node, PersistentVolumeClaim, Pod, Service};
use kube::api::{Api, DynamicObject, ListParams};
use kube::{Client, Resource, ResourceExt};
use serde_json::Value;

use super::ownership::is_ours;
use super::plan::addresses;
use super::plan::desired::Target;
use super::plan::objects::was_changed;
use super::resources::broker_services::LISTENER;
use super::resources::pod::waits_for_rack;
use super::resources::{CLUSTER_ID, labels, names, routes};
use super::spec::{Cluster, Spec};
use super::state::Placements;
use super::state::observed::Observed;
use super::{Context, key_of};
use crate::k8s::apply;
use crate::managed::Member;

/// The id of the cluster whose data the disks of this name hold, if there are any: they outlive
/// the resource.
///
/// # Errors
/// The API server did not answer.
pub(super) async fn id_on_disks(
    client: &Client,
    cluster: &KafkaCluster,
) -> kube::Result<Option<String>> {
    let sets = sets(client, cluster).await?;
    let (claims, _) = claims(client, cluster, &sets).await?;
    let mut ids = claims.iter().filter_map(|claim| claim.annotations().get(CLUSTER_ID).cloned());
    Ok(ids.next())
}

/// Reads everything that the plan needs, unless it is known: see [`Views`](self::cache::Views).
///
/// # Errors
/// The API server did not answer.
pub(super) async fn look(
    context: &Context,
    cluster: &KafkaCluster,
    spec: &Spec,
) -> kube::Result<Observed> {
    let key = key_of(cluster);
    if let Some(observed) = context.views.last(&key, cluster) {
        return Ok(observed);
    }
    let news = context.views.news(&key);
    let observed = dereference(&context.client, cluster, spec.cluster()).await?;
    context.views.keep(&key, news, cluster, &observed);
    Ok(observed)
}

/// Reads everything that the plan needs.
///
/// # Errors
/// The API server did not answer.
async fn dereference(
    client: &Client,
    cluster: &KafkaCluster,
    valid: &Cluster,
) -> kube::Result<Observed> {
    let namespace = cluster.namespace().unwrap_or_default();
    let sets = sets(client, cluster).await?;
    let (claims, leaving) = claims(client, cluster, &sets).await?;
    let mut observed = Observed {
        at: Timestamp::now(),
        claims: claims.into_iter().map(|claim| (claim.name_any(), claim)).collect(),
        leaving: leaving.iter().map(ResourceExt::name_any).collect(),
        ..Observed::default()
    };
    observed.objects = ways(client, cluster).await?;
    for (resource, name) in names(valid) {
        if observed.objects.contains_key(&(resource.kind.clone(), name.clone())) {
            continue;
        }
        let api: Api<DynamicObject> = Api::namespaced_with(client.clone(), &namespace, &resource);
        let found = match api.get_opt(&name).await {
            // Without the right to routes, the rest goes on: applying one reports the refusal.
            Err(kube::Error::Api(status)) if status.code == 403 && routes().contains(&resource) => {
                continue;
            }
            found => found?,
        };
        let Some(object) = found.map(trimmed) else { continue };
        let value = serde_json::to_value(&object).map_err(kube::Error::SerdeError)?;
        // One of this name may be another cluster's: its nodes say nothing about these.
        let is_its = is_ours(&object.metadata, &cluster.name_any(), cluster.uid().as_deref());
        if resource.kind == "StatefulSet" && is_its {
            let set = serde_json::from_value(value.clone()).map_err(kube::Error::SerdeError)?;
            observed.stateful_sets.insert(name.clone(), set);
        }
        observed.objects.insert((resource.kind, name), value);
    }
    let pods: Api<Pod> = Api::namespaced(client.clone(), &namespace);
    let pods = pods.list(&of(cluster)).await?.items.into_iter();
    let (pods, leaving): (Vec<_>, Vec<_>) = pods.partition(|pod| stays(pod, &sets));
    observed.sets = sets;
    observed.pods = pods.into_iter().map(|pod| (pod.name_any(), trimmed(pod))).collect();
    observed.leaving.extend(leaving.iter().map(ResourceExt::name_any));
    observed.racks = racks(client, &valid.topology_key, observed.pods.values()).await?;
    if addresses::are_those_of_nodes(valid) {
        observed.hosts = hosts(client, observed.pods.values()).await?;
    }
    observed.refused_pods =
        events::refused_pods(client, &namespace, &observed.stateful_sets).await?;
    observed.refused_claims = events::refused_claims(client, &namespace, &observed.claims).await?;
    Ok(observed)
}

/// Reads the placements of a cluster's KafkaTopics in the watched `namespaces`, or in all
/// namespaces if that list is empty.
///
/// # Errors
/// The API server did not answer.
pub(super) async fn placements(
    client: &Client,
    cluster: &KafkaCluster,
    namespaces: &[String],
) -> kube::Result<Placements> {
    let key = key_of(cluster);
    // As the API server has them in memory: a drain asks again and again.
    let every = ListParams::default().match_any();
    let mut topics = Vec::new();
    if namespaces.is_empty() {
        topics.extend(Api::<KafkaTopic>::all(client.clone()).list(&every).await?.items);
    }
    for namespace in namespaces {
        match Api::<KafkaTopic>::namespaced(client.clone(), namespace).list(&every).await {
            // Deleting a tenant's namespace also deletes the operator's Role there.
            Err(kube::Error::Api(status)) if status.code == 403 && *namespace != key.namespace => {}
            listed => topics.extend(listed?.items),
        }
    }
    // Another namespace can name any topic, but gets its id only if a KafkaTenant allows it.
    let is_allowed = |topic: &KafkaTopic| {
        !topic.is_elsewhere() || topic.status.as_ref().is_some_and(|it| it.topic_id.is_some())
    };
    let topics = topics.into_iter().filter(|topic| topic.key() == key && is_allowed(topic));
    let placed = topics.filter_map(|topic| {
        let placement = topic.spec.placement.clone()?;
        Some((topic.topic_name().to_owned(), placement))
    });
    Ok(placed.collect())
}

/// An object without the history of its fields, which is as long as the rest: it is kept between
/// passes. Only that of disks is looked at.
fn trimmed<K: Resource>(mut object: K) -> K {
    object.meta_mut().managed_fields = None;
    object
}

/// Notes the objects that another apply would leave as they are, although they are not as wanted.
///
/// # Errors
/// The API server did not answer.
pub(super) async fn settle(
    client: &Client,
    target: &Target,
    observed: &mut Observed,
) -> kube::Result<()> {
    for rendered in &target.objects {
        let Some(live) = observed.object(rendered) else { continue };
        let namespace = &target.cluster.namespace;
        let api = Api::namespaced_with(client.clone(), namespace, &rendered.api);
        if was_changed(rendered, live) && !apply::would_change(&api, rendered, live).await? {
            observed.settled.insert((rendered.api.kind.clone(), rendered.name.clone()));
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
    let waiting = pods.filter(|pod| waits_for_rack(pod));
    let nodes = waiting.filter_map(|pod| pod.spec.as_ref()?.node_name.clone());
    let mut racks = BTreeMap::new();
    for node in nodes.collect::<BTreeSet<_>>() {
        let rack = match api.get_metadata_opt(&node).await {
            Ok(found) => found.and_then(|node| node.labels().get(topology_key).cloned()),
            // An operator for some namespaces only has no right to see nodes.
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
    pods: impl Iterator<Item = &Pod>,
) -> kube::Result<BTreeMap<String, String>> {
    let api: Api<Node> = Api::all(client.clone());
    let nodes = pods.filter_map(|pod| pod.spec.as_ref()?.node_name.clone());
    let mut hosts = BTreeMap::new();
    for name in nodes.collect::<BTreeSet<_>>() {
        match api.get_opt(&name).await {
            Ok(node) => {
                let address = node.as_ref().and_then(addresses::of_node);
                hosts.extend(address.map(|address| (name, address)));
            }
            // An operator for some namespaces only has no right to see nodes. Pods know one of
            // their addresses.
            Err(kube::Error::Api(status)) if status.code == 403 => break,
            Err(error) => return Err(error),
        }
    }
    Ok(hosts)
}

/// The Services and routes that lead to single brokers, also of listeners that there are no more.
async fn ways(
    client: &Client,
    cluster: &KafkaCluster,
) -> kube::Result<BTreeMap<(String, String), Value>> {
    let namespace = cluster.namespace().unwrap_or_default();
    let label = format!("{}={},{LISTENER}", labels::CLUSTER, cluster.name_any());
    let labelled = ListParams::default().labels(&label);
    let mut ways = BTreeMap::new();
    let services: Api<Service> = Api::namespaced(client.clone(), &namespace);
    for service in services.list(&labelled).await?.items {
        let value = serde_json::to_value(&service).map_err(kube::Error::SerdeError)?;
        ways.insert(("Service".to_owned(), service.name_any()), value);
    }
    if ways.is_empty() {
        return Ok(ways);
    }
    for api in routes() {
        let routes: Api<DynamicObject> = Api::namespaced_with(client.clone(), &namespace, &api);
        let routes = match routes.list(&labelled).await {
            Ok(routes) => routes.items,
            // Where there is no such API, or no right to it, there are no routes.
            Err(kube::Error::Api(status)) if matches!(status.code, 403 | 404) => continue,
            Err(error) => return Err(error),
        };
        for route in routes {
            let mut value = serde_json::to_value(&route).map_err(kube::Error::SerdeError)?;
            // The items of a list may leave out what all have in common.
            value["apiVersion"] = api.api_version.clone().into();
            value["kind"] = api.kind.clone().into();
            ways.insert((api.kind.clone(), route.name_any()), value);
        }
    }
    Ok(ways)
}

/// The names of the cluster's StatefulSets by uid. An earlier cluster of the same name may have
/// left some, which go with their pods and disks, and that takes a while.
async fn sets(client: &Client, cluster: &KafkaCluster) -> kube::Result<BTreeMap<String, String>> {
    let namespace = cluster.namespace().unwrap_or_default();
    let api: Api<StatefulSet> = Api::namespaced(client.clone(), &namespace);
    let (name, uid) = (cluster.name_any(), cluster.uid());
    let sets = api.list_metadata(&of(cluster)).await?.items.into_iter();
    let ours = sets.filter(|set| is_ours(&set.metadata, &name, uid.as_deref()));
    Ok(ours.filter_map(|set| Some((set.uid()?, set.name_any()))).collect())
}

/// Whether an object goes with one of these StatefulSets, or with none.
fn stays<K: Resource>(object: &K, sets: &BTreeMap<String, String>) -> bool {
    object.owner_references().iter().all(|owner| sets.contains_key(&owner.uid))
}

/// The cluster's disks, and those of its name that are on their way out.
async fn claims(
    client: &Client,
    cluster: &KafkaCluster,
    sets: &BTreeMap<String, String>,
) -> kube::Result<(Vec<PersistentVolumeClaim>, Vec<PersistentVolumeClaim>)> {
    let namespace = cluster.namespace().unwrap_or_default();
    let api: Api<PersistentVolumeClaim> = Api::namespaced(client.clone(), &namespace);
    let claims = api.list(&of(cluster)).await?.items.into_iter();
    Ok(claims.partition(|claim| claim.metadata.deletion_timestamp.is_none() && stays(claim, sets)))
}

fn of(cluster: &KafkaCluster) -> ListParams {
    ListParams::default().labels(&format!("{}={}", labels::CLUSTER, cluster.name_any()))
}
