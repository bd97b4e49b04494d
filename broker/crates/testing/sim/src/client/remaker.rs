//! An administrator who deletes a topic and makes it again, with other records in it.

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

use super::{Lost, Router, TopicPlan, create_topics};
use crate::history::{History, Kind, Partition};

/// The only topic that is ever deleted.
pub const REMADE_TOPIC: &str = "again";

const DELETE_VERSION: i16 = 6;
const LIST_VERSION: i16 = 7;
/// Names topics by id: what is meant for one never reaches its successor.
const PRODUCE_VERSION: i16 = 13;
/// `ListOffsetsRequest.LATEST_TIMESTAMP`.
const LATEST: i64 = -1;
const PATIENCE: Duration = Duration::from_secs(10);
const BACKOFF: Duration = Duration::from_millis(200);
/// Longer than all faults last: then the cluster has to have what it acknowledged.
const SETTLED: Duration = Duration::from_secs(90);

/// Deletes the topic and makes it again until it is stopped.
#[derive(Debug)]
pub struct Remaker {
    /// The way to the brokers.
    pub router: Router,
    /// Where it writes down what is lost.
    pub history: Arc<History>,
    /// The topic, of one partition.
    pub topic: TopicPlan,
    /// Says when to stop.
    pub stop: watch::Receiver<bool>,
    /// Ids of topics that are gone, which some brokers do not know yet.
    pub deleted: BTreeSet<Uuid>,
}

impl Remaker {
    /// Runs until stopped.
    pub async fn run(mut self) {
        let partition = Partition::new(&self.topic.name, 0);
        let mut unknown = None;
        while !*self.stop.borrow() {
            let topics = [self.topic.clone()];
            let is_new = create_topics(&mut self.router, &topics).await;
            // A controller that was replaced answers from old metadata until it learns so. Then
            // a topic that was unknown is still there, or one that existed is gone.
            let id = match timeout(SETTLED, self.id()).await {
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
            unknown = (self.delete(id).await == ErrorCode::UNKNOWN_TOPIC_ID).then_some(id);
        }
    }

    /// The id of the topic that is there now.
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

    /// Where the log ends at least after a record was acknowledged.
    async fn produce(&mut self, partition: &Partition, topic_id: Uuid) -> Result<i64, Lost> {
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
        let answer = match self.router.leader(partition).await {
            Ok(leader) => leader.call(PRODUCE_VERSION, &request, PATIENCE).await,
            Err(lost) => Err(lost),
        };
        let answer = answer.inspect_err(|_| self.router.forget(partition))?;
        let produced = answer.responses.first().and_then(|topic| topic.partition_responses.first());
        let produced = produced.filter(|it| it.error_code == ErrorCode::NONE);
        produced.map(|it| it.base_offset + 1).ok_or(Lost).inspect_err(|_| {
            self.router.forget(partition);
        })
    }

    /// Whether everything is there that was acknowledged.
    async fn check(&mut self, partition: &Partition, end: i64) {
        let deadline = Instant::now() + SETTLED;
        loop {
            let found = self.end(partition).await;
            if found.is_ok_and(|found| found >= end) || !self.history.promise().durable {
                return;
            }
            if Instant::now() > deadline {
                let text = format!("{partition} ends at {found:?}, {end} were acknowledged");
                return self.history.violation(Kind::AckedLost, text);
            }
            self.router.forget(partition);
            tokio::time::sleep(BACKOFF).await;
        }
    }

    async fn end(&mut self, partition: &Partition) -> Result<i64, Lost> {
        let asked = ListOffsetsPartition { timestamp: LATEST, ..ListOffsetsPartition::default() };
        let topic = ListOffsetsTopic { name: partition.topic.to_string(), partitions: vec![asked] };
        let request =
            ListOffsetsRequest { replica_id: -1, topics: vec![topic], ..Default::default() };
        let leader = self.router.leader(partition).await?;
        let answer = leader.call(LIST_VERSION, &request, PATIENCE).await?;
        let found = answer.topics.first().and_then(|topic| topic.partitions.first());
        let found = found.filter(|found| found.error_code == ErrorCode::NONE);
        found.map(|found| found.offset).ok_or(Lost)
    }

    async fn delete(&mut self, topic_id: Uuid) -> ErrorCode {
        let topics = vec![DeleteTopicState { topic_id, ..DeleteTopicState::default() }];
        let request = DeleteTopicsRequest { topics, timeout_ms: 5_000, ..Default::default() };
        let gone = [ErrorCode::NONE, ErrorCode::UNKNOWN_TOPIC_ID];
        loop {
            let answer = self.router.any(DELETE_VERSION, &request, PATIENCE).await;
            let code = answer.ok().and_then(|answer| Some(answer.responses.first()?.error_code));
            if let Some(code) = code.filter(|code| gone.contains(code)) {
                self.deleted.insert(topic_id);
                self.router.forget(&Partition::new(&self.topic.name, 0));
                return code;
            }
            tokio::time::sleep(BACKOFF).await;
        }
    }
}
