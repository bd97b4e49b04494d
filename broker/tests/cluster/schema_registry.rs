//! The Schema Registry's topic: creation, another registry's records, and takeover.

use barnabas_records::BatchOptions;
use barnabas_wire::api::alter_configs::{AlterConfigsRequest, AlterConfigsResource};
use barnabas_wire::api::create_acls::CreateAclsRequest;
use barnabas_wire::api::create_partitions::{CreatePartitionsRequest, CreatePartitionsTopic};
use barnabas_wire::api::delete_topics::{DeleteTopicState, DeleteTopicsRequest};
use barnabas_wire::{ErrorCode, Uuid};
use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::TIMEOUT;
use crate::acls::{grant, settings_with_users};
use crate::nodes::TestCluster;
use crate::support::client::Client;
use crate::support::ports::reserved_address;
use crate::support::tls::write_certificates;
use crate::support::{eventually, http, requests};

const TOPIC: &str = "_schemas";

#[test]
fn takes_over_foreign_topic_and_fences_its_writer() {
    let dir = TempDir::new().unwrap();
    write_certificates(dir.path(), "node");
    let settings = settings_with_users(dir.path()) + "offsets.topic.replication.factor=3\n";
    let mut nodes = TestCluster::with_user("node", &settings);
    let acls = CreateAclsRequest { creations: vec![grant(TOPIC)] };
    assert_eq!(nodes.client(0).call(3, &acls).results[0].error_code, ErrorCode::NONE);
    let ports = [(); 3].map(|()| reserved_address().port());

    restart(&mut nodes, ports, false);
    eventually(TIMEOUT, || (0..3).all(|id| nodes.has_log(id, "_schemas-0")));
    // Only the first record needs Alter on the cluster.
    let produce_as = |user| produce_foreign(&mut nodes.client_of(user, leader(&nodes)));
    assert_eq!(produce_as("app"), ErrorCode::TOPIC_AUTHORIZATION_FAILED);
    eventually(TIMEOUT, || produce_as("node") == ErrorCode::NONE);
    eventually(TIMEOUT, || produce_as("app") == ErrorCode::NONE);
    assert_eq!(produce_as("guest"), ErrorCode::TOPIC_AUTHORIZATION_FAILED);
    for port in ports {
        assert_eq!(register(port, "old", "int"), json!({"id": 7}));
        assert_eq!(register(port, "new", "long")["error_code"], 42205);
    }

    restart(&mut nodes, ports, true);
    for port in ports {
        assert_eq!(register(port, &format!("new-{port}"), "long"), json!({"id": 8}));
        let parts = ["User:node", "RegisterSchema", &format!("new-{port} version 1 id 8")];
        let is_audit = |line: &str| parts.iter().all(|part| line.contains(part));
        eventually(TIMEOUT, || (0..3).any(|id| nodes.stderr(id).lines().any(is_audit)));
    }
    let fenced = produce_foreign(&mut nodes.client(leader(&nodes)));
    assert_eq!(fenced, ErrorCode::INVALID_TOPIC_EXCEPTION);
    for id in 0..3 {
        assert_eq!(destructive_changes(&mut nodes.client(id)), [ErrorCode::POLICY_VIOLATION; 7]);
    }
}

#[test]
fn writes_only_to_a_topic_with_its_own_compaction() {
    let mut nodes = TestCluster::start("log.cleanup.policy=compact\nlog.retention.ms=-1\n");
    // Without the registry, the topic is an ordinary one.
    assert_eq!(nodes.client(0).create(TOPIC), ErrorCode::NONE);
    eventually(TIMEOUT, || produce_foreign(&mut nodes.client(leader(&nodes))) == ErrorCode::NONE);
    assert_eq!(delete_topic(&mut nodes.client(0)), ErrorCode::NONE);
    assert_eq!(nodes.client(0).create(TOPIC), ErrorCode::NONE);
    let ports = [(); 3].map(|()| reserved_address().port());

    restart(&mut nodes, ports, false);
    assert_eq!(register(ports[0], "a", "int")["error_code"], 50001);
    // Unlike `compact`, this policy allows DeleteRecords.
    let altered = nodes.client(0).set_topic_config(TOPIC, "cleanup.policy", "delete");
    assert_eq!(altered, ErrorCode::NONE);

    restart(&mut nodes, ports, true);
    assert_eq!(register(ports[0], "a", "int")["error_code"], 50001);
    let response = nodes.client(leader(&nodes)).call(2, &requests::delete_records(TOPIC, -1));
    assert_eq!(response.topics[0].partitions[0].error_code, ErrorCode::POLICY_VIOLATION);
    let altered = nodes.client(0).set_topic_config(TOPIC, "cleanup.policy", "compact");
    assert_eq!(altered, ErrorCode::NONE);
    eventually(TIMEOUT, || register(ports[0], "a", "int")["id"] == 1);
}

