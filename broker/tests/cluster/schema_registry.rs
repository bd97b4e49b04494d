//! The Schema Registry's topic: creation, another registry's records, and takeover.

use barnabas_records::{BatchBuilder, BatchOptions};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_configs::{AlterConfigsRequest, AlterConfigsResource};
use barnabas_wire::api::create_partitions::{CreatePartitionsRequest, CreatePartitionsTopic};
use barnabas_wire::api::delete_topics::{DeleteTopicState, DeleteTopicsRequest};

use crate::TIMEOUT;
use crate::nodes::{TestCluster, eventually};
use crate::ports::reserved_address;
use crate::validation::fixture::{http, request};

const TOPIC: &str = "_schemas";

#[test]
fn takes_over_foreign_topic_and_fences_its_writer() {
    let mut nodes = TestCluster::start("offsets.topic.replication.factor=3\n");
    let ports = [(); 3].map(|()| reserved_address().port());
    let register = |port, subject: &str, name: &str| {
        let body = format!(r#"{{"schema":"\"{name}\""}}"#);
        http(port, &format!("POST /subjects/{subject}/versions"), &body)
    };

    restart(&mut nodes, ports, false);
    eventually(TIMEOUT, || (0..3).all(|id| nodes.has_log(id, "_schemas-0")));
    eventually(TIMEOUT, || produce_foreign(&nodes) == ErrorCode::NONE);
    for port in ports {
        assert_eq!(register(port, "old", "int").as_deref(), Some(r#"{"id":7}"#));
        assert_eq!(register(port, "new", "long"), None);
    }

    restart(&mut nodes, ports, true);
    for port in ports {
        assert_eq!(register(port, &format!("new-{port}"), "long").as_deref(), Some(r#"{"id":8}"#));
    }
    assert_eq!(produce_foreign(&nodes), ErrorCode::INVALID_TOPIC_EXCEPTION);
    for id in 0..3 {
        assert_eq!(destructive_changes(&nodes, id), [ErrorCode::POLICY_VIOLATION; 4]);
    }
}

/// Tries to delete the topic in both request formats, to add a partition and to reset its configs.
fn destructive_changes(nodes: &TestCluster, id: i32) -> [ErrorCode; 4] {
    let old = DeleteTopicsRequest { topic_names: vec![TOPIC.to_owned()], ..Default::default() };
    let topic = DeleteTopicState { name: Some(TOPIC.to_owned()), ..Default::default() };
    let new = DeleteTopicsRequest { topics: vec![topic], ..Default::default() };
    let topic = CreatePartitionsTopic { name: TOPIC.to_owned(), count: 2, assignments: None };
    let grow = CreatePartitionsRequest { topics: vec![topic], ..Default::default() };
    let topic = AlterConfigsResource {
        resource_type: 2,
        resource_name: TOPIC.to_owned(),
        configs: Vec::new(),
    };
    let reset = AlterConfigsRequest { resources: vec![topic], validate_only: false };
    let mut client = nodes.client(id);
    [
        client.call(5, &old).responses[0].error_code,
        client.call(6, &new).responses[0].error_code,
        client.call(3, &grow).results[0].error_code,
        client.call(2, &reset).responses[0].error_code,
    ]
}

fn restart(nodes: &mut TestCluster, ports: [u16; 3], takeover: bool) {
    assert_eq!(nodes.terminate_all(), [Some(0); 3]);
    for (id, port) in (0..).zip(ports) {
        let listener = format!("schema.registry.listener=PLAINTEXT://127.0.0.1:{port}");
        nodes.run_overriding(id, &[&listener, &format!("schema.registry.takeover={takeover}")]);
    }
    for port in ports {
        eventually(TIMEOUT, || http(port, "GET /subjects", "").is_some());
    }
}

fn produce_foreign(nodes: &TestCluster) -> ErrorCode {
    let key = br#"{"keytype":"SCHEMA","subject":"old","version":1,"magic":1}"#;
    let value = br#"{"subject":"old","version":1,"id":7,"schema":"{\"type\": \"int\"}"}"#;
    let mut batch = BatchBuilder::new(BatchOptions::default());
    batch.append(0, Some(key), Some(value));
    let mut produce = request(TOPIC, BatchOptions::default(), &[None]);
    produce.topic_data[0].partition_data[0].records = Some(batch.build().to_bytes());
    let leader = nodes.client(0).leader(TOPIC).unwrap_or(0);
    nodes.client(leader).call(12, &produce).responses[0].partition_responses[0].error_code
}
