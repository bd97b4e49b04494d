//! A partition consumer that tails the log during the run and rereads all of it afterwards.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_runtime::Unpoisoned;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::fetch::{FetchRequest, FetchResponse, PartitionData};
use barnabas_wire::api::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};
use bytes::Bytes;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use super::client::{Client, Leader};
use super::history::History;
use super::record::Id;
use crate::error::{Failure, Result};
use crate::kafka::{self, FETCH_VERSION};

const LIST_OFFSETS_VERSION: i16 = 7;
/// A pause between fetches leaves more CPU for the brokers.
const PAUSE: Duration = Duration::from_millis(20);
/// Kept short, because a waiting fetch blocks the other partitions on the shared connection.
const WAIT_MS: i32 = 50;
/// The maximum uncompressed batch size.
const BATCH_MAX: usize = 16 * 1024 * 1024;

/// The fetched offsets and record IDs.
type ReadResult = std::result::Result<Vec<(i64, Id)>, ReadError>;

enum ReadError {
    Retry,
    /// A consistency violation.
    Violation(String),
}

/// The consumer of one partition.
pub(super) struct Reader {
    client: Arc<Client>,
    partition: i32,
}

impl Reader {
    pub(super) fn new(client: &Arc<Client>, partition: i32) -> Self {
        Self { client: Arc::clone(client), partition }
    }

    /// Tails the partition until `stop` is set.
    pub(super) async fn follow(
        self,
        history: Arc<Mutex<History>>,
        mut stop: watch::Receiver<bool>,
    ) {
        let mut offset = 0;
        let mut failures = 0;
        while !*stop.borrow() {
            let read = tokio::select! {
                biased;
                _ = stop.changed() => return,
                read = self.read(offset) => read,
            };
            match read {
                Ok(records) => {
                    let mut history = history.lock().unpoisoned();
                    for (at, id) in records {
                        history.observe(self.partition, at, id);
                        offset = at + 1;
                    }
                    failures = 0;
                }
                Err(ReadError::Retry) => {
                    failures += 1;
                    sleep(self.client.timeouts().retry.delay(failures - 1)).await;
                }
                Err(ReadError::Violation(what)) => {
                    history.lock().unpoisoned().record_violation(what);
                    return;
                }
            }
            sleep(PAUSE).await;
        }
    }

    /// Reads the whole partition, at least up to `end`. Returns a partial result after `limit`.
    ///
    /// # Errors
    ///
    /// Fails if an offset is out of range or a record is invalid.
    pub(super) async fn read_all(&self, end: i64, limit: Duration) -> Result<Vec<(i64, Id)>> {
        let deadline = Instant::now() + limit;
        let mut records: Vec<(i64, Id)> = Vec::new();
        let mut offset = 0;
        let mut last = end;
        while offset < last {
            // A new leader's high watermark may still be catching up.
            if let Some(now) = self.end_offset().await {
                last = last.max(now);
            }
            match self.read(offset).await {
                Ok(read) => {
                    offset = read.last().map_or(offset, |(at, _)| at + 1);
                    records.extend(read);
                }
                Err(ReadError::Retry) => sleep(PAUSE).await,
                Err(ReadError::Violation(what)) => return Err(Failure::new(what)),
            }
            if Instant::now() > deadline {
                // Missing records are reported as lost.
                break;
            }
        }
        Ok(records)
    }

    async fn end_offset(&self) -> Option<i64> {
        let leader = self.client.leader(self.partition)?;
        let request = ListOffsetsRequest {
            replica_id: -1,
            topics: vec![ListOffsetsTopic {
                name: self.client.topic().to_owned(),
                partitions: vec![ListOffsetsPartition {
                    partition_index: self.partition,
                    timestamp: -1,
                    ..ListOffsetsPartition::default()
                }],
            }],
            ..ListOffsetsRequest::default()
        };
        let response = self.client.call(leader.id, &request, LIST_OFFSETS_VERSION).await.ok()?;
        let result = response.topics.into_iter().flat_map(|topic| topic.partitions).next()?;
        (result.error_code == ErrorCode::NONE).then_some(result.offset)
    }

    async fn read(&self, offset: i64) -> ReadResult {
        let Some(leader) = self.client.leader(self.partition) else {
            self.client.request_metadata();
            return Err(ReadError::Retry);
        };
        let request = FetchRequest {
            max_wait_ms: WAIT_MS,
            ..kafka::fetch_request(self.client.topic(), &[(self.partition, offset)])
        };
        let Ok(response) = self.client.call(leader.id, &request, FETCH_VERSION).await else {
            self.client.request_metadata();
            return Err(ReadError::Retry);
        };
        let data = only_partition(response).ok_or(ReadError::Retry)?;
        let code = data.error_code;
        if code == ErrorCode::OFFSET_OUT_OF_RANGE {
            let partition = self.partition;
            let what = format!("{partition}@{offset} is out of range at {}", leader.id);
            return Err(ReadError::Violation(what));
        }
        if code != ErrorCode::NONE {
            let reported = data.current_leader;
            if reported.leader_id >= 0 {
                let leader = Leader { id: reported.leader_id, epoch: reported.leader_epoch };
                self.client.update_leader(self.partition, leader);
            }
            self.client.request_metadata();
            return Err(ReadError::Retry);
        }
        let bytes = data.records.and_then(|records| records.bytes().cloned()).unwrap_or_default();
        records(bytes, offset)
            .map_err(|error| ReadError::Violation(format!("{}@{offset}: {error}", self.partition)))
    }
}

fn only_partition(response: FetchResponse) -> Option<PartitionData> {
    response.responses.into_iter().flat_map(|topic| topic.partitions).next()
}

fn records(bytes: Bytes, from: i64) -> Result<Vec<(i64, Id)>> {
    let mut found = Vec::new();
    for batch in barnabas_records::Batches::new(bytes) {
        // The last batch of a fetch may be truncated.
        let Ok(batch) = batch else { break };
        batch.verify()?;
        let payload = batch.decompress(BATCH_MAX)?;
        for record in batch.records(&payload) {
            let record = record?;
            // A fetch may begin with earlier records of the same batch.
            if record.offset < from {
                continue;
            }
            let id = Id::parse(record.value.unwrap_or_default());
            let id = id.ok_or_else(|| Failure::new("unexpected record"))?;
            found.push((record.offset, id));
        }
    }
    Ok(found)
}
