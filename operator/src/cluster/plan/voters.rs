//! Plans changes to the voter set. No I/O.
//!
//! Voters are added and removed one at a time, additions first. While
//! [auto-join](super::auto_join) is on, a controller that lost its volume replaces its own entry.

mod choice;

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fmt::Write;

use barnabas_crds::cluster::ActionType;
use barnabas_wire::Uuid;

use super::roll::{Node, RollAction};
use super::scale;
use super::schedule::{Operation, Proposal, action};
use super::step::{AdminRequest, PlanStep};
use crate::cluster::resources::{headless_service, voters_of};
use crate::cluster::state::live::KafkaState;
use crate::cluster::state::observed::Observed;
use crate::cluster::target::Target;
use crate::condition::Health;
use crate::k8s::pods::PodState;
use crate::kafka::Quorum;

/// The next change of the voters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum VoterChange {
    /// No change is needed.
    Nothing,
    /// The voters must change, but that is not yet safe.
    Wait(String),
    /// This controller can be added now.
    Add { id: i32, directory: Uuid, host: String },
    /// This voter can be removed now.
    Remove {
        id: i32,
        /// The voter's directory ID.
        directory: Uuid,
    },
}

/// Chooses the voters, and retains surplus controllers while they vote. Keeps the initial
/// controllers until the quorum forms.
pub(crate) fn hold(target: &mut Target, observed: &Observed, live: Option<&KafkaState>) {
    if !target.quorum_formed {
        return pin(target, observed);
    }
    let voters = live.filter(|live| live.quorum.leader.is_some()).map(|live| &live.quorum.voters);
    if let Some(voters) = voters {
        target.known_voters = voters.keys().copied().collect();
    }
    target.voters = choice::choose(target, observed, live);
    for pool in target.spec.pools.iter_mut().filter(|pool| pool.controller) {
        // If the voter set is unknown, treat every controller as a voter.
        let last = scale::surplus(pool, observed)
            .rfind(|id| voters.is_none_or(|voters| voters.contains_key(id)));
        pool.replicas = last.map_or(pool.replicas, |id| id - pool.first_node_id + 1);
    }
}

/// Fixes the voters until the quorum forms, because each controller persists the initial ones.
/// Without a ConfigMap that lists them, they are chosen among the nodes that have PVCs too.
fn pin(target: &mut Target, observed: &Observed) {
    let maps = observed.objects.iter().filter(|((kind, _), _)| kind == "ConfigMap");
    let pods: BTreeSet<&str> = maps.flat_map(|(_, map)| voters_of(map)).collect();
    let pools = target.spec.pools.iter_mut().filter(|pool| pool.controller);
    if pods.is_empty() {
        pools.for_each(|pool| scale::keep(pool, observed));
        target.voters = choice::choose(target, observed, None);
        return;
    }
    target.voters.clear();
    for pool in pools {
        let ids: BTreeSet<i32> = pods.iter().filter_map(|pod| pool.node_id(pod)).collect();
        let listed = ids.last().map_or(0, |id| (id + 1 - pool.first_node_id).max(0));
        pool.replicas = if target.scaling.auto_join { listed } else { listed.max(pool.replicas) };
        target.voters.extend(ids);
    }
}

/// Explains a stalled start with more controllers than the spec has. Their PVCs mark them as
/// voters, which cannot be removed without a leader. Skipped if the cluster had a leader before,
/// since that is an outage.
#[must_use]
pub(crate) fn explain(mut health: Health, target: &Target, live: Option<&KafkaState>) -> Health {
    let surplus =
        target.nodes().filter(|(id, pool)| pool.controller && target.scaling.surplus.contains(id));
    let surplus: Vec<String> = surplus.map(|(id, _)| id.to_string()).collect();
    let has_leader = live.is_some_and(|live| live.quorum.leader.is_some());
    let never_had_leader = !has_leader && target.known_voters.is_empty();
    if health.stalled.is_some() && never_had_leader && !surplus.is_empty() {
        let _ = write!(
            health.message,
            "; controllers {} are not in the spec, but their PVCs mark them as voters: they are \
             removed once a controller is active. Let all of them start or, to start over \
             without the data, delete the KafkaCluster and its PersistentVolumeClaims and \
             recreate it",
            surplus.join(", ")
        );
    }
    health
}

