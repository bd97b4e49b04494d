//! Fetch, the follower's side: append, truncate, commit (KIP-595).

use barnabas_bugs::{Bug, is_seeded};

use super::Raft;
use crate::connection::Peer;
use crate::role::{Role, SnapshotFetch};
use crate::{
    Action, Endpoint, FetchBody, FetchRequest, FetchResponse, FetchSnapshotRequest, LogPosition,
    LogView, NodeId, RaftFault, Request,
};

impl Raft {
    pub(super) fn on_fetch_response(
        &mut self,
        now_ms: u64,
        log: &impl LogView,
        response: FetchResponse,
    ) {
        let fetch_ms = self.fetch_timeout_ms();
        let epoch = self.epoch;
        let Role::Follower(role) = &mut self.role else { return };
        role.fetch_timeout_at_ms = now_ms + fetch_ms;
        role.last_contact_ms = now_ms;
        role.has_fetched = true;
        match response.body {
            FetchBody::Records(records) if records.is_empty() => {
                self.follow_high_watermark(log, response.high_watermark);
            }
            FetchBody::Records(records) => {
                role.log_busy = true;
                self.out.push(Action::AppendFetched { epoch, records });
                self.flush_if_voter();
                self.note_leader_high_watermark(response.high_watermark);
            }
            FetchBody::Diverging(end) => self.truncate_to(log, end),
            FetchBody::Snapshot(id) => self.begin_snapshot(id),
        }
    }

    /// Starts a snapshot transfer, unless that snapshot is being fetched already.
    fn begin_snapshot(&mut self, id: LogPosition) {
        let is_checked = !is_seeded(Bug::FetchMetadataTwice);
        if let Some(high_watermark) = self.high_watermark
            && id.offset < high_watermark
            && is_checked
        {
            let end_offset = id.offset;
            return self.fail(RaftFault::SnapshotBelowHighWatermark { end_offset, high_watermark });
        }
        if let Role::Follower(role) = &mut self.role
            && !(is_checked && role.snapshot.is_some_and(|fetch| fetch.id == id))
        {
            role.snapshot = Some(SnapshotFetch { id, position: 0 });
        }
    }

    /// Truncates the log to the point where it diverges from the leader's.
    fn truncate_to(&mut self, log: &impl LogView, end: LogPosition) {
        let local = log.end_for_epoch(end.epoch);
        let end_offset =
            if local.epoch == end.epoch { local.offset.min(end.offset) } else { local.offset };
        if let Some(high_watermark) = self.high_watermark
            && end_offset < high_watermark
        {
            return self.fail(RaftFault::DivergedBelowHighWatermark { end_offset, high_watermark });
        }
        if end_offset >= log.end().offset {
            return;
        }
        self.history.truncate(end_offset);
        if let Role::Follower(role) = &mut self.role {
            role.log_busy = true;
        }
        self.out.push(Action::Truncate { end_offset });
    }

    /// Flushes on controllers, because a voter's next Fetch acknowledges its log as durable.
    fn flush_if_voter(&mut self) {
        if self.config.is_controller {
            self.out.push(Action::Flush);
        }
    }

    pub(super) fn follow_log_change(&mut self, log: &impl LogView) {
        if let Some(leader) = self.leader_high_watermark {
            self.follow_high_watermark(log, leader);
        }
    }

    pub(super) fn follow_flushed(&mut self, _now_ms: u64, log: &impl LogView) {
        self.follow_log_change(log);
    }

    fn note_leader_high_watermark(&mut self, high_watermark: i64) {
        self.leader_high_watermark = (high_watermark >= 0).then_some(high_watermark);
    }

    fn follow_high_watermark(&mut self, log: &impl LogView, leader: i64) {
        self.note_leader_high_watermark(leader);
        let offset = leader.min(log.end().offset);
        if offset >= 0 && self.high_watermark.is_none_or(|current| offset > current) {
            self.high_watermark = Some(offset);
            self.out.push(Action::HighWatermark { offset });
        }
    }

    /// Sends the next Fetch or FetchSnapshot, to the leader or, while it does not respond, to a
    /// node that may know a newer one.
    ///
    /// Only one is in flight across all peers, because a bootstrap server may be the leader. Of two
    /// responses, the later one would describe a log that the earlier one has changed.
    pub(super) fn poll_fetch(&mut self, now_ms: u64, log: &impl LogView) {
        let fetches_twice = is_seeded(Bug::FetchMetadataTwice);
        if self.log_is_behind_flush(log) || (self.connections.is_fetching() && !fetches_twice) {
            return;
        }
        match &self.role {
            Role::Follower(role) if !role.log_busy => {
                let leader = Peer::Node(role.leader);
                // Another peer may be down, and waiting for it would use up a voter's fetch
                // timeout. So a voter retries the leader once first.
                let retries = self.is_voter() && self.connections.failures(leader) == 1;
                if self.connections.is_ready(leader, now_ms) {
                    self.send_to_leader(now_ms, log);
                } else if self.connections.is_backing_off(leader, now_ms)
                    && (!retries || fetches_twice)
                {
                    self.discover_leader(now_ms, log, Some(role.leader));
                }
            }
            Role::Unattached(_) => self.discover_leader(now_ms, log, None),
            _ => {}
        }
    }

