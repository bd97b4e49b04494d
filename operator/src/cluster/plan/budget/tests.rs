use barnabas_wire::Uuid;
use serde_json::json;

use super::*;
use crate::cluster::fixtures::{dedicated_controller_cluster, running, three_node_cluster};
use crate::cluster::plan::roll::tests::healthy;
use crate::cluster::resources::pod_disruption_budget;

/// Controllers 0 to 2 and brokers 10 to 12, on the hosts 0 to 2.
struct Case {
    target: Target,
    state: ClusterState,
}

impl Case {
    fn new() -> Self {
        let target = dedicated_controller_cluster();
        let (mut observed, mut live) = (running(&target), healthy());
        for (name, pod) in &mut observed.pods {
            pod.spec.as_mut().unwrap().node_name = name.chars().last().map(String::from);
        }
        live.brokers = live.brokers.into_iter().map(|(id, it)| (id + 10, it)).collect();
        for it in &mut live.partitions {
            it.replicas.iter_mut().chain(&mut it.isr).for_each(|id| *id += 10);
        }
        Self { target, state: ClusterState { observed, live: Some(live), ..Default::default() } }
    }

    fn set_unready(&mut self, pod: &str, is_main_ready: bool) {
        let status = json!({
            "conditions": [{"type": "Ready", "status": "False", "reason": "ContainersNotReady"}],
            "containerStatuses": [{"name": "broker", "ready": is_main_ready}],
        });
        self.state.observed.pods.get_mut(pod).unwrap().status =
            serde_json::from_value(status).unwrap();
    }

    fn object(&mut self) -> &mut serde_json::Value {
        self.state.observed.objects.get_mut(&(BUDGET.to_owned(), "events".to_owned())).unwrap()
    }

    /// Applies the budget, and returns its exempt pods.
    fn reconcile(&mut self) -> Vec<String> {
        let budget = desired(&self.target, &self.state);
        *self.object() = json!(pod_disruption_budget::build(&self.target, &budget));
        assert_eq!(self.state.observed.budget().as_ref(), Some(&budget));
        Vec::from_iter(budget.exempt)
    }
}

#[test]
fn closes_while_replica_or_voter_is_missing() {
    let target = three_node_cluster();
    let is_open = |edit: fn(&mut KafkaState)| {
        let mut live = healthy();
        edit(&mut live);
        let state =
            ClusterState { observed: running(&target), live: Some(live), ..Default::default() };
        desired(&target, &state).is_open
    };
    assert!(is_open(|_| {}));
    assert!(!is_open(|live| live.partitions[0].isr.truncate(2)));
    assert!(!is_open(|live| _ = live.quorum.voters.remove(&2)));
    assert!(!is_open(|live| _ = live.quorum.voters.insert(2, false)));
}

#[test]
fn withdraws_permission_before_granting_conflicting_one() {
    let mut case = Case::new();
    case.set_unready("events-control-2", true);
    case.state.healing.cordoned = ["0".to_owned()].into();
    assert!(case.reconcile().is_empty(), "the open budget may just have allowed an eviction");
    assert_eq!(case.reconcile(), ["events-brokers-10", "events-control-0"]);
    case.state.healing.cordoned = ["1".to_owned()].into();
    assert!(case.reconcile().is_empty());
    assert_eq!(case.reconcile(), ["events-brokers-11", "events-control-1"]);
    case.state.live = None;
    assert!(case.reconcile().is_empty());
}

#[test]
fn withdraws_exemptions_before_voters_change() {
    let mut case = Case::new();
    case.set_unready("events-control-0", true);
    case.reconcile();
    assert_eq!(case.reconcile(), ["events-control-0"]);
    case.target.known_voters = [0, 1, 2].into();
    case.target.budget = desired(&case.target, &case.state);
    let removal = PlanStep::Kafka(AdminRequest::RemoveVoter { id: 2, directory: Uuid::default() });
    let scheduled = |case: &Case| {
        let mut schedule = Schedule { steps: vec![removal.clone()], started: None };
        close_for_steps(&mut schedule, &case.target, &case.state);
        schedule.steps
    };
    let [closing] = &scheduled(&case)[..] else { panic!("the removal must wait") };
    *case.object() = budget_object(closing).unwrap().value.clone();
    assert_eq!(case.state.observed.budget(), Some(Budget::default()));
    assert_eq!(scheduled(&case).last(), Some(&removal));
}

#[test]
fn counts_granted_eviction_of_pod_that_still_runs() {
    let mut case = Case::new();
    case.state.healing.cordoned = ["0".to_owned()].into();
    case.object()["spec"]["maxUnavailable"] = json!(0);
    case.object()["status"] =
        json!({"disruptedPods": {"events-brokers-11": "1970-01-01T00:00:00Z"}});
    assert_eq!(case.reconcile(), ["events-control-0"]);
}

#[test]
fn stopped_pods_are_always_evictable_but_failing_sidecars_are_not() {
    let mut case = Case::new();
    case.state.live = None;
    case.set_unready("events-brokers-10", false);
    case.set_unready("events-brokers-11", false);
    assert!(desired(&case.target, &case.state).exempts_unready);
    case.set_unready("events-brokers-12", true);
    assert_eq!(case.reconcile(), ["events-brokers-10", "events-brokers-11"]);
    assert!(!case.state.observed.budget().unwrap().exempts_unready);
}

#[test]
fn hosts_take_turns_while_all_sidecars_fail() {
    let mut case = Case::new();
    for pod in Vec::from_iter(case.state.observed.pods.keys().cloned()) {
        case.set_unready(&pod, true);
    }
    for host in 0..3 {
        case.reconcile();
        let expected = [format!("events-brokers-1{host}"), format!("events-control-{host}")];
        assert_eq!(case.reconcile(), expected);
        case.state.observed.at += jiff::SignedDuration::from_secs(TURN_SECONDS);
    }
}

#[test]
fn failing_readiness_gate_exempts_no_more_than_failing_sidecar() {
    let mut case = Case::new();
    case.state.live = None;
    case.set_unready("events-brokers-10", true);
    let status = case.state.observed.pods.get_mut("events-brokers-10").unwrap().status.as_mut();
    status.unwrap().conditions.as_mut().unwrap()[0].reason = Some("ReadinessGatesNotReady".into());
    assert!(case.reconcile().is_empty() && !case.state.observed.budget().unwrap().exempts_unready);
}
