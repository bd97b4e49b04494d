//! SCRAM at the broker (`ScramSaslServer`).

use super::message::{Attributes, Malformed, decode, encode, is_nonce, split, text, unescape};
use super::{DelegationToken, ScramCredential, ScramMechanism, ScramUsers};
use crate::sasl::secret::are_equal;

/// The first answer to a client, with what its proof is checked against.
pub(in crate::sasl) struct ServerFirst {
    mechanism: ScramMechanism,
    user: String,
    /// How long the delegation token is valid that the client logs in with, ms; none without one.
    pub(in crate::sasl) token_life_ms: Option<i64>,
    /// What the proof is checked against. For an unknown user it is a decoy, so that a refusal
    /// takes as long as for a known one.
    pub(super) credential: ScramCredential,
    /// What `c=` has to repeat.
    header: String,
    /// That of the broker.
    nonce: String,
    /// What both sides said before the proof.
    pub(super) said: String,
    pub(in crate::sasl) message: String,
}

/// Why the first message of a client is refused, whether its user exists or not.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::sasl) enum FirstError {
    Malformed,
    /// The client wants to act for somebody else.
    OtherIdentity,
}

impl From<Malformed> for FirstError {
    fn from(_: Malformed) -> Self {
        Self::Malformed
    }
}

impl ServerFirst {
    /// Answers the first message of a client. Who asks for a user that there is not gets an answer
    /// of the same kind, and learns only after its proof that it is not let in.
    pub(in crate::sasl) fn new(
        mechanism: ScramMechanism,
        message: &[u8],
        server_nonce: &str,
        users: &dyn ScramUsers,
    ) -> Result<Self, FirstError> {
        let message = text(message)?;
        // No channel binding: `n,` and the identity to act for, which can only be the user's own.
        let bare = message.strip_prefix("n,").ok_or(Malformed)?;
        let (identity, bare) = split(bare);
        let bare = bare.ok_or(Malformed)?;
        let header = message[..message.len() - bare.len()].to_owned();
        let mut attributes = Attributes::new(bare);
        attributes.take_if_present('m')?;
        let user = unescape(attributes.take('n')?)?;
        let nonce = attributes.take('r')?;
        if !is_nonce(nonce) {
            return Err(FirstError::Malformed);
        }
        match identity.strip_prefix("a=") {
            Some("") => return Err(FirstError::Malformed),
            Some(identity) if unescape(identity)? != user => return Err(FirstError::OtherIdentity),
            None if !identity.is_empty() => return Err(FirstError::Malformed),
            _ => {}
        }
        let decoy = ScramCredential::decoy(mechanism, users.seed(), &user);
        // With this extension, the name is the id of a token and never that of a user.
        let is_token = attributes.rest().any(says_token);
        let token = is_token.then(|| users.delegation_token(mechanism, &user)).flatten();
        let token_life_ms = token.as_ref().map(|token| token.life_ms);
        let (user, known) = match token {
            Some(DelegationToken { owner, credential, .. }) => (owner, Some(credential)),
            None if is_token => (user, None),
            None => {
                let known = users.credential(mechanism, &user);
                (user, known)
            }
        };
        let credential = known.unwrap_or(decoy);
        let ScramCredential { salt, iterations, .. } = &credential;
        let message = format!("r={nonce}{server_nonce},s={},i={iterations}", encode(salt));
        let said = format!("{bare},{message}");
        let nonce = server_nonce.to_owned();
        Ok(Self { mechanism, user, token_life_ms, credential, header, nonce, said, message })
    }

    /// Checks the client's proof; returns the name of the user and the last answer.
    pub(in crate::sasl) fn finish(self, message: &[u8]) -> Result<(String, String), Malformed> {
        let message = text(message)?;
        let (unproven, proof) = message.rsplit_once(",p=").ok_or(Malformed)?;
        let mut attributes = Attributes::new(unproven);
        let binding = decode(attributes.take('c')?)?;
        let nonce = attributes.take('r')?;
        // More than Apache Kafka takes: librdkafka says its own nonce twice before version 2.6.1.
        if binding != self.header.as_bytes() || !nonce.ends_with(&self.nonce) {
            return Err(Malformed);
        }
        let proof = decode(proof)?;
        let said = format!("{},{unproven}", self.said);
        let signature = self.mechanism.hmac(&self.credential.stored_key, said.as_bytes());
        if proof.len() != signature.len() {
            return Err(Malformed);
        }
        let client_key: Vec<u8> = proof.iter().zip(&signature).map(|(a, b)| a ^ b).collect();
        if !are_equal(&self.mechanism.hash(&client_key), &self.credential.stored_key) {
            return Err(Malformed);
        }
        let signature = self.mechanism.hmac(&self.credential.server_key, said.as_bytes());
        Ok((self.user, format!("v={}", encode(&signature))))
    }
}

/// Whether an extension says that the client logs in with a delegation token (`ScramExtensions`).
fn says_token(extension: &str) -> bool {
    let value = extension.strip_prefix("tokenauth=");
    value.is_some_and(|value| value.eq_ignore_ascii_case("true"))
}
