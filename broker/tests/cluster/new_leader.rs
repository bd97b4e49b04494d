//! A broker that does not host a partition returns its current leader.

use barnabas_wire::api::metadata::MetadataResponseTopic;
use barnabas_wire::api::produce::ProduceRequest;
use barnabas_wire::{ErrorCode, Uuid};

use crate::TIMEOUT;
use crate::nodes::TestCluster;
use crate::support::client::Client;
use crate::support::{poll, requests};

/// Waits until the only topic has a leader, and returns its metadata.
fn topic(client: &mut Client) -> MetadataResponseTopic {
    let has_leader = |topic: &MetadataResponseTopic| topic.partitions[0].leader_id >= 0;
    poll(TIMEOUT, || client.metadata().topics.pop().filter(has_leader))
}

pub(crate) fn produce(name: &str) -> ProduceRequest {
    let records = requests::plain_record(0, b"value");
    ProduceRequest { acks: 1, ..requests::produce(name, Uuid::ZERO, 0, records) }
}

#[test]
fn not_leader_error_includes_leader_endpoint() {
    let nodes = TestCluster::start("");
    assert_eq!(nodes.client(0).create_with("t", 2), ErrorCode::NONE);
    let topic = topic(&mut nodes.client(0));
    let leader = topic.partitions[0].leader_id;
    let replicas = &topic.partitions[0].replica_nodes;
    let non_replica =
        (0..3).find(|id| !replicas.contains(id)).expect("one broker should not be a replica");
    let mut client = nodes.client(non_replica);
    self::topic(&mut client);

    let response = client.call(16, &requests::fetch("", topic.topic_id, &[(0, 0)]));
    let rejected = &response.responses[0].partitions[0];
    assert_eq!(rejected.error_code, ErrorCode::NOT_LEADER_OR_FOLLOWER);
    assert_eq!(rejected.current_leader.leader_id, leader);
    let endpoint = &response.node_endpoints[0];
    assert_eq!((endpoint.node_id, endpoint.port), (leader, i32::from(nodes.port(leader))));

    let response = client.call(12, &produce("t"));
    let rejected = &response.responses[0].partition_responses[0];
    assert_eq!(rejected.error_code, ErrorCode::NOT_LEADER_OR_FOLLOWER);
    assert_eq!(rejected.current_leader.leader_id, leader);
    let endpoint = &response.node_endpoints[0];
    assert_eq!((endpoint.node_id, endpoint.port), (leader, i32::from(nodes.port(leader))));
}
