//! Offsets of a streams group.

use barnabas_wire::api::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};

use super::*;

fn commit(bench: &mut Bench, member: &str, epoch: i32, partition_index: i32) -> ErrorCode {
    let partition =
        OffsetCommitRequestPartition { partition_index, ..OffsetCommitRequestPartition::default() };
    let topic = OffsetCommitRequestTopic {
        name: "words".into(),
        partitions: vec![partition],
        ..OffsetCommitRequestTopic::default()
    };
    let request = OffsetCommitRequest {
        group_id: GROUP.into(),
        member_id: member.into(),
        generation_id_or_member_epoch: epoch,
        topics: vec![topic],
        ..OffsetCommitRequest::default()
    };
    let client = Client { id: "app".into(), host: "/127.0.0.1".into(), version: 9 };
    let (now_ms, mut step) = (bench.now_ms, Step::default());
    let response = bench.coordinator.commit_offsets(&request, &client, now_ms, &mut step);
    bench.take(step);
    response.topics[0].partitions[0].error_code
}

#[test]
fn a_member_commits_what_it_had_since_before() {
    let mut bench = start();
    let mut threads = [Thread::join(&mut bench, "a"), Thread::join(&mut bench, "b")];
    let joined = threads[0].epoch;
    settle(&mut bench, &mut threads);
    let (kept, got) = (threads[0].partitions()[0], threads[1].partitions()[0]);
    assert_eq!(commit(&mut bench, "a", joined, kept), ErrorCode::NONE);
    assert_eq!(commit(&mut bench, "a", threads[0].epoch, kept), ErrorCode::NONE);
    assert_eq!(commit(&mut bench, "a", joined, got), ErrorCode::STALE_MEMBER_EPOCH);
    assert_eq!(commit(&mut bench, "b", joined, got), ErrorCode::STALE_MEMBER_EPOCH);
    assert_eq!(commit(&mut bench, "", -1, kept), ErrorCode::UNKNOWN_MEMBER_ID);
}
