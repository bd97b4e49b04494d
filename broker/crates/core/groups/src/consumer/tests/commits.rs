use barnabas_wire::ErrorCode;
use barnabas_wire::api::offset_commit::OffsetCommitRequest;

use super::{Consumer, id, run_until_stable, start};
use crate::GroupOutput;
use crate::error::GroupError;
use crate::fixture::{Fixture, GROUP, commit};

/// An OffsetCommit for partition 0 of `t`.
fn request(member: &str, epoch: i32) -> OffsetCommitRequest {
    let mut request = commit(member, epoch, 5);
    request.topics[0].topic_id = id("t");
    request
}

fn commit_in(fixture: &mut Fixture, member: &str, epoch: i32, version: i16) -> ErrorCode {
    fixture.send_commit(&request(member, epoch), version)
}

#[test]
fn commit_accepts_member_epoch_or_assignment_epoch() {
    let mut fixture = start();
    let (mut a, mut b) = (Consumer::new("a"), Consumer::new("b"));
    a.join(&mut fixture);
    let first = a.epoch;
    b.join(&mut fixture);
    run_until_stable(&mut fixture, &mut [&mut a, &mut b]);
    assert!(a.epoch > first && a.partitions().contains(&0));
    assert_eq!(commit_in(&mut fixture, "a", a.epoch, 9), ErrorCode::NONE);
    assert_eq!(commit_in(&mut fixture, "a", first, 9), ErrorCode::NONE);
    assert_eq!(commit_in(&mut fixture, "a", first - 1, 9), ErrorCode::STALE_MEMBER_EPOCH);
    assert_eq!(commit_in(&mut fixture, "a", a.epoch + 1, 9), ErrorCode::STALE_MEMBER_EPOCH);
    assert_eq!(commit_in(&mut fixture, "b", first, 9), ErrorCode::STALE_MEMBER_EPOCH);
    assert_eq!(commit_in(&mut fixture, "x", first, 9), ErrorCode::UNKNOWN_MEMBER_ID);
    assert_eq!(commit_in(&mut fixture, "a", a.epoch, 8), ErrorCode::UNSUPPORTED_VERSION);
}

#[test]
fn fetch_requires_current_epoch_from_members() {
    let mut fixture = start();
    let mut a = Consumer::new("a");
    a.join(&mut fixture);
    let check = |member, epoch| fixture.coordinator.check_fetch(GROUP, member, epoch);
    assert_eq!(check(None, -1), Ok(()));
    assert_eq!(check(Some("a"), a.epoch), Ok(()));
    assert_eq!(check(Some("a"), a.epoch + 1), Err(GroupError::StaleMemberEpoch));
    assert_eq!(check(Some("x"), 1), Err(GroupError::UnknownMemberId));
}

#[test]
fn deletes_empty_group_with_offsets() {
    let mut fixture = start();
    let mut a = Consumer::new("a");
    a.join(&mut fixture);
    commit_in(&mut fixture, "a", a.epoch, 9);
    let mut output = GroupOutput::default();
    let early = fixture.coordinator.delete_group(GROUP, &mut output);
    assert_eq!(early, Err(GroupError::NonEmptyGroup));
    a.leave(&mut fixture, -1);
    assert_eq!(fixture.coordinator.delete_group(GROUP, &mut output), Ok(()));
    fixture.collect_output(output);
    let replayed = fixture.replayed();
    assert_eq!((replayed.groups_len(), replayed.offsets_len()), (0, 0));
}
