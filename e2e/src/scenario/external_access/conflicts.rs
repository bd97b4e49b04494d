//! Load balancers that share an address, and a node port that belongs to another Service.

use std::net::Ipv4Addr;
use std::time::Duration;

use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;

use super::clients::Outside;
use super::{
    BROKERS, CLUSTER, TOPIC, USER, add_address, assign_load_balancer, bootstrap_servers, round_trip,
};
use crate::scenario::brokers::THREE_NODE_POOL;
use crate::scenario::context::{Fixture, cluster_with, topic_manifest};
use crate::scenario::user::User;

/// Allows for a rolling update in which one broker waits for its address.
const TIMEOUT: Duration = Duration::from_secs(300);
const BALANCED: &str = "  - name: partners
    port: 9095
    tls: true
    authentication: {type: scram-sha-512}
    type: loadBalancer
";
const OWN_PORTS: &str = "    advertisedPort: 9100+{nodeId}\n";
const FIXED: &str = "  - name: office
    port: 30083
    tls: true
    authentication: {type: scram-sha-512}
    type: nodePort
    host: localhost
";
/// A Service with the node port of broker 1.
const OTHER_SERVICE: &str = "\
apiVersion: v1
kind: Service
metadata: {name: other}
spec: {type: NodePort, ports: [{port: 80, nodePort: 30084}]}
";

pub(in crate::scenario) fn run(fixture: &Fixture<'_>) -> Result<()> {
    share_address(fixture)?;
    take_node_port(fixture)
}

/// Imitates `minikube tunnel`, then follows the advice in the status.
fn share_address(fixture: &Fixture<'_>) -> Result<()> {
    let assign = |address| {
        BROKERS.iter().try_for_each(|id| assign_load_balancer(fixture, &id.to_string(), address))
    };
    apply(fixture, &[BALANCED])?;
    assign(Ipv4Addr::LOCALHOST)?;
    let message = fixture.until_condition(CLUSTER, "Stalled", "DuplicateAddress", TIMEOUT)?;
    ensure!(message.contains("127.0.0.1:9095") && message.contains("nodePort"), "{message}");
    expect_servers(fixture, "partners", "")?;

    // Still one address for all, but one that kube-proxy forwards.
    assign(add_address(fixture, 9)?)?;
    apply(fixture, &[BALANCED, OWN_PORTS])?;
    fixture.await_reconciled(CLUSTER, TIMEOUT)?;
    fixture.apply(&topic_manifest(CLUSTER, TOPIC, "  partitions: 3\n"))?;
    fixture.await_ready(&format!("kafkatopic/{TOPIC}"))?;
    let user = User::create(fixture, CLUSTER, USER, "scram-sha-512", TOPIC)?;
    round_trip(fixture, "partners", &Outside::new(fixture, &user)?)
}

/// The rejected Service stalls the cluster, but brokers still restart.
fn take_node_port(fixture: &Fixture<'_>) -> Result<()> {
    fixture.apply(OTHER_SERVICE)?;
    apply(fixture, &[BALANCED, OWN_PORTS, FIXED])?;
    let message = fixture.until_condition(CLUSTER, "Stalled", "Refused", TIMEOUT)?;
    ensure!(message.contains(&format!("{CLUSTER}-1-office")), "{message}");
    expect_servers(fixture, "office", "localhost:30083,localhost:30085")?;

    let pod = format!("pod/{CLUSTER}-brokers-0");
    let before = fixture.uid(&pod)?;
    fixture.kubectl(&["annotate", &pod, "kafka.barnabas.dev/restart=true"])?;
    fixture.kubernetes.until("broker 0 restarts", TIMEOUT, || Ok(fixture.uid(&pod)? != before))?;

    fixture.kubectl(&["delete", "service/other"])?;
    let all = "localhost:30083,localhost:30084,localhost:30085";
    let is_complete = || expect_servers(fixture, "office", all).map(|()| true);
    fixture.kubernetes.until("broker 1 has its node port", TIMEOUT, is_complete)?;
    fixture.await_reconciled(CLUSTER, TIMEOUT).map(|_| ())
}

fn apply(fixture: &Fixture<'_>, listeners: &[&str]) -> Result<()> {
    fixture.apply(&cluster_with(CLUSTER, &listeners.concat(), THREE_NODE_POOL))
}

fn expect_servers(fixture: &Fixture<'_>, listener: &str, expected: &str) -> Result<()> {
    let servers = bootstrap_servers(fixture, listener)?;
    ensure!(servers == expected, "the status lists {servers:?} for {listener}");
    Ok(())
}
