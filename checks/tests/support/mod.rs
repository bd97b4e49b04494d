//! Helpers for the repository checks.

#![expect(clippy::unwrap_used, clippy::expect_used, reason = "test code")]

use std::process::Command;

/// Every package of the workspace, as cargo describes it.
pub(crate) fn workspace_packages() -> Vec<serde_json::Value> {
    let output = Command::new(env!("CARGO"))
        .args(["metadata", "--no-deps", "--format-version", "1", "--offline"])
        .current_dir(barnabas_checks::repository())
        .output()
        .expect("cargo metadata should run");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let metadata: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    metadata["packages"].as_array().unwrap().clone()
}
