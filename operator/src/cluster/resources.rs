//! Builds a cluster's Kubernetes objects, one module per kind.

use barnabas_crds::cluster::{Listener, PodMetadata};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ConfigMap, Service, ServiceAccount};
use k8s_openapi::api::networking::v1::{Ingress, NetworkPolicy};
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::core::ApiResource;

use super::spec::Pool;
use crate::cluster::spec::Spec;
use crate::cluster::target::Target;
use crate::k8s::rendered::{Rendered, api, rendered};

mod bootstrap_service;
mod broker_services;
pub(crate) mod bucket;
pub(crate) mod bucket_check;
mod config_map;
pub(crate) mod console;
pub(crate) mod custom_certificates;
pub(crate) mod egress;
pub(crate) mod endpoints;
pub(crate) mod headless_service;
pub(crate) mod http_apis;
mod ingresses;
pub(crate) mod labels;
pub(crate) mod listeners;
pub(crate) mod network_policy;
pub(crate) mod pod;
pub(crate) mod pod_disruption_budget;
mod pod_fingerprint;
mod pool_record;
mod properties;
mod quorum;
mod security;
mod service_account;
mod stateful_set;
mod tls_routes;

pub(crate) use config_map::{
    RELEASED_TOKEN, bucket_of, initial_version_of, static_voters_of, voters_of,
};
pub(crate) use quorum::{static_voters, voter_listener};
pub(crate) use security::{
    CLIENTS_CA, LISTENER_PREFIX, NODE, NODES_CA, TlsStage, keystore_file, maps_client_listeners,
    stage_of, truststore_file,
};

/// Port of the brokers' HTTP server: `/livez`, `/readyz`, `/metrics`.
pub(crate) const HTTP_PORT: i32 = 8080;
/// Port of the controller listener.
pub(crate) const CONTROLLER_PORT: i32 = 9090;
/// Port of the inter-broker listener, which the operator also uses.
pub(crate) const REPLICATION_PORT: i32 = 9091;
/// The mount point of the data volume. The log directory is below it, beside any `lost+found`.
pub(crate) const DATA_MOUNT: &str = "/var/lib/barnabas";
/// PVC annotation with the Kafka cluster ID.
pub(crate) const CLUSTER_ID: &str = "kafka.barnabas.dev/cluster-id";

/// StatefulSet annotation with the size that the operator set, which `kubectl scale` leaves alone.
pub(crate) const REPLICAS: &str = "kafka.barnabas.dev/replicas";
/// StatefulSet and ConfigMap annotation with the spec of the pool, which keeps a removed pool
/// running.
pub(crate) const POOL_SPEC: &str = "kafka.barnabas.dev/pool-spec";
/// StatefulSet annotation with the broker count that the config defaults assume.
pub(crate) const NOMINAL_BROKERS: &str = "kafka.barnabas.dev/nominal-brokers";
/// StatefulSet and ConfigMap annotation with the settings that `spec.maintenance` has admitted.
pub(crate) const ADMITTED: &str = "kafka.barnabas.dev/admitted";
/// PVC annotation with the last applied `storage.metadata`.
pub(crate) const CLAIM_METADATA: &str = "kafka.barnabas.dev/metadata";
/// PVC annotation set once the node has been a voter, or has served as a dedicated broker.
pub(crate) const QUORUM_FORMED: &str = "kafka.barnabas.dev/quorum-formed";
/// PVC annotation of current voters, with the namespace and name of the KafkaCluster.
pub(crate) const VOTES_IN: &str = "kafka.barnabas.dev/votes-in";
/// PVC annotation of brokers that the operator has cordoned.
pub(crate) const LEAVING: &str = "kafka.barnabas.dev/leaving";
/// Value of [`LEAVING`] for a broker that is being removed and may still hold replicas.
pub(crate) const MOVING: &str = "moving";
/// Value of [`LEAVING`] for a broker that was found empty after its cordon took effect.
pub(crate) const REMOVING: &str = "true";
/// Value of [`LEAVING`] for a broker that is drained but retained.
pub(crate) const DRAINED: &str = "drained";
/// Annotation of pods with the rack of the node that they run on.
pub(crate) const RACK: &str = "kafka.barnabas.dev/rack";
/// Annotation of pods with the `advertised.listeners` of their broker.
pub(crate) const ADVERTISED: &str = "kafka.barnabas.dev/advertised.listeners";
/// Pod annotation that requests a restart when `true`. The replacement pod does not have it.
pub(crate) const RESTART: &str = "kafka.barnabas.dev/restart";
/// Value of [`RACK`] when the node has no rack. Not a valid label value.
pub(crate) const NO_RACK: &str = "-";

