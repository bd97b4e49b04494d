//! How a node authenticates to another one (`SaslClientAuthenticator`).

use thiserror::Error;

use super::scram::{ClientError, ClientFirst, Expected};
use super::{Mechanism, Secret, bearer, plain};

/// A name and a password, and how the password is proved. A token stands for both.
#[derive(Clone, Debug)]
pub struct Login {
    /// The SASL mechanism that the node logs in with.
    pub mechanism: Mechanism,
    /// The user name to log in as; OAUTHBEARER does not send it.
    pub user: String,
    /// The password of the user; with OAUTHBEARER, the token.
    pub password: Secret,
}

/// Why a node does not go on with a peer that takes its messages.
#[derive(Clone, Copy, Debug, Error, PartialEq, Eq)]
#[error(transparent)]
pub struct LoginError(#[from] ClientError);

/// A login on its way.
pub struct Proof {
    password: Secret,
    next: Next,
}

enum Next {
    /// The peer says no more than that it accepts.
    Nothing,
    /// The peer says nothing if it accepts.
    Silence,
    Prove(ClientFirst),
    Check(Expected),
}

impl Login {
    /// The first message. `nonce` is a random text that was not used before.
    #[must_use]
    pub fn begin(&self, nonce: String) -> (Vec<u8>, Proof) {
        let (message, next) = match self.mechanism {
            Mechanism::Plain => (plain::message(&self.user, &self.password), Next::Nothing),
            Mechanism::OauthBearer => (bearer::message(&self.password), Next::Silence),
            Mechanism::Scram(mechanism) => {
                let first = ClientFirst::new(mechanism, &self.user, nonce);
                (first.message(), Next::Prove(first))
            }
        };
        (message, Proof { password: self.password.clone(), next })
    }

    /// Like [`Login::begin`], for the ID and HMAC of a delegation token. Only SCRAM supports them.
    #[must_use]
    pub fn begin_with_delegation_token(&self, nonce: String) -> (Vec<u8>, Proof) {
        let Mechanism::Scram(mechanism) = self.mechanism else { return self.begin(nonce) };
        let first = ClientFirst::new(mechanism, &self.user, nonce).with_token_extension();
        (first.message(), Proof { password: self.password.clone(), next: Next::Prove(first) })
    }
}

impl Proof {
    /// Takes the peer's answer to the last message. Returns the next message; none when the login
    /// is complete.
    ///
    /// # Errors
    /// [`LoginError`]: it is not the peer that it should be.
    pub fn next(&mut self, answer: &[u8]) -> Result<Option<Vec<u8>>, LoginError> {
        match std::mem::replace(&mut self.next, Next::Nothing) {
            Next::Nothing => Ok(None),
            Next::Silence => Ok(bearer::after(answer)),
            Next::Prove(first) => {
                let (message, expected) = first.prove(answer, &self.password)?;
                self.next = Next::Check(expected);
                Ok(Some(message))
            }
            Next::Check(expected) => Ok(expected.check(answer).map(|()| None)?),
        }
    }
}
