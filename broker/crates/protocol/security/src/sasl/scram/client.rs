//! SCRAM client (`ScramSaslClient`).

use std::num::NonZeroU32;

use thiserror::Error;

use super::message::{Attributes, Malformed, decode, encode, escape, text};
use super::{ITERATIONS_MAX, ITERATIONS_MIN, ScramMechanism};
use crate::sasl::Secret;
use crate::sasl::secret::constant_time_eq;

/// GS2 header: no channel binding and no authorization id.
const HEADER: &str = "n,,";

/// An invalid server message.
#[derive(Clone, Copy, Debug, Error, PartialEq, Eq)]
pub(in crate::sasl) enum ClientError {
    /// The message is malformed or has the wrong nonce.
    #[error("malformed SCRAM server message")]
    Malformed,
    /// The iteration count is too low to protect the password, or too expensive.
    #[error("the server requested {0} iterations; expected {ITERATIONS_MIN} to {ITERATIONS_MAX}")]
    Iterations(u32),
    /// The server signature does not match the credential.
    #[error("invalid SCRAM server signature")]
    Signature,
}

impl From<Malformed> for ClientError {
    fn from(_: Malformed) -> Self {
        Self::Malformed
    }
}

/// The client-first message.
pub(in crate::sasl) struct ClientFirst {
    mechanism: ScramMechanism,
    nonce: String,
    bare: String,
}

/// The signature expected in the server-final message.
pub(in crate::sasl) struct ExpectedSignature {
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

    /// Builds the client-final message with the proof.
    pub(in crate::sasl) fn prove(
        self,
        response: &[u8],
        password: &Secret,
    ) -> Result<(Vec<u8>, ExpectedSignature), ClientError> {
        let response = text(response)?;
        let mut attributes = Attributes::new(response);
        attributes.take_if_present('m')?;
        let nonce = attributes.take('r')?;
        let salt = decode(attributes.take('s')?)?;
        let iterations: u32 = attributes.take('i')?.parse().map_err(|_| ClientError::Malformed)?;
        if !nonce.starts_with(&self.nonce) || nonce.len() == self.nonce.len() {
            return Err(ClientError::Malformed);
        }
        let rounds = NonZeroU32::new(iterations)
            .filter(|_| (ITERATIONS_MIN..=ITERATIONS_MAX).contains(&iterations))
            .ok_or(ClientError::Iterations(iterations))?;
        let mechanism = self.mechanism;
        let salted = mechanism.salted_password(password.reveal(), &salt, rounds);
        let client_key = mechanism.client_key(&salted);
        let without_proof = format!("c={},r={nonce}", encode(HEADER.as_bytes()));
        let auth_message = format!("{},{response},{without_proof}", self.bare);
        let signature = mechanism.hmac(&mechanism.hash(&client_key), auth_message.as_bytes());
        let proof: Vec<u8> = client_key.iter().zip(&signature).map(|(a, b)| a ^ b).collect();
        let signature = mechanism.hmac(&mechanism.server_key(&salted), auth_message.as_bytes());
        Ok((
            format!("{without_proof},p={}", encode(&proof)).into_bytes(),
            ExpectedSignature { signature },
        ))
    }
}

impl ExpectedSignature {
    /// Verifies the server signature.
    pub(in crate::sasl) fn check(&self, response: &[u8]) -> Result<(), ClientError> {
        let signature = decode(Attributes::new(text(response)?).take('v')?)?;
        if constant_time_eq(&signature, &self.signature) {
            Ok(())
        } else {
            Err(ClientError::Signature)
        }
    }
}
