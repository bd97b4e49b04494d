//! A simulated cluster and network, with safety checks.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};

use barnabas_quorum::{
    Action, AddVoterRequest, Config, Endpoint, Epoch, Event, FetchBody, FetchResponse,
    FetchSnapshotResponse, InitialState, Limits, LogView, NodeId, Peer, Raft, ReplicaKey, Request,
    RequestId, Response, Timeouts, Token, Voter, VoterHistory, VoterSet,
};
use barnabas_wire::{ErrorCode, Uuid};
use bytes::{Bytes, BytesMut};

use crate::disk::{Disk, Entry, decode, encode};

pub(crate) struct Faults {
    /// Out of 1000 messages, how many are lost.
    lost: u64,
    /// Faults injected per 1000 ms, on average.
    events: u64,
    /// kraft.version upgrade requests per 1000 ms, on average.
    upgrades: u64,
    /// Out of 1000 responses, how many are delayed while later messages pass.
    late: u64,
    /// Out of 1000 requests, how many fail at once, as on a broken connection.
    broken: u64,
}

impl Faults {
    pub(crate) fn none() -> Self {
        Self { lost: 0, events: 0, upgrades: 0, late: 0, broken: 0 }
    }

    pub(crate) fn some() -> Self {
        Self { lost: 20, events: 2, upgrades: 0, late: 10, broken: 20 }
    }

    pub(crate) fn with_late_responses() -> Self {
        Self { lost: 0, late: 50, broken: 300, ..Self::some() }
    }

    pub(crate) fn with_upgrades() -> Self {
        Self { upgrades: 3, ..Self::some() }
    }
}

struct Node {
    raft: Option<Raft>,
    disk: Disk,
    flush_at: Option<u64>,
    high_watermark: i64,
    incarnation: u64,
    restart_at: u64,
}

enum Message {
    Request { from: usize, id: RequestId, to: usize, request: Request },
    Response { to: usize, id: RequestId, incarnation: u64, response: Response },
    Broken { to: usize, id: RequestId, incarnation: u64 },
}

pub(crate) struct Cluster {
    now: u64,
    random: u64,
    nodes: Vec<Node>,
    /// Number of statically configured voters, starting from node 0.
    static_voters: usize,
    /// In-flight messages, keyed by arrival time and send order.
    messages: BTreeMap<(u64, u64), Message>,
    sent: u64,
    tokens: BTreeMap<u64, (usize, RequestId, u64, usize)>,
    next_token: u64,
    faults: Faults,
    isolated: BTreeSet<usize>,
    leaders: BTreeMap<Epoch, usize>,
    committed: Vec<Entry>,
    proposals: u64,
    trace: DefaultHasher,
}

impl Cluster {
    pub(crate) fn new(count: usize, seed: u64, faults: Faults) -> Self {
        Self::with_voters(count, count, seed, faults)
    }

    /// The nodes beyond the first `static_voters` start as observers.
    pub(crate) fn with_voters(
        count: usize,
        static_voters: usize,
        seed: u64,
        faults: Faults,
    ) -> Self {
        let nodes = (0..count)
            .map(|_| Node {
                raft: None,
                disk: Disk::default(),
                flush_at: None,
                high_watermark: -1,
                incarnation: 0,
                restart_at: 0,
            })
            .collect();
        let mut cluster = Self {
            now: 1,
            random: seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1,
            nodes,
            static_voters,
            messages: BTreeMap::new(),
            sent: 0,
            tokens: BTreeMap::new(),
            next_token: 0,
            faults,
            isolated: BTreeSet::new(),
            leaders: BTreeMap::new(),
            committed: Vec::new(),
            proposals: 0,
            trace: DefaultHasher::new(),
        };
        (0..count).for_each(|n| cluster.start(n));
        cluster
    }

    pub(crate) fn leaders(&self) -> usize {
        self.nodes.iter().filter(|n| n.raft.as_ref().is_some_and(|r| r.leading().is_some())).count()
    }

