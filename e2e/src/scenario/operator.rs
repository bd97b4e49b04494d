//! The operator: where it shows its metrics, and how it is taken away in the middle of something.

use barnabas_testkit::deployment::SYSTEM;
use barnabas_testkit::error::Result;
use barnabas_testkit::prometheus::Target;

use crate::scenario::OPERATOR_LABEL;
use crate::scenario::context::{READY_MAX, Stage};

/// How its processes are named.
const PROGRAM: &str = "barnabas-operator";
/// The lease of whoever acts, named as the release of the chart.
const LEASE: &str = "barnabas-operator";
/// Where it shows its metrics.
const PORT: u16 = 8080;

/// Its pods, for a Prometheus that wants to know only of the resources of this scenario.
///
/// # Errors
/// When they cannot be listed.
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

/// Kills it. Its pod goes with it, for Kubernetes waits longer from time to time before it starts a
/// container again. The next pod has to wait until the lease of this one ends.
///
/// # Errors
/// When there is none.
pub(super) fn kill(stage: &Stage<'_>) -> Result<()> {
    // Another scenario may have taken it away just now.
    let killed = || stage.bed.kill(PROGRAM).map(|()| true);
    stage.kubernetes.until("an operator runs", READY_MAX, killed)?;
    delete(stage, &["--grace-period=0", "--force"])
}

/// Kills it as [`kill`] does, and has the next one start at once: the lease of the dead one goes.
///
/// # Errors
/// When there is no operator.
pub(super) fn kill_without_lease(stage: &Stage<'_>) -> Result<()> {
    kill(stage)?;
    let arguments = ["delete", "lease", "-n", SYSTEM, LEASE, "--ignore-not-found"];
    stage.kubernetes.kubectl(&arguments).map(|_| ())
}

/// Has its pod replaced, as a drain does: it gives up its lease.
///
/// # Errors
/// When Kubernetes refuses.
pub(super) fn restart(stage: &Stage<'_>) -> Result<()> {
    delete(stage, &["--wait=false"])
}

fn delete(stage: &Stage<'_>, how: &[&str]) -> Result<()> {
    let mut arguments = vec!["delete", "pods", "-n", SYSTEM, "-l", OPERATOR_LABEL];
    arguments.extend(how);
    stage.kubernetes.kubectl(&arguments).map(|_| ())
}
