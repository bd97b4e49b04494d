//! `DelegationTokenRecord`, key 10.

use barnabas_wire::Message;

/// A delegation token was issued or renewed (KIP-48).
#[derive(Clone, Debug, PartialEq, Message)]
#[message(versions = "0", flexible = "0+")]
pub struct DelegationTokenRecord {
    /// Principal that the token authenticates as.
    pub owner: String,
    /// Principal that requested the token.
    pub requester: String,
    /// Principals that may renew the token.
    pub renewers: Vec<String>,
    /// Time of issue, in milliseconds.
    pub issue_timestamp: i64,
    /// Time beyond which the token cannot be renewed, in milliseconds.
    pub max_timestamp: i64,
    /// Expiry unless renewed, in milliseconds.
    pub expiration_timestamp: i64,
    /// Token id.
    pub token_id: String,
}

impl DelegationTokenRecord {
    /// The remaining lifetime in milliseconds; negative if the token has expired.
    #[must_use]
    pub fn remaining_ms(&self, now_ms: i64) -> i64 {
        self.max_timestamp.min(self.expiration_timestamp).saturating_sub(now_ms)
    }

    /// Whether the token has expired.
    #[must_use]
    pub fn has_expired(&self, now_ms: i64) -> bool {
        self.remaining_ms(now_ms) < 0
    }
}
