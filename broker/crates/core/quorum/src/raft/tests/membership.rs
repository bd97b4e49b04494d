//! Voter changes and leader failures.

use barnabas_wire::Uuid;

use super::super::membership::REJOIN_MS;
use super::*;
use crate::{AddVoterRequest, RemoveVoterRequest, RequestId};

/// A leader whose voters are in the log and committed.
fn leader() -> Fixture {
    let mut fixture = Fixture::leader();
    let voters = fixture.raft.voters().clone();
    fixture.step(Event::LogChanged { control: vec![(10, ControlRecord::Voters(voters))] });
    fetch(&mut fixture, 2, 11);
    assert_eq!(fixture.raft.high_watermark(), Some(11));
    fixture
}

fn fetch(fixture: &mut Fixture, id: i32, offset: i64) -> Vec<Action> {
    let request = FetchRequest {
        cluster_id: None,
        replica: Some(key(id)),
        epoch: Epoch(5),
        fetch_offset: offset,
        last_fetched_epoch: Epoch(5),
        max_wait_ms: 0,
        max_bytes: 1000,
        high_watermark: None,
    };
    fixture.step(Event::Request { token: Token(9), request: Request::Fetch(request) })
}

fn add(id: i32) -> Request {
    Request::AddVoter(AddVoterRequest {
        cluster_id: Some("cluster".into()),
        timeout_ms: 1_000,
        voter: voter(id),
        ack_when_committed: true,
    })
}

fn error(response: Option<Response>) -> Option<ErrorCode> {
    match response? {
        Response::AddVoter(response) | Response::RemoveVoter(response) => Some(response.error),
        other => panic!("{other:?}"),
    }
}

/// Puts the appended voters into the log, as the driver does.
fn append(fixture: &mut Fixture, actions: &[Action]) -> Vec<Action> {
    let records = actions.iter().find_map(|action| match action {
        Action::AppendControl { records, .. } => Some(records.clone()),
        _ => None,
    });
    let records = records.expect("leader should append a voters record");
    fixture.log.epochs.pop();
    fixture.log.epochs.push((5, 12));
    let control = records.into_iter().map(|record| (11, record)).collect();
    let mut actions = fixture.step(Event::LogChanged { control });
    actions.extend(fixture.step(Event::Flushed { end_offset: 12 }));
    actions
}

#[test]
fn adding_a_voter_requires_catch_up_and_commit() {
    let mut fixture = leader();
    assert_eq!(error(fixture.send(add(3))), Some(ErrorCode::DUPLICATE_VOTER));
    assert_eq!(error(fixture.send(add(4))), Some(ErrorCode::REQUEST_TIMED_OUT), "not caught up");
    fetch(&mut fixture, 4, 11);
    let actions = fixture.step(Event::Request { token: Token(7), request: add(4) });
    let appended = append(&mut fixture, &actions);
    assert!(
        fixture.raft.voters().by_id(NodeId(4)).is_some(),
        "voter set should apply before commit"
    );
    assert!(!appended.iter().any(|action| matches!(action, Action::Respond { .. })));
    assert_eq!(
        error(fixture.send(add(5))),
        Some(ErrorCode::REQUEST_TIMED_OUT),
        "concurrent changes should be rejected"
    );
    fetch(&mut fixture, 2, 12);
    // Two of four voters are not a majority.
    assert_eq!(fixture.raft.high_watermark(), Some(11));
    let actions = fetch(&mut fixture, 4, 12);
    let result = actions.into_iter().find_map(|action| match action {
        Action::Respond { token: Token(7), response } => Some(response),
        _ => None,
    });
    assert_eq!(error(result), Some(ErrorCode::NONE));
}

