//! A producer that leaves a hanging transaction: it writes without AddPartitionsToTxn, which a
//! leader accepts if `transaction.partition.verification.enable` is false.

use std::sync::Arc;
use std::time::Duration;

use barnabas_records::{BatchBuilder, BatchOptions, ProducerFields};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::init_producer_id::InitProducerIdRequest;
use barnabas_wire::api::produce::ProduceRequest;
use tokio::sync::watch;

use super::producer::produce_request;
use super::{NoResponse, Router};
use crate::history::{History, Partition, Value};

const TRANSACTIONAL_ID: &str = "abandoner";
const INIT_VERSION: i16 = 4;
/// The last version with which a leader does not add the partition itself (KIP-890).
const PRODUCE_VERSION: i16 = 11;
const TIMEOUT_MS: i32 = 1_000;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
const BACKOFF: Duration = Duration::from_millis(200);
/// The only value written. Other producers have lower numbers.
const VALUE: Value = Value { producer: 60_000, number: 0 };

/// Writes one transactional record without registering the partition with the coordinator.
#[derive(Debug)]
pub struct HangingProducer {
    /// The client's connections.
    pub router: Router,
    /// Records the transaction, which must never be read as committed.
    pub history: Arc<History>,
    /// The partition to produce to.
    pub partition: Partition,
}

impl HangingProducer {
    /// Runs until the record is acknowledged, or until stopped.
    pub async fn run(mut self, stop: watch::Receiver<bool>) {
        self.history.transaction_begins(vec![VALUE]);
        let pause = self.router.random().millis(0..5_000);
        tokio::time::sleep(pause).await;
        let mut producer = None;
        while !*stop.borrow() {
            if producer.is_none() {
                producer = self.init().await.ok();
            }
            if let Some(fields) = producer
                && self.write(fields).await.is_ok()
            {
                return;
            }
            self.router.invalidate_coordinator(TRANSACTIONAL_ID);
            self.router.invalidate_leader(&self.partition);
            tokio::time::sleep(BACKOFF).await;
        }
    }

    async fn init(&mut self) -> Result<ProducerFields, NoResponse> {
        let request = InitProducerIdRequest {
            transactional_id: Some(TRANSACTIONAL_ID.to_owned()),
            transaction_timeout_ms: TIMEOUT_MS,
            ..InitProducerIdRequest::default()
        };
        let coordinator = self.router.txn_coordinator(TRANSACTIONAL_ID).await?;
        let response = coordinator.call(INIT_VERSION, &request, REQUEST_TIMEOUT).await?;
        let (id, epoch) = (response.producer_id, response.producer_epoch);
        let fields = ProducerFields { id, epoch, base_sequence: 0 };
        (response.error_code == ErrorCode::NONE).then_some(fields).ok_or(NoResponse)
    }

    async fn write(&mut self, producer: ProducerFields) -> Result<(), NoResponse> {
        let options = BatchOptions { producer, transactional: true, ..BatchOptions::default() };
        let mut batch = BatchBuilder::new(options);
        batch.append(VALUE.timestamp_ms(), None, Some(VALUE.to_string().as_bytes()));
        let request = ProduceRequest {
            transactional_id: Some(TRANSACTIONAL_ID.to_owned()),
            ..produce_request(&self.partition, -1, batch)
        };
        let leader = self.router.leader(&self.partition).await?;
        let response = leader.call(PRODUCE_VERSION, &request, REQUEST_TIMEOUT).await?;
        let result = response.responses.first().and_then(|topic| topic.partition_responses.first());
        let written =
            result.filter(|result| result.error_code == ErrorCode::NONE).ok_or(NoResponse)?;
        self.history.transaction_written(&self.partition, written.base_offset + 1);
        Ok(())
    }
}
