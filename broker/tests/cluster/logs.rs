//! Cluster changes appear in the broker log at the default level.

use barnabas_wire::ErrorCode;

use crate::TIMEOUT;
use crate::nodes::TestCluster;
use crate::support::eventually;

fn wait_for_line(nodes: &TestCluster, id: i32, fragments: &[&str]) {
    println!("waiting for {fragments:?} after:\n{}", nodes.stderr(id));
    let matches = |line: &str| fragments.iter().all(|fragment| line.contains(fragment));
    eventually(TIMEOUT, || nodes.stderr(id).lines().any(matches));
}

#[test]
fn logs_failover_and_reassignment() {
    let mut nodes = TestCluster::start("");
    let victim = nodes.client(0).quorum().leader_id;
    let survivor = (victim + 1) % 3;
    let mut client = nodes.client(survivor);
    assert_eq!(client.create_with("t", 3), ErrorCode::NONE);
    // Make the active controller the partition leader, so that one failure moves both roles.
    client.reassign("t", &[victim]);
    eventually(TIMEOUT, || client.leader("t") == Some(victim));
    client.reassign("t", &[victim, survivor]);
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
