use barnabas_wire::consumer_protocol::ConsumerProtocolAssignment;
use barnabas_wire::{Decoder, ErrorCode, Message};
use bytes::Bytes;

use super::{Consumer, describe, set_topics, settle, start};
use crate::bench::{Bench, GROUP, join, join_static, sync};
use crate::{Config, ConsumerConfig, Migration};

/// How many partitions a member with the classic protocol got.
fn assigned(assignment: &Bytes) -> usize {
    let mut decoder = Decoder::new(assignment.slice(2..));
    let assignment = ConsumerProtocolAssignment::decode(&mut decoder, 3).unwrap();
    assignment.assigned_partitions.iter().map(|topic| topic.partitions.len()).sum()
}

/// A classic group of one member, whose leader has assigned nothing.
fn classic(bench: &mut Bench) -> String {
    let (member, ticket) = bench.start_member();
    bench.wait(10_000);
    assert_eq!(bench.joined(ticket).unwrap().generation_id, 1);
    assert_eq!(bench.sync_now(&sync(&member, 1, &[])).error_code, ErrorCode::NONE);
    member
}

/// The member joins and syncs again, as its consumer does when it hears of a rebalance.
fn rejoin(bench: &mut Bench, member: &str) -> (i32, usize) {
    let joined = bench.join_now(&join(member));
    assert_eq!(joined.error_code, ErrorCode::NONE);
    let synced = bench.sync_now(&sync(member, joined.generation_id, &[]));
    assert_eq!(synced.error_code, ErrorCode::NONE);
    (joined.generation_id, assigned(&synced.assignment))
}

#[test]
fn members_of_both_protocols_share_a_group_on_its_way_and_back() {
    let mut bench = start();
    let member = classic(&mut bench);
    let mut a = Consumer::new("a");
    assert_eq!(a.join(&mut bench).error_code, ErrorCode::NONE);
    assert_eq!(describe(&bench).members.len(), 2);
    assert_eq!(bench.heartbeat(&member, 1), ErrorCode::REBALANCE_IN_PROGRESS);
    let (generation, partitions) = rejoin(&mut bench, &member);
    assert_eq!(partitions, 2);
    assert_eq!(bench.heartbeat(&member, generation), ErrorCode::NONE);
    a.beat(&mut bench);
    assert_eq!(a.partitions().len(), 2);

    // Only the classic member is left.
    assert_eq!(a.leave(&mut bench, -1), ErrorCode::NONE);
    assert_eq!(bench.state(), "PreparingRebalance");
    assert_eq!(bench.heartbeat(&member, generation), ErrorCode::REBALANCE_IN_PROGRESS);
    assert_eq!(bench.commit(&member, generation, 5), ErrorCode::NONE, "before it joins again");
    assert!(bench.coordinator.describe_consumer_group(GROUP).is_err());
    assert_eq!(bench.replayed().describe_group(GROUP, 5).members.len(), 1);
}

#[test]
fn a_static_member_keeps_its_partitions_when_it_changes_the_protocol() {
    let mut bench = start();
    let ticket = bench.send_join(&join_static("", "one"), 9);
    bench.wait(10_000);
    let old = bench.joined(ticket).unwrap();
    bench.sync_now(&sync(&old.member_id, old.generation_id, &[]));
    let mut a = Consumer::fixed("a", "one");
    assert_eq!(a.join(&mut bench).error_code, ErrorCode::NONE);
    assert_eq!((describe(&bench).members.len(), a.partitions().len()), (1, 4));

    assert_eq!(a.leave(&mut bench, -2), ErrorCode::NONE);
    let back = bench.join_now(&join_static("", "one"));
    assert_eq!(bench.state(), "Stable");
    let synced = bench.sync_now(&sync(&back.member_id, back.generation_id, &[]));
    assert_eq!((synced.error_code, assigned(&synced.assignment)), (ErrorCode::NONE, 4));
}

