//! The six Raft roles and their state.

use std::collections::{BTreeMap, BTreeSet};

use crate::progress::ReplicaTracker;
use crate::{Endpoint, LogPosition, NodeId, ReplicaKey, Voter, VoterSet};

/// A node's role in the current epoch.
#[derive(Debug)]
pub(crate) enum Role {
    Unattached(Unattached),
    Prospective(Prospective),
    Candidate(Candidate),
    Leader(Leader),
    Resigned(Resigned),
    Follower(Follower),
}

/// A role without its state, for logs and metrics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RoleName {
    /// Has no leader to follow.
    Unattached,
    /// Requests pre-votes.
    Prospective,
    /// Requests votes.
    Candidate,
    /// Leads the current epoch.
    Leader,
    /// Has resigned leadership and waits for a successor.
    Resigned,
    /// Follows a leader (as a voter or as an observer).
    Follower,
}

impl Role {
    pub(crate) fn name(&self) -> RoleName {
        match self {
            Self::Unattached(_) => RoleName::Unattached,
            Self::Prospective(_) => RoleName::Prospective,
            Self::Candidate(_) => RoleName::Candidate,
            Self::Leader(_) => RoleName::Leader,
            Self::Resigned(_) => RoleName::Resigned,
            Self::Follower(_) => RoleName::Follower,
        }
    }
}

/// A node without a leader endpoint. It may have a leader id or have voted.
#[derive(Debug)]
pub(crate) struct Unattached {
    pub(crate) leader: Option<NodeId>,
    pub(crate) voted: Option<ReplicaKey>,
    pub(crate) election_at_ms: u64,
}

/// A voter that has timed out waiting for a leader and is requesting pre-votes.
#[derive(Debug)]
pub(crate) struct Prospective {
    pub(crate) leader: Option<(NodeId, Endpoint)>,
    pub(crate) leader_id: Option<NodeId>,
    /// The last contact with the leader, restored if the pre-vote is lost.
    pub(crate) last_contact_ms: u64,
    /// The transfer from that leader, to resume if the pre-vote is lost.
    pub(crate) snapshot: Option<SnapshotFetch>,
    pub(crate) voted: Option<ReplicaKey>,
    pub(crate) votes: Votes,
    pub(crate) election_at_ms: u64,
}

/// A voter that has voted for itself in a new epoch.
#[derive(Debug)]
pub(crate) struct Candidate {
    pub(crate) votes: Votes,
    pub(crate) election_at_ms: u64,
}

/// The leader of the current epoch.
#[derive(Debug)]
pub(crate) struct Leader {
    /// The first offset of this epoch.
    pub(crate) epoch_start_offset: i64,
    /// Whether a record of this epoch is committed.
    pub(crate) established: bool,
    pub(crate) progress: ReplicaTracker,
    pub(crate) parked: Vec<ParkedFetch>,
    /// The deadline for contact with a majority of voters.
    pub(crate) check_quorum_at_ms: u64,
    /// Voters in contact since the check quorum timer was last reset.
    pub(crate) fetched_voters: BTreeSet<NodeId>,
    /// When to resend BeginQuorumEpoch to each voter that is not fetching.
    pub(crate) begin_at_ms: BTreeMap<NodeId, u64>,
    /// Whether the append of the latest control records has completed.
    pub(crate) voters_appended: bool,
    /// A voter is being added or removed.
    pub(crate) change: Option<VoterChange>,
    /// The details that static voters have reported (kraft.version 0).
    pub(crate) reported: BTreeMap<NodeId, Voter>,
}

/// A pending AddVoter or RemoveVoter request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct VoterChange {
    pub(crate) token: crate::Token,
    /// True for AddVoter, false for RemoveVoter.
    pub(crate) adds: bool,
    pub(crate) ack_when_committed: bool,
    /// The new voters are in the log.
    pub(crate) appended: bool,
    pub(crate) expires_at_ms: u64,
}

/// A Fetch that waits for new records or a new high watermark.
#[derive(Debug)]
pub(crate) struct ParkedFetch {
    pub(crate) token: crate::Token,
    pub(crate) offset: i64,
    pub(crate) max_bytes: u32,
    pub(crate) expires_at_ms: u64,
}

/// A former leader, which never leads this epoch again.
#[derive(Debug)]
pub(crate) struct Resigned {
    pub(crate) election_at_ms: u64,
    pub(crate) unacknowledged: BTreeSet<NodeId>,
    pub(crate) successors: Vec<ReplicaKey>,
}

/// Replicates a leader's log.
#[derive(Debug)]
pub(crate) struct Follower {
    pub(crate) leader: NodeId,
    pub(crate) endpoint: Endpoint,
    pub(crate) voted: Option<ReplicaKey>,
    pub(crate) fetch_timeout_at_ms: u64,
    /// The time of the leader's last response, or of becoming a follower.
    pub(crate) last_contact_ms: u64,
    /// Whether a Fetch from this leader has succeeded. If so, pre-votes are rejected.
    pub(crate) has_fetched: bool,
    pub(crate) snapshot: Option<SnapshotFetch>,
    /// When to check whether this voter has to report itself to the leader.
    pub(crate) membership_at_ms: u64,
    /// Whether the leader has accepted this static voter's UpdateVoter.
    pub(crate) reported: bool,
    /// Whether a requested log change has not completed yet.
    pub(crate) log_busy: bool,
}

/// A snapshot being fetched.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SnapshotFetch {
    pub(crate) id: LogPosition,
    /// Bytes written so far.
    pub(crate) position: u64,
}

/// Votes of one election, from the voters as they were at its start.
#[derive(Debug)]
pub(crate) struct Votes {
    votes: BTreeMap<NodeId, (ReplicaKey, Option<bool>)>,
    majority: usize,
}

impl Votes {
    /// Starts an election with the candidate's own vote, if it is a voter.
    pub(crate) fn new(voters: &VoterSet, candidate: &ReplicaKey) -> Self {
        let is_voter = voters.contains(candidate);
        let votes = voters
            .iter()
            .map(|voter| {
                let vote = (is_voter && voter.key.id == candidate.id).then_some(true);
                (voter.key.id, (voter.key, vote))
            })
            .collect();
        Self { votes, majority: voters.majority() }
    }

    /// Records a voter's first response. Repeated responses and non-voters are ignored.
    pub(crate) fn record(&mut self, voter: NodeId, granted: bool) {
        if let Some((_, vote)) = self.votes.get_mut(&voter) {
            vote.get_or_insert(granted);
        }
    }

    pub(crate) fn unrecorded(&self) -> impl Iterator<Item = ReplicaKey> + '_ {
        self.votes.values().filter(|(_, vote)| vote.is_none()).map(|(key, _)| *key)
    }

    pub(crate) fn granting(&self) -> impl Iterator<Item = ReplicaKey> + '_ {
        self.votes.values().filter(|(_, vote)| *vote == Some(true)).map(|(key, _)| *key)
    }

    pub(crate) fn is_won(&self) -> bool {
        self.granting().count() >= self.majority
    }

    pub(crate) fn is_lost(&self) -> bool {
        self.votes.values().filter(|(_, vote)| *vote != Some(false)).count() < self.majority
    }
}
