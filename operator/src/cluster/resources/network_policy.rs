//! The brokers' NetworkPolicy. Client listeners allow the peers in the spec, and internal listeners
//! allow the nodes and the operator.

use std::collections::BTreeMap;

use barnabas_crds::cluster::Listener;
use k8s_openapi::api::networking::v1::{
    IPBlock, NetworkPolicy, NetworkPolicyIngressRule, NetworkPolicyPeer, NetworkPolicyPort,
    NetworkPolicySpec,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use super::http_apis::allowed_ports;
use super::{CONTROLLER_PORT, HTTP_PORT, REPLICATION_PORT, labels};
use crate::cluster::spec::rollout::RolloutGate;
use crate::cluster::target::Target;

/// The NetworkPolicy of a cluster's pods.
pub(super) fn build(target: &Target) -> NetworkPolicy {
    if target.adoption.is_some() {
        return beside_strimzi(target);
    }
    let brokers = own_pods(target);
    let (open, limited): (Vec<&Listener>, Vec<&Listener>) =
        target.listeners.iter().partition(|listener| listener.network_policy.is_empty());
    let open: Vec<i32> = open.into_iter().flat_map(|it| allowed_ports(target, it)).collect();
    // A rule without ports would match all ports.
    let mut rules: Vec<_> = (!open.is_empty()).then(|| rule(&open, None)).into_iter().collect();
    // The operator probes the listeners of a canary.
    let probes = matches!(target.gate, RolloutGate::Canary(_));
    let prober = (probes && target.operator_namespace.is_some()).then(|| operator(target));
    let peers = |listener| clients(listener).into_iter().chain(prober.clone()).collect();
    rules.extend(limited.into_iter().map(|it| rule(&allowed_ports(target, it), Some(peers(it)))));
    rules.extend(console_rule(target));
    rules.extend([
        metrics_rule(target),
        rule(&[REPLICATION_PORT], Some(vec![brokers.clone(), operator(target)])),
        rule(&[CONTROLLER_PORT], Some(vec![brokers])),
    ]);
    let mut policy_types = vec!["Ingress".to_owned()];
    policy_types.extend(target.egress.is_some().then(|| "Egress".to_owned()));
    NetworkPolicy {
        metadata: super::metadata(target, &target.name, None),
        spec: Some(NetworkPolicySpec {
            pod_selector: Some(labels::selector(target, None)),
            policy_types: Some(policy_types),
            ingress: Some(rules),
            egress: target.egress.clone(),
        }),
    }
}

/// Adds the operator and the metrics to Strimzi's policy, which selects both kinds of node and
/// alone decides which clients connect.
fn beside_strimzi(target: &Target) -> NetworkPolicy {
    let match_labels = Some(target.layout.node_labels(&target.name));
    NetworkPolicy {
        metadata: super::metadata(target, &target.name, None),
        spec: Some(NetworkPolicySpec {
            pod_selector: Some(LabelSelector { match_labels, match_expressions: None }),
            policy_types: Some(vec!["Ingress".to_owned()]),
            ingress: Some(vec![
                metrics_rule(target),
                rule(&[REPLICATION_PORT], Some(vec![operator(target)])),
            ]),
            egress: None,
        }),
    }
}

/// The peers that all of the console's listeners allow, since the port accepts the credentials of
/// each. `None` if no listener restricts them.
pub(crate) fn console_peers(target: &Target) -> Option<Vec<NetworkPolicyPeer>> {
    let (api, _) = target.served_apis().find(|(api, _)| api.console.is_some())?;
    let limited =
        target.listeners.iter().filter(|it| api.uses(it) && !it.network_policy.is_empty());
    limited.map(clients).reduce(|mut common, other| {
        common.retain(|peer| other.contains(peer));
        common
    })
}

fn metrics_rule(target: &Target) -> NetworkPolicyIngressRule {
    let peers = match &target.metrics_peers {
        Some(peers) => peers.iter().cloned().chain([operator(target)]).collect(),
        None => vec![any_pod()],
    };
    rule(&[HTTP_PORT], Some(peers))
}

fn console_rule(target: &Target) -> Option<NetworkPolicyIngressRule> {
    let (api, _) = target.served_apis().find(|(api, _)| api.console.is_some())?;
    let peers = console_peers(target);
    // An empty list would allow all sources.
    let is_closed =
        peers.as_ref().is_some_and(Vec::is_empty) || target.closed_ports.contains(&api.kind.port);
    (!is_closed).then(|| rule(&[api.kind.port], peers))
}

/// The IP ranges that may connect to a listener.
pub(crate) fn ranges(listener: &Listener) -> impl Iterator<Item = &String> {
    listener.network_policy.iter().filter(|peer| peer.contains('/'))
}

/// Returns the peers that may connect to a listener.
fn clients(listener: &Listener) -> Vec<NetworkPolicyPeer> {
    let range = |cidr: &String| NetworkPolicyPeer {
        ip_block: Some(IPBlock { cidr: cidr.clone(), except: None }),
        ..NetworkPolicyPeer::default()
    };
    let namespaces = listener.network_policy.iter().filter(|peer| !peer.contains('/'));
    ranges(listener).map(range).chain(namespaces.map(|name| namespace(name))).collect()
}

/// All pods of the cluster.
pub(super) fn own_pods(target: &Target) -> NetworkPolicyPeer {
    NetworkPolicyPeer {
        pod_selector: Some(labels::selector(target, None)),
        ..NetworkPolicyPeer::default()
    }
}

/// All pods of a namespace.
pub(super) fn namespace(name: &str) -> NetworkPolicyPeer {
    let label = ("kubernetes.io/metadata.name".to_owned(), name.to_owned());
    let match_labels = Some(BTreeMap::from([label]));
    NetworkPolicyPeer {
        namespace_selector: Some(LabelSelector { match_labels, match_expressions: None }),
        ..NetworkPolicyPeer::default()
    }
}

fn rule(ports: &[i32], from: Option<Vec<NetworkPolicyPeer>>) -> NetworkPolicyIngressRule {
    let port = |port: &i32| NetworkPolicyPort {
        port: Some(IntOrString::Int(*port)),
        protocol: Some("TCP".to_owned()),
        end_port: None,
    };
    NetworkPolicyIngressRule { from, ports: Some(ports.iter().map(port).collect()) }
}

fn any_pod() -> NetworkPolicyPeer {
    NetworkPolicyPeer {
        namespace_selector: Some(LabelSelector::default()),
        ..NetworkPolicyPeer::default()
    }
}

/// Selects the operator's pods by label and namespace, since any pod can set the label. Matches all
/// namespaces if the operator's is unknown.
fn operator(target: &Target) -> NetworkPolicyPeer {
    let name = ("app.kubernetes.io/name".to_owned(), "barnabas-operator".to_owned());
    NetworkPolicyPeer {
        pod_selector: Some(LabelSelector {
            match_labels: Some(BTreeMap::from([name])),
            ..LabelSelector::default()
        }),
        ..target.operator_namespace.as_deref().map_or_else(any_pod, namespace)
    }
}
