//! Basic (RFC 7617) and Bearer (RFC 6750) authentication, checked on every request.

use std::sync::Arc;
use std::time::Duration;

use barnabas_net::ConnectionContext;
use barnabas_runtime::cpu::CpuPool;
use barnabas_security::Principal;
use barnabas_security::sasl::{InvalidToken, Mechanism};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hyper::HeaderMap;
use hyper::header::{AUTHORIZATION, HeaderValue};

use crate::passwords::{PasswordVerifier, UserCredentials};
use crate::{ApiError, ListenerEvents, UserStore};

pub(crate) struct HttpAuthenticator {
    users: Arc<dyn UserStore>,
    events: Arc<dyn ListenerEvents>,
    pub(crate) passwords: PasswordVerifier,
}

#[derive(Debug, thiserror::Error)]
enum Failure {
    #[error("the Authorization header is malformed")]
    Malformed,
    #[error("the authentication scheme is not enabled on this listener")]
    Scheme,
    #[error("invalid username or password")]
    Password,
    #[error("the token is not accepted: {0}")]
    Token(#[from] InvalidToken),
    #[error("too many password checks are pending")]
    Overloaded,
}

/// Audits a failure when dropped, so that a client cannot hide a guess by disconnecting.
struct PendingCheck<'a> {
    events: &'a dyn ListenerEvents,
    connection: &'a ConnectionContext,
}

impl Drop for PendingCheck<'_> {
    fn drop(&mut self) {
        let reason = "the connection closed during the password check";
        self.events.authentication_failed(self.connection, &reason);
    }
}

impl HttpAuthenticator {
    pub(crate) fn new(
        users: Arc<dyn UserStore>,
        events: Arc<dyn ListenerEvents>,
        cpu: CpuPool,
    ) -> Self {
        Self { users, events, passwords: PasswordVerifier::new(cpu) }
    }

    /// Whether the connection has neither TLS nor SASL.
    pub(crate) fn is_open(&self, connection: &ConnectionContext) -> bool {
        !connection.is_encrypted && self.users.mechanisms(false).is_none()
    }

    /// As on a Kafka listener, the client certificate is the identity only without SASL.
    pub(crate) async fn authenticate(
        &self,
        connection: &ConnectionContext,
        headers: &HeaderMap,
    ) -> Result<Principal, ApiError> {
        let Some(mechanisms) = self.users.mechanisms(connection.is_encrypted) else {
            return Ok(connection.principal.clone());
        };
        let Some(header) = headers.get(AUTHORIZATION) else {
            // Not a failure: many clients send credentials only after a challenge.
            let message = "Authentication required. Send the credentials of a Kafka user.";
            return Err(ApiError::new(40101, message));
        };
        match self.check(connection, mechanisms, header).await {
            Ok(principal) => Ok(principal),
            Err(failure) => Err(self.reject(connection, failure).await),
        }
    }

    pub(crate) fn accepts_passwords(&self, connection: &ConnectionContext) -> bool {
        has_passwords(self.mechanisms(connection))
    }

    /// Authenticates a password that was not sent in a header.
    pub(crate) async fn sign_in(
        &self,
        connection: &ConnectionContext,
        user: &str,
        password: &str,
    ) -> Result<Principal, ApiError> {
        match self.check_password(connection, user, password).await {
            Ok(principal) => Ok(principal),
            Err(failure) => Err(self.reject(connection, failure).await),
        }
    }

    pub(crate) fn credentials<'a>(
        &'a self,
        connection: &ConnectionContext,
        user: &'a str,
    ) -> UserCredentials<'a> {
        let mechanisms = self.mechanisms(connection);
        let plain = self.users.password(user).filter(|_| mechanisms.contains(&Mechanism::Plain));
        let credential = |mechanism: &Mechanism| match *mechanism {
            Mechanism::Scram(scram) => Some((scram, self.users.credential(scram, user))),
            _ => None,
        };
        UserCredentials { user, plain, scram: mechanisms.iter().filter_map(credential).collect() }
    }

    fn mechanisms(&self, connection: &ConnectionContext) -> &[Mechanism] {
        self.users.mechanisms(connection.is_encrypted).unwrap_or_default()
    }

    async fn reject(&self, connection: &ConnectionContext, failure: Failure) -> ApiError {
        self.events.authentication_failed(connection, &failure);
        tokio::time::sleep(self.users.failure_delay()).await;
        match failure {
            Failure::Overloaded => ApiError::unavailable(format!("Retry later: {failure}.")),
            Failure::Token(_) => ApiError::new(
                40101,
                "Authentication failed: invalid token. The broker's audit log has the reason.",
            ),
            _ => ApiError::new(40101, format!("Authentication failed: {failure}.")),
        }
    }

    /// The `WWW-Authenticate` values of a 401 response.
    pub(crate) fn challenges(&self, connection: &ConnectionContext) -> Vec<HeaderValue> {
        let mechanisms = self.mechanisms(connection);
        let basic = has_passwords(mechanisms).then_some(r#"Basic realm="kafka", charset="UTF-8""#);
        let bearer = has_tokens(mechanisms).then_some(r#"Bearer realm="kafka""#);
        basic.into_iter().chain(bearer).map(HeaderValue::from_static).collect()
    }

    async fn check(
        &self,
        connection: &ConnectionContext,
        mechanisms: &[Mechanism],
        header: &HeaderValue,
    ) -> Result<Principal, Failure> {
        let parts = header.to_str().ok().and_then(|text| text.split_once(' '));
        let (scheme, value) = parts.ok_or(Failure::Malformed)?;
        if scheme.eq_ignore_ascii_case("bearer") && has_tokens(mechanisms) {
            return Ok(self.users.token_user(value.trim())?);
        }
        if !(scheme.eq_ignore_ascii_case("basic") && has_passwords(mechanisms)) {
            return Err(Failure::Scheme);
        }
        let text = decode_basic(value.trim()).ok_or(Failure::Malformed)?;
        let (user, password) = text.split_once(':').ok_or(Failure::Malformed)?;
        self.check_password(connection, user, password).await
    }

    async fn check_password(
        &self,
        connection: &ConnectionContext,
        user: &str,
        password: &str,
    ) -> Result<Principal, Failure> {
        if user.is_empty() || password.is_empty() {
            return Err(Failure::Password);
        }
        let has_plain = self.mechanisms(connection).contains(&Mechanism::Plain);
        let delay = if has_plain { self.users.failure_delay() } else { Duration::ZERO };
        let lookup = || self.credentials(connection, user);
        let pending = PendingCheck { events: &*self.events, connection };
        let verified = self.passwords.verify(password, connection.peer.ip(), delay, lookup).await;
        std::mem::forget(pending);
        match verified {
            Ok(true) => Ok(Principal::user(user)),
            Ok(false) => Err(Failure::Password),
            Err(_) => Err(Failure::Overloaded),
        }
    }
}

fn has_passwords(mechanisms: &[Mechanism]) -> bool {
    mechanisms.iter().any(|mechanism| Mechanism::WITH_PASSWORD.contains(mechanism))
}

fn has_tokens(mechanisms: &[Mechanism]) -> bool {
    mechanisms.contains(&Mechanism::OauthBearer)
}

/// Falls back to ISO 8859-1, which Python's `requests` sends.
fn decode_basic(encoded: &str) -> Option<String> {
    let text = String::from_utf8(STANDARD.decode(encoded).ok()?);
    Some(text.unwrap_or_else(|error| error.into_bytes().into_iter().map(char::from).collect()))
}
