//! Helpers to find, scrape, kill and restart the operator.

use barnabas_testkit::deployment::OPERATOR_NAMESPACE;
use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::prometheus::ScrapeTarget;

use crate::scenario::OPERATOR_LABEL;
use crate::scenario::context::{Fixture, READY_TIMEOUT};

/// The operator's process name.
pub(super) const PROGRAM: &str = "barnabas-operator";
/// The leader election Lease, named after the Helm release.
const LEASE: &str = "barnabas-operator";
/// The metrics port.
const PORT: u16 = 8080;

/// Returns the operator's pods as scrape targets, filtered to this scenario's namespace.
pub(super) fn targets(fixture: &Fixture<'_>) -> Result<Vec<ScrapeTarget>> {
    let path = "jsonpath={.items[*].status.podIP}";
    let arguments = ["get", "pods", "-n", OPERATOR_NAMESPACE, "-l", OPERATOR_LABEL, "-o", path];
    let listed = fixture.kubernetes.kubectl(&arguments)?;
    let target = |address: &str| ScrapeTarget {
        address: format!("{address}:{PORT}"),
        namespace: fixture.namespace.clone(),
        ..ScrapeTarget::default()
    };
    Ok(listed.split_whitespace().map(target).collect())
}

/// Returns the Kubernetes node of the pod that holds the Lease.
pub(super) fn leader_node(fixture: &Fixture<'_>) -> Result<String> {
    let holder = get(fixture, &["lease", LEASE], "{.spec.holderIdentity}")?;
    ensure!(!holder.is_empty(), "no operator holds the Lease");
    get(fixture, &["pod", &holder], "{.spec.nodeName}")
}

/// Waits until one operator pod is left and holds the Lease. Returns its Kubernetes node.
pub(super) fn await_leader(fixture: &Fixture<'_>) -> Result<String> {
    let mut node = String::new();
    fixture.kubernetes.until("the only operator leads", READY_TIMEOUT, || {
        let pods = get(fixture, &["pods", "-l", OPERATOR_LABEL], "{.items[*].metadata.name}")?;
        ensure!(pods.split_whitespace().count() == 1, "the operator's pods are {pods}");
        node = leader_node(fixture)?;
        Ok(true)
    })?;
    Ok(node)
}

fn get(fixture: &Fixture<'_>, objects: &[&str], path: &str) -> Result<String> {
    let output = format!("--output=jsonpath={path}");
    fixture.kubernetes.kubectl(&[&["get", "-n", OPERATOR_NAMESPACE, &output], objects].concat())
}

/// Kills the operator and deletes its pod to avoid the restart backoff. The next pod must wait for
/// the Lease to expire.
pub(super) fn kill(fixture: &Fixture<'_>) -> Result<()> {
    // Another scenario may have just killed the operator.
    let killed = || fixture.local_cluster.kill(PROGRAM).map(|()| true);
    fixture.kubernetes.until("an operator runs", READY_TIMEOUT, killed)?;
    delete(fixture, &["--grace-period=0", "--force"])
}

/// Like [`kill`], but also deletes the Lease so that the next operator starts immediately.
pub(super) fn kill_without_lease(fixture: &Fixture<'_>) -> Result<()> {
    kill(fixture)?;
    let arguments = ["delete", "lease", "-n", OPERATOR_NAMESPACE, LEASE, "--ignore-not-found"];
    fixture.kubernetes.kubectl(&arguments).map(|_| ())
}

/// Deletes the pod gracefully, as a node drain does, so that the Lease is released.
pub(super) fn restart(fixture: &Fixture<'_>) -> Result<()> {
    delete(fixture, &["--wait=false"])
}

fn delete(fixture: &Fixture<'_>, how: &[&str]) -> Result<()> {
    let mut arguments = vec!["delete", "pods", "-n", OPERATOR_NAMESPACE, "-l", OPERATOR_LABEL];
    arguments.extend(how);
    fixture.kubernetes.kubectl(&arguments).map(|_| ())
}
