//! The result of planning a user.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_security::sasl::ScramMechanism;

use crate::kafka::{AclEntry, ConfigChange, QuotaChange};
use crate::reason::Reason;

/// The next action for a user.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum UserStep {
    /// The user matches its spec.
    Nothing,
    /// Update the user to match its spec.
    Change(UserChange),
    /// Wait for a transient state to clear.
    Wait {
        /// The condition reason.
        reason: Reason,
        /// The condition message.
        message: String,
    },
    /// The user is being removed and nothing is left to revoke.
    Release,
    /// Manual action is required.
    Stall {
        /// The condition reason.
        reason: Reason,
        /// The cause and the next step.
        message: String,
    },
}

/// The difference between a user's observed and desired state.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct UserChange {
    /// ACLs to create.
    pub create_acls: BTreeSet<AclEntry>,
    /// ACLs to delete.
    pub delete_acls: BTreeSet<AclEntry>,
    /// The mechanism for which its password has to be set in Kafka.
    pub password: Option<ScramMechanism>,
    /// Mechanisms whose credentials must be deleted.
    pub dropped: BTreeSet<ScramMechanism>,
    /// Quotas to set or remove.
    pub quotas: QuotaChange,
    /// Configs of its groups, by their ids.
    pub groups: BTreeMap<String, ConfigChange>,
}

/// The entries to set (`Some`) or remove (`None`) to turn `found` into `desired`.
#[must_use]
pub(super) fn difference<V: Clone + PartialEq>(
    desired: &BTreeMap<String, V>,
    found: &BTreeMap<String, V>,
) -> BTreeMap<String, Option<V>> {
    let set = desired.iter().filter(|(name, value)| found.get(*name) != Some(*value));
    let set = set.map(|(name, value)| (name.clone(), Some(value.clone())));
    let unnamed = found.keys().filter(|name| !desired.contains_key(*name));
    set.chain(unnamed.map(|name| (name.clone(), None))).collect()
}

impl UserStep {
    pub(super) fn stall(reason: Reason, message: impl Into<String>) -> Self {
        Self::Stall { reason, message: message.into() }
    }

    /// Records that the password was set in Kafka.
    pub(super) fn mark_password_set(&mut self) {
        if let Self::Change(change) = self {
            change.password = None;
            if *change == UserChange::default() {
                *self = Self::Nothing;
            }
        }
    }
}

/// Whether the user's spec is applied or about to be.
#[must_use]
pub(super) fn applies_spec(step: Option<&UserStep>) -> bool {
    matches!(step, Some(UserStep::Nothing | UserStep::Change(_)))
}
