//! A follower's Fetch and FetchSnapshot requests with bootstrap servers, late responses and slow
//! links.

use super::*;
use crate::FetchSnapshotResponse;

const SNAPSHOT: LogPosition = LogPosition { offset: 20, epoch: Epoch(5) };
const DIVERGING: FetchBody = FetchBody::Diverging(LogPosition { offset: 7, epoch: Epoch(4) });

/// The only request among the actions.
fn sent(actions: &[Action]) -> Option<(RequestId, Peer, Request)> {
    let mut requests = actions.iter().filter_map(|action| match action {
        Action::Send { id, to, request, .. } => Some((*id, *to, request.clone())),
        _ => None,
    });
    let request = requests.next();
    assert_eq!(requests.next(), None);
    request
}

fn leadership() -> Leadership {
    Leadership { epoch: Epoch(5), leader: Some(NodeId(2)), endpoint: Some(endpoint(2)) }
}

impl Fixture {
    fn respond(&mut self, id: RequestId, body: FetchBody) -> Vec<Action> {
        let (error, leadership) = (ErrorCode::NONE, leadership());
        let response =
            FetchResponse { error, leadership, high_watermark: -1, log_start_offset: 0, body };
        self.step(Event::Response { id, response: Response::Fetch(response) })
    }

    /// Responds with the first chunk of [`SNAPSHOT`], whose size is 100 bytes.
    fn respond_chunk(&mut self, id: RequestId, bytes: &'static [u8]) -> Vec<Action> {
        let response = FetchSnapshotResponse {
            error: ErrorCode::NONE,
            leadership: leadership(),
            snapshot: SNAPSHOT,
            size: 100,
            position: 0,
            bytes: Bytes::from_static(bytes),
        };
        self.step(Event::Response { id, response: Response::FetchSnapshot(response) })
    }

    /// Fails requests until one goes to a bootstrap server that is the leader.
    fn fetch_from_bootstrap(&mut self, mut id: RequestId) -> RequestId {
        self.raft.config.bootstrap = vec![endpoint(2)];
        for _ in 0..50 {
            let mut actions = self.step(Event::Unreachable { id });
            if sent(&actions).is_none() {
                self.now += 20;
                actions = self.step(Event::Tick);
            }
            match sent(&actions).unwrap() {
                (id, Peer::Bootstrap(_), _) => return id,
                (next, ..) => id = next,
            }
        }
        panic!("no Fetch went to the bootstrap server");
    }

    /// A follower that has 3 bytes of [`SNAPSHOT`], and its request for more.
    fn amid_snapshot(now: u64) -> (Self, RequestId) {
        let mut fixture = Self::follower();
        let (id, ..) = sent(&fixture.fetched(-1, FetchBody::Snapshot(SNAPSHOT))).unwrap();
        fixture.now = now;
        let (id, ..) = sent(&fixture.respond_chunk(id, b"abc")).unwrap();
        (fixture, id)
    }
}

fn position(actions: &[Action]) -> i64 {
    match sent(actions) {
        Some((_, _, Request::FetchSnapshot(request))) => request.position,
        other => panic!("expected a FetchSnapshot request, got {other:?}"),
    }
}

#[test]
fn only_one_fetch_is_in_flight_across_peers() {
    let mut fixture = Fixture::follower();
    let first = fixture.in_flight();
    let id = fixture.fetch_from_bootstrap(first);
    fixture.now += 500;
    assert_eq!(sent(&fixture.step(Event::Tick)), None);
    let actions = fixture.respond(id, FetchBody::Records(Bytes::new()));
    assert_eq!(sent(&actions).unwrap().1, Peer::Node(NodeId(2)));
}

#[test]
fn voter_retries_leader_before_other_peers() {
    let mut fixture = Fixture::follower();
    let id = fixture.in_flight();
    assert_eq!(sent(&fixture.step(Event::Unreachable { id })), None);
    fixture.now += 20;
    let (id, to, _) = sent(&fixture.step(Event::Tick)).unwrap();
    assert_eq!(to, Peer::Node(NodeId(2)));
    assert_eq!(sent(&fixture.step(Event::Unreachable { id })).unwrap().1, Peer::Node(NodeId(3)));
}

#[test]
fn observer_skips_failed_leader_in_bootstrap_servers() {
    let election = ElectionState { epoch: Epoch(5), leader: Some(NodeId(2)), voted: None };
    let voters = VoterHistory::new(VoterSet::new([voter(2), voter(3)]), 1);
    let mut fixture = Fixture::with_voters(election, voters);
    fixture.raft.config.bootstrap = vec![endpoint(2), endpoint(3)];
    let (mut id, mut peers) = (fixture.in_flight(), Vec::new());
    for _ in 0..20 {
        let mut actions = fixture.step(Event::Unreachable { id });
        if sent(&actions).is_none() {
            fixture.now += 20;
            actions = fixture.step(Event::Tick);
        }
        let (next, to, _) = sent(&actions).unwrap();
        id = next;
        peers.push(to);
    }
    assert!(peers.contains(&Peer::Bootstrap(1)), "{peers:?}");
    assert!(!peers.contains(&Peer::Bootstrap(0)), "{peers:?}");
}

