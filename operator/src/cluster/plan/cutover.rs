//! Keeps an external address working until the brokers that advertise it restart. No I/O.

use barnabas_crds::cluster::ListenerType;
use k8s_openapi::api::core::v1::ServiceSpec;
use k8s_openapi::api::networking::v1::IngressSpec;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::ResourceExt;
use serde::Deserialize;
use serde_json::Value;

use crate::cluster::resources::endpoints::{Endpoint, LISTENER};
use crate::cluster::resources::network_policy;
use crate::cluster::resources::pod::{SETTINGS_FINGERPRINT, settings_fingerprint};
use crate::cluster::state::observed::Observed;
use crate::cluster::target::Target;

/// The spec of an object that exposes an endpoint.
#[derive(Deserialize)]
#[serde(tag = "kind", content = "spec")]
enum Exposure {
    Service(Box<ServiceSpec>),
    Ingress(Box<IngressSpec>),
    #[serde(rename = "TLSRoute")]
    TlsRoute {
        hostnames: Option<Vec<String>>,
    },
}

/// Whether a Service or route must stay unchanged. `desired` is `None` for a deletion. An object
/// that cannot be parsed never stays, because it may grant access that the spec has removed.
pub(super) fn is_deferred(
    target: &Target,
    observed: &Observed,
    metadata: &ObjectMeta,
    live: &Value,
    desired: Option<&Value>,
) -> bool {
    let name = metadata.labels.as_ref().and_then(|labels| labels.get(LISTENER));
    // Removing a listener revokes access, which never waits.
    let Some(listener) = target.listeners.iter().find(|it| Some(&it.name) == name) else {
        return false;
    };
    let Ok(live) = Exposure::deserialize(live) else { return false };
    // Neither do new source ranges, and an open listener must never be reachable from outside.
    let ranges = Vec::from_iter(network_policy::ranges(listener).cloned());
    let is_restricted = matches!(&live, Exposure::Service(service) if is_load_balancer(service)
        && !ranges.is_empty()
        && service.load_balancer_source_ranges != Some(ranges));
    if is_restricted || listener.authentication.is_none() {
        return false;
    }
    let cuts_off = match desired.map(Exposure::deserialize) {
        Some(desired) => desired.is_ok_and(|desired| closes_address(&live, &desired)),
        None if matches!(live, Exposure::Service(_)) => {
            listener.effective_type() == ListenerType::Internal
        }
        None => listener.effective_type() != ListenerType::Sni,
    };
    let is_for = |broker| metadata.name == Some(Endpoint { listener, broker }.name(target));
    cuts_off
        && target.nodes().filter(|node| node.1.broker && (is_for(Some(*node)) || is_for(None))).any(
            |(id, pool)| {
                observed.pods.get(&pool.pod(id)).is_some_and(|pod| {
                    let settings = pod.annotations().get(SETTINGS_FINGERPRINT);
                    pod.metadata.deletion_timestamp.is_none()
                        && settings.is_some_and(|it| *it != settings_fingerprint(target, pool))
                })
            },
        )
}

fn closes_address(live: &Exposure, desired: &Exposure) -> bool {
    // Each Service type has the addresses of the one before it.
    let rank = |service: &ServiceSpec| {
        ["NodePort", "LoadBalancer"].iter().position(|it| service.type_.as_deref() == Some(it))
    };
    let port = |service: &ServiceSpec| Some(service.ports.as_ref()?.first()?.port);
    let host = |ingress: &IngressSpec| ingress.rules.as_ref()?.first()?.host.clone();
    match (live, desired) {
        (Exposure::Service(live), Exposure::Service(desired)) => {
            rank(desired) < rank(live) || is_load_balancer(live) && port(live) != port(desired)
        }
        (Exposure::Ingress(live), Exposure::Ingress(desired)) => host(live) != host(desired),
        (Exposure::TlsRoute { hostnames }, Exposure::TlsRoute { hostnames: desired }) => {
            hostnames != desired
        }
        _ => false,
    }
}

fn is_load_balancer(service: &ServiceSpec) -> bool {
    service.type_.as_deref() == Some("LoadBalancer")
}

#[cfg(test)]
mod tests {
    use super::super::pod_change::before_roll;
    use super::*;
    use crate::cluster::fixtures::{cluster, running};

    /// Whether a broker's object stays after its listener changed and `edit` was applied to it.
    fn stays(kind: &str, old: &str, new: &str, edit: fn(&mut Value)) -> bool {
        let [old, new] = [old, new].map(|fields| {
            let common = "name: a, port: 9095, tls: true, authentication: {type: tls}";
            let listener = serde_yaml::from_str(&format!("{{{common}, {fields}}}")).unwrap();
            cluster(|raw| raw.spec.listeners.push(listener))
        });
        let (key, observed) = ((kind.to_owned(), "events-0-a".to_owned()), before_roll(&old, &new));
        let mut live = running(&old).objects[&key].clone();
        edit(&mut live);
        let metadata = ObjectMeta::deserialize(&live["metadata"]).unwrap();
        is_deferred(&new, &observed, &metadata, &live, observed.objects.get(&key))
    }

    #[test]
    fn keeps_address_unless_access_may_shrink() {
        let routed = "type: sni, gateway: a/b, ingressClass: c, host: a.test";
        for (kind, old, new) in [
            ("Service", "type: loadBalancer", "type: nodePort"),
            ("Service", "type: loadBalancer", "type: loadBalancer, advertisedPort: 9100"),
            ("Service", "type: nodePort", "type: internal"),
            ("Ingress", routed, &routed.replace("a.test", "b.test")),
            ("TLSRoute", routed, &routed.replace("a.test", "b.test")),
        ] {
            assert!(stays(kind, old, new, |_| {}), "{kind} {new}");
            assert!(!stays(kind, old, new, |it| it["spec"] = "invalid".into()), "{kind} {new}");
        }
        let restricted = "type: nodePort, networkPolicy: [10.0.0.0/8]";
        assert!(!stays("Service", "type: loadBalancer", restricted, |_| {}));
    }
}
