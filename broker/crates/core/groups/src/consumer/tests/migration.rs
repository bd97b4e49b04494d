use barnabas_wire::consumer_protocol::ConsumerProtocolAssignment;
use barnabas_wire::{Decoder, ErrorCode, Message};
use bytes::Bytes;

use super::{Consumer, describe, run_until_stable, set_topics, start};
use crate::fixture::{Fixture, GROUP, join, join_static, sync};
use crate::{Config, ConsumerConfig, Migration};

/// Counts the partitions in a classic assignment.
fn assigned(assignment: &Bytes) -> usize {
    let mut decoder = Decoder::new(assignment.slice(2..));
    let assignment = ConsumerProtocolAssignment::decode(&mut decoder, 3).unwrap();
    assignment.assigned_partitions.iter().map(|topic| topic.partitions.len()).sum()
}

/// A classic group of one member, whose leader has assigned nothing.
fn classic(fixture: &mut Fixture) -> String {
    let (member, ticket) = fixture.start_member();
    fixture.advance(10_000);
    assert_eq!(fixture.joined(ticket).unwrap().generation_id, 1);
    assert_eq!(fixture.sync_now(&sync(&member, 1, &[])).error_code, ErrorCode::NONE);
    member
}

/// Rejoins and syncs, as a classic consumer does on a rebalance.
fn rejoin(fixture: &mut Fixture, member: &str) -> (i32, usize) {
    let joined = fixture.join_now(&join(member));
    assert_eq!(joined.error_code, ErrorCode::NONE);
    let synced = fixture.sync_now(&sync(member, joined.generation_id, &[]));
    assert_eq!(synced.error_code, ErrorCode::NONE);
    (joined.generation_id, assigned(&synced.assignment))
}

#[test]
fn upgrades_and_downgrades_with_mixed_members() {
    let mut fixture = start();
    let member = classic(&mut fixture);
    let mut a = Consumer::new("a");
    assert_eq!(a.join(&mut fixture).error_code, ErrorCode::NONE);
    assert_eq!(describe(&fixture).members.len(), 2);
    assert_eq!(fixture.heartbeat(&member, 1), ErrorCode::REBALANCE_IN_PROGRESS);
    let (generation, partitions) = rejoin(&mut fixture, &member);
    assert_eq!(partitions, 2);
    assert_eq!(fixture.heartbeat(&member, generation), ErrorCode::NONE);
    a.heartbeat(&mut fixture);
    assert_eq!(a.partitions().len(), 2);

    // Only the classic member is left.
    assert_eq!(a.leave(&mut fixture, -1), ErrorCode::NONE);
    assert_eq!(fixture.state(), "PreparingRebalance");
    assert_eq!(fixture.heartbeat(&member, generation), ErrorCode::REBALANCE_IN_PROGRESS);
    assert_eq!(fixture.commit(&member, generation, 5), ErrorCode::NONE, "should accept the commit");
    assert!(fixture.coordinator.describe_consumer_group(GROUP).is_err());
    assert_eq!(fixture.replayed().describe_group(GROUP, 5).members.len(), 1);
}

#[test]
fn static_member_keeps_partitions_across_migration() {
    let mut fixture = start();
    let ticket = fixture.send_join(&join_static("", "one"), 9);
    fixture.advance(10_000);
    let old = fixture.joined(ticket).unwrap();
    fixture.sync_now(&sync(&old.member_id, old.generation_id, &[]));
    let mut a = Consumer::new_static("a", "one");
    assert_eq!(a.join(&mut fixture).error_code, ErrorCode::NONE);
    assert_eq!((describe(&fixture).members.len(), a.partitions().len()), (1, 4));

    assert_eq!(a.leave(&mut fixture, -2), ErrorCode::NONE);
    let rejoined = fixture.join_now(&join_static("", "one"));
    assert_eq!(fixture.state(), "Stable");
    let synced = fixture.sync_now(&sync(&rejoined.member_id, rejoined.generation_id, &[]));
    assert_eq!((synced.error_code, assigned(&synced.assignment)), (ErrorCode::NONE, 4));
}

