//! Tests of transactional offset commits.

use barnabas_wire::api::offset_delete::{
    OffsetDeleteRequest, OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use barnabas_wire::api::offset_fetch::OffsetFetchRequestTopics;
use barnabas_wire::api::txn_offset_commit::TxnOffsetCommitRequestTopic;

use super::*;
use crate::fixture::{Fixture, GROUP};

const PRODUCER: i64 = 7;

fn request(member: &str, generation_id: i32, committed_offset: i64) -> TxnOffsetCommitRequest {
    let partition = TxnOffsetCommitRequestPartition { committed_offset, ..Default::default() };
    TxnOffsetCommitRequest {
        transactional_id: "app".into(),
        group_id: GROUP.into(),
        producer_id: PRODUCER,
        generation_id,
        member_id: member.into(),
        topics: vec![TxnOffsetCommitRequestTopic {
            name: "t".into(),
            topic_id: Uuid::ZERO,
            partitions: vec![partition],
        }],
        ..TxnOffsetCommitRequest::default()
    }
}

/// Commits an offset and replays the resulting records.
fn commit(fixture: &mut Fixture, request: &TxnOffsetCommitRequest) -> ErrorCode {
    let mut output = GroupOutput::default();
    let response =
        fixture.coordinator.transactional_offsets(request, 5, fixture.now_ms, &mut output);
    for Record { key, value } in output.records {
        fixture.coordinator.replay_transactional(PRODUCER, key, value).unwrap();
    }
    response.topics[0].partitions[0].error_code
}

/// Fetches the offset with `require_stable`.
fn fetch_stable(fixture: &Fixture) -> Result<i64, ErrorCode> {
    let requested = OffsetFetchRequestTopics {
        name: "t".into(),
        partition_indexes: vec![0],
        ..OffsetFetchRequestTopics::default()
    };
    let offsets = fixture.coordinator.latest_offsets(GROUP);
    let mut fetched = offsets.fetch(&[requested]);
    offsets.withhold_unstable(&mut fetched);
    let partition = &fetched[0].partitions[0];
    let is_stable = partition.error_code == ErrorCode::NONE;
    if is_stable { Ok(partition.committed_offset) } else { Err(partition.error_code) }
}

#[test]
fn offset_takes_effect_on_transaction_commit() {
    for (is_committed, expected) in [(true, 9), (false, -1)] {
        let mut fixture = Fixture::new();
        assert_eq!(commit(&mut fixture, &request("", -1, 9)), ErrorCode::NONE);
        assert_eq!(fetch_stable(&fixture), Err(ErrorCode::UNSTABLE_OFFSET_COMMIT));
        fixture.coordinator.end_transaction(PRODUCER, is_committed);
        assert_eq!(fetch_stable(&fixture), Ok(expected));
    }
}

#[test]
fn state_is_unchanged_until_records_are_replayed() {
    let fixture = Fixture::new();
    let mut output = GroupOutput::default();
    fixture.coordinator.transactional_offsets(&request("", -1, 9), 5, 0, &mut output);
    assert_eq!(output.records.len(), 1);
    assert_eq!(fetch_stable(&fixture), Ok(-1));
    assert_eq!(fixture.coordinator.groups_len(), 0);
}

#[test]
fn rejects_wrong_generation_or_member() {
    let mut fixture = Fixture::new();
    assert_eq!(commit(&mut fixture, &request("gone", 1, 9)), ErrorCode::ILLEGAL_GENERATION);
    let members = fixture.stable_group(1);
    let member = members[0].as_str();
    let cases = [
        (member, 1, ErrorCode::NONE),
        (member, 0, ErrorCode::ILLEGAL_GENERATION),
        ("gone", 1, ErrorCode::UNKNOWN_MEMBER_ID),
        // Clients that predate KIP-447 send no member id.
        ("", -1, ErrorCode::NONE),
    ];
    for (member, generation, expected) in cases {
        let code = commit(&mut fixture, &request(member, generation, 9));
        assert_eq!(code, expected, "{member:?} {generation}");
    }
}

#[test]
fn deleted_pending_offset_stays_deleted_after_commit_and_reload() {
    let deletions: [fn(&mut Coordinator, &mut GroupOutput); 3] = [
        |coordinator, output| {
            let partitions = vec![OffsetDeleteRequestPartition { partition_index: 0 }];
            let topics = vec![OffsetDeleteRequestTopic { name: "t".into(), partitions }];
            coordinator
                .delete_offsets(&OffsetDeleteRequest { group_id: GROUP.into(), topics }, output);
        },
        |coordinator, output| coordinator.delete_group(GROUP, output).unwrap(),
        |coordinator, output| {
            coordinator.topics_deleted(&[(Uuid([7; 16]), "t".into())].into(), 0, output);
        },
    ];
    for (number, delete) in deletions.into_iter().enumerate() {
        let (mut live, mut reloaded) = (Fixture::new(), Fixture::new());
        for fixture in [&mut live, &mut reloaded] {
            assert_eq!(commit(fixture, &request("", -1, 42)), ErrorCode::NONE);
        }
        let mut output = GroupOutput::default();
        delete(&mut live.coordinator, &mut output);
        for Record { key, value } in output.records {
            reloaded.coordinator.replay(key, value).unwrap();
        }
        for fixture in [&mut live, &mut reloaded] {
            fixture.coordinator.end_transaction(PRODUCER, true);
            assert_eq!(fetch_stable(fixture), Ok(-1), "deletion {number}");
        }
    }
}
