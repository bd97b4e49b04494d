use std::time::Duration;

use barnabas_crds::cluster::NodeState;
use jiff::{SignedDuration, Timestamp};
use serde_json::json;

use super::super::fixtures::{cluster, running, three_node_cluster};
use super::{StatusInputs, health, status};
use crate::cluster::observe::events::rejected;
use crate::cluster::plan::nodes::nodes;
use crate::cluster::plan::roll::RollAction;
use crate::cluster::plan::roll::tests::healthy;
use crate::cluster::plan::step::{KubeAction, PlanStep};
use crate::cluster::resources::build;
use crate::cluster::state::live::KafkaState;
use crate::cluster::state::observed::Observed;
use crate::cluster::target::Target;
use crate::condition::Health;
use crate::reason::Reason;

const NOON: &str = "2026-11-21T12:00:00Z";

fn health_of(
    target: &Target,
    observed: &Observed,
    live: Option<&KafkaState>,
    next: &RollAction,
) -> Health {
    let nodes = nodes(target, observed);
    health(target, &StatusInputs { observed, nodes: &nodes, live }, &[], next)
}

fn with_container(state: &serde_json::Value) -> (Observed, Health) {
    let target = cluster(|_| {});
    let mut observed = running(&target);
    let mut pod = serde_json::to_value(&observed.pods["events-brokers-0"]).unwrap();
    pod["status"] = json!({"containerStatuses": [{
        "name": "broker", "image": "i", "imageID": "i", "ready": false, "restartCount": 1,
        "state": state["state"], "lastState": state["lastState"],
    }]});
    observed.pods.insert("events-brokers-0".to_owned(), serde_json::from_value(pod).unwrap());
    let health = health_of(&target, &observed, None, &RollAction::Done);
    (observed, health)
}

#[test]
fn running_cluster_is_ready_and_reports_bootstrap_servers() {
    let target = cluster(|_| {});
    let observed = running(&target);
    assert_eq!(
        health_of(&target, &observed, None, &RollAction::Done),
        Health::ready(Reason::BrokersReady, "all brokers are ready")
    );
    let nodes = nodes(&target, &observed);
    let status = status(&target, &StatusInputs { observed: &observed, nodes: &nodes, live: None });
    assert_eq!(status.brokers.as_deref(), Some("1/1"));
    assert_eq!(status.listeners[0].bootstrap_servers, "events-bootstrap.kafka.svc:9092");
    assert_eq!(status.listeners[0].open_to.as_deref(), Some("everybody"));
    let pool = &status.node_pools[0];
    assert_eq!((pool.replicas, pool.ready_replicas, pool.updated_replicas), (1, 1, 1));
    assert_eq!(pool.node_ids, [0]);
}

#[test]
fn crashing_broker_stalls_with_termination_message() {
    let (_, health) = with_container(&json!({
        "state": {"waiting": {"reason": "CrashLoopBackOff", "message": "back-off 10s"}},
        "lastState": {"terminated": {"exitCode": 1, "message": "unknown config nun.partitions\n"}},
    }));
    assert_eq!(health.stalled, Some(Reason::CrashLoopBackOff));
    let expected = "broker 0 failed to start (CrashLoopBackOff): unknown config nun.partitions";
    assert_eq!(health.message, expected);
    assert!(!health.ready.0);
}

#[test]
fn missing_image_stalls_cluster() {
    let (_, health) = with_container(&json!({
        "state": {"waiting": {"reason": "ImagePullBackOff", "message": "not found"}},
        "lastState": {},
    }));
    assert_eq!(health.stalled, Some(Reason::ImagePullBackOff));
}

/// Returns the health `seconds` after noon, with the pod unchanged since noon.
fn after(seconds: i64, pod: &serde_json::Value) -> Health {
    let target = cluster(|_| {});
    let mut observed = running(&target);
    let noon: Timestamp = NOON.parse().unwrap();
    observed.at = noon + SignedDuration::from_secs(seconds);
    observed
        .pods
        .insert("events-brokers-0".to_owned(), serde_json::from_value(pod.clone()).unwrap());
    health_of(&target, &observed, None, &RollAction::Done)
}

