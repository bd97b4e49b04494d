use std::collections::BTreeMap;

use barnabas_wire::api::offset_commit::OffsetCommitRequest;
use barnabas_wire::api::offset_delete::{
    OffsetDeleteRequest, OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use barnabas_wire::api::offset_fetch::OffsetFetchRequestTopics;
use barnabas_wire::{ErrorCode, Uuid};

use crate::GroupOutput;
use crate::coordinator::Coordinator;
use crate::fixture::{Fixture, GROUP, commit, join_with, sync};
use crate::output::Client;

const DAY_MS: i64 = 24 * 60 * 60 * 1_000;
const CHECK_MS: i64 = 600_000;

fn offset_of(coordinator: &Coordinator, topic: &str) -> i64 {
    offset_by_id(coordinator, topic, Uuid::ZERO)
}

fn offset_by_id(coordinator: &Coordinator, topic: &str, topic_id: Uuid) -> i64 {
    let requested =
        OffsetFetchRequestTopics { name: topic.into(), topic_id, partition_indexes: vec![0] };
    let topics = coordinator.latest_offsets(GROUP).fetch(&[requested]);
    assert_eq!(topics[0].partitions[0].error_code, ErrorCode::NONE);
    topics[0].partitions[0].committed_offset
}

#[test]
fn commits_and_fetches_without_membership() {
    let mut fixture = Fixture::new();
    assert_eq!(offset_of(&fixture.coordinator, "t"), -1);
    assert_eq!(fixture.commit("", -1, 42), ErrorCode::NONE);
    assert_eq!(offset_of(&fixture.coordinator, "t"), 42);
    assert_eq!(offset_of(&fixture.coordinator, "other"), -1);
    assert_eq!(offset_of(&fixture.replayed(), "t"), 42);
    assert_eq!(fixture.coordinator.latest_offsets(GROUP).fetch_all(|_| Uuid::ZERO).len(), 1);
    assert_eq!(fixture.state(), "Empty");
}

#[test]
fn rejects_non_member_commit_to_active_group() {
    let mut fixture = Fixture::new();
    let members = fixture.stable_group(1);
    assert_eq!(fixture.commit("", -1, 1), ErrorCode::UNKNOWN_MEMBER_ID);
    assert_eq!(fixture.commit("ghost", 1, 1), ErrorCode::UNKNOWN_MEMBER_ID);
    assert_eq!(fixture.commit(&members[0], 0, 1), ErrorCode::ILLEGAL_GENERATION);
    assert_eq!(fixture.commit(&members[0], 1, 1), ErrorCode::NONE);
}

#[test]
fn remembers_only_commits_of_standalone_consumers() {
    let mut fixture = Fixture::new();
    fixture.commit("", -1, 5);
    let first_ms = fixture.now_ms;
    fixture.advance(1_000);
    for id in ["barnabas", "console", "adminclient-1"] {
        let client = Client { id: id.to_owned(), version: 8, ..Client::default() };
        let (reset, mut output) = (commit("", -1, 0), GroupOutput::default());
        let _ = fixture.coordinator.commit_offsets(&reset, &client, fixture.now_ms, &mut output);
        fixture.collect_output(output);
    }
    assert_eq!(offset_of(&fixture.coordinator, "t"), 0);
    assert_eq!(fixture.coordinator.standalone_commit_ms(GROUP), Some(first_ms));
    fixture.advance(8 * DAY_MS);
    assert_eq!(fixture.coordinator.standalone_commit_ms(GROUP), None, "the group has expired");

    let mut fixture = Fixture::new();
    let members = fixture.stable_group(1);
    assert_eq!(fixture.commit(&members[0], 1, 1), ErrorCode::NONE);
    assert_eq!(fixture.commit("", -1, 1), ErrorCode::UNKNOWN_MEMBER_ID);
    assert_eq!(fixture.coordinator.standalone_commit_ms(GROUP), None);
}

#[test]
fn rejects_generation_for_unknown_group() {
    let mut fixture = Fixture::new();
    assert_eq!(fixture.commit("ghost", 1, 1), ErrorCode::ILLEGAL_GENERATION);
    let request = commit("ghost", 1, 1);
    assert_eq!(fixture.send_commit(&request, 9), ErrorCode::GROUP_ID_NOT_FOUND);
}

#[test]
fn rejects_commit_while_completing_rebalance() {
    let mut fixture = Fixture::new();
    let (member, _) = fixture.start_member();
    fixture.advance(3_000);
    assert_eq!(fixture.commit(&member, 1, 1), ErrorCode::REBALANCE_IN_PROGRESS);
    fixture.sync_now(&sync(&member, 1, &[]));
    assert_eq!(fixture.commit(&member, 1, 1), ErrorCode::NONE);
}

#[test]
fn commits_keep_the_session_alive() {
    let mut fixture = Fixture::new();
    let members = fixture.stable_group(1);
    for offset in 0..5 {
        fixture.advance(9_000);
        assert_eq!(fixture.commit(&members[0], 1, offset), ErrorCode::NONE);
    }
    assert_eq!(fixture.heartbeat(&members[0], 1), ErrorCode::NONE);
}

#[test]
fn rejects_oversized_metadata() {
    let mut fixture = Fixture::new();
    let mut request = commit("", -1, 1);
    request.topics[0].partitions[0].committed_metadata = Some("x".repeat(4_096));
    assert_eq!(fixture.send_commit(&request, 8), ErrorCode::NONE);
    request.topics[0].partitions[0].committed_metadata = Some("x".repeat(4_097));
    assert_eq!(fixture.send_commit(&request, 8), ErrorCode::OFFSET_METADATA_TOO_LARGE);
    let fetched = fixture.coordinator.latest_offsets(GROUP).fetch_all(|_| Uuid::ZERO);
    assert_eq!(fetched[0].partitions[0].metadata.as_ref().unwrap().len(), 4_096);
}

#[test]
fn ignores_offsets_of_recreated_topic() {
    let mut fixture = Fixture::new();
    let mut request = commit("", -1, 5);
    request.topics[0].topic_id = Uuid([1; 16]);
    fixture.send_commit(&request, 10);
    assert_eq!(offset_by_id(&fixture.coordinator, "t", Uuid([1; 16])), 5);
    assert_eq!(offset_by_id(&fixture.coordinator, "t", Uuid([2; 16])), -1);
    assert_eq!(offset_by_id(&fixture.replayed(), "t", Uuid([1; 16])), 5);
    assert_eq!(fixture.coordinator.latest_offsets(GROUP).fetch_all(|_| Uuid([1; 16])).len(), 1);
    assert_eq!(fixture.coordinator.latest_offsets(GROUP).fetch_all(|_| Uuid([2; 16])), []);
}

#[test]
fn expires_standalone_offsets_from_commit_time() {
    let mut fixture = Fixture::new();
    fixture.commit("", -1, 5);
    fixture.advance(7 * DAY_MS - CHECK_MS);
    assert_eq!(offset_of(&fixture.coordinator, "t"), 5);
    fixture.advance(2 * CHECK_MS);
    assert_eq!(offset_of(&fixture.coordinator, "t"), -1);
    assert_eq!(fixture.coordinator.groups_len(), 0, "the group is deleted with its offsets");
    let replayed = fixture.replayed();
    assert_eq!((replayed.groups_len(), replayed.offsets_len()), (0, 0));
}

#[test]
fn expires_offsets_after_group_becomes_empty() {
    let mut fixture = Fixture::new();
    let members = fixture.stable_group(1);
    fixture.commit(&members[0], 1, 5);
    for _ in 0..(8 * DAY_MS / 9_000) {
        fixture.advance(9_000);
        fixture.heartbeat(&members[0], 1);
    }
    fixture.leave(&[(&members[0], None)]);
    fixture.advance(7 * DAY_MS - CHECK_MS);
    assert_eq!(offset_of(&fixture.coordinator, "t"), 5);
    fixture.advance(2 * CHECK_MS);
    assert_eq!(offset_of(&fixture.coordinator, "t"), -1);
}

#[test]
fn expires_only_unsubscribed_topics_of_active_group() {
    let mut fixture = Fixture::new();
    let members = fixture.stable_group(1);
    fixture.commit(&members[0], 1, 5);
    let mut other = commit(&members[0], 1, 6);
    other.topics[0].name = "unsubscribed".into();
    fixture.send_commit(&other, 8);
    for _ in 0..(8 * DAY_MS / 9_000) {
        fixture.advance(9_000);
        fixture.heartbeat(&members[0], 1);
    }
    assert_eq!(offset_of(&fixture.coordinator, "t"), 5);
    assert_eq!(offset_of(&fixture.coordinator, "unsubscribed"), -1);
}

#[test]
fn explicit_retention_survives_restart() {
    let mut fixture = Fixture::new();
    let request = OffsetCommitRequest { retention_time_ms: DAY_MS, ..commit("", -1, 5) };
    fixture.send_commit(&request, 4);
    assert_eq!(fixture.log[0].value.as_ref().unwrap()[..2], [0, 1], "written as version 1");
    fixture.coordinator = fixture.replayed();
    fixture.coordinator.loaded(0, &mut GroupOutput::default());
    fixture.advance(DAY_MS + CHECK_MS);
    assert_eq!(offset_of(&fixture.coordinator, "t"), -1);
}

fn delete(fixture: &mut Fixture, topic: &str) -> (ErrorCode, Option<ErrorCode>) {
    let request = OffsetDeleteRequest {
        group_id: GROUP.into(),
        topics: vec![OffsetDeleteRequestTopic {
            name: topic.into(),
            partitions: vec![OffsetDeleteRequestPartition { partition_index: 0 }],
        }],
    };
    let mut output = GroupOutput::default();
    let response = fixture.coordinator.delete_offsets(&request, &mut output);
    fixture.collect_output(output);
    let partition = response.topics.first().map(|topic| topic.partitions[0].error_code);
    (response.error_code, partition)
}

#[test]
fn offsets_are_deleted_unless_in_use() {
    let mut fixture = Fixture::new();
    assert_eq!(delete(&mut fixture, "t"), (ErrorCode::GROUP_ID_NOT_FOUND, None));
    let members = fixture.stable_group(1);
    fixture.commit(&members[0], 1, 5);
    let subscribed = (ErrorCode::NONE, Some(ErrorCode::GROUP_SUBSCRIBED_TO_TOPIC));
    assert_eq!(delete(&mut fixture, "t"), subscribed);
    fixture.leave(&[(&members[0], None)]);
    assert_eq!(delete(&mut fixture, "t"), (ErrorCode::NONE, Some(ErrorCode::NONE)));
    assert_eq!(offset_of(&fixture.coordinator, "t"), -1);
    assert_eq!(offset_of(&fixture.replayed(), "t"), -1);
}

#[test]
fn rejects_offset_delete_for_active_non_consumer_group() {
    let mut fixture = Fixture::new();
    let connect = |member: &str| {
        let mut request = join_with(member, &[("range", &[])]);
        request.protocol_type = "connect".into();
        request
    };
    let member = fixture.join_now(&connect("")).member_id;
    fixture.send_join(&connect(&member), 9);
    fixture.advance(3_000);
    assert_eq!(delete(&mut fixture, "t"), (ErrorCode::NON_EMPTY_GROUP, None));
}

#[test]
fn topic_deletion_removes_offsets() {
    let mut fixture = Fixture::new();
    fixture.commit("", -1, 5);
    let mut output = GroupOutput::default();
    let deleted = |id: u8| BTreeMap::from([(Uuid([id; 16]), "t".to_owned())]);
    fixture.coordinator.topics_deleted(&deleted(1), 0, &mut output);
    fixture.collect_output(output);
    assert_eq!(offset_of(&fixture.coordinator, "t"), -1);
    assert_eq!(offset_of(&fixture.replayed(), "t"), -1);
    // The topic is recreated and gets a commit before the coordinator sees the deletion.
    let mut request = commit("", -1, 7);
    request.topics[0].topic_id = Uuid([2; 16]);
    assert_eq!(fixture.send_commit(&request, 9), ErrorCode::NONE);
    for (id, expected) in [(1, 7), (2, -1)] {
        let mut output = GroupOutput::default();
        fixture.coordinator.topics_deleted(&deleted(id), 0, &mut output);
        fixture.collect_output(output);
        assert_eq!(offset_of(&fixture.coordinator, "t"), expected);
    }
}

#[test]
fn wall_clock_jump_does_not_shorten_retention() {
    let mut fixture = Fixture::new();
    // After a suspend, the wall clock is a week ahead of the monotonic clock.
    fixture.coordinator.set_wall_ahead_ms(7 * DAY_MS);
    fixture.commit("", -1, 5);
    let mut restarted = fixture.replayed();
    restarted.loaded(7 * DAY_MS, &mut GroupOutput::default());
    for (day, expected) in [(13, 5), (15, -1)] {
        restarted.expire(day * DAY_MS, &mut GroupOutput::default());
        assert_eq!(offset_of(&restarted, "t"), expected, "on day {day}");
    }
}

#[test]
fn reads_offsets_as_of_high_watermark() {
    let mut fixture = Fixture::new();
    fixture.coordinator.loaded(0, &mut GroupOutput::default());
    let fetch = |high_watermark: i64, fixture: &Fixture| -> Option<i64> {
        let name = "t".to_owned();
        let requested =
            OffsetFetchRequestTopics { name, partition_indexes: vec![0], ..Default::default() };
        let offsets = fixture.coordinator.offsets_at(GROUP, high_watermark)?;
        let committed = offsets.fetch(&[requested])[0].partitions[0].committed_offset;
        let all = offsets.fetch_all(|_| Uuid::ZERO);
        assert_eq!(all.first().map_or(-1, |topic| topic.partitions[0].committed_offset), committed);
        Some(committed)
    };
    fixture.coordinator.appended(10, 5);
    assert_eq!(fetch(9, &fixture), None, "no history is kept for replayed records");
    assert_eq!(fetch(10, &fixture), Some(-1));
    for (offset, end) in [(42, 11), (43, 12), (44, 13)] {
        fixture.commit("", -1, offset);
        fixture.coordinator.appended(end, 10);
    }
    let at = |high_watermark| fetch(high_watermark, &fixture);
    assert_eq!([10, 11, 12, 13].map(at), [-1, 42, 43, 44].map(Some));
    assert_eq!(offset_of(&fixture.coordinator, "t"), 44);
    let partitions = vec![OffsetDeleteRequestPartition { partition_index: 0 }];
    let topics = vec![OffsetDeleteRequestTopic { name: "t".into(), partitions }];
    let request = OffsetDeleteRequest { group_id: GROUP.into(), topics };
    fixture.coordinator.delete_offsets(&request, &mut GroupOutput::default());
    fixture.coordinator.appended(14, 12);
    let at = |high_watermark| fetch(high_watermark, &fixture);
    assert_eq!([12, 13, 14].map(at), [43, 44, -1].map(Some));
}
