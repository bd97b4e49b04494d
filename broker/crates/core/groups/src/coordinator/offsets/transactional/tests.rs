//! Offsets of transactions, and what groups have of them.

use barnabas_wire::api::offset_delete::{
    OffsetDeleteRequest, OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use barnabas_wire::api::offset_fetch::OffsetFetchRequestTopics;
use barnabas_wire::api::txn_offset_commit::TxnOffsetCommitRequestTopic;

use super::*;
use crate::bench::{Bench, GROUP};

const PRODUCER: i64 = 7;

fn request(member: &str, generation_id: i32, committed_offset: i64) -> TxnOffsetCommitRequest {
    let partition = TxnOffsetCommitRequestPartition { committed_offset, ..Default::default() };
    TxnOffsetCommitRequest {
        transactional_id: "app".into(),
        group_id: GROUP.into(),
        producer_id: PRODUCER,
        generation_id,
        member_id: member.into(),
        topics: vec![TxnOffsetCommitRequestTopic { name: "t".into(), partitions: vec![partition] }],
        ..TxnOffsetCommitRequest::default()
    }
}

/// Commits an offset; what the log gets is replayed.
fn commit(bench: &mut Bench, request: &TxnOffsetCommitRequest) -> ErrorCode {
    let mut step = Step::default();
    let response =
        bench.coordinator.transactional_offsets(request, |_| Uuid::ZERO, bench.now_ms, &mut step);
    for Record { key, value } in step.records {
        bench.coordinator.replay_transactional(PRODUCER, key, value).unwrap();
    }
    response.topics[0].partitions[0].error_code
}

/// The offset for a client that wants a stable one.
fn stable(bench: &Bench) -> Result<i64, ErrorCode> {
    let asked = OffsetFetchRequestTopics {
        name: "t".into(),
        partition_indexes: vec![0],
        ..OffsetFetchRequestTopics::default()
    };
    let offsets = bench.coordinator.offsets_now(GROUP);
    let mut found = offsets.of(&[asked]);
    offsets.withhold_unstable(&mut found);
    let partition = &found[0].partitions[0];
    let is_stable = partition.error_code == ErrorCode::NONE;
    if is_stable { Ok(partition.committed_offset) } else { Err(partition.error_code) }
}

#[test]
fn an_offset_counts_when_its_transaction_is_committed() {
    for (is_committed, expected) in [(true, 9), (false, -1)] {
        let mut bench = Bench::new();
        assert_eq!(commit(&mut bench, &request("", -1, 9)), ErrorCode::NONE);
        assert_eq!(stable(&bench), Err(ErrorCode::UNSTABLE_OFFSET_COMMIT));
        bench.coordinator.end_transaction(PRODUCER, is_committed);
        assert_eq!(stable(&bench), Ok(expected));
    }
}

#[test]
fn nothing_is_known_of_an_offset_that_the_log_does_not_take() {
    let bench = Bench::new();
    let mut step = Step::default();
    let ignored = |_: &str| Uuid::ZERO;
    bench.coordinator.transactional_offsets(&request("", -1, 9), ignored, 0, &mut step);
    assert_eq!(step.records.len(), 1);
    assert_eq!(stable(&bench), Ok(-1));
    assert_eq!(bench.coordinator.groups_len(), 0);
}

#[test]
fn a_member_commits_in_its_own_generation_only() {
    let mut bench = Bench::new();
    assert_eq!(commit(&mut bench, &request("gone", 1, 9)), ErrorCode::ILLEGAL_GENERATION);
    let members = bench.stable(1);
    let member = members[0].as_str();
    let cases = [
        (member, 1, ErrorCode::NONE),
        (member, 0, ErrorCode::ILLEGAL_GENERATION),
        ("gone", 1, ErrorCode::UNKNOWN_MEMBER_ID),
        // Clients of before KIP-447 do not say who they are.
        ("", -1, ErrorCode::NONE),
    ];
    for (member, generation, expected) in cases {
        let code = commit(&mut bench, &request(member, generation, 9));
        assert_eq!(code, expected, "{member:?} {generation}");
    }
}

#[test]
fn a_deleted_offset_of_an_open_transaction_stays_deleted_after_the_commit_and_a_reload() {
    let deletions: [fn(&mut Coordinator, &mut Step); 3] = [
        |coordinator, step| {
            let partitions = vec![OffsetDeleteRequestPartition { partition_index: 0 }];
            let topics = vec![OffsetDeleteRequestTopic { name: "t".into(), partitions }];
            coordinator
                .delete_offsets(&OffsetDeleteRequest { group_id: GROUP.into(), topics }, step);
        },
        |coordinator, step| coordinator.delete_group(GROUP, step).unwrap(),
        |coordinator, step| coordinator.topics_deleted(&[(Uuid([7; 16]), "t".into())].into(), step),
    ];
    for (number, delete) in deletions.into_iter().enumerate() {
        let (mut live, mut reloaded) = (Bench::new(), Bench::new());
        for bench in [&mut live, &mut reloaded] {
            assert_eq!(commit(bench, &request("", -1, 42)), ErrorCode::NONE);
        }
        let mut step = Step::default();
        delete(&mut live.coordinator, &mut step);
        for Record { key, value } in step.records {
            reloaded.coordinator.replay(key, value).unwrap();
        }
        for bench in [&mut live, &mut reloaded] {
            bench.coordinator.end_transaction(PRODUCER, true);
            assert_eq!(stable(bench), Ok(-1), "deletion {number}");
        }
    }
}