#[test]
fn transient_failures_stall_only_after_grace_period() {
    let unschedulable = json!({"metadata": {}, "status": {"conditions": [{
        "type": "PodScheduled", "status": "False", "reason": "Unschedulable",
        "message": "0/3 nodes are available", "lastTransitionTime": NOON,
    }]}});
    let message = "cannot schedule broker 0: 0/3 nodes are available";
    let waits = Health::reconciling(Reason::Starting, message);
    assert_eq!(after(200, &unschedulable), waits, "a new node is on its way");
    assert_eq!(after(400, &unschedulable), Health::stalled(Reason::Unschedulable, message));

    // Admission put a container before the broker's.
    let proxy = json!({
        "name": "proxy", "image": "p", "imageID": "p", "ready": true, "restartCount": 0,
        "state": {"running": {}},
    });
    let waiting = |reason: &str| {
        let broker = json!({
            "name": "broker", "image": "i", "imageID": "i", "ready": false, "restartCount": 0,
            "state": {"waiting": {"reason": reason, "message": "not found"}},
        });
        let ready = json!({"type": "Ready", "status": "False", "lastTransitionTime": NOON});
        json!({"metadata": {}, "status": {
            "conditions": [ready], "containerStatuses": [proxy, broker],
        }})
    };
    let once = after(30, &waiting("ErrImagePull"));
    assert_eq!((once.reconciling, once.stalled), (Some(Reason::Starting), None));
    assert_eq!(once.message, "broker 0 failed to start (ErrImagePull): not found");
    assert_eq!(after(90, &waiting("ErrImagePull")).stalled, Some(Reason::ErrImagePull));
    let at_once = after(1, &waiting("CrashLoopBackOff"));
    assert_eq!(at_once.stalled, Some(Reason::CrashLoopBackOff));
}

#[test]
fn lost_kubernetes_node_stalls_with_remedy() {
    let terminating = json!({
        "metadata": {"deletionTimestamp": NOON}, "spec": {"containers": [], "nodeName": "node-7"},
    });
    let expected = Health::reconciling(Reason::Restarting, "broker 0 is shutting down");
    assert_eq!(after(-60, &terminating), expected);
    assert_eq!(after(30, &terminating), expected);
    let lost = after(120, &terminating);
    assert_eq!(lost.stalled, Some(Reason::NodeLost));
    assert!(lost.message.contains("kubectl delete node node-7"), "{}", lost.message);
}

fn unready_pod(name: &str, reason: Option<&str>) -> k8s_openapi::api::core::v1::Pod {
    let containers = if reason.is_some() { "False" } else { "True" };
    let pod = json!({
        "metadata": {"name": name}, "spec": {"containers": [], "nodeName": "node-7"},
        "status": {
            "conditions": [
                {"type": "Ready", "status": "False", "reason": reason},
                {"type": "ContainersReady", "status": containers},
            ],
            "containerStatuses": [{"name": "broker", "ready": true}],
        },
    });
    serde_json::from_value(pod).unwrap()
}

#[test]
fn names_kubernetes_node_once_it_stops_reporting() {
    let target = Target { quorum_formed: true, ..three_node_cluster() };
    let mut observed = running(&target);
    observed.pods.remove("events-brokers-0");
    observed.pods.insert("events-brokers-1".to_owned(), unready_pod("events-brokers-1", None));
    let waits = RollAction::Wait("waiting".to_owned());
    for (next, reason) in [(RollAction::Done, Reason::NodeNotReady), (waits, Reason::RollingUpdate)]
    {
        let health = health_of(&target, &observed, Some(&healthy()), &next);
        assert_eq!((health.ready.0, health.reconciling), (true, Some(reason)));
        assert!(health.message.contains("Kubernetes node node-7 is not ready"), "{health:?}");
    }
}

#[test]
fn is_not_ready_once_sidecars_empty_bootstrap_service() {
    let target = Target { quorum_formed: true, ..three_node_cluster() };
    let mut observed = running(&target);
    let mut fail = |id: i32, live: Option<&KafkaState>| {
        let name = format!("events-brokers-{id}");
        observed.pods.insert(name.clone(), unready_pod(&name, Some("ContainersNotReady")));
        health_of(&target, &observed, live, &RollAction::Done)
    };
    for id in [0, 1] {
        assert_eq!(fail(id, Some(&healthy())).ready, (true, Reason::Degraded));
    }
    for live in [Some(&healthy()), None] {
        let health = fail(2, live);
        assert_eq!(
            (health.ready, health.unobserved),
            ((false, Reason::BootstrapUnavailable), None)
        );
        assert!(health.message.ends_with("is ready: a sidecar of broker 0 is not ready"));
    }
}

