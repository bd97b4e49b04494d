//! `UserScramCredentialRecord`, key 11.

use std::fmt;

use barnabas_wire::Message;
use bytes::Bytes;

/// A user's SCRAM credential was set (RFC 5802).
#[derive(Clone, PartialEq, Message)]
#[message(versions = "0", flexible = "0+")]
pub struct UserScramCredentialRecord {
    /// User.
    pub name: String,
    /// 1 SCRAM-SHA-256, 2 SCRAM-SHA-512.
    pub mechanism: i8,
    /// Salt.
    pub salt: Bytes,
    /// StoredKey of RFC 5802.
    pub stored_key: Bytes,
    /// ServerKey of RFC 5802.
    pub server_key: Bytes,
    /// Iterations.
    pub iterations: i32,
}

/// Hides the salt and keys, which would allow offline password guessing.
impl fmt::Debug for UserScramCredentialRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("UserScramCredentialRecord")
            .field("name", &self.name)
            .field("mechanism", &self.mechanism)
            .field("iterations", &self.iterations)
            .finish_non_exhaustive()
    }
}
