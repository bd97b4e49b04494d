//! SCRAM server (`ScramSaslServer`).

use super::message::{Attributes, Malformed, decode, encode, is_nonce, split, text, unescape};
use super::{DelegationToken, ScramCredential, ScramMechanism, ScramUsers};
use crate::sasl::secret::constant_time_eq;

/// The server-first message and the state needed to verify the client's proof.
pub(in crate::sasl) struct ServerFirst {
    mechanism: ScramMechanism,
    user: String,
    /// Remaining lifetime of the delegation token, if one is used.
    pub(in crate::sasl) token_life_ms: Option<i64>,
    /// A decoy for an unknown user, so that rejection takes as long as for a known user.
    pub(super) credential: ScramCredential,
    /// GS2 header, which `c=` must repeat.
    header: String,
    /// Server nonce.
    nonce: String,
    /// Prefix of `AuthMessage`: the bare client-first message and the server-first message.
    pub(super) auth_message: String,
    pub(in crate::sasl) message: String,
}

/// Reason for rejecting a client-first message, independent of whether the user exists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::sasl) enum ClientFirstError {
    Malformed,
    /// The authorization id differs from the username.
    OtherIdentity,
}

impl From<Malformed> for ClientFirstError {
    fn from(_: Malformed) -> Self {
        Self::Malformed
    }
}

impl ServerFirst {
    /// Processes the client-first message. An unknown user gets a normal-looking response and is
    /// rejected only after the proof.
    pub(in crate::sasl) fn new(
        mechanism: ScramMechanism,
        message: &[u8],
        server_nonce: &str,
        users: &dyn ScramUsers,
    ) -> Result<Self, ClientFirstError> {
        let message = text(message)?;
        // GS2 header: `n,` (no channel binding) and an authorization id, which must be the user.
        let bare = message.strip_prefix("n,").ok_or(Malformed)?;
        let (identity, bare) = split(bare);
        let bare = bare.ok_or(Malformed)?;
        let header = message[..message.len() - bare.len()].to_owned();
        let mut attributes = Attributes::new(bare);
        attributes.take_if_present('m')?;
        let user = unescape(attributes.take('n')?)?;
        let nonce = attributes.take('r')?;
        if !is_nonce(nonce) {
            return Err(ClientFirstError::Malformed);
        }
        match identity.strip_prefix("a=") {
            Some("") => return Err(ClientFirstError::Malformed),
            Some(identity) if unescape(identity)? != user => {
                return Err(ClientFirstError::OtherIdentity);
            }
            None if !identity.is_empty() => return Err(ClientFirstError::Malformed),
            _ => {}
        }
        let decoy = ScramCredential::decoy(mechanism, users.seed(), &user);
        // With this extension, the name is the id of a token and never that of a user.
        let is_token = attributes.rest().any(is_token_extension);
        let token = is_token.then(|| users.delegation_token(mechanism, &user)).flatten();
        let token_life_ms = token.as_ref().map(|token| token.lifetime_ms);
        let (user, stored) = match token {
            Some(DelegationToken { owner, credential, .. }) => (owner, Some(credential)),
            None if is_token => (user, None),
            None => {
                let stored = users.credential(mechanism, &user);
                (user, stored)
            }
        };
        let credential = stored.unwrap_or(decoy);
        let ScramCredential { salt, iterations, .. } = &credential;
        let message = format!("r={nonce}{server_nonce},s={},i={iterations}", encode(salt));
        let auth_message = format!("{bare},{message}");
        let nonce = server_nonce.to_owned();
        Ok(Self {
            mechanism,
            user,
            token_life_ms,
            credential,
            header,
            nonce,
            auth_message,
            message,
        })
    }

    /// Verifies the client's proof. Returns the username and the server-final message.
    pub(in crate::sasl) fn finish(self, message: &[u8]) -> Result<(String, String), Malformed> {
        let message = text(message)?;
        let (without_proof, proof) = message.rsplit_once(",p=").ok_or(Malformed)?;
        let mut attributes = Attributes::new(without_proof);
        let binding = decode(attributes.take('c')?)?;
        let nonce = attributes.take('r')?;
        // More lenient than Apache Kafka: librdkafka before 2.6.1 sends its nonce twice.
        if binding != self.header.as_bytes() || !nonce.ends_with(&self.nonce) {
            return Err(Malformed);
        }
        let proof = decode(proof)?;
        let auth_message = format!("{},{without_proof}", self.auth_message);
        let signature = self.mechanism.hmac(&self.credential.stored_key, auth_message.as_bytes());
        if proof.len() != signature.len() {
            return Err(Malformed);
        }
        let client_key: Vec<u8> = proof.iter().zip(&signature).map(|(a, b)| a ^ b).collect();
        if !constant_time_eq(&self.mechanism.hash(&client_key), &self.credential.stored_key) {
            return Err(Malformed);
        }
        let signature = self.mechanism.hmac(&self.credential.server_key, auth_message.as_bytes());
        Ok((self.user, format!("v={}", encode(&signature))))
    }
}

/// Whether the extension requests delegation token authentication (`ScramExtensions`).
fn is_token_extension(extension: &str) -> bool {
    let value = extension.strip_prefix("tokenauth=");
    value.is_some_and(|value| value.eq_ignore_ascii_case("true"))
}
