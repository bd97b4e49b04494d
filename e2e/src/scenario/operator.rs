//! Helpers to scrape, kill and restart the operator.

use barnabas_testkit::deployment::SYSTEM;
use barnabas_testkit::error::Result;
use barnabas_testkit::prometheus::Target;

use crate::scenario::OPERATOR_LABEL;
use crate::scenario::context::{READY_TIMEOUT, Stage};

/// The operator's process name.
const PROGRAM: &str = "barnabas-operator";
/// The leader election Lease, named after the Helm release.
const LEASE: &str = "barnabas-operator";
/// The metrics port.
const PORT: u16 = 8080;

/// Returns the operator's pods as scrape targets, filtered to this scenario's namespace.
pub(super) fn targets(stage: &Stage<'_>) -> Result<Vec<Target>> {
    let path = "jsonpath={.items[*].status.podIP}";
    let arguments = ["get", "pods", "-n", SYSTEM, "-l", OPERATOR_LABEL, "-o", path];
    let listed = stage.kubernetes.kubectl(&arguments)?;
    let target = |address: &str| Target {
        address: format!("{address}:{PORT}"),
        namespace: stage.namespace.clone(),
        ..Target::default()
    };
    Ok(listed.split_whitespace().map(target).collect())
}

/// Kills the operator and deletes its pod to avoid the restart backoff. The next pod must wait for
/// the Lease to expire.
pub(super) fn kill(stage: &Stage<'_>) -> Result<()> {
    // Another scenario may have just killed the operator.
    let killed = || stage.bed.kill(PROGRAM).map(|()| true);
    stage.kubernetes.until("an operator runs", READY_TIMEOUT, killed)?;
    delete(stage, &["--grace-period=0", "--force"])
}

/// Like [`kill`], but also deletes the Lease so that the next operator starts immediately.
pub(super) fn kill_without_lease(stage: &Stage<'_>) -> Result<()> {
    kill(stage)?;
    let arguments = ["delete", "lease", "-n", SYSTEM, LEASE, "--ignore-not-found"];
    stage.kubernetes.kubectl(&arguments).map(|_| ())
}

/// Deletes the pod gracefully, as a node drain does, so that the Lease is released.
pub(super) fn restart(stage: &Stage<'_>) -> Result<()> {
    delete(stage, &["--wait=false"])
}

fn delete(stage: &Stage<'_>, how: &[&str]) -> Result<()> {
    let mut arguments = vec!["delete", "pods", "-n", SYSTEM, "-l", OPERATOR_LABEL];
    arguments.extend(how);
    stage.kubernetes.kubectl(&arguments).map(|_| ())
}
