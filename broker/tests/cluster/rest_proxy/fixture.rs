//! A cluster with both HTTP APIs, and a blocking HTTP client.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::ops::Range;

use barnabas_runtime::machine;
use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::TIMEOUT;
use crate::acls::settings_with_users;
use crate::nodes::TestCluster;
use crate::support::ports::reserved_address;
use crate::support::process::CLUSTER;
use crate::support::tls::write_certificates;
use crate::support::{eventually, poll, requests};

const SETTINGS: &str = "rest.proxy.listener=PLAINTEXT://127.0.0.1:0\n\
    schema.registry.listener=PLAINTEXT://127.0.0.1:0\n\
    offsets.topic.num.partitions=1\ngroup.consumer.assignment.interval.ms=0\n";

pub(super) struct Fixture {
    pub nodes: TestCluster,
    /// A client of the super user.
    pub http: Http,
    pub metrics: [SocketAddr; 3],
    _certificates: TempDir,
}

impl Fixture {
    pub(super) fn start(extra: &str) -> Self {
        let dir = TempDir::new().unwrap();
        write_certificates(dir.path(), "node");
        let settings = format!("{}{SETTINGS}{extra}", settings_with_users(dir.path()));
        let roles = ["broker,controller"; 3];
        let mut nodes = TestCluster::stopped(CLUSTER, roles, &settings, false, Some("node"));
        let metrics = [(); 3].map(|()| reserved_address());
        for (id, address) in (0..).zip(metrics) {
            nodes.run_overriding(id, &[&format!("barnabas.http.listener={address}")]);
        }
        for id in 0..3 {
            let mut client = nodes.client(id);
            eventually(TIMEOUT, || client.brokers() == 3);
        }
        let ports = (0..3).map(|id| proxy_port(&nodes, id)).collect();
        Self {
            nodes,
            http: Http { ports, user: "node", format: "json" },
            metrics,
            _certificates: dir,
        }
    }

    pub(super) fn create_topic(&self, name: &str, num_partitions: i32) {
        self.nodes.client(0).create_all([requests::topic(name, num_partitions, 3, &[])]);
        for id in 0..3 {
            eventually(TIMEOUT, || self.nodes.client(id).leader(name).is_some());
        }
    }
}

pub(super) fn proxy_port(nodes: &TestCluster, id: i32) -> u16 {
    poll(TIMEOUT, || {
        let log = nodes.stderr(id);
        let line =
            log.lines().find(|it| it.contains("serving HTTP") && it.contains("rest-proxy"))?;
        line.split_once("127.0.0.1:")?.1.split(|it: char| !it.is_ascii_digit()).next()?.parse().ok()
    })
}

#[derive(Clone)]
pub(super) struct Http {
    pub ports: Vec<u16>,
    user: &'static str,
    format: &'static str,
}

impl Http {
    pub(super) fn via(&self, broker: i32) -> Self {
        Self { ports: vec![self.ports[broker as usize]], ..*self }
    }

    pub(super) fn user(&self, user: &'static str) -> Self {
        Self { user, ..self.clone() }
    }

    pub(super) fn format(&self, format: &'static str) -> Self {
        Self { format, ..self.clone() }
    }

    /// Sends a request without reading the response.
    pub(super) fn send(&self, method: &str, path: &str, body: &str) -> TcpStream {
        self.connect(method, path, &format!("Content-Length: {}\r\n\r\n{body}", body.len()))
    }

    /// Holds three times `bytes` of the user's memory with an upload that never starts.
    pub(super) fn stall_upload(&self, bytes: usize) -> TcpStream {
        let rest = format!("Content-Length: {bytes}\r\nExpect: 100-continue\r\n\r\n");
        let (mut stream, mut status) = (self.connect("POST", "/topics/t", &rest), [0; 12]);
        stream.read_exact(&mut status).unwrap();
        assert_eq!(&status, b"HTTP/1.1 100");
        stream
    }

