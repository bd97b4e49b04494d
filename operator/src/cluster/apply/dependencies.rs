//! What else has to wait when a step is refused: pure.
//!
//! A refusal is reported, and every step that does not rely on the refused one is still taken: it
//! may be the one that mends the cause. Nodes that serve are not restarted into a spec of which a
//! part is missing.

use serde_json::Value;

use crate::cluster::plan::step::{Action, Request, Step};
use crate::cluster::resources::{BUDGET, routes};
use crate::cluster::spec::Cluster;
use crate::cluster::state::observed::Observed;
use crate::k8s::pods;
use crate::k8s::rendered::Rendered;

/// Whether nothing at all relies on a step.
#[must_use]
pub(crate) fn is_aside(refused: &Step) -> bool {
    match refused {
        Step::Kubernetes(Action::Apply(object)) => {
            object.api.kind == BUDGET || routes().contains(&object.api)
        }
        Step::Kubernetes(
            Action::ResizeClaim { .. }
            | Action::DropClaim { .. }
            | Action::DropPool { .. }
            | Action::DropPolicy { .. }
            | Action::DropWay { .. }
            | Action::SetRack { .. }
            | Action::SetAddresses { .. },
        )
        | Step::Kafka(Request::SetDefaultQuotas { .. } | Request::ExemptFromQuotas(_)) => true,
        _ => false,
    }
}

/// Whether a step has to wait for one that was refused.
#[must_use]
pub(crate) fn waits_for(
    step: &Step,
    refused: &Step,
    cluster: &Cluster,
    observed: &Observed,
) -> bool {
    if is_aside(refused) {
        return false;
    }
    match (step, refused) {
        // A restart takes nothing from a node that does not serve.
        (Step::Kubernetes(Action::Restart { pod, .. }), _) => {
            observed.pods.get(pod).is_some_and(pods::serves)
        }
        (Step::Kubernetes(Action::Apply(object)), Step::Kubernetes(Action::Apply(used))) => {
            uses(object, used) && !does_without(object, used, cluster, observed)
        }
        (
            Step::Kubernetes(Action::Replace { .. })
            | Step::Kafka(Request::Cordon { .. } | Request::RemoveVoter { .. }),
            _,
        ) => true,
        (
            Step::Kubernetes(Action::KeepRestarted { name, .. }),
            Step::Kubernetes(Action::Apply(set)),
        ) => set.name == *name,
        // The mark stays until the broker is no longer cordoned.
        (Step::Kubernetes(Action::MarkLeaving { mark, .. }), Step::Kafka(_)) => mark.is_none(),
        (Step::Kubernetes(_), _) => false,
        (Step::Kafka(_), refused) => matches!(refused, Step::Kafka(_)),
    }
}

/// Whether the pods of `object` use `used`.
fn uses(object: &Rendered, used: &Rendered) -> bool {
    let is_set = |object: &Rendered| object.api.kind == "StatefulSet";
    is_set(object) && !is_set(used) && (used.api.kind != "ConfigMap" || used.name == object.name)
}

