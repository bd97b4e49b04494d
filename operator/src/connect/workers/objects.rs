//! The workload objects of a KafkaConnect. No I/O.

use std::collections::BTreeMap;

use barnabas_crds::connect::{ConnectNames, PluginMount, REST_PORT};
use k8s_openapi::api::apps::v1::{StatefulSet, StatefulSetSpec, StatefulSetUpdateStrategy};
use k8s_openapi::api::core::v1::{Service, ServiceAccount, ServicePort, ServiceSpec};
use k8s_openapi::api::networking::v1::{
    NetworkPolicy, NetworkPolicyIngressRule, NetworkPolicyPeer, NetworkPolicyPort,
    NetworkPolicySpec,
};
use k8s_openapi::api::policy::v1::{PodDisruptionBudget, PodDisruptionBudgetSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use super::pod::{
    IMAGE_VOLUMES, METRICS_PORT, Pods, inherits_images, needs_image_volumes, selector,
};
use super::revocation::{CLUSTER, cluster_of};
use crate::connect::owned::Parent;

/// The StatefulSet. The operator replaces outdated pods itself, because the kubelet cannot tell
/// whether a worker has joined the cluster.
pub(super) fn stateful_set(
    parent: &Parent,
    pods: &Pods<'_>,
    revision: &str,
    found: Option<&StatefulSet>,
) -> StatefulSet {
    let mut metadata = parent.metadata(&pods.names.workers());
    metadata.annotations = Some([(CLUSTER.to_owned(), cluster_of(pods.connect))].into());
    let spec = &pods.connect.spec;
    let is_requested =
        spec.plugin_mount == Some(PluginMount::ImageVolume) || needs_image_volumes(spec, None);
    if pods.has_image_volumes && is_requested && !found.is_some_and(inherits_images) {
        let annotations = metadata.annotations.get_or_insert_default();
        annotations.insert(IMAGE_VOLUMES.to_owned(), "requested".to_owned());
    }
    let on_delete = Some("OnDelete".to_owned());
    let spec = StatefulSetSpec {
        replicas: Some(pods.connect.spec.replicas),
        service_name: Some(pods.names.workers()),
        selector: selector(pods.names),
        pod_management_policy: Some("Parallel".to_owned()),
        update_strategy: Some(StatefulSetUpdateStrategy { type_: on_delete, rolling_update: None }),
        template: pods.template(revision),
        ..StatefulSetSpec::default()
    };
    StatefulSet { metadata, spec: Some(spec), status: None }
}

/// The headless Service, through which workers forward requests to the leader.
pub(super) fn headless_service(parent: &Parent, names: &ConnectNames) -> Service {
    let spec = ServiceSpec {
        cluster_ip: Some("None".to_owned()),
        publish_not_ready_addresses: Some(true),
        ..service_spec(names)
    };
    Service { metadata: parent.metadata(&names.workers()), spec: Some(spec), status: None }
}

/// The Service of the REST API.
pub(super) fn api_service(parent: &Parent, names: &ConnectNames) -> Service {
    let metadata = parent.metadata(&names.api_service());
    Service { metadata, spec: Some(service_spec(names)), status: None }
}

fn service_spec(names: &ConnectNames) -> ServiceSpec {
    let port = ServicePort {
        name: Some("https".to_owned()),
        port: REST_PORT.into(),
        protocol: Some("TCP".to_owned()),
        ..ServicePort::default()
    };
    let selector = selector(names).match_labels;
    ServiceSpec { selector, ports: Some(vec![port]), ..ServiceSpec::default() }
}

/// A ServiceAccount without permissions. `default` could carry a cloud identity.
pub(super) fn service_account(
    parent: &Parent,
    names: &ConnectNames,
    annotations: &BTreeMap<String, String>,
) -> ServiceAccount {
    let mut metadata = parent.metadata(&names.workers());
    metadata.annotations = (!annotations.is_empty()).then(|| annotations.clone());
    ServiceAccount {
        metadata,
        automount_service_account_token: Some(false),
        ..ServiceAccount::default()
    }
}

/// Lets a drain evict one worker at a time, and any worker that is not ready.
pub(super) fn disruption_budget(parent: &Parent, names: &ConnectNames) -> PodDisruptionBudget {
    let spec = PodDisruptionBudgetSpec {
        max_unavailable: Some(IntOrString::Int(1)),
        min_available: None,
        selector: Some(selector(names)),
        unhealthy_pod_eviction_policy: Some("AlwaysAllow".to_owned()),
    };
    PodDisruptionBudget {
        metadata: parent.metadata(&names.workers()),
        spec: Some(spec),
        status: None,
    }
}

/// Allows only the workers and the operator. The operator's pods are selected in any namespace if
/// its own is unknown. The metrics port is open to `scrapers`, or else to all.
pub(super) fn network_policy(
    parent: &Parent,
    pods: &Pods<'_>,
    scrapers: Option<Vec<NetworkPolicyPeer>>,
) -> NetworkPolicy {
    let (names, operator_namespace) = (pods.names, pods.defaults.operator_namespace.as_deref());
    let labelled = |name: &str, value: &str| LabelSelector {
        match_labels: Some([(name.to_owned(), value.to_owned())].into()),
        match_expressions: None,
    };
    let namespace = operator_namespace.map(|it| labelled("kubernetes.io/metadata.name", it));
    let operator = NetworkPolicyPeer {
        pod_selector: Some(labelled("app.kubernetes.io/name", "barnabas-operator")),
        namespace_selector: Some(namespace.unwrap_or_default()),
        ip_block: None,
    };
    let workers = NetworkPolicyPeer { pod_selector: Some(selector(names)), ..Default::default() };
    let rule = |port: i32, from| {
        let (port, protocol) = (Some(IntOrString::Int(port)), Some("TCP".to_owned()));
        let ports = Some(vec![NetworkPolicyPort { port, protocol, end_port: None }]);
        NetworkPolicyIngressRule { from, ports }
    };
    let mut rules = vec![rule(REST_PORT.into(), Some(vec![workers, operator]))];
    rules.extend(pods.connect.spec.metrics.as_ref().map(|_| rule(METRICS_PORT, scrapers)));
    let spec = NetworkPolicySpec {
        pod_selector: Some(selector(names)),
        policy_types: Some(vec!["Ingress".to_owned()]),
        ingress: Some(rules),
        egress: None,
    };
    NetworkPolicy { metadata: parent.metadata(&names.workers()), spec: Some(spec) }
}
