//! Runs the Rust tests as a contributor without root, Java or Go does.

use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;
use std::process::Command;

use barnabas_testkit::error::Result;
use barnabas_testkit::results::Tally;

use super::output::{parse_test_line, run_and_tally};

/// Programs that the tests must not need.
const HIDDEN: [&str; 4] = ["java", "javac", "mvn", "go"];
/// Runs a test binary as `nobody`. It may read any file: the checkout may be in root's home.
const AS_NOBODY: [&str; 6] = [
    "setpriv",
    "--reuid=65534",
    "--regid=65534",
    "--clear-groups",
    "--inh-caps=+dac_read_search",
    "--ambient-caps=+dac_read_search",
];

pub(super) fn run(mut cargo: Command) -> Result<Tally> {
    let shims = tempfile::tempdir()?;
    fs::set_permissions(shims.path(), Permissions::from_mode(0o755))?;
    for name in HIDDEN {
        symlink("/bin/false", shims.path().join(name))?;
    }
    cargo.env_remove("KAFKA_LIBS");
    cargo.arg("--config").arg(runner(shims.path(), rustix::process::geteuid().is_root())?);
    Ok(run_and_tally(&mut cargo, parse_test_line))
}

/// The cargo setting that starts each test binary with `shims` first on its path.
fn runner(shims: &Path, is_root: bool) -> Result<String> {
    let path = format!("PATH={}:{}", shims.display(), std::env::var("PATH").unwrap_or_default());
    let mut words = if is_root { AS_NOBODY.to_vec() } else { Vec::new() };
    // Git rejects a repository of another user unless it is marked as safe.
    let git = ["GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=safe.directory", "GIT_CONFIG_VALUE_0=*"];
    words.extend(["env", &path]);
    words.extend(git);
    // A JSON array of strings is also a TOML array.
    Ok(format!("target.'cfg(unix)'.runner={}", serde_json::to_string(&words)?))
}
