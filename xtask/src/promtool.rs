//! promtool, which holds the alerts of the chart to what they promise.

use std::process::Command;

use barnabas_testkit::error::Result;
use barnabas_testkit::prometheus;

/// Evaluates the alerts over made-up series: each fires for its fault and ends after it, and none
/// fires while the operator restarts nodes.
///
/// # Errors
/// When promtool is neither here nor in the cache and cannot be fetched.
pub(crate) fn check() -> Result<Command> {
    let mut promtool = Command::new(prometheus::find("promtool")?);
    promtool.current_dir(barnabas_testkit::repository().join("xtask/tests/alerts")).args([
        "test",
        "rules",
        "faults.yaml",
        "mended.yaml",
        "roll.yaml",
    ]);
    Ok(promtool)
}
