use barnabas_crds::KafkaCluster;
use barnabas_crds::cluster::NetworkPolicyMode;
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use kube::ResourceExt;
use serde_json::json;

use super::super::step::PlanStep;
use super::{Conflict, KubeAction, RESTARTED, changes};
use crate::cluster::fixtures::{cluster, dedicated_controller_cluster, pod, running};
use crate::cluster::plan::steps_for;
use crate::cluster::resources::{RACK, build};
use crate::cluster::spec::image;
use crate::cluster::state::ClusterState;
use crate::cluster::state::observed::Observed;
use crate::cluster::target::Target;
use crate::k8s::rendered::Rendered;

fn steps(target: &Target, observed: &Observed) -> Vec<KubeAction> {
    let state = ClusterState { observed: observed.clone(), ..ClusterState::default() };
    let steps = steps_for(target, &state);
    let in_kubernetes = |step| match step {
        PlanStep::Kubernetes(action) => action,
        PlanStep::Kafka(request) => panic!("unexpected Kafka request {request:?}"),
    };
    steps.into_iter().map(in_kubernetes).collect()
}

fn applied(actions: &[KubeAction]) -> Vec<String> {
    let title = |action: &KubeAction| match action {
        KubeAction::Apply(rendered) => Some(rendered.title()),
        _ => None,
    };
    actions.iter().filter_map(title).collect()
}

#[test]
fn creates_all_objects_with_stateful_set_last() {
    let target = cluster(|_| {});
    let titles = applied(&steps(&target, &Observed::default()));
    assert_eq!(titles.len(), 7);
    assert_eq!(titles.last().unwrap(), "StatefulSet events-brokers");
}

#[test]
fn creates_pools_in_name_order() {
    let target = dedicated_controller_cluster();
    let actions = changes(&target, &build(&target), &Observed::default()).unwrap();
    let titles = applied(&actions);
    let pool_objects = [
        "ConfigMap events-brokers",
        "StatefulSet events-brokers",
        "ConfigMap events-control",
        "StatefulSet events-control",
    ];
    assert_eq!(titles[titles.len() - 4..], pool_objects);
}

#[test]
fn new_stateful_set_waits_for_deletion_of_leftovers() {
    let target = cluster(|_| {});
    let creates = |observed: &Observed| {
        applied(&steps(&target, observed)).contains(&"StatefulSet events-brokers".to_owned())
    };
    for left in ["events-brokers-0", "data-events-brokers-0"] {
        let mut observed = Observed::default();
        observed.terminating.insert(left.to_owned());
        assert!(!creates(&observed), "{left}");
        // A PVC in use is deleted after its pod, which waits for the StatefulSet.
        observed.pods.insert("events-brokers-0".to_owned(), pod("events-brokers-0", "one"));
        assert!(creates(&observed), "{left}");
    }
}

#[test]
fn converged_cluster_needs_no_steps() {
    let target = cluster(|_| {});
    assert_eq!(steps(&target, &running(&target)), []);
    let target = dedicated_controller_cluster();
    assert_eq!(steps(&target, &running(&target)), []);
}

#[test]
fn sets_rack_once_pod_is_scheduled() {
    let target = cluster(|_| {});
    let mut observed = running(&target);
    let name = "events-brokers-0".to_owned();
    let pod = observed.pods.get_mut(&name).unwrap();
    pod.spec.as_mut().unwrap().node_name = Some("node-1".to_owned());
    assert_eq!(steps(&target, &observed), []);
    observed.racks.insert("node-1".to_owned(), Some("zone-a".to_owned()));
    let set_rack = |rack: &str| {
        let rack = rack.to_owned();
        KubeAction::SetRack { pod: name.clone(), uid: "pod".to_owned(), rack }
    };
    assert_eq!(steps(&target, &observed), [set_rack("zone-a")]);
    // Without permission to read Nodes, fall back to the pod's topology label.
    observed.racks.insert("node-1".to_owned(), None);
    assert_eq!(steps(&target, &observed), [set_rack("")]);
    let labels = observed.pods.get_mut(&name).unwrap().metadata.labels.as_mut().unwrap();
    labels.insert("topology.kubernetes.io/zone".to_owned(), "zone-b".to_owned());
    assert_eq!(steps(&target, &observed), [set_rack("zone-b")]);
    let pod = observed.pods.get_mut(&name).unwrap();
    pod.annotations_mut().insert(RACK.to_owned(), "zone-b".to_owned());
    assert_eq!(steps(&target, &observed), []);
}

