use barnabas_wire::ErrorCode;

use super::{SourceOffset, SyncError};
use crate::fixture::{Fixture, GROUP, LINK, LINKED_VERSION, commit, id, set_topics};
use crate::{GroupError, GroupOutput};

const DAY_MS: i64 = 24 * 60 * 60 * 1_000;

fn start() -> Fixture {
    let mut fixture = Fixture::new();
    reload(&mut fixture, LINKED_VERSION);
    fixture
}

/// Moves the coordinator.
fn reload(fixture: &mut Fixture, topics_version: i64) {
    fixture.coordinator = fixture.replayed();
    set_topics(fixture, topics_version, &[("t", 2), ("local", 1)]);
    fixture.coordinator.loaded(fixture.now_ms, &mut GroupOutput::default());
}

fn source(offset: i64) -> SourceOffset<'static> {
    SourceOffset { topic: "t", topic_id: id("t"), partition: 1, offset, metadata: "m" }
}

/// Returns the number of records written.
fn sync(fixture: &mut Fixture, offsets: &[SourceOffset<'_>]) -> Result<usize, SyncError> {
    let mut output = GroupOutput::default();
    let result =
        fixture.coordinator.sync_offsets(LINK, GROUP, offsets, fixture.now_ms, &mut output);
    let written = output.records.len();
    fixture.collect_output(output);
    result.map(|()| written)
}

fn stored(fixture: &Fixture) -> Option<(i64, i32, &str)> {
    let stored = fixture.coordinator.offsets().get(GROUP, "t", 1)?;
    Some((stored.offset, stored.leader_epoch, stored.metadata.as_str()))
}

#[test]
fn writes_only_changes_in_either_direction() {
    let mut fixture = start();
    for (offset, written) in [(7, 1), (7, 0), (3, 1)] {
        assert_eq!(sync(&mut fixture, &[source(offset)]), Ok(written));
        reload(&mut fixture, LINKED_VERSION);
        assert_eq!(stored(&fixture), Some((offset, -1, "m")));
    }
}

#[test]
fn floor_replaces_only_missing_and_lower_offsets() {
    let (mut fixture, output) = (start(), &mut GroupOutput::default());
    for (floor, expected) in [(3, 3), (2, 3), (5, 5)] {
        fixture.coordinator.raise_offsets(LINK, GROUP, vec![source(floor)], 0, output).unwrap();
        assert_eq!(stored(&fixture), Some((expected, -1, "m")));
    }
}

#[test]
fn stores_all_offsets_or_none() {
    let (mut fixture, metadata) = (start(), "m".repeat(5_000));
    let offsets = [source(1), SourceOffset { partition: 0, metadata: &metadata, ..source(1) }];
    assert_eq!(sync(&mut fixture, &offsets), Err(SyncError::MetadataTooLarge(5_000)));
    assert_eq!((fixture.log.len(), fixture.coordinator.groups_len()), (0, 0));
}

#[test]
fn local_commit_stops_sync_until_group_is_deleted() {
    let mut fixture = start();
    let mut unrelated = commit("", -1, 1);
    unrelated.topics[0].name = "local".into();
    assert_eq!(fixture.send_commit(&unrelated, 8), ErrorCode::NONE);
    assert_eq!(sync(&mut fixture, &[source(7)]), Ok(1));

    assert_eq!(fixture.commit("", -1, 1), ErrorCode::NONE);
    fixture.advance(8 * DAY_MS);
    reload(&mut fixture, LINKED_VERSION);
    assert_eq!(sync(&mut fixture, &[source(8)]), Err(SyncError::Behind));
    for (offset, error) in [(0, SyncError::InUse), (2, SyncError::Behind)] {
        let offsets = [source(7), SourceOffset { partition: 0, ..source(offset) }];
        assert_eq!(sync(&mut fixture, &offsets), Err(error));
    }
    fixture.coordinator.delete_group(GROUP, &mut GroupOutput::default()).unwrap();
    assert_eq!(sync(&mut fixture, &[source(8)]), Ok(1));
}

#[test]
fn pauses_while_group_has_members() {
    let mut fixture = start();
    sync(&mut fixture, &[source(7)]).unwrap();
    let members = fixture.stable_group(1);
    for (offset, error) in [(6, SyncError::Behind), (7, SyncError::InUse), (8, SyncError::Behind)] {
        assert_eq!(sync(&mut fixture, &[source(offset)]), Err(error));
    }
    assert_eq!(stored(&fixture), Some((7, -1, "m")));
    fixture.leave(&[(members[0].as_str(), None)]);
    assert_eq!(sync(&mut fixture, &[source(8)]), Ok(1));
}

#[test]
fn retention_starts_when_topic_becomes_writable() {
    for had_members in [false, true] {
        let mut fixture = start();
        sync(&mut fixture, &[source(7)]).unwrap();
        if had_members {
            fixture.stable_group(1);
        }
        for (version, days, is_kept) in [(LINKED_VERSION, 8, true), (1, 6, true), (1, 2, false)] {
            reload(&mut fixture, version);
            fixture.advance(days * DAY_MS);
            assert_eq!(stored(&fixture).is_some(), is_kept, "{had_members} {days}");
        }
    }
}

#[test]
fn each_share_sync_fences_earlier_ones() {
    let mut fixture = start();
    let mut begin = |epoch: Option<i32>| {
        let mut output = GroupOutput::default();
        fixture.coordinator.sync_share_offsets(GROUP, epoch, &[source(7)], 0, &mut output)
    };
    let first = begin(None).unwrap();
    assert_eq!(first.start_offsets[&id("t")][&1], 7);
    assert_eq!(begin(None), Err(SyncError::Group(GroupError::RebalanceInProgress)));
    assert!(begin(Some(first.epoch)).unwrap().epoch > first.epoch);
    assert_eq!(sync(&mut fixture, &[source(7)]), Err(SyncError::OtherType));
}

fn confirm_gone(fixture: &mut Fixture) -> Result<(), SyncError> {
    let (now_ms, mut output) = (fixture.now_ms, GroupOutput::default());
    let is_listed = fixture.coordinator.expirable_groups(LINK, now_ms) == [GROUP];
    let result = fixture.coordinator.expire_synced_offsets(LINK, GROUP, now_ms, &mut output);
    assert_eq!(is_listed, !output.records.is_empty());
    fixture.collect_output(output);
    reload(fixture, LINKED_VERSION);
    result
}

#[test]
fn expires_only_if_group_is_gone_before_and_after_retention() {
    for returns in [false, true] {
        let mut fixture = start();
        sync(&mut fixture, &[source(7)]).unwrap();
        for days in [8, 6] {
            fixture.advance(days * DAY_MS);
            confirm_gone(&mut fixture).unwrap();
        }
        if returns {
            assert_eq!(sync(&mut fixture, &[source(7)]), Ok(1));
        }
        fixture.advance(2 * DAY_MS);
        assert!(stored(&fixture).is_some());
        confirm_gone(&mut fixture).unwrap();
        fixture.advance(DAY_MS);
        assert_eq!(stored(&fixture).is_some(), returns);
        assert_eq!(fixture.coordinator.groups_len(), usize::from(returns));
    }
}

#[test]
fn keeps_offsets_of_gone_group_that_is_used_here() {
    let mut fixture = start();
    sync(&mut fixture, &[source(7)]).unwrap();
    assert_eq!(fixture.commit("", -1, 1), ErrorCode::NONE);
    assert_eq!(confirm_gone(&mut fixture), Err(SyncError::InUse));
}
