//! Delegation tokens: SCRAM with the id of a token as the name, and its HMAC as the password
//! (KIP-48, `DelegationTokenManager`).

use std::fmt;
use std::num::NonZeroU32;

use aws_lc_rs::hmac;

use super::message::encode;
use super::{ITERATIONS_MIN, ScramCredential, ScramMechanism};

/// Steps from an HMAC to its credential: nobody can guess an HMAC, so there is no need for more.
const STEPS: NonZeroU32 = NonZeroU32::MIN.saturating_add(ITERATIONS_MIN - 1);

/// `delegation.token.secret.key`: makes the HMACs of delegation tokens. All nodes have the same.
#[derive(Clone)]
pub struct DelegationKey(hmac::Key);

/// A delegation token that a client may log in with.
#[derive(Clone, Debug)]
pub struct DelegationToken {
    /// The user that it stands for.
    pub owner: String,
    /// What the client's proof is checked against.
    pub credential: ScramCredential,
    /// How long it is still valid, ms.
    pub life_ms: i64,
}

impl DelegationKey {
    /// The key of a secret; none for an empty one, which means that there are no tokens.
    #[must_use]
    pub fn new(secret: &str) -> Option<Self> {
        (!secret.is_empty()).then(|| Self(hmac::Key::new(hmac::HMAC_SHA512, secret.as_bytes())))
    }

    /// The HMAC of a token. It is a secret: whoever has it can act as the owner.
    #[must_use]
    pub fn hmac(&self, token_id: &str) -> Vec<u8> {
        hmac::sign(&self.0, token_id.as_bytes()).as_ref().to_vec()
    }

    /// What an HMAC can be looked up by: the time that this takes reveals nothing about the HMAC.
    #[must_use]
    pub fn fingerprint(&self, hmac: &[u8]) -> Vec<u8> {
        hmac::sign(&self.0, hmac).as_ref().to_vec()
    }

    /// The credential of a token. Its salt is the one that clients would get if the token did not
    /// exist. To make it takes some milliseconds.
    #[must_use]
    pub fn credential(
        &self,
        mechanism: ScramMechanism,
        token_id: &str,
        seed: &[u8],
    ) -> ScramCredential {
        let salt = ScramCredential::decoy(mechanism, seed, token_id).salt;
        ScramCredential::new(mechanism, &encode(&self.hmac(token_id)), &salt, STEPS)
    }
}

impl fmt::Debug for DelegationKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[hidden]")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Made by `DelegationTokenManager.createHmac` of Apache Kafka 4.3.1.
    const HMAC: &str = "u+82gLa9YcKdrIvhL1XYyftJxyV7EFJ0e6MHG46teiovWDmY\
                        eE0c5rFldJ0Iy/atpA9ez6zjpBSi+QoefCv9rw==";

    #[test]
    fn hmacs_are_kafkas_and_are_not_shown() {
        let key = DelegationKey::new("secret of tests").unwrap();
        let hmac = key.hmac("BMcTgnMbT8uEiwIzArUgew");
        assert_eq!(encode(&hmac), HMAC);
        assert_ne!(key.fingerprint(&hmac), hmac);
        assert_eq!(format!("{key:?}"), "[hidden]");
        assert!(DelegationKey::new("").is_none());
    }
}
