//! A blocking client for one node.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use barnabas_wire::api::create_topics::{CreatableTopic, CreateTopicsRequest};
use barnabas_wire::api::describe_quorum::{
    DescribeQuorumRequest, RequestPartitionData, RequestTopicData, ResponsePartitionData,
};
use barnabas_wire::api::metadata::{MetadataRequest, MetadataResponse};
use barnabas_wire::api::{SaslAuthenticateRequest, SaslHandshakeRequest};
use barnabas_wire::{
    Decoder, ErrorCode, Message, Request, ResponseHeader, SecretBytes, encode_request,
};

/// Longer than a broker's timeout for reaching the controller.
const TIMEOUT: Duration = Duration::from_secs(40);

pub(crate) struct Client {
    stream: TcpStream,
}

impl Client {
    pub(crate) fn connect(port: u16) -> io::Result<Self> {
        let stream = TcpStream::connect(("127.0.0.1", port))?;
        stream.set_read_timeout(Some(TIMEOUT))?;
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

    /// Fails if the node exits.
    pub(crate) fn try_call<R: Request>(
        &mut self,
        version: i16,
        request: &R,
    ) -> io::Result<R::Response> {
        self.stream.write_all(&encode(version, request))?;
        self.receive::<R>(version)
    }

    /// Pipelines all requests, then reads the responses.
    pub(crate) fn call_all<R: Request, const N: usize>(
        &mut self,
        version: i16,
        requests: &[R; N],
    ) -> [R::Response; N] {
        let frames = requests.each_ref().map(|request| encode(version, request));
        self.stream.write_all(&frames.concat()).expect("request should be sent");
        [(); N].map(|()| self.receive::<R>(version).expect("response should arrive"))
    }

    fn receive<R: Request>(&mut self, version: i16) -> io::Result<R::Response> {
        let mut size = [0; 4];
        self.stream.read_exact(&mut size)?;
        let mut frame =
            vec![0; usize::try_from(i32::from_be_bytes(size)).expect("value should be in range")];
        self.stream.read_exact(&mut frame)?;
        let mut decoder = Decoder::new(frame.into());
        ResponseHeader::decode(&mut decoder, R::KEY, version).expect("header should decode");
        Ok(R::Response::decode(&mut decoder, version).expect("response should decode"))
    }

    pub(crate) fn create(&mut self, topic: &str) -> ErrorCode {
        self.create_with(topic, 3)
    }

    pub(crate) fn create_with(&mut self, topic: &str, replication_factor: i16) -> ErrorCode {
        let topic = CreatableTopic {
            name: topic.to_owned(),
            num_partitions: 1,
            replication_factor,
            ..CreatableTopic::default()
        };
        let topics = vec![topic];
        let request = CreateTopicsRequest { topics, timeout_ms: 30_000, validate_only: false };
        let outcome = self.call(7, &request).topics.remove(0);
        if let Some(message) = outcome.error_message {
            println!("topic {}: {message}", outcome.name);
        }
        outcome.error_code
    }

    fn metadata(&mut self) -> MetadataResponse {
        let request = MetadataRequest { topics: None, ..MetadataRequest::default() };
        self.call(9, &request)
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

fn encode(version: i16, request: &impl Request) -> Vec<u8> {
    encode_request(version, 1, Some("cluster"), request)
        .expect("request should encode")
        .bytes
        .to_vec()
}
