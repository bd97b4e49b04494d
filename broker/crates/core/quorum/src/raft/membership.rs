//! Adding, removing and updating voters (KIP-853), on the leader and on followers.

use barnabas_bugs::{Bug, is_seeded};
use barnabas_wire::ErrorCode;

use super::Raft;
use crate::role::{Role, VoterChange};
use crate::{
    Action, AddVoterRequest, ControlRecord, RemoveVoterRequest, Request, Response, Token,
    UpdateVoterRequest, Voter, VoterChangeResponse, VoterSet,
};

/// A new voter must have fetched within this time.
const RECENT_MS: u64 = 3_600_000;
/// The highest kraft.version that this release supports; the lowest is 0.
pub const KRAFT_VERSION_MAX: i16 = 1;
/// Delay before a removed voter auto-joins again; Kafka has none. It gives the tool that removed
/// the voter time to stop it, even if that tool must restart first.
pub(super) const REJOIN_MS: u64 = 300_000;

impl Raft {
    pub(super) fn on_add_voter(&mut self, now_ms: u64, token: Token, request: AddVoterRequest) {
        let AddVoterRequest { cluster_id, timeout_ms, voter, ack_when_committed } = request;
        if let Err(error) = self.may_add(now_ms, cluster_id.as_ref(), &voter) {
            let response = Response::AddVoter(self.change_response(error));
            return self.respond(token, response);
        }
        let voters = self.history.voters().clone().with(voter);
        let expires_at_ms = now_ms + u64::try_from(timeout_ms).unwrap_or(0);
        self.begin_change(
            voters,
            VoterChange { token, adds: true, ack_when_committed, appended: false, expires_at_ms },
        );
    }

    pub(super) fn on_remove_voter(
        &mut self,
        now_ms: u64,
        token: Token,
        request: &RemoveVoterRequest,
    ) {
        let error = self.change_error(request.cluster_id.as_ref()).or_else(|| {
            let voters = self.history.voters();
            let registered =
                voters.by_id(request.key.id).is_some_and(|voter| voter.key == request.key);
            (!registered || voters.len() == 1).then_some(ErrorCode::VOTER_NOT_FOUND)
        });
        if let Some(error) = error {
            let response = Response::RemoveVoter(self.change_response(error));
            return self.respond(token, response);
        }
        let voters = self.history.voters().clone().without(request.key.id);
        let expires_at_ms = now_ms + self.config.timeouts.request_ms;
        self.begin_change(
            voters,
            VoterChange {
                token,
                adds: false,
                ack_when_committed: true,
                appended: false,
                expires_at_ms,
            },
        );
    }

    /// Updates a voter's endpoints or supported versions. Responds after the append.
    pub(super) fn on_update_voter(
        &mut self,
        now_ms: u64,
        request: &UpdateVoterRequest,
    ) -> VoterChangeResponse {
        if self.history.kraft_version() == 0 {
            let error = self.on_report(now_ms, request);
            return self.change_response(error);
        }
        let error = self
            .cluster_mismatch(request.cluster_id.as_ref())
            .or_else(|| self.leader_error(request.epoch))
            .or_else(|| self.change_error(None))
            .or_else(|| self.range_error(&request.voter))
            .or_else(|| {
                let registered = self.history.voters().contains(&request.voter.key);
                (!registered).then_some(ErrorCode::VOTER_NOT_FOUND)
            });
        if error.is_none() {
            self.record_contact(now_ms, request.voter.key);
            let voters = self.history.voters().clone().with(request.voter.clone());
            self.append_voters(voters);
        }
        self.change_response(error.unwrap_or(ErrorCode::NONE))
    }

    fn may_add(
        &self,
        now_ms: u64,
        cluster_id: Option<&String>,
        voter: &Voter,
    ) -> Result<(), ErrorCode> {
        if let Some(error) = self.change_error(cluster_id) {
            return Err(error);
        }
        if self.history.voters().by_id(voter.key.id).is_some() {
            return Err(ErrorCode::DUPLICATE_VOTER);
        }
        if let Some(error) = self.range_error(voter) {
            return Err(error);
        }
        let Role::Leader(leader) = &self.role else {
            return Err(ErrorCode::NOT_LEADER_OR_FOLLOWER);
        };
        let replica = leader.progress.voter_progress(&voter.key);
        let recent = replica.last_fetch_ms.is_some_and(|at| now_ms < at + RECENT_MS);
        if !recent || replica.last_caught_up_ms.is_none() {
            return Err(ErrorCode::REQUEST_TIMED_OUT);
        }
        Ok(())
    }

    /// The error that currently prevents a voter change, if any.
    fn change_error(&self, cluster_id: Option<&String>) -> Option<ErrorCode> {
        if let Some(error) = self.cluster_mismatch(cluster_id) {
            return Some(error);
        }
        if let Some(error) = self.leader_error(self.epoch) {
            return Some(error);
        }
        let Role::Leader(leader) = &self.role else { return None };
        if leader.change.is_some() || !leader.established {
            return Some(ErrorCode::REQUEST_TIMED_OUT);
        }
        if self.history.kraft_version() == 0 {
            return Some(ErrorCode::UNSUPPORTED_VERSION);
        }
        let committed = self.history.voters_offset() < self.high_watermark;
        (!leader.voters_appended || !committed).then_some(ErrorCode::REQUEST_TIMED_OUT)
    }

