//! Admin client that repeatedly deletes and recreates a topic with new records.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use barnabas_records::{BatchBuilder, BatchOptions};
use barnabas_wire::api::delete_topics::{DeleteTopicState, DeleteTopicsRequest};
use barnabas_wire::api::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};
use barnabas_wire::api::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use barnabas_wire::{ErrorCode, Uuid};
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

use super::{NoResponse, Router, TopicSpec, create_topics};
use crate::history::{History, Partition, ViolationKind};

/// The only topic that is ever deleted.
pub const RECREATED_TOPIC: &str = "again";

const DELETE_VERSION: i16 = 6;
const LIST_VERSION: i16 = 7;
/// This version uses topic ids, so a late request cannot reach the recreated topic.
const PRODUCE_VERSION: i16 = 13;
/// `ListOffsetsRequest.LATEST_TIMESTAMP`.
const LATEST: i64 = -1;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
const BACKOFF: Duration = Duration::from_millis(200);
/// Longer than any fault. After this, acknowledged changes must be visible.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(90);

/// Deletes and recreates the topic until stopped.
#[derive(Debug)]
pub struct TopicRecreator {
    /// The client's connections.
    pub router: Router,
    /// The history that records the results.
    pub history: Arc<History>,
    /// The topic, of one partition.
    pub topic: TopicSpec,
    /// Becomes true when the client has to stop.
    pub stop: watch::Receiver<bool>,
    /// Ids of deleted topics, which brokers with stale metadata may still report.
    pub deleted: BTreeSet<Uuid>,
}

impl TopicRecreator {
    /// Runs until stopped.
    pub async fn run(mut self) {
        let partition = Partition::new(&self.topic.name, 0);
        let mut unknown = None;
        while !*self.stop.borrow() {
            let topics = [self.topic.clone()];
            let is_new = create_topics(&mut self.router, &topics).await;
            // A deposed controller briefly responds from stale metadata. A topic reported as
            // unknown may then still exist, and one reported as existing may be deleted.
            let id = match timeout(RECOVERY_TIMEOUT, self.id()).await {
                Ok(id) => id,
                Err(_) if is_new => return self.history.unavailable("a topic that was created"),
                Err(_) => {
                    self.deleted.retain(|id| Some(*id) != unknown);
                    create_topics(&mut self.router, &topics).await;
                    self.id().await
                }
            };
            let mut end = 0;
            for _ in 0..self.router.random().within(1..5) {
                end = self.produce(&partition, id).await.unwrap_or(end);
            }
            let pause = self.router.random().millis(0..8_000);
            tokio::time::sleep(pause).await;
            self.check(&partition, end).await;
            self.history.deleting_topic(id);
            let code = delete_topic(&mut self.router, id).await;
            self.deleted.insert(id);
            self.router.reset_partition(&partition);
            unknown = (code == ErrorCode::UNKNOWN_TOPIC_ID).then_some(id);
        }
    }

    /// Returns the current topic id.
    async fn id(&mut self) -> Uuid {
        loop {
            if let Ok(metadata) = self.router.metadata(Some(&self.topic.name)).await
                && let Some(topic) = metadata.topics.first()
                && topic.error_code == ErrorCode::NONE
                && !self.deleted.contains(&topic.topic_id)
            {
                return topic.topic_id;
            }
            tokio::time::sleep(BACKOFF).await;
        }
    }

    /// Produces one record and returns the offset after it.
    async fn produce(&mut self, partition: &Partition, topic_id: Uuid) -> Result<i64, NoResponse> {
        let mut batch = BatchBuilder::new(BatchOptions::default());
        batch.append(crate::clock::EPOCH_MS, None, Some(b"again"));
        let records = Some(batch.build().to_bytes());
        let partition_data = vec![PartitionProduceData { index: 0, records }];
        let topic = TopicProduceData { topic_id, partition_data, ..Default::default() };
        let request = ProduceRequest {
            acks: -1,
            timeout_ms: 5_000,
            topic_data: vec![topic],
            ..ProduceRequest::default()
        };
        let response = match self.router.leader(partition).await {
            Ok(leader) => leader.call(PRODUCE_VERSION, &request, REQUEST_TIMEOUT).await,
            Err(lost) => Err(lost),
        };
        let response = response.inspect_err(|_| self.router.reset_partition(partition))?;
        let produced =
            response.responses.first().and_then(|topic| topic.partition_responses.first());
        let produced = produced.filter(|it| it.error_code == ErrorCode::NONE);
        produced.map(|it| it.base_offset + 1).ok_or(NoResponse).inspect_err(|_| {
            self.router.reset_partition(partition);
        })
    }

    /// Checks that all acknowledged records are present.
    async fn check(&mut self, partition: &Partition, end: i64) {
        let deadline = Instant::now() + RECOVERY_TIMEOUT;
        loop {
            let found = self.end(partition).await;
            if found.is_ok_and(|found| found >= end) || !self.history.guarantees().durable {
                return;
            }
            if Instant::now() > deadline {
                let text = format!("{partition} ends at {found:?}, {end} were acknowledged");
                return self.history.violation(ViolationKind::AckedLost, text);
            }
            self.router.reset_partition(partition);
            tokio::time::sleep(BACKOFF).await;
        }
    }

    async fn end(&mut self, partition: &Partition) -> Result<i64, NoResponse> {
        let requested =
            ListOffsetsPartition { timestamp: LATEST, ..ListOffsetsPartition::default() };
        let topic =
            ListOffsetsTopic { name: partition.topic.to_string(), partitions: vec![requested] };
        let request =
            ListOffsetsRequest { replica_id: -1, topics: vec![topic], ..Default::default() };
        let leader = self.router.leader(partition).await?;
        let response = leader.call(LIST_VERSION, &request, REQUEST_TIMEOUT).await?;
        let found = response.topics.first().and_then(|topic| topic.partitions.first());
        let found = found.filter(|found| found.error_code == ErrorCode::NONE);
        found.map(|found| found.offset).ok_or(NoResponse)
    }
}

/// Deletes a topic, retrying until it is deleted or unknown.
pub async fn delete_topic(router: &mut Router, topic_id: Uuid) -> ErrorCode {
    let topics = vec![DeleteTopicState { topic_id, ..DeleteTopicState::default() }];
    let request = DeleteTopicsRequest { topics, timeout_ms: 5_000, ..Default::default() };
    let gone = [ErrorCode::NONE, ErrorCode::UNKNOWN_TOPIC_ID];
    loop {
        let response = router.send_to_any(DELETE_VERSION, &request, REQUEST_TIMEOUT).await;
        let code = response.ok().and_then(|response| Some(response.responses.first()?.error_code));
        if let Some(code) = code.filter(|code| gone.contains(code)) {
            return code;
        }
        tokio::time::sleep(BACKOFF).await;
    }
}
