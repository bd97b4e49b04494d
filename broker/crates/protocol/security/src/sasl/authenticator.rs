//! What a connection may do before it is somebody, and when it has to prove that again (KIP-43,
//! KIP-152, KIP-368; `SaslServerAuthenticator`).

use std::sync::Arc;

use thiserror::Error;

use super::scram::{FirstError, ServerFirst};
use super::{BearerToken, Denied, Mechanism, ScramMechanism, Users, bearer, plain};
use crate::Principal;

/// Shortest time between the beginnings of two re-authentications, ms.
const REAUTHENTICATION_MIN_MS: i64 = 1000;

/// A connection of a listener with SASL.
pub struct Authenticator {
    /// The mechanisms that are enabled, each with the longest life of its sessions, ms.
    enabled: Arc<[(Mechanism, Option<i64>)]>,
    state: SaslState,
    /// Who the connection belongs to.
    session: Option<Session>,
    /// When the last re-authentication began, ms.
    began_ms: Option<i64>,
}

enum SaslState {
    /// Nothing was said that matters.
    Start,
    /// A handshake chose the mechanism.
    Tokens(Exchange),
    Complete,
    /// The connection is about to end.
    Failed,
}

enum Exchange {
    Plain,
    Scram(ScramMechanism),
    /// With the time at which the client's delegation token expires, if it has one.
    ScramProof(ScramMechanism, Box<ServerFirst>, Option<i64>),
    Bearer,
    /// Whatever comes next, the client is not let in.
    Refused(Denied),
}

/// A client that has proved who it is.
struct Proved {
    mechanism: Mechanism,
    user: String,
    /// The last message to it.
    message: Vec<u8>,
    /// How long the proof is good for, ms; none for ever.
    life_ms: Option<i64>,
    /// Whether it was a delegation token.
    is_by_token: bool,
}

#[derive(Clone, Debug)]
struct Session {
    mechanism: Mechanism,
    principal: Principal,
    ends_ms: Option<i64>,
}

/// A request that must not come now: the connection ends without an answer.
#[derive(Clone, Copy, Debug, Error, PartialEq, Eq)]
#[error("not expected before authentication, or without SASL")]
pub struct Unexpected;

/// The answer to a handshake.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Handshake {
    /// The mechanism is enabled.
    Accepted,
    /// It is not: the connection ends with the answer.
    Unsupported,
}

/// The answer to a message of the mechanism.
#[derive(Debug)]
pub enum Verdict {
    /// More has to come.
    Continue(Vec<u8>),
    /// The client is who it says.
    Accepted {
        /// The last message.
        message: Vec<u8>,
        /// For how long it is believed, ms; 0 is without limit.
        lifetime_ms: i64,
    },
    /// It is not: the connection ends with the answer.
    Denied(Denied),
}

/// What a handshake means on a connection that belongs to somebody.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reauthentication {
    /// It begins.
    Begun,
    /// Sessions do not end, or the last one began a moment ago: it is refused.
    Refused,
}

impl Authenticator {
    /// A new connection.
    #[must_use]
    pub fn new(enabled: Arc<[(Mechanism, Option<i64>)]>) -> Self {
        Self { enabled, state: SaslState::Start, session: None, began_ms: None }
    }

    /// Who the connection acts for; none while that has to be proved.
    #[must_use]
    pub fn principal(&self) -> Option<&Principal> {
        let is_complete = matches!(self.state, SaslState::Complete);
        self.session.as_ref().filter(|_| is_complete).map(|session| &session.principal)
    }

    /// Whether the client has to authenticate again before it may ask for anything else.
    #[must_use]
    pub fn has_ended(&self, now_ms: i64) -> bool {
        let ends_ms = self.session.as_ref().and_then(|session| session.ends_ms);
        ends_ms.is_some_and(|ends_ms| now_ms > ends_ms)
    }

    /// Whether the authentication failed, so that nothing is read any more.
    #[must_use]
    pub fn has_failed(&self) -> bool {
        matches!(self.state, SaslState::Failed)
    }

    /// Whether messages of the mechanism are expected.
    #[must_use]
    pub fn expects_token(&self) -> bool {
        matches!(self.state, SaslState::Tokens(_))
    }

