//! Admin client that sends DeleteRecords.

use std::sync::Arc;
use std::time::Duration;

use barnabas_wire::ErrorCode;
use barnabas_wire::api::delete_records::{
    DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic,
};
use tokio::sync::watch;

use super::{NoResponse, Router};
use crate::history::{History, Partition};

const VERSION: i16 = 2;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// Advances log start offsets, sometimes requesting a lower offset than before.
#[derive(Debug)]
pub struct Deleter {
    /// The client's connections.
    pub router: Router,
    /// The history that records the results.
    pub history: Arc<History>,
    /// The partitions to delete records from.
    pub partitions: Vec<Partition>,
    /// Becomes true when the client has to stop.
    pub stop: watch::Receiver<bool>,
}

impl Deleter {
    /// Runs until stopped.
    pub async fn run(mut self) {
        while !*self.stop.borrow() {
            let pause = self.router.random().millis(100..2_000);
            tokio::time::sleep(pause).await;
            let partition = self.router.random().index(self.partitions.len());
            let partition = self.partitions[partition].clone();
            // Keep half of the log for the final checks.
            let origin = self.history.origin(&partition);
            let half = (self.history.end(&partition) - origin).max(0).unsigned_abs() / 2;
            let before = self.router.random().within(0..half + 1);
            let before = origin + i64::try_from(before).unwrap_or(0);
            delete_records(&mut self.router, &self.history, &partition, before).await;
        }
    }
}

/// Sends one DeleteRecords and records it in the history. Returns whether it succeeded.
pub async fn delete_records(
    router: &mut Router,
    history: &History,
    partition: &Partition,
    before: i64,
) -> bool {
    history.deleting(partition, before);
    let Ok((ErrorCode::NONE, start)) = delete(router, partition, before).await else {
        router.invalidate_leader(partition);
        return false;
    };
    history.deleted(partition, before, start);
    true
}

/// Returns the error code and the new log start offset.
async fn delete(
    router: &mut Router,
    partition: &Partition,
    before: i64,
) -> Result<(ErrorCode, i64), NoResponse> {
    let connection = router.leader(partition).await?;
    let requested = DeleteRecordsPartition { partition_index: partition.number, offset: before };
    let topic =
        DeleteRecordsTopic { name: partition.topic.to_string(), partitions: vec![requested] };
    let request = DeleteRecordsRequest { topics: vec![topic], timeout_ms: 5_000 };
    let response = connection.call(VERSION, &request, REQUEST_TIMEOUT).await?;
    let topic = response.topics.first().ok_or(NoResponse)?;
    let result = topic.partitions.first().ok_or(NoResponse)?;
    Ok((result.error_code, result.low_watermark))
}