    /// `rest` has the remaining headers and the body.
    fn connect(&self, method: &str, path: &str, rest: &str) -> TcpStream {
        let port = self.ports[machine::random::<u32>() as usize % self.ports.len()];
        let mut stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
        stream.set_read_timeout(Some(TIMEOUT * 2)).unwrap();
        let credentials = BASE64_STANDARD.encode(format!("{0}:{0}", self.user));
        let media_type = format!("application/vnd.kafka.{}.v2+json", self.format);
        let request = format!(
            "{method} {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\
             Authorization: Basic {credentials}\r\nAccept: {media_type}\r\n\
             Content-Type: {media_type}\r\n{rest}"
        );
        stream.write_all(request.as_bytes()).unwrap();
        stream
    }

    pub(super) fn call(&self, method: &str, path: &str, body: &str) -> Response {
        let mut text = String::new();
        self.send(method, path, body).read_to_string(&mut text).unwrap();
        let (head, body) = text.split_once("\r\n\r\n").unwrap();
        let status = head.split(' ').nth(1).unwrap().parse().unwrap();
        Response { status, head: head.to_lowercase(), body: body.to_owned() }
    }

    pub(super) fn get(&self, path: &str) -> Response {
        self.call("GET", path, "")
    }

    pub(super) fn post(&self, path: &str, body: &Value) -> Response {
        self.call("POST", path, &body.to_string())
    }

    /// Produces each number as key and value.
    pub(super) fn produce(&self, topic: &str, numbers: Range<i64>) {
        let records: Vec<_> = numbers.map(|it| json!({"key": it, "value": it})).collect();
        let response = self.post(&format!("/topics/{topic}"), &json!({"records": records})).ok();
        let results = response["offsets"].as_array().unwrap();
        assert!(results.iter().all(|it| it["error_code"].is_null()), "{response}");
    }

    /// Reads all of partition 0, which has at least `count` records. A busy broker returns short
    /// pages.
    pub(super) fn read_all(&self, topic: &str, count: usize) -> Vec<i64> {
        let mut numbers = Vec::new();
        eventually(TIMEOUT, || {
            let path = format!("/topics/{topic}/partitions/0/records?offset={}", numbers.len());
            let page = self.get(&path).numbers();
            numbers.extend_from_slice(&page);
            page.is_empty() && numbers.len() >= count
        });
        numbers
    }

    /// Creates an instance that starts at the beginning of `topic`, and returns its path.
    pub(super) fn subscribe(&self, group: &str, topic: &str, mut settings: Value) -> String {
        settings["format"] = self.format.into();
        settings["auto.offset.reset"] = "earliest".into();
        let created = self.post(&format!("/consumers/{group}"), &settings).ok();
        let path = created["base_uri"].as_str().unwrap().strip_prefix("http://localhost").unwrap();
        self.post(&format!("{path}/subscription"), &json!({"topics": [topic]})).ok();
        path.to_owned()
    }

    pub(super) fn poll(&self, instance: &str, max_records: usize) -> Vec<i64> {
        self.get(&format!("{instance}/records?timeout=100&count={max_records}")).numbers()
    }

    /// Polls until `count` records have arrived.
    pub(super) fn take(&self, instance: &str, count: usize) -> Vec<i64> {
        let mut numbers = Vec::new();
        eventually(TIMEOUT, || {
            numbers.extend(self.poll(instance, count - numbers.len()));
            numbers.len() >= count
        });
        numbers
    }
}

#[derive(Debug)]
pub(super) struct Response {
    pub status: u16,
    /// The status line and headers, in lowercase.
    pub head: String,
    pub body: String,
}

impl Response {
    #[track_caller]
    pub(super) fn ok(&self) -> Value {
        assert!(self.status < 300, "{self:?}");
        if self.body.is_empty() { Value::Null } else { self.body.parse().unwrap() }
    }

    #[track_caller]
    pub(super) fn assert_error(&self, code: u32) {
        assert_eq!(self.body.parse::<Value>().unwrap_or_default()["error_code"], code, "{self:?}");
        assert!(code.to_string().starts_with(&self.status.to_string()), "{self:?}");
    }

    /// The values of the records in the body.
    #[track_caller]
    pub(super) fn numbers(&self) -> Vec<i64> {
        self.ok().as_array().unwrap().iter().map(|it| it["value"].as_i64().unwrap()).collect()
    }
}
