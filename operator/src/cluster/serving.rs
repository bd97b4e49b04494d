//! Derives what a cluster serves from its pods, StatefulSets and PVCs. No I/O.
//!
//! The request decides only for a cluster without records, so a restarted operator reaches the same
//! result as its predecessor.

use std::collections::BTreeSet;

use barnabas_crds::cluster::{
    AnonymousAccess, HttpApi, HttpApiKind, Layout, Listener, ListenerAuthenticationType,
    ListenerType,
};
use barnabas_metadata::machines::Machines;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::ResourceExt;

use super::history::History;
use super::resources::pod::{CONFIG, anonymous_access};
use super::resources::{DRAINED, LEAVING, http_apis, listeners};
use super::spec::{Pool, Spec};
use super::state::observed::Observed;
use super::state::volumes::is_marked_for_removal;
use crate::served::{AdmittedSettings, Pools, Served, TopicDefaults};

/// `requested` includes the removed pools that still exist.
pub(super) fn served(requested: &Spec, history: &History, observed: &Observed) -> Served {
    let recorded = history.admitted(requested);
    let admitted = recorded.as_ref().unwrap_or(requested);
    let files = ConfigFiles::of(requested, observed);
    let listeners = files.listeners(&admitted.listeners);
    let http_apis = admitted.http_apis.iter().filter_map(|api| files.http_api(api, &listeners));
    let new_defaults = || TopicDefaults::for_spec(&admitted.config, requested.brokers());
    let is_limited = |access| access == Some(AnonymousAccess::Limited);
    let mut pods = observed.pods.values().filter_map(|pod| pod.spec.as_ref());
    Served {
        limits_anonymous: is_limited(admitted.pods_anonymous_access())
            && pods.all(|pod| is_limited(anonymous_access(pod))),
        http_apis: http_apis.collect(),
        listeners,
        pools: pools(requested, observed),
        drained: drained(requested, observed),
        machines: observed.machines(requested, &Machines::default()),
        defaults: files.defaults().unwrap_or_else(new_defaults),
        admitted: AdmittedSettings {
            listeners: admitted.listeners.clone(),
            trusts_anonymous: admitted.trusts_anonymous(),
            has_registry: admitted.http_apis.iter().any(|it| it.kind == HttpApiKind::REGISTRY),
            has_bucket: admitted.bucket.is_some(),
            config_names: admitted.config.keys().cloned().collect(),
        },
    }
}

/// The `server.properties` files of the brokers.
struct ConfigFiles<'a> {
    layout: Layout,
    pods: Vec<&'a str>,
    /// The files with which missing and terminating pods return.
    templates: Vec<&'a str>,
}

impl<'a> ConfigFiles<'a> {
    fn of(spec: &Spec, observed: &'a Observed) -> Self {
        let file = |it: &'a ObjectMeta| Some(it.annotations.as_ref()?.get(CONFIG)?.as_str());
        let pods = observed.pods.iter().filter(|(name, pod)| {
            pod.metadata.deletion_timestamp.is_none()
                && broker_pools(spec).any(|pool| pool.node_id(name).is_some())
        });
        let sets = broker_pools(spec)
            .filter(|pool| observed.replicas(pool) > Some(0))
            .filter_map(|pool| observed.stateful_sets.get(&pool.full_name)?.spec.as_ref());
        Self {
            layout: spec.layout,
            pods: pods.filter_map(|(_, pod)| file(&pod.metadata)).collect(),
            templates: sets.filter_map(|set| file(set.template.metadata.as_ref()?)).collect(),
        }
    }

