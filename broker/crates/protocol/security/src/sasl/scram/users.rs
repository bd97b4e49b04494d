//! SCRAM credential lookup.

use super::{DelegationToken, ScramCredential, ScramMechanism};

/// A listener's SCRAM credential store.
pub trait ScramUsers {
    /// The credential of a user.
    fn credential(&self, mechanism: ScramMechanism, user: &str) -> Option<ScramCredential>;

    /// The delegation token with this id, if there is one that is valid.
    fn delegation_token(&self, mechanism: ScramMechanism, id: &str) -> Option<DelegationToken>;

    /// Secret seed for the decoy credentials of unknown users. Constant for the process lifetime.
    fn seed(&self) -> &[u8];
}
