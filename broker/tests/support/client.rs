//! A blocking client for one node. It sends no implicit requests.

use std::io::{self, Read, Write};
use std::net::{TcpStream, ToSocketAddrs};
use std::time::Duration;

use barnabas_wire::api::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use barnabas_wire::api::create_topics::{CreatableTopic, CreatableTopicResult};
use barnabas_wire::api::delete_topics::{DeleteTopicState, DeleteTopicsRequest};
use barnabas_wire::api::describe_quorum::{
    DescribeQuorumRequest, RequestPartitionData, RequestTopicData, ResponsePartitionData,
};
use barnabas_wire::api::fetch::{FetchRequest, PartitionData};
use barnabas_wire::api::metadata::{MetadataRequest, MetadataResponse};
use barnabas_wire::api::{SaslAuthenticateRequest, SaslHandshakeRequest};
use barnabas_wire::{ErrorCode, Request, SecretBytes, Uuid};
use bytes::Bytes;

use super::requests::TOPIC_RESOURCE;
use super::{TIMEOUT, poll, requests, wire};

/// Longer than a broker's timeout for reaching the controller.
const READ_TIMEOUT: Duration = Duration::from_secs(40);

pub(crate) struct Client {
    stream: TcpStream,
}

impl Client {
    pub(crate) fn connect(address: impl ToSocketAddrs) -> io::Result<Self> {
        let stream = TcpStream::connect(address)?;
        stream.set_read_timeout(Some(READ_TIMEOUT))?;
        stream.set_nodelay(true)?;
        Ok(Self { stream })
    }

    /// Authenticates with SASL/PLAIN.
    pub(crate) fn authenticate(&mut self, user: &str, password: &str) {
        let chosen = self.call(1, &SaslHandshakeRequest { mechanism: "PLAIN".to_owned() });
        assert_eq!(chosen.error_code, ErrorCode::NONE);
        let auth_bytes = SecretBytes(format!("\0{user}\0{password}").into());
        let response = self.call(2, &SaslAuthenticateRequest { auth_bytes });
        assert_eq!(response.error_code, ErrorCode::NONE, "{:?}", response.error_message);
    }

    pub(crate) fn call<R: Request>(&mut self, version: i16, request: &R) -> R::Response {
        self.try_call(version, request).expect("response should arrive")
    }

    /// Uses the latest stable version.
    pub(crate) fn call_latest<R: Request>(&mut self, request: &R) -> R::Response {
        self.call(R::KEY.latest_stable_version(), request)
    }

    /// Like [`Self::call_latest`], but retries while the response has a retriable error.
    #[track_caller]
    pub(crate) fn call_with_retry<R: Request>(
        &mut self,
        request: &R,
        error: impl Fn(&R::Response) -> ErrorCode,
    ) -> R::Response {
        poll(TIMEOUT, || {
            let response = self.call_latest(request);
            println!("{}: {:?}", R::KEY, error(&response));
            (!error(&response).is_retriable()).then_some(response)
        })
    }

    /// Fails if the node exits.
    pub(crate) fn try_call<R: Request>(
        &mut self,
        version: i16,
        request: &R,
    ) -> io::Result<R::Response> {
        self.stream.write_all(&encode(version, request))?;
        self.read::<R>(version)
    }

    /// Pipelines all requests, then reads the responses.
    pub(crate) fn call_all<R: Request, const N: usize>(
        &mut self,
        version: i16,
        requests: &[R; N],
    ) -> [R::Response; N] {
        let frames = requests.each_ref().map(|request| encode(version, request));
        self.stream.write_all(&frames.concat()).expect("request should be sent");
        [(); N].map(|()| self.read::<R>(version).expect("response should arrive"))
    }

    /// Sends a request in its latest stable version, without waiting.
    pub(crate) fn send<R: Request>(&mut self, request: &R) {
        let frame = encode(R::KEY.latest_stable_version(), request);
        self.stream.write_all(&frame).expect("request should be sent");
    }

    /// Waits for the response to the oldest request of [`Self::send`].
    pub(crate) fn receive<R: Request>(&mut self) -> R::Response {
        self.read::<R>(R::KEY.latest_stable_version()).expect("response should arrive")
    }

    fn read<R: Request>(&mut self, version: i16) -> io::Result<R::Response> {
        let mut size = [0; 4];
        self.stream.read_exact(&mut size)?;
        let mut frame = vec![0; u32::from_be_bytes(size) as usize];
        self.stream.read_exact(&mut frame)?;
        Ok(wire::decode::<R>(version, 1, frame.into()))
    }

    /// Creates a topic with one partition and three replicas.
    pub(crate) fn create(&mut self, topic: &str) -> ErrorCode {
        self.create_with(topic, 3)
    }

    pub(crate) fn create_with(&mut self, topic: &str, replication_factor: i16) -> ErrorCode {
        self.create_topic(requests::topic(topic, 1, replication_factor, &[])).error_code
    }

    pub(crate) fn create_topic(&mut self, topic: CreatableTopic) -> CreatableTopicResult {
        let outcome = self.call(7, &requests::create_topics([topic])).topics.remove(0);
        if let Some(message) = &outcome.error_message {
            println!("topic {}: {message}", outcome.name);
        }
        outcome
    }

    /// Creates topics with one request, which must succeed.
    #[track_caller]
    pub(crate) fn create_all(&mut self, topics: impl Into<Vec<CreatableTopic>>) {
        let created = self.call(7, &requests::create_topics(topics)).topics;
        assert!(created.iter().all(|topic| topic.error_code == ErrorCode::NONE), "{created:?}");
    }

