//! Credential lookup.

use super::{BearerToken, InvalidToken, ScramUsers, Secret};

/// A listener's credential store.
pub trait Users: ScramUsers {
    /// Returns a user's PLAIN password.
    fn password(&self, user: &str) -> Option<&Secret>;

    /// Validates an OAUTHBEARER token.
    ///
    /// # Errors
    ///
    /// See [`InvalidToken`].
    fn token(&self, token: &str) -> Result<BearerToken, InvalidToken>;
}
