//! The group positions that a cut-over could lose.

use std::collections::BTreeSet;

use barnabas_metadata::link::{
    GroupOffsets, LinkDefinition, LinkWarning, POSITION_LOST, Problem, Reason, SyncedOffset,
};

use super::observation::{Relation, Survey};
use super::round::{Copies, problem};

/// The positions that a promotion would lose.
#[derive(Debug, Default)]
pub(super) struct LostPositions {
    /// The trimmed positions, approved or not.
    pub warnings: Vec<LinkWarning>,
    /// Present until all losses are approved.
    pub blocker: Option<Problem>,
    /// Whether the blocker has a cause other than groups that cannot be listed or inspected. A
    /// rebalance has that effect on any group.
    pub is_certain: bool,
}

impl LostPositions {
    pub(super) fn find(definition: &LinkDefinition, copies: &Copies<'_>, survey: &Survey) -> Self {
        let trimmed = survey.groups.iter().filter_map(|(id, group)| {
            group.offsets.iter().find_map(|((topic, index), (offset, _))| {
                let (copy, slot) = (copies.get(topic.as_str())?, usize::try_from(*index).ok()?);
                // Only a verified copy knows the source's log start.
                let start = copy.verified_end(slot).and(copy.floor(slot, *offset))?;
                (*offset < start).then(|| {
                    let message = format!(
                        "Group {id} is at offset {offset} of {topic}-{index}, but the copy has \
                         deleted the records below {start}. The source still has them. Let the \
                         group read them there, or raise the copy's retention and delete the copy."
                    );
                    (id.as_str(), message)
                })
            })
        });
        let trimmed = Vec::from_iter(trimmed);
        let unselected = |relation: Relation| {
            let groups = survey.unselected.iter().filter(move |it| it.1 == relation);
            groups.map(|it| it.0.as_str())
        };
        let is_unapproved = |id: &&str| !definition.approves(id, POSITION_LOST);
        let certain = trimmed.iter().map(|it| it.0).chain(unselected(Relation::Reader));
        let mut groups = Vec::from_iter(certain.filter(is_unapproved));
        let is_certain = !groups.is_empty();
        groups.extend(unselected(Relation::Unknown).filter(is_unapproved));
        let known = groups.first().map(|first| {
            format!(
                "Groups that may miss unread records after a cut-over: {}, such as {first}. The \
                 link's warnings give the causes. Fix those, or add `GROUP:{POSITION_LOST}` to \
                 the link's approvals, or `*:{POSITION_LOST}` for all groups.",
                groups.len()
            )
        });
        let hidden = survey.warnings.iter().find(|it| it.reason == LinkWarning::GROUPS_HIDDEN);
        let hidden = hidden.filter(|_| is_unapproved(&"*")).map(|cause| {
            format!(
                "{} To accept that such groups miss unread records, add `*:{POSITION_LOST}` to \
                 the link's approvals.",
                cause.message
            )
        });
        // Release 0.5.0 rejects new reasons.
        let blocker = known.or(hidden).map(|it| problem(Reason::ConfigApprovalRequired, "", it));
        let warnings = LinkWarning::list(LinkWarning::POSITION_TRIMMED, trimmed);
        Self { warnings, blocker, is_certain }
    }
}

/// The [floors](GroupOffsets::floors) of the surveyed positions that are not in `synced`.
pub(super) fn floors(
    copies: &Copies<'_>,
    survey: &Survey,
    synced: &[GroupOffsets],
) -> Vec<GroupOffsets> {
    let synced = synced
        .iter()
        .flat_map(|group| group.offsets.iter().map(|it| (&group.group, &it.topic, it.partition)));
    let synced = BTreeSet::from_iter(synced);
    let groups = survey.groups.iter().map(|(id, group)| {
        let floors = group.offsets.iter().filter_map(|((topic, index), (offset, _))| {
            let copy = copies.get(topic.as_str());
            let copy = copy.filter(|_| !synced.contains(&(id, topic, *index)))?;
            Some(SyncedOffset {
                topic: topic.clone(),
                topic_id: copy.linked.topic_id,
                partition: *index,
                offset: copy.floor(usize::try_from(*index).ok()?, *offset)?,
                metadata: String::new(),
            })
        });
        let (is_share, floors) = (group.is_share, floors.collect());
        GroupOffsets { group: id.clone(), is_share, floors, ..GroupOffsets::default() }
    });
    groups.filter(|group| !group.floors.is_empty()).collect()
}
