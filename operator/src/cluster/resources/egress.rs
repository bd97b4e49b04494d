//! The egress rules of the brokers' NetworkPolicy. No I/O.
//!
//! The first egress policy that selects a pod blocks all traffic that it does not list, including
//! that of sidecars. These rules are therefore added only if other policies already isolate every
//! pod, in which case they cannot block anything. They are removed only once no pod is isolated,
//! because an isolated pod would lose its peers.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use barnabas_crds::link::LinkSource;
use barnabas_http::client::Url;
use k8s_openapi::api::core::v1::{Pod, ServiceSpec};
use k8s_openapi::api::networking::v1::{
    IPBlock, NetworkPolicy, NetworkPolicyEgressRule, NetworkPolicyPeer, NetworkPolicyPort,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use kube::ResourceExt;
use kube::core::{Selector, SelectorExt};

use super::network_policy::{namespace, own_pods};
use super::{CONTROLLER_PORT, REPLICATION_PORT, pod, properties};
use crate::cluster::spec::Spec;
use crate::cluster::target::Target;

/// Suffixes of the broker configs whose values are URLs that brokers connect to.
const URL_CONFIGS: [&str; 5] = [
    ".jwks.endpoint.url",
    ".otlp.endpoint",
    ".bucket.endpoint",
    ".restore.endpoint",
    ".oidc.issuer",
];
/// The port of the cloud providers' storage and token services.
const HTTPS_PORT: i32 = 443;
/// The usual API server ports, in case its Service is unreadable.
const API_SERVER_PORTS: [i32; 3] = [443, 6443, 8443];

/// Namespace and name of a Service.
pub(crate) type ServiceKey = (String, String);

/// The objects that determine the egress rules.
#[derive(Clone, Debug, Default)]
pub(crate) struct EgressInputs {
    /// Pod selectors of the namespace's other egress policies.
    pub isolating: Vec<Selector>,
    /// Whether the cluster's own policy already has egress rules.
    pub has_rules: bool,
    /// Those of [`services`] that exist and are readable.
    pub services: BTreeMap<ServiceKey, ServiceSpec>,
    /// Host and port of the brokers and token endpoints of cluster links. `*` is any host.
    pub sources: BTreeSet<(String, i32)>,
}

impl EgressInputs {
    /// Records the source of a cluster link.
    pub(crate) fn add_source(&mut self, source: &LinkSource) {
        for (host, number) in
            source.addresses().filter_map(|it| endpoint(&format!("https://{it}/")))
        {
            // An IP address belongs to one broker, and the source advertises the others.
            let host = if host.parse::<IpAddr>().is_ok() { "*".to_owned() } else { host };
            self.sources.insert((host, number));
        }
        self.sources.extend(source.oauth.as_ref().and_then(|oauth| endpoint(&oauth.token_url)));
    }

    /// Records a NetworkPolicy of the cluster's namespace.
    pub(crate) fn add_policy(&mut self, spec: &Spec, policy: NetworkPolicy) {
        if policy.name_any() == spec.name {
            self.has_rules = isolating_selector(policy).is_some();
        } else {
            self.isolating.extend(isolating_selector(policy));
        }
    }
}

/// Returns the pod selector of an egress policy.
fn isolating_selector(policy: NetworkPolicy) -> Option<Selector> {
    let spec = policy.spec?;
    spec.policy_types?.iter().find(|kind| *kind == "Egress")?;
    spec.pod_selector.unwrap_or_default().try_into().ok()
}

/// Returns the Services that the configured URLs and the sources of links may refer to.
pub(crate) fn services(spec: &Spec, inputs: &EgressInputs) -> BTreeSet<ServiceKey> {
    let all = &endpoints(spec) | &inputs.sources;
    all.iter().filter_map(|(host, _)| service_key(spec, host)).collect()
}

/// Returns the rules, or `None` if the cluster's policy must not restrict egress.
pub(crate) fn rules(
    target: &Target,
    inputs: &EgressInputs,
    pods: &BTreeMap<String, Pod>,
) -> Option<Vec<NetworkPolicyEgressRule>> {
    let planned = target.pools.iter().map(|pool| pod::labels(target, pool));
    let mut all = planned.chain(pods.values().map(|pod| pod.labels().clone()));
    let is_isolated = |labels: BTreeMap<String, String>| {
        inputs.isolating.iter().any(|selector| selector.matches(&labels))
    };
    let needs_rules = if inputs.has_rules { all.any(is_isolated) } else { all.all(is_isolated) };
    if !needs_rules {
        return None;
    }
    let peers = rule(Some(own_pods(target)), [CONTROLLER_PORT, REPLICATION_PORT].map(tcp));
    let sources = inputs.sources.iter();
    let sources = sources.map(|(host, number)| endpoint_rule(target, inputs, host, *number));
    Some([vec![peers], external_rules(target, inputs), sources.collect()].concat())
}

/// Returns the rules for DNS and for the configured endpoints.
pub(super) fn external_rules(
    target: &Target,
    inputs: &EgressInputs,
) -> Vec<NetworkPolicyEgressRule> {
    let dns = |number| ["UDP", "TCP"].map(|protocol| port(protocol, IntOrString::Int(number)));
    let mut rules = vec![
        // No selector matches a resolver on the host network, such as NodeLocal DNSCache.
        rule(None, dns(53)),
        rule(Some(namespace("openshift-dns")), dns(5353)),
    ];
    for (host, number) in endpoints(target) {
        rules.push(endpoint_rule(target, inputs, &host, number));
    }
    let mut stores = target.bucket.iter().flat_map(|settings| settings.stores());
    if stores.any(|(_, _, it)| it.endpoint.is_none() || it.workload_identity.is_some()) {
        rules.push(rule(None, [tcp(HTTPS_PORT)]));
    }
    rules
}

/// Returns the host and port of each URL in the brokers' configuration.
fn endpoints(spec: &Spec) -> BTreeSet<(String, i32)> {
    let target = Target::initial(spec);
    let configs = target.pools.iter().flat_map(|pool| properties::properties(&target, pool));
    configs
        .filter(|(name, _)| URL_CONFIGS.iter().any(|suffix| name.ends_with(suffix)))
        .filter_map(|(_, value)| endpoint(&value))
        .chain(spec.console_urls().filter_map(endpoint))
        .collect()
}

fn endpoint(url: &str) -> Option<(String, i32)> {
    let url = Url::parse(url.trim()).filter(|url| !url.is_local() && url.port != 0)?;
    Some((url.host.to_ascii_lowercase(), url.port.into()))
}

fn service_key(spec: &Spec, host: &str) -> Option<ServiceKey> {
    let (namespace, name) = match host.split('.').collect::<Vec<_>>()[..] {
        [name] => (spec.namespace.as_str(), name),
        [name, namespace] | [name, namespace, "svc", ..] => (namespace, name),
        _ => return None,
    };
    let is_label = |text: &str| {
        !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
    };
    (is_label(namespace) && is_label(name)).then(|| (namespace.to_owned(), name.to_owned()))
}

/// Returns the narrowest rule for an endpoint. A NetworkPolicy cannot match DNS names, so an
/// external name is restricted only by port.
fn endpoint_rule(
    target: &Target,
    inputs: &EgressInputs,
    host: &str,
    number: i32,
) -> NetworkPolicyEgressRule {
    if let Ok(address) = host.parse::<IpAddr>() {
        let cidr = format!("{address}/{}", if address.is_ipv4() { 32 } else { 128 });
        let ip_block = Some(IPBlock { cidr, except: None });
        return rule(Some(NetworkPolicyPeer { ip_block, ..Default::default() }), [tcp(number)]);
    }
    let Some(key) = service_key(target, host) else { return rule(None, [tcp(number)]) };
    match inputs.services.get(&key) {
        Some(service) => service_rule(&key.0, service, number),
        None if key.0 == "default" && key.1 == "kubernetes" => {
            rule(None, API_SERVER_PORTS.map(tcp))
        }
        // A name with two labels may be a public domain.
        None if host.split('.').count() == 2 => rule(None, [tcp(number)]),
        None => rule(Some(namespace(&key.0)), [tcp(number)]),
    }
}

/// Allows the Service port and its target port: network plugins may apply policies before or after
/// address translation.
fn service_rule(in_namespace: &str, service: &ServiceSpec, number: i32) -> NetworkPolicyEgressRule {
    let pods = service.selector.clone().map(|labels| NetworkPolicyPeer {
        pod_selector: Some(LabelSelector { match_labels: Some(labels), match_expressions: None }),
        ..namespace(in_namespace)
    });
    let exposed = service.ports.iter().flatten().find(|exposed| exposed.port == number);
    let mut ports = vec![tcp(number)];
    ports.extend(exposed.and_then(|it| it.target_port.clone()).map(|target| port("TCP", target)));
    ports.dedup();
    rule(pods, ports)
}

fn rule(
    to: Option<NetworkPolicyPeer>,
    ports: impl Into<Vec<NetworkPolicyPort>>,
) -> NetworkPolicyEgressRule {
    NetworkPolicyEgressRule { to: to.map(|peer| vec![peer]), ports: Some(ports.into()) }
}

fn tcp(number: i32) -> NetworkPolicyPort {
    port("TCP", IntOrString::Int(number))
}

fn port(protocol: &str, port: IntOrString) -> NetworkPolicyPort {
    NetworkPolicyPort { port: Some(port), protocol: Some(protocol.to_owned()), end_port: None }
}

#[cfg(test)]
mod tests;
