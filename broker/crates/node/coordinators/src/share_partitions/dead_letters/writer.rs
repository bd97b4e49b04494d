//! One attempt to write a batch of dead letters.

use std::sync::Arc;

use barnabas_metadata::config::{DeadLetterConfig, TopicConfig};
use barnabas_metadata::live::key;
use barnabas_metadata::{Image, LiveConfig};
use barnabas_partitions::{PartitionError, Partitions, Replica};
use barnabas_shares::DeadLetter;
use barnabas_wire::api::create_topics::{CreatableTopic, CreatableTopicConfig};
use barnabas_wire::api::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use barnabas_wire::{ErrorCode, Uuid};
use bytes::Bytes;
use tokio::sync::Semaphore;

use super::batch::{self, BatchSize, Content, Origin};
use super::error::DeadLetterError;
use super::source;
use crate::brokers::{Brokers, NoResponse};
use crate::share_partitions::member_access::MemberAccess;

/// Maximum concurrent writes, which bounds their memory.
const WRITES_MAX: usize = 8;
/// Maximum size of a dead letter, whatever its topic allows.
const LETTER_BYTES_MAX: usize = 16 << 20;
/// How long the leader of the dead-letter partition waits for its followers.
const TIMEOUT_MS: i32 = 10_000;

/// Writes dead letters for all share partitions of a broker.
#[derive(Debug)]
pub(crate) struct DeadLetterWriter {
    brokers: Brokers,
    configs: LiveConfig,
    writes: Semaphore,
}

pub(super) struct WriteRequest<'a> {
    pub(super) config: DeadLetterConfig<'a>,
    pub(super) group: &'a str,
    pub(super) source: &'a Arc<Replica>,
    pub(super) letters: &'a [DeadLetter],
    pub(super) access: &'a dyn MemberAccess,
    pub(super) partitions: &'a Partitions,
}

/// A partition of a dead-letter topic.
struct Target {
    topic_id: Uuid,
    partition: i32,
    leader: i32,
    max_bytes: usize,
}

impl DeadLetterWriter {
    pub(crate) fn new(brokers: Brokers, configs: LiveConfig) -> Self {
        Self { brokers, configs, writes: Semaphore::new(WRITES_MAX) }
    }

    /// Writes the first letters of the request with `acks=all`.
    pub(super) async fn write(
        &self,
        image: &Image,
        request: &WriteRequest<'_>,
    ) -> Result<BatchSize, DeadLetterError> {
        let WriteRequest { config, group, source, letters, access, partitions } = *request;
        access.authorize_write(config.topic).map_err(DeadLetterError::Denied)?;
        let target = self.resolve(image, request).await?;
        let unreadable = |error: PartitionError| DeadLetterError::Source(error.to_string());
        if config.copies_records {
            // A slow bucket must not hold the permits that other partitions need.
            source::download(source, letters, &access.reader(), partitions)
                .await
                .map_err(unreadable)?;
        }
        let _permit = self.writes.acquire().await;
        let contents = if config.copies_records {
            source::read(source, letters, &access.reader(), access.cpu(), partitions).await?
        } else {
            vec![Some(Content::default()); letters.len()]
        };
        let origin = Origin { group, topic: source.topic(), partition: source.key.partition };
        let now_ms = partitions.clock().wall_ms();
        let (batch, size) =
            batch::encode(origin, letters.iter().zip(contents), target.max_bytes, now_ms);
        match self.produce(image, request, &target, batch).await {
            Ok(()) => Ok(size),
            Err(cause) => Err(DeadLetterError::Produce { topic: config.topic.to_owned(), cause }),
        }
    }

    /// Validates the topic and selects its partition. Starts to create a missing topic if allowed.
    async fn resolve(
        &self,
        image: &Image,
        request: &WriteRequest<'_>,
    ) -> Result<Target, DeadLetterError> {
        let (configs, name) =
            (self.configs.with_image(self.brokers.node_id, image), request.config.topic);
        let prefix = configs.get(&key::DEAD_LETTER_TOPIC_PREFIX);
        if !name.starts_with(&prefix) {
            return Err(DeadLetterError::Prefix { topic: name.to_owned(), prefix });
        }
        let Some(topic) = image.topics.by_name(name) else {
            if !configs.get(&key::DEAD_LETTER_AUTO_CREATE) {
                return Err(DeadLetterError::Missing(name.to_owned()));
            }
            request.access.create_topic(creatable(name)).await.map_err(DeadLetterError::Denied)?;
            return Err(DeadLetterError::Creating(name.to_owned()));
        };
        if image.is_read_only(name) {
            return Err(DeadLetterError::ReadOnly(name.to_owned()));
        }
        if !request.config.is_enabled_on_topic(image) {
            return Err(DeadLetterError::NotEnabled(name.to_owned()));
        }
        let count = i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX);
        let partition = request.source.key.partition % count.max(1);
        let leader = topic.partition(partition).map(|it| it.leader).filter(|leader| *leader >= 0);
        let leader = leader.ok_or_else(|| DeadLetterError::Produce {
            topic: name.to_owned(),
            cause: NoResponse::NoLeader.to_string(),
        })?;
        let max_bytes = batch_limit(&configs.topic_of(image, name));
        Ok(Target { topic_id: topic.id, partition, leader, max_bytes })
    }

    async fn produce(
        &self,
        image: &Image,
        request: &WriteRequest<'_>,
        target: &Target,
        batch: Bytes,
    ) -> Result<(), String> {
        let partition = PartitionProduceData { index: target.partition, records: Some(batch) };
        let produce = ProduceRequest {
            acks: -1,
            timeout_ms: TIMEOUT_MS,
            topic_data: vec![TopicProduceData {
                name: request.config.topic.into(),
                topic_id: target.topic_id,
                partition_data: vec![partition],
            }],
            ..ProduceRequest::default()
        };
        let response = if target.leader == self.brokers.node_id {
            request.access.produce_locally(produce).await.ok_or("the broker has stopped")?
        } else {
            let sent = self.brokers.try_send(image, target.leader, produce).await;
            sent.map_err(|error| error.to_string())?
        };
        let result = response.responses.first().and_then(|topic| topic.partition_responses.first());
        let result = result.ok_or("the response is empty")?;
        let record_error =
            result.record_errors.first().and_then(|it| it.batch_index_error_message.as_ref());
        match (result.error_code, record_error.or(result.error_message.as_ref())) {
            (ErrorCode::NONE, _) => Ok(()),
            (code, Some(message)) => Err(format!("{code}: {message}")),
            (code, None) => Err(code.to_string()),
        }
    }
}

/// The largest uncompressed batch that the topic accepts.
fn batch_limit(topic: &TopicConfig) -> usize {
    let limit = usize::try_from(topic.max_message_bytes.min(topic.segment_bytes)).unwrap_or(0);
    // The topic's codec enlarges incompressible data.
    let margin = if topic.compression.is_some() { 64 + limit / 128 } else { 0 };
    limit.saturating_sub(margin).min(LETTER_BYTES_MAX)
}

/// A dead-letter topic with the cluster's default partition count and replication factor.
fn creatable(name: &str) -> CreatableTopic {
    let configs =
        [("errors.deadletterqueue.group.enable", "true"), ("message.timestamp.type", "CreateTime")];
    let configs = configs.map(|(name, value)| CreatableTopicConfig {
        name: name.to_owned(),
        value: Some(value.to_owned()),
    });
    CreatableTopic {
        name: name.to_owned(),
        num_partitions: -1,
        replication_factor: -1,
        configs: configs.into(),
        ..CreatableTopic::default()
    }
}
