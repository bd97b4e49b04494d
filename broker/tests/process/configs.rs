//! Dynamic configs: describing, altering and immediate effect.

use std::io::{Read, Write};
use std::net::TcpStream;

use barnabas_wire::api::create_topics::{
    CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use barnabas_wire::api::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResourceResult,
};
use barnabas_wire::api::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use barnabas_wire::{Decoder, ErrorCode, Message, Request, ResponseHeader, encode_request};
use tempfile::TempDir;

use crate::support::process::Process;

const TOPIC: i8 = 2;
const BROKER: i8 = 4;
const BROKER_LOGGER: i8 = 8;
const SET: i8 = 0;
const DELETE: i8 = 1;

pub(crate) struct Client(TcpStream);

impl Client {
    pub(crate) fn new(dev: &Process) -> Self {
        Self(TcpStream::connect(dev.kafka()).expect("connect should succeed"))
    }

    pub(crate) fn call<R: Request>(&mut self, request: &R) -> R::Response {
        let version = R::KEY.latest_stable_version();
        let frame =
            encode_request(version, 7, Some("test"), request).expect("request should encode");
        self.0.write_all(&frame.bytes).expect("request should be sent");
        let mut size = [0; 4];
        self.0.read_exact(&mut size).expect("response should arrive");
        let mut response =
            vec![0; usize::try_from(u32::from_be_bytes(size)).expect("value should be in range")];
        self.0.read_exact(&mut response).expect("response should arrive");
        let mut decoder = Decoder::new(response.into());
        ResponseHeader::decode(&mut decoder, R::KEY, version).expect("header should decode");
        R::Response::decode(&mut decoder, version).expect("response should decode")
    }

    fn create(&mut self, topic: &str, config: (&str, &str)) -> (ErrorCode, String) {
        let config = CreatableTopicConfig { name: config.0.into(), value: Some(config.1.into()) };
        let topic = CreatableTopic {
            name: topic.to_owned(),
            num_partitions: 1,
            replication_factor: 1,
            configs: vec![config],
            ..CreatableTopic::default()
        };
        let request = CreateTopicsRequest { topics: vec![topic], ..CreateTopicsRequest::default() };
        let created = self.call(&request).topics.remove(0);
        (created.error_code, created.error_message.unwrap_or_default())
    }

    fn alter(
        &mut self,
        (resource_type, resource): (i8, &str),
        operation: i8,
        (name, value): (&str, &str),
    ) -> (ErrorCode, String) {
        let config = AlterableConfig {
            name: name.to_owned(),
            config_operation: operation,
            value: (operation != DELETE).then(|| value.to_owned()),
        };
        let resource = AlterConfigsResource {
            resource_type,
            resource_name: resource.to_owned(),
            configs: vec![config],
        };
        let request =
            IncrementalAlterConfigsRequest { resources: vec![resource], validate_only: false };
        let altered = self.call(&request).responses.remove(0);
        (altered.error_code, altered.error_message.unwrap_or_default())
    }

    fn describe(&mut self, topic: &str, name: &str) -> DescribeConfigsResourceResult {
        self.describe_one((TOPIC, topic), name)
    }

    fn describe_one(
        &mut self,
        (resource_type, resource): (i8, &str),
        name: &str,
    ) -> DescribeConfigsResourceResult {
        let resource = DescribeConfigsResource {
            resource_type,
            resource_name: resource.to_owned(),
            configuration_keys: Some(vec![name.to_owned()]),
        };
        let request = DescribeConfigsRequest {
            resources: vec![resource],
            include_synonyms: true,
            include_documentation: true,
        };
        self.call(&request).results.remove(0).configs.remove(0)
    }
}