/// Tries to delete the topic in each request format, to add a partition and to change its configs.
fn destructive_changes(client: &mut Client) -> [ErrorCode; 7] {
    let topics = client.metadata().topics;
    let found = topics.iter().find(|it| it.name.as_deref() == Some(TOPIC));
    let topic_id = found.expect("topic should exist").topic_id;
    let delete = |topic| DeleteTopicsRequest { topics: vec![topic], ..Default::default() };
    let by_id = delete(DeleteTopicState { name: None, topic_id });
    let by_name = delete(DeleteTopicState { name: Some(TOPIC.to_owned()), ..Default::default() });
    let topic = CreatePartitionsTopic { name: TOPIC.to_owned(), count: 2, assignments: None };
    let grow = CreatePartitionsRequest { topics: vec![topic], ..Default::default() };
    let topic = AlterConfigsResource {
        resource_type: 2,
        resource_name: TOPIC.to_owned(),
        configs: Vec::new(),
    };
    let reset = AlterConfigsRequest { resources: vec![topic], validate_only: false };
    [
        delete_topic(client),
        client.call(6, &by_name).responses[0].error_code,
        client.call(6, &by_id).responses[0].error_code,
        client.call(3, &grow).results[0].error_code,
        client.call(2, &reset).responses[0].error_code,
        client.set_topic_config(TOPIC, "cleanup.policy", "delete"),
        client.set_topic_config(TOPIC, "unclean.leader.election.enable", "true"),
    ]
}

fn delete_topic(client: &mut Client) -> ErrorCode {
    client.call(5, &requests::delete_topic(TOPIC)).responses[0].error_code
}

fn leader(nodes: &TestCluster) -> i32 {
    nodes.client(0).leader(TOPIC).unwrap_or(0)
}

fn register(port: u16, subject: &str, primitive: &str) -> Value {
    let body = format!(r#"{{"schema":"\"{primitive}\""}}"#);
    http(port, &format!("POST /subjects/{subject}/versions"), &body).expect("broker should respond")
}

/// Sends a request as the super user, and returns the body of any response.
pub(crate) fn http(port: u16, target: &str, body: &str) -> Option<Value> {
    let login = format!("Authorization: Basic {}\r\n", BASE64_STANDARD.encode("node:node"));
    let response = http::send(([127, 0, 0, 1], port).into(), target, &login, body).ok()?;
    response.split_once("\r\n\r\n")?.1.parse().ok()
}

fn restart(nodes: &mut TestCluster, ports: [u16; 3], takeover: bool) {
    assert_eq!(nodes.terminate_all(), [Some(0); 3]);
    for (id, port) in (0..).zip(ports) {
        let listener = format!("schema.registry.listener=PLAINTEXT://127.0.0.1:{port}");
        nodes.run_overriding(id, &[&listener, &format!("schema.registry.takeover={takeover}")]);
    }
    for port in ports {
        eventually(TIMEOUT, || http(port, "GET /subjects", "").is_some_and(|it| it.is_array()));
    }
}

fn produce_foreign(client: &mut Client) -> ErrorCode {
    let key = br#"{"keytype":"SCHEMA","subject":"old","version":1,"magic":1}"#;
    let value = br#"{"subject":"old","version":1,"id":7,"schema":"{\"type\": \"int\"}"}"#;
    let batch = requests::record(BatchOptions::default(), 0, Some(key), Some(value));
    let produce = requests::produce(TOPIC, Uuid::ZERO, 0, batch.to_bytes());
    client.call(12, &produce).responses[0].partition_responses[0].error_code
}
