//! Tests the chart's alert rules and the showback queries with promtool.

use std::process::Command;

use barnabas_testkit::error::Result;
use barnabas_testkit::prometheus;

/// Returns the command that evaluates the alerts on synthetic series. Each must fire for its fault
/// and then resolve, and none may fire during a rolling restart or a hibernation.
///
/// # Errors
///
/// Fails if promtool is missing and cannot be downloaded.
pub(crate) fn check() -> Result<Command> {
    let mut promtool = Command::new(prometheus::find("promtool")?);
    promtool.current_dir(barnabas_testkit::repository().join("xtask/tests/alerts")).args([
        "test",
        "rules",
        "damage.yaml",
        "deliberate.yaml",
        "faults.yaml",
        "links.yaml",
        "racks.yaml",
        "recovered.yaml",
        "roll.yaml",
        "tenants.yaml",
    ]);
    Ok(promtool)
}
