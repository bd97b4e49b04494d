//! Upgrade from a static to a dynamic quorum: kraft.version 0 to 1 (KIP-853).
//!
//! Static voters have no directory ids. Each reports its directory, endpoints and supported
//! versions once to the leader, which keeps them in memory until the upgrade is requested.

use barnabas_wire::ErrorCode;

use super::Raft;
use super::membership::KRAFT_VERSION_MAX;
use crate::role::Role;
use crate::{Action, ControlRecord, Epoch, NodeId, UpdateVoterRequest, Voter, VoterSet};

/// The reason that kraft.version cannot be changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum UpgradeError {
    /// This node is not the leader.
    #[error("this node does not lead the metadata quorum")]
    NotLeader,
    /// Downgrades to a static quorum are not supported.
    #[error("it cannot be downgraded from {from} to {to}")]
    Downgrade {
        /// The finalized version.
        from: i16,
        /// The requested version.
        to: i16,
    },
    /// The version is unknown.
    #[error("there is no level {0}")]
    Unknown(i16),
    /// An earlier change is not in the log yet.
    #[error("the voters are changing: try again")]
    Changing,
    /// Voters that did not report their directories and endpoints to this leader, or had another
    /// directory when they last fetched.
    #[error("the directory ids of voters {} are not known", list(.0))]
    Missing(Vec<NodeId>),
    /// Voters that do not support the version.
    #[error("voters {} do not support it", list(.0))]
    Unsupported(Vec<NodeId>),
}

impl Raft {
    /// Returns whether setting kraft.version to `version` would change it.
    ///
    /// # Errors
    ///
    /// Fails if the version cannot be set now.
    pub fn check_upgrade(&self, version: i16) -> Result<bool, UpgradeError> {
        let Role::Leader(leader) = &self.role else { return Err(UpgradeError::NotLeader) };
        let from = self.history.kraft_version();
        if self.leader_error(self.epoch).is_some() {
            return Err(UpgradeError::NotLeader);
        }
        if version < from {
            return Err(UpgradeError::Downgrade { from, to: version });
        }
        if version > KRAFT_VERSION_MAX {
            return Err(UpgradeError::Unknown(version));
        }
        if version == from {
            return Ok(false);
        }
        if !leader.established || !leader.voters_appended || leader.change.is_some() {
            return Err(UpgradeError::Changing);
        }
        let voters = || self.history.voters().iter().map(|voter| voter.key.id);
        let missing: Vec<NodeId> = voters().filter(|id| self.reported(*id).is_none()).collect();
        if !missing.is_empty() {
            return Err(UpgradeError::Missing(missing));
        }
        let unsupported = |id: &NodeId| {
            self.reported(*id).is_some_and(|voter| {
                !(voter.kraft_version_min..=voter.kraft_version_max).contains(&version)
            })
        };
        let unsupported: Vec<NodeId> = voters().filter(unsupported).collect();
        if unsupported.is_empty() { Ok(true) } else { Err(UpgradeError::Unsupported(unsupported)) }
    }

    /// Appends the version and the voters as one batch, so that no log has one without the other.
    pub(super) fn on_upgrade(&mut self, epoch: Epoch, version: i16) {
        if self.leading() != Some(epoch) || self.check_upgrade(version) != Ok(true) {
            return;
        }
        let ids = self.history.voters().iter().map(|voter| voter.key.id);
        let voters = VoterSet::new(ids.filter_map(|id| self.reported(id)));
        if let Role::Leader(leader) = &mut self.role {
            leader.voters_appended = false;
        }
        let records = vec![ControlRecord::KraftVersion(version), ControlRecord::Voters(voters)];
        self.out.push(Action::AppendControl { epoch, records });
        self.out.push(Action::Flush);
    }

    /// Handles UpdateVoter from a static voter.
    pub(super) fn on_report(&mut self, now_ms: u64, request: &UpdateVoterRequest) -> ErrorCode {
        let voter = &request.voter;
        let error = self
            .cluster_mismatch(request.cluster_id.as_ref())
            .or_else(|| self.leader_error(request.epoch))
            .or_else(|| self.range_error(voter))
            .or_else(|| {
                let is_voter = self.history.voters().contains(&voter.key);
                (!is_voter).then_some(ErrorCode::VOTER_NOT_FOUND)
            });
        let Role::Leader(leader) = &mut self.role else {
            return error.unwrap_or(ErrorCode::NOT_LEADER_OR_FOLLOWER);
        };
        if !leader.voters_appended {
            // The control records are still being appended.
            return error.unwrap_or(ErrorCode::REQUEST_TIMED_OUT);
        }
        if error.is_none() {
            leader.reported.insert(voter.key.id, voter.clone());
            self.record_contact(now_ms, voter.key);
        }
        error.unwrap_or(ErrorCode::NONE)
    }

    /// A static voter's report, unless the voter has since fetched with another directory id.
    fn reported(&self, id: NodeId) -> Option<Voter> {
        if id == self.config.node {
            return Some(self.own_voter())
                .filter(|own| own.endpoint(&self.config.listener).is_some());
        }
        let Role::Leader(leader) = &self.role else { return None };
        let voter = leader.reported.get(&id)?;
        let fetches_as = leader.progress.latest_key(id);
        fetches_as.is_none_or(|key| key == voter.key).then(|| voter.clone())
    }

    pub(super) fn own_voter(&self) -> Voter {
        Voter {
            key: self.key(),
            endpoints: self.config.endpoints.clone(),
            kraft_version_min: 0,
            kraft_version_max: KRAFT_VERSION_MAX,
        }
    }
}

fn list(ids: &[NodeId]) -> String {
    ids.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}