#[test]
fn adding_second_voter_resets_check_quorum() {
    let voters = VoterHistory::new(VoterSet::new([voter(1)]), 1);
    let stored = ElectionState { epoch: Epoch(4), leader: None, voted: None };
    let mut fixture = Fixture::with_voters(stored, voters);
    assert_eq!(fixture.raft.leading(), Some(Epoch(5)));
    fixture.log.epochs.push((5, 11));
    let alone = ControlRecord::Voters(fixture.raft.voters().clone());
    fixture.step(Event::LogChanged { control: vec![(10, alone)] });
    fixture.step(Event::Flushed { end_offset: 11 });
    fixture.now = 3_600_000;
    fetch(&mut fixture, 2, 11);
    let actions = fixture.step(Event::Request { token: Token(7), request: add(2) });
    append(&mut fixture, &actions);
    assert_eq!(fixture.raft.role(), RoleName::Leader, "the check quorum timer was reset");
    fixture.now += fixture.raft.check_quorum_ms() - 1;
    fixture.step(Event::Tick);
    assert_eq!(fixture.raft.role(), RoleName::Leader);
    fixture.now += 1;
    fixture.step(Event::Tick);
    assert_eq!(fixture.raft.role(), RoleName::Resigned, "check quorum expired");
}

#[test]
fn removed_leader_responds_and_resigns() {
    let mut fixture = leader();
    let remove = |key| Request::RemoveVoter(RemoveVoterRequest { cluster_id: None, key });
    let unknown = ReplicaKey::new(NodeId(2), Uuid([99; 16]));
    assert_eq!(error(fixture.send(remove(unknown))), Some(ErrorCode::VOTER_NOT_FOUND));
    let actions = fixture.step(Event::Request { token: Token(7), request: remove(key(1)) });
    append(&mut fixture, &actions);
    fetch(&mut fixture, 2, 12);
    assert_eq!(fixture.raft.role(), RoleName::Leader);
    let actions = fetch(&mut fixture, 3, 12);
    let result = actions.into_iter().find_map(|action| match action {
        Action::Respond { token: Token(7), response } => Some(response),
        _ => None,
    });
    assert_eq!(error(result), Some(ErrorCode::NONE));
    assert_eq!(fixture.raft.role(), RoleName::Resigned);
}

#[test]
fn removed_voter_delays_auto_join() {
    let mut fixture = Fixture::follower();
    fixture.raft.config.auto_join = true;
    fixture.log.epochs.push((5, 11));
    let others = VoterSet::new([voter(2), voter(3)]);
    fixture.step(Event::LogChanged { control: vec![(10, ControlRecord::Voters(others))] });
    fixture.step(Event::Flushed { end_offset: 11 });
    let mut joins_at = |now: u64| {
        fixture.now = now;
        fixture.raft.connections.reset();
        let sent = fixture.step(Event::Tick);
        sent.iter()
            .any(|action| matches!(action, Action::Send { request: Request::AddVoter(_), .. }))
    };
    assert!(!joins_at(5_000));
    assert!(!joins_at(REJOIN_MS - 1));
    assert!(joins_at(REJOIN_MS + 5_000));
}

/// The request in flight to the leader.
fn request_to_leader(fixture: &mut Fixture) -> RequestId {
    let actions = fixture.step(Event::Tick);
    let sent = actions.into_iter().find_map(|action| match action {
        Action::Send { id, to: Peer::Node(NodeId(2)), .. } => Some(id),
        _ => None,
    });
    sent.expect("node should send a request to the leader")
}

#[test]
fn exited_leader_is_replaced_before_fetch_timeout() {
    let mut fixture = Fixture::follower();
    fixture.now = 100;
    fixture.raft.connections.reset();
    let id = request_to_leader(&mut fixture);
    fixture.step(Event::Refused { id });
    assert_eq!(fixture.raft.role(), RoleName::Follower);
    assert!(fixture.vote(true, 5, (10, 4)).granted, "pre-votes are granted");
    fixture.now += 200;
    fixture.step(Event::Tick);
    assert_eq!(fixture.raft.role(), RoleName::Prospective);
}

#[test]
fn broken_connection_does_not_trigger_election() {
    let mut fixture = Fixture::follower();
    fixture.now = 100;
    fixture.raft.connections.reset();
    let id = request_to_leader(&mut fixture);
    fixture.step(Event::Unreachable { id });
    fixture.now += 500;
    fixture.step(Event::Tick);
    assert_eq!(fixture.raft.role(), RoleName::Follower);
}

#[test]
fn skips_pre_vote_if_unsupported() {
    let mut fixture = Fixture::follower();
    fixture.now = 60_000;
    fixture.raft.connections.reset();
    let id = request_to_leader(&mut fixture);
    assert_eq!(fixture.raft.role(), RoleName::Prospective);
    fixture.step(Event::Unsupported { id });
    assert_eq!(fixture.raft.role(), RoleName::Candidate);
}
