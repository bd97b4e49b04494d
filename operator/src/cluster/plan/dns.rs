//! Holds a rolling update while DNS caches serve a restarted pod's old address. No I/O.
//!
//! Such a broker rejoins the ISR through its outbound connections, but no follower could fetch from
//! it if it became a leader. Clients have caches of their own, and would dial the old address until
//! their connection attempts time out.

use std::collections::BTreeMap;

use jiff::SignedDuration;
use kube::ResourceExt;

use super::roll::RollAction;
use crate::cluster::resources::pod::BROKER_CONTAINER;
use crate::cluster::spec::Spec;
use crate::cluster::state::observed::Observed;
use crate::cluster::state::peers::address_age;
use crate::k8s::pods::is_main_serving;

/// A pod that is this much newer than its PVC had a predecessor.
const REPLACED_AFTER: SignedDuration = SignedDuration::from_secs(5);

/// Replaces an action that could move leadership to an unresolved pod with a wait.
pub(super) fn hold(next: RollAction, observed: &Observed) -> RollAction {
    awaited(&next, observed, observed.unresolved.iter()).map_or(next, |pod| {
        RollAction::Wait(format!("waiting for DNS to return the new address of {pod}"))
    })
}

/// Like [`hold`], for the pods that are [`cached_by_clients`].
pub(super) fn hold_for_clients(next: RollAction, spec: &Spec, observed: &Observed) -> RollAction {
    let cached = cached_by_clients(spec, observed);
    awaited(&next, observed, cached.keys()).map_or(next, |pod| {
        RollAction::Wait(format!(
            "waiting for clients' DNS caches to drop the old address of {pod}"
        ))
    })
}

/// Returns the broker pods whose previous address clients may still have, and for how much longer.
pub(crate) fn cached_by_clients(
    spec: &Spec,
    observed: &Observed,
) -> BTreeMap<String, SignedDuration> {
    let brokers = spec.nodes().filter(|(_, pool)| pool.broker && spec.brokers() > 1);
    let cached = brokers.filter_map(|(id, pool)| {
        let (pod, claim) =
            observed.pods.get(&pool.pod(id)).zip(observed.claims.get(&pool.claim(id)))?;
        let is_replacement =
            pod.creation_timestamp()?.0.duration_since(claim.creation_timestamp()?.0)
                > REPLACED_AFTER;
        let rest = spec.client_dns_cache - address_age(pod, observed.at)?.max(SignedDuration::ZERO);
        (is_replacement && rest.is_positive()).then(|| (pod.name_any(), rest))
    });
    cached.collect()
}

fn awaited<'a>(
    next: &RollAction,
    observed: &Observed,
    mut pods: impl Iterator<Item = &'a String>,
) -> Option<&'a String> {
    let is_serving = |pod| is_main_serving(pod, BROKER_CONTAINER);
    match next {
        RollAction::Restart { pod, .. } if observed.pods.get(pod).is_some_and(is_serving) => {
            pods.find(|other| *other != pod)
        }
        RollAction::Elect(_) => pods.next(),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::fixtures::{running, three_node_cluster};

    #[test]
    fn holds_only_actions_that_move_leadership_to_unresolved_pod() {
        let mut observed = running(&three_node_cluster());
        observed.unresolved.insert("events-brokers-0".to_owned());
        observed.pods.get_mut("events-brokers-2").unwrap().status = None;
        let restart = |id: i32| RollAction::Restart {
            pod: format!("events-brokers-{id}"),
            uid: String::new(),
            why: "test",
            exposed: 0,
        };
        for held in [restart(1), RollAction::Elect(Vec::new())] {
            assert!(matches!(hold(held, &observed), RollAction::Wait(_)));
        }
        for allowed in [restart(0), restart(2), RollAction::Done] {
            assert_eq!(hold(allowed.clone(), &observed), allowed);
        }
    }
}