#[test]
fn reapplies_drifted_object() {
    let target = cluster(|_| {});
    let mut observed = running(&target);
    let key = ("Service".to_owned(), "events-bootstrap".to_owned());
    observed.objects.get_mut(&key).unwrap()["spec"]["ports"][0]["port"] = json!(1);
    assert_eq!(applied(&steps(&target, &observed)), ["Service events-bootstrap"]);
}

#[test]
fn ignores_drift_caused_by_admission() {
    let target = cluster(|_| {});
    let mut observed = running(&target);
    let key = ("StatefulSet".to_owned(), "events-brokers".to_owned());
    let container = "/spec/template/spec/containers/0/image";
    *observed.objects.get_mut(&key).unwrap().pointer_mut(container).unwrap() = json!("mirror/b");
    assert_eq!(applied(&steps(&target, &observed)), ["StatefulSet events-brokers"]);
    observed.converged.insert(key);
    assert_eq!(steps(&target, &observed), []);
}

#[test]
fn omitted_empty_strings_are_not_drift() {
    let target = cluster(|raw| {
        let toleration = serde_json::from_value(json!({"key": "kafka", "value": ""})).unwrap();
        raw.spec.node_pools[0].template.get_or_insert_default().tolerations = vec![toleration];
    });
    let mut observed = running(&target);
    let key = ("StatefulSet".to_owned(), "events-brokers".to_owned());
    let set = observed.objects.get_mut(&key).unwrap();
    let toleration = set.pointer_mut("/spec/template/spec/tolerations/0").unwrap();
    toleration.as_object_mut().unwrap().remove("value").unwrap();
    assert_eq!(steps(&target, &observed), []);
}

#[test]
fn empty_template_fields_are_not_drift() {
    let template = json!({
        "metadata": {"labels": {}, "annotations": {"note": ""}},
        "nodeSelector": {}, "tolerations": [{"operator": "Exists", "key": ""}],
        "affinity": {
            "nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": []},
            "podAffinity": {},
            "podAntiAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [{
                "weight": 1,
                "podAffinityTerm": {"topologyKey": "a", "labelSelector": {"matchLabels": {}}},
            }]},
        },
        "topologySpreadConstraints": [],
    });
    let target = cluster(|raw| {
        raw.spec.node_pools[0].template = Some(serde_json::from_value(template).unwrap());
    });
    for nothing in [None, Some(serde_json::Value::Null)] {
        let mut observed = running(&target);
        let key = ("StatefulSet".to_owned(), "events-brokers".to_owned());
        let template = &mut observed.objects.get_mut(&key).unwrap()["spec"]["template"]["spec"];
        store(template, nothing.as_ref());
        assert_eq!(steps(&target, &observed), []);
    }
}

/// Replaces empty values with `nothing`, as the API server does for most fields.
fn store(value: &mut serde_json::Value, nothing: Option<&serde_json::Value>) {
    use serde_json::Value;
    let is_empty = |value: &Value| match value {
        Value::String(text) => text.is_empty(),
        Value::Array(items) => items.is_empty(),
        Value::Object(fields) => fields.is_empty(),
        _ => false,
    };
    match value {
        Value::Array(items) => items.iter_mut().for_each(|item| store(item, nothing)),
        Value::Object(fields) => {
            fields.values_mut().for_each(|field| store(field, nothing));
            for (_, field) in fields.iter_mut().filter(|(_, field)| is_empty(field)) {
                *field = nothing.cloned().unwrap_or_default();
            }
            fields.retain(|_, field| nothing.is_some() || !field.is_null());
        }
        _ => {}
    }
}

#[test]
fn detects_removed_field() {
    let rack = |raw: &mut KafkaCluster| {
        let selector = [("disk".to_owned(), "nvme".to_owned())].into();
        raw.spec.node_pools[0].template.get_or_insert_default().node_selector = selector;
    };
    let observed = running(&cluster(rack));
    assert_eq!(
        applied(&steps(&cluster(|_| {}), &observed)),
        ["ConfigMap events-brokers", "StatefulSet events-brokers"]
    );
}

#[test]
fn restarts_outdated_pod_once() {
    let target = cluster(|_| {});
    let mut observed = running(&target);
    observed.pods.insert("events-brokers-0".to_owned(), pod("events-brokers-0", "older"));
    let restart = KubeAction::Restart {
        pod: "events-brokers-0".to_owned(),
        uid: "pod".to_owned(),
        why: "its configuration changed",
        exposed: 0,
    };
    assert_eq!(steps(&target, &observed), [restart]);
    let mut leaving = pod("events-brokers-0", "older");
    leaving.metadata.deletion_timestamp =
        Some(serde_json::from_value(json!("2026-11-21T12:00:00Z")).unwrap());
    observed.pods.insert("events-brokers-0".to_owned(), leaving);
    assert_eq!(steps(&target, &observed), []);
}

