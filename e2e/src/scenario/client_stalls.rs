//! Checks that replacing brokers does not stall clients that cache DNS responses.

use std::time::Duration;

use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use serde_json::json;

use crate::scenario::brokers::{Brokers, TOPIC};
use crate::scenario::context::Fixture;
use crate::scenario::steady_load::SteadyLoad;

const NO_DNS_CACHE: [&str; 2] = ["-Dsun.net.inetaddr.ttl=0", "-Dsun.net.inetaddr.negative.ttl=0"];
/// How far a default producer's longest send may exceed that of the control.
const EXCESS_MAX: Duration = Duration::from_secs(2);

/// Runs a step that replaces every pod, with the default DNS wait and newly connected producers.
/// The control is a Java producer without a DNS cache.
pub(super) fn compare_producers(
    fixture: &Fixture<'_>,
    cluster: &'static str,
    what: &str,
    step: impl FnOnce() -> Result<()>,
) -> Result<()> {
    fixture.patch_spec(cluster, &json!({"rollout": {"clientDnsCacheSeconds": 60}}))?;
    let brokers = Brokers::new(fixture, cluster);
    let before = brokers.list()?;
    let mut control = SteadyLoad::java(fixture, cluster, TOPIC, &NO_DNS_CACHE)?;
    let mut librdkafka = SteadyLoad::librdkafka(fixture, cluster, TOPIC)?;
    // Started last, so that its DNS cache is fresh when the first pod stops.
    let mut java = brokers.java_load()?;
    let mut mark = || -> Result<[Duration; 3]> {
        Ok([java.mark()?, librdkafka.mark()?, control.mark()?].map(|it| it.longest))
    };
    mark()?;
    step()?;
    brokers.await_healthy(3)?;
    let [of_java, of_librdkafka, of_control] = mark()?;
    let summary = format!(
        "longest send in {what}: Java {of_java:.2?}, librdkafka {of_librdkafka:.2?}, \
         control {of_control:.2?}"
    );
    fixture.log(&summary);
    ensure!(of_java.max(of_librdkafka) <= of_control + EXCESS_MAX, "{summary}");
    java.verify()?;
    control.verify()?;
    let after = brokers.list()?;
    ensure!(after.iter().all(|it| !before.contains(it)), "a pod was not replaced: {after:?}");
    fixture.patch_spec(cluster, &json!({"rollout": {"clientDnsCacheSeconds": null}}))
}