    pub(crate) fn leader(&self) -> Option<usize> {
        (0..self.nodes.len())
            .filter(|n| self.raft(*n).is_some_and(|raft| raft.leading().is_some()))
            .max_by_key(|n| self.epoch(*n))
    }

    pub(crate) fn epoch(&self, node: usize) -> Epoch {
        self.raft(node).map_or(Epoch(0), Raft::epoch)
    }

    pub(crate) fn deadline(&self, node: usize) -> Option<u64> {
        self.raft(node).and_then(Raft::deadline)
    }

    pub(crate) fn committed(&self) -> usize {
        self.committed.len()
    }

    pub(crate) fn all_caught_up(&self) -> bool {
        self.nodes.iter().all(|node| node.high_watermark == self.committed.len() as i64)
    }

    /// The number of nodes at kraft.version 1 with a complete voter set.
    pub(crate) fn upgraded(&self) -> usize {
        let complete = |raft: &Raft| {
            raft.history().kraft_version() == 1
                && raft.voters().len() == self.nodes.len()
                && raft.voters().iter().all(|voter| voter.key == key(voter.key.id.0 as usize))
        };
        self.nodes.iter().filter(|node| node.raft.as_ref().is_some_and(complete)).count()
    }

    pub(crate) fn upgrade(&mut self) {
        if let Some(leader) = self.leader() {
            let epoch = self.epoch(leader);
            self.step(leader, Event::UpgradeKraftVersion { epoch, version: 1 });
        }
    }

    /// Adds a voter, like `kafka-metadata-quorum add-controller`.
    pub(crate) fn add_voter(&mut self, n: usize) {
        let Some(leader) = self.leader() else { return };
        let voter = Voter {
            key: key(n),
            endpoints: vec![endpoint(n)],
            kraft_version_max: 1,
            ..Voter::default()
        };
        let request = Request::AddVoter(AddVoterRequest {
            cluster_id: None,
            timeout_ms: 5_000,
            voter,
            ack_when_committed: true,
        });
        self.next_token += 1;
        self.step(leader, Event::Request { token: Token(self.next_token), request });
    }

    /// The size of the leader's voter set.
    pub(crate) fn voters(&self) -> usize {
        self.leader().and_then(|leader| self.raft(leader)).map_or(0, |raft| raft.voters().len())
    }

    pub(crate) fn trace(&self) -> u64 {
        self.trace.finish()
    }

    pub(crate) fn isolate(&mut self, node: usize) {
        self.isolated.insert(node);
    }

    pub(crate) fn heal(&mut self) {
        self.isolated.clear();
    }

    pub(crate) fn set_faults(&mut self, faults: Faults) {
        self.faults = faults;
    }

    pub(crate) fn clear_faults(&mut self) {
        self.heal();
        self.faults = Faults::none();
        for n in 0..self.nodes.len() {
            self.nodes[n].restart_at = self.now;
        }
    }

    pub(crate) fn restart(&mut self, n: usize) {
        self.crash(n, 0);
        self.start(n);
    }

    pub(crate) fn shut_down(&mut self, n: usize) {
        self.step(n, Event::Shutdown);
    }

    pub(crate) fn propose(&mut self) {
        let Some(leader) = self.leader() else { return };
        self.proposals += 1;
        let batch = Bytes::from(format!("proposal {}", self.proposals));
        let epoch = self.epoch(leader);
        self.step(leader, Event::Propose { proposal: self.proposals, epoch, batch });
        if self.nodes.len() == 1 {
            self.run_ms(10);
        }
    }

    pub(crate) fn run_ms(&mut self, ms: u64) {
        for _ in 0..ms {
            self.now += 1;
            self.inject();
            for n in 0..self.nodes.len() {
                if self.nodes[n].raft.is_none() && self.nodes[n].restart_at <= self.now {
                    self.start(n);
                }
                if self.nodes[n].flush_at.is_some_and(|at| at <= self.now) {
                    self.flush(n);
                }
                if self.deadline(n).is_some_and(|at| at <= self.now) {
                    self.step(n, Event::Tick);
                }
            }
            while let Some(entry) = self.messages.first_entry() {
                if entry.key().0 > self.now {
                    break;
                }
                let message = entry.remove();
                self.deliver(message);
            }
        }
    }