/// Whether a StatefulSet can be applied although an object that its pods use was refused. The old
/// object must have all keys that the pods read, and the StatefulSet must not add nodes.
fn does_without(set: &Rendered, used: &Rendered, cluster: &Cluster, observed: &Observed) -> bool {
    let mut pools = cluster.pools.iter().filter(|pool| pool.full_name == set.name);
    let grows = pools.any(|pool| pool.replicas > observed.replicas(pool).unwrap_or_default());
    let has = |live: &Value| {
        let data = used.value["data"].as_object();
        data.is_none_or(|data| data.keys().all(|key| live["data"].get(key).is_some()))
    };
    !grows && observed.object(used).is_some_and(has)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::fixtures::{cluster, pod, running, separate, three};
    use crate::cluster::resources::{GOES, build};

    /// The objects that are still applied when `refused`, by kind and name, is not.
    fn applied(cluster: &Cluster, observed: &Observed, refused: &str) -> Vec<String> {
        let all = build(cluster).into_iter().map(|object| (object.title(), apply(object)));
        let all: Vec<(String, Step)> = all.collect();
        let (_, refused) = all.iter().find(|(title, _)| title == refused).unwrap();
        let goes_on = |(_, step): &&(String, Step)| {
            step != refused && !waits_for(step, refused, cluster, observed)
        };
        all.iter().filter(goes_on).map(|(title, _)| title.clone()).collect()
    }

    fn apply(object: Rendered) -> Step {
        Step::Kubernetes(Action::Apply(object))
    }

    const USED: [&str; 4] = [
        "ServiceAccount events-broker",
        "NetworkPolicy events",
        "Service events-brokers",
        "ConfigMap events-brokers",
    ];

    #[test]
    fn a_correction_is_applied_whatever_else_is_refused() {
        let cluster = cluster(|_| {});
        let observed = running(&cluster);
        for refused in USED.into_iter().chain(["PodDisruptionBudget events"]) {
            let applied = applied(&cluster, &observed, refused);
            assert!(applied.contains(&"StatefulSet events-brokers".to_owned()), "{refused}");
            assert_eq!(applied.len(), 6, "{refused}");
        }
    }

    #[test]
    fn no_node_is_made_without_what_it_uses() {
        let (one, three) = (cluster(|_| {}), three());
        let set = "StatefulSet events-brokers".to_owned();
        for refused in USED {
            assert!(!applied(&one, &Observed::default(), refused).contains(&set), "{refused}");
            assert!(!applied(&three, &running(&one), refused).contains(&set), "{refused}");
        }
        let budget = "PodDisruptionBudget events";
        assert!(applied(&one, &Observed::default(), budget).contains(&set));
        // A ConfigMap of an earlier version, which lacks what newer pods look for.
        let mut observed = running(&one);
        let key = ("ConfigMap".to_owned(), "events-brokers".to_owned());
        let data = observed.objects.get_mut(&key).unwrap()["data"].as_object_mut().unwrap();
        data.remove("controllers").unwrap();
        assert!(!applied(&one, &observed, "ConfigMap events-brokers").contains(&set));
    }

    #[test]
    fn a_pool_does_not_wait_for_another() {
        let applied = applied(&separate(), &Observed::default(), "ConfigMap events-control");
        assert!(applied.contains(&"StatefulSet events-brokers".to_owned()));
        assert!(!applied.contains(&"StatefulSet events-control".to_owned()));
    }

    #[test]
    fn only_nodes_that_serve_nobody_are_restarted_into_a_part_of_a_spec() {
        let cluster = cluster(|_| {});
        let mut observed = running(&cluster);
        let name = "events-brokers-0".to_owned();
        let (uid, why, exposed) = ("pod".to_owned(), "its image changed", 0);
        let restart = Step::Kubernetes(Action::Restart { pod: name.clone(), uid, why, exposed });
        let waits = |observed: &Observed| -> Vec<bool> {
            let refused = ["ConfigMap", BUDGET].map(|kind| {
                build(&cluster).into_iter().find(|object| object.api.kind == kind).unwrap()
            });
            let waits = refused.map(|it| waits_for(&restart, &apply(it), &cluster, observed));
            waits.to_vec()
        };
        assert_eq!(waits(&observed), [true, false]);
        let mut broken = pod(&name, "one");
        broken.status = None;
        observed.pods.insert(name, broken);
        assert_eq!(waits(&observed), [false, false]);
    }

    #[test]
    fn a_disk_stays_marked_while_its_broker_may_be_cordoned() {
        let (cluster, observed) = (cluster(|_| {}), Observed::default());
        let cordon = |leaving| Step::Kafka(Request::Cordon { brokers: vec![0], leaving });
        let mark = |leaving: bool| {
            let (name, mark) = ("data-events-brokers-0".to_owned(), leaving.then_some(GOES));
            Step::Kubernetes(Action::MarkLeaving { name, mark })
        };
        let waits = |step: Step, refused: Step| waits_for(&step, &refused, &cluster, &observed);
        assert!(waits(mark(false), cordon(false)));
        assert!(waits(cordon(true), mark(true)));
    }
}
