//! Cluster changes appear in the broker log at the default level.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};

use crate::TIMEOUT;
use crate::client::Client;
use crate::nodes::{TestCluster, eventually};

fn wait_for_line(nodes: &TestCluster, id: i32, fragments: &[&str]) {
    println!("waiting for {fragments:?} after:\n{}", nodes.stderr(id));
    let matches = |line: &str| fragments.iter().all(|fragment| line.contains(fragment));
    eventually(TIMEOUT, || nodes.stderr(id).lines().any(matches));
}

fn reassign(client: &mut Client, replicas: &[i32]) {
    let partition = ReassignablePartition { partition_index: 0, replicas: Some(replicas.to_vec()) };
    let topics = vec![ReassignableTopic { name: "t".into(), partitions: vec![partition] }];
    let response =
        client.call(0, &AlterPartitionReassignmentsRequest { topics, ..Default::default() });
    assert_eq!(response.responses[0].partitions[0].error_code, ErrorCode::NONE);
}

#[test]
fn logs_failover_and_reassignment() {
    let mut nodes = TestCluster::start("");
    let victim = nodes.client(0).quorum().leader_id;
    let survivor = (victim + 1) % 3;
    let mut client = nodes.client(survivor);
    assert_eq!(client.create_with("t", 3), ErrorCode::NONE);
    // Make the active controller the partition leader, so that one failure moves both roles.
    reassign(&mut client, &[victim]);
    eventually(TIMEOUT, || client.leader("t") == Some(victim));
    reassign(&mut client, &[victim, survivor]);
    let added = format!("t-0: [{victim}] -> [{victim}, {survivor}]");
    wait_for_line(&nodes, survivor, &["reassignments started", &added]);
    wait_for_line(&nodes, survivor, &["reassignments completed", &added]);
    wait_for_line(&nodes, survivor, &["ISR expanded", "t-0"]);

    nodes.kill(victim);
    let broker = format!(r#""broker":{victim},"state":"fenced","times_fenced":1"#);
    wait_for_line(&nodes, survivor, &["broker state changed", &broker]);
    let moved = format!("t-0: {victim} -> {survivor}");
    wait_for_line(&nodes, survivor, &["partition leaders changed", &moved]);
    wait_for_line(&nodes, survivor, &["ISR shrank", &format!("-> [{survivor}]")]);
    let controller = format!(r#""controller":{}"#, client.quorum().leader_id);
    wait_for_line(&nodes, survivor, &["active controller changed", &controller]);
    assert_eq!(nodes.stderr(survivor).matches(&moved).count(), 1);
}