#[test]
fn restart_reason_names_operator_upgrade() {
    let reason = |target: &Target, image: &str| {
        let mut observed = running(target);
        let defaults = "barnabas/broker:test barnabas/broker:older".to_owned();
        let set = observed.stateful_sets.get_mut("events-brokers").unwrap();
        set.annotations_mut().insert(image::DEFAULTS.to_owned(), defaults);
        let set = set.spec.clone().unwrap();
        let mut old = pod("events-brokers-0", "older");
        (old.metadata.annotations, old.spec) =
            (set.template.metadata.unwrap().annotations, set.template.spec);
        old.spec.as_mut().unwrap().containers[0].image = Some(image.to_owned());
        observed.pods.insert("events-brokers-0".to_owned(), old);
        match steps(target, &observed).as_slice() {
            [KubeAction::Restart { why, .. }] => *why,
            other => panic!("{other:?}"),
        }
    };
    let (new, old) = ("barnabas/broker:test", "barnabas/broker:older");
    assert_eq!(reason(&cluster(|_| {}), new), "the operator was upgraded");
    let both = "the operator was upgraded, which changed the default image";
    assert_eq!(reason(&cluster(|_| {}), old), both);
    let given = cluster(|raw| raw.spec.image = Some(new.to_owned()));
    assert_eq!(reason(&given, old), "its image changed");
    // An image that was set in the spec is not a default image.
    assert_eq!(reason(&cluster(|_| {}), "barnabas/broker:typo"), "its image changed");
}

#[test]
fn restart_reason_names_rollout_restart() {
    let target = cluster(|_| {});
    let mut observed = running(&target);
    let set = observed.stateful_sets.get_mut("events-brokers").unwrap();
    let template = set.spec.as_mut().unwrap().template.metadata.as_mut().unwrap();
    let annotations = template.annotations.as_mut().unwrap();
    let mut old = pod("events-brokers-0", "older");
    old.metadata.annotations = Some(annotations.clone());
    annotations.insert(RESTARTED.to_owned(), "now".to_owned());
    // A sidecar injected before the broker container is not an image change.
    let containers = &mut old.spec.as_mut().unwrap().containers;
    containers.insert(0, serde_json::from_value(json!({"name": "proxy", "image": "p"})).unwrap());
    observed.pods.insert("events-brokers-0".to_owned(), old);
    let steps = steps(&target, &observed);
    let [KubeAction::Restart { why, .. }] = steps.as_slice() else { panic!("{steps:?}") };
    assert_eq!(*why, "kubectl rollout restart was run");
}

#[test]
fn recreated_stateful_set_keeps_restarted_at_annotation() {
    let target = cluster(|_| {});
    let mut observed = running(&target);
    let name = "events-brokers".to_owned();
    observed.stateful_sets.remove(&name);
    observed.objects.remove(&("StatefulSet".to_owned(), name.clone()));
    assert!(matches!(steps(&target, &observed).as_slice(), [KubeAction::Apply(_)]));
    let pod = observed.pods.get_mut("events-brokers-0").unwrap();
    let at = "2026-11-21T12:00:00Z".to_owned();
    pod.metadata.annotations = Some([(RESTARTED.to_owned(), at.clone())].into());
    let steps = steps(&target, &observed);
    let [KubeAction::Apply(_), kept] = steps.as_slice() else { panic!("{steps:?}") };
    assert_eq!(kept, &KubeAction::KeepRestarted { name, at });
}

#[test]
fn defers_restart_until_stateful_set_is_observed() {
    let target = cluster(|_| {});
    let mut observed = running(&target);
    observed.pods.insert("events-brokers-0".to_owned(), pod("events-brokers-0", "older"));
    let set = observed.stateful_sets.get_mut("events-brokers").unwrap();
    set.metadata.generation = Some(2);
    assert_eq!(steps(&target, &observed), []);
}

/// The action that replaces the StatefulSet of `target`.
fn replaced(target: &Target) -> KubeAction {
    let mut desired = build(target).into_iter();
    let successor = desired.find(|object| object.api.kind == "StatefulSet").unwrap();
    KubeAction::Replace { name: "events-brokers".to_owned(), uid: "set".to_owned(), successor }
}