#[test]
fn waits_for_starting_broker() {
    let (_, health) = with_container(&json!({
        "state": {"waiting": {"reason": "ContainerCreating"}}, "lastState": {},
    }));
    assert_eq!(health, Health::reconciling(Reason::Starting, "broker 0 is starting"));
}

#[test]
fn reports_restart_while_broker_is_still_ready() {
    let target = cluster(|_| {});
    let restart = RollAction::Restart {
        pod: "events-brokers-0".to_owned(),
        uid: String::new(),
        why: "its image changed",
        exposed: 0,
    };
    let health = health_of(&target, &running(&target), None, &restart);
    assert!(health.ready.0);
    assert_eq!(health.reconciling, Some(Reason::RollingUpdate));
    assert_eq!(health.message, "restarting events-brokers-0: its image changed");
}

#[test]
fn waits_for_volume_expansion() {
    let target = cluster(|_| {});
    let mut observed = running(&target);
    let claim = json!({
        "metadata": {"name": "data-events-brokers-0"},
        "spec": {"resources": {"requests": {"storage": "2Gi"}}},
        "status": {"capacity": {"storage": "1Gi"}},
    });
    let claim = serde_json::from_value(claim).unwrap();
    observed.claims.insert("data-events-brokers-0".to_owned(), claim);
    let health = health_of(&target, &observed, None, &RollAction::Done);
    assert_eq!((health.ready.0, health.reconciling), (true, Some(Reason::GrowingStorage)));
}

#[test]
fn names_dedicated_controller_by_its_role() {
    let target = three_node_cluster();
    let mut observed = running(&target);
    observed.pods.remove("events-brokers-1");
    let mut nodes = nodes(&target, &observed);
    nodes[1].broker = false;
    let seen = StatusInputs { observed: &observed, nodes: &nodes, live: None };
    let message = super::availability(&target, &seen).message;
    assert!(message.ends_with("controller 1 is being created"), "{message}");
}

#[test]
fn replicated_cluster_stays_ready_without_one_broker() {
    let mut target = three_node_cluster();
    target.quorum_formed = true;
    let mut observed = running(&target);
    observed.pods.remove("events-brokers-1");
    let mut live = healthy();
    live.partitions[0].isr.retain(|id| *id != 1);
    live.min_isr.insert("t".to_owned(), 2);
    let health = health_of(&target, &observed, Some(&live), &RollAction::Done);
    assert_eq!(
        (health.ready, health.reconciling),
        ((true, Reason::Degraded), Some(Reason::Starting))
    );
    assert_eq!(health.message, "clients are served, but broker 1 is being created");
    let nodes = nodes(&target, &observed);
    let seen = StatusInputs { observed: &observed, nodes: &nodes, live: Some(&live) };
    // The budget now blocks drains. Applying it does not change the reported health.
    let budget = build(&target).into_iter().find(|it| it.api.kind == "PodDisruptionBudget");
    let steps = [PlanStep::Kubernetes(KubeAction::Apply(budget.unwrap()))];
    assert_eq!(super::health(&target, &seen, &steps, &RollAction::Done), health);
    let status = status(&target, &seen);
    assert_eq!(status.brokers.as_deref(), Some("2/3"));
    let partitions = status.partitions.unwrap();
    assert_eq!((partitions.total, partitions.under_replicated), (3, 1));
    assert_eq!((partitions.offline, partitions.under_min_isr), (0, 0));
    assert_eq!(status.quorum.unwrap().voters, [0, 1, 2]);
    let states: Vec<String> = status.nodes.iter().map(|n| format!("{:?}", n.state)).collect();
    assert_eq!(states, ["Running", "Missing", "Running"]);
    assert_eq!(status.nodes[0].rack.as_deref(), Some("zone-0"));
}

