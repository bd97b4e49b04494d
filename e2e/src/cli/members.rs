//! Groups that have members.

use std::process::{Command, Stdio};

use barnabas_testkit::cluster::until;
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::process::ChildGuard;
use barnabas_testkit::test_cluster::packages;

use super::{Cli, VISIBLE_TIMEOUT};

/// Resetting an active group must fail, because its members would ignore the new offsets.
pub(super) fn rejects_reset(cli: &Cli<'_>) -> Result<()> {
    packages::ensure(&[("kcat", "kcat")])?;
    cli.run("topic create followed --partitions 1")?;
    let mut kcat = Command::new("kcat");
    kcat.args(["-b", &cli.bootstrap, "-G", "followers", "followed"]);
    kcat.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    let _kcat = ChildGuard(kcat.spawn().context("kcat")?);
    until("kcat is a member", VISIBLE_TIMEOUT, || {
        let found = cli.json("group describe followers")?;
        Ok((found["groups"][0]["members"] != 1).then(|| found.to_string()))
    })?;
    let moved = cli.run("group reset followers --topic followed --to start");
    let rejection = moved.err().map_or_default(|error| error.to_string());
    let has_reason = rejection.contains("followers has a member: stop it first");
    ensure!(has_reason, "expected the reset to fail because the group has a member: {rejection}");
    Ok(())
}
