//! Client-side SASL (`SaslClientAuthenticator`).

use thiserror::Error;

use super::scram::{ClientError, ClientFirst, ExpectedSignature};
use super::{Mechanism, Secret, bearer, plain};

/// Client credentials and the SASL mechanism to use them with.
#[derive(Clone, Debug)]
pub struct SaslCredentials {
    /// The SASL mechanism.
    pub mechanism: Mechanism,
    /// The username. OAUTHBEARER does not send it.
    pub user: String,
    /// The password of the user; with OAUTHBEARER, the token.
    pub password: Secret,
}

/// The client rejected a server message.
#[derive(Clone, Copy, Debug, Error, PartialEq, Eq)]
#[error(transparent)]
pub struct LoginError(#[from] ClientError);

/// A client-side SASL exchange in progress.
pub struct ClientExchange {
    password: Secret,
    next: ExchangeState,
}

enum ExchangeState {
    /// No further server message needs processing.
    Done,
    /// OAUTHBEARER: an empty server message means success.
    BearerResult,
    ServerFirst(ClientFirst),
    ServerFinal(ExpectedSignature),
}

impl SaslCredentials {
    /// Returns the initial message. `nonce` must be a fresh random string.
    #[must_use]
    pub fn begin(&self, nonce: String) -> (Vec<u8>, ClientExchange) {
        let (message, next) = match self.mechanism {
            Mechanism::Plain => (plain::message(&self.user, &self.password), ExchangeState::Done),
            Mechanism::OauthBearer => {
                (bearer::message(&self.password), ExchangeState::BearerResult)
            }
            Mechanism::Scram(mechanism) => {
                let first = ClientFirst::new(mechanism, &self.user, nonce);
                (first.message(), ExchangeState::ServerFirst(first))
            }
        };
        (message, ClientExchange { password: self.password.clone(), next })
    }

    /// Like [`SaslCredentials::begin`], for the ID and HMAC of a delegation token. Only SCRAM
    /// supports them.
    #[must_use]
    pub fn begin_with_delegation_token(&self, nonce: String) -> (Vec<u8>, ClientExchange) {
        let Mechanism::Scram(mechanism) = self.mechanism else { return self.begin(nonce) };
        let first = ClientFirst::new(mechanism, &self.user, nonce).with_token_extension();
        (
            first.message(),
            ClientExchange {
                password: self.password.clone(),
                next: ExchangeState::ServerFirst(first),
            },
        )
    }
}

impl ClientExchange {
    /// Processes a server message. Returns the next client message, or `None` when authentication
    /// is complete.
    ///
    /// # Errors
    ///
    /// Fails if the message is invalid or the server cannot be verified.
    pub fn next(&mut self, response: &[u8]) -> Result<Option<Vec<u8>>, LoginError> {
        match std::mem::replace(&mut self.next, ExchangeState::Done) {
            ExchangeState::Done => Ok(None),
            ExchangeState::BearerResult => Ok(bearer::error_ack(response)),
            ExchangeState::ServerFirst(first) => {
                let (message, expected) = first.prove(response, &self.password)?;
                self.next = ExchangeState::ServerFinal(expected);
                Ok(Some(message))
            }
            ExchangeState::ServerFinal(expected) => Ok(expected.check(response).map(|()| None)?),
        }
    }
}
