//! `EndTransactionRecord`, key 24.

use barnabas_wire::Message;

/// Commits the open metadata transaction.
#[derive(Clone, Debug, PartialEq, Message)]
#[message(versions = "0", flexible = "0+")]
pub struct EndTransactionRecord {}
