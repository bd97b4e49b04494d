//! A member of a classic group.

use bytes::Bytes;

use crate::output::Ticket;

#[derive(Clone, Debug)]
pub(super) struct Member {
    pub(super) id: String,
    /// `group.instance.id` of a static member.
    pub(super) instance_id: Option<String>,
    pub(super) client_id: String,
    pub(super) client_host: String,
    pub(super) rebalance_timeout_ms: i32,
    pub(super) session_timeout_ms: i32,
    pub(super) protocol_type: String,
    /// Protocol names and metadata, in order of preference.
    pub(super) protocols: Vec<(String, Bytes)>,
    pub(super) assignment: Bytes,
    /// The JoinGroup request waiting for the other members.
    pub(super) joining: Option<Ticket>,
    /// The SyncGroup request waiting for the leader's assignment.
    pub(super) syncing: Option<Ticket>,
    /// The member has not received its id yet, so it cannot send heartbeats.
    pub(super) is_new: bool,
}

impl Member {
    pub(super) fn metadata(&self, protocol: &str) -> Option<&Bytes> {
        self.protocols.iter().find(|(name, _)| name == protocol).map(|(_, metadata)| metadata)
    }

    pub(super) fn supports(&self, protocol: &str) -> bool {
        self.metadata(protocol).is_some()
    }
}
