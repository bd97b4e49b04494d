//! Rejects the late requests of producers that keep their epoch (EndTxn before version 5).
//!
//! A client that times out repeats its request on a new connection. The first copy may arrive
//! during a later transaction, and only its connection tells it apart.

use std::sync::Arc;

use super::Coordinator;
use crate::error::TransactionError;
use crate::producer::Producer;

/// Rejections per new connection. A client that keeps retrying on older connections still uses
/// them, as a connection pool or a proxy does.
const REJECTIONS_MAX: u8 = 3;

/// The newest connection that a producer has used. Not persisted.
#[derive(Clone, Copy, Debug)]
pub(super) struct NewestConnection {
    producer: Producer,
    number: u64,
    rejections: u8,
}

impl Coordinator {
    /// Records the connection of a request that begins, extends or ends a transaction. Connections
    /// are numbered in the order in which they were opened. Fenced producers are ignored.
    ///
    /// # Errors
    ///
    /// Fails with `OlderConnection` if the producer has used a newer connection.
    pub fn check_connection(
        &mut self,
        transactional_id: &str,
        producer: Producer,
        number: u64,
    ) -> Result<(), TransactionError> {
        let found = self.transactions.get_key_value(transactional_id);
        let Some((id, _)) = found.filter(|(_, it)| it.transaction().producer() == producer) else {
            return Ok(());
        };
        let this = NewestConnection { producer, number, rejections: 0 };
        let newest = self.connections.entry(Arc::clone(id)).or_insert(this);
        if newest.producer != producer || number > newest.number {
            *newest = this;
        } else if number < newest.number && newest.rejections < REJECTIONS_MAX {
            newest.rejections += 1;
            return Err(TransactionError::OlderConnection);
        }
        Ok(())
    }
}
