//! Upgrade from a static to a dynamic quorum.

use super::*;
use crate::UpdateVoterRequest;

/// Statically configured voters 1 to 3.
fn static_voters() -> VoterHistory {
    let static_voter = |id| Voter {
        key: ReplicaKey { id: NodeId(id), directory: None },
        endpoints: vec![endpoint(id)],
        ..Voter::default()
    };
    VoterHistory::new(VoterSet::new([static_voter(1), static_voter(2), static_voter(3)]), 0)
}

/// A leader of static voters, which has committed a record of its epoch.
fn leader() -> Fixture {
    let election = ElectionState { epoch: Epoch(5), leader: None, voted: Some(key(1)) };
    let mut fixture = Fixture::with_voters(election, static_voters()).elected();
    let change = ControlRecord::LeaderChange(crate::LeaderChange::default());
    fixture.step(Event::LogChanged { control: vec![(10, change)] });
    fixture.fetch(2, 11, 5);
    fixture.fetch(3, 11, 5);
    assert_eq!(fixture.raft.high_watermark(), Some(11));
    fixture
}

fn follower() -> Fixture {
    let election = ElectionState { epoch: Epoch(5), leader: Some(NodeId(2)), voted: None };
    Fixture::with_voters(election, static_voters())
}

fn report(fixture: &mut Fixture, voter: Voter) -> ErrorCode {
    let cluster_id = Some("cluster".into());
    let request = UpdateVoterRequest { cluster_id, epoch: Epoch(5), voter };
    match fixture.send(Request::UpdateVoter(request)) {
        Some(Response::UpdateVoter(response)) => response.error,
        other => panic!("{other:?}"),
    }
}

fn upgrade(fixture: &mut Fixture) -> Option<Vec<ControlRecord>> {
    let event = Event::UpgradeKraftVersion { epoch: Epoch(5), version: 1 };
    fixture.step(event).into_iter().find_map(|action| match action {
        Action::AppendControl { records, .. } => Some(records),
        _ => None,
    })
}

fn append(fixture: &mut Fixture, records: Vec<ControlRecord>) {
    fixture.log.epochs.pop();
    fixture.log.epochs.push((5, 13));
    let control = (11..).zip(records).collect();
    fixture.step(Event::LogChanged { control });
    fixture.step(Event::Flushed { end_offset: 13 });
}

#[test]
fn upgrade_requires_all_directory_ids() {
    let mut fixture = leader();
    let missing =
        |ids: &[i32]| Err(UpgradeError::Missing(ids.iter().map(|id| NodeId(*id)).collect()));
    assert_eq!(fixture.raft.check_upgrade(1), missing(&[2, 3]));
    assert_eq!(upgrade(&mut fixture), None);
    assert_eq!(report(&mut fixture, voter(2)), ErrorCode::NONE);
    assert_eq!(fixture.raft.check_upgrade(1), missing(&[3]));
    assert_eq!(report(&mut fixture, voter(3)), ErrorCode::NONE);
    assert_eq!(fixture.raft.check_upgrade(1), Ok(true));
    assert_eq!(fixture.raft.check_upgrade(0), Ok(false));
    assert_eq!(fixture.raft.check_upgrade(2), Err(UpgradeError::Unknown(2)));
    assert!(fixture.raft.check_upgrade(1).is_ok(), "the check has no side effects");
    assert_eq!(
        UpgradeError::Missing(vec![NodeId(2), NodeId(3)]).to_string(),
        "the directory ids of voters 2, 3 are not known"
    );
}

#[test]
fn upgrade_appends_version_and_voters_atomically() {
    let mut fixture = leader();
    for id in [2, 3] {
        assert_eq!(report(&mut fixture, voter(id)), ErrorCode::NONE);
    }
    let records = upgrade(&mut fixture).expect("upgrade should append control records");
    let voters = VoterSet::new([voter(1), voter(2), voter(3)]);
    let expected = [ControlRecord::KraftVersion(1), ControlRecord::Voters(voters.clone())];
    assert_eq!(records, expected);
    assert_eq!(upgrade(&mut fixture), None, "a repeated upgrade should append nothing");
    append(&mut fixture, records);
    assert_eq!((fixture.raft.history().kraft_version(), fixture.raft.voters()), (1, &voters));
    fixture.fetch(2, 13, 5);
    assert_eq!(fixture.raft.high_watermark(), Some(13));
    assert_eq!(fixture.raft.role(), RoleName::Leader);
    assert_eq!(fixture.raft.check_upgrade(1), Ok(false));
    let rejected = Err(UpgradeError::Downgrade { from: 1, to: 0 });
    assert_eq!(fixture.raft.check_upgrade(0), rejected);
    // Truncation reverts the version and the voters together.
    fixture.raft.history.truncate(11);
    assert_eq!(fixture.raft.history().kraft_version(), 0);
    assert_eq!(fixture.raft.voters(), static_voters().voters());
}

