//! What a broker keeps of a password.

use std::fmt;
use std::num::NonZeroU32;

use super::{ScramMechanism, random_text};

/// Fewest steps from a password to its credential.
pub const ITERATIONS_MIN: u32 = 4096;
/// Most steps: a client has to take them whenever it connects.
pub const ITERATIONS_MAX: u32 = 16_384;
/// Length of the salts that Apache Kafka makes.
const SALT_LEN: usize = 26;

/// Enough to check who knows a password, not enough to know it (`ScramCredential`).
#[derive(Clone, PartialEq, Eq)]
pub struct ScramCredential {
    /// Makes equal passwords differ.
    pub salt: Vec<u8>,
    /// Checks the client's proof.
    pub stored_key: Vec<u8>,
    /// Proves to the client that this is the broker.
    pub server_key: Vec<u8>,
    /// Steps from the password to here.
    pub iterations: u32,
}

impl ScramCredential {
    /// The credential of a password.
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

    /// The credential of a password that went through its steps already.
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

    /// What a user is asked with that there is not: the same each time, as for one that there is.
    /// No proof fits.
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