#[test]
fn larger_size_expands_pvc_and_replaces_stateful_set() {
    let observed = running(&cluster(|_| {}));
    let larger = cluster(|raw| raw.spec.node_pools[0].storage.size = Quantity("2Gi".to_owned()));
    let actions = steps(&larger, &observed);
    assert_eq!(
        actions[1..],
        [
            KubeAction::ResizeClaim {
                name: "data-events-brokers-0".to_owned(),
                size: Quantity("2Gi".to_owned()),
            },
            replaced(&larger),
        ]
    );
}

#[test]
fn replaces_stateful_set_only_for_changed_claim_template() {
    let target = cluster(|_| {});
    let with_size = |size: &str| {
        let mut observed = running(&target);
        let set = observed.stateful_sets.get_mut("events-brokers").unwrap();
        let claims = set.spec.as_mut().unwrap().volume_claim_templates.as_mut().unwrap();
        let spec = claims[0].spec.as_mut().unwrap();
        let requests = spec.resources.as_mut().unwrap().requests.as_mut().unwrap();
        requests.insert("storage".to_owned(), Quantity(size.to_owned()));
        observed
    };
    assert_eq!(steps(&target, &with_size("1100u")), [], "spec is already applied");
    let mut older = with_size("1Gi");
    let key = ("StatefulSet".to_owned(), "events-brokers".to_owned());
    let set = older.objects.get_mut(&key).unwrap();
    set["metadata"]["annotations"]["kafka.barnabas.dev/applied"] = json!("older");
    assert_eq!(applied(&steps(&target, &older)), ["StatefulSet events-brokers"]);
    let set = older.stateful_sets.get_mut("events-brokers").unwrap();
    let claims = set.spec.as_mut().unwrap().volume_claim_templates.as_mut().unwrap();
    claims[0].metadata.labels.as_mut().unwrap().insert("older".to_owned(), "yes".to_owned());
    assert_eq!(steps(&target, &older), [replaced(&target)]);
}

#[test]
fn foreign_object_is_a_conflict() {
    let target = cluster(|_| {});
    let mut observed = running(&target);
    let key = ("ConfigMap".to_owned(), "events-brokers".to_owned());
    let owner = &mut observed.objects.get_mut(&key).unwrap()["metadata"]["ownerReferences"][0];
    owner["uid"] = json!("another");
    let desired: Vec<Rendered> = build(&target);
    let conflict = changes(&target, &desired, &observed);
    let (object, owner) = ("ConfigMap events-brokers", "belongs to KafkaCluster events");
    let foreign = Conflict::Foreign { object: object.to_owned(), owner: owner.to_owned() };
    assert_eq!(conflict, Err(foreign));
}

#[test]
fn unmanaged_mode_deletes_own_network_policy() {
    let mut observed = running(&cluster(|_| {}));
    let key = ("NetworkPolicy".to_owned(), "events".to_owned());
    observed.objects.get_mut(&key).unwrap()["metadata"]["uid"] = json!("policy");
    let unmanaged = cluster(|raw| raw.spec.network_policy = Some(NetworkPolicyMode::Unmanaged));
    let (name, uid) = ("events".to_owned(), "policy".to_owned());
    assert_eq!(steps(&unmanaged, &observed), [KubeAction::DropPolicy { name, uid }]);
    let owner = &mut observed.objects.get_mut(&key).unwrap()["metadata"]["ownerReferences"][0];
    owner["uid"] = json!("another");
    assert_eq!(steps(&unmanaged, &observed), [], "the policy has another owner");
    observed.objects.remove(&key);
    assert_eq!(steps(&unmanaged, &observed), []);
}

#[test]
fn missing_objects_are_create_only() {
    let target = cluster(|_| {});
    let is_new = |observed: &Observed| -> Vec<bool> {
        let steps = steps(&target, observed);
        let applied = steps.iter().filter_map(|action| match action {
            KubeAction::Apply(object) => Some(object.is_new()),
            _ => None,
        });
        applied.collect()
    };
    assert_eq!(is_new(&Observed::default()), [true; 7]);
    let mut observed = running(&target);
    for object in observed.objects.values_mut() {
        object["metadata"]["annotations"] = json!({});
    }
    assert_eq!(is_new(&observed), [false; 7]);
}

