//! The inputs and outputs of one request or timer.

use barnabas_wire::api::join_group::JoinGroupResponse;
use barnabas_wire::api::sync_group::SyncGroupResponse;

use crate::record::Record;

/// Identifies a request whose response may be deferred. The caller allocates a ticket for each
/// JoinGroup and SyncGroup, and each gets exactly one reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Ticket(pub u64);

/// The sender of a request.
#[derive(Clone, Debug, Default)]
pub struct Client {
    /// `client_id` of the request header, empty when null.
    pub id: String,
    /// The address as Java prints it: `/127.0.0.1`.
    pub host: String,
    /// Version of the request.
    pub version: i16,
}

/// A possibly deferred response.
#[derive(Clone, Debug, PartialEq)]
pub enum Reply {
    /// A JoinGroup response.
    Join(JoinGroupResponse),
    /// A SyncGroup response.
    Sync(SyncGroupResponse),
}

/// Records to append in order, and replies to send once the records are committed.
#[derive(Debug, Default)]
pub struct GroupOutput {
    /// Records for the coordinator's partition.
    pub records: Vec<Record>,
    /// Responses by ticket.
    pub replies: Vec<(Ticket, Reply)>,
}
