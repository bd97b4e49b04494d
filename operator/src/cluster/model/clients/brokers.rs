//! Serves the topic worker from the model's running brokers, and the user worker from a
//! [`FakeKafka`].

use std::future::ready;
use std::sync::{Arc, Mutex};
use std::{fmt, io};

use barnabas_runtime::network::{Dialer, PeerStream};
use barnabas_wire::api::{api_versions, create_topics, metadata};
use barnabas_wire::{ApiKey, Decoder, Message, RequestHeader, encode_response};
use bytes::Bytes;
use futures::future::BoxFuture;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};

use super::super::kafka::Kafka;
use crate::kafka::{Admin, BrokerDialer};
use crate::user::fake::kafka::{APIS, FakeKafka};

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

    pub(super) fn admin(&self) -> Admin {
        Admin::with_dialer("simulated:9091", self.fork())
    }

    async fn serve(self, mut stream: DuplexStream) -> Option<()> {
        loop {
            let mut frame = vec![0; stream.read_i32().await.ok()?.try_into().ok()?];
            stream.read_exact(&mut frame).await.ok()?;
            let response = self.respond(frame.into())?;
            stream.write_all(&response).await.ok()?;
        }
    }

    fn respond(&self, frame: Bytes) -> Option<Bytes> {
        let body = &mut Decoder::new(frame.clone());
        let header = RequestHeader::decode(body).unwrap();
        let (key, version, id) = (header.api_key, header.api_version, header.correlation_id);
        let response = match key {
            ApiKey::ApiVersions => encode_response(key, version, id, &versions()),
            ApiKey::Metadata => encode_response(key, version, id, &self.metadata()),
            ApiKey::CreateTopics => {
                let response = self.create(Message::decode(body, version).unwrap());
                encode_response(key, version, id, &response)
            }
            _ => return self.users.state().respond(frame),
        };
        Some(response.unwrap().bytes)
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

fn versions() -> api_versions::ApiVersionsResponse {
    let keys = APIS.into_iter().chain([ApiKey::Metadata, ApiKey::CreateTopics]);
    let apis = keys.map(|key| api_versions::ApiVersion {
        api_key: key as i16,
        min_version: 0,
        max_version: i16::MAX,
    });
    api_versions::ApiVersionsResponse { api_keys: apis.collect(), ..Default::default() }
}

impl Dialer for Brokers {
    fn dial(&self, _: &str, _: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let (client, server) = tokio::io::duplex(1 << 16);
        tokio::spawn(self.clone().serve(server));
        Box::pin(ready(Ok(Box::new(client) as Box<dyn PeerStream>)))
    }
}

impl BrokerDialer for Brokers {
    fn rotate(&self) {}

    fn fork(&self) -> Arc<dyn BrokerDialer> {
        Arc::new(self.clone())
    }
}

impl fmt::Debug for Brokers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Brokers").finish_non_exhaustive()
    }
}
