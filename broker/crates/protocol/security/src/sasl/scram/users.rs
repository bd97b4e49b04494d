//! Where the credentials of SCRAM are.

use super::{DelegationToken, ScramCredential, ScramMechanism};

/// The users of SCRAM that a listener knows.
pub trait ScramUsers {
    /// The credential of a user.
    fn credential(&self, mechanism: ScramMechanism, user: &str) -> Option<ScramCredential>;

    /// The delegation token with this id, if there is one that is valid.
    fn delegation_token(&self, mechanism: ScramMechanism, id: &str) -> Option<DelegationToken>;

    /// Something that only this process knows and that stays the same as long as it runs: answers
    /// for users that there are not are made of it.
    fn seed(&self) -> &[u8];
}