#[test]
fn fenced_broker_is_not_ready() {
    let mut target = three_node_cluster();
    target.quorum_formed = true;
    let mut observed = running(&target);
    let mut live = healthy();
    live.brokers.get_mut(&1).unwrap().fenced = true;
    let reported = |observed: &Observed| {
        let nodes = nodes(&target, observed);
        let seen = StatusInputs { observed, nodes: &nodes, live: Some(&live) };
        let status = status(&target, &seen);
        let health = health(&target, &seen, &[], &RollAction::Done);
        (status.nodes[1].state, status.brokers.unwrap(), health)
    };
    let (state, brokers, health) = reported(&observed);
    assert_eq!((state, brokers.as_str()), (NodeState::Fenced, "2/3"));
    assert_eq!(
        (health.ready, health.reconciling),
        ((true, Reason::Degraded), Some(Reason::BrokerFenced))
    );
    assert!(health.message.starts_with("clients are served, but broker 1 is fenced: it is still"));
    // The readiness probe also fails, after and before startup.
    let mut probed = |started: bool| {
        let mut pod = serde_json::to_value(&observed.pods["events-brokers-1"]).unwrap();
        pod["status"] = json!({"containerStatuses": [{
            "name": "broker", "image": "i", "imageID": "i", "ready": false, "restartCount": 0,
            "started": started, "state": {"running": {}},
        }]});
        observed.pods.insert("events-brokers-1".to_owned(), serde_json::from_value(pod).unwrap());
        reported(&observed).0
    };
    assert_eq!((probed(true), probed(false)), (NodeState::Fenced, NodeState::Starting));
}

#[test]
fn unavailable_partitions_make_cluster_unready() {
    let mut target = three_node_cluster();
    target.quorum_formed = true;
    let observed = running(&target);
    let health_of =
        |live: Option<&KafkaState>| health_of(&target, &observed, live, &RollAction::Done);
    assert_eq!(
        health_of(Some(&healthy())),
        Health::ready(Reason::BrokersReady, "all brokers are ready")
    );
    let mut live = healthy();
    live.partitions[2].leader = None;
    let health = health_of(Some(&live));
    assert_eq!(health.ready, (false, Reason::PartitionsOffline));
    assert_eq!(health.message, "1 of 3 partitions have no leader");
    let mut live = healthy();
    live.min_isr.insert("t".to_owned(), 2);
    live.partitions[1].isr = vec![1];
    assert_eq!(health_of(Some(&live)).ready, (false, Reason::PartitionsUnderMinIsr));
    // Min ISR is capped at the replication factor.
    live.partitions[1].replicas = vec![1];
    assert_eq!(
        health_of(Some(&live)),
        Health::ready(Reason::BrokersReady, "all brokers are ready")
    );
    let mut live = healthy();
    live.quorum.leader = None;
    let health = health_of(Some(&live));
    assert_eq!((health.ready.0, health.reconciling), (true, Some(Reason::NoController)));
    let mut live = healthy();
    live.quorum.voters.insert(2, false);
    let health = health_of(Some(&live));
    assert_eq!((health.ready.0, health.reconciling), (true, Some(Reason::CatchingUp)));
    assert_eq!(health.message, "all brokers are ready, node 2 is catching up with the metadata");
    let health = health_of(None);
    assert_eq!(
        (health.reconciling, health.unobserved),
        (Some(Reason::Unreachable), Some(Duration::ZERO))
    );
}

#[test]
fn quorum_forms_with_ready_nodes_and_leader() {
    let target = three_node_cluster();
    let mut observed = running(&target);
    let formed = |observed: &Observed, live: Option<&KafkaState>| {
        let nodes = nodes(&target, observed);
        status(&target, &StatusInputs { observed, nodes: &nodes, live }).quorum_formed
    };
    assert!(!formed(&observed, None));
    assert!(formed(&observed, Some(&healthy())));
    observed.pods.remove("events-brokers-2");
    assert!(!formed(&observed, Some(&healthy())));
}

#[test]
fn reports_stalled_roll_with_reason() {
    let mut target = three_node_cluster();
    target.quorum_formed = true;
    let mut observed = running(&target);
    let mut pod = serde_json::to_value(&observed.pods["events-brokers-1"]).unwrap();
    pod["status"] = json!({"containerStatuses": [{
        "name": "broker", "image": "i", "imageID": "i", "ready": false, "restartCount": 1,
        "state": {"waiting": {"reason": "ImagePullBackOff", "message": "not found"}},
    }]});
    observed.pods.insert("events-brokers-1".to_owned(), serde_json::from_value(pod).unwrap());
    let paused = RollAction::Pause("node 1 does not come up".to_owned());
    let health = health_of(&target, &observed, Some(&healthy()), &paused);
    assert_eq!((health.ready.0, health.reconciling), (true, None));
    assert_eq!(health.stalled, Some(Reason::ImagePullBackOff));
    let expected = "clients are served, but broker 1 failed to start (ImagePullBackOff): not \
         found; no other node is restarted until it is ready";
    assert_eq!(health.message, expected);
}

