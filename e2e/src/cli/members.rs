//! Groups that have members.

use std::process::{Command, Stdio};

use barnabas_testkit::cluster::until;
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::process::Running;
use barnabas_testkit::test_cluster::packages;

use super::{Person, SHOWN_MAX};

/// A member would not notice that its group was moved, and go on from where it is.
pub(super) fn keep_their_place(person: &Person<'_>) -> Result<()> {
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
    let says_why = refusal.contains("followers has a member: stop it first");
    ensure!(says_why, "a group with a member was moved, or refused without the reason: {refusal}");
    Ok(())
}
