//! Groups that have members.

use std::process::{Command, Stdio};

use barnabas_testkit::cluster::until;
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::process::Running;
use barnabas_testkit::test_cluster::packages;

use super::{Person, SHOWN_MAX};

/// Resetting an active group must fail, because its members would ignore the new offsets.
pub(super) fn rejects_reset(person: &Person<'_>) -> Result<()> {
    packages::ensure(&[("kcat", "kcat")])?;
    person.types("topic create followed --partitions 1")?;
    let mut kcat = Command::new("kcat");
    kcat.args(["-b", &person.bootstrap, "-G", "followers", "followed"]);
    kcat.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    let _kcat = Running(kcat.spawn().context("kcat")?);
    until("kcat is a member", SHOWN_MAX, || {
        let found = person.json("group describe followers")?;
        Ok((found["groups"][0]["members"] != 1).then(|| found.to_string()))
    })?;
    let moved = person.types("group reset followers --topic followed --to start");
    let refusal = moved.err().map(|error| error.to_string()).unwrap_or_default();
    let has_reason = refusal.contains("followers has a member: stop it first");
    ensure!(has_reason, "expected the reset to fail because the group has a member: {refusal}");
    Ok(())
}