#[test]
fn reports_rejected_pod() {
    let event = |text: &str, second: u8| {
        let at = format!("2026-11-21T12:00:0{second}Z");
        serde_json::from_value(json!({
            "metadata": {}, "involvedObject": {}, "message": text, "lastTimestamp": at,
        }))
        .unwrap()
    };
    let failed = "create Pod events-brokers-0 in StatefulSet events-brokers failed error: pods \
                  \"events-brokers-0\" is forbidden: exceeded quota";
    let created = "create Pod events-brokers-0 in StatefulSet events-brokers successful";
    let target = cluster(|_| {});
    let mut observed = running(&target);
    observed.pods.clear();
    let mut reported = |events: Vec<k8s_openapi::api::core::v1::Event>| {
        observed.rejected_pods = rejected(events);
        health_of(&target, &observed, None, &RollAction::Done)
    };
    let health = reported(vec![event(created, 1), event(failed, 2)]);
    assert_eq!(health.stalled, Some(Reason::PodRefused));
    assert!(health.message.ends_with("is forbidden: exceeded quota"), "{}", health.message);
    assert_eq!(reported(vec![event(failed, 1), event(created, 2)]).stalled, None, "created since");
}

#[test]
fn reports_blocking_leftover() {
    let target = cluster(|_| {});
    let mut observed = Observed::default();
    observed.terminating.insert("data-events-brokers-0".to_owned());
    let health = health_of(&target, &observed, None, &RollAction::Done);
    assert_eq!(health.reconciling, Some(Reason::Starting));
    let message = "waiting for data-events-brokers-0 of an earlier cluster to be deleted";
    assert_eq!(health.message, message);
}

#[test]
fn roll_reports_problem_of_awaited_node() {
    let mut target = three_node_cluster();
    target.quorum_formed = true;
    let mut observed = running(&target);
    let waits = RollAction::Wait("1 of 3 nodes updated, waiting for the pod of node 0".to_owned());
    observed.pods.remove("events-brokers-0");
    let health = health_of(&target, &observed, Some(&healthy()), &waits);
    assert_eq!(health.reconciling, Some(Reason::RollingUpdate), "the pod is being created");
    let rejected = "no PriorityClass with name hihg was found".to_owned();
    observed.rejected_pods.insert("events-brokers-0".to_owned(), rejected);
    for next in [&waits, &RollAction::RemoveVoters("controllers 3, 4 leave the quorum".to_owned())]
    {
        let health = health_of(&target, &observed, Some(&healthy()), next);
        assert_eq!((health.ready.0, health.reconciling), (true, None));
        assert_eq!(health.stalled, Some(Reason::PodRefused));
        assert!(health.message.contains("no PriorityClass with name hihg"), "{}", health.message);
    }
    // A problem that is often temporary is reported, too.
    let unschedulable = json!({"metadata": {}, "status": {"conditions": [{
        "type": "PodScheduled", "status": "False", "reason": "Unschedulable",
        "message": "0/3 nodes are available", "lastTransitionTime": NOON,
    }]}});
    let pod = serde_json::from_value(unschedulable).unwrap();
    observed.pods.insert("events-brokers-0".to_owned(), pod);
    observed.at = NOON.parse().unwrap();
    let health = health_of(&target, &observed, Some(&healthy()), &waits);
    assert_eq!(health.reconciling, Some(Reason::RollingUpdate));
    assert!(health.message.ends_with("cannot schedule broker 0: 0/3 nodes are available"));
}

#[test]
fn roll_reports_lost_kubernetes_node() {
    let mut target = three_node_cluster();
    target.quorum_formed = true;
    let mut observed = running(&target);
    let terminating = json!({
        "metadata": {"name": "events-brokers-0", "deletionTimestamp": NOON},
        "spec": {"containers": [], "nodeName": "node-7"},
    });
    observed
        .pods
        .insert("events-brokers-0".to_owned(), serde_json::from_value(terminating).unwrap());
    observed.at = "2026-11-21T12:02:00Z".parse().unwrap();
    let waiting = "1 of 3 nodes updated, waiting for node 0".to_owned();
    for next in [RollAction::Wait(waiting.clone()), RollAction::Pause(waiting)] {
        let health = health_of(&target, &observed, Some(&healthy()), &next);
        assert_eq!((health.ready.0, health.reconciling), (true, None));
        assert_eq!(health.stalled, Some(Reason::NodeLost));
        assert!(health.message.contains("kubectl delete node node-7"), "{}", health.message);
    }
}

