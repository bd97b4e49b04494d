//! Dependencies between steps. No I/O.
//!
//! After a rejection, every step that does not depend on the rejected one still runs, because it
//! may fix the cause. Ready nodes are not restarted into a partially applied spec.

use k8s_openapi::api::core::v1::{Pod, Service};
use kube::ResourceExt;
use serde::Deserialize;
use serde_json::Value;

use crate::cluster::plan::addresses::serves_in_cluster;
use crate::cluster::plan::auto_join::runs_current_template;
use crate::cluster::plan::step::{AdminRequest, KubeAction, PlanStep};
use crate::cluster::resources::pod::BROKER_CONTAINER;
use crate::cluster::resources::{BUDGET, RESTART, endpoints, routes};
use crate::cluster::spec::Spec;
use crate::cluster::state::observed::Observed;
use crate::k8s::pods;
use crate::k8s::rendered::Rendered;

/// Whether no other step depends on this step.
#[must_use]
pub(crate) fn has_no_dependents(rejected: &PlanStep, spec: &Spec, observed: &Observed) -> bool {
    match rejected {
        PlanStep::Kubernetes(KubeAction::Apply(object)) => {
            object.api.kind == BUDGET
                || routes().contains(&object.api)
                || is_independent_service(object, spec, observed)
        }
        PlanStep::Kubernetes(
            KubeAction::Patch { .. }
            | KubeAction::ResizeClaim { .. }
            | KubeAction::Rebuild(_)
            | KubeAction::DropClaim { .. }
            | KubeAction::DeleteEmptyClaim { .. }
            | KubeAction::DropPool { .. }
            | KubeAction::DropPolicy { .. }
            | KubeAction::DeleteExternalObject { .. }
            | KubeAction::SetRack { .. }
            | KubeAction::SetAddresses { .. },
        )
        | PlanStep::Kafka(
            AdminRequest::Configure(_)
            | AdminRequest::SetDefaultQuotas { .. }
            | AdminRequest::ExemptFromQuotas(_)
            | AdminRequest::Move(_),
        ) => true,
        _ => false,
    }
}

/// Whether `step` is blocked by a rejected step.
#[must_use]
pub(crate) fn waits_for(
    step: &PlanStep,
    rejected: &PlanStep,
    spec: &Spec,
    observed: &Observed,
) -> bool {
    if has_no_dependents(rejected, spec, observed) {
        return false;
    }
    match (step, rejected) {
        // The PVC and the pool are the only record of a removed controller.
        (_, PlanStep::Kafka(AdminRequest::UnregisterController(_))) => matches!(
            step,
            PlanStep::Kubernetes(KubeAction::DeleteEmptyClaim { .. } | KubeAction::DropPool { .. })
        ),
        // Restarting an unready node costs no availability.
        (PlanStep::Kubernetes(KubeAction::Restart { pod, .. }), _) => {
            observed.pods.get(pod).is_some_and(|pod| {
                pods::is_main_serving(pod, BROKER_CONTAINER)
                    && !is_requested_unchanged(pod, observed)
            })
        }
        (
            PlanStep::Kubernetes(KubeAction::Apply(object)),
            PlanStep::Kubernetes(KubeAction::Apply(dependency)),
        ) => uses(object, dependency) && !can_apply_without(object, dependency, spec, observed),
        (
            PlanStep::Kubernetes(KubeAction::Replace { .. })
            | PlanStep::Kafka(
                AdminRequest::Cordon { .. }
                | AdminRequest::RaiseMetadataVersion(_)
                | AdminRequest::MakeQuorumDynamic
                | AdminRequest::DisableExtensions
                | AdminRequest::RemoveVoter { .. },
            ),
            _,
        ) => true,
        (
            PlanStep::Kubernetes(KubeAction::KeepRestarted { name, .. }),
            PlanStep::Kubernetes(KubeAction::Apply(set)),
        ) => set.name == *name,
        // The mark stays until the broker is no longer cordoned.
        (PlanStep::Kubernetes(KubeAction::MarkLeaving { mark, .. }), PlanStep::Kafka(_)) => {
            mark.is_none()
        }
        (PlanStep::Kubernetes(_), _) => false,
        (PlanStep::Kafka(_), rejected) => matches!(rejected, PlanStep::Kafka(_)),
    }
}