    /// The client asks for versions. As often as it likes, unlike in Apache Kafka: that is how
    /// controllers, which are nobody to a broker, see that it lives.
    ///
    /// # Errors
    /// [`Unexpected`]: it began to say who it is.
    pub fn may_ask_versions(&self) -> Result<(), Unexpected> {
        if matches!(self.state, SaslState::Start) { Ok(()) } else { Err(Unexpected) }
    }

    /// A handshake on a connection that belongs to somebody.
    pub fn reauthenticate(&mut self, now_ms: i64) -> Reauthentication {
        let ends = self.session.as_ref().is_some_and(|session| session.ends_ms.is_some());
        let is_soon = self.began_ms.is_some_and(|ms| now_ms - ms < REAUTHENTICATION_MIN_MS);
        if !ends || is_soon {
            return Reauthentication::Refused;
        }
        self.began_ms = Some(now_ms);
        self.state = SaslState::Start;
        Reauthentication::Begun
    }

    /// Another request comes where a message of the mechanism has to: the authentication fails.
    pub fn break_off(&mut self) {
        self.state = SaslState::Failed;
    }

    /// The client chooses a mechanism.
    ///
    /// # Errors
    /// [`Unexpected`]: it did already.
    pub fn handshake(&mut self, mechanism: &str) -> Result<Handshake, Unexpected> {
        if !matches!(self.state, SaslState::Start) {
            return Err(Unexpected);
        }
        let mut enabled = self.enabled.iter().map(|(enabled, _)| *enabled);
        let Some(chosen) = enabled.find(|enabled| enabled.name() == mechanism) else {
            self.state = SaslState::Failed;
            return Ok(Handshake::Unsupported);
        };
        let before = self.session.as_ref().map_or(chosen, |session| session.mechanism);
        self.state = SaslState::Tokens(match chosen {
            _ if before != chosen => Exchange::Refused(Denied::OtherMechanism {
                before: before.name(),
                now: chosen.name(),
            }),
            Mechanism::Plain => Exchange::Plain,
            Mechanism::Scram(mechanism) => Exchange::Scram(mechanism),
            Mechanism::OauthBearer => Exchange::Bearer,
        });
        Ok(Handshake::Accepted)
    }

    /// Takes a message of the mechanism. `nonce` is a random text that was not used before.
    ///
    /// # Errors
    /// [`Unexpected`]: there was no handshake.
    pub fn token(
        &mut self,
        now_ms: i64,
        token: &[u8],
        nonce: &str,
        users: &dyn Users,
    ) -> Result<Verdict, Unexpected> {
        if !self.expects_token() {
            return Err(Unexpected);
        }
        // Whatever goes wrong ends the connection.
        let SaslState::Tokens(exchange) = std::mem::replace(&mut self.state, SaslState::Failed)
        else {
            return Err(Unexpected);
        };
        let again = self.session.is_some();
        let denied =
            |mechanism: ScramMechanism| Denied::Credentials { mechanism: mechanism.name(), again };
        let accepted = match exchange {
            Exchange::Refused(error) => Err(error),
            Exchange::Plain => plain::authenticate(token, users)
                .map(|user| Proved::new(Mechanism::Plain, user, String::new())),
            Exchange::Bearer => match bearer::authenticate(token, again, users) {
                Ok(BearerToken { user, life_ms }) => {
                    let proved = Proved::new(Mechanism::OauthBearer, user, String::new());
                    Ok(Proved { life_ms: Some(life_ms), ..proved })
                }
                Err(error @ Denied::Token(_)) => {
                    // The client has to answer before the connection ends.
                    let answer = error.answer().into_bytes();
                    self.state = SaslState::Tokens(Exchange::Refused(error));
                    return Ok(Verdict::Continue(answer));
                }
                Err(error) => Err(error),
            },
            Exchange::Scram(mechanism) => match ServerFirst::new(mechanism, token, nonce, users) {
                Ok(first) => {
                    let message = first.message.clone().into_bytes();
                    let ends_ms = first.token_life_ms.map(|life_ms| now_ms.saturating_add(life_ms));
                    let exchange = Exchange::ScramProof(mechanism, Box::new(first), ends_ms);
                    self.state = SaslState::Tokens(exchange);
                    return Ok(Verdict::Continue(message));
                }
                Err(FirstError::OtherIdentity) => Err(Denied::OtherIdentity),
                Err(FirstError::Malformed) => Err(denied(mechanism)),
            },
            Exchange::ScramProof(mechanism, first, ends_ms) => match first.finish(token) {
                // A token may expire while the client makes its proof.
                Ok(_) if ends_ms.is_some_and(|ends_ms| ends_ms <= now_ms) => Err(denied(mechanism)),
                Ok((user, message)) => Ok(Proved {
                    life_ms: ends_ms.map(|ends_ms| ends_ms - now_ms),
                    is_by_token: ends_ms.is_some(),
                    ..Proved::new(Mechanism::Scram(mechanism), user, message)
                }),
                Err(_) => Err(denied(mechanism)),
            },
        };
        Ok(match accepted.and_then(|proved| self.begin(now_ms, proved)) {
            Ok((lifetime_ms, message)) => Verdict::Accepted { message, lifetime_ms },
            Err(error) => Verdict::Denied(error),
        })
    }

