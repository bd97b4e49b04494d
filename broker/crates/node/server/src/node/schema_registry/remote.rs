//! Reads `_schemas-0` from other brokers, as a `read_committed` consumer.

use std::fmt::Display;
use std::time::Duration;

use barnabas_client::cluster::{EARLIEST, LATEST};
use barnabas_client::{PeerAddress, Peers};
use barnabas_registry_api::{Fetched, Leader, LogBound, LogError, TOPIC};
use barnabas_wire::api::fetch::{FetchPartition, FetchRequest, FetchTopic};
use barnabas_wire::api::list_offsets::{
    ListOffsetsPartition, ListOffsetsPartitionResponse, ListOffsetsRequest, ListOffsetsTopic,
};
use barnabas_wire::{ErrorCode, Records};

const READ_COMMITTED: i8 = 1;
const CONSUMER: i32 = -1;
const FETCH_TIMEOUT: Duration = Duration::from_secs(15);
const OFFSET_TIMEOUT: Duration = Duration::from_secs(3);

pub(super) async fn fetch(
    peers: &Peers,
    address: &PeerAddress,
    leader: Leader,
    position: FetchPartition,
    wait_ms: i32,
) -> Result<Fetched, LogError> {
    let request = FetchRequest {
        max_wait_ms: wait_ms,
        min_bytes: 1,
        max_bytes: position.partition_max_bytes,
        isolation_level: READ_COMMITTED,
        topics: vec![FetchTopic {
            topic: TOPIC.to_owned(),
            topic_id: leader.topic_id,
            partitions: vec![position],
        }],
        ..FetchRequest::default()
    };
    let response = peers.call(address, request, FETCH_TIMEOUT).await;
    let response = response.map_err(|error| unavailable(address, error))?;
    check(address, response.error_code)?;
    // A throttled response has no partitions.
    let Some(data) = response.responses.into_iter().flat_map(|it| it.partitions).next() else {
        return Ok(Fetched::default());
    };
    check(address, data.error_code)?;
    if data.diverging_epoch.end_offset >= 0 {
        return Err(LogError::Truncated);
    }
    Ok(Fetched {
        records: data.records.as_ref().and_then(Records::bytes).cloned().unwrap_or_default(),
        aborted: data.aborted_transactions.unwrap_or_default(),
    })
}

pub(super) async fn offset(
    peers: &Peers,
    address: &PeerAddress,
    leader: Leader,
    bound: LogBound,
) -> Result<i64, LogError> {
    let found = list_offset(peers, address, leader, bound).await?;
    check(address, found.error_code).map(|()| found.offset)
}

/// Fails if the follower at `address` is unreachable, or knows a later epoch than that of `leader`.
pub(super) async fn confirm(
    peers: &Peers,
    address: &PeerAddress,
    leader: Leader,
) -> Result<(), LogError> {
    // A replica checks the epoch before its role.
    match list_offset(peers, address, leader, LogBound::Start).await?.error_code {
        ErrorCode::NOT_LEADER_OR_FOLLOWER | ErrorCode::UNKNOWN_LEADER_EPOCH => Ok(()),
        code => check(address, code),
    }
}

async fn list_offset(
    peers: &Peers,
    address: &PeerAddress,
    leader: Leader,
    bound: LogBound,
) -> Result<ListOffsetsPartitionResponse, LogError> {
    let partition = ListOffsetsPartition {
        partition_index: 0,
        current_leader_epoch: leader.epoch,
        timestamp: if bound == LogBound::Start { EARLIEST } else { LATEST },
    };
    let request = ListOffsetsRequest {
        replica_id: CONSUMER,
        isolation_level: READ_COMMITTED,
        topics: vec![ListOffsetsTopic { name: TOPIC.to_owned(), partitions: vec![partition] }],
        ..ListOffsetsRequest::default()
    };
    let response = peers.call(address, request, OFFSET_TIMEOUT).await;
    let topics = response.map_err(|error| unavailable(address, error))?.topics;
    let found = topics.into_iter().flat_map(|topic| topic.partitions).next();
    found.ok_or_else(|| unavailable(address, "empty response"))
}

fn check(address: &PeerAddress, code: ErrorCode) -> Result<(), LogError> {
    match code {
        ErrorCode::NONE => Ok(()),
        ErrorCode::OFFSET_OUT_OF_RANGE => Err(LogError::Truncated),
        ErrorCode::TOPIC_AUTHORIZATION_FAILED => {
            Err(unavailable(address, "the inter-broker principal needs Read on the topic"))
        }
        _ => Err(unavailable(address, format!("{code:?}"))),
    }
}

fn unavailable(address: &PeerAddress, cause: impl Display) -> LogError {
    LogError::Unavailable(format!("broker {}: {cause}", address.id))
}
