//! The cost of a topic's deletion does not depend on the offsets in other topics.
//!
//! A single test, because the allocation counter is process-wide.

use std::alloc::System;

use barnabas_groups::{Client, Config, Coordinator, GroupOutput};
use barnabas_wire::Uuid;
use barnabas_wire::api::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use stats_alloc::{INSTRUMENTED_SYSTEM, Region, StatsAlloc};

#[global_allocator]
static ALLOCATOR: &StatsAlloc<System> = &INSTRUMENTED_SYSTEM;

#[test]
fn visits_only_the_groups_of_the_deleted_topic() {
    let mut coordinator = Coordinator::new(Config::default());
    coordinator.loaded(0, &mut GroupOutput::default());
    for group in 0..2_000 {
        let names = if group % 1_000 == 0 { &["deleted", "kept"][..] } else { &["kept"] };
        let topics = names.iter().map(|name| OffsetCommitRequestTopic {
            name: (*name).to_owned(),
            partitions: vec![OffsetCommitRequestPartition {
                committed_offset: group,
                ..OffsetCommitRequestPartition::default()
            }],
            ..OffsetCommitRequestTopic::default()
        });
        let request = OffsetCommitRequest {
            group_id: group.to_string(),
            topics: topics.collect(),
            ..OffsetCommitRequest::default()
        };
        coordinator.commit_offsets(&request, &Client::default(), 0, &mut GroupOutput::default());
    }

    let (topics, mut output) = ([(Uuid([7; 16]), "deleted".into())].into(), GroupOutput::default());
    let region = Region::new(ALLOCATOR);
    coordinator.topics_deleted(&topics, 0, &mut output);
    let allocations = region.change().allocations;
    assert!(allocations < 100, "{allocations} allocations");
    assert_eq!(output.records.len(), 2);
    for group in [0, 1, 1_000] {
        let fetched = coordinator.latest_offsets(&group.to_string()).fetch_all(|_| Uuid::ZERO);
        let offsets = fetched.iter().map(|it| (&*it.name, it.partitions[0].committed_offset));
        assert_eq!(Vec::from_iter(offsets), [("kept", group)]);
    }
}