    /// Begins a session; returns its life, and the last message to the client.
    fn begin(&mut self, now_ms: i64, proved: Proved) -> Result<(i64, Vec<u8>), Denied> {
        let Proved { mechanism, user, message, life_ms, is_by_token } = proved;
        let before = self.session.as_ref().map(|session| session.principal.name());
        if let Some(before) = before.filter(|before| *before != user) {
            return Err(Denied::OtherPrincipal { before: before.to_owned(), now: user });
        }
        let enabled = self.enabled.iter().find(|(enabled, _)| *enabled == mechanism);
        let longest_ms = enabled.and_then(|(_, life_ms)| *life_ms);
        let life_ms = life_ms.into_iter().chain(longest_ms).min();
        let ends_ms = life_ms.map(|life_ms| now_ms.saturating_add(life_ms));
        let principal = match is_by_token {
            true => Principal::by_token(&user),
            false => Principal::user(&user),
        };
        self.session = Some(Session { mechanism, principal, ends_ms });
        self.state = SaslState::Complete;
        Ok((life_ms.unwrap_or(0), message))
    }
}

impl Proved {
    fn new(mechanism: Mechanism, user: String, message: String) -> Self {
        let message = message.into_bytes();
        Self { mechanism, user, message, life_ms: None, is_by_token: false }
    }
}

impl std::fmt::Debug for Authenticator {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Authenticator").field("session", &self.session).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::super::scram::tests::{Known, TOKEN_ID, TOKEN_LIFE_MS, TokenLogin, delegation_key};
    use super::super::{Login, Secret};
    use super::*;

    const SHA_256: Mechanism = Mechanism::Scram(ScramMechanism::Sha256);

    fn connection(life_ms: Option<i64>) -> Authenticator {
        let enabled = Mechanism::ALL.map(|mechanism| (mechanism, life_ms));
        Authenticator::new(Arc::from(enabled))
    }

    /// Plays a client; returns the last answer.
    fn log_in(it: &mut Authenticator, now_ms: i64, mechanism: Mechanism, user: &str) -> Verdict {
        let password = Secret::new(format!("pencil of {user}"));
        let login = Login { mechanism, user: user.to_owned(), password };
        assert_eq!(it.handshake(mechanism.name()), Ok(Handshake::Accepted));
        let (mut message, mut proof) = login.begin("client".to_owned());
        let users = Known::new("alice", "pencil of alice").and("bob", "pencil of bob");
        loop {
            let verdict = it.token(now_ms, &message, "server", &users).unwrap();
            let Verdict::Continue(answer) = &verdict else { return verdict };
            message = proof.next(answer).unwrap().expect("a proof");
        }
    }

    fn life(verdict: &Verdict) -> i64 {
        let Verdict::Accepted { lifetime_ms, .. } = verdict else { panic!("{verdict:?}") };
        *lifetime_ms
    }

    #[test]
    fn versions_then_a_handshake_then_the_proof_and_nothing_else() {
        let mut it = connection(None);
        let users = Known::new("alice", "pencil");
        assert_eq!(it.may_ask_versions(), Ok(()));
        assert!(it.token(0, b"\0alice\0pencil", "", &users).is_err());
        assert_eq!(it.principal(), None);
        assert_eq!(life(&log_in(&mut it, 0, Mechanism::Plain, "alice")), 0);
        assert_eq!(it.principal().map(Principal::name), Some("alice"));
        assert_eq!(it.may_ask_versions(), Err(Unexpected));
        assert_eq!(it.handshake("PLAIN"), Err(Unexpected));
        assert!(it.token(0, b"\0alice\0pencil", "", &users).is_err());
        assert_eq!(it.reauthenticate(5000), Reauthentication::Refused);
        assert!(!it.has_ended(i64::MAX));
    }

