//! SCRAM at a node that connects to another one (`ScramSaslClient`).

use std::num::NonZeroU32;

use thiserror::Error;

use super::message::{Attributes, Malformed, decode, encode, escape, text};
use super::{ITERATIONS_MAX, ITERATIONS_MIN, ScramMechanism};
use crate::sasl::Secret;
use crate::sasl::secret::are_equal;

/// Without channel binding, and with no identity but the user's own.
const HEADER: &str = "n,,";

/// An answer that a broker which knows the password does not give.
#[derive(Clone, Copy, Debug, Error, PartialEq, Eq)]
pub(in crate::sasl) enum ClientError {
    /// It is no message of SCRAM, or answers somebody else.
    #[error("the answer is no message of SCRAM")]
    Malformed,
    /// So few steps that the password could be guessed from the proof, or so many that they take
    /// too long.
    #[error("{0} iterations are asked for, instead of {ITERATIONS_MIN} to {ITERATIONS_MAX}")]
    Iterations(u32),
    /// It does not know the credential.
    #[error("the peer does not know the password")]
    Signature,
}

impl From<Malformed> for ClientError {
    fn from(_: Malformed) -> Self {
        Self::Malformed
    }
}

/// The first message.
pub(in crate::sasl) struct ClientFirst {
    mechanism: ScramMechanism,
    nonce: String,
    bare: String,
}

/// What the broker has to answer in the end.
pub(in crate::sasl) struct Expected {
    signature: Vec<u8>,
}

impl ClientFirst {
    pub(in crate::sasl) fn new(mechanism: ScramMechanism, user: &str, nonce: String) -> Self {
        let bare = format!("n={},r={nonce}", escape(user));
        Self { mechanism, nonce, bare }
    }

    /// Announces that user and password are the ID and HMAC of a delegation token (KIP-48).
    pub(in crate::sasl) fn with_token_extension(mut self) -> Self {
        self.bare.push_str(",tokenauth=true");
        self
    }

    pub(in crate::sasl) fn message(&self) -> Vec<u8> {
        format!("{HEADER}{}", self.bare).into_bytes()
    }

    /// Proves that this side knows the password.
    pub(in crate::sasl) fn prove(
        self,
        answer: &[u8],
        password: &Secret,
    ) -> Result<(Vec<u8>, Expected), ClientError> {
        let answer = text(answer)?;
        let mut attributes = Attributes::new(answer);
        attributes.take_if_present('m')?;
        let nonce = attributes.take('r')?;
        let salt = decode(attributes.take('s')?)?;
        let iterations: u32 = attributes.take('i')?.parse().map_err(|_| ClientError::Malformed)?;
        if !nonce.starts_with(&self.nonce) || nonce.len() == self.nonce.len() {
            return Err(ClientError::Malformed);
        }
        let steps = NonZeroU32::new(iterations)
            .filter(|_| (ITERATIONS_MIN..=ITERATIONS_MAX).contains(&iterations))
            .ok_or(ClientError::Iterations(iterations))?;
        let mechanism = self.mechanism;
        let salted = mechanism.salted_password(password.reveal(), &salt, steps);
        let client_key = mechanism.client_key(&salted);
        let unproven = format!("c={},r={nonce}", encode(HEADER.as_bytes()));
        let said = format!("{},{answer},{unproven}", self.bare);
        let signature = mechanism.hmac(&mechanism.hash(&client_key), said.as_bytes());
        let proof: Vec<u8> = client_key.iter().zip(&signature).map(|(a, b)| a ^ b).collect();
        let signature = mechanism.hmac(&mechanism.server_key(&salted), said.as_bytes());
        Ok((format!("{unproven},p={}", encode(&proof)).into_bytes(), Expected { signature }))
    }
}

impl Expected {
    /// Checks that the broker knows the credential.
    pub(in crate::sasl) fn check(&self, answer: &[u8]) -> Result<(), ClientError> {
        let signature = decode(Attributes::new(text(answer)?).take('v')?)?;
        if are_equal(&signature, &self.signature) { Ok(()) } else { Err(ClientError::Signature) }
    }
}
