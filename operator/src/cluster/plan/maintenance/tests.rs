use barnabas_crds::KafkaClusterStatus;
use barnabas_crds::cluster::Maintenance;

use super::*;
use crate::cluster::fixtures::{cluster, resource};
use crate::cluster::plan::schedule::action;
use crate::cluster::remembered::PlanHistory;
use crate::cluster::target::Target;

struct Fixture {
    target: Target,
    state: ClusterState,
}

impl Fixture {
    fn new(maintenance: &str) -> Self {
        let target =
            cluster(|raw| raw.spec.maintenance = serde_yaml::from_str(maintenance).unwrap());
        Self { target, state: ClusterState::default() }
    }

    /// Reviews a proposal, stores the plan and returns its `heldBy`.
    fn held_by(&mut self, proposal: Proposal) -> String {
        self.state.remembered.history.plan =
            review(&self.target, &self.state, &[proposal], true).status;
        self.state.remembered.history.plan.clone().and_then(|plan| plan.held_by).unwrap_or_default()
    }

    fn approve(&mut self) {
        self.target.approved_plan = self.state.remembered.history.plan.clone().map(|plan| plan.id);
    }
}

fn proposal(operation: Operation, type_: ActionType, nodes: &[i32]) -> Proposal {
    let actions = vec![action(type_, "test", nodes.iter().copied())];
    Proposal { actions, ..Proposal::idle(operation) }
}

fn roll(nodes: &[i32]) -> Proposal {
    proposal(Operation::Roll, ActionType::Restart, nodes)
}

#[test]
fn approval_lasts_while_work_shrinks() {
    let mut it = Fixture::new("approval: Manual");
    assert_eq!(it.held_by(roll(&[0, 1, 2])), "AwaitingApproval");
    it.approve();
    assert_eq!(it.held_by(roll(&[0, 1, 2])), "");
    assert_eq!(review(&it.target, &it.state, &[], false).status, it.state.remembered.history.plan);
    assert_eq!(it.held_by(roll(&[1, 2])), "");
    assert_eq!(it.held_by(roll(&[0, 2])), "AwaitingApproval", "node 0 would restart twice");
}

#[test]
fn approval_does_not_cover_identical_later_plan() {
    let mut it = Fixture::new("approval: Manual");
    it.held_by(roll(&[0]));
    it.approve();
    it.held_by(Proposal::idle(Operation::Roll));
    assert_eq!(it.state.remembered.history.plan, None);
    assert_eq!(it.held_by(roll(&[0])), "AwaitingApproval");
}

#[test]
fn approval_does_not_cover_additional_moves() {
    let moves = |partitions: i32| {
        let mut moves = proposal(Operation::RequiredMoves, ActionType::MoveReplicas, &[]);
        moves.actions[0].partitions = Some(partitions);
        moves
    };
    let mut it = Fixture::new("approval: Manual");
    it.held_by(moves(10));
    it.approve();
    assert_eq!(it.held_by(moves(4)), "");
    // A restarted operator has not planned the moves yet.
    it.held_by(Proposal::idle(Operation::RequiredMoves));
    assert_eq!(it.held_by(moves(4)), "");
    assert_eq!(it.held_by(moves(11)), "AwaitingApproval");
}

#[test]
fn spec_edits_other_than_maintenance_discard_plan() {
    let mut raw = resource();
    let id = format!("{}-1", PlanHistory::of(&raw).request);
    let plan = Some(PlanStatus { id, ..PlanStatus::default() });
    raw.status = Some(KafkaClusterStatus { plan: plan.clone(), ..KafkaClusterStatus::default() });
    raw.spec.maintenance = Some(Maintenance { paused: true, ..Maintenance::default() });
    assert_eq!(PlanHistory::of(&raw).plan, plan);
    raw.spec.image = Some("other".to_owned());
    assert_eq!(PlanHistory::of(&raw).plan, None);
}

#[test]
fn holds_everything_except_rollback_and_revocation() {
    for (maintenance, reason) in [
        ("paused: true", "Paused"),
        ("approval: Manual", "AwaitingApproval"),
        ("windows: [{start: '3:00', end: '4:00'}]", "OutsideMaintenanceWindow"),
        ("windows: [{start: '0:00', end: '0:00', timeZone: X}]", "InvalidMaintenanceWindow"),
    ] {
        let mut it = Fixture::new(maintenance);
        assert_eq!(it.held_by(roll(&[0])), reason);
        assert!(!allows(&it.target, &it.state, ActionType::RemoveNodes));
        for exempt in [Operation::Rollback, Operation::SecurityRoll] {
            assert_eq!(it.held_by(proposal(exempt, ActionType::Restart, &[0])), "");
        }
    }
}

#[test]
fn scale_down_needs_approval_of_plan_that_lists_it() {
    let mut it = Fixture::new("approval: Manual");
    it.held_by(roll(&[0]));
    it.approve();
    assert!(!allows(&it.target, &it.state, ActionType::RemoveNodes));
    it.held_by(proposal(Operation::RemoveNodes, ActionType::RemoveNodes, &[3]));
    assert!(!allows(&it.target, &it.state, ActionType::RemoveNodes));
    it.approve();
    assert!(allows(&it.target, &it.state, ActionType::RemoveNodes));
}
