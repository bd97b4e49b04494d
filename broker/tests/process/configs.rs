//! Dynamic configs: describing, altering and immediate effect.

use std::io::{Read, Write};
use std::net::TcpStream;

use barnabas_wire::ErrorCode;
use barnabas_wire::api::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResourceResult,
};
use tempfile::TempDir;

use crate::support::client::Client;
use crate::support::process::Process;
use crate::support::requests;
use crate::support::requests::TOPIC_RESOURCE;

const BROKER: i8 = 4;
const BROKER_LOGGER: i8 = 8;
const SET: i8 = 0;
const DELETE: i8 = 1;

#[derive(Clone, Copy, Debug)]
struct Resource<'a> {
    kind: i8,
    name: &'a str,
}

const ALL_BROKERS: Resource<'static> = Resource { kind: BROKER, name: "" };

fn topic(name: &str) -> Resource<'_> {
    Resource { kind: TOPIC_RESOURCE, name }
}

fn loggers(node: &str) -> Resource<'_> {
    Resource { kind: BROKER_LOGGER, name: node }
}

impl Client {
    fn create_configured(&mut self, topic: &str, name: &str, value: &str) -> (ErrorCode, String) {
        let created = self.create_topic(requests::topic(topic, 1, 1, &[(name, value)]));
        (created.error_code, created.error_message.unwrap_or_default())
    }

    fn alter(
        &mut self,
        resource: Resource<'_>,
        operation: i8,
        name: &str,
        value: &str,
    ) -> (ErrorCode, String) {
        let mut request = requests::set_config(resource.kind, resource.name, name, value);
        let config = &mut request.resources[0].configs[0];
        config.config_operation = operation;
        config.value.take_if(|_| operation == DELETE);
        let altered = self.call_latest(&request).responses.remove(0);
        (altered.error_code, altered.error_message.unwrap_or_default())
    }

    fn describe(&mut self, resource: Resource<'_>, name: &str) -> DescribeConfigsResourceResult {
        let resource = DescribeConfigsResource {
            resource_type: resource.kind,
            resource_name: resource.name.to_owned(),
            configuration_keys: Some(vec![name.to_owned()]),
        };
        let request = DescribeConfigsRequest {
            resources: vec![resource],
            include_synonyms: true,
            include_documentation: true,
        };
        self.call_latest(&request).results.remove(0).configs.remove(0)
    }
}

