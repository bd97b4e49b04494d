//! Handles responses from peers: first the epoch and leader, then the body.

use barnabas_bugs::{Bug, invariant, is_seeded};
use barnabas_wire::ErrorCode;

use super::Raft;
use crate::connection::Peer;
use crate::role::Role;
use crate::{Epoch, LogView, NodeId, RaftFault, RequestId, Response};

/// Approximate time for all voters on a low-latency network to detect that a process exited.
const DETECTION_MS: u64 = 30;
/// Approximate duration of an election.
const HEAD_START_MS: u64 = 100;
/// Minimum time between early elections triggered by refused connections or probe timeouts.
const COOLDOWN_MS: u64 = 200;

/// How to handle a response after its epoch was checked.
enum ResponseHandling {
    /// Process the body.
    Process,
    /// Discard the body.
    Done,
    /// Discard the body and back off from the peer.
    BackOff,
}

impl Raft {
    pub(super) fn on_response(
        &mut self,
        now_ms: u64,
        log: &impl LogView,
        id: RequestId,
        response: Response,
    ) {
        let fetch_from = self.connections.fetch_from(id);
        let Some(peer) = self.connections.record_response(id) else { return };
        let is_for_this_log =
            fetch_from.is_none_or(|end| end == log.end()) || is_seeded(Bug::FetchMetadataTwice);
        if !invariant!(is_for_this_log, "the log changed while a Fetch was in flight") {
            return;
        }
        if let Response::AddVoter(response) | Response::RemoveVoter(response) = &response {
            // These requests are retried periodically, and the response carries no leader.
            if response.error != ErrorCode::NONE {
                self.connections.back_off(peer, now_ms, &self.config.timeouts);
            }
            return;
        }
        if let Response::UpdateVoter(response) = &response
            && response.error == ErrorCode::INVALID_REQUEST
            && self.history.kraft_version() == 0
        {
            // The leader cannot use the update, and does not need it before an upgrade.
            return self.connections.back_off(peer, now_ms, &self.config.timeouts);
        }
        match self.check_response(now_ms, peer, &response) {
            ResponseHandling::Process => self.process(now_ms, log, peer, response),
            ResponseHandling::Done => {}
            ResponseHandling::BackOff => {
                self.connections.back_off(peer, now_ms, &self.config.timeouts);
            }
        }
    }

    /// Skips the pre-vote if a voter does not support it.
    pub(super) fn on_unsupported(&mut self, now_ms: u64, id: RequestId) {
        let Some(peer) = self.connections.finish(id) else { return };
        if matches!(self.role, Role::Prospective(_)) {
            self.become_candidate(now_ms);
        } else {
            self.connections.back_off(peer, now_ms, &self.config.timeouts);
        }
    }

    /// Handles a refused connection. A leader that has exited never leads this epoch again, so
    /// voters start staggered elections without waiting for the fetch timeout. A false alarm is
    /// harmless: voters that still fetch from the leader reject the pre-vote.
    pub(super) fn on_refused(&mut self, now_ms: u64, id: RequestId) {
        let Some(peer) = self.connections.finish(id) else { return };
        self.connections.back_off(peer, now_ms, &self.config.timeouts);
        let Peer::Node(node) = peer else { return };
        if let Role::Prospective(role) = &mut self.role {
            // Treat this as a rejection, so that an unwinnable pre-vote ends before its timeout.
            role.votes.record(node, false);
            if role.votes.is_lost() {
                self.abandon_pre_vote(now_ms);
            }
            return;
        }
        self.lose_leader(now_ms, node, now_ms);
    }

    /// Handles a probe timeout, if a Fetch is overdue as well: a live leader responds to each Fetch
    /// within its maximum wait.
    ///
    /// The election is scheduled relative to the last contact, so voters stay staggered regardless
    /// of when each probe failed. A leader that is only blocked on disk I/O still gets the full
    /// fetch timeout. The limits scale with that timeout, which is raised for slow links.
    pub(super) fn on_unresponsive(&mut self, now_ms: u64, node: NodeId) {
        let timeouts = &self.config.timeouts;
        let wait_ms = timeouts.fetch_max_wait_ms.max(timeouts.fetch_ms / 4);
        if let Role::Follower(role) = &self.role
            && now_ms > role.last_contact_ms + wait_ms
        {
            self.lose_leader(now_ms, node, role.last_contact_ms + 2 * wait_ms);
        }
    }

    /// Treats the leader as failed and schedules an election after `from_ms`.
    fn lose_leader(&mut self, now_ms: u64, node: NodeId, from_ms: u64) {
        let election_at_ms = from_ms.max(now_ms) + DETECTION_MS + self.head_start_ms(node);
        let may_start_election = self.is_voter() && now_ms >= self.cooldown_until_ms;
        if let Role::Follower(role) = &mut self.role
            && role.leader == node
        {
            role.has_fetched = false;
            if may_start_election {
                role.fetch_timeout_at_ms = role.fetch_timeout_at_ms.min(election_at_ms);
                self.cooldown_until_ms = election_at_ms + COOLDOWN_MS;
            }
        }
    }