#[test]
fn downgrade_rebalances_unreconciled_members() {
    let mut fixture = start();
    let mut a = Consumer::new_static("a", "one");
    a.join(&mut fixture);
    let member = fixture.join_now(&join("")).member_id;
    let (generation, partitions) = rejoin(&mut fixture, &member);
    assert_eq!(partitions, 0, "`a` still owns all partitions");
    a.heartbeat(&mut fixture);
    assert_eq!(a.leave(&mut fixture, -2), ErrorCode::NONE);
    assert_eq!(fixture.join_now(&join_static("", "one")).error_code, ErrorCode::NONE);
    assert_eq!(fixture.state(), "PreparingRebalance");
    assert_eq!(fixture.heartbeat(&member, generation), ErrorCode::REBALANCE_IN_PROGRESS);
}

#[test]
fn reassigns_partitions_of_last_classic_member() {
    let mut fixture = start();
    let member = classic(&mut fixture);
    let mut a = Consumer::new("a");
    a.join(&mut fixture);
    assert_eq!(fixture.leave(&[(&member, None)]).members[0].error_code, ErrorCode::NONE);
    run_until_stable(&mut fixture, &mut [&mut a]);
    assert_eq!(a.partitions().len(), 4);
}

#[test]
fn removes_classic_member_after_rejoin_timeout() {
    let mut fixture = start();
    let member = classic(&mut fixture);
    let mut a = Consumer::new("a");
    a.join(&mut fixture);
    for _ in 0..12 {
        let heartbeat = fixture.heartbeat(&member, 1);
        assert_eq!(heartbeat, ErrorCode::REBALANCE_IN_PROGRESS);
        a.heartbeat(&mut fixture);
        fixture.advance(5_000);
    }
    assert_eq!(fixture.heartbeat(&member, 1), ErrorCode::UNKNOWN_MEMBER_ID);
}

#[test]
fn enforces_migration_policy() {
    let migration = Migration { upgrades: false, downgrades: false };
    let consumer = ConsumerConfig { migration, ..ConsumerConfig::default() };
    let mut fixture = Fixture::with_config(Config { consumer, ..Config::default() });
    let member = classic(&mut fixture);
    let rejected = Consumer::new("a").join(&mut fixture);
    assert_eq!(rejected.error_code, ErrorCode::GROUP_ID_NOT_FOUND);
    assert_eq!(fixture.heartbeat(&member, 1), ErrorCode::NONE);
    // An empty group can change protocol regardless of the policy.
    fixture.leave(&[(&member, None)]);
    assert_eq!(Consumer::new("a").join(&mut fixture).error_code, ErrorCode::NONE);
    let inconsistent = ErrorCode::INCONSISTENT_GROUP_PROTOCOL;
    assert_eq!(fixture.join_now(&join("")).error_code, inconsistent);
}

#[test]
fn classic_members_rebalance_when_downgrade_is_disabled() {
    let migration = Migration { upgrades: true, downgrades: false };
    let consumer = ConsumerConfig { migration, ..ConsumerConfig::default() };
    let mut fixture = Fixture::with_config(Config { consumer, ..Config::default() });
    set_topics(&mut fixture, 1, &[("t", 4)]);
    let member = classic(&mut fixture);
    let mut a = Consumer::new("a");
    a.join(&mut fixture);
    let (generation, partitions) = rejoin(&mut fixture, &member);
    assert_eq!(partitions, 2);
    assert_eq!(a.leave(&mut fixture, -1), ErrorCode::NONE);
    assert_eq!(fixture.heartbeat(&member, generation), ErrorCode::NONE, "too early to assign");
    fixture.advance(1_000);
    assert_eq!(fixture.heartbeat(&member, generation), ErrorCode::REBALANCE_IN_PROGRESS);
    let (generation, partitions) = rejoin(&mut fixture, &member);
    assert_eq!(partitions, 4);
    assert_eq!(fixture.heartbeat(&member, generation), ErrorCode::NONE);
}

#[test]
fn converts_empty_consumer_group_to_classic() {
    let mut fixture = start();
    let mut a = Consumer::new("a");
    a.join(&mut fixture);
    a.leave(&mut fixture, -1);
    let members = fixture.stable_group(1);
    assert_eq!(members.len(), 1);
    assert_eq!(fixture.state(), "Stable");
    assert_eq!(fixture.replayed().describe_group(GROUP, 5).group_state, "Stable");
}
