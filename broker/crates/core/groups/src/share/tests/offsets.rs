//! What administrators do with offsets.

use std::collections::BTreeSet;

use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_share_group_offsets::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsRequestPartition,
    AlterShareGroupOffsetsRequestTopic,
};
use barnabas_wire::api::delete_share_group_offsets::{
    DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsRequestTopic,
};

use super::{answer, beat, join_group, start, start_offsets, with_one_member};
use crate::assignment::Partitions;
use crate::bench::{Bench, GROUP, id};
use crate::{GroupError, InitialStates, Step};

/// Sets offsets of `t`; returns the errors of its partitions, and what is asked for.
fn alter(
    bench: &mut Bench,
    offsets: &[(i32, i64)],
) -> Result<(Vec<ErrorCode>, InitialStates), GroupError> {
    let partitions = offsets.iter().map(|(partition_index, start_offset)| {
        let (partition_index, start_offset) = (*partition_index, *start_offset);
        AlterShareGroupOffsetsRequestPartition { partition_index, start_offset }
    });
    let topic = AlterShareGroupOffsetsRequestTopic {
        topic_name: "t".into(),
        partitions: partitions.collect(),
    };
    let request = AlterShareGroupOffsetsRequest { group_id: GROUP.into(), topics: vec![topic] };
    let (now_ms, mut step) = (bench.now_ms, Step::default());
    let (answers, initial) = bench.coordinator.alter_share_offsets(&request, now_ms, &mut step)?;
    bench.take(step);
    Ok((answers[0].partitions.iter().map(|it| it.error_code).collect(), initial))
}

fn delete(bench: &mut Bench, topics: &[&str]) -> Result<(usize, Partitions), GroupError> {
    let topics = topics
        .iter()
        .map(|name| DeleteShareGroupOffsetsRequestTopic { topic_name: (*name).to_owned() });
    let request =
        DeleteShareGroupOffsetsRequest { group_id: GROUP.into(), topics: topics.collect() };
    let (now_ms, mut step) = (bench.now_ms, Step::default());
    let (refusals, partitions) =
        bench.coordinator.begin_share_offset_deletion(&request, now_ms, &mut step)?;
    bench.take(step);
    Ok((refusals.len(), partitions))
}

fn both() -> Partitions {
    Partitions::from([(id("t"), BTreeSet::from([0, 1]))])
}

#[test]
fn a_group_can_have_offsets_before_it_has_members() {
    let mut bench = start();
    let (errors, initial) = alter(&mut bench, &[(0, 7), (2, 7), (-1, 7)]).unwrap();
    let unknown = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
    assert_eq!(errors, [ErrorCode::NONE, unknown, unknown]);
    assert_eq!(initial.start_offsets, start_offsets(&[(0, 7)]));
    answer(&mut bench, &initial, true);
    let joined = join_group(&mut bench, "a");
    let missing = start_offsets(&[(1, -1)]);
    assert_eq!(joined.uninitialized.start_offsets, missing, "the other one keeps its offset");
    assert_eq!(alter(&mut bench, &[(0, 8)]), Err(GroupError::NonEmptyGroup));
}

#[test]
fn offsets_are_deleted_without_members_only() {
    let mut bench = start();
    assert_eq!(delete(&mut bench, &["t"]), Err(GroupError::GroupIdNotFound));
    with_one_member(&mut bench);
    assert_eq!(delete(&mut bench, &["t"]), Err(GroupError::NonEmptyGroup));
    beat(&mut bench, "a", -1);
    assert_eq!(delete(&mut bench, &["t", "ghost"]), Ok((1, both())));
    assert_eq!(bench.coordinator.share_partitions(GROUP), Partitions::new());
    assert_eq!(delete(&mut bench, &["t"]), Ok((0, both())), "the first attempt may have failed");
    let (now_ms, mut step, topics) = (bench.now_ms, Step::default(), [id("t")].into());
    let ended = bench.coordinator.end_share_offset_deletion(GROUP, &topics, now_ms, &mut step);
    assert_eq!(ended, Ok(()));
    assert_eq!(delete(&mut bench, &["t"]), Ok((1, Partitions::new())));
}

#[test]
fn groups_are_listed_with_their_partitions_as_far_as_they_fit() {
    let mut bench = start();
    with_one_member(&mut bench);
    let listed =
        |groups_max, partitions_max| bench.coordinator.share_groups(groups_max, partitions_max);
    assert_eq!(listed(1, 2), [(GROUP.to_owned(), both())]);
    assert!(listed(1, 1).is_empty() && listed(0, 2).is_empty());
}

#[test]
fn a_group_is_deleted_after_its_state() {
    let mut bench = start();
    with_one_member(&mut bench);
    let (now_ms, mut step) = (bench.now_ms, Step::default());
    let begun = bench.coordinator.begin_share_deletion(GROUP, now_ms, &mut step);
    assert_eq!(begun, Err(GroupError::NonEmptyGroup));
    beat(&mut bench, "a", -1);
    let begun = bench.coordinator.begin_share_deletion(GROUP, now_ms, &mut step);
    assert_eq!(begun, Ok(both()));
    assert_eq!(bench.coordinator.delete_group(GROUP, &mut step), Ok(()));
    bench.take(step);
    assert_eq!((bench.coordinator.groups_len(), bench.replayed().groups_len()), (0, 0));
    let none = bench.coordinator.begin_share_deletion(GROUP, now_ms, &mut Step::default());
    assert_eq!(none, Ok(Partitions::new()), "groups of other kinds have no state");
}

#[test]
fn deleted_topics_are_forgotten() {
    let mut bench = start();
    with_one_member(&mut bench);
    let (now_ms, mut step) = (bench.now_ms, Step::default());
    let topics = [(id("t"), "t".to_owned())].into();
    bench.coordinator.share_topics_deleted(&topics, now_ms, &mut step);
    assert_eq!(step.records.len(), 1);
    bench.take(step);
    assert_eq!(bench.coordinator.share_partitions(GROUP), Partitions::new());
}