    /// This voter's election delay, by its position in the voter set. Without it, all voters would
    /// become candidates at once, because they get the leader's last response at the same time.
    pub(super) fn head_start_ms(&self, leader: NodeId) -> u64 {
        let others = self.history.voters().iter().filter(|voter| voter.key.id != leader);
        let before = others.take_while(|voter| voter.key.id != self.config.node).count();
        before as u64 * HEAD_START_MS
    }

    /// The time without a leader response after which this follower starts an election.
    pub(super) fn fetch_timeout_ms(&self) -> u64 {
        let head_start_ms = self.leader().map_or(0, |leader| self.head_start_ms(leader));
        self.config.timeouts.fetch_ms + head_start_ms
    }

    fn check_response(&mut self, now_ms: u64, peer: Peer, response: &Response) -> ResponseHandling {
        let error = response.error();
        let leadership = response.leadership().clone();
        let before = self.epoch;
        let had_leader = self.leader().is_some();
        match error {
            ErrorCode::INVALID_REQUEST => {
                self.fail(RaftFault::RejectedAsInvalid { peer });
                return ResponseHandling::Done;
            }
            ErrorCode::UNKNOWN_LEADER_EPOCH => return ResponseHandling::BackOff,
            _ if leadership.epoch < before => return ResponseHandling::BackOff,
            _ => {}
        }
        let has_leader = leadership.leader.is_some_and(|leader| leader != self.config.node);
        if leadership.epoch > before || has_leader {
            self.maybe_transition(now_ms, leadership.epoch, leadership.leader, leadership.endpoint);
        }
        let leadership_changed = self.epoch != before || had_leader != self.leader().is_some();
        match error {
            _ if self.epoch > before => ResponseHandling::Done,
            ErrorCode::NONE | ErrorCode::SNAPSHOT_NOT_FOUND | ErrorCode::INVALID_VOTER_KEY => {
                ResponseHandling::Process
            }
            ErrorCode::POSITION_OUT_OF_RANGE => ResponseHandling::Process,
            _ if leadership_changed => ResponseHandling::Done,
            _ => ResponseHandling::BackOff,
        }
    }

    fn process(&mut self, now_ms: u64, log: &impl LogView, peer: Peer, response: Response) {
        let is_from_leader = match (peer, self.leader()) {
            (Peer::Node(id), Some(leader)) => id == leader,
            (Peer::Bootstrap(_), Some(leader)) => response.leadership().leader == Some(leader),
            _ => false,
        };
        match response {
            Response::Vote(response) => {
                if let Peer::Node(voter) = peer {
                    let granted = response.error == ErrorCode::NONE && response.granted;
                    let response = crate::VoteResponse { granted, ..response };
                    self.on_vote_response(now_ms, log, voter, &response);
                }
            }
            Response::BeginQuorumEpoch(response) => {
                self.on_acknowledged(now_ms, peer, response.leadership.epoch);
            }
            Response::EndQuorumEpoch(_) => {
                if let (Peer::Node(voter), Role::Resigned(role)) = (peer, &mut self.role) {
                    role.unacknowledged.remove(&voter);
                }
            }
            Response::Fetch(response) if is_from_leader && response.error == ErrorCode::NONE => {
                self.on_fetch_response(now_ms, log, response);
            }
            Response::FetchSnapshot(response) if is_from_leader => {
                self.on_fetch_snapshot_response(now_ms, peer, response);
            }
            Response::UpdateVoter(_) if is_from_leader => {
                let fetch_ms = self.config.timeouts.fetch_ms;
                if let Role::Follower(role) = &mut self.role {
                    role.fetch_timeout_at_ms = now_ms + fetch_ms;
                    role.last_contact_ms = now_ms;
                    role.reported = true;
                }
            }
            Response::AddVoter(_) | Response::RemoveVoter(_) => {}
            Response::Fetch(_) | Response::FetchSnapshot(_) | Response::UpdateVoter(_) => {
                self.connections.back_off(peer, now_ms, &self.config.timeouts);
            }
        }
    }

    /// After a voter acknowledges BeginQuorumEpoch, it is resent only if the voter stops fetching.
    fn on_acknowledged(&mut self, now_ms: u64, peer: Peer, epoch: Epoch) {
        let resend_ms = self.config.timeouts.fetch_ms / 2;
        if let (Peer::Node(NodeId(id)), Role::Leader(leader)) = (peer, &mut self.role)
            && epoch == self.epoch
        {
            leader.begin_at_ms.insert(NodeId(id), now_ms + resend_ms);
        }
    }
}
