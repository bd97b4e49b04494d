//! `AbortTransactionRecord`, key 25.

use barnabas_wire::Message;

/// Aborts the open metadata transaction.
#[derive(Clone, Debug, PartialEq, Message)]
#[message(versions = "0", flexible = "0+")]
pub struct AbortTransactionRecord {
    /// A human-readable reason.
    #[field(tag = 0, default = None)]
    pub reason: Option<String>,
}
