use serde_json::json;

use super::super::roll::tests::healthy;
use super::super::scale;
use super::*;
use crate::cluster::fixtures::{running, three_node_cluster};
use crate::cluster::target::Target;

/// Three running brokers, of which `marked` are marked for removal.
fn with_disks(marked: &[i32]) -> Observed {
    with_marks(marked, REMOVING)
}

fn with_marks(marked: &[i32], mark: &str) -> Observed {
    let mut observed = running(&three_node_cluster());
    let claim = |id: i32| {
        let name = format!("data-events-brokers-{id}");
        let mark = if marked.contains(&id) { json!({LEAVING: mark}) } else { json!({}) };
        let claim = json!({"metadata": {"name": name, "annotations": mark}});
        (name, serde_json::from_value(claim).unwrap())
    };
    observed.claims = (0..3).map(claim).collect();
    observed
}

/// A cluster with this desired broker count.
fn cluster_with_brokers(brokers: i32, observed: &Observed) -> Target {
    let mut target = three_node_cluster();
    target.pools[0].replicas = brokers;
    target.leaving = scale::leaving(&target, observed);
    target
}

fn steps(target: &Target, observed: &Observed, live: Option<&KafkaState>) -> Vec<PlanStep> {
    super::steps(target, &target.leaving, observed, live)
}

fn cordoned(cordoned: bool) -> KafkaState {
    KafkaState { cordoned, partitions: Vec::new(), ..healthy() }
}

fn mark(id: i32, leaving: bool) -> PlanStep {
    mark_as(id, leaving.then_some(REMOVING))
}

fn mark_as(id: i32, mark: Option<&'static str>) -> PlanStep {
    PlanStep::Kubernetes(KubeAction::MarkLeaving {
        name: format!("data-events-brokers-{id}"),
        mark,
    })
}

fn cordon(id: i32, leaving: bool) -> PlanStep {
    PlanStep::Kafka(AdminRequest::Cordon { brokers: vec![id], leaving })
}

#[test]
fn cordons_broker_before_removing_it() {
    let reconcile = |marked: &[i32], live: &KafkaState| {
        let observed = with_disks(marked);
        let mut target = cluster_with_brokers(2, &observed);
        let waits = hold(&mut target, &observed, Some(live));
        assert_eq!(target.brokers(), if waits.is_some() { 3 } else { 2 });
        assert!(target.voters.contains(&2));
        (waits, steps(&target, &observed, Some(live)))
    };
    let waits = Some("waiting for brokers 2 to be cordoned before removal".to_owned());
    let first = vec![mark_as(2, Some(MOVING)), cordon(2, true)];
    assert_eq!(reconcile(&[], &cordoned(false)), (waits.clone(), first.clone()));
    // The reported cordon may be that of another broker.
    assert_eq!(reconcile(&[], &cordoned(true)), (waits.clone(), first.clone()));
    assert_eq!(reconcile(&[2], &cordoned(false)), (waits, first));
    assert_eq!(reconcile(&[2], &cordoned(true)), (None, vec![]));
}

#[test]
fn removes_broker_that_never_started() {
    let reconcile = |marked: &[i32]| {
        let observed = with_disks(marked);
        let mut target = cluster_with_brokers(2, &observed);
        let mut live = cordoned(true);
        live.brokers.remove(&2);
        let waits = hold(&mut target, &observed, Some(&live));
        (waits.is_some(), steps(&target, &observed, Some(&live)))
    };
    assert_eq!(reconcile(&[]), (true, vec![mark_as(2, Some(MOVING))]));
    assert_eq!(reconcile(&[2]), (false, vec![]));
}

#[test]
fn uncordons_retained_broker() {
    let observed = with_disks(&[2]);
    let mut target = cluster_with_brokers(3, &observed);
    assert_eq!(hold(&mut target, &observed, Some(&healthy())), None);
    let again = [cordon(2, false), mark(2, false)];
    assert_eq!(steps(&target, &observed, Some(&healthy())), again);
    let mut live = healthy();
    live.brokers.remove(&2);
    assert_eq!(steps(&target, &observed, Some(&live)), [], "broker has not rejoined yet");
    assert_eq!(steps(&target, &observed, None), []);
    assert_eq!(steps(&target, &with_disks(&[]), Some(&healthy())), []);
}

#[test]
fn keeps_drained_broker_cordoned() {
    let observed = with_disks(&[]);
    let mut target = cluster_with_brokers(3, &observed);
    target.drained = [1].into();
    assert_eq!(hold(&mut target, &observed, Some(&healthy())), None);
    let first = [mark_as(1, Some(DRAINED)), cordon(1, true)];
    assert_eq!(steps(&target, &observed, Some(&healthy())), first);
    assert_eq!(steps(&target, &with_marks(&[1], DRAINED), Some(&cordoned(true))), []);
}

#[test]
fn marks_pvc_of_drained_broker_for_removal() {
    let observed = with_marks(&[2], DRAINED);
    let mut target = cluster_with_brokers(2, &observed);
    target.drained = [2].into();
    let live = cordoned(true);
    assert!(hold(&mut target, &observed, Some(&live)).is_some());
    assert_eq!(steps(&target, &observed, Some(&live)), [mark(2, true), cordon(2, true)]);
}

#[test]
fn restarts_forgotten_broker_that_has_replicas() {
    let mut observed = with_disks(&[2]);
    observed.stateful_sets = running(&cluster_with_brokers(2, &observed)).stateful_sets;
    let target = cluster_with_brokers(2, &observed);
    assert_eq!(steps(&target, &observed, Some(&cordoned(true))), []);
    assert_eq!(steps(&target, &observed, Some(&healthy())), [mark_as(2, Some(MOVING))]);
    observed.claims = with_marks(&[2], MOVING).claims;
    assert_eq!(scale::leaving(&target, &observed), [2].into());
}
