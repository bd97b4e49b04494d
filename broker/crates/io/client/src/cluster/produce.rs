//! Produces record batches to partition leaders.

use barnabas_runtime::Unpoisoned;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::ProduceRequest;
use barnabas_wire::api::produce::{PartitionProduceData, TopicProduceData};
use bytes::Bytes;

use super::error::{ClientError, Rejection, Result};
use super::{Client, retry};

impl Client {
    /// Sends a batch and waits for its acknowledgement, so `acks` must be 1 or -1 (all). Retries
    /// after transient errors, but not after a timeout or disconnect. Delivery is at least once: a
    /// broker that loses leadership after the append returns a retriable error.
    pub async fn produce(&self, topic: &str, index: i32, batch: Bytes, acks: i16) -> Result<()> {
        let request = ProduceRequest {
            transactional_id: None,
            acks,
            timeout_ms: self.config.operation_timeout_ms,
            topic_data: vec![TopicProduceData {
                name: topic.to_owned(),
                partition_data: vec![PartitionProduceData { index, records: Some(batch) }],
                ..TopicProduceData::default()
            }],
        };
        retry(ClientError::is_transient, || async {
            let result = self.produce_once(topic, index, request.clone()).await;
            result.inspect_err(|_| self.leaders.lock().unpoisoned().invalidate(topic, index))
        })
        .await
    }

    async fn produce_once(&self, topic: &str, index: i32, request: ProduceRequest) -> Result<()> {
        let leader = self.leader(topic, index).await?;
        let resource = format!("{topic}-{index}");
        // Later versions identify topics by ID.
        let response = match self.send_in(&leader, 3, 12, request).await {
            // Nothing was sent, and another leader is likely to be elected soon.
            Err(error @ ClientError::Unreachable(_)) => {
                let code = ErrorCode::LEADER_NOT_AVAILABLE;
                return Err(Rejection { resource, code, message: error.to_string() }.into());
            }
            response => response?,
        };
        for partition in response.responses.into_iter().flat_map(|it| it.partition_responses) {
            Rejection::check(&resource, partition.error_code, partition.error_message)
                .map_err(Rejection::by_leader)?;
        }
        Ok(())
    }
}