/// Whether `object` is an external Service whose rejection takes nothing away from clients. That
/// excludes a new broker, which would lead partitions out of their reach, and a changed address.
fn is_independent_service(object: &Rendered, spec: &Spec, observed: &Observed) -> bool {
    let endpoint = endpoints::all(spec).find(|it| it.name(spec) == object.name);
    let Some(endpoint) = endpoint.filter(|_| object.api.kind == "Service") else { return false };
    let Some((id, pool)) = endpoint.broker else { return true };
    let address = |service: &Value| {
        let service = Service::deserialize(service).ok()?.spec?;
        Some((service.type_, service.ports?.first()?.port))
    };
    match observed.object(object) {
        Some(live) => address(live).is_some_and(|live| Some(live) == address(&object.value)),
        None => {
            // An address from the spec is advertised even if no Service leads to it.
            let is_fixed = endpoint.host().is_some() && endpoint.port().is_some();
            let name = spec.layout.listener_name(endpoint.listener);
            let cuts_off_clients =
                is_fixed && observed.pods.values().any(|pod| serves_in_cluster(pod, &name));
            let exists = id - pool.first_node_id < observed.replicas(pool).unwrap_or_default();
            exists && !cuts_off_clients
        }
    }
}

/// Whether the user requested the restart of a pod that will be recreated as it is.
fn is_requested_unchanged(pod: &Pod, observed: &Observed) -> bool {
    pod.annotations().get(RESTART).is_some_and(|it| it == "true")
        && runs_current_template(pod, observed)
}

/// Whether the pods of `object` use `dependency`.
fn uses(object: &Rendered, dependency: &Rendered) -> bool {
    let is_set = |object: &Rendered| object.api.kind == "StatefulSet";
    is_set(object)
        && !is_set(dependency)
        && (dependency.api.kind != "ConfigMap" || dependency.name == object.name)
}

