//! Finds the groups that belong to a link, but are not selected.
//!
//! The source can have far more groups than the link selects, so each survey inspects only some.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_metadata::link::{LinkDefinition, LinkWarning};

use super::observation::{Relation, Survey};

const GROUPS_MAX: usize = 100_000;
/// The groups that a survey inspects if they are new, or if the link has changed.
const FIRST_INSPECTIONS: usize = 10_000;
/// The groups that a survey inspects otherwise.
const INSPECTIONS: usize = 1_000;
/// The surveys between the inspections of a group that fail. The source logs each denial.
const RETRY_SURVEYS: u64 = 12;

/// What is known about the unselected groups.
#[derive(Debug, Default)]
pub struct UnselectedGroups {
    definition: LinkDefinition,
    survey: u64,
    groups: BTreeMap<String, Inspection>,
    uninspected: usize,
    is_complete: bool,
}

#[derive(Debug, Default)]
struct Inspection {
    /// The first survey that may repeat the inspection. 0 if there was none for this definition.
    due: u64,
    relation: Relation,
}

impl UnselectedGroups {
    /// Returns those of the `listed` groups that this survey inspects. `is_complete` is false if a
    /// coordinator is missing from the listing.
    pub fn next(
        &mut self,
        definition: &LinkDefinition,
        listed: &BTreeSet<&str>,
        is_complete: bool,
    ) -> BTreeSet<String> {
        self.survey += 1;
        // The request for a promotion is such a change, so it relies on no older inspection.
        if self.definition != *definition {
            self.definition.clone_from(definition);
            self.groups.retain(|id, _| !definition.selects_group(id));
            self.groups.values_mut().for_each(|it| it.due = 0);
        }
        self.groups.retain(|id, _| !is_complete || listed.contains(id.as_str()));
        self.is_complete = is_complete;
        let mut due = Vec::new();
        for &id in listed {
            if let Some(known) = self.groups.get(id) {
                due.extend((known.due <= self.survey).then_some((known.due, id)));
            } else if self.groups.len() < GROUPS_MAX {
                self.groups.insert(id.to_owned(), Inspection::default());
                due.push((0, id));
            } else {
                self.is_complete = false;
            }
        }
        due.sort_unstable();
        let first = due.partition_point(|it| it.0 == 0);
        self.uninspected = first.saturating_sub(FIRST_INSPECTIONS);
        let count = first.clamp(INSPECTIONS, FIRST_INSPECTIONS);
        due.into_iter().take(count).map(|(_, id)| id.to_owned()).collect()
    }

    /// Records the inspection of a group that [`UnselectedGroups::next`] returned.
    pub fn record(&mut self, id: &str, relation: Relation) {
        let Some(known) = self.groups.get_mut(id) else { return };
        let delay = if relation == Relation::Unknown { RETRY_SURVEYS } else { 1 };
        *known = Inspection { due: self.survey + delay, relation };
    }

    /// Adds the findings to `survey`. `sees_all` is false if ACLs may filter the listing.
    pub fn report(&self, sees_all: bool, survey: &mut Survey) {
        survey.uninspected = self.uninspected;
        let related = self.groups.iter().filter(|(_, it)| it.relation != Relation::Unrelated);
        survey.unselected = related.map(|(id, it)| (id.clone(), it.relation)).collect();
        let with = |relation: Relation, state: &'static str| {
            let groups = self.groups.iter().filter(move |(_, it)| it.relation == relation);
            groups.map(move |(id, _)| {
                let message = format!(
                    "Group {id} {state}. It is not selected, so its offsets are not copied. If it \
                     needs them, select it before the cut-over."
                );
                (id.as_str(), message)
            })
        };
        let readers = with(Relation::Reader, "reads topics of the link");
        let unknown =
            with(Relation::Unknown, "cannot be inspected, and may read the link's topics");
        let groups = LinkWarning::list(LinkWarning::GROUP_NOT_SELECTED, readers.chain(unknown));
        survey.warnings.extend(groups);
        let denied = (!sees_all).then(|| {
            "The source's ACLs may hide groups that read the link's topics. Grant the link's \
             user Describe on the cluster and on all groups."
                .to_owned()
        });
        let missing = (!self.is_complete).then(|| {
            format!(
                "Not all groups of the source were inspected, because a coordinator is \
                 unavailable, or more than {GROUPS_MAX} are not selected. Check its brokers."
            )
        });
        let causes = denied.into_iter().chain(missing).map(|message| ("", message));
        survey.warnings.extend(LinkWarning::list(LinkWarning::GROUPS_HIDDEN, causes));
    }
}

#[cfg(test)]
mod tests {
    use barnabas_metadata::link::DesiredState;

    use super::*;

    fn report(groups: &UnselectedGroups, sees_all: bool) -> (usize, Vec<String>) {
        let mut survey = Survey::default();
        groups.report(sees_all, &mut survey);
        let warnings = survey.warnings.iter().map(|it| format!("{} {}", it.reason, it.subject));
        (survey.uninspected, warnings.collect())
    }

    #[test]
    fn inspects_many_groups_in_bounded_turns() {
        let ids: Vec<String> = (0..12_000).map(|index| index.to_string()).collect();
        let listed: BTreeSet<&str> = ids.iter().map(String::as_str).collect();
        let (mut groups, mut definition) = (UnselectedGroups::default(), LinkDefinition::default());
        definition.groups.include.push("other".to_owned());
        let mut survey = |definition: &LinkDefinition| {
            let due = groups.next(definition, &listed, true);
            for id in &due {
                groups.record(id, Relation::Reader);
            }
            let (uninspected, warnings) = report(&groups, true);
            assert!(warnings.len() < 100);
            (due, uninspected)
        };
        let mut turns: Vec<_> = (0..4).map(|_| survey(&definition)).collect();
        definition.state = DesiredState::Promoted;
        turns.push(survey(&definition));
        let counts: Vec<_> = turns.iter().map(|(due, left)| (due.len(), *left)).collect();
        assert_eq!(counts, [(10_000, 2_000), (2_000, 0), (1_000, 0), (1_000, 0), (10_000, 2_000)]);
        assert!(turns[2].0.is_disjoint(&turns[3].0));
    }

    #[test]
    fn names_groups_that_belong_until_they_are_gone_or_selected() {
        let (mut groups, mut definition) = (UnselectedGroups::default(), LinkDefinition::default());
        definition.groups.include.push("other".to_owned());
        let listed = BTreeSet::from(["a", "b", "c"]);
        groups.next(&definition, &listed, true);
        groups.record("a", Relation::Unknown);
        groups.record("b", Relation::Reader);
        groups.record("c", Relation::Unrelated);
        assert_eq!(report(&groups, true).1, ["GroupNotSelected b", "GroupNotSelected a"]);
        assert!(!groups.next(&definition, &listed, true).contains("a"));

        definition.groups.include.push("a".to_owned());
        groups.next(&definition, &BTreeSet::new(), false);
        assert_eq!(report(&groups, true).1, ["GroupNotSelected b", "GroupsHidden "]);
        groups.next(&definition, &BTreeSet::new(), true);
        assert!(report(&groups, true).1.is_empty());
        assert_eq!(report(&groups, false).1, ["GroupsHidden "]);
    }
}