#[test]
fn rejects_upgrade_unsupported_by_a_voter() {
    let mut fixture = leader();
    report(&mut fixture, voter(2));
    let old = Voter { kraft_version_max: 0, ..voter(3) };
    assert_eq!(report(&mut fixture, old), ErrorCode::NONE);
    let rejected = Err(UpgradeError::Unsupported(vec![NodeId(3)]));
    assert_eq!(fixture.raft.check_upgrade(1), rejected);
    assert_eq!(upgrade(&mut fixture), None);
}

#[test]
fn voter_must_report_a_new_directory_id() {
    let mut fixture = leader();
    report(&mut fixture, voter(2));
    report(&mut fixture, voter(3));
    let mut fetch = fetch_request(3, 5, 11, 5);
    let new_key = ReplicaKey::new(NodeId(3), Uuid([99; 16]));
    fetch.replica = Some(new_key);
    fixture.now += 1;
    fixture.step(Event::Request { token: Token(8), request: Request::Fetch(fetch) });
    assert_eq!(fixture.raft.check_upgrade(1), Err(UpgradeError::Missing(vec![NodeId(3)])));
    assert_eq!(report(&mut fixture, Voter { key: new_key, ..voter(3) }), ErrorCode::NONE);
    let records = upgrade(&mut fixture).expect("upgrade should append control records");
    assert!(matches!(&records[1], ControlRecord::Voters(voters) if voters.contains(&new_key)));
}

#[test]
fn rejects_invalid_voter_updates() {
    let mut fixture = leader();
    assert_eq!(report(&mut fixture, voter(4)), ErrorCode::VOTER_NOT_FOUND);
    let unreachable = Voter { endpoints: Vec::new(), ..voter(2) };
    assert_eq!(report(&mut fixture, unreachable), ErrorCode::INVALID_REQUEST);
    assert_eq!(report(&mut follower(), voter(3)), ErrorCode::NOT_LEADER_OR_FOLLOWER);
    assert!(matches!(follower().raft.check_upgrade(1), Err(UpgradeError::NotLeader)));
}

/// Ticks the follower and responds to its UpdateVoter with `error`. Returns the reported voter.
fn reports_at(fixture: &mut Fixture, now: u64, error: ErrorCode) -> Option<Voter> {
    fixture.now = now;
    if let Role::Follower(role) = &mut fixture.raft.role {
        role.fetch_timeout_at_ms = now + 1_000;
    }
    fixture.raft.connections.reset();
    let sent = fixture.step(Event::Tick).into_iter().find_map(|action| match action {
        Action::Send { id, request: Request::UpdateVoter(request), .. } => Some((id, request)),
        _ => None,
    });
    let (id, request) = sent?;
    let leadership =
        Leadership { epoch: Epoch(5), leader: Some(NodeId(2)), endpoint: Some(endpoint(2)) };
    let response = Response::UpdateVoter(crate::VoterChangeResponse { error, leadership });
    fixture.step(Event::Response { id, response });
    Some(request.voter)
}

#[test]
fn static_voter_reports_once_per_leader() {
    let mut fixture = follower();
    assert_eq!(reports_at(&mut fixture, 100, ErrorCode::NONE), None);
    // Errors are retried and are not fatal.
    for (now, error) in [(2_100, ErrorCode::REQUEST_TIMED_OUT), (4_200, ErrorCode::INVALID_REQUEST)]
    {
        assert_eq!(reports_at(&mut fixture, now, error), Some(voter(1)), "{now}");
        assert_eq!(fixture.raft.role(), RoleName::Follower);
    }
    assert_eq!(reports_at(&mut fixture, 6_300, ErrorCode::NONE), Some(voter(1)));
    assert_eq!(reports_at(&mut fixture, 9_000, ErrorCode::NONE), None);
}