/// Whether any voter is not in the spec. Uses the last status if the brokers do not respond.
#[must_use]
pub(crate) fn has_surplus(target: &Target, live: Option<&KafkaState>) -> bool {
    if !target.quorum_formed {
        return false;
    }
    match live.map(|live| &live.quorum.voters).filter(|voters| !voters.is_empty()) {
        Some(voters) => voters.keys().any(|id| !target.voters.contains(id)),
        None => !target.known_voters.is_subset(&target.voters),
    }
}

/// Proposes `change` and reports it in `next`, unless a rolling update has something to report.
pub(crate) fn propose(
    target: &Target,
    live: Option<&KafkaState>,
    change: VoterChange,
    next: &mut RollAction,
) -> Proposal {
    let is_repair = live.is_some_and(|live| {
        let quorum = &live.quorum;
        quorum.leader.is_some() && (is_even(quorum) || replaced_voter(quorum).is_some())
    });
    let operation = if is_repair { Operation::RestoreQuorum } else { Operation::ChangeVoters };
    let mut proposal = Proposal::idle(operation);
    let (current, scaling) = (&target.known_voters, &target.scaling);
    let is_due = *current != target.voters || !current.is_disjoint(&scaling.surplus);
    if is_due && !current.is_empty() && !scaling.auto_join {
        // The choice depends on health and racks, so any controller may be involved.
        let reason = format!("{} of these controllers will vote", scaling.quorum_size);
        proposal.actions.push(action(ActionType::ChangeVoters, reason, target.controller_ids()));
    }
    let (request, message) = match change {
        VoterChange::Nothing => return proposal,
        VoterChange::Wait(message) => (None, message),
        VoterChange::Add { id, directory, host } => (
            Some(AdminRequest::AddVoter { id, directory, host }),
            format!("adding controller {id} to the quorum"),
        ),
        VoterChange::Remove { id, directory } => (
            Some(AdminRequest::RemoveVoter { id, directory }),
            format!("removing controller {id} from the quorum"),
        ),
    };
    proposal.steps.extend(request.map(PlanStep::Kafka));
    if *next == RollAction::Done {
        *next = RollAction::RemoveVoters(message);
    }
    proposal
}

/// Picks the next change. A majority of the resulting voters is always healthy.
#[must_use]
pub(crate) fn next(target: &Target, nodes: &[Node], live: Option<&KafkaState>) -> VoterChange {
    let Some(live) = live.filter(|live| target.quorum_formed && live.quorum.leader.is_some())
    else {
        return VoterChange::Nothing;
    };
    let planner = Planner { target, nodes, live };
    if !target.scaling.auto_join {
        if let Some(id) = replaced_voter(&live.quorum) {
            return planner.remove(id);
        }
        if live.quorum.voters.len() <= target.voters.len() {
            return planner.addition();
        }
    }
    planner.removal()
}

/// Whether a change is half done.
fn is_even(quorum: &Quorum) -> bool {
    quorum.voters.len().is_multiple_of(2)
}

/// Returns a voter whose node now fetches as an observer, because it has a new volume.
fn replaced_voter(quorum: &Quorum) -> Option<i32> {
    let mut voters = quorum.voters.keys().copied();
    voters.find(|id| !quorum.is_caught_up_voter(*id) && quorum.observers.get(id) == Some(&true))
}

struct Planner<'a> {
    target: &'a Target,
    nodes: &'a [Node],
    live: &'a KafkaState,
}

