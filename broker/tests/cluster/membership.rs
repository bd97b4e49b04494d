//! Node identities: misrouted clients (KIP-1242) and controller registrations.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::{ApiVersionsRequest, DescribeClusterRequest, UnregisterControllerRequest};

use crate::TIMEOUT;
use crate::nodes::TestCluster;
use crate::support::client::Client;
use crate::support::eventually;
use crate::support::process::CLUSTER;

fn controller(nodes: &TestCluster, id: i32) -> Client {
    Client::connect(("127.0.0.1", nodes.controller_port(id))).expect("controller should listen")
}

#[test]
fn misrouted_client_must_bootstrap_again() {
    let nodes = TestCluster::start("");
    let (none, invalid) = (ErrorCode::NONE, ErrorCode::INVALID_REQUEST);
    for (cluster_id, node_id, of_broker, of_controller) in [
        (None, -1, none, none),
        (Some(CLUSTER), 0, none, none),
        (Some(CLUSTER), 1, ErrorCode::REBOOTSTRAP_REQUIRED, none),
        (Some("other"), 0, ErrorCode::REBOOTSTRAP_REQUIRED, none),
        (Some(CLUSTER), -1, invalid, invalid),
        (None, 0, invalid, invalid),
    ] {
        let request = ApiVersionsRequest {
            client_software_name: "test".to_owned(),
            client_software_version: "1".to_owned(),
            cluster_id: cluster_id.map(str::to_owned),
            node_id,
        };
        assert_eq!(nodes.client(0).call(5, &request).error_code, of_broker, "{request:?}");
        assert_eq!(
            controller(&nodes, 0).call(5, &request).error_code,
            of_controller,
            "{request:?}"
        );
    }
}

#[test]
fn unregistered_controller_is_unlisted_until_it_restarts() {
    let mut nodes = TestCluster::start("");
    let leader = nodes.client(0).quorum().leader_id;
    let (stopped, other) = ((leader + 1) % 3, (leader + 2) % 3);
    let (mut broker, mut follower) = (nodes.client(other), controller(&nodes, other));
    let describe = DescribeClusterRequest { endpoint_type: 2, ..Default::default() };
    let mut listed = || follower.call(1, &describe).brokers.len();
    eventually(TIMEOUT, || listed() == 3);
    nodes.kill(stopped);
    let request = UnregisterControllerRequest { controller_id: stopped };
    assert_eq!(broker.call(0, &request).error_code, ErrorCode::NONE);
    assert_eq!(broker.call(0, &request).error_code, ErrorCode::CONTROLLER_ID_NOT_REGISTERED);
    eventually(TIMEOUT, || listed() == 2);
    nodes.run(stopped);
    eventually(TIMEOUT, || listed() == 3);
}
