//! A Kubernetes node is cut off without notice: first one without the operator, then the
//! operator's.

use std::time::Instant;

use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use serde_json::json;

use super::{CLUSTER, Producers, create_cluster, nodes};
use crate::scenario::context::{Fixture, READY_TIMEOUT};
use crate::scenario::operator;

pub(in crate::scenario) fn run(fixture: &Fixture<'_>) -> Result<()> {
    let brokers = create_cluster(fixture, 3, &json!({}))?;
    let mut producers = Producers::start(fixture)?;
    for has_operator in [false, true] {
        let of_operator = operator::await_leader(fixture)?;
        let node = nodes(fixture)?.into_iter().find(|it| (*it == of_operator) == has_operator);
        let node = node.context("no such node")?;
        fixture.local_cluster.cut_off_node(&node)?;
        let recovered = await_recovery(fixture, &node, has_operator, &mut producers);
        fixture.local_cluster.reconnect_node(&node)?;
        recovered.context(format!("{node} is cut off"))?;

        let started_at = Instant::now();
        await_node(fixture, &node, "True")?;
        brokers.await_healthy(3)?;
        let took = started_at.elapsed();
        fixture.log(&format!("{node} is back in {took:.1?}, {}", producers.longest_sends()?));
    }
    producers.verify()
}

/// Waits until the status names the node and every send is acknowledged, while the node is lost.
fn await_recovery(
    fixture: &Fixture<'_>,
    node: &str,
    has_operator: bool,
    producers: &mut Producers<'_>,
) -> Result<()> {
    let cut_at = Instant::now();
    let report = |what: &str| fixture.log(&format!("{what} after {:.1?}", cut_at.elapsed()));
    await_node(fixture, node, "Unknown")?;
    report(&format!("Kubernetes reports {node}"));
    if has_operator {
        let has_moved = || Ok(operator::leader_node(fixture)? != node);
        fixture.kubernetes.until("another operator leads", READY_TIMEOUT, has_moved)?;
        report("another operator leads");
    }
    let text = format!("Kubernetes node {node} is not ready");
    let (cluster, what) = (format!("kafkacluster/{CLUSTER}"), "the status names the node");
    fixture.kubernetes.until_object(&fixture.namespace, &cluster, what, READY_TIMEOUT, |it| {
        let conditions = it["status"]["conditions"].to_string();
        ensure!(conditions.contains(&text), "{conditions}");
        Ok(true)
    })?;
    report(what);
    fixture.log(&format!("without {node}, {}", producers.longest_sends()?));
    Ok(())
}

/// Waits until the node's condition `Ready` has this status.
fn await_node(fixture: &Fixture<'_>, node: &str, status: &str) -> Result<()> {
    let condition = format!("--for=condition=Ready={status}");
    fixture.kubectl(&["wait", "node", node, &condition, "--timeout=120s"]).map(drop)
}
