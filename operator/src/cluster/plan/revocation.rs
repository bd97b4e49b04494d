//! Detects restarts that revoke access, which `spec.maintenance` does not hold. No I/O.
//!
//! Certificates, CAs and credentials change without a restart, so only listeners and HTTP APIs
//! matter here.

use barnabas_crds::cluster::{AnonymousAccess, HttpApiKind};
use k8s_openapi::api::core::v1::{PodSpec, PodTemplateSpec};

use super::pod_change::{Properties, properties};
use crate::cluster::resources::console;
use crate::cluster::resources::listeners::is_for_clients;
use crate::cluster::resources::pod::{anonymous_access, template};
use crate::cluster::spec::Pool;
use crate::cluster::state::observed::Observed;
use crate::cluster::target::Target;

/// Prefixes of the listener configs that decide who can authenticate.
const AUTHENTICATION: [&str; 5] =
    ["ssl.client.auth", "ssl.truststore.", "sasl.", "oauthbearer.", "barnabas.sasl."];

/// Whether a pod still allows clients that its replacement would reject.
#[must_use]
pub(crate) fn is_due(target: &Target, observed: &Observed) -> bool {
    target.pools.iter().any(|pool| {
        let set = observed.stateful_sets.get(&pool.full_name).and_then(|it| it.spec.as_ref());
        set.is_some_and(|it| restricts_pods(&it.template, pool, observed))
    })
}

/// Like [`is_due`], but also before the StatefulSets have the templates of `target`.
pub(super) fn is_requested(target: &Target, observed: &Observed) -> bool {
    target.pools.iter().any(|pool| restricts_pods(&template(target, pool), pool, observed))
}

fn restricts_pods(template: &PodTemplateSpec, pool: &Pool, observed: &Observed) -> bool {
    let Some(new) = template.metadata.as_ref().and_then(properties) else { return false };
    let mut pods = pool.node_ids().filter_map(|id| observed.pods.get(&pool.pod(id)));
    pods.any(|pod| {
        properties(&pod.metadata).is_some_and(|old| revokes(&old, &new))
            || ends_full_access(pod.spec.as_ref(), template.spec.as_ref())
    })
}

/// The limits that come with an upgrade do not count, or it would bypass `spec.maintenance`.
pub(super) fn ends_full_access(old: Option<&PodSpec>, new: Option<&PodSpec>) -> bool {
    [old, new].map(|it| anonymous_access(it?))
        == [Some(AnonymousAccess::Full), Some(AnonymousAccess::Limited)]
}

pub(super) fn revokes(old: &Properties<'_>, new: &Properties<'_>) -> bool {
    let is_restricted = |name: &str| {
        let required = authentication(new, name);
        !client_listeners(new).any(|other| other == name)
            || !required.is_empty() && required != authentication(old, name)
    };
    let is_withdrawn = |config: &str| {
        let kept = new.get(config).copied().unwrap_or_default();
        let mut before = old.get(config).into_iter().flat_map(|list| list.split(','));
        before.any(|item| kept.split(',').all(|it| it != item))
    };
    client_listeners(old).any(is_restricted)
        || HttpApiKind::ALL.into_iter().any(|api| is_withdrawn(api.config))
        || [console::OAUTH_LISTENER, console::ACTIONS].into_iter().any(is_withdrawn)
        || loses_super_user(old, new)
}

fn client_listeners<'a>(properties: &Properties<'a>) -> impl Iterator<Item = &'a str> {
    let sockets = properties.get("listeners").copied().unwrap_or_default().split(',');
    sockets.filter(|it| is_for_clients(it)).filter_map(|socket| Some(socket.split_once(':')?.0))
}

fn authentication<'a>(properties: &Properties<'a>, listener: &str) -> Properties<'a> {
    let prefix = format!("listener.name.{}.", listener.to_lowercase());
    let own = properties.iter().filter_map(|(name, it)| Some((name.strip_prefix(&prefix)?, *it)));
    own.filter(|(name, _)| AUTHENTICATION.iter().any(|it| name.starts_with(it))).collect()
}

/// Without the config, there is no authorizer and all users are super users.
fn loses_super_user(old: &Properties<'_>, new: &Properties<'_>) -> bool {
    let Some(new) = new.get("super.users") else { return false };
    let is_lost = |user: &str| new.split(';').all(|it| it != user);
    match old.get("super.users") {
        Some(old) => old.split(';').any(is_lost),
        None => is_lost("User:ANONYMOUS"),
    }
}

#[cfg(test)]
mod tests {
    use super::super::pod_change::before_roll;
    use super::*;
    use crate::cluster::fixtures::cluster;

    #[test]
    fn only_reduced_access_is_revocation() {
        let with = |listeners: &[&str]| {
            let listeners = listeners.iter().map(|it| serde_yaml::from_str(it).unwrap()).collect();
            cluster(|raw| raw.spec.listeners = listeners)
        };
        let revokes =
            |old: &[&str], new: &[&str]| is_due(&with(new), &before_roll(&with(old), &with(new)));
        let (open, other) = ("{name: a, port: 9092}", "{name: b, port: 9093}");
        let scram = "{name: a, port: 9092, tls: true, authentication: {type: scram-sha-512}}";
        let mtls = "{name: a, port: 9092, tls: true, authentication: {type: tls}}";
        assert!(revokes(&[open, other], &[open]));
        assert!(revokes(&[open, other], &[scram, other]));
        assert!(revokes(&[scram], &[mtls]));
        assert!(!revokes(&[scram], &[scram, other]));
        assert!(!revokes(&[other], &[scram, other]));
        assert!(!revokes(&[scram], &[open]));
        assert!(!revokes(&[open], &["{name: a, port: 9094}"]));

        let [limited, full, earlier] =
            [Some(AnonymousAccess::Limited), Some(AnonymousAccess::Full), None].map(|access| {
                let mut target = with(&[scram, other]);
                target.anonymous_access = access;
                target
            });
        assert!(is_due(&limited, &before_roll(&full, &limited)));
        assert!(!is_due(&full, &before_roll(&limited, &full)));
        assert!(!is_due(&limited, &before_roll(&earlier, &limited)));
    }
}
