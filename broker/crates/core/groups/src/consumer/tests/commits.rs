use barnabas_wire::ErrorCode;
use barnabas_wire::api::offset_commit::OffsetCommitRequest;

use super::{Consumer, id, settle, start};
use crate::Step;
use crate::bench::{Bench, GROUP, commit};
use crate::error::GroupError;

/// An OffsetCommit for partition 0 of `t`.
fn request(member: &str, epoch: i32) -> OffsetCommitRequest {
    let mut request = commit(member, epoch, 5);
    request.topics[0].topic_id = id("t");
    request
}

fn commit_in(bench: &mut Bench, member: &str, epoch: i32, version: i16) -> ErrorCode {
    bench.commit_in(&request(member, epoch), version)
}

#[test]
fn a_member_commits_with_its_epoch_or_that_of_the_partition() {
    let mut bench = start();
    let (mut a, mut b) = (Consumer::new("a"), Consumer::new("b"));
    a.join(&mut bench);
    let first = a.epoch;
    b.join(&mut bench);
    settle(&mut bench, &mut [&mut a, &mut b]);
    assert!(a.epoch > first && a.partitions().contains(&0));
    assert_eq!(commit_in(&mut bench, "a", a.epoch, 9), ErrorCode::NONE);
    assert_eq!(commit_in(&mut bench, "a", first, 9), ErrorCode::NONE);
    assert_eq!(commit_in(&mut bench, "a", first - 1, 9), ErrorCode::STALE_MEMBER_EPOCH);
    assert_eq!(commit_in(&mut bench, "a", a.epoch + 1, 9), ErrorCode::STALE_MEMBER_EPOCH);
    assert_eq!(commit_in(&mut bench, "b", first, 9), ErrorCode::STALE_MEMBER_EPOCH);
    assert_eq!(commit_in(&mut bench, "x", first, 9), ErrorCode::UNKNOWN_MEMBER_ID);
    assert_eq!(commit_in(&mut bench, "a", a.epoch, 8), ErrorCode::UNSUPPORTED_VERSION);
}

#[test]
fn offsets_are_read_with_the_epoch_of_the_member_or_without_a_member() {
    let mut bench = start();
    let mut a = Consumer::new("a");
    a.join(&mut bench);
    let check = |member, epoch| bench.coordinator.check_fetch(GROUP, member, epoch);
    assert_eq!(check(None, -1), Ok(()));
    assert_eq!(check(Some("a"), a.epoch), Ok(()));
    assert_eq!(check(Some("a"), a.epoch + 1), Err(GroupError::StaleMemberEpoch));
    assert_eq!(check(Some("x"), 1), Err(GroupError::UnknownMemberId));
}

#[test]
fn an_empty_group_is_deleted_with_its_offsets() {
    let mut bench = start();
    let mut a = Consumer::new("a");
    a.join(&mut bench);
    commit_in(&mut bench, "a", a.epoch, 9);
    let mut step = Step::default();
    let early = bench.coordinator.delete_group(GROUP, &mut step);
    assert_eq!(early, Err(GroupError::NonEmptyGroup));
    a.leave(&mut bench, -1);
    assert_eq!(bench.coordinator.delete_group(GROUP, &mut step), Ok(()));
    bench.take(step);
    let replayed = bench.replayed();
    assert_eq!((replayed.groups_len(), replayed.offsets_len()), (0, 0));
}