    #[test]
    fn a_failure_is_the_end() {
        let mut it = connection(None);
        assert_eq!(it.handshake("GSSAPI"), Ok(Handshake::Unsupported));
        assert!(it.has_failed());
        assert_eq!(it.handshake("PLAIN"), Err(Unexpected));
        for mechanism in Mechanism::ALL {
            let mut it = connection(None);
            let verdict = log_in(&mut it, 0, mechanism, "mallory");
            let Verdict::Denied(error) = verdict else { panic!("{verdict:?}") };
            assert!(!error.to_string().contains("mallory"), "{error}");
            assert!(it.has_failed());
            assert_eq!(it.principal(), None);
        }
    }

    #[test]
    fn a_session_ends_and_goes_on_for_the_same_user_by_the_same_mechanism() {
        let mut it = connection(Some(10_000));
        assert_eq!(life(&log_in(&mut it, 0, SHA_256, "alice")), 10_000);
        assert!(!it.has_ended(10_000));
        assert!(it.has_ended(10_001));
        assert_eq!(it.reauthenticate(9000), Reauthentication::Begun);
        assert_eq!(it.principal(), None);
        assert_eq!(life(&log_in(&mut it, 9000, SHA_256, "alice")), 10_000);
        assert!(!it.has_ended(19_000));
        assert_eq!(it.reauthenticate(9999), Reauthentication::Refused);
        assert_eq!(it.reauthenticate(10_000), Reauthentication::Begun);
        let verdict = log_in(&mut it, 10_000, SHA_256, "bob");
        assert!(matches!(verdict, Verdict::Denied(Denied::OtherPrincipal { .. })), "{verdict:?}");

        let mut it = connection(Some(10_000));
        log_in(&mut it, 0, SHA_256, "alice");
        it.reauthenticate(5000);
        let verdict = log_in(&mut it, 5000, Mechanism::Plain, "alice");
        assert!(matches!(verdict, Verdict::Denied(Denied::OtherMechanism { .. })), "{verdict:?}");
    }

    #[test]
    fn a_session_of_a_token_ends_with_the_token() {
        let mut it = connection(None);
        let verdict = log_in(&mut it, 0, Mechanism::OauthBearer, "alice");
        assert_eq!(life(&verdict), TOKEN_LIFE_MS);
        assert!(it.has_ended(TOKEN_LIFE_MS + 1));
        let mut it = connection(Some(10_000));
        assert_eq!(life(&log_in(&mut it, 0, Mechanism::OauthBearer, "alice")), 10_000);
    }

    #[test]
    fn a_delegation_token_expires_however_long_its_proof_takes() {
        let hmac = delegation_key().hmac(TOKEN_ID);
        let client = TokenLogin::new(ScramMechanism::Sha256, "tokenauth=true", &hmac);
        let users = Known::new("alice", "pencil");
        let log_in = |proved_ms: i64| {
            let mut it = connection(None);
            it.handshake(SHA_256.name()).unwrap();
            let first = it.token(0, &client.message(), "server", &users).unwrap();
            let Verdict::Continue(answer) = first else { panic!("{first:?}") };
            let verdict = it.token(proved_ms, &client.prove(&answer), "", &users).unwrap();
            (it, verdict)
        };
        let (it, verdict) = log_in(1000);
        assert_eq!(life(&verdict), TOKEN_LIFE_MS - 1000);
        assert!(!it.has_ended(TOKEN_LIFE_MS) && it.has_ended(TOKEN_LIFE_MS + 1));
        let principal = it.principal().expect("authenticated");
        assert_eq!((principal.name(), principal.is_by_token()), ("ann", true));
        let (it, verdict) = log_in(TOKEN_LIFE_MS);
        assert!(matches!(verdict, Verdict::Denied(_)), "{verdict:?}");
        assert_eq!(it.principal(), None);
    }
}
