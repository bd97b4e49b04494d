//! The partitions for which the share coordinator keeps the state of a share group.
//!
//! A partition needs state before members get it. The group notes what it asks the share
//! coordinator for before it asks, so that whoever deletes the group later knows of all state that
//! there may be.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_wire::Uuid;

use crate::assignment::Partitions;

/// A topic is in `deleting` or in the others, not in both.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ShareStates {
    /// The names of all topics in the other fields.
    pub names: BTreeMap<Uuid, String>,
    /// Partitions that were asked for, and may have state.
    pub initializing: Partitions,
    /// Partitions with state.
    pub initialized: Partitions,
    /// Topics whose state is being deleted.
    pub deleting: BTreeSet<Uuid>,
}

impl ShareStates {
    /// The share coordinator is about to be asked for the state of partitions of a topic.
    pub(crate) fn begin(&mut self, topic: Uuid, name: &str, partitions: &BTreeSet<i32>) {
        if partitions.is_empty() {
            return;
        }
        self.names.insert(topic, name.to_owned());
        self.deleting.remove(&topic);
        self.initializing.entry(topic).or_default().extend(partitions);
    }

    /// Partitions have got their state. Those that were deleted meanwhile stay out.
    pub(crate) fn finish(&mut self, partitions: &Partitions) {
        for (topic, numbers) in partitions {
            let Some(asked) = self.initializing.get(topic) else { continue };
            let finished: BTreeSet<i32> = asked.intersection(numbers).copied().collect();
            if !finished.is_empty() {
                self.initialized.entry(*topic).or_default().extend(finished);
            }
        }
        self.abandon(partitions);
    }

    /// Partitions have not got their state: others may be asked for it again.
    pub(crate) fn abandon(&mut self, partitions: &Partitions) {
        subtract(&mut self.initializing, partitions);
        self.forget_names();
    }

    /// The state of topics is about to be deleted; returns the partitions that may have any.
    pub(crate) fn begin_deletion(&mut self, is_chosen: impl Fn(&Uuid) -> bool) -> Partitions {
        let mut chosen = Partitions::new();
        for of_kind in [&mut self.initializing, &mut self.initialized] {
            for (topic, partitions) in of_kind.extract_if(.., |topic, _| is_chosen(topic)) {
                self.deleting.insert(topic);
                chosen.entry(topic).or_default().extend(partitions);
            }
        }
        chosen
    }

    /// The state of topics is deleted.
    pub(crate) fn finish_deletion(&mut self, topics: &BTreeSet<Uuid>) {
        self.deleting.retain(|topic| !topics.contains(topic));
        self.forget_names();
    }

    /// Topics are gone, and their state with them.
    pub(crate) fn forget_topics(&mut self, is_gone: impl Fn(&Uuid) -> bool) {
        self.initializing.retain(|topic, _| !is_gone(topic));
        self.initialized.retain(|topic, _| !is_gone(topic));
        self.deleting.retain(|topic| !is_gone(topic));
        self.forget_names();
    }

    fn forget_names(&mut self) {
        let Self { names, initializing, initialized, deleting } = self;
        names.retain(|topic, _| {
            initializing.contains_key(topic)
                || initialized.contains_key(topic)
                || deleting.contains(topic)
        });
    }
}

/// Takes partitions out of others.
pub(crate) fn subtract(partitions: &mut Partitions, others: &Partitions) {
    partitions.retain(|topic, numbers| {
        if let Some(others) = others.get(topic) {
            numbers.retain(|number| !others.contains(number));
        }
        !numbers.is_empty()
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    const TOPIC: Uuid = Uuid([7; 16]);

    fn partitions(numbers: &[i32]) -> Partitions {
        Partitions::from([(TOPIC, numbers.iter().copied().collect())])
    }

    #[test]
    fn state_that_comes_after_the_deletion_does_not_count() {
        let mut states = ShareStates::default();
        states.begin(TOPIC, "t", &[0, 1].into());
        states.finish(&partitions(&[0]));
        assert_eq!(
            (&states.initialized, &states.initializing),
            (&partitions(&[0]), &partitions(&[1]))
        );
        assert_eq!(states.begin_deletion(|_| true), partitions(&[0, 1]));
        states.finish(&partitions(&[1]));
        assert!(states.initialized.is_empty());
        states.finish_deletion(&[TOPIC].into());
        assert_eq!(states, ShareStates::default());
    }

    #[test]
    fn a_topic_that_comes_back_is_not_deleted_any_more() {
        let mut states = ShareStates::default();
        states.begin(TOPIC, "t", &[0].into());
        states.begin_deletion(|_| true);
        states.begin(TOPIC, "t", &[0].into());
        assert!(states.deleting.is_empty());
        states.abandon(&partitions(&[0]));
        assert_eq!(states, ShareStates::default());
    }

    #[test]
    fn topics_that_are_gone_are_forgotten() {
        let mut states = ShareStates::default();
        states.begin(TOPIC, "t", &[0].into());
        states.forget_topics(|topic| *topic != TOPIC);
        assert_eq!(states.initializing, partitions(&[0]));
        states.forget_topics(|topic| *topic == TOPIC);
        assert_eq!(states, ShareStates::default());
    }
}
