//! A broker that is asked for partitions that it does not have answers with their leader.

use barnabas_records::{BatchBuilder, BatchOptions};
use barnabas_wire::api::fetch::{FetchPartition, FetchRequest, FetchTopic};
use barnabas_wire::api::metadata::{MetadataRequest, MetadataResponseTopic};
use barnabas_wire::api::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use barnabas_wire::{ErrorCode, Uuid};

use crate::PATIENCE;
use crate::client::Client;
use crate::nodes::{Nodes, eventually};

/// The only topic, once this broker knows its leader.
fn topic(client: &mut Client) -> MetadataResponseTopic {
    let mut known = None;
    eventually(PATIENCE, || {
        let request = MetadataRequest { topics: None, ..MetadataRequest::default() };
        known = client.ask(12, &request).topics.pop();
        known.as_ref().is_some_and(|topic| topic.partitions[0].leader_id >= 0)
    });
    known.expect("found")
}

fn fetch(topic_id: Uuid) -> FetchRequest {
    let partition = FetchPartition { partition_max_bytes: 1 << 20, ..FetchPartition::default() };
    let partitions = vec![partition];
    let topics = vec![FetchTopic { topic_id, partitions, ..FetchTopic::default() }];
    FetchRequest { topics, ..FetchRequest::default() }
}

fn produce(name: &str) -> ProduceRequest {
    let mut batch = BatchBuilder::new(BatchOptions::default());
    batch.append(0, None, Some(b"value"));
    let records = Some(batch.build().to_bytes());
    let partition_data = vec![PartitionProduceData { index: 0, records }];
    let topic = TopicProduceData { name: name.into(), partition_data, ..Default::default() };
    ProduceRequest { acks: 1, topic_data: vec![topic], ..ProduceRequest::default() }
}

#[test]
fn a_refusal_names_the_leader_and_its_address() {
    let nodes = Nodes::start("");
    assert_eq!(nodes.client(0).create_with("t", 2), ErrorCode::NONE);
    let topic = topic(&mut nodes.client(0));
    let leader = topic.partitions[0].leader_id;
    let replicas = &topic.partitions[0].replica_nodes;
    let stranger = (0..3).find(|id| !replicas.contains(id)).expect("two of three have it");
    let mut client = nodes.client(stranger);
    self::topic(&mut client);

    let answer = client.ask(16, &fetch(topic.topic_id));
    let refused = &answer.responses[0].partitions[0];
    assert_eq!(refused.error_code, ErrorCode::NOT_LEADER_OR_FOLLOWER);
    assert_eq!(refused.current_leader.leader_id, leader);
    let at = &answer.node_endpoints[0];
    assert_eq!((at.node_id, at.port), (leader, i32::from(nodes.port(leader))));

    let answer = client.ask(12, &produce("t"));
    let refused = &answer.responses[0].partition_responses[0];
    assert_eq!(refused.error_code, ErrorCode::NOT_LEADER_OR_FOLLOWER);
    assert_eq!(refused.current_leader.leader_id, leader);
    let at = &answer.node_endpoints[0];
    assert_eq!((at.node_id, at.port), (leader, i32::from(nodes.port(leader))));
}