/// Kind of the PodDisruptionBudget.
pub(crate) const BUDGET: &str = "PodDisruptionBudget";

/// API and name of every object that a cluster may have.
#[must_use]
pub(crate) fn names(spec: &Spec) -> Vec<(ApiResource, String)> {
    let mut names = vec![
        (api::<ServiceAccount>(), service_account::name(spec)),
        (api::<NetworkPolicy>(), spec.name.clone()),
        (api::<Service>(), spec.headless_service()),
        (api::<Service>(), spec.bootstrap_service()),
        (api::<PodDisruptionBudget>(), spec.name.clone()),
    ];
    for endpoint in endpoints::all(spec) {
        names.extend(endpoint_apis(endpoint.listener).map(|api| (api, endpoint.name(spec))));
    }
    names.extend(spec.pools.iter().flat_map(|pool| pool_names(&pool.full_name)));
    names
}

/// API and name of the objects of a pool.
pub(crate) fn pool_names(full_name: &str) -> [(ApiResource, String); 2] {
    [api::<ConfigMap>(), api::<StatefulSet>()].map(|api| (api, full_name.to_owned()))
}

/// The APIs of the objects that each endpoint of an external listener has.
pub(crate) fn endpoint_apis(listener: &Listener) -> impl Iterator<Item = ApiResource> {
    let route = listener.gateway.is_some().then(tls_routes::api);
    let ingress = listener.ingress_class.is_some().then(api::<Ingress>);
    [Some(api::<Service>()), route, ingress].into_iter().flatten()
}

/// The APIs of the objects that route traffic to single brokers: Ingresses and TLSRoutes.
#[must_use]
pub(crate) fn routes() -> [ApiResource; 2] {
    [api::<Ingress>(), tls_routes::api()]
}

/// Builds all objects in apply order: a StatefulSet follows the objects that its pods use.
#[must_use]
pub(crate) fn build(target: &Target) -> Vec<Rendered> {
    let mut objects = vec![rendered(service_account::build(target))];
    objects.extend(target.network_policy.then(|| rendered(network_policy::build(target))));
    // Strimzi's Services and budget cover both kinds of node. A second budget would fail evictions.
    if target.adoption.is_none() {
        objects.extend([
            rendered(headless_service::build(target)),
            rendered(bootstrap_service::build(target)),
            rendered(pod_disruption_budget::build(target, &target.budget)),
        ]);
        for endpoint in endpoints::all(target) {
            objects.push(rendered(broker_services::build(target, endpoint)));
            objects.extend(tls_routes::build(target, endpoint));
            objects.extend(ingresses::build(target, endpoint).map(rendered));
        }
    }
    for pool in &target.pools {
        let config_map = config_map::build(target, pool);
        objects.push(rendered(config_map));
        objects.push(rendered(stateful_set::build(target, pool)));
    }
    objects
}

/// Builds the metadata of a cluster's object, with pool labels if `pool` is set.
pub(crate) fn metadata(spec: &Spec, name: &str, pool: Option<&Pool>) -> ObjectMeta {
    ObjectMeta {
        name: Some(name.to_owned()),
        namespace: Some(spec.namespace.clone()),
        labels: Some(labels::all(spec, pool)),
        owner_references: Some(vec![spec.owner.clone()]),
        ..ObjectMeta::default()
    }
}

/// Lets an object outlive the cluster.
pub(crate) fn retain(metadata: &mut ObjectMeta) {
    metadata.owner_references = None;
    metadata.labels.get_or_insert_default().remove(labels::INSTANCE);
}

/// Adds the user's labels and annotations. The operator's take precedence.
fn with_custom(mut metadata: ObjectMeta, custom: Option<&PodMetadata>) -> ObjectMeta {
    let PodMetadata { labels, annotations } = custom.cloned().unwrap_or_default();
    for (own, custom) in [(&mut metadata.labels, labels), (&mut metadata.annotations, annotations)]
    {
        for (name, value) in custom {
            own.get_or_insert_default().entry(name).or_insert(value);
        }
    }
    metadata
}

#[cfg(test)]
mod golden_tests;
#[cfg(test)]
mod tests;
