//! Reads and writes share partition state through the share coordinator.

use std::future::Future;
use std::time::Duration;

use barnabas_metadata::config::OffsetReset;
use barnabas_partitions::{FoundOffset, ReadKind, Reader, Replica, TimeQuery};
use barnabas_shares::{PersistedShareState, SharePartition, StateBatch, StateUpdate};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::{
    ReadShareGroupStateRequest, WriteShareGroupStateRequest, read_share_group_state,
    write_share_group_state,
};

use super::SharePartitions;
use super::leading::LedSharePartition;

/// Initial and maximum backoff between requests to the coordinator.
const BACKOFF_MIN: Duration = Duration::from_millis(50);
const BACKOFF_MAX: Duration = Duration::from_secs(3);

impl SharePartitions {
    /// Loads the state that the previous leader persisted.
    pub(super) async fn load(
        &self,
        leading: &LedSharePartition,
    ) -> Result<SharePartition, ErrorCode> {
        let mut persisted = self.read(leading).await?;
        if persisted.start_offset < 0 {
            persisted.start_offset = self.choose_start(leading).await?;
            // Persist the start offset, or a later leader would choose again and skip
            // unacknowledged records.
            let initial = StateUpdate {
                state_epoch: persisted.state_epoch,
                leader_epoch: leading.leader_epoch,
                start_offset: persisted.start_offset,
                delivery_complete_count: 0,
                batches: Vec::new(),
            };
            self.write(leading, &initial).await?;
        }
        SharePartition::new(&persisted).map_err(|error| {
            tracing::error!(share_partition = %leading.key, %error, "failed to load share state");
            ErrorCode::UNKNOWN_SERVER_ERROR
        })
    }

    /// WriteShareGroupState.
    pub(super) async fn write(
        &self,
        leading: &LedSharePartition,
        update: &StateUpdate,
    ) -> Result<(), ErrorCode> {
        let batch = |batch: &StateBatch| {
            let StateBatch { first_offset, last_offset, delivery_state, delivery_count } = *batch;
            write_share_group_state::StateBatch {
                first_offset,
                last_offset,
                delivery_state,
                delivery_count,
            }
        };
        let partition = write_share_group_state::PartitionData {
            partition: leading.key.partition,
            state_epoch: update.state_epoch,
            leader_epoch: update.leader_epoch,
            start_offset: update.start_offset,
            delivery_complete_count: update.delivery_complete_count,
            state_batches: update.batches.iter().map(batch).collect(),
        };
        let topic = write_share_group_state::WriteStateData {
            topic_id: leading.key.topic_id,
            partitions: vec![partition],
        };
        let group_id = leading.key.group_id.clone();
        let request = WriteShareGroupStateRequest { group_id, topics: vec![topic] };
        let written = with_retries(|| async {
            let response = self.persister.send(&self.image(), &leading.key, request.clone()).await;
            let topic = response.and_then(|mut response| response.results.pop());
            let response = topic.and_then(|mut topic| topic.partitions.pop());
            check(response.map(|response| (response.error_code, response))).map(|_| ())
        });
        written.await
    }

    /// ReadShareGroupState.
    pub(super) async fn read(
        &self,
        leading: &LedSharePartition,
    ) -> Result<PersistedShareState, ErrorCode> {
        let partition = read_share_group_state::PartitionData {
            partition: leading.key.partition,
            leader_epoch: leading.leader_epoch,
        };
        let topic = read_share_group_state::ReadStateData {
            topic_id: leading.key.topic_id,
            partitions: vec![partition],
        };
        let group_id = leading.key.group_id.clone();
        let request = ReadShareGroupStateRequest { group_id, topics: vec![topic] };
        let read = with_retries(|| async {
            let response = self.persister.send(&self.image(), &leading.key, request.clone()).await;
            let topic = response.and_then(|mut response| response.results.pop());
            let response = topic.and_then(|mut topic| topic.partitions.pop());
            check(response.map(|response| (response.error_code, response)))
        });
        let read = read.await?;
        let batch = |batch: read_share_group_state::StateBatch| StateBatch {
            first_offset: batch.first_offset,
            last_offset: batch.last_offset,
            delivery_state: batch.delivery_state,
            delivery_count: batch.delivery_count,
        };
        Ok(PersistedShareState {
            state_epoch: read.state_epoch,
            start_offset: read.start_offset,
            batches: read.state_batches.into_iter().map(batch).collect(),
        })
    }

    /// Resolves `share.auto.offset.reset` for a group that is new to the partition.
    async fn choose_start(&self, leading: &LedSharePartition) -> Result<i64, ErrorCode> {
        let rules = self.rules(&leading.key.group_id);
        let latest = |replica: &Replica| {
            let latest = replica.latest(ReadKind::Uncommitted);
            latest.map(|found| found.offset).ok_or(ErrorCode::OFFSET_NOT_AVAILABLE)
        };
        let ago_ms = match rules.reset {
            OffsetReset::Latest => return latest(&leading.replica),
            OffsetReset::Earliest => return Ok(leading.replica.earliest().offset),
            OffsetReset::ByDuration(ago_ms) => ago_ms,
        };
        let since_ms = self.partitions.clock().wall_ms().saturating_sub(ago_ms).max(0);
        let (query, kind) = (TimeQuery::AtLeast(since_ms), ReadKind::Uncommitted);
        let found =
            self.partitions.find_by_time(&leading.replica, query, kind, &Reader::Background).await;
        match found.map_err(|error| error.code())? {
            // All records are older.
            Some(FoundOffset::NONE) => latest(&leading.replica),
            Some(found) => Ok(found.offset),
            None => Err(ErrorCode::OFFSET_NOT_AVAILABLE),
        }
    }
}

/// Retries with backoff while the coordinator is unavailable.
async fn with_retries<T, F>(send: impl Fn() -> F) -> Result<T, ErrorCode>
where
    F: Future<Output = Result<T, ErrorCode>>,
{
    let mut backoff = BACKOFF_MIN;
    loop {
        let response = send().await;
        let is_transient = matches!(response, Err(ErrorCode::COORDINATOR_NOT_AVAILABLE));
        if !is_transient || backoff > BACKOFF_MAX {
            return response;
        }
        tokio::time::sleep(backoff).await;
        backoff *= 2;
    }
}

/// Returns the response, or the error code for the member (`SharePartition.fetchPersisterError`).
fn check<T>(response: Option<(ErrorCode, T)>) -> Result<T, ErrorCode> {
    let Some((error, response)) = response else {
        return Err(ErrorCode::COORDINATOR_NOT_AVAILABLE);
    };
    match error {
        ErrorCode::NONE => Ok(response),
        ErrorCode::NOT_COORDINATOR
        | ErrorCode::COORDINATOR_NOT_AVAILABLE
        | ErrorCode::COORDINATOR_LOAD_IN_PROGRESS => Err(ErrorCode::COORDINATOR_NOT_AVAILABLE),
        ErrorCode::FENCED_LEADER_EPOCH | ErrorCode::FENCED_STATE_EPOCH => {
            Err(ErrorCode::NOT_LEADER_OR_FOLLOWER)
        }
        ErrorCode::GROUP_ID_NOT_FOUND | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => Err(error),
        _ => Err(ErrorCode::UNKNOWN_SERVER_ERROR),
    }
}
