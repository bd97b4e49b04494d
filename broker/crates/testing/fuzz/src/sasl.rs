//! SASL client messages and JAAS login modules.

use std::num::NonZeroU32;
use std::sync::{Arc, LazyLock};

use barnabas_security::Principal;
use barnabas_security::sasl::{
    Authenticator, BearerToken, DelegationToken, HandshakeOutcome, InvalidToken, LoginModule,
    Mechanism, SaslCredentials, SaslOutcome, ScramCredential, ScramMechanism, ScramUsers, Secret,
    Users,
};
use barnabas_wire::Source;

use crate::files::{push, split};
use crate::memory::proportional;

const USER: &str = "alice";
const PASSWORD: &str = "pencil";
/// Fixed nonces make the exchange deterministic.
const CLIENT_NONCE: &str = "client";
const SERVER_NONCE: &str = "server";
const ITERATIONS: NonZeroU32 = NonZeroU32::new(4096).unwrap();
/// Maximum number of client messages in an exchange.
const MESSAGES_MAX: usize = 3;

static LISTENER: LazyLock<Listener> = LazyLock::new(Listener::new);

/// Runs the server side. The input is a mechanism index followed by client messages (see
/// [`crate::files`]).
pub fn run(data: &[u8]) {
    let Some((mechanism, data)) = data.split_first() else { return };
    let mechanism = Mechanism::ALL[usize::from(*mechanism) % Mechanism::ALL.len()];
    let listener = &*LISTENER;
    let mut connection = Authenticator::new(Arc::clone(&listener.enabled));
    assert_eq!(connection.handshake(mechanism.name()), Ok(HandshakeOutcome::Accepted));
    for (_, message) in split(data, 1) {
        if let Ok(text) = std::str::from_utf8(&message) {
            let _ = proportional(message.len() * 64, || LoginModule::parse(text));
        }
        let response =
            proportional(message.len(), || connection.token(0, &message, SERVER_NONCE, listener));
        match response {
            Ok(SaslOutcome::Continue(_)) => assert_eq!(connection.principal(), None),
            Ok(SaslOutcome::Accepted { .. }) => {
                let known = listener.messages(mechanism);
                assert!(has_proved(mechanism, &message, &known), "authenticated without a proof");
                assert_eq!(connection.principal().map(Principal::name), Some(USER));
            }
            Ok(SaslOutcome::Denied(error)) => {
                assert!(connection.has_failed());
                assert_eq!(connection.principal(), None);
                assert!(!error.to_string().contains(PASSWORD), "{error}");
            }
            Err(_) => return,
        }
    }
}

/// Generates the client messages of a successful exchange.
pub fn seed(source: &mut Source) -> Vec<u8> {
    let mechanism = source.below(Mechanism::ALL.len() as u64) as usize;
    let mut data = vec![mechanism as u8];
    for message in LISTENER.messages(Mechanism::ALL[mechanism]) {
        push(&mut data, 0, &message);
    }
    data
}

/// Whether the final message proves knowledge of the password.
fn has_proved(mechanism: Mechanism, message: &[u8], known: &[Vec<u8>]) -> bool {
    match mechanism {
        // The message may include an authorization id or extensions.
        Mechanism::Plain => message.ends_with(&known[0]),
        Mechanism::OauthBearer => {
            message.windows(PASSWORD.len()).any(|part| part == PASSWORD.as_bytes())
        }
        Mechanism::Scram(_) => known.last().is_some_and(|last| last == message),
    }
}

/// A listener with one user.
struct Listener {
    enabled: Arc<[(Mechanism, Option<i64>)]>,
    password: Secret,
    credentials: [ScramCredential; 2],
    /// Client messages of a successful exchange, by mechanism.
    messages: Vec<(Mechanism, Vec<Vec<u8>>)>,
}

impl Listener {
    fn new() -> Self {
        let credential = |mechanism| ScramCredential::new(mechanism, PASSWORD, b"salt", ITERATIONS);
        let mut listener = Self {
            enabled: Arc::new(Mechanism::ALL.map(|mechanism| (mechanism, None))),
            password: Secret::new(PASSWORD),
            credentials: ScramMechanism::ALL.map(credential),
            messages: Vec::new(),
        };
        let exchange = |mechanism| (mechanism, listener.exchange(mechanism));
        listener.messages = Mechanism::ALL.into_iter().map(exchange).collect();
        listener
    }

    fn messages(&self, mechanism: Mechanism) -> Vec<Vec<u8>> {
        let found = self.messages.iter().find(|(known, _)| *known == mechanism);
        found.map_or_default(|(_, messages)| messages.clone())
    }

    /// Authenticates the user and returns the client messages.
    fn exchange(&self, mechanism: Mechanism) -> Vec<Vec<u8>> {
        let login =
            SaslCredentials { mechanism, user: USER.to_owned(), password: self.password.clone() };
        let (mut message, mut proof) = login.begin(CLIENT_NONCE.to_owned());
        let mut connection = Authenticator::new(Arc::clone(&self.enabled));
        assert_eq!(connection.handshake(mechanism.name()), Ok(HandshakeOutcome::Accepted));
        let mut sent = Vec::new();
        while sent.len() < MESSAGES_MAX {
            let response = connection.token(0, &message, SERVER_NONCE, self);
            sent.push(message);
            let Ok(SaslOutcome::Continue(response)) = response else { break };
            let Ok(Some(next)) = proof.next(&response) else { break };
            message = next;
        }
        assert!(connection.principal().is_some(), "{mechanism} rejected valid credentials");
        sent
    }
}

impl Users for Listener {
    fn password(&self, user: &str) -> Option<&Secret> {
        (user == USER).then_some(&self.password)
    }

    /// The password is the token, too.
    fn token(&self, token: &str) -> Result<BearerToken, InvalidToken> {
        let is_known = self.password.is(token);
        let known = BearerToken { user: USER.to_owned(), groups: Vec::new(), lifetime_ms: 1000 };
        is_known.then_some(known).ok_or(InvalidToken::Malformed)
    }
}

impl ScramUsers for Listener {
    fn credential(&self, mechanism: ScramMechanism, user: &str) -> Option<ScramCredential> {
        let at = ScramMechanism::ALL.iter().position(|known| *known == mechanism)?;
        (user == USER).then(|| self.credentials[at].clone())
    }

    fn delegation_token(&self, _: ScramMechanism, _: &str) -> Option<DelegationToken> {
        None
    }

    fn seed(&self) -> &[u8] {
        b"seed"
    }
}
