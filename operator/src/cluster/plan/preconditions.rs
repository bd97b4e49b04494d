//! Keeps a ready node from restarting into a spec that is known not to work. No I/O.

use k8s_openapi::api::core::v1::PodSpec;
use kube::ResourceExt;

use super::addresses::{self, advertised, earlier_addresses};
use super::pod_change::PodChange;
use crate::cluster::resources::listeners::has_dynamic_addresses;
use crate::cluster::resources::{ADVERTISED, console};
use crate::cluster::state::ClusterState;
use crate::cluster::target::Target;

/// Whether a restart would change a broker's addresses while the new ones are invalid or shared.
pub(super) fn gets_bad_address(target: &Target, state: &ClusterState, id: i32) -> bool {
    let observed = &state.observed;
    let node = target.nodes().find(|(node, _)| *node == id);
    let Some(((_, pool), change)) = node.zip(PodChange::of(target, observed, id)) else {
        return false;
    };
    let (dynamic, is_final) = has_dynamic_addresses(target, pool)
        .then(|| advertised(target, id, pool, observed, &earlier_addresses(target, observed)))
        .unzip();
    let is_changed = is_final == Some(false)
        || dynamic.as_ref() != change.pod.annotations().get(ADVERTISED)
        || static_addresses(change.pod.spec.as_ref())
            != static_addresses(change.template.spec.as_ref());
    is_changed && addresses::error(target, observed).is_some()
}

fn static_addresses(spec: Option<&PodSpec>) -> Option<&String> {
    let mut arguments = spec?.containers.iter().flat_map(|it| it.args.iter().flatten());
    arguments.find(|argument| argument.contains("advertised.listeners="))
}

/// Whether a node needs a new certificate, CA or console key while its Secret cannot be updated.
pub(super) fn lacks_certificate(target: &Target, state: &ClusterState, id: i32) -> bool {
    let needs_new_file = |change: PodChange<'_>| {
        let mut files = change.new.iter().filter(|(_, value)| {
            value.contains("/listener-") || console::entry_in(value).is_some()
        });
        files.any(|(name, value)| change.old.get(name) != Some(value))
    };
    state.has_stale_certificates
        && PodChange::of(target, &state.observed, id).is_some_and(needs_new_file)
}

/// Whether Kubernetes would reject the pod that replaces a node's.
pub(super) fn is_template_rejected(target: &Target, state: &ClusterState, id: i32) -> bool {
    target.pools.iter().any(|pool| {
        pool.has_node(id) && state.observed.rejected_templates.contains_key(&pool.full_name)
    })
}

#[cfg(test)]
mod tests {
    use super::super::pod_change::before_roll;
    use super::super::roll::tests::healthy;
    use super::super::step::{KubeAction, PlanStep};
    use super::super::steps_for;
    use super::*;
    use crate::cluster::fixtures::three_node_cluster;
    use crate::cluster::resources::console::tests::{BOTH, PASSWORDS, with_console};

    /// Whether a node restarts after these fields of its listener changed.
    fn restarts(old: &str, new: &str, has_stale_certificates: bool) -> bool {
        let [old, new] = [old, new].map(|fields| {
            let listener = format!("{{name: a, port: 9092, tls: true, {fields}}}");
            let listeners = vec![serde_yaml::from_str(&listener).unwrap()];
            Target {
                ..Target::initial(&three_node_cluster().spec.with(|it| it.listeners = listeners))
            }
        });
        let (observed, live) = (before_roll(&old, &new), Some(healthy()));
        let state = ClusterState { observed, live, has_stale_certificates, ..Default::default() };
        let steps = steps_for(&new, &state);
        steps.iter().any(|step| matches!(step, PlanStep::Kubernetes(KubeAction::Restart { .. })))
    }

    #[test]
    fn console_waits_for_its_entries_in_node_secret() {
        for (old, new, waits) in
            [("null", PASSWORDS, true), (PASSWORDS, BOTH, true), (BOTH, PASSWORDS, false)]
        {
            let new = with_console(new);
            let observed = before_roll(&with_console(old), &new);
            let state =
                ClusterState { observed, has_stale_certificates: true, ..Default::default() };
            assert_eq!(lacks_certificate(&new, &state, 0), waits);
        }
    }

    #[test]
    fn duplicate_address_stops_only_restarts_that_apply_it() {
        let own = "type: sni, host: example.com";
        let shared = "type: sni, host: example.com, advertisedHost: a.example.com";
        assert!(!restarts(own, shared, false));
        assert!(restarts(shared, shared, false));
        assert!(restarts(shared, own, false));
    }

    #[test]
    fn stale_secret_stops_only_restarts_that_need_new_file() {
        let custom = "certificate: custom";
        assert!(!restarts("", custom, true));
        assert!(restarts("", custom, false));
        assert!(restarts(custom, custom, true));
    }
}