/// Whether a StatefulSet can be applied although an object that its pods use was rejected. The old
/// object must have all keys that the pods read, and the StatefulSet must not add nodes.
fn can_apply_without(
    set: &Rendered,
    dependency: &Rendered,
    spec: &Spec,
    observed: &Observed,
) -> bool {
    let mut pools = spec.pools.iter().filter(|pool| pool.full_name == set.name);
    let grows = pools.any(|pool| pool.replicas > observed.replicas(pool).unwrap_or_default());
    let has_all_keys = |live: &Value| {
        let data = dependency.value["data"].as_object();
        data.is_none_or(|data| data.keys().all(|key| live["data"].get(key).is_some()))
    };
    !grows && observed.object(dependency).is_some_and(has_all_keys)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::fixtures::{
        cluster, dedicated_controller_cluster, pod, running, three_node_cluster,
    };
    use crate::cluster::resources::pod::template;
    use crate::cluster::resources::{ADVERTISED, REMOVING, build};
    use crate::cluster::target::Target;

    /// Returns the objects still applied when the object with this kind and name is rejected.
    fn applied(target: &Target, observed: &Observed, rejected: &str) -> Vec<String> {
        let all = build(target).into_iter().map(|object| (object.title(), apply(object)));
        let all: Vec<(String, PlanStep)> = all.collect();
        let (_, rejected) = all.iter().find(|(title, _)| title == rejected).unwrap();
        let proceeds = |(_, step): &&(String, PlanStep)| {
            step != rejected && !waits_for(step, rejected, target, observed)
        };
        all.iter().filter(proceeds).map(|(title, _)| title.clone()).collect()
    }

    fn apply(object: Rendered) -> PlanStep {
        PlanStep::Kubernetes(KubeAction::Apply(object))
    }

    const USED: [&str; 4] = [
        "ServiceAccount events-broker",
        "NetworkPolicy events",
        "Service events-brokers",
        "ConfigMap events-brokers",
    ];

    #[test]
    fn applies_fix_despite_other_rejections() {
        let target = cluster(|_| {});
        let observed = running(&target);
        for rejected in USED.into_iter().chain(["PodDisruptionBudget events"]) {
            let applied = applied(&target, &observed, rejected);
            assert!(applied.contains(&"StatefulSet events-brokers".to_owned()), "{rejected}");
            assert_eq!(applied.len(), 6, "{rejected}");
        }
    }

    #[test]
    fn creates_no_node_without_its_dependencies() {
        let (one, three) = (cluster(|_| {}), three_node_cluster());
        let set = "StatefulSet events-brokers".to_owned();
        for rejected in USED {
            assert!(!applied(&one, &Observed::default(), rejected).contains(&set), "{rejected}");
            assert!(!applied(&three, &running(&one), rejected).contains(&set), "{rejected}");
        }
        let budget = "PodDisruptionBudget events";
        assert!(applied(&one, &Observed::default(), budget).contains(&set));
        // A ConfigMap from an earlier release lacks a key that newer pods read.
        let mut observed = running(&one);
        let key = ("ConfigMap".to_owned(), "events-brokers".to_owned());
        let data = observed.objects.get_mut(&key).unwrap()["data"].as_object_mut().unwrap();
        data.remove("controllers").unwrap();
        assert!(!applied(&one, &observed, "ConfigMap events-brokers").contains(&set));
    }

    #[test]
    fn external_service_blocks_only_new_broker_or_changed_address() {
        let exposed = |type_: &str, replicas: i32| {
            let listener = serde_json::json!({"name": "office", "port": 30_060, "type": type_});
            cluster(|raw| {
                raw.spec.node_pools[0].replicas = replicas;
                raw.spec.listeners.push(serde_json::from_value(listener).unwrap());
            })
        };
        let new = exposed("nodePort", 3);
        let service =
            apply(build(&new).into_iter().find(|it| it.name == "events-1-office").unwrap());
        let blocks = |old: &Target| !has_no_dependents(&service, &new, &running(old));
        assert!(!blocks(&three_node_cluster()), "new listener");
        assert!(!blocks(&new), "same address");
        assert!(blocks(&exposed("nodePort", 1)));
        assert!(blocks(&exposed("loadBalancer", 3)));
    }

    #[test]
    fn missing_service_keeps_internal_listener_from_moving() {
        let with = |type_: &str| {
            let host = (type_ != "internal").then_some("k{nodeId}.example.com");
            let listener = serde_json::json!({
                "name": "office", "port": 9096, "type": type_, "advertisedHost": host,
            });
            cluster(|raw| raw.spec.listeners.push(serde_json::from_value(listener).unwrap()))
        };
        let blocks = |old: &Target, advertised: Option<&str>, type_: &str| {
            let (new, mut observed) = (with(type_), running(&with("internal")));
            let pod = observed.pods.get_mut("events-brokers-0").unwrap();
            pod.spec = template(old, &old.pools[0]).spec;
            let annotation = advertised.map(|it| (ADVERTISED.to_owned(), format!("OFFICE://{it}")));
            pod.annotations_mut().extend(annotation);
            let service = build(&new).into_iter().find(|it| it.name == "events-0-office").unwrap();
            !has_no_dependents(&apply(service), &new, &observed)
        };
        let internal = with("internal");
        for type_ in ["sni", "loadBalancer"] {
            assert!(blocks(&internal, None, type_), "{type_}");
            assert!(blocks(&internal, Some("events-brokers-0.events-brokers:9096"), type_));
            assert!(!blocks(&cluster(|_| {}), None, type_), "new listener");
            assert!(!blocks(&with(type_), Some("k0.example.com:9096"), type_), "already moved");
        }
        assert!(!blocks(&with("sni"), None, "sni"), "already moved");
        assert!(!blocks(&internal, None, "nodePort"), "falls back to the pod's name");
    }

    #[test]
    fn applies_pools_independently() {
        let applied = applied(
            &dedicated_controller_cluster(),
            &Observed::default(),
            "ConfigMap events-control",
        );
        assert!(applied.contains(&"StatefulSet events-brokers".to_owned()));
        assert!(!applied.contains(&"StatefulSet events-control".to_owned()));
    }

    #[test]
    fn restarts_only_unready_nodes_into_partial_spec() {
        let target = cluster(|_| {});
        let mut observed = running(&target);
        let name = "events-brokers-0".to_owned();
        let (uid, why, exposed) = ("pod".to_owned(), "its image changed", 0);
        let restart =
            PlanStep::Kubernetes(KubeAction::Restart { pod: name.clone(), uid, why, exposed });
        let waits = |observed: &Observed| -> Vec<bool> {
            let rejected = ["ConfigMap", BUDGET].map(|kind| {
                build(&target).into_iter().find(|object| object.api.kind == kind).unwrap()
            });
            let waits = rejected.map(|it| waits_for(&restart, &apply(it), &target, observed));
            waits.to_vec()
        };
        assert_eq!(waits(&observed), [true, false]);
        for (revision, expected) in [("one", false), ("older", true)] {
            let mut requested = pod(&name, revision);
            requested.annotations_mut().insert(RESTART.to_owned(), "true".to_owned());
            observed.pods.insert(name.clone(), requested);
            assert_eq!(waits(&observed), [expected, false], "{revision}");
        }
        let mut broken = pod(&name, "one");
        broken.status = None;
        observed.pods.insert(name, broken);
        assert_eq!(waits(&observed), [false, false]);
    }

    #[test]
    fn pvc_stays_marked_while_broker_may_be_cordoned() {
        let (target, observed) = (cluster(|_| {}), Observed::default());
        let cordon = |leaving| PlanStep::Kafka(AdminRequest::Cordon { brokers: vec![0], leaving });
        let mark = |leaving: bool| {
            let (name, mark) = ("data-events-brokers-0".to_owned(), leaving.then_some(REMOVING));
            PlanStep::Kubernetes(KubeAction::MarkLeaving { name, mark })
        };
        let waits =
            |step: PlanStep, rejected: PlanStep| waits_for(&step, &rejected, &target, &observed);
        assert!(waits(mark(false), cordon(false)));
        assert!(waits(cordon(true), mark(true)));
    }
}
