//! Reads and writes `_schemas-0` on its leader.

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_partitions::{
    AppendSource, PartitionError, PartitionKey, Partitions, ReadKind, ReadParams, ReadResult,
    Reader, Replica,
};
use barnabas_records::EncodedBatch;
use barnabas_registry_api::{Code, Error, Fetched, Leader, LogBound, LogError};
use barnabas_replication::{AckOutcome, LeaderEpoch, WaitingProduce};
use barnabas_storage::Origin;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::fetch::{AbortedTransaction, FetchPartition};

pub(super) fn replica(partitions: &Partitions, leader: Leader) -> Result<Arc<Replica>, LogError> {
    let replica = open_replica(partitions, leader)?;
    replica.check_leader(leader.epoch).map_err(unavailable)?;
    Ok(replica)
}

pub(super) fn offset(
    partitions: &Partitions,
    leader: Leader,
    bound: LogBound,
) -> Result<i64, LogError> {
    let replica = replica(partitions, leader)?;
    let found = match bound {
        LogBound::Start => Some(replica.earliest()),
        LogBound::Committed | LogBound::Confirmed => replica.latest(ReadKind::Committed),
    };
    Ok(found.ok_or_else(|| unavailable("its new leader is waiting for replicas"))?.offset)
}

/// Fails if this broker's replica knows a later epoch than that of `leader`.
pub(super) fn confirm(partitions: &Partitions, leader: Leader) -> Result<(), LogError> {
    match open_replica(partitions, leader)?.check_leader(leader.epoch) {
        Ok(()) | Err(PartitionError::NotLeader) => Ok(()),
        Err(error) => Err(unavailable(error)),
    }
}

pub(super) async fn fetch(
    partitions: &Partitions,
    leader: Leader,
    position: &FetchPartition,
    wait_ms: i32,
) -> Result<Fetched, LogError> {
    let replica = replica(partitions, leader)?;
    let params = ReadParams {
        offset: position.fetch_offset,
        max_bytes: position.partition_max_bytes.unsigned_abs() as usize,
        min_one: true,
        kind: ReadKind::Committed,
        leader_only: true,
        current_leader_epoch: leader.epoch,
        last_fetched_epoch: position.last_fetched_epoch,
    };
    let checked = |located: Result<ReadResult, PartitionError>| match located {
        Ok(read) if read.diverging.is_none() => Ok(read),
        Err(error) if error.code() != ErrorCode::OFFSET_OUT_OF_RANGE => Err(unavailable(error)),
        _ => Err(LogError::Truncated),
    };
    let mut read = checked(replica.locate(&params, &Reader::Background).await)?;
    if read.range.is_none() {
        let deadline_ms = partitions.clock().monotonic_ms() + i64::from(wait_ms);
        partitions.waiters.committed([(&*replica, &read)], 1, deadline_ms).await;
        read = checked(replica.locate(&params, &Reader::Background).await)?;
    }
    replica
        .load(&mut read, &Reader::Background, partitions.clock().as_ref())
        .await
        .map_err(unavailable)?;
    let Some(range) = read.range else { return Ok(Fetched::default()) };
    let records = range.read().map_err(unavailable)?;
    let aborted = read.aborted.into_iter().flatten().map(|aborted| AbortedTransaction {
        producer_id: aborted.producer_id,
        first_offset: aborted.first_offset,
    });
    Ok(Fetched { records, aborted: aborted.collect() })
}

pub(super) async fn append(
    partitions: &Partitions,
    leader: Leader,
    offset: i64,
    batch: EncodedBatch,
    timeout: Duration,
) -> Result<(), Error> {
    let (replica, clock) = (replica(partitions, leader)?, partitions.clock());
    if replica.log.config().delete {
        let message = "Retention would delete schemas; set cleanup.policy=compact on _schemas";
        return Err(Code::Store.with(message));
    }
    let source = AppendSource {
        origin: Origin::Coordinator,
        acks_all: true,
        leader_epoch: Some(leader.epoch),
    };
    let appended = replica.append_if(
        &[batch],
        source,
        &|| replica.log.end_offset() == offset,
        clock.as_ref(),
        &partitions.waiters,
    );
    let info = appended.map_err(|error| match error {
        PartitionError::NotLeader | PartitionError::Outdated => unavailable(error).into(),
        _ if error.code() == ErrorCode::NOT_ENOUGH_REPLICAS => unavailable(error).into(),
        _ => Code::Store.with(format!("Failed to write to the topic _schemas: {error}")),
    })?;
    if is_seeded(Bug::AcknowledgeSchemasEarly) {
        return Ok(());
    }
    let wait = WaitingProduce {
        partition: replica.key,
        leader_epoch: LeaderEpoch(leader.epoch),
        required_offset: info.last_offset + 1,
    };
    let deadline_ms = clock.monotonic_ms() + timeout.as_millis() as i64;
    match partitions.waiters.produce(vec![wait], deadline_ms, &[replica]).await.as_slice() {
        [(_, AckOutcome::Acknowledged)] => Ok(()),
        _ => Err(Code::Timeout
            .with("The change may have been applied; the replicas of _schemas did not confirm it")),
    }
}

fn open_replica(partitions: &Partitions, leader: Leader) -> Result<Arc<Replica>, LogError> {
    let replica = partitions.get(&PartitionKey { topic: leader.topic_id, partition: 0 });
    replica.ok_or_else(|| unavailable("its log is not open"))
}

fn unavailable(cause: impl Display) -> LogError {
    LogError::Unavailable(cause.to_string())
}
