//! The last checks before a promotion, and the blockers that belong to no topic.

use std::collections::BTreeMap;

use barnabas_metadata::link::{CutoverKind, LinkPhase, LinkStep, Problem, Reason, SCHEMAS_TOPIC};

use super::observation::{Relation, SourceGroup, Survey};
use super::round::{Copies, Round, problem};

/// A promotion takes three consecutive rounds without a blocker.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) enum Promotion {
    #[default]
    Waiting,
    /// A new revision fences earlier offset writes that are still in flight.
    Fenced,
    /// These offsets were stored. The source must still have them.
    Synced(BTreeMap<String, SourceGroup>),
}

impl Promotion {
    /// Advances in a round without blockers. `synced` is the round's survey, if its offsets are
    /// ready to be stored.
    pub(super) fn next(self, synced: Option<&Survey>) -> (Self, Option<LinkStep>) {
        match (self, synced) {
            (Self::Waiting, _) => (Self::Fenced, Some(LinkStep::Claim)),
            (Self::Fenced, Some(survey)) => (Self::Synced(survey.groups.clone()), None),
            (Self::Synced(groups), Some(survey)) if groups == survey.groups => {
                (Self::Waiting, Some(LinkStep::Stop(CutoverKind::Promotion)))
            }
            _ => (Self::Waiting, None),
        }
    }
}

/// The groups that are still in use on the source, given the `previous` survey.
pub(super) fn group_blockers(survey: &Survey, previous: &Survey) -> Vec<Problem> {
    let blockers = survey.groups.iter().filter_map(|(id, group)| {
        // Consumers that assign partitions themselves commit without being members.
        let has_moved = previous.groups.get(id).is_some_and(|old| old.offsets != group.offsets);
        let (reason, state) = if group.relation() == Relation::Unknown {
            let message = format!(
                "Group {id} has members on the source, and cannot be inspected. If this persists, \
                 stop them, exclude the group, or grant the link's user Describe on its topics."
            );
            return Some(problem(Reason::GroupsActive, id, message));
        } else if !group.is_empty {
            (Reason::GroupsActive, "is not empty")
        } else if group.is_unstable {
            (Reason::OpenTransactions, "has offsets in an open transaction")
        } else if has_moved {
            (Reason::GroupsActive, "has just committed offsets")
        } else {
            return None;
        };
        let message = format!("Group {id} {state} on the source. Stop its consumers, and wait.");
        Some(problem(reason, id, message))
    });
    let uninspected = (survey.uninspected > 0).then(|| {
        let count = survey.uninspected;
        let message = format!("{count} groups of the source are not inspected yet. Wait for them.");
        problem(Reason::Lagging, "", message)
    });
    blockers.chain(uninspected).collect()
}

/// Schemas are promoted last, because the source's producers may still register some.
pub(super) fn link_blockers(round: &Round<'_>, copies: &Copies<'_>) -> Vec<Problem> {
    if !copies.contains_key(SCHEMAS_TOPIC) {
        return Vec::new();
    }
    let source_id = &round.link.source_cluster_id;
    let others = round.image.links.iter().filter(|other| {
        other.name != round.link.name
            && !other.is_deleted
            && other.phase == LinkPhase::Mirroring
            && (other.source_cluster_id.is_none() || other.source_cluster_id == *source_id)
    });
    let blockers = others.map(|other| {
        let name = &other.name;
        let message = format!("Schemas are promoted last. Promote or delete link {name} first.");
        problem(Reason::OtherLinksActive, name, message)
    });
    blockers.collect()
}