#[test]
fn takes_over_objects_restored_from_backup() {
    let old = cluster(|_| {});
    let mut observed = running(&old);
    for object in observed.objects.values_mut() {
        object["metadata"].as_object_mut().unwrap().remove("ownerReferences").unwrap();
    }
    let restored = cluster(|raw| raw.metadata.uid = Some("restored".to_owned()));
    let actions = steps(&restored, &observed);
    assert_eq!(applied(&actions).len(), observed.objects.len());
    assert_eq!(actions.len(), observed.objects.len(), "nothing is deleted: {actions:?}");
}

#[test]
fn restarts_broken_node_while_another_pool_is_blocked() {
    let target = dedicated_controller_cluster();
    let mut observed = running(&target);
    let broken = |name: &str| {
        let mut pod = pod(name, "older");
        pod.status = serde_json::from_value(json!({"containerStatuses": [{
            "name": "broker", "image": "i", "imageID": "i", "ready": false, "restartCount": 0,
            "state": {"waiting": {"reason": "ImagePullBackOff"}},
        }]}))
        .unwrap();
        pod
    };
    let restarts = |observed: &Observed| -> Vec<String> {
        let restarted = |action: KubeAction| match action {
            KubeAction::Restart { pod, .. } => Some(pod),
            _ => None,
        };
        steps(&target, observed).into_iter().filter_map(restarted).collect()
    };
    // Kubernetes rejects the controllers' StatefulSet.
    observed.stateful_sets.remove("events-control");
    observed.objects.remove(&("StatefulSet".to_owned(), "events-control".to_owned()));
    let name = "events-brokers-11".to_owned();
    observed.pods.insert(name.clone(), pod(&name, "older"));
    assert_eq!(restarts(&observed), [""; 0], "the pod is ready");
    observed.pods.insert(name.clone(), broken(&name));
    assert_eq!(restarts(&observed), [name]);
    let name = "events-control-1".to_owned();
    observed.pods.insert(name.clone(), broken(&name));
    assert_eq!(restarts(&observed).len(), 1, "no StatefulSet would recreate the pod");
}

#[test]
fn deletes_services_of_removed_listener() {
    let before = cluster(|raw| {
        let listener = json!({
            "name": "partners", "port": 9095, "tls": true, "authentication": {"type": "tls"},
            "type": "loadBalancer",
        });
        raw.spec.listeners.push(serde_json::from_value(listener).unwrap());
    });
    let mut observed = running(&before);
    let name = "events-0-partners".to_owned();
    let service = observed.objects.get_mut(&("Service".to_owned(), name.clone())).unwrap();
    service["metadata"]["uid"] = json!("one");
    let drops = |target: &Target| {
        steps(target, &observed).iter().any(|step| match step {
            KubeAction::DeleteExternalObject { api, name: gone, .. } => {
                api.kind == "Service" && *gone == name
            }
            _ => false,
        })
    };
    assert!(drops(&cluster(|_| {})) && !drops(&before));
}

#[test]
fn deletes_routes_before_their_service() {
    let before = cluster(|raw| {
        let listener = json!({
            "name": "world", "port": 9096, "tls": true, "authentication": {"type": "tls"},
            "type": "sni", "host": "kafka.example.com", "gateway": "gateways/public",
            "ingressClass": "nginx",
        });
        raw.spec.listeners.push(serde_json::from_value(listener).unwrap());
    });
    let mut observed = running(&before);
    let kinds = ["Ingress", "TLSRoute", "Service"];
    for kind in kinds {
        let name = (kind.to_owned(), "events-0-world".to_owned());
        observed.objects.get_mut(&name).unwrap()["metadata"]["uid"] = json!("one");
    }
    let steps = steps(&cluster(|_| {}), &observed);
    let dropped = steps.iter().filter_map(|step| match step {
        KubeAction::DeleteExternalObject { api, .. } => Some(api.kind.as_str()),
        _ => None,
    });
    assert_eq!(dropped.collect::<Vec<_>>(), kinds);
}

#[test]
fn preserves_load_balancer_annotations() {
    let target = cluster(|raw| {
        let listener = json!({
            "name": "partners", "port": 9095, "tls": true, "authentication": {"type": "tls"},
            "type": "loadBalancer",
        });
        raw.spec.listeners.push(serde_json::from_value(listener).unwrap());
    });
    let mut observed = running(&target);
    let name = ("Service".to_owned(), "events-0-partners".to_owned());
    let service = observed.objects.get_mut(&name).unwrap();
    service["metadata"]["annotations"]["example.com/internal"] = json!("true");
    let steps = steps(&target, &observed);
    assert!(!steps.iter().any(|step| matches!(step, KubeAction::Apply(_))), "{steps:?}");
}