    fn raft(&self, node: usize) -> Option<&Raft> {
        self.nodes[node].raft.as_ref()
    }

    fn below(&mut self, bound: u64) -> u64 {
        self.random ^= self.random << 13;
        self.random ^= self.random >> 7;
        self.random ^= self.random << 17;
        self.random % bound
    }

    fn inject(&mut self) {
        if self.faults.events == 0 {
            return;
        }
        if self.below(1000) < 20 {
            self.propose();
        }
        if self.faults.upgrades > 0 && self.below(1000) < self.faults.upgrades {
            self.upgrade();
        }
        if self.below(1000) >= self.faults.events {
            return;
        }
        let n = self.below(self.nodes.len() as u64) as usize;
        match self.below(5) {
            0 => {
                let pause = self.below(4_000);
                self.crash(n, pause);
            }
            1 => self.isolate(n),
            2 => self.heal(),
            3 => {
                let end = self.nodes[n].high_watermark;
                if self.nodes[n].raft.is_some() && end > self.nodes[n].disk.start {
                    self.nodes[n].disk.snapshot(end);
                }
            }
            _ => {
                if let Some(raft) = self.raft(n) {
                    let epoch = raft.epoch();
                    self.step(n, Event::Resign { epoch });
                }
            }
        }
    }

    fn crash(&mut self, n: usize, pause: u64) {
        let node = &mut self.nodes[n];
        node.raft = None;
        node.disk.crash();
        node.flush_at = None;
        node.high_watermark = -1;
        node.incarnation += 1;
        node.restart_at = self.now + pause;
        self.tokens.retain(|_, (_, _, _, at)| *at != n);
    }

    fn start(&mut self, n: usize) {
        let voters = VoterSet::new((0..self.static_voters).map(|n| Voter {
            key: ReplicaKey { id: NodeId(n as i32), directory: None },
            endpoints: vec![endpoint(n)],
            ..Voter::default()
        }));
        let config = Config {
            node: NodeId(n as i32),
            directory: key(n).directory.expect("key should have a directory id"),
            cluster_id: "cluster".into(),
            listener: "CONTROLLER".into(),
            endpoints: vec![endpoint(n)],
            bootstrap: (0..self.static_voters).map(endpoint).collect(),
            is_controller: true,
            auto_join: false,
            timeouts: Timeouts::default(),
            limits: Limits { snapshot_chunk_max_bytes: 256, ..Limits::default() },
            seed: self.random,
        };
        let node = &mut self.nodes[n];
        let snapshot = node.disk.latest_snapshot().map(|id| id.offset);
        let mut voters = VoterHistory::new(voters, 0);
        for (offset, entry) in (0..).zip(&node.disk.entries) {
            entry.control.iter().for_each(|record| voters.apply(offset, record));
        }
        let initial =
            InitialState { election: node.disk.election, voters, high_watermark: snapshot };
        let (raft, actions) = Raft::start(config, initial, self.now, &node.disk);
        node.raft = Some(raft);
        self.execute(n, actions);
    }

    fn step(&mut self, n: usize, event: Event) {
        let node = &mut self.nodes[n];
        if let Some(raft) = node.raft.as_mut() {
            let actions = raft.step(self.now, &node.disk, event);
            self.execute(n, actions);
        }
    }

    fn flush(&mut self, n: usize) {
        let node = &mut self.nodes[n];
        node.flush_at = None;
        node.disk.flushed = node.disk.end_offset();
        let end_offset = node.disk.flushed;
        self.step(n, Event::Flushed { end_offset });
    }

