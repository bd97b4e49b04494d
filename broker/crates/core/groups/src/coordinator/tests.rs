use barnabas_wire::ErrorCode;
use barnabas_wire::api::list_groups::ListGroupsRequest;
use bytes::Bytes;

use crate::error::GroupError;
use crate::fixture::{Fixture, GROUP, SESSION_MS, join};
use crate::{Decoded, Events, GroupOutput, GroupProgress};

fn listed(fixture: &Fixture, states: &[&str], types: &[&str]) -> usize {
    let owned = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
    let request = ListGroupsRequest { states_filter: owned(states), types_filter: owned(types) };
    fixture.coordinator.list_groups(&request).len()
}

#[test]
fn groups_are_listed_by_state_and_type() {
    let mut fixture = Fixture::new();
    fixture.stable_group(1);
    let all = fixture.coordinator.list_groups(&ListGroupsRequest::default());
    assert_eq!((all[0].group_id.as_str(), all[0].group_state.as_str()), (GROUP, "Stable"));
    assert_eq!(
        (all[0].protocol_type.as_str(), all[0].group_type.as_str()),
        ("consumer", "classic")
    );
    assert_eq!(listed(&fixture, &["stable"], &[]), 1);
    assert_eq!(listed(&fixture, &["Empty", "Stable"], &["classic"]), 1);
    assert_eq!(listed(&fixture, &["Empty"], &[]), 0);
    assert_eq!(listed(&fixture, &[], &["consumer"]), 0);
}

#[test]
fn groups_offsets_and_rebalances_are_counted() {
    let mut fixture = Fixture::new();
    let members = fixture.stable_group(2);
    fixture.commit(&members[0], 1, 5);
    let stats = fixture.coordinator.stats();
    assert_eq!(stats.groups.into_iter().collect::<Vec<_>>(), [(("classic", "Stable"), 1)]);
    let events = Events { classic_rebalances: 1, offset_commits: 1, ..Events::default() };
    assert_eq!((stats.offsets, stats.events), (1, events));
    let topics = vec![("t".to_owned(), vec![(0, 5)])];
    let progress = GroupProgress {
        group: GROUP.to_owned(),
        members: 2,
        is_share: false,
        topics,
        subscribed: vec!["t".to_owned()],
    };
    assert_eq!(fixture.coordinator.progress(None, 10), [progress]);
    assert!(fixture.coordinator.progress(None, 0).is_empty());
    assert!(fixture.coordinator.progress(Some(GROUP), 10).is_empty());
    assert_eq!(
        fixture.replayed().stats().events,
        Events::default(),
        "replay must not count events"
    );
}

#[test]
fn describes_unknown_group_by_version() {
    let fixture = Fixture::new();
    let old = fixture.coordinator.describe_group("ghost", 5);
    assert_eq!((old.group_state.as_str(), old.error_code), ("Dead", ErrorCode::NONE));
    let new = fixture.coordinator.describe_group("ghost", 6);
    assert_eq!(new.error_code, ErrorCode::GROUP_ID_NOT_FOUND);
    assert!(new.error_message.is_some());
}

#[test]
fn deletes_only_empty_group_with_offsets() {
    let mut fixture = Fixture::new();
    let mut output = GroupOutput::default();
    let gone = fixture.coordinator.delete_group(GROUP, &mut output);
    assert_eq!(gone, Err(GroupError::GroupIdNotFound));
    let members = fixture.stable_group(1);
    fixture.commit(&members[0], 1, 5);
    let alive = fixture.coordinator.delete_group(GROUP, &mut output);
    assert_eq!(alive, Err(GroupError::NonEmptyGroup));
    fixture.leave(&[(&members[0], None)]);
    assert_eq!(fixture.coordinator.delete_group(GROUP, &mut output), Ok(()));
    fixture.collect_output(output);
    assert_eq!((fixture.coordinator.groups_len(), fixture.coordinator.offsets_len()), (0, 0));
    let replayed = fixture.replayed();
    assert_eq!((replayed.groups_len(), replayed.offsets_len()), (0, 0));
}

#[test]
fn restart_keeps_live_members_and_expires_others() {
    let mut fixture = Fixture::new();
    let members = fixture.stable_group(2);
    fixture.coordinator = fixture.replayed();
    let mut output = GroupOutput::default();
    fixture.coordinator.loaded(fixture.now_ms, &mut output);
    fixture.collect_output(output);
    assert_eq!(fixture.state(), "Stable");
    fixture.advance(i64::from(SESSION_MS) - 1);
    assert_eq!(fixture.heartbeat(&members[0], 1), ErrorCode::NONE);
    assert_eq!(fixture.commit(&members[0], 1, 7), ErrorCode::NONE);
    fixture.advance(1);
    assert_eq!(fixture.heartbeat(&members[0], 1), ErrorCode::REBALANCE_IN_PROGRESS);
    let ticket = fixture.send_join(&join(&members[0]), 9);
    assert_eq!(fixture.joined(ticket).unwrap().generation_id, 2);
}

#[test]
fn skips_unknown_record_types() {
    let mut fixture = Fixture::new();
    let read = fixture.coordinator.replay(Bytes::from_static(&[0, 24, 0, 1, b'g']), None).unwrap();
    assert_eq!(read, Decoded::Unknown { record_type: 24, version: None });
    assert_eq!(fixture.coordinator.groups_len(), 0);
}
