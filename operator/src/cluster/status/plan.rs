//! Reports a held plan in the conditions. No I/O.

use crate::cluster::plan::ClusterPlan;
use crate::cluster::plan::maintenance::Hold;
use crate::cluster::plan::roll::{RollAction, is_outdated};
use crate::cluster::plan::schedule::Operation;
use crate::cluster::target::Target;
use crate::condition::Health;
use crate::reason::Reason;

/// `Reconciling` reasons that a hold does not replace, because they describe something else.
const UNRELATED: [Reason; 4] =
    [Reason::Applying, Reason::CatchingUp, Reason::GrowingStorage, Reason::NoController];

/// Adds the hold, if any, to `health`.
pub(super) fn explain(mut health: Health, target: &Target, plan: &ClusterPlan) -> Health {
    let review = &plan.review;
    let Some(hold) = &review.hold else { return health };
    let id = review.status.as_ref().map_or("", |status| &status.id);
    let message = match hold {
        Hold::InvalidWindow(why) => format!("{why}. Until then, disruptive actions are on hold"),
        _ if review.held.is_none() => return health,
        Hold::Paused => format!("plan {id} is on hold: unset spec.maintenance.paused to resume"),
        Hold::AwaitingApproval => approval_request(target, id),
        Hold::OutsideWindow(opens) => {
            format!("plan {id} is on hold until the next maintenance window opens at {opens}")
        }
    };
    let finishes_roll =
        matches!(plan.next, RollAction::Wait(_)) && !plan.nodes.iter().any(is_outdated);
    let is_idle = health.ready == (true, Reason::BrokersReady)
        && health.stalled.is_none()
        && health.reconciling.is_none_or(|reason| !UNRELATED.contains(&reason))
        && !finishes_roll;
    match hold {
        Hold::InvalidWindow(_) if is_idle => {
            health.with_failure(Health::stalled(hold.reason(), message))
        }
        // An unbalanced cluster matches its spec, so deployment tools should not wait for it.
        _ if is_idle && review.held != Some(Operation::Balance) => {
            health.with_failure(Health::reconciling(hold.reason(), message))
        }
        _ => {
            health.message = format!("{}; {message}", health.message);
            health
        }
    }
}

fn approval_request(target: &Target, id: &str) -> String {
    let command = format!("barnabas approve -n {} -c {} {id}", target.namespace, target.name);
    format!("plan {id} needs approval: review status.plan and run `{command}`")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::fixtures::three_node_cluster;

    #[test]
    fn approval_command_selects_the_cluster() {
        let message = approval_request(&three_node_cluster(), "a-b");
        assert!(message.contains("`barnabas approve -n kafka -c events a-b`"), "{message}");
    }
}
