//! What a listener needs from its broker.

use std::fmt::{Debug, Display};
use std::time::Duration;

use barnabas_net::ConnectionContext;
use barnabas_security::Principal;
use barnabas_security::sasl::{InvalidToken, Mechanism, ScramCredential, ScramMechanism, Secret};
use hyper::{Method, StatusCode};

/// The current users of the Kafka listener whose security an HTTP listener shares.
pub trait UserStore: Debug + Send + Sync {
    /// The enabled SASL mechanisms, or `None` if such a connection does not use SASL.
    fn mechanisms(&self, is_encrypted: bool) -> Option<&[Mechanism]>;

    /// A user's PLAIN password.
    fn password(&self, user: &str) -> Option<&Secret>;

    /// A user's SCRAM credential.
    fn credential(&self, mechanism: ScramMechanism, user: &str) -> Option<ScramCredential>;

    /// Validates a bearer token and returns its principal, with the groups.
    ///
    /// # Errors
    ///
    /// See [`InvalidToken`].
    fn token_user(&self, token: &str) -> Result<Principal, InvalidToken>;

    /// Checks the user of a token that [`Self::token_user`] does not see, such as an ID token.
    ///
    /// # Errors
    ///
    /// [`InvalidToken::SharedName`].
    fn check_token_user(&self, user: &str) -> Result<(), InvalidToken>;

    /// `connection.failed.authentication.delay.ms`.
    fn failure_delay(&self) -> Duration;
}

/// Receives a listener's events for the audit log and metrics.
pub trait ListenerEvents: Debug + Send + Sync {
    /// A connection failed its TLS handshake or exceeded the connection limit.
    fn connection_rejected(&self, connection: &ConnectionContext, reason: &dyn Display);

    /// A request had invalid credentials.
    fn authentication_failed(&self, connection: &ConnectionContext, reason: &dyn Display);

    /// A response is ready.
    fn request_completed(&self, method: &Method, status: StatusCode, time: Duration);
}