#[test]
fn alters_validates_and_describes_configs() {
    let dir = TempDir::new().expect("temp dir should be created");
    let mut dev = Process::dev_with(&dir.path().join("data"), &["barnabas.bucket.url="]);
    let mut client = dev.client();
    let (code, message) = client.create_configured("t", "retention.msec", "1");
    assert_eq!(code, ErrorCode::INVALID_CONFIG);
    assert!(message.contains("Did you mean retention.ms?"), "{message}");
    let (code, message) = client.create_configured("t", "remote.storage.enable", "true");
    assert_eq!(code, ErrorCode::INVALID_CONFIG);
    assert!(message.contains("tiered storage"), "{message}");
    assert_eq!(client.create_configured("t", "retention.ms", "1000").0, ErrorCode::NONE);

    let (code, message) = client.alter(topic("t"), SET, "retention.ms", "soon");
    assert_eq!(code, ErrorCode::INVALID_CONFIG);
    assert!(message.contains("64-bit integer"), "{message}");
    let (code, _) = client.alter(topic("nowhere"), SET, "retention.ms", "1");
    assert_eq!(code, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
    let node = Resource { kind: BROKER, name: "1" };
    let (code, message) = client.alter(node, SET, "log.dirs", "/x");
    assert_ne!(code, ErrorCode::NONE);
    assert!(message.contains("log.dirs"), "{message}");

    let config = client.describe(topic("t"), "retention.ms");
    assert_eq!((config.value.as_deref(), config.config_source), (Some("1000"), 1));
    assert!(config.documentation.is_some());
    assert_eq!(client.alter(topic("t"), DELETE, "retention.ms", "").0, ErrorCode::NONE);
    assert_eq!(client.alter(ALL_BROKERS, SET, "log.retention.ms", "2000").0, ErrorCode::NONE);
    let inherited = client.describe(topic("t"), "retention.ms");
    assert_eq!((inherited.value.as_deref(), inherited.config_source), (Some("2000"), 3));
    assert_eq!(dev.terminate(), Some(0));
}

#[test]
fn warns_about_unsupported_request_by_default() {
    let dir = TempDir::new().expect("temp dir should be created");
    let log = dir.path().join("log");
    let mut dev = Process::dev_logging(&dir.path().join("data"), &[], &log);
    let mut stream = TcpStream::connect(dev.kafka()).expect("connect should succeed");
    let produce_v0 = [0, 0, 0, 13, 0, 0, 0, 0, 0, 0, 0, 7, 0, 3, b'o', b'l', b'd'];
    stream.write_all(&produce_v0).expect("request should be sent");
    assert!(stream.read_exact(&mut [0]).is_err(), "the connection should be closed");
    assert_eq!(dev.terminate(), Some(0));
    let log = std::fs::read_to_string(log).expect("log should be readable");
    let expected = "client 'old' sent Produce version 0, but the lowest supported version is 3";
    assert!(log.contains(expected), "{log}");
}

#[test]
fn alters_log_levels_at_runtime() {
    let dir = TempDir::new().expect("temp dir should be created");
    let log = dir.path().join("log");
    let mut dev = Process::dev_logging(&dir.path().join("data"), &[], &log);
    let mut client = dev.client();
    let net = "barnabas_server::net";
    assert_eq!(client.describe(loggers("1"), net).value.as_deref(), Some("WARN"));
    let cases = [
        ("1", SET, "nothing", "DEBUG", ErrorCode::INVALID_CONFIG),
        ("1", SET, net, "LOUD", ErrorCode::INVALID_CONFIG),
        ("1", DELETE, "root", "", ErrorCode::INVALID_REQUEST),
        ("1", 2, net, "DEBUG", ErrorCode::INVALID_REQUEST),
        ("2", SET, net, "DEBUG", ErrorCode::INVALID_REQUEST),
        ("", SET, net, "DEBUG", ErrorCode::INVALID_REQUEST),
        ("1", SET, net, "DEBUG", ErrorCode::NONE),
    ];
    for (node, operation, name, value, expected) in cases {
        let (code, message) = client.alter(loggers(node), operation, name, value);
        assert_eq!(code, expected, "{node:?} {name}={value}: {message}");
    }
    let net = client.describe(loggers("1"), net);
    assert_eq!((net.value.as_deref(), net.config_source), (Some("DEBUG"), 6));
    assert_eq!(dev.terminate(), Some(0));
    let log = std::fs::read_to_string(log).expect("log should be readable");
    assert!(log.contains("connection closed"), "{log}");
}

#[test]
fn connection_limit_applies_immediately() {
    let dir = TempDir::new().expect("temp dir should be created");
    let mut dev = Process::dev(&dir.path().join("data"));
    let mut client = dev.client();
    let ip_override = format!("{}:1", dev.kafka().ip());
    let limits = [
        ("max.connections.per.ip", "1"),
        ("max.connections.per.ip.overrides", ip_override.as_str()),
    ];
    for (name, value) in limits {
        assert_eq!(client.alter(ALL_BROKERS, SET, name, value).0, ErrorCode::NONE);
        let mut rejected = TcpStream::connect(dev.kafka()).expect("TCP handshake should succeed");
        assert_eq!(rejected.read(&mut [0; 1]).expect("broker should close the connection"), 0);
        assert_eq!(client.alter(ALL_BROKERS, DELETE, name, value).0, ErrorCode::NONE);
    }
    let name = "max.connections.per.ip.overrides";
    let (code, message) = client.alter(ALL_BROKERS, SET, name, "localhost:1");
    assert_eq!(code, ErrorCode::INVALID_REQUEST);
    assert!(message.contains("IP addresses, not host names"), "{message}");
    assert_eq!(dev.client().create_configured("t", "retention.ms", "1").0, ErrorCode::NONE);
    assert_eq!(dev.terminate(), Some(0));
}
