//! `BeginTransactionRecord`, key 23.

use barnabas_wire::Message;

/// Begins a metadata transaction, whose records apply atomically (KIP-868).
#[derive(Clone, Debug, PartialEq, Message)]
#[message(versions = "0", flexible = "0+")]
pub struct BeginTransactionRecord {
    /// A human-readable description.
    #[field(tag = 0, default = None)]
    pub name: Option<String>,
}
