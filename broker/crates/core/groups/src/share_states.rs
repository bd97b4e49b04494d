//! Tracks the partitions for which the share coordinator stores a share group's state.
//!
//! A partition must be initialized before it is assigned. The group records each initialization
//! before requesting it, so that a later group deletion finds all state that may exist.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_wire::Uuid;

use crate::assignment::Partitions;

/// Invariant: a topic in `deleting` is in neither `initializing` nor `initialized`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ShareStates {
    /// The names of all topics in the other fields.
    pub names: BTreeMap<Uuid, String>,
    /// Partitions whose initialization was requested and may have succeeded.
    pub initializing: Partitions,
    /// Partitions with state.
    pub initialized: Partitions,
    /// Topics whose state is being deleted.
    pub deleting: BTreeSet<Uuid>,
}

impl ShareStates {
    /// Marks partitions as initializing.
    pub(crate) fn begin_initialization(
        &mut self,
        topic: Uuid,
        name: &str,
        partitions: &BTreeSet<i32>,
    ) {
        if partitions.is_empty() {
            return;
        }
        self.names.insert(topic, name.to_owned());
        self.deleting.remove(&topic);
        self.initializing.entry(topic).or_default().extend(partitions);
    }

    /// Marks partitions as initialized, unless they were deleted in the meantime.
    pub(crate) fn finish_initialization(&mut self, partitions: &Partitions) {
        for (topic, indexes) in partitions {
            let Some(requested) = self.initializing.get(topic) else { continue };
            let finished: BTreeSet<i32> = requested.intersection(indexes).copied().collect();
            if !finished.is_empty() {
                self.initialized.entry(*topic).or_default().extend(finished);
            }
        }
        self.cancel_initialization(partitions);
    }

    /// Clears the initializing mark, so that initialization can be retried.
    pub(crate) fn cancel_initialization(&mut self, partitions: &Partitions) {
        subtract(&mut self.initializing, partitions);
        self.prune_names();
    }

    /// Marks topics as deleting and returns their partitions that may have state.
    pub(crate) fn begin_deletion(&mut self, is_chosen: impl Fn(&Uuid) -> bool) -> Partitions {
        let mut chosen = Partitions::new();
        for topics in [&mut self.initializing, &mut self.initialized] {
            for (topic, partitions) in topics.extract_if(.., |topic, _| is_chosen(topic)) {
                self.deleting.insert(topic);
                chosen.entry(topic).or_default().extend(partitions);
            }
        }
        chosen
    }

    /// Removes topics whose state has been deleted.
    pub(crate) fn finish_deletion(&mut self, topics: &BTreeSet<Uuid>) {
        self.deleting.retain(|topic| !topics.contains(topic));
        self.prune_names();
    }

    /// Removes topics that no longer exist.
    pub(crate) fn remove_topics(&mut self, is_deleted: impl Fn(&Uuid) -> bool) {
        self.initializing.retain(|topic, _| !is_deleted(topic));
        self.initialized.retain(|topic, _| !is_deleted(topic));
        self.deleting.retain(|topic| !is_deleted(topic));
        self.prune_names();
    }

    fn prune_names(&mut self) {
        let Self { names, initializing, initialized, deleting } = self;
        names.retain(|topic, _| {
            initializing.contains_key(topic)
                || initialized.contains_key(topic)
                || deleting.contains(topic)
        });
    }
}

/// Removes `others` from `partitions`.
pub(crate) fn subtract(partitions: &mut Partitions, others: &Partitions) {
    partitions.retain(|topic, indexes| {
        if let Some(others) = others.get(topic) {
            indexes.retain(|number| !others.contains(number));
        }
        !indexes.is_empty()
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    const TOPIC: Uuid = Uuid([7; 16]);

    fn partitions(indexes: &[i32]) -> Partitions {
        Partitions::from([(TOPIC, indexes.iter().copied().collect())])
    }

    #[test]
    fn ignores_initialization_completed_after_deletion() {
        let mut states = ShareStates::default();
        states.begin_initialization(TOPIC, "t", &[0, 1].into());
        states.finish_initialization(&partitions(&[0]));
        assert_eq!(
            (&states.initialized, &states.initializing),
            (&partitions(&[0]), &partitions(&[1]))
        );
        assert_eq!(states.begin_deletion(|_| true), partitions(&[0, 1]));
        states.finish_initialization(&partitions(&[1]));
        assert!(states.initialized.is_empty());
        states.finish_deletion(&[TOPIC].into());
        assert_eq!(states, ShareStates::default());
    }

    #[test]
    fn initialization_cancels_deletion() {
        let mut states = ShareStates::default();
        states.begin_initialization(TOPIC, "t", &[0].into());
        states.begin_deletion(|_| true);
        states.begin_initialization(TOPIC, "t", &[0].into());
        assert!(states.deleting.is_empty());
        states.cancel_initialization(&partitions(&[0]));
        assert_eq!(states, ShareStates::default());
    }

    #[test]
    fn removes_deleted_topics() {
        let mut states = ShareStates::default();
        states.begin_initialization(TOPIC, "t", &[0].into());
        states.remove_topics(|topic| *topic != TOPIC);
        assert_eq!(states.initializing, partitions(&[0]));
        states.remove_topics(|topic| *topic == TOPIC);
        assert_eq!(states, ShareStates::default());
    }
}
