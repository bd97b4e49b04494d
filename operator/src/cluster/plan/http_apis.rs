//! Compares the HTTP APIs of the running brokers with the spec. No I/O.

use std::collections::BTreeSet;

use barnabas_crds::cluster::{HttpApiKind, HttpApiStatus};
use kube::ResourceExt;

use super::pod_change::deployed_configs;
use crate::cluster::resources::pod::CONFIG;
use crate::cluster::resources::{console, http_apis, listeners};
use crate::cluster::spec::Spec;
use crate::cluster::state::observed::Observed;
use crate::cluster::target::Target;

/// The ports of APIs that are moving to a listener with other peers. A NetworkPolicy changes before
/// the pods do, so the new peers could otherwise use the old listener's authentication.
pub(super) fn closed_ports(target: &Target, observed: &Observed) -> BTreeSet<i32> {
    let moving = target.served_apis().filter(|(api, _)| {
        let oauth = api.console.is_some().then_some(console::OAUTH_LISTENER);
        let configs = oauth.into_iter().chain([api.kind.config]);
        configs.flat_map(|it| running_listeners(target, observed, it)).flatten().any(|name| {
            listeners::for_clients(target, name).is_none_or(|old| {
                let mut new = target.listeners.iter().filter(|it| api.uses(it));
                !old.network_policy.is_empty()
                    && new.all(|it| it.network_policy != old.network_policy)
            })
        })
    });
    moving.map(|(api, _)| api.kind.port).collect()
}

/// The address of an API, once no broker runs without it.
pub(crate) fn status(
    target: &Target,
    observed: &Observed,
    kind: HttpApiKind,
) -> Option<HttpApiStatus> {
    let (_, listener) = target.served_apis().find(|(api, _)| api.kind == kind)?;
    let name = target.layout.listener_name(listener);
    running_listeners(target, observed, kind.config).all(|it| it == Some(&name)).then(|| {
        HttpApiStatus {
            url: kind.url(&target.namespace, &target.bootstrap_service(), listener),
            listener: listener.name.clone(),
        }
    })
}

/// Whether a pod or a template names a console entry of the node Secret that `spec` does not
/// need. A missing pod may be recreated from an earlier revision.
pub(crate) fn may_read_old_console_entries(spec: &Spec, observed: &Observed) -> bool {
    let mut entries = deployed_configs(observed).filter_map(|(_, value)| console::entry_in(value));
    entries.any(|entry| !console::needs_entry(spec, entry))
        || spec.nodes().any(|(id, pool)| !observed.pods.contains_key(&pool.pod(id)))
}