#[test]
fn a_member_that_waits_for_partitions_joins_again_when_the_group_becomes_classic() {
    let mut bench = start();
    let mut a = Consumer::fixed("a", "one");
    a.join(&mut bench);
    let member = bench.join_now(&join("")).member_id;
    let (generation, partitions) = rejoin(&mut bench, &member);
    assert_eq!(partitions, 0, "`a` still has all");
    a.beat(&mut bench);
    assert_eq!(a.leave(&mut bench, -2), ErrorCode::NONE);
    assert_eq!(bench.join_now(&join_static("", "one")).error_code, ErrorCode::NONE);
    assert_eq!(bench.state(), "PreparingRebalance");
    assert_eq!(bench.heartbeat(&member, generation), ErrorCode::REBALANCE_IN_PROGRESS);
}

#[test]
fn the_last_classic_member_leaves_a_consumer_group() {
    let mut bench = start();
    let member = classic(&mut bench);
    let mut a = Consumer::new("a");
    a.join(&mut bench);
    assert_eq!(bench.leave(&[(&member, None)]).members[0].error_code, ErrorCode::NONE);
    settle(&mut bench, &mut [&mut a]);
    assert_eq!(a.partitions().len(), 4);
}

#[test]
fn a_classic_member_that_does_not_join_again_is_removed() {
    let mut bench = start();
    let member = classic(&mut bench);
    let mut a = Consumer::new("a");
    a.join(&mut bench);
    for _ in 0..12 {
        let beat = bench.heartbeat(&member, 1);
        assert_eq!(beat, ErrorCode::REBALANCE_IN_PROGRESS);
        a.beat(&mut bench);
        bench.wait(5_000);
    }
    assert_eq!(bench.heartbeat(&member, 1), ErrorCode::UNKNOWN_MEMBER_ID);
}

#[test]
fn a_group_changes_its_protocol_only_if_the_policy_permits_it() {
    let migration = Migration { upgrades: false, downgrades: false };
    let consumer = ConsumerConfig { migration, ..ConsumerConfig::default() };
    let mut bench = Bench::with(Config { consumer, ..Config::default() });
    let member = classic(&mut bench);
    let refused = Consumer::new("a").join(&mut bench);
    assert_eq!(refused.error_code, ErrorCode::GROUP_ID_NOT_FOUND);
    assert_eq!(bench.heartbeat(&member, 1), ErrorCode::NONE);
    // Without members, nothing keeps a group from it.
    bench.leave(&[(&member, None)]);
    assert_eq!(Consumer::new("a").join(&mut bench).error_code, ErrorCode::NONE);
    let inconsistent = ErrorCode::INCONSISTENT_GROUP_PROTOCOL;
    assert_eq!(bench.join_now(&join("")).error_code, inconsistent);
}

#[test]
fn classic_members_get_what_others_leave_in_a_group_that_may_not_become_classic() {
    let migration = Migration { upgrades: true, downgrades: false };
    let consumer = ConsumerConfig { migration, ..ConsumerConfig::default() };
    let mut bench = Bench::with(Config { consumer, ..Config::default() });
    set_topics(&mut bench, 1, &[("t", 4)]);
    let member = classic(&mut bench);
    let mut a = Consumer::new("a");
    a.join(&mut bench);
    let (generation, partitions) = rejoin(&mut bench, &member);
    assert_eq!(partitions, 2);
    assert_eq!(a.leave(&mut bench, -1), ErrorCode::NONE);
    assert_eq!(bench.heartbeat(&member, generation), ErrorCode::NONE, "too early to assign");
    bench.wait(1_000);
    assert_eq!(bench.heartbeat(&member, generation), ErrorCode::REBALANCE_IN_PROGRESS);
    let (generation, partitions) = rejoin(&mut bench, &member);
    assert_eq!(partitions, 4);
    assert_eq!(bench.heartbeat(&member, generation), ErrorCode::NONE);
}

#[test]
fn an_empty_consumer_group_becomes_a_classic_one() {
    let mut bench = start();
    let mut a = Consumer::new("a");
    a.join(&mut bench);
    a.leave(&mut bench, -1);
    let members = bench.stable(1);
    assert_eq!(members.len(), 1);
    assert_eq!(bench.state(), "Stable");
    assert_eq!(bench.replayed().describe_group(GROUP, 5).group_state, "Stable");
}
