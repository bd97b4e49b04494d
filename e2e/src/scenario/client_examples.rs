//! Runs the programs of `examples/clients` through a password rotation and a CA replacement,
//! without restarting them. A broker restart then makes them connect again, when neither their
//! first password nor their first CA is valid.

mod programs;

use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use serde_json::{Value, json};

use self::programs::Programs;
use crate::scenario::certificate_renewal::replace_cas;
use crate::scenario::context::{Fixture, READY_TIMEOUT, manifest, scram_cluster, topic_manifest};
use crate::scenario::user::User;

/// The names that the examples use.
const CLUSTER: &str = "events";
const TOPIC: &str = "orders";
const USER: &str = "orders-app";

pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    let first = create_resources(fixture)?;
    let programs = Programs::start(fixture)?;
    check_round_trips(fixture, &programs, &first, "at the start")?;

    let mut user = rotate_password(fixture, &first)?;
    programs.update_secret()?;
    check_round_trips(fixture, &programs, &user, "during the overlap")?;
    end_overlap(fixture, &user)?;
    let what = "only the new password works";
    let is_revoked = || Ok(!first.can_authenticate()? && user.can_authenticate()?);
    fixture.kubernetes.until(what, READY_TIMEOUT, is_revoked)?;

    replace_cas(fixture, CLUSTER, &mut [&mut user], || programs.update_secret())?;
    fixture.kubectl(&["delete", &fixture.pod(CLUSTER)?])?;
    fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
    check_round_trips(fixture, &programs, &user, "after both rotations")?;
    programs.stop()
}

fn create_resources<'a>(fixture: &'a Fixture<'a>) -> Result<User<'a>> {
    fixture.apply(&scram_cluster(CLUSTER))?;
    fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
    // One partition, so that the programs print the records in the order of their arrival.
    fixture.apply(&topic_manifest(CLUSTER, TOPIC, "  partitions: 1\n"))?;
    fixture.await_ready(&format!("kafkatopic/{TOPIC}"))?;
    let spec = json!({
        "clusterRef": {"name": CLUSTER},
        "authentication": {"type": "scram-sha-512"},
        "acls": [
            {"topics": [TOPIC], "operations": ["Read", "Write"]},
            {"groups": [format!("{USER}*")], "operations": ["Read"]},
        ],
    });
    fixture.apply(&manifest("KafkaUser", USER, &spec))?;
    User::load(fixture, USER)
}

/// Returns the user with the new password, whose mechanism is the other one.
fn rotate_password<'a>(fixture: &'a Fixture<'a>, first: &User<'_>) -> Result<User<'a>> {
    let request = r#"{"spec": {"authentication": {"rotation": {"request": 1}}}}"#;
    fixture.kubectl(&["patch", "kafkauser", USER, "--type=merge", "-p", request])?;
    let mechanism = first.files.text("sasl.mechanisms")?;
    let mut user = User::load(fixture, USER)?;
    fixture.kubernetes.until("the Secret has the other mechanism", READY_TIMEOUT, || {
        user.renew()?;
        Ok(user.files.text("sasl.mechanisms")? != mechanism)
    })?;
    Ok(user)
}

/// Backdates the rotation, because the shortest overlap is an hour.
fn end_overlap(fixture: &Fixture<'_>, user: &User<'_>) -> Result<()> {
    let mut state: Value = serde_json::from_str(&user.files.text("rotation")?)?;
    *state.get_mut("madeAt").context("the rotation has no time")? = json!(0);
    let patch = json!({"stringData": {"rotation": state.to_string()}}).to_string();
    fixture.kubectl(&["patch", "secret", USER, "--type=merge", "-p", &patch])?;
    fixture.kubectl(&["annotate", "kafkauser", USER, "overlap=ended"]).map(drop)
}

/// Waits until each program has consumed a marker, and then a record of its own.
fn check_round_trips(
    fixture: &Fixture<'_>,
    programs: &Programs<'_>,
    user: &User<'_>,
    marker: &str,
) -> Result<()> {
    user.send(TOPIC, &format!("{marker}\n"))?;
    let what = format!("the programs produce and consume {marker}");
    let took = fixture.kubernetes.until(&what, READY_TIMEOUT, || {
        for (name, output) in programs.outputs()? {
            let later = output.split_once(&format!("received {marker}")).map_or("", |it| it.1);
            let is_working = later.contains(&format!("received hello from {name}"));
            ensure!(is_working, "{name} printed:\n{}", programs::tail(&output));
        }
        Ok(true)
    })?;
    fixture.log(&format!("{what}, within {} s", took.as_secs()));
    Ok(())
}