/// The listener that `config` names on each existing broker pod.
fn running_listeners<'a>(
    target: &'a Target,
    observed: &'a Observed,
    config: &'static str,
) -> impl Iterator<Item = Option<&'a str>> {
    let brokers = target.nodes().filter(|(_, pool)| pool.broker);
    let pods = brokers.filter_map(|(id, pool)| observed.pods.get(&pool.pod(id)));
    pods.map(move |pod| http_apis::listener_in(pod.annotations().get(CONFIG)?, config))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::super::pod_change::before_roll;
    use super::super::revocation;
    use super::*;
    use crate::cluster::fixtures::{cluster, dedicated_controller_cluster};
    use crate::cluster::resources::console::tests::{BOTH, PASSWORDS, with_console};
    use crate::cluster::resources::{build, pod};
    use crate::cluster::settings::NodeSettings;

    const LISTENERS: &str = "[{name: open, port: 9092, networkPolicy: [shop]}, \
        {name: my-tls, port: 9093, tls: true, authentication: {type: tls}}]";
    const OPEN: &str = "{listener: open}";

    fn with(registry: &str, proxy: &str) -> Target {
        cluster(|raw| {
            raw.spec.listeners = serde_yaml::from_str(LISTENERS).unwrap();
            raw.spec.schema_registry = serde_yaml::from_str(registry).unwrap();
            raw.spec.rest_proxy = serde_yaml::from_str(proxy).unwrap();
        })
    }

    fn spec_of(target: &Target, kind: &str, name: &str) -> Value {
        let mut all = build(target).into_iter();
        all.find(|it| it.api.kind == kind && it.name == name).unwrap().value["spec"].clone()
    }

    #[test]
    fn renders_configs_ports_and_policy() {
        let mut target = with("{takeover: true}", OPEN);
        target.config.insert("http.api.allowed.hosts".into(), "rest.test, *.svc".into());
        let template = json!(pod::template(&target, &target.pools[0]));
        let config = template["metadata"]["annotations"][CONFIG].as_str().unwrap();
        for line in [
            "schema.registry.listener=MY_TLS://:8081",
            "schema.registry.takeover=true",
            "rest.proxy.listener=OPEN://:8082",
            "http.api.allowed.hosts=*.svc,*.svc.cluster.local,events-bootstrap.kafka,rest.test",
        ] {
            assert!(config.lines().any(|it| it == line), "{line}: {config}");
        }
        let service = &spec_of(&target, "Service", "events-bootstrap")["ports"][2];
        let mut ports = template["spec"]["containers"][0]["ports"].as_array().unwrap().iter();
        let port = ports.find(|it| it["name"] == service["targetPort"]).unwrap();
        assert_eq!([&service["port"], &port["containerPort"]], [8081, 8081]);
        let rules = &spec_of(&target, "NetworkPolicy", "events")["ingress"];
        assert_eq!([0, 1].map(|rule| &rules[rule]["ports"][1]["port"]), [8081, 8082]);
        assert_eq!([0, 1].map(|rule| rules[rule]["from"].is_null()), [true, false]);
    }

    #[test]
    fn restarts_only_brokers() {
        let old = dedicated_controller_cluster();
        let enabled = cluster(|raw| raw.spec.schema_registry = Some(Default::default()));
        let new = Target::initial(
            &old.spec.clone().with(|it| it.http_apis.clone_from(&enabled.http_apis)),
        );
        assert_eq!(pod::template(&old, &old.pools[0]), pod::template(&new, &new.pools[0]));
        let fingerprint = |it: &Target| pod::settings_fingerprint(it, &it.pools[1]);
        assert_ne!(fingerprint(&old), fingerprint(&new));
    }

    #[test]
    fn reports_url_after_roll() {
        let (old, new) = (with("null", "null"), with("{}", "null"));
        let url = |running, kind| Some(status(&new, &before_roll(running, &new), kind)?.url);
        assert_eq!(url(&old, HttpApiKind::REGISTRY), None);
        assert_eq!(url(&new, HttpApiKind::PROXY), None);
        let expected = "https://events-bootstrap.kafka.svc:8081";
        assert_eq!(url(&new, HttpApiKind::REGISTRY).unwrap(), expected);
    }

    #[test]
    fn reduced_access_is_revocation_and_never_widens_policy() {
        for (old, new, revokes, closes) in [
            ("null", "{}", false, false),
            ("{}", "{listener: my-tls}", false, false),
            ("{}", "null", true, false),
            ("{}", OPEN, true, false),
            (OPEN, "{}", true, true),
        ] {
            let (old, mut new) = (with("null", old), with("null", new));
            let observed = before_roll(&old, &new);
            assert_eq!(revocation::is_due(&new, &observed), revokes, "{:?}", new.http_apis);
            new.closed_ports = closed_ports(&new, &observed);
            let is_open = spec_of(&new, "NetworkPolicy", "events").to_string().contains("8082");
            assert_eq!(is_open, !closes && !new.http_apis.is_empty());
        }
    }

    #[test]
    fn console_allows_only_peers_of_both_listeners() {
        let peers = |target: &Target| {
            let policy = spec_of(target, "NetworkPolicy", "events");
            let mut rules = policy["ingress"].as_array().unwrap().iter();
            let rule = rules.find(|it| it["ports"].to_string().contains("8083"))?;
            Some(["shop", "ingress", "billing"].map(|it| rule["from"].to_string().contains(it)))
        };
        let mut both = with_console(BOTH);
        assert_eq!(peers(&both), Some([false, true, false]));
        both.spec.listeners[0].network_policy.pop();
        assert_eq!(peers(&both), None);
        both.spec.listeners[0].network_policy.clear();
        assert_eq!(peers(&both), Some([false, true, true]));
    }

    #[test]
    fn keeps_console_entries_until_all_pods_are_replaced() {
        for (old, new) in [(BOTH, PASSWORDS), (PASSWORDS, "null")] {
            let (old, new) = (with_console(old), with_console(new));
            assert!(may_read_old_console_entries(&new, &before_roll(&old, &new)));
            let mut observed = before_roll(&new, &new);
            assert!(!may_read_old_console_entries(&new, &observed));
            observed.pods.pop_first();
            assert!(may_read_old_console_entries(&new, &observed));
        }
    }

    #[test]
    fn removing_console_action_or_sign_in_is_revocation() {
        let produces = "{listener: scram, actions: [produce]}";
        for (old, new, revokes, closes) in [
            (PASSWORDS, produces, false, false),
            (PASSWORDS, BOTH, false, false),
            (PASSWORDS, "null", true, false),
            (produces, PASSWORDS, true, false),
            (BOTH, PASSWORDS, true, true),
        ] {
            let (old, new) = (with_console(old), with_console(new));
            let observed = before_roll(&old, &new);
            assert_eq!(revocation::is_due(&new, &observed), revokes, "{:?}", new.http_apis);
            assert_eq!(closed_ports(&new, &observed).contains(&8083), closes);
            assert_eq!(NodeSettings::of(&old).restore(&new).http_apis, old.http_apis);
        }
    }
}
