//! Restricts the votes of a voter with an empty log, whose volume may have been replaced.
//!
//! Such a voter may have acknowledged records that a lagging candidate lacks. Every voter without a
//! leader sends pre-votes, which show where its log ends, so no further request is needed.

use std::collections::BTreeMap;

use super::Raft;
use crate::{LogPosition, LogView, NodeId, ReplicaKey, VoteRequest};

/// What a voter has learned from Vote requests while its log is empty.
#[derive(Debug)]
pub(super) struct PeerLogs {
    /// The log end of each other voter, from its last request.
    ends: BTreeMap<NodeId, LogPosition>,
    /// Whether this process has voted in the election of a new cluster, and so has lost nothing.
    pub(super) is_new_cluster: bool,
    /// The vote in `quorum-state` at startup. A replaced volume has none.
    stored_vote: Option<ReplicaKey>,
}

impl PeerLogs {
    pub(super) fn new(stored_vote: Option<ReplicaKey>) -> Self {
        Self { ends: BTreeMap::new(), is_new_cluster: false, stored_vote }
    }

    /// Whether this voter accepted `candidate` before its restart. That vote does not show that the
    /// cluster is new, so it allows no other candidate, including this voter.
    pub(super) fn was_accepted(&self, candidate: ReplicaKey) -> bool {
        self.stored_vote.is_some_and(|voted| {
            voted.id == candidate.id
                && (voted.directory.is_none() || voted.directory == candidate.directory)
        })
    }
}

impl Raft {
    pub(super) fn note_peer_log(&mut self, log: &impl LogView, request: &VoteRequest) {
        if log.end().offset == 0 && self.history.voters().contains(&request.candidate) {
            self.peer_logs.ends.insert(request.candidate.id, request.last);
        }
    }

    /// Whether a log that ends at `last` has all that this voter may have lost. Once any voter has
    /// records, that needs a comparison with all of them.
    pub(super) fn covers_lost_log(&self, log: &impl LogView, last: LogPosition) -> bool {
        let PeerLogs { ends, is_new_cluster, .. } = &self.peer_logs;
        if log.end().offset > 0 || *is_new_cluster || ends.values().all(|end| end.offset == 0) {
            return true;
        }
        let voters = self.history.voters().iter().map(|voter| voter.key.id);
        let mut others = voters.filter(|id| *id != self.config.node);
        others.all(|id| ends.get(&id).is_some_and(|end| last.is_up_to_date(*end)))
    }
}
