//! Serves the topic worker from the model's running brokers, and the user worker from a
//! [`FakeKafka`].

use std::sync::{Arc, Mutex};

use barnabas_wire::ApiKey;
use barnabas_wire::api::{create_topics, metadata};
use bytes::Bytes;

use super::super::kafka::Kafka;
use crate::fake::broker::{Call, FakeBroker, versions};
use crate::fake::{APIS, FakeKafka};

/// The brokers at one moment. They start without topics.
#[derive(Clone)]
pub(super) struct Brokers {
    ids: Vec<i32>,
    topics: Arc<Mutex<Vec<metadata::MetadataResponseTopic>>>,
    users: FakeKafka,
}

impl Brokers {
    pub(super) fn new(kafka: &Kafka, users: FakeKafka) -> Self {
        let ids = kafka.brokers.intersection(&kafka.running).copied().collect();
        Self { ids, topics: Arc::default(), users }
    }

    fn metadata(&self) -> metadata::MetadataResponse {
        let brokers = self.ids.iter().map(|id| metadata::MetadataResponseBroker {
            node_id: *id,
            host: "simulated".to_owned(),
            port: 9091,
            ..Default::default()
        });
        let topics = self.topics.lock().unwrap().clone();
        metadata::MetadataResponse { brokers: brokers.collect(), topics, ..Default::default() }
    }

    /// The topics have a placement, so the operator assigns their replicas.
    fn create(
        &self,
        request: create_topics::CreateTopicsRequest,
    ) -> create_topics::CreateTopicsResponse {
        let mut response = create_topics::CreateTopicsResponse::default();
        for topic in request.topics {
            let partitions =
                topic.assignments.into_iter().map(|it| metadata::MetadataResponsePartition {
                    partition_index: it.partition_index,
                    leader_id: it.broker_ids[0],
                    replica_nodes: it.broker_ids.clone(),
                    isr_nodes: it.broker_ids,
                    ..Default::default()
                });
            self.topics.lock().unwrap().push(metadata::MetadataResponseTopic {
                name: Some(topic.name.clone()),
                partitions: partitions.collect(),
                ..Default::default()
            });
            let name = topic.name;
            response
                .topics
                .push(create_topics::CreatableTopicResult { name, ..Default::default() });
        }
        response
    }
}

impl FakeBroker for Brokers {
    async fn respond(&self, call: Call) -> Option<Bytes> {
        let keys = APIS.into_iter().chain([ApiKey::Metadata, ApiKey::CreateTopics]);
        Some(match call.key() {
            ApiKey::ApiVersions => call.reply(&versions(keys)),
            ApiKey::Metadata => call.reply(&self.metadata()),
            ApiKey::CreateTopics => call.reply(&self.create(call.request())),
            _ => self.users.respond(call).await?,
        })
    }
}