    fn send_to_leader(&mut self, now_ms: u64, log: &impl LogView) {
        let Role::Follower(role) = &mut self.role else { return };
        let (leader, endpoint) = (Peer::Node(role.leader), role.endpoint.clone());
        let snapshot = role.snapshot;
        if role.membership_at_ms <= now_ms && snapshot.is_none() {
            role.membership_at_ms = now_ms + self.config.timeouts.fetch_ms;
            if let Some(request) = self.membership_request(now_ms) {
                return self.send(now_ms, leader, endpoint, request);
            }
        }
        let request = match snapshot {
            Some(fetch) => self.snapshot_request(fetch),
            None => self.fetch_request(log),
        };
        let id = self.connections.record_request(leader, now_ms, Some(log.end()));
        self.out.push(Action::Send { id, to: leader, endpoint, request });
    }

    /// A voter's next Fetch acknowledges its whole log, which must be durable by then.
    fn log_is_behind_flush(&self, log: &impl LogView) -> bool {
        self.config.is_controller && self.flushed_end_offset < log.end().offset
    }

    fn fetch_request(&self, log: &impl LogView) -> Request {
        let end = log.end();
        Request::Fetch(FetchRequest {
            cluster_id: Some(self.config.cluster_id.clone()),
            replica: Some(self.key()),
            epoch: self.epoch,
            fetch_offset: end.offset,
            last_fetched_epoch: end.epoch,
            max_wait_ms: i32::try_from(self.config.timeouts.fetch_max_wait_ms).unwrap_or(i32::MAX),
            max_bytes: self.connections.fetch_bytes(self.config.limits.fetch_max_bytes),
            high_watermark: Some(self.high_watermark.unwrap_or(-1)),
        })
    }

    fn snapshot_request(&self, fetch: SnapshotFetch) -> Request {
        Request::FetchSnapshot(FetchSnapshotRequest {
            cluster_id: Some(self.config.cluster_id.clone()),
            replica: Some(self.key()),
            epoch: self.epoch,
            snapshot: fetch.id,
            position: fetch.position.cast_signed(),
            max_bytes: self.connections.fetch_bytes(self.config.limits.snapshot_chunk_max_bytes),
        })
    }

    /// Fetches from a random node to discover the leader.
    fn discover_leader(&mut self, now_ms: u64, log: &impl LogView, except: Option<NodeId>) {
        let candidates = self.discovery_peers(except);
        let in_flight =
            self.connections.any_in_flight(|peer| except.is_none_or(|n| peer != Peer::Node(n)));
        if in_flight || candidates.is_empty() {
            return;
        }
        let ready: Vec<_> = candidates
            .into_iter()
            .filter(|(peer, _)| self.connections.is_ready(*peer, now_ms))
            .collect();
        let pick = self.random.below(ready.len() as u64) as usize;
        if let Some((peer, endpoint)) = ready.into_iter().nth(pick) {
            let request = self.fetch_request(log);
            let id = self.connections.record_request(peer, now_ms, Some(log.end()));
            self.out.push(Action::Send { id, to: peer, endpoint, request });
        }
    }

    /// Whether this node is an observer with no leader, voter or bootstrap server to fetch from.
    #[must_use]
    pub fn has_no_peers(&self) -> bool {
        matches!(self.role, Role::Unattached(_))
            && !self.is_voter()
            && self.discovery_peers(None).is_empty()
    }

    fn discovery_peers(&self, except: Option<NodeId>) -> Vec<(Peer, Endpoint)> {
        let local = self.config.own_endpoint();
        let voters = self.history.voters().iter().filter_map(|voter| {
            let id = voter.key.id;
            let endpoint = voter.endpoint(&self.config.listener)?.clone();
            (id != self.config.node && Some(id) != except).then_some((Peer::Node(id), endpoint))
        });
        // An observer discovers a new leader only by fetching. If the old leader's host is down,
        // using it as a bootstrap server would delay discovery by another request timeout.
        let skips_leader = !self.is_voter() && !is_seeded(Bug::FetchMetadataTwice);
        let leader = match &self.role {
            Role::Follower(role) if skips_leader => Some(&role.endpoint),
            _ => None,
        };
        let bootstrap = self.config.bootstrap.iter().enumerate().filter(|(_, endpoint)| {
            let is_same = |it: &Endpoint| it.host == endpoint.host && it.port == endpoint.port;
            !local.is_some_and(is_same) && !leader.is_some_and(is_same)
        });
        let bootstrap = bootstrap.map(|(n, endpoint)| (Peer::Bootstrap(n), endpoint.clone()));
        voters.chain(bootstrap).collect()
    }
}
