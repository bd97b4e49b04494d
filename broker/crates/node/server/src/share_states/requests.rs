//! Share coordinator requests.

use std::collections::BTreeMap;

use barnabas_groups::{InitialStates, Partitions};
use barnabas_metadata::Image;
use barnabas_metadata::restore::RestoredLog;
use barnabas_wire::api::{
    DeleteShareGroupStateRequest, DeleteShareGroupStateResponse, InitializeShareGroupStateRequest,
    InitializeShareGroupStateResponse, ReadShareGroupStateSummaryRequest,
    ReadShareGroupStateSummaryResponse, delete_share_group_state, initialize_share_group_state,
    read_share_group_state_summary,
};
use barnabas_wire::{ErrorCode, Uuid};

use super::{FanOut, Partition, ResponseEntries, Results};
use crate::node::Node;

/// A share group's progress in a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct StateSummary {
    /// The first offset whose delivery is not complete; -1 if the partition was never consumed.
    pub start_offset: i64,
    /// The epoch of the leader that wrote the state.
    pub leader_epoch: i32,
    /// Completed records from the start offset on; -1 if unknown.
    pub delivery_complete_count: i32,
    /// Identifies the state for its deletion; -1 if the coordinator does not report it.
    pub revision: i64,
}

/// Initializes or resets the state of partitions (InitializeShareGroupState).
pub(crate) async fn initialize(node: &Node, group: &str, initial: &InitialStates) -> Results<()> {
    let (image, now_ms) = (node.cluster.image.load_full(), node.clock.wall_ms());
    let mut pending = BTreeMap::new();
    for (&topic, offsets) in &initial.start_offsets {
        for (&number, &offset) in offsets {
            let log = RestoredLog::of(&image, topic, number);
            let rewinds = log.is_some_and(|it| now_ms < it.rewind_until_ms);
            pending.insert((topic, number), if rewinds { offset.max(0) } else { offset });
        }
    }
    let build = |topics: BTreeMap<Uuid, Vec<(i32, i64)>>| {
        use initialize_share_group_state::{InitializeStateData, PartitionData};
        let data = |(partition, start_offset)| PartitionData {
            partition,
            state_epoch: initial.epoch,
            start_offset,
        };
        let topics = topics.into_iter().map(|(topic_id, partitions)| InitializeStateData {
            topic_id,
            partitions: partitions.into_iter().map(data).collect(),
        });
        InitializeShareGroupStateRequest { group_id: group.to_owned(), topics: topics.collect() }
    };
    let read = |response: InitializeShareGroupStateResponse| -> ResponseEntries<()> {
        let results = response.results.into_iter().flat_map(|topic| {
            let to_entry = move |it: initialize_share_group_state::PartitionResult| {
                ((topic.topic_id, it.partition), outcome(it.error_code, ()))
            };
            topic.partitions.into_iter().map(to_entry)
        });
        results.collect()
    };
    let fan_out = FanOut { node, group, pending, build, read };
    fan_out.send::<InitializeShareGroupStateRequest, ()>().await
}

/// Deletes the state of partitions, unless it is newer than their revision (DeleteShareGroupState).
pub(super) async fn delete(
    node: &Node,
    group: &str,
    revisions: BTreeMap<Partition, i64>,
) -> Results<()> {
    let build = |topics: BTreeMap<Uuid, Vec<(i32, i64)>>| {
        use delete_share_group_state::{DeleteStateData, PartitionData};
        let data = |(partition, revision)| PartitionData { partition, revision };
        let topics = topics.into_iter().map(|(topic_id, partitions)| DeleteStateData {
            topic_id,
            partitions: partitions.into_iter().map(data).collect(),
        });
        DeleteShareGroupStateRequest { group_id: group.to_owned(), topics: topics.collect() }
    };
    let read = |response: DeleteShareGroupStateResponse| -> ResponseEntries<()> {
        let results = response.results.into_iter().flat_map(|topic| {
            let to_entry = move |it: delete_share_group_state::PartitionResult| {
                ((topic.topic_id, it.partition), outcome(it.error_code, ()))
            };
            topic.partitions.into_iter().map(to_entry)
        });
        results.collect()
    };
    let fan_out = FanOut { node, group, pending: revisions, build, read };
    fan_out.send::<DeleteShareGroupStateRequest, ()>().await
}

/// Reads a group's progress in its partitions (ReadShareGroupStateSummary).
pub(crate) async fn summaries(
    node: &Node,
    group: &str,
    partitions: &Partitions,
) -> Results<StateSummary> {
    let build = |topics: BTreeMap<Uuid, Vec<(i32, ())>>| {
        let topics = topics.into_iter().map(|(topic_id, partitions)| {
            (topic_id, partitions.into_iter().map(|(number, ())| number).collect())
        });
        summary_request(group, topics)
    };
    let fan_out =
        FanOut { node, group, pending: pending_partitions(partitions), build, read: summaries_in };
    fan_out.send::<ReadShareGroupStateSummaryRequest, StateSummary>().await
}

/// Like [`summaries`], for one coordinator and without retries. `None` if it does not respond.
pub(crate) async fn summaries_of(
    node: &Node,
    image: &Image,
    coordinator: i32,
    group: &str,
    partitions: &Partitions,
) -> Option<BTreeMap<Partition, StateSummary>> {
    let topics = partitions.iter().map(|(topic, it)| (*topic, it.iter().copied().collect()));
    let request = summary_request(group, topics);
    let response = node.coordinators.persister.send_to(image, coordinator, request).await?;
    let entries = summaries_in(response).into_iter();
    Some(entries.filter_map(|(partition, summary)| Some((partition, summary.ok()?))).collect())
}

fn summary_request(
    group: &str,
    topics: impl Iterator<Item = (Uuid, Vec<i32>)>,
) -> ReadShareGroupStateSummaryRequest {
    use read_share_group_state_summary::{PartitionData, ReadStateSummaryData};
    let data = |partition| PartitionData { partition, leader_epoch: 0 };
    let topics = topics.map(|(topic_id, partitions)| ReadStateSummaryData {
        topic_id,
        partitions: partitions.into_iter().map(data).collect(),
    });
    ReadShareGroupStateSummaryRequest { group_id: group.to_owned(), topics: topics.collect() }
}

fn summaries_in(response: ReadShareGroupStateSummaryResponse) -> ResponseEntries<StateSummary> {
    let results = response.results.into_iter().flat_map(|topic| {
        let to_entry = move |it: read_share_group_state_summary::PartitionResult| {
            let summary = StateSummary {
                start_offset: it.start_offset,
                leader_epoch: it.leader_epoch,
                delivery_complete_count: it.delivery_complete_count,
                revision: it.revision,
            };
            ((topic.topic_id, it.partition), outcome(it.error_code, summary))
        };
        topic.partitions.into_iter().map(to_entry)
    });
    results.collect()
}

fn pending_partitions(partitions: &Partitions) -> BTreeMap<Partition, ()> {
    let topics = partitions.iter();
    topics.flat_map(|(topic, it)| it.iter().map(move |number| ((*topic, *number), ()))).collect()
}

fn outcome<T>(error: ErrorCode, value: T) -> Result<T, ErrorCode> {
    if error == ErrorCode::NONE { Ok(value) } else { Err(error) }
}
