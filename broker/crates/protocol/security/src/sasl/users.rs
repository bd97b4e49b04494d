//! Where the credentials of users are.

use super::{BearerToken, InvalidToken, ScramUsers, Secret};

/// The users that a listener knows.
pub trait Users: ScramUsers {
    /// The password of a user of PLAIN.
    fn password(&self, user: &str) -> Option<&Secret>;

    /// Who holds a token of OAUTHBEARER.
    ///
    /// # Errors
    /// [`InvalidToken`].
    fn token(&self, token: &str) -> Result<BearerToken, InvalidToken>;
}
