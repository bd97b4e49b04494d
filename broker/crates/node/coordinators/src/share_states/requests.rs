//! Handlers for share state requests from partition leaders and the group coordinator. Each
//! partition gets its own result.

use std::future::Future;

use barnabas_metadata::Image;
use barnabas_shares::{Coordinator, Record, ShareKey, StateBatch, StateError, StateUpdate};
use barnabas_wire::api::{
    DeleteShareGroupStateRequest, DeleteShareGroupStateResponse, InitializeShareGroupStateRequest,
    InitializeShareGroupStateResponse, ReadShareGroupStateRequest, ReadShareGroupStateResponse,
    ReadShareGroupStateSummaryRequest, ReadShareGroupStateSummaryResponse,
    WriteShareGroupStateRequest, WriteShareGroupStateResponse, delete_share_group_state,
    initialize_share_group_state, read_share_group_state, read_share_group_state_summary,
    write_share_group_state,
};
use barnabas_wire::{ErrorCode, Uuid};
use futures::future::join_all;

use super::ShareCoordinator;

/// A partition's error code and message.
type PartitionError = (ErrorCode, Option<String>);

impl ShareCoordinator {
    /// Handles InitializeShareGroupState.
    pub async fn initialize(
        &self,
        image: &Image,
        request: InitializeShareGroupStateRequest,
    ) -> InitializeShareGroupStateResponse {
        use initialize_share_group_state::{InitializeStateResult, PartitionData, PartitionResult};
        let group = request.group_id;
        let topics = request.topics.into_iter().map(|topic| (topic.topic_id, topic.partitions));
        let results =
            for_each_partition(&group, topics, |key: ShareKey, data: PartitionData| async move {
                let PartitionData { state_epoch, start_offset, .. } = data;
                let changed = self.change(image, &key, |core, now_ms, records| {
                    core.initialize(&key, state_epoch, start_offset, now_ms, records)
                });
                let (error_code, error_message) = outcome(changed.await);
                PartitionResult { partition: key.partition, error_code, error_message }
            });
        let results = results.await.into_iter();
        let result = |(topic_id, partitions)| InitializeStateResult { topic_id, partitions };
        InitializeShareGroupStateResponse { results: results.map(result).collect() }
    }

    /// Handles ReadShareGroupState.
    pub async fn read(
        &self,
        image: &Image,
        request: ReadShareGroupStateRequest,
    ) -> ReadShareGroupStateResponse {
        use read_share_group_state::{PartitionData, PartitionResult, ReadStateResult};
        let group = request.group_id;
        let topics = request.topics.into_iter().map(|topic| (topic.topic_id, topic.partitions));
        let results =
            for_each_partition(&group, topics, |key: ShareKey, data: PartitionData| async move {
                let read = self.change(image, &key, |core, _, records| {
                    core.read(&key, data.leader_epoch, records)
                });
                let partition = key.partition;
                match read.await {
                    Ok(persisted) => PartitionResult {
                        partition,
                        state_epoch: persisted.state_epoch,
                        start_offset: persisted.start_offset,
                        state_batches: persisted.batches.into_iter().map(response_batch).collect(),
                        ..PartitionResult::default()
                    },
                    Err((error_code, error_message)) => PartitionResult {
                        partition,
                        error_code,
                        error_message,
                        ..Default::default()
                    },
                }
            });
        let results = results.await.into_iter();
        let result = |(topic_id, partitions)| ReadStateResult { topic_id, partitions };
        ReadShareGroupStateResponse { results: results.map(result).collect() }
    }

    /// Handles WriteShareGroupState.
    pub async fn write(
        &self,
        image: &Image,
        request: WriteShareGroupStateRequest,
    ) -> WriteShareGroupStateResponse {
        use write_share_group_state::{PartitionData, PartitionResult, WriteStateResult};
        let group = request.group_id;
        let topics = request.topics.into_iter().map(|topic| (topic.topic_id, topic.partitions));
        let results =
            for_each_partition(&group, topics, |key: ShareKey, data: PartitionData| async move {
                let update = StateUpdate {
                    state_epoch: data.state_epoch,
                    leader_epoch: data.leader_epoch,
                    start_offset: data.start_offset,
                    delivery_complete_count: data.delivery_complete_count,
                    batches: data.state_batches.iter().map(request_batch).collect(),
                };
                let changed = self.change(image, &key, |core, now_ms, records| {
                    core.write(&key, update, now_ms, records)
                });
                let (error_code, error_message) = outcome(changed.await);
                if error_code == ErrorCode::NONE {
                    self.partitions.metrics.shares.written();
                }
                PartitionResult { partition: key.partition, error_code, error_message }
            });
        let results = results.await.into_iter();
        let result = |(topic_id, partitions)| WriteStateResult { topic_id, partitions };
        WriteShareGroupStateResponse { results: results.map(result).collect() }
    }

