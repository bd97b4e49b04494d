//! The metadata quorum: votes, snapshots and voters.

pub(super) mod add_raft_voter;
pub(super) mod begin_quorum_epoch;
pub(super) mod describe_quorum;
pub(super) mod end_quorum_epoch;
pub(super) mod fetch_snapshot;
pub(super) mod quorum_peer;
pub(super) mod remove_raft_voter;
pub(super) mod update_raft_voter;
pub(super) mod vote;