#[test]
fn alters_validates_and_describes_configs() {
    let dir = TempDir::new().expect("temp dir should be created");
    let mut dev = Process::dev_with(&dir.path().join("data"), &["barnabas.bucket.url="]);
    let mut client = Client::new(&dev);
    let (code, message) = client.create("t", ("retention.msec", "1"));
    assert_eq!(code, ErrorCode::INVALID_CONFIG);
    assert!(message.contains("Did you mean retention.ms?"), "{message}");
    let (code, message) = client.create("t", ("remote.storage.enable", "true"));
    assert_eq!(code, ErrorCode::INVALID_CONFIG);
    assert!(message.contains("tiered storage"), "{message}");
    assert_eq!(client.create("t", ("retention.ms", "1000")).0, ErrorCode::NONE);

    let topic = (TOPIC, "t");
    let (code, message) = client.alter(topic, SET, ("retention.ms", "soon"));
    assert_eq!(code, ErrorCode::INVALID_CONFIG);
    assert!(message.contains("64-bit integer"), "{message}");
    let (code, _) = client.alter((TOPIC, "nowhere"), SET, ("retention.ms", "1"));
    assert_eq!(code, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
    let (code, message) = client.alter((BROKER, "1"), SET, ("log.dirs", "/x"));
    assert_ne!(code, ErrorCode::NONE);
    assert!(message.contains("log.dirs"), "{message}");

    let config = client.describe("t", "retention.ms");
    assert_eq!((config.value.as_deref(), config.config_source), (Some("1000"), 1));
    assert!(config.documentation.is_some());
    assert_eq!(client.alter(topic, DELETE, ("retention.ms", "")).0, ErrorCode::NONE);
    let all = (BROKER, "");
    assert_eq!(client.alter(all, SET, ("log.retention.ms", "2000")).0, ErrorCode::NONE);
    let inherited = client.describe("t", "retention.ms");
    assert_eq!((inherited.value.as_deref(), inherited.config_source), (Some("2000"), 3));
    assert_eq!(dev.terminate(), Some(0));
}

#[test]
fn warns_about_unsupported_request_by_default() {
    let dir = TempDir::new().expect("temp dir should be created");
    let log = dir.path().join("log");
    let mut dev = Process::dev_logging(&dir.path().join("data"), &[], &log);
    let Client(mut stream) = Client::new(&dev);
    let create_topics_v1 = [0, 0, 0, 10, 0, 19, 0, 1, 0, 0, 0, 7, 0, 0];
    stream.write_all(&create_topics_v1).expect("request should be sent");
    assert!(stream.read_exact(&mut [0]).is_err(), "the connection should be closed");
    assert_eq!(dev.terminate(), Some(0));
    let log = std::fs::read_to_string(log).expect("log should be readable");
    assert!(log.contains("CreateTopics version 1"), "{log}");
}

#[test]
fn alters_log_levels_at_runtime() {
    let dir = TempDir::new().expect("temp dir should be created");
    let log = dir.path().join("log");
    let mut dev = Process::dev_logging(&dir.path().join("data"), &[], &log);
    let mut client = Client::new(&dev);
    let (loggers, net) = ((BROKER_LOGGER, "1"), "barnabas_server::net");
    assert_eq!(client.describe_one(loggers, net).value.as_deref(), Some("WARN"));
    let cases = [
        (loggers, SET, ("nothing", "DEBUG"), ErrorCode::INVALID_CONFIG),
        (loggers, SET, (net, "LOUD"), ErrorCode::INVALID_CONFIG),
        (loggers, DELETE, ("root", ""), ErrorCode::INVALID_REQUEST),
        (loggers, 2, (net, "DEBUG"), ErrorCode::INVALID_REQUEST),
        ((BROKER_LOGGER, "2"), SET, (net, "DEBUG"), ErrorCode::INVALID_REQUEST),
        ((BROKER_LOGGER, ""), SET, (net, "DEBUG"), ErrorCode::INVALID_REQUEST),
        (loggers, SET, (net, "DEBUG"), ErrorCode::NONE),
    ];
    for (resource, operation, change, expected) in cases {
        let (code, message) = client.alter(resource, operation, change);
        assert_eq!(code, expected, "{resource:?} {change:?}: {message}");
    }
    let net = client.describe_one(loggers, net);
    assert_eq!((net.value.as_deref(), net.config_source), (Some("DEBUG"), 6));
    assert_eq!(dev.terminate(), Some(0));
    let log = std::fs::read_to_string(log).expect("log should be readable");
    assert!(log.contains("connection closed"), "{log}");
}

#[test]
fn connection_limit_applies_immediately() {
    let dir = TempDir::new().expect("temp dir should be created");
    let mut dev = Process::dev(&dir.path().join("data"));
    let mut client = Client::new(&dev);
    let ip_override = format!("{}:1", dev.kafka().ip());
    let limits = [
        ("max.connections.per.ip", "1"),
        ("max.connections.per.ip.overrides", ip_override.as_str()),
    ];
    for limit in limits {
        assert_eq!(client.alter((BROKER, ""), SET, limit).0, ErrorCode::NONE);
        let mut rejected = TcpStream::connect(dev.kafka()).expect("TCP handshake should succeed");
        assert_eq!(rejected.read(&mut [0; 1]).expect("broker should close the connection"), 0);
        assert_eq!(client.alter((BROKER, ""), DELETE, limit).0, ErrorCode::NONE);
    }
    let host = ("max.connections.per.ip.overrides", "localhost:1");
    let (code, message) = client.alter((BROKER, ""), SET, host);
    assert_eq!(code, ErrorCode::INVALID_REQUEST);
    assert!(message.contains("IP addresses, not host names"), "{message}");
    assert_eq!(Client::new(&dev).create("t", ("retention.ms", "1")).0, ErrorCode::NONE);
    assert_eq!(dev.terminate(), Some(0));
}
