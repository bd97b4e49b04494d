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
const AS_NOBODY: [&str; 7] = [
    "setpriv",
    "--reuid=65534",
    "--regid=65534",
    "--clear-groups",
    "--inh-caps=+dac_read_search",
    "--ambient-caps=+dac_read_search",
    // Otherwise access(2), which git and make use, ignores the capability.
    "--securebits=+no_setuid_fixup",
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

#[cfg(test)]
mod tests {
    use barnabas_testkit::process;

    use super::*;

    #[test]
    fn tests_can_read_but_not_write_a_private_checkout() -> Result<()> {
        let (shims, checkout) = (tempfile::tempdir()?, tempfile::tempdir()?);
        fs::set_permissions(checkout.path(), Permissions::from_mode(0o500))?;
        let setting = runner(shims.path(), rustix::process::geteuid().is_root())?;
        let words: Vec<String> = serde_json::from_str(setting.split_once('=').unwrap().1)?;
        let mut find = Command::new(&words[0]);
        find.args(&words[1..]).arg("find").arg(checkout.path());
        let found = process::output(find.args(["-readable", "!", "-writable"]))?;
        assert_eq!(Path::new(found.trim()), checkout.path());
        Ok(())
    }
}