#[test]
fn ignores_response_after_timeout() {
    for body in [DIVERGING, FetchBody::Snapshot(SNAPSHOT)] {
        let mut fixture = Fixture::follower();
        fixture.raft.config.timeouts.request_ms = 100;
        let late = fixture.in_flight();
        fixture.now = 100;
        fixture.step(Event::Tick);
        fixture.now = 120;
        assert!(sent(&fixture.step(Event::Tick)).is_some());
        assert_eq!(fixture.respond(late, body), []);
        assert!(!fixture.raft.is_fetching_snapshot());
    }
}

#[test]
fn ignores_response_after_role_change() {
    for body in [DIVERGING, FetchBody::Snapshot(SNAPSHOT)] {
        let mut fixture = Fixture::follower();
        let late = fixture.in_flight();
        fixture.raft.become_prospective(0);
        fixture.raft.abandon_pre_vote(0);
        assert!(sent(&fixture.step(Event::Tick)).is_some());
        assert_eq!(fixture.respond(late, body), []);
        assert!(!fixture.raft.is_fetching_snapshot());
    }
}

#[test]
fn rejects_snapshot_below_high_watermark() {
    let mut fixture = Fixture::follower();
    fixture.fetched(9, FetchBody::Records(Bytes::new()));
    let actions = fixture.fetched(9, FetchBody::Snapshot(LogPosition { offset: 8, ..SNAPSHOT }));
    assert!(matches!(actions[..], [Action::Fatal(_)]), "{actions:?}");
}

#[test]
fn resumes_transfer_after_failed_request_or_pre_vote() {
    let (mut fixture, id) = Fixture::amid_snapshot(0);
    let id = fixture.fetch_from_bootstrap(id);
    fixture.now += 20;
    assert_eq!(position(&fixture.respond(id, FetchBody::Snapshot(SNAPSHOT))), 3);
    fixture.raft.become_prospective(fixture.now);
    assert!(fixture.raft.is_fetching_snapshot());
    fixture.raft.abandon_pre_vote(fixture.now);
    assert_eq!(position(&fixture.step(Event::Tick)), 3);
}

#[test]
fn aborts_transfer_on_empty_chunk() {
    let mut fixture = Fixture::follower();
    let (id, ..) = sent(&fixture.fetched(-1, FetchBody::Snapshot(SNAPSHOT))).unwrap();
    assert_eq!(fixture.respond_chunk(id, b""), []);
    assert!(!fixture.raft.is_fetching_snapshot());
}

#[test]
fn ignores_probe_timeout_during_snapshot_transfer() {
    let (mut fixture, _) = Fixture::amid_snapshot(1_000);
    fixture.now = 1_400;
    fixture.step(Event::Unresponsive { node: NodeId(2) });
    assert_eq!(election_at(&fixture), Some(3_000));
}

#[test]
fn longer_fetch_timeout_tolerates_longer_stall() {
    let mut fixture = Fixture::follower();
    fixture.raft.config.timeouts =
        Timeouts { fetch_ms: 20_000, request_ms: 20_000, ..Timeouts::default() };
    fixture.fetched(-1, FetchBody::Records(Bytes::new()));
    fixture.now = 1_600;
    fixture.step(Event::Unresponsive { node: NodeId(2) });
    assert_eq!(election_at(&fixture), Some(20_000));
    fixture.now = 9_000;
    fixture.step(Event::Unresponsive { node: NodeId(2) });
    assert_eq!(election_at(&fixture), Some(10_030));
}

#[test]
fn reduces_fetch_size_after_timeout() {
    let size = |actions: Vec<Action>| match sent(&actions) {
        Some((id, _, Request::Fetch(request))) => (id, request.max_bytes),
        other => panic!("expected a Fetch request, got {other:?}"),
    };
    let mut fixture = Fixture::follower();
    fixture.raft.config.timeouts.request_ms = 100;
    fixture.now = 100;
    fixture.step(Event::Tick);
    fixture.now = 120;
    let (id, bytes) = size(fixture.step(Event::Tick));
    assert_eq!(bytes, 1 << 18);
    let (_, bytes) = size(fixture.respond(id, FetchBody::Records(Bytes::new())));
    assert_eq!(bytes, 1 << 19, "a fast response raises the size again");
}