    /// Handles DeleteShareGroupState.
    pub async fn delete(
        &self,
        image: &Image,
        request: DeleteShareGroupStateRequest,
    ) -> DeleteShareGroupStateResponse {
        use delete_share_group_state::{DeleteStateResult, PartitionData, PartitionResult};
        let group = request.group_id;
        let topics = request.topics.into_iter().map(|topic| (topic.topic_id, topic.partitions));
        let results =
            for_each_partition(&group, topics, |key: ShareKey, data: PartitionData| async move {
                let changed = self.change(image, &key, |core, _, records| {
                    core.delete(&key, data.revision, records)
                });
                let (error_code, error_message) = outcome(changed.await);
                PartitionResult { partition: key.partition, error_code, error_message }
            });
        let results = results.await.into_iter();
        let result = |(topic_id, partitions)| DeleteStateResult { topic_id, partitions };
        DeleteShareGroupStateResponse { results: results.map(result).collect() }
    }

    /// Handles ReadShareGroupStateSummary.
    pub async fn summary(
        &self,
        image: &Image,
        request: ReadShareGroupStateSummaryRequest,
    ) -> ReadShareGroupStateSummaryResponse {
        use read_share_group_state_summary::{
            PartitionData, PartitionResult, ReadStateSummaryResult,
        };
        let group = request.group_id;
        let topics = request.topics.into_iter().map(|topic| (topic.topic_id, topic.partitions));
        let results =
            for_each_partition(&group, topics, |key: ShareKey, _: PartitionData| async move {
                let summary = self.change(image, &key, |core, _, _| Ok(core.summary(&key))).await;
                let partition = key.partition;
                match summary {
                    Ok(summary) => PartitionResult {
                        partition,
                        state_epoch: summary.state_epoch,
                        leader_epoch: summary.leader_epoch,
                        start_offset: summary.start_offset,
                        delivery_complete_count: summary.delivery_complete_count,
                        revision: summary.revision,
                        ..PartitionResult::default()
                    },
                    Err((error_code, error_message)) => PartitionResult {
                        partition,
                        error_code,
                        error_message,
                        ..Default::default()
                    },
                }
            });
        let results = results.await.into_iter();
        let result = |(topic_id, partitions)| ReadStateSummaryResult { topic_id, partitions };
        ReadShareGroupStateSummaryResponse { results: results.map(result).collect() }
    }

    async fn change<T>(
        &self,
        image: &Image,
        key: &ShareKey,
        run: impl FnOnce(&mut Coordinator, i64, &mut Vec<Record>) -> Result<T, StateError>,
    ) -> Result<T, PartitionError> {
        let shard = self.shard_of(image, key).map_err(|code| (code, None))?;
        if key.partition < 0 {
            return Err((ErrorCode::INVALID_REQUEST, None));
        }
        let topic = image.topics.by_id(key.topic_id);
        if topic.and_then(|topic| topic.partition(key.partition)).is_none() {
            return Err((ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, None));
        }
        let result = shard.write(run).await.map_err(|code| (code, None))?;
        result.map_err(|error| (error.code(), Some(error.to_string())))
    }
}

/// Calls `run` for each partition of a request. Returns no results if the group id is empty or a
/// topic has no partitions.
async fn for_each_partition<P: HasPartition, R, F: Future<Output = R>>(
    group_id: &str,
    topics: impl Iterator<Item = (Uuid, Vec<P>)>,
    run: impl Fn(ShareKey, P) -> F,
) -> Vec<(Uuid, Vec<R>)> {
    let topics: Vec<(Uuid, Vec<P>)> = topics.collect();
    if group_id.is_empty() || topics.iter().any(|(_, partitions)| partitions.is_empty()) {
        return Vec::new();
    }
    let mut results = Vec::with_capacity(topics.len());
    for (topic_id, partitions) in topics {
        let responses = partitions.into_iter().map(|data| {
            let (group_id, partition) = (group_id.to_owned(), data.index());
            run(ShareKey { group_id, topic_id, partition }, data)
        });
        results.push((topic_id, join_all(responses).await));
    }
    results
}

/// Request data with a partition index.
trait HasPartition {
    fn index(&self) -> i32;
}

macro_rules! impl_has_partition {
    ($($api:ident),*) => {$(
        impl HasPartition for $api::PartitionData {
            fn index(&self) -> i32 {
                self.partition
            }
        }
    )*};
}

impl_has_partition!(
    delete_share_group_state,
    initialize_share_group_state,
    read_share_group_state,
    read_share_group_state_summary,
    write_share_group_state
);

fn outcome(changed: Result<(), PartitionError>) -> PartitionError {
    changed.err().unwrap_or((ErrorCode::NONE, None))
}

fn response_batch(batch: StateBatch) -> read_share_group_state::StateBatch {
    let StateBatch { first_offset, last_offset, delivery_state, delivery_count } = batch;
    read_share_group_state::StateBatch { first_offset, last_offset, delivery_state, delivery_count }
}

fn request_batch(batch: &write_share_group_state::StateBatch) -> StateBatch {
    let write_share_group_state::StateBatch {
        first_offset,
        last_offset,
        delivery_state,
        delivery_count,
    } = *batch;
    StateBatch { first_offset, last_offset, delivery_state, delivery_count }
}
