//! Tests of admin operations on share group offsets.

use std::collections::BTreeSet;
use std::sync::Arc;

use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_share_group_offsets::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsRequestPartition,
    AlterShareGroupOffsetsRequestTopic,
};
use barnabas_wire::api::delete_share_group_offsets::{
    DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsRequestTopic,
};

use super::{heartbeat, initialize, join_group, start, start_offsets, with_one_member};
use crate::assignment::Partitions;
use crate::fixture::{Fixture, GROUP, Topics, id};
use crate::{GroupError, GroupOutput, InitialStates, SourceOffset};

/// Alters offsets of `t`. Returns the partition errors and the state to initialize.
fn alter(
    fixture: &mut Fixture,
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
    let (now_ms, mut output) = (fixture.now_ms, GroupOutput::default());
    let (responses, initial) =
        fixture.coordinator.alter_share_offsets(&request, now_ms, &mut output)?;
    fixture.collect_output(output);
    Ok((responses[0].partitions.iter().map(|it| it.error_code).collect(), initial))
}

fn delete(fixture: &mut Fixture, topics: &[&str]) -> Result<(usize, Partitions), GroupError> {
    let topics = topics
        .iter()
        .map(|name| DeleteShareGroupOffsetsRequestTopic { topic_name: (*name).to_owned() });
    let request =
        DeleteShareGroupOffsetsRequest { group_id: GROUP.into(), topics: topics.collect() };
    let (now_ms, mut output) = (fixture.now_ms, GroupOutput::default());
    let (rejections, partitions) =
        fixture.coordinator.begin_share_offset_deletion(&request, now_ms, &mut output)?;
    fixture.collect_output(output);
    Ok((rejections.len(), partitions))
}

fn all_partitions() -> Partitions {
    Partitions::from([(id("t"), BTreeSet::from([0, 1]))])
}

#[test]
fn alters_offsets_before_first_join() {
    let mut fixture = start();
    let (errors, initial) = alter(&mut fixture, &[(0, 7), (2, 7), (-1, 7)]).unwrap();
    let unknown = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
    assert_eq!(errors, [ErrorCode::NONE, unknown, unknown]);
    assert_eq!(initial.start_offsets, start_offsets(&[(0, 7)]));
    initialize(&mut fixture, &initial, true);
    let joined = join_group(&mut fixture, "a");
    let missing = start_offsets(&[(1, -1)]);
    assert_eq!(joined.uninitialized.start_offsets, missing, "partition 0 keeps its offset");
    assert_eq!(alter(&mut fixture, &[(0, 8)]), Err(GroupError::NonEmptyGroup));
}

#[test]
fn deletes_offsets_only_when_empty() {
    let mut fixture = start();
    assert_eq!(delete(&mut fixture, &["t"]), Err(GroupError::GroupIdNotFound));
    with_one_member(&mut fixture);
    assert_eq!(delete(&mut fixture, &["t"]), Err(GroupError::NonEmptyGroup));
    heartbeat(&mut fixture, "a", -1);
    assert_eq!(delete(&mut fixture, &["t", "ghost"]), Ok((1, all_partitions())));
    assert_eq!(fixture.coordinator.share_partitions(GROUP), Partitions::new());
    assert_eq!(
        delete(&mut fixture, &["t"]),
        Ok((0, all_partitions())),
        "the first attempt may have failed"
    );
    let (now_ms, mut output, topics) = (fixture.now_ms, GroupOutput::default(), [id("t")].into());
    let ended = fixture.coordinator.end_share_offset_deletion(GROUP, &topics, now_ms, &mut output);
    assert_eq!(ended, Ok(()));
    assert_eq!(delete(&mut fixture, &["t"]), Ok((1, Partitions::new())));
}

#[test]
fn listing_respects_limits() {
    let mut fixture = start();
    with_one_member(&mut fixture);
    let listed =
        |groups_max, partitions_max| fixture.coordinator.share_groups(groups_max, partitions_max);
    assert_eq!(listed(1, 2), [(GROUP.to_owned(), all_partitions())]);
    assert!(listed(1, 1).is_empty() && listed(0, 2).is_empty());
}