    fn execute(&mut self, n: usize, actions: Vec<Action>) {
        let mut events = Vec::new();
        for action in actions {
            format!("{} {n} {action:?}", self.now).hash(&mut self.trace);
            // A crash may happen between any two actions.
            if self.faults.events > 0 && self.below(20_000) == 0 {
                return self.crash(n, 100);
            }
            self.execute_one(n, action, &mut events);
        }
        for event in events {
            self.step(n, event);
        }
    }

    fn execute_one(&mut self, n: usize, action: Action, events: &mut Vec<Event>) {
        match action {
            Action::Send { id, to, request, .. } => self.send(n, id, to, request),
            Action::Respond { token, response } => self.respond(token, response),
            Action::RespondFetch { token, read } => {
                let entries = &self.nodes[n].disk.entries;
                let to = entries.len().min(read.offset as usize + 8);
                let response = FetchResponse {
                    error: ErrorCode::NONE,
                    leadership: read.leadership,
                    high_watermark: read.high_watermark,
                    log_start_offset: read.log_start_offset,
                    body: FetchBody::Records(encode(&entries[read.offset as usize..to])),
                };
                self.respond(token, Response::Fetch(response));
            }
            Action::RespondSnapshot { token, read } => {
                let snapshots = &self.nodes[n].disk.snapshots;
                let (_, bytes) =
                    snapshots.iter().find(|(id, _)| *id == read.id).expect("snapshot should exist");
                let from = read.position as usize;
                let to = bytes.len().min(from + read.max_bytes as usize);
                let response = FetchSnapshotResponse {
                    error: ErrorCode::NONE,
                    leadership: read.leadership,
                    snapshot: read.id,
                    size: read.size,
                    position: read.position,
                    bytes: bytes.slice(from..to),
                };
                self.respond(token, Response::FetchSnapshot(response));
            }
            Action::HighWatermark { offset } => self.check_committed(n, offset),
            Action::LeaderChanged { epoch, leader } => {
                if leader == Some(NodeId(n as i32)) {
                    let first = *self.leaders.entry(epoch).or_insert(n);
                    assert_eq!(first, n, "two leaders in epoch {epoch}");
                }
            }
            Action::ShutdownComplete => {
                let now = self.now;
                self.nodes[n].raft = None;
                self.nodes[n].restart_at = now + 1_000_000;
            }
            Action::RejectProposal { .. } | Action::LeadershipEstablished { .. } => {}
            Action::Fatal(fault) => panic!("node {n}: {fault}"),
            other => self.change_disk(n, other, events),
        }
    }

    fn change_disk(&mut self, n: usize, action: Action, events: &mut Vec<Event>) {
        match action {
            Action::WriteQuorumState(election) => self.nodes[n].disk.election = election,
            Action::AppendControl { epoch, records } => {
                let entries = records
                    .into_iter()
                    .map(|record| Entry { epoch, data: Bytes::new(), control: Some(record) })
                    .collect();
                self.append(n, entries, events);
            }
            Action::Append { epoch, batch, .. } => {
                self.append(n, vec![Entry { epoch, data: batch, control: None }], events);
            }
            Action::AppendFetched { epoch, records } => {
                let entries = decode(records);
                assert!(entries.iter().all(|entry| entry.epoch <= epoch));
                self.append(n, entries, events);
            }
            Action::Truncate { end_offset } => {
                self.check_truncation(n, end_offset);
                self.nodes[n].disk.truncate(end_offset);
                events.push(Event::LogChanged { control: Vec::new() });
            }
            Action::Flush => {
                let delay = self.below(5);
                let at = self.now + delay;
                self.nodes[n].flush_at.get_or_insert(at);
            }
            Action::WriteSnapshot { id, position, bytes } => {
                let disk = &mut self.nodes[n].disk;
                if position == 0 {
                    disk.partial = Some((id, BytesMut::new()));
                }
                let (_, partial) =
                    disk.partial.as_mut().expect("a snapshot transfer should be in progress");
                assert_eq!(partial.len() as u64, position);
                partial.extend_from_slice(&bytes);
            }
            Action::InstallSnapshot { id } => {
                self.check_truncation(n, id.offset);
                let control = self.nodes[n].disk.install(id);
                events.push(Event::SnapshotInstalled { control });
            }
            other => panic!("expected a storage action, got {other:?}"),
        }
    }