#[test]
fn reports_pvc_rejected_by_quota() {
    let mut target = three_node_cluster();
    target.quorum_formed = true;
    let mut observed = running(&target);
    observed.pods.remove("events-brokers-2");
    let event = |what: &str| {
        let quota = "persistentvolumeclaims is forbidden: exceeded quota: disks";
        let text = format!("create {what} in StatefulSet events-brokers failed error: {quota}");
        let event = json!({
            "metadata": {}, "involvedObject": {}, "message": text, "lastTimestamp": NOON,
        });
        serde_json::from_value(event).unwrap()
    };
    let claim = event("Claim data-events-brokers-2 for Pod events-brokers-2");
    observed.rejected_pods = rejected(vec![claim, event("Pod events-brokers-2")]);
    let mut live = healthy();
    live.brokers.remove(&2);
    live.quorum.voters.remove(&2);
    let health = health_of(&target, &observed, Some(&live), &RollAction::Done);
    assert_eq!((health.ready.0, health.stalled), (true, Some(Reason::PodRefused)));
    assert!(health.message.ends_with("exceeded quota: disks"), "{}", health.message);
}

#[test]
fn roll_continues_despite_unschedulable_new_node() {
    let mut target = three_node_cluster();
    target.quorum_formed = true;
    let mut observed = running(&target);
    let unschedulable = json!({"metadata": {}, "status": {"conditions": [{
        "type": "PodScheduled", "status": "False", "reason": "Unschedulable",
        "message": "0/3 nodes are available", "lastTransitionTime": NOON,
    }]}});
    let pod = serde_json::from_value(unschedulable).unwrap();
    observed.pods.insert("events-brokers-2".to_owned(), pod);
    observed.at = "2026-11-21T13:00:00Z".parse().unwrap();
    let mut live = healthy();
    live.brokers.remove(&2);
    live.quorum.voters.remove(&2);
    let reported = |next: &RollAction| {
        let health = health_of(&target, &observed, Some(&live), next);
        (health.reconciling, health.stalled)
    };
    let waits = RollAction::Wait("1 of 3 nodes updated, waiting for broker 0 to serve".to_owned());
    assert_eq!(reported(&waits), (Some(Reason::RollingUpdate), None));
    assert_eq!(reported(&RollAction::Done), (None, Some(Reason::Unschedulable)));
}

#[test]
fn volume_expansion_does_not_hide_broken_broker() {
    let (mut observed, _) = with_container(&json!({
        "state": {"waiting": {"reason": "InvalidImageName"}}, "lastState": {},
    }));
    let claim = json!({
        "metadata": {"name": "data-events-brokers-0"},
        "spec": {"resources": {"requests": {"storage": "1Gi"}}},
        "status": {"capacity": {"storage": "512Mi"}},
    });
    let claim = serde_json::from_value(claim).unwrap();
    observed.claims.insert("data-events-brokers-0".to_owned(), claim);
    let health = health_of(&cluster(|_| {}), &observed, None, &RollAction::Done);
    assert_eq!(health.stalled, Some(Reason::InvalidImageName));
}

#[test]
fn reports_cause_of_unbound_pvc() {
    let target = cluster(|_| {});
    let mut observed = running(&target);
    let pod = json!({"metadata": {"name": "events-brokers-0"}, "status": {"conditions": [{
        "type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": "no disk",
    }]}});
    observed.pods.insert("events-brokers-0".to_owned(), serde_json::from_value(pod).unwrap());
    let name = "data-events-brokers-0";
    let mut reported = |class: Option<&str>, phase: &str| {
        let claim = json!({
            "metadata": {"name": name}, "spec": {"storageClassName": class},
            "status": {"phase": phase},
        });
        observed.claims.insert(name.to_owned(), serde_json::from_value(claim).unwrap());
        let why = "storageclass \"standart\" not found".to_owned();
        observed.claim_errors.insert(name.to_owned(), why);
        health_of(&target, &observed, None, &RollAction::Done).message
    };
    assert!(reported(None, "Pending").contains("PVC data-events-brokers-0 has no StorageClass"));
    assert!(
        reported(Some("standart"), "Pending").contains("\"standart\" not found; check the storage")
    );
    assert_eq!(reported(Some("standart"), "Bound"), "cannot schedule broker 0: no disk");
}
