//! An administrator who deletes old records.

use std::sync::Arc;
use std::time::Duration;

use barnabas_wire::ErrorCode;
use barnabas_wire::api::delete_records::{
    DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic,
};
use tokio::sync::watch;

use super::{Lost, Router};
use crate::history::{History, Partition};

const VERSION: i16 = 2;
const PATIENCE: Duration = Duration::from_secs(10);

/// Moves the starts of logs up until it is stopped; now and then it asks for less than before.
#[derive(Debug)]
pub struct Deleter {
    /// The way to the brokers.
    pub router: Router,
    /// Where it writes down what may be gone.
    pub history: Arc<History>,
    /// The partitions that it may delete records from.
    pub partitions: Vec<Partition>,
    /// Says when to stop.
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
            // Half of it stays, for the checks at the end.
            let most = self.history.end(&partition).unsigned_abs() / 2;
            let before = self.router.random().within(0..most + 1);
            let before = i64::try_from(before).unwrap_or(0);
            self.history.deleting(&partition, before);
            match self.delete(&partition, before).await {
                Ok((ErrorCode::NONE, start)) => self.history.deleted(&partition, before, start),
                Ok(_) | Err(Lost) => self.router.forget_leader(&partition),
            }
        }
    }

    /// The code, and where the log starts now.
    async fn delete(
        &mut self,
        partition: &Partition,
        before: i64,
    ) -> Result<(ErrorCode, i64), Lost> {
        let connection = self.router.leader(partition).await?;
        let asked = DeleteRecordsPartition { partition_index: partition.number, offset: before };
        let topic =
            DeleteRecordsTopic { name: partition.topic.to_string(), partitions: vec![asked] };
        let request = DeleteRecordsRequest { topics: vec![topic], timeout_ms: 5_000 };
        let response = connection.call(VERSION, &request, PATIENCE).await?;
        let topic = response.topics.first().ok_or(Lost)?;
        let answer = topic.partitions.first().ok_or(Lost)?;
        Ok((answer.error_code, answer.low_watermark))
    }
}
