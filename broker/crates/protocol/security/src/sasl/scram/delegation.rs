//! Delegation tokens: SCRAM with the id of a token as the name, and its HMAC as the password
//! (KIP-48, `DelegationTokenManager`).

use std::fmt;
use std::num::NonZeroU32;

use aws_lc_rs::hmac;

use super::message::encode;
use super::{ITERATIONS_MIN, ScramCredential, ScramMechanism};

/// The minimum iteration count suffices, because an HMAC cannot be guessed.
const ITERATIONS: NonZeroU32 = NonZeroU32::MIN.saturating_add(ITERATIONS_MIN - 1);

/// `delegation.token.secret.key`, the HMAC key for delegation tokens. Identical on all nodes.
#[derive(Clone)]
pub struct DelegationKey(hmac::Key);

/// A delegation token that a client can authenticate with.
#[derive(Clone, Debug)]
pub struct DelegationToken {
    /// The user that the token authenticates as.
    pub owner: String,
    /// Credential for verifying the client's proof.
    pub credential: ScramCredential,
    /// Remaining lifetime.
    pub lifetime_ms: i64,
}

impl DelegationKey {
    /// Returns `None` for an empty secret, which disables delegation tokens.
    #[must_use]
    pub fn new(secret: &str) -> Option<Self> {
        (!secret.is_empty()).then(|| Self(hmac::Key::new(hmac::HMAC_SHA512, secret.as_bytes())))
    }

    /// Computes a token's HMAC. The HMAC is secret: it authenticates as the token's owner.
    #[must_use]
    pub fn hmac(&self, token_id: &str) -> Vec<u8> {
        hmac::sign(&self.0, token_id.as_bytes()).as_ref().to_vec()
    }

    /// Returns a lookup key for an HMAC, so that lookup timing does not leak the HMAC.
    #[must_use]
    pub fn fingerprint(&self, hmac: &[u8]) -> Vec<u8> {
        hmac::sign(&self.0, hmac).as_ref().to_vec()
    }

    /// Derives a token's credential, which takes a few milliseconds. The salt equals the decoy
    /// salt, so it does not reveal whether the token exists.
    #[must_use]
    pub fn credential(
        &self,
        mechanism: ScramMechanism,
        token_id: &str,
        seed: &[u8],
    ) -> ScramCredential {
        let salt = ScramCredential::decoy(mechanism, seed, token_id).salt;
        ScramCredential::new(mechanism, &encode(&self.hmac(token_id)), &salt, ITERATIONS)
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
    fn hmac_matches_kafka_and_key_is_redacted() {
        let key = DelegationKey::new("secret of tests").unwrap();
        let hmac = key.hmac("BMcTgnMbT8uEiwIzArUgew");
        assert_eq!(encode(&hmac), HMAC);
        assert_ne!(key.fingerprint(&hmac), hmac);
        assert_eq!(format!("{key:?}"), "[hidden]");
        assert!(DelegationKey::new("").is_none());
    }
}
