//! Requests that must succeed once the cluster has recovered.

use std::time::Duration;

use barnabas_records::{BatchBuilder, BatchOptions};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::init_producer_id::InitProducerIdRequest;
use tokio::time::Instant;

use super::producer::produce_once;
use super::{NoResponse, Router};
use crate::clock::EPOCH_MS;
use crate::history::Partition;

const INIT_VERSION: i16 = 4;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
const BACKOFF: Duration = Duration::from_millis(200);

/// Writes `value`, also as the key, with `acks=all`, retrying until the deadline.
///
/// # Errors
///
/// Returns the last error code.
pub async fn write_value(
    router: &mut Router,
    partition: &Partition,
    value: &[u8],
    deadline: Instant,
) -> Result<(), ErrorCode> {
    loop {
        let mut batch = BatchBuilder::new(BatchOptions::default());
        batch.append(EPOCH_MS, Some(value), Some(value));
        let result = produce_once(router, partition, batch).await;
        if let Some(result) = conclude(result, deadline).await {
            return result;
        }
    }
}

/// Starts a new producer with a transactional id, with retries until the deadline.
///
/// # Errors
/// The last error code.
pub async fn probe_transactional_id(
    router: &mut Router,
    transactional_id: &str,
    transaction_timeout_ms: i32,
    deadline: Instant,
) -> Result<(), ErrorCode> {
    let request = InitProducerIdRequest {
        transactional_id: Some(transactional_id.to_owned()),
        transaction_timeout_ms,
        ..InitProducerIdRequest::default()
    };
    loop {
        let result = async {
            let coordinator = router.txn_coordinator(transactional_id).await?;
            Ok(coordinator.call(INIT_VERSION, &request, REQUEST_TIMEOUT).await?.error_code)
        };
        let result = result.await;
        if let Some(result) = conclude(result, deadline).await {
            return result;
        }
        router.invalidate_coordinator(transactional_id);
    }
}

/// The final result, or `None` after a backoff if there is time for another attempt.
async fn conclude(
    result: Result<ErrorCode, NoResponse>,
    deadline: Instant,
) -> Option<Result<(), ErrorCode>> {
    match result.unwrap_or(ErrorCode::NETWORK_EXCEPTION) {
        ErrorCode::NONE => Some(Ok(())),
        code if Instant::now() >= deadline => Some(Err(code)),
        _ => {
            tokio::time::sleep(BACKOFF).await;
            None
        }
    }
}