#[test]
fn deletes_state_before_group() {
    let mut fixture = start();
    with_one_member(&mut fixture);
    let (now_ms, mut output) = (fixture.now_ms, GroupOutput::default());
    let result = fixture.coordinator.begin_share_deletion(GROUP, now_ms, &mut output);
    assert_eq!(result, Err(GroupError::NonEmptyGroup));
    heartbeat(&mut fixture, "a", -1);
    let result = fixture.coordinator.begin_share_deletion(GROUP, now_ms, &mut output);
    assert_eq!(result, Ok(all_partitions()));
    assert_eq!(fixture.coordinator.delete_group(GROUP, &mut output), Ok(()));
    fixture.collect_output(output);
    assert_eq!((fixture.coordinator.groups_len(), fixture.replayed().groups_len()), (0, 0));
    let none = fixture.coordinator.begin_share_deletion(GROUP, now_ms, &mut GroupOutput::default());
    assert_eq!(none, Ok(Partitions::new()), "groups of other kinds have no state");
}

#[test]
fn removes_deleted_topics() {
    let mut fixture = start();
    with_one_member(&mut fixture);
    let (now_ms, mut output) = (fixture.now_ms, GroupOutput::default());
    let topics = [(id("t"), "t".to_owned())].into();
    fixture.coordinator.share_topics_deleted(&topics, now_ms, &mut output);
    assert_eq!(output.records.len(), 1);
    fixture.collect_output(output);
    assert_eq!(fixture.coordinator.share_partitions(GROUP), Partitions::new());
}

#[test]
fn removes_deleted_topics_from_a_replayed_group() {
    let mut fixture = start();
    with_one_member(&mut fixture);
    let (mut core, mut output) = (fixture.replayed(), GroupOutput::default());
    core.create_simple_group("classic").unwrap();
    assert_eq!(core.share_groups(9, 9), [(GROUP.to_owned(), all_partitions())]);
    core.share_topics_deleted(&[(id("t"), "t".to_owned())].into(), fixture.now_ms, &mut output);
    assert_eq!(output.records.len(), 1);
    assert_eq!(core.share_groups(9, 9), [(GROUP.to_owned(), Partitions::new())]);
}

#[test]
fn rereads_restored_topic_only_if_it_read_the_deleted_one() {
    for (source, sees_deletion, expected) in [("old", true, 0), ("old", false, 0), ("u", true, -1)]
    {
        let mut fixture = start();
        let restored = Some((id(source), 100));
        let cluster = Arc::new(Topics { version: 2, topics: vec![("t", 2)], restored });
        let (now_ms, mut output) = (fixture.now_ms, GroupOutput::default());
        let (core, topic_id) = (&mut fixture.coordinator, id("old"));
        core.set_cluster(cluster.clone());
        let read = SourceOffset { topic: "t", topic_id, partition: 0, offset: 5, metadata: "" };
        core.sync_share_offsets(GROUP, None, &[read], now_ms, &mut output).unwrap();
        let (read, none) = ([(topic_id, [0].into())].into(), Partitions::new());
        core.complete_share_initialization(GROUP, &read, &none, now_ms, &mut output).unwrap();
        if sees_deletion {
            let topics = [(topic_id, "t".to_owned())].into();
            core.topics_deleted(&topics, now_ms, &mut output);
            core.share_topics_deleted(&topics, now_ms, &mut output);
        }
        fixture.collect_output(output);
        fixture.advance(30 * 86_400_000);

        fixture.coordinator = fixture.replayed();
        fixture.coordinator.set_cluster(cluster);
        let initial = join_group(&mut fixture, "b").uninitialized;
        assert_eq!(initial.start_offsets[&id("t")], [(0, expected), (1, expected)].into());
    }
}