    fn append(&mut self, n: usize, entries: Vec<Entry>, events: &mut Vec<Event>) {
        let disk = &mut self.nodes[n].disk;
        let mut control = Vec::new();
        for entry in entries {
            control.extend(entry.control.clone().map(|record| (disk.end_offset(), record)));
            disk.entries.push(entry);
        }
        events.push(Event::LogChanged { control });
    }

    /// Checks that truncating to `end_offset` drops no committed record.
    fn check_truncation(&self, n: usize, end_offset: i64) {
        let local = self.nodes[n].disk.entries.iter();
        let matched =
            local.zip(&self.committed).take_while(|(local, committed)| local == committed).count();
        assert!(
            matched as i64 <= end_offset,
            "node {n} drops committed records {end_offset}..{matched}"
        );
    }

    /// Checks that the node's committed records agree with those of all other nodes.
    fn check_committed(&mut self, n: usize, offset: i64) {
        let node = &mut self.nodes[n];
        assert!(offset > node.high_watermark, "high watermark of node {n} should increase");
        assert!(offset <= node.disk.end_offset());
        node.high_watermark = offset;
        let local = &node.disk.entries[..offset as usize];
        let shared = local.len().min(self.committed.len());
        assert_eq!(local[..shared], self.committed[..shared], "committed records differ");
        self.committed.extend_from_slice(&local[shared..]);
    }

    fn send(&mut self, n: usize, id: RequestId, to: Peer, request: Request) {
        let to = match to {
            Peer::Node(NodeId(node)) => node as usize,
            Peer::Bootstrap(node) => node,
        };
        let incarnation = self.nodes[n].incarnation;
        if self.below(1000) < self.faults.broken {
            self.post(to, n, |_, to| Message::Broken { to, id, incarnation });
        } else {
            self.post(n, to, |from, to| Message::Request { from, id, to, request });
        }
    }

    fn respond(&mut self, token: Token, response: Response) {
        if let Some((to, id, incarnation, from)) = self.tokens.remove(&token.0) {
            self.post(from, to, |_, to| Message::Response { to, id, incarnation, response });
        }
    }

    fn post(&mut self, from: usize, to: usize, make: impl FnOnce(usize, usize) -> Message) {
        let partitioned = self.isolated.contains(&from) || self.isolated.contains(&to);
        let lost = self.below(1000) < self.faults.lost;
        if partitioned || lost {
            return;
        }
        let message = make(from, to);
        let mut delay = 1 + self.below(5);
        if matches!(message, Message::Response { .. }) && self.below(1000) < self.faults.late {
            // Some arrive before the request times out, some after.
            delay += self.below(3_000);
        }
        self.sent += 1;
        self.messages.insert((self.now + delay, self.sent), message);
    }

    fn deliver(&mut self, message: Message) {
        match message {
            Message::Request { from, id, to, request } => {
                self.next_token += 1;
                let incarnation = self.nodes[from].incarnation;
                self.tokens.insert(self.next_token, (from, id, incarnation, to));
                let token = Token(self.next_token);
                self.step(to, Event::Request { token, request });
            }
            Message::Response { to, id, incarnation, response } => {
                if self.nodes[to].incarnation == incarnation {
                    self.step(to, Event::Response { id, response });
                }
            }
            Message::Broken { to, id, incarnation } => {
                if self.nodes[to].incarnation == incarnation {
                    self.step(to, Event::Unreachable { id });
                }
            }
        }
    }
}

fn endpoint(n: usize) -> Endpoint {
    Endpoint { listener: "CONTROLLER".into(), host: format!("node-{n}"), port: 9093 }
}

/// The replica key of node `n`.
fn key(n: usize) -> ReplicaKey {
    ReplicaKey::new(NodeId(n as i32), Uuid([n as u8 + 1; 16]))
}