    pub(super) fn range_error(&self, voter: &Voter) -> Option<ErrorCode> {
        let version = self.history.kraft_version();
        let supported = (voter.kraft_version_min..=voter.kraft_version_max).contains(&version);
        let reachable = voter.endpoint(&self.config.listener).is_some();
        let has_valid_key = voter.key.directory.is_some() && voter.key.id.0 >= 0;
        (!supported || !reachable || !has_valid_key).then_some(ErrorCode::INVALID_REQUEST)
    }

    fn change_response(&self, error: ErrorCode) -> VoterChangeResponse {
        VoterChangeResponse { error, leadership: self.leadership() }
    }

    fn begin_change(&mut self, voters: VoterSet, change: VoterChange) {
        if let Role::Leader(leader) = &mut self.role {
            leader.change = Some(change);
        }
        self.append_voters(voters);
    }

    fn append_voters(&mut self, voters: VoterSet) {
        if let Role::Leader(leader) = &mut self.role {
            leader.voters_appended = false;
        }
        let records = vec![ControlRecord::Voters(voters)];
        self.out.push(Action::AppendControl { epoch: self.epoch, records });
        self.out.push(Action::Flush);
    }

    /// Handles the append of a new voter set, which takes effect immediately and is committed by
    /// its own majority.
    pub(super) fn change_appended(&mut self) {
        let Role::Leader(leader) = &mut self.role else { return };
        let Some(change) = &mut leader.change else { return };
        change.appended = true;
        if !change.ack_when_committed {
            self.finish_change(ErrorCode::NONE);
        }
    }

    /// Responds when the change commits or times out. A timed-out change may still commit.
    pub(super) fn poll_change(&mut self, now_ms: u64) {
        let Role::Leader(leader) = &self.role else { return };
        let Some(change) = &leader.change else { return };
        let committed = self.history.voters_offset() < self.high_watermark
            || is_seeded(Bug::AcknowledgeVotersEarly);
        if change.appended && committed {
            self.finish_change(ErrorCode::NONE);
        } else if change.expires_at_ms <= now_ms {
            self.finish_change(ErrorCode::REQUEST_TIMED_OUT);
        }
    }

    fn finish_change(&mut self, error: ErrorCode) {
        let Role::Leader(leader) = &mut self.role else { return };
        if let Some(change) = leader.change.take() {
            self.respond_to_change(change, error);
        }
    }

    pub(super) fn respond_to_change(&mut self, change: VoterChange, error: ErrorCode) {
        let response = self.change_response(error);
        let response = if change.adds {
            Response::AddVoter(response)
        } else {
            Response::RemoveVoter(response)
        };
        self.respond(change.token, response);
    }

    /// Starts the rejoin delay if this node was just removed from the voter set.
    pub(super) fn note_removal(&mut self, now_ms: u64, was_voter: bool) {
        if was_voter && !self.is_voter() {
            self.rejoin_at_ms = now_ms + REJOIN_MS;
        }
    }

    /// The request, if any, that brings this follower's entry in the voter set up to date.
    pub(super) fn membership_request(&self, now_ms: u64) -> Option<Request> {
        if !self.config.is_controller {
            return None;
        }
        let cluster_id = Some(self.config.cluster_id.clone());
        let local_voter = self.own_voter();
        if self.history.kraft_version() == 0 {
            let reported = !matches!(&self.role, Role::Follower(role) if !role.reported);
            let skip = reported
                || !self.is_voter()
                || local_voter.endpoint(&self.config.listener).is_none();
            let epoch = self.epoch;
            let report = UpdateVoterRequest { cluster_id, epoch, voter: local_voter };
            return (!skip).then_some(Request::UpdateVoter(report));
        }
        match self.history.voters().by_id(self.config.node) {
            Some(registered) if registered.key == local_voter.key => (*registered != local_voter)
                .then(|| {
                    let epoch = self.epoch;
                    Request::UpdateVoter(UpdateVoterRequest {
                        cluster_id,
                        epoch,
                        voter: local_voter,
                    })
                }),
            _ if !self.config.auto_join || now_ms < self.rejoin_at_ms => None,
            // Same node id with a new directory id: remove the stale entry first.
            Some(registered) => {
                let key = registered.key;
                Some(Request::RemoveVoter(RemoveVoterRequest { cluster_id, key }))
            }
            None => Some(Request::AddVoter(AddVoterRequest {
                cluster_id,
                timeout_ms: i32::try_from(self.config.timeouts.request_ms).unwrap_or(i32::MAX),
                voter: local_voter,
                ack_when_committed: false,
            })),
        }
    }
}
