//! Obtains producer IDs.

use std::time::Duration;

use barnabas_records::ProducerFields;
use barnabas_runtime::Unpoisoned;
use barnabas_wire::ApiKey;
use barnabas_wire::api::InitProducerIdRequest;
use tokio::time::{Instant, timeout};

use crate::cluster::error::{ClientError, Rejection, Result};
use crate::cluster::sequences::Sequence;
use crate::cluster::{Client, retry};
use crate::versions::stable_versions;

/// How long optional idempotence waits for a producer ID, which may need an active controller.
const PRODUCER_ID_TIMEOUT: Duration = Duration::from_secs(5);
/// How long the client then produces without an ID before it requests one again.
const PRODUCER_ID_BACKOFF: Duration = Duration::from_secs(60);

impl Client {
    /// Returns the fields of the next batch, which counts as failed until it is acknowledged.
    pub(super) async fn begin_batch(
        &self,
        slot: usize,
        sequence: &mut Sequence,
    ) -> Result<ProducerFields> {
        let fields = match *sequence {
            Sequence::Next(fields) => fields,
            Sequence::Unused => self.producer_id(slot).await?,
            Sequence::Exhausted => self.init_producer_id().await?,
        };
        *sequence = Sequence::after_failure(fields);
        Ok(fields)
    }

    /// Before Kafka 2.8, a producer ID requires the IdempotentWrite ACL.
    pub(super) async fn has_producer_id(&self) -> bool {
        let unavailable_until = &self.producers.unavailable_until;
        if unavailable_until.lock().unpoisoned().is_some_and(|until| Instant::now() < until) {
            return false;
        }
        let has_id = matches!(timeout(PRODUCER_ID_TIMEOUT, self.producer_id(0)).await, Ok(Ok(_)));
        if !has_id {
            tracing::debug!("no producer ID is available; producing without idempotence");
            *unavailable_until.lock().unpoisoned() = Some(Instant::now() + PRODUCER_ID_BACKOFF);
        }
        has_id
    }

    async fn producer_id(&self, slot: usize) -> Result<ProducerFields> {
        self.producers.ids[slot].get_or_try_init(|| self.init_producer_id()).await.copied()
    }

    async fn init_producer_id(&self) -> Result<ProducerFields> {
        let attempt = || async {
            let request = InitProducerIdRequest {
                transactional_id: None,
                transaction_timeout_ms: i32::MAX,
                ..InitProducerIdRequest::default()
            };
            let versions = stable_versions(ApiKey::InitProducerId);
            let response = self.send_to_any(versions, request).await?;
            Rejection::check("producer ID", response.error_code, None)?;
            let (id, epoch) = (response.producer_id, response.producer_epoch);
            Ok(ProducerFields { id, epoch, base_sequence: 0 })
        };
        Box::pin(retry(ClientError::is_retriable, attempt)).await
    }
}