impl Planner<'_> {
    /// Starts a change only if all desired voters are healthy, so that it can be completed.
    fn addition(&self) -> VoterChange {
        let (desired, quorum) = (&self.target.voters, &self.live.quorum);
        let missing = self.target.nodes();
        let missing =
            missing.filter(|(id, _)| desired.contains(id) && !quorum.voters.contains_key(id));
        let Some((id, pool)) = missing.min_by_key(|(id, _)| !self.is_healthy(*id)) else {
            return VoterChange::Nothing;
        };
        let mut needed = desired.iter().filter(|other| **other == id || !is_even(quorum));
        if let Some(awaited) = needed.find(|id| !self.is_healthy(**id)) {
            return VoterChange::Wait(format!(
                "voters will be added to the quorum once controller {awaited} has caught up"
            ));
        }
        if !self.has_majority(quorum.voters.keys().copied().chain([id])) {
            let message = "at least half of the voters are lagging";
            return VoterChange::Wait(format!("controller {id} cannot be added yet: {message}"));
        }
        let host = headless_service::host(self.target, &pool.pod(id));
        VoterChange::Add { id, directory: self.directory(id), host }
    }

    /// Removes unhealthy voters first and the active controller last.
    fn removal(&self) -> VoterChange {
        let (desired, quorum) = (&self.target.voters, &self.live.quorum);
        let surplus: Vec<i32> =
            quorum.voters.keys().copied().filter(|id| !desired.contains(id)).collect();
        let rank = |id: &i32| (quorum.leader == Some(*id), self.is_healthy(*id), Reverse(*id));
        let Some(id) = surplus.iter().copied().min_by_key(rank) else {
            return VoterChange::Nothing;
        };
        if let Some(absent) = desired.iter().find(|id| !self.is_healthy(**id)) {
            let ids: Vec<String> = surplus.iter().map(i32::to_string).collect();
            return VoterChange::Wait(format!(
                "controllers {} will be removed from the quorum once controller {absent} is a \
                 caught-up voter",
                ids.join(", ")
            ));
        }
        match self.lagging_broker().filter(|_| surplus.len() == 1) {
            Some(broker) => VoterChange::Wait(format!(
                "controller {id} will be removed from the quorum once broker {broker} has caught \
                 up with the metadata"
            )),
            None => self.remove(id),
        }
    }

    fn remove(&self, id: i32) -> VoterChange {
        if !self.has_majority(self.live.quorum.voters.keys().copied().filter(|it| *it != id)) {
            let message = "at least half of the remaining voters are lagging";
            return VoterChange::Wait(format!("controller {id} cannot be removed yet: {message}"));
        }
        VoterChange::Remove { id, directory: self.directory(id) }
    }

    /// Returns a running broker that may not know the new voters. It reads its bootstrap servers
    /// only at startup, so it could lose the quorum with the last old voter.
    fn lagging_broker(&self) -> Option<i32> {
        self.live.brokers.keys().copied().find(|id| {
            matches!(
                self.phase(*id),
                Some(PodState::Ready | PodState::Starting | PodState::Delayed)
            ) && !self.live.quorum.is_current(*id)
                && self.nodes.iter().any(|node| node.id == *id && node.broker)
                && !self.target.scaling.surplus.contains(id)
        })
    }

    fn has_majority(&self, voters: impl Iterator<Item = i32>) -> bool {
        voters.map(|id| if self.is_healthy(id) { 1 } else { -1 }).sum::<i32>() > 0
    }

    fn is_healthy(&self, id: i32) -> bool {
        self.phase(id) == Some(PodState::Ready) && self.live.quorum.is_current(id)
    }

    fn phase(&self, id: i32) -> Option<PodState> {
        Some(self.nodes.iter().find(|node| node.id == id)?.pod.as_ref()?.phase)
    }

    fn directory(&self, id: i32) -> Uuid {
        self.live.quorum.directories.get(&id).copied().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests;
