//! Stored SCRAM credentials.

use std::fmt;
use std::num::NonZeroU32;

use super::{ScramMechanism, random_text};

/// Minimum PBKDF2 iteration count.
pub const ITERATIONS_MIN: u32 = 4096;
/// Maximum PBKDF2 iteration count. Clients pay this cost on every connection.
pub const ITERATIONS_MAX: u32 = 16_384;
/// Length of the salts that Apache Kafka generates.
const SALT_LEN: usize = 26;

/// A password verifier from which the password cannot be recovered (`ScramCredential`).
#[derive(Clone, PartialEq, Eq)]
pub struct ScramCredential {
    /// PBKDF2 salt.
    pub salt: Vec<u8>,
    /// Checks the client's proof.
    pub stored_key: Vec<u8>,
    /// Authenticates the server to the client.
    pub server_key: Vec<u8>,
    /// PBKDF2 iteration count.
    pub iterations: u32,
}

impl ScramCredential {
    /// Derives a credential from a password.
    #[must_use]
    pub fn new(
        mechanism: ScramMechanism,
        password: &str,
        salt: &[u8],
        iterations: NonZeroU32,
    ) -> Self {
        let salted = mechanism.salted_password(password, salt, iterations);
        Self::from_salted_password(mechanism, &salted, salt, iterations.get())
    }

    /// Derives a credential from an already salted password.
    #[must_use]
    pub fn from_salted_password(
        mechanism: ScramMechanism,
        salted_password: &[u8],
        salt: &[u8],
        iterations: u32,
    ) -> Self {
        Self {
            salt: salt.to_vec(),
            stored_key: mechanism.hash(&mechanism.client_key(salted_password)),
            server_key: mechanism.server_key(salted_password),
            iterations,
        }
    }

    /// Creates a fake credential for an unknown user. It is stable across attempts like a real
    /// credential, but no proof matches it.
    pub(super) fn decoy(mechanism: ScramMechanism, seed: &[u8], user: &str) -> Self {
        let random = mechanism.hmac(seed, user.as_bytes());
        Self {
            salt: random_text(&random[..SALT_LEN]).into_bytes(),
            stored_key: mechanism.hmac(seed, &random),
            server_key: Vec::new(),
            iterations: ITERATIONS_MIN,
        }
    }
}

impl fmt::Debug for ScramCredential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ScramCredential").finish_non_exhaustive()
    }
}
