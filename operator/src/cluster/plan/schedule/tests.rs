use super::Operation::{Balance, ChangeVoters, RequiredMoves, Roll, Rollback, SecurityRoll};
use super::*;
use crate::cluster::plan::step::AdminRequest;

fn step(id: i32) -> PlanStep {
    PlanStep::Kafka(AdminRequest::Unregister(id))
}

fn ready(operation: Operation) -> Proposal {
    Proposal { steps: vec![step(operation as i32)], ..Proposal::idle(operation) }
}

fn running(operation: Operation) -> Proposal {
    Proposal { in_progress: true, ..Proposal::idle(operation) }
}

#[test]
fn runs_housekeeping_and_one_operation() {
    let all = [ready(Roll), ready(ChangeVoters), Proposal::housekeeping([step(-1)])];
    assert_eq!(schedule(&all, false).steps, [step(-1), step(ChangeVoters as i32)]);
    assert_eq!(schedule(&all, true).steps, [step(-1)]);
    for exempt in [Rollback, SecurityRoll] {
        assert_eq!(schedule(&[ready(exempt)], true).started, Some(exempt));
    }
}

#[test]
fn moves_wait_for_roll_but_roll_does_not_wait_for_moves() {
    for moves in [RequiredMoves, Balance] {
        assert_eq!(schedule(&[running(moves), ready(Roll)], false).started, Some(Roll));
        assert_eq!(schedule(&[ready(moves), running(Roll)], false).started, None);
    }
}

#[test]
fn rebuild_blocks_rollouts_but_not_their_remedies() {
    let starts = |it| schedule(&[running(Operation::Rebuild), ready(it)], false).started.is_some();
    assert_eq!([Operation::Reconfigure, Roll, Balance].map(starts), [false; 3]);
    assert_eq!([Rollback, SecurityRoll, Operation::Repair, RequiredMoves].map(starts), [true; 4]);
}

#[test]
fn stuck_roll_blocks_balancing_but_not_drains() {
    let actions = vec![action(ActionType::Restart, "test", [0])];
    let stuck = Proposal { actions, ..Proposal::idle(Roll) };
    let started = |moves| schedule(&[stuck.clone(), ready(moves)], false).started;
    assert_eq!((started(RequiredMoves), started(Balance)), (Some(RequiredMoves), None));
}
