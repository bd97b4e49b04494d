//! Transaction coordinator configs.

/// The configs of a transaction coordinator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Config {
    /// `transactional.id.expiration.ms`: the idle time after which a transactional id expires.
    pub id_expiration_ms: i64,
    /// `transaction.max.timeout.ms`: the longest timeout that a transaction may have.
    pub max_timeout_ms: i32,
}

impl Default for Config {
    fn default() -> Self {
        Self { id_expiration_ms: 604_800_000, max_timeout_ms: 900_000 }
    }
}