    fn all(&self) -> impl Iterator<Item = &'a str> {
        self.pods.iter().chain(&self.templates).copied()
    }

    /// The `admitted` listeners that all brokers have. The Services close a removed listener at
    /// once, so its clients do not wait for a replacement if they have no other listener.
    fn listeners(&self, admitted: &[Listener]) -> Vec<Listener> {
        let is_everywhere =
            |it: &Listener| self.all().all(|file| listeners::is_in(self.layout, it, file));
        let removed = self.pods.iter().flat_map(|file| {
            let sockets = listeners::client_sockets(file);
            let removed = sockets
                .filter(|it| admitted.iter().all(|new| listeners::socket(self.layout, new) != *it));
            removed.map(|socket| Authentication::of(socket, file))
        });
        let removed: Vec<Authentication<'_>> = removed.collect();
        let is_replacement = |new: &Listener| {
            let replaces = |file: &&str| {
                listeners::is_in(self.layout, new, file)
                    && removed
                        .contains(&Authentication::of(&listeners::socket(self.layout, new), file))
            };
            !self.templates.is_empty()
                && self.templates.iter().all(replaces)
                && !admitted.iter().any(|it| is_everywhere(it) && accepts_same_clients(it, new))
        };
        admitted.iter().filter(|it| is_everywhere(it) || is_replacement(it)).cloned().collect()
    }

    /// `api`, if all brokers have it. An API that moves keeps its old listener until they all have
    /// restarted.
    fn http_api(&self, api: &HttpApi, served: &[Listener]) -> Option<HttpApi> {
        let names = self.all().map(|file| http_apis::listener_in(file, api.kind.config));
        let names: BTreeSet<&str> = names.collect::<Option<_>>()?;
        let old = served.iter().find(|it| {
            it.name != api.listener && names.contains(self.layout.listener_name(it).as_str())
        });
        Some(HttpApi { listener: old.map_or(&api.listener, |it| &it.name).clone(), ..api.clone() })
    }

    /// While the brokers differ, takes the safer values: a topic cannot lose partitions later, and
    /// fewer replicas risk its records.
    fn defaults(&self) -> Option<TopicDefaults> {
        let all =
            self.all().map(|file| TopicDefaults::read(|name| listeners::value_in(file, name)));
        all.reduce(|a, b| TopicDefaults {
            partitions: a.partitions.min(b.partitions),
            replicas: a.replicas.max(b.replicas),
        })
    }
}

/// The credentials that a listener takes. A removed listener is only known from the pods' files.
#[derive(PartialEq)]
struct Authentication<'a> {
    /// The SASL mechanism without its hash function.
    sasl: Option<&'a str>,
    has_client_certificates: bool,
}

impl<'a> Authentication<'a> {
    fn of(socket: &str, file: &'a str) -> Self {
        let name = socket.split(':').next().unwrap_or_default().to_lowercase();
        let config = |key: &str| listeners::value_in(file, &format!("listener.name.{name}.{key}"));
        Self {
            sasl: config("sasl.enabled.mechanisms").and_then(|it| it.split('-').next()),
            has_client_certificates: config("ssl.client.auth").is_some(),
        }
    }
}

/// Whether two listeners take the same credentials from the same peers.
fn accepts_same_clients(a: &Listener, b: &Listener) -> bool {
    use ListenerAuthenticationType::{ScramSha256, ScramSha512};
    let [a, b] = [a, b].map(|listener| {
        let type_ = listener.authentication_type();
        let type_ = type_.map(|it| if it == ScramSha256 { ScramSha512 } else { it });
        let is_internal = listener.effective_type() == ListenerType::Internal;
        let provider = listener.oauth().map(|oauth| &oauth.provider);
        (type_, provider, is_internal, &listener.network_policy)
    });
    a == b
}

fn pools(spec: &Spec, observed: &Observed) -> Pools {
    let pools = broker_pools(spec).filter_map(|pool| {
        let is_leaving = |id: i32| {
            !pool.has_node(id)
                && observed.claims.get(&pool.claim(id)).is_none_or(is_marked_for_removal)
        };
        let ids = pool.first_node_id..pool.first_node_id + observed.replicas(pool)?;
        let ids: BTreeSet<i32> = ids.filter(|id| !is_leaving(*id)).collect();
        let is_gone = ids.is_empty() && spec.removed_pools.contains(&pool.name);
        (!is_gone).then(|| (pool.name.clone(), ids))
    });
    pools.collect()
}

fn drained(spec: &Spec, observed: &Observed) -> BTreeSet<i32> {
    let claims = observed.claims.iter();
    let marked = claims
        .filter(|(_, claim)| claim.annotations().get(LEAVING).is_some_and(|it| it == DRAINED));
    let id = |name: &str| broker_pools(spec).find_map(|pool| pool.node_of_claim(name));
    marked.filter_map(|(name, _)| id(name)).collect()
}

fn broker_pools(spec: &Spec) -> impl Iterator<Item = &Pool> {
    spec.pools.iter().filter(|pool| pool.broker)
}

#[cfg(test)]
mod tests;
