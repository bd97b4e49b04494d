//! What one user needs.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_security::sasl::ScramMechanism;

use crate::kafka::{AclEntry, ConfigChange, QuotaChange};

/// The reason of a step that Kafka refused and may take later.
pub(super) const TRYING_AGAIN: &str = "TryingAgain";

/// What one user needs.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Step {
    /// It is as its spec says.
    Nothing,
    /// It differs from its spec.
    Change(Change),
    /// Something has to come first that will come by itself.
    Wait {
        /// What, for programs.
        reason: &'static str,
        /// What, for people.
        message: String,
    },
    /// Its resource goes: nothing is left to take back.
    Release,
    /// Somebody has to change something.
    Stall {
        /// Why, for programs.
        reason: String,
        /// Why and what to do, for people.
        message: String,
    },
}

/// What turns a user into what it is to be.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Change {
    /// ACLs that it lacks.
    pub given: BTreeSet<AclEntry>,
    /// ACLs that it is not to have.
    pub taken: BTreeSet<AclEntry>,
    /// The mechanism for which its password has to be set in Kafka.
    pub password: Option<ScramMechanism>,
    /// Mechanisms for which it is to have no password.
    pub dropped: BTreeSet<ScramMechanism>,
    /// Quotas.
    pub quotas: QuotaChange,
    /// Configs of its groups, by their ids.
    pub groups: BTreeMap<String, ConfigChange>,
}

/// What turns the values that are `found` into those that are `wanted`, by name.
#[must_use]
pub(super) fn difference<V: Clone + PartialEq>(
    wanted: &BTreeMap<String, V>,
    found: &BTreeMap<String, V>,
) -> BTreeMap<String, Option<V>> {
    let set = wanted.iter().filter(|(name, value)| found.get(*name) != Some(*value));
    let set = set.map(|(name, value)| (name.clone(), Some(value.clone())));
    let unnamed = found.keys().filter(|name| !wanted.contains_key(*name));
    set.chain(unnamed.map(|name| (name.clone(), None))).collect()
}

impl Step {
    /// Somebody has to change something.
    pub(super) fn stall(reason: &str, message: impl Into<String>) -> Self {
        Self::Stall { reason: reason.to_owned(), message: message.into() }
    }

    /// Notes that Kafka has learnt the password.
    pub(super) fn note_password(&mut self) {
        if let Self::Change(change) = self {
            change.password = None;
            if *change == Change::default() {
                *self = Self::Nothing;
            }
        }
    }
}

/// Whether a user gets, or has, what its spec says.
#[must_use]
pub(super) fn gives(step: Option<&Step>) -> bool {
    matches!(step, Some(Step::Nothing | Step::Change(_)))
}