    /// Returns the result of the first topic.
    pub(crate) fn delete(&mut self, names: &[&str]) -> ErrorCode {
        let state =
            |&name: &&str| DeleteTopicState { name: Some(name.into()), topic_id: Uuid::ZERO };
        let topics = names.iter().map(state).collect();
        let request = DeleteTopicsRequest { topics, timeout_ms: 30_000, ..Default::default() };
        self.call(6, &request).responses[0].error_code
    }

    pub(crate) fn set_config(
        &mut self,
        resource_type: i8,
        resource: &str,
        name: &str,
        value: &str,
    ) -> ErrorCode {
        let request = requests::set_config(resource_type, resource, name, value);
        self.call(1, &request).responses[0].error_code
    }

    pub(crate) fn set_topic_config(&mut self, topic: &str, name: &str, value: &str) -> ErrorCode {
        self.set_config(TOPIC_RESOURCE, topic, name, value)
    }

    /// Moves partition 0.
    pub(crate) fn reassign(&mut self, topic: &str, replicas: &[i32]) {
        let partition =
            ReassignablePartition { partition_index: 0, replicas: Some(replicas.to_vec()) };
        let topics = vec![ReassignableTopic { name: topic.into(), partitions: vec![partition] }];
        let request = AlterPartitionReassignmentsRequest { topics, ..Default::default() };
        assert_eq!(self.call(0, &request).responses[0].partitions[0].error_code, ErrorCode::NONE);
    }

    /// Fetches from partition 0 without waiting.
    pub(crate) fn fetch(&mut self, topic: &str, offset: i64, isolation_level: i8) -> PartitionData {
        let request = requests::fetch(topic, Uuid::ZERO, &[(0, offset)]);
        let mut response = self.call(12, &FetchRequest { isolation_level, ..request });
        response.responses.remove(0).partitions.remove(0)
    }

    /// Looks up an offset of partition 0. Returns -1 on an error.
    pub(crate) fn offset(&mut self, topic: &str, timestamp: i64) -> i64 {
        self.call(8, &requests::list_offsets(topic, timestamp)).topics[0].partitions[0].offset
    }

    pub(crate) fn delete_records(&mut self, topic: &str, offset: i64) {
        let response = self.call(2, &requests::delete_records(topic, offset));
        assert_eq!(response.topics[0].partitions[0].low_watermark, offset);
    }

    /// Looks up a group's coordinator, if available. The first lookup creates the offsets topic.
    pub(crate) fn coordinator(&mut self, group: &str) -> Option<i32> {
        let found = self.call_latest(&requests::find_coordinator(group)).coordinators.remove(0);
        (found.error_code == ErrorCode::NONE).then_some(found.node_id)
    }

    /// Commits an offset of partition 0. Fails if the node exits.
    pub(crate) fn commit(
        &mut self,
        group: &str,
        topic: &str,
        offset: i64,
    ) -> io::Result<ErrorCode> {
        let request = requests::offset_commit(group, topic, Uuid::ZERO, offset);
        Ok(self.try_call(9, &request)?.topics[0].partitions[0].error_code)
    }

    /// All offsets of a group that reads only `topic`, once the coordinator has loaded them.
    pub(crate) fn committed(&mut self, group: &str, topic: &str) -> Vec<i64> {
        let request = requests::offset_fetch(group, None);
        let response = self.call_with_retry(&request, |response| response.groups[0].error_code);
        let topics = &response.groups[0].topics;
        let known = self.metadata().topics.into_iter().find(|it| it.name.as_deref() == Some(topic));
        let id = known.map(|it| it.topic_id);
        assert!(topics.iter().all(|it| Some(it.topic_id) == id), "{topics:?}");
        let partitions = topics.iter().flat_map(|topic| &topic.partitions);
        partitions.map(|partition| partition.committed_offset).collect()
    }

    /// The finalized level of a feature.
    pub(crate) fn feature_level(&mut self, name: &str) -> Option<i16> {
        let features = self.call_latest(&requests::api_versions("test", "1")).finalized_features;
        features.iter().find(|it| it.name == name).map(|it| it.max_version_level)
    }

    pub(crate) fn metadata(&mut self) -> MetadataResponse {
        let request = MetadataRequest { topics: None, ..MetadataRequest::default() };
        self.call_latest(&request)
    }

    pub(crate) fn topics(&mut self) -> Vec<String> {
        self.metadata().topics.into_iter().filter_map(|topic| topic.name).collect()
    }

    /// Returns the number of unfenced brokers in this node's metadata.
    pub(crate) fn brokers(&mut self) -> usize {
        self.metadata().brokers.len()
    }

    /// Returns the leader of partition 0, or `None` if the topic is unknown or has no leader.
    pub(crate) fn leader(&mut self, topic: &str) -> Option<i32> {
        let topics = self.metadata().topics;
        let topic = topics.into_iter().find(|entry| entry.name.as_deref() == Some(topic))?;
        Some(topic.partitions[0].leader_id).filter(|leader| *leader >= 0)
    }

    pub(crate) fn quorum(&mut self) -> ResponsePartitionData {
        let topic = RequestTopicData {
            topic_name: "__cluster_metadata".to_owned(),
            partitions: vec![RequestPartitionData { partition_index: 0 }],
        };
        let response = self.call(2, &DescribeQuorumRequest { topics: vec![topic] });
        assert_eq!(response.error_code, ErrorCode::NONE);
        response.topics[0].partitions[0].clone()
    }
}

fn encode(version: i16, request: &impl Request) -> Bytes {
    wire::encode(version, 1, "test", request)
}
