//! Static voters become voters of the log.

use super::*;
use crate::UpdateVoterRequest;

/// Voters 1 to 3 as the settings name them.
fn static_voters() -> VoterHistory {
    let named = |id| Voter {
        key: ReplicaKey { id: NodeId(id), directory: None },
        endpoints: vec![endpoint(id)],
        ..Voter::default()
    };
    VoterHistory::new(VoterSet::new([named(1), named(2), named(3)]), 0)
}

/// A leader of static voters, which has committed a record of its epoch.
fn leader() -> Fixture {
    let election = Election { epoch: Epoch(5), leader: None, voted: Some(key(1)) };
    let mut fixture = Fixture::with_voters(election, static_voters()).elected();
    let change = ControlRecord::LeaderChange(crate::LeaderChange::default());
    fixture.step(Event::LogChanged { control: vec![(10, change)] });
    fixture.fetch(2, 11, 5);
    fixture.fetch(3, 11, 5);
    assert_eq!(fixture.raft.high_watermark(), Some(11));
    fixture
}

fn follower() -> Fixture {
    let election = Election { epoch: Epoch(5), leader: Some(NodeId(2)), voted: None };
    Fixture::with_voters(election, static_voters())
}

fn report(fixture: &mut Fixture, voter: Voter) -> ErrorCode {
    let cluster_id = Some("cluster".into());
    let request = UpdateVoterRequest { cluster_id, epoch: Epoch(5), voter };
    match fixture.ask(Request::UpdateVoter(request)) {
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
fn an_upgrade_needs_to_know_every_voter_and_names_those_that_it_does_not() {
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
    assert!(fixture.raft.check_upgrade(1).is_ok(), "asking changes nothing");
    assert_eq!(
        UpgradeError::Missing(vec![NodeId(2), NodeId(3)]).to_string(),
        "the directory ids of voters 2, 3 are not known"
    );
}

#[test]
fn an_upgrade_puts_version_and_voters_into_the_log_together() {
    let mut fixture = leader();
    for id in [2, 3] {
        assert_eq!(report(&mut fixture, voter(id)), ErrorCode::NONE);
    }
    let records = upgrade(&mut fixture).expect("all is known");
    let voters = VoterSet::new([voter(1), voter(2), voter(3)]);
    let expected = [ControlRecord::KraftVersion(1), ControlRecord::Voters(voters.clone())];
    assert_eq!(records, expected);
    assert_eq!(upgrade(&mut fixture), None, "once");
    append(&mut fixture, records);
    assert_eq!((fixture.raft.history().kraft_version(), fixture.raft.voters()), (1, &voters));
    fixture.fetch(2, 13, 5);
    assert_eq!(fixture.raft.high_watermark(), Some(13));
    assert_eq!(fixture.raft.role(), RoleName::Leader);
    assert_eq!(fixture.raft.check_upgrade(1), Ok(false));
    let refused = Err(UpgradeError::Downgrade { from: 1, to: 0 });
    assert_eq!(fixture.raft.check_upgrade(0), refused);
    // What is not committed may be lost, both at once.
    fixture.raft.history.truncate(11);
    assert_eq!(fixture.raft.history().kraft_version(), 0);
    assert_eq!(fixture.raft.voters(), static_voters().voters());
}

#[test]
fn an_upgrade_is_refused_while_a_voter_cannot_follow() {
    let mut fixture = leader();
    report(&mut fixture, voter(2));
    let old = Voter { kraft_version_max: 0, ..voter(3) };
    assert_eq!(report(&mut fixture, old), ErrorCode::NONE);
    let refused = Err(UpgradeError::Unsupported(vec![NodeId(3)]));
    assert_eq!(fixture.raft.check_upgrade(1), refused);
    assert_eq!(upgrade(&mut fixture), None);
}

#[test]
fn a_voter_that_has_another_disk_by_now_has_to_report_it() {
    let mut fixture = leader();
    report(&mut fixture, voter(2));
    report(&mut fixture, voter(3));
    let mut fetch = fetch_request(3, 5, 11, 5);
    let elsewhere = ReplicaKey::new(NodeId(3), Uuid([99; 16]));
    fetch.replica = Some(elsewhere);
    fixture.now += 1;
    fixture.step(Event::Request { token: Token(8), request: Request::Fetch(fetch) });
    assert_eq!(fixture.raft.check_upgrade(1), Err(UpgradeError::Missing(vec![NodeId(3)])));
    assert_eq!(report(&mut fixture, Voter { key: elsewhere, ..voter(3) }), ErrorCode::NONE);
    let records = upgrade(&mut fixture).expect("all is known");
    assert!(matches!(&records[1], ControlRecord::Voters(voters) if voters.contains(&elsewhere)));
}

#[test]
fn reports_that_are_of_no_use_are_refused() {
    let mut fixture = leader();
    assert_eq!(report(&mut fixture, voter(4)), ErrorCode::VOTER_NOT_FOUND);
    let unreachable = Voter { endpoints: Vec::new(), ..voter(2) };
    assert_eq!(report(&mut fixture, unreachable), ErrorCode::INVALID_REQUEST);
    assert_eq!(report(&mut follower(), voter(3)), ErrorCode::NOT_LEADER_OR_FOLLOWER);
    assert!(matches!(follower().raft.check_upgrade(1), Err(UpgradeError::NotLeader)));
}

/// What the follower sends by itself at a time, answered with an error.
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
fn a_static_voter_reports_to_each_leader_once() {
    let mut fixture = follower();
    assert_eq!(reports_at(&mut fixture, 100, ErrorCode::NONE), None);
    // Whatever it answers: there is no need to stop for it.
    for (now, error) in [(2_100, ErrorCode::REQUEST_TIMED_OUT), (4_200, ErrorCode::INVALID_REQUEST)]
    {
        assert_eq!(reports_at(&mut fixture, now, error), Some(voter(1)), "{now}");
        assert_eq!(fixture.raft.role(), RoleName::Follower);
    }
    assert_eq!(reports_at(&mut fixture, 6_300, ErrorCode::NONE), Some(voter(1)));
    assert_eq!(reports_at(&mut fixture, 9_000, ErrorCode::NONE), None);
}
