//! A KafkaClusterLink from Apache Kafka, with TLS and SCRAM.

use std::thread;
use std::time::Duration;

use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use serde_json::{Value, json};

use super::connect::apache::{Apache, USER};
use super::context::{Fixture, has_condition, manifest};
use crate::frameworks::TIMEOUT;

pub(super) const LINK: &str = "kafkaclusterlink/old";
/// The Secret for [`Apache::credentials`].
pub(super) const SECRET: &str = "old-cluster";
const REFRESH_INTERVAL: Duration = Duration::from_secs(5);

/// Applies [`LINK`], with the topics and state of `spec`.
pub(super) fn apply(
    fixture: &Fixture<'_>,
    cluster: &str,
    source: &Apache,
    mut spec: Value,
) -> Result<()> {
    spec["clusterRef"] = json!({"name": cluster});
    spec["quietPeriodSeconds"] = json!(2);
    spec["source"] = json!({
        "bootstrapServers": source.address,
        "tls": {"ca": {"secretName": SECRET}},
        "authentication": {"type": "scram-sha-512", "username": USER, "secretName": SECRET},
    });
    fixture.apply(&manifest("KafkaClusterLink", "old", &spec))
}

/// Waits until new credentials are in use, and the link has this many topics.
pub(super) fn await_mirroring(fixture: &Fixture<'_>, cluster: &str, topics: u64) -> Result<()> {
    fixture.kubernetes.until("the link copies all topics", TIMEOUT, || {
        fixture.refresh_files(cluster)?;
        thread::sleep(REFRESH_INTERVAL);
        let link = fixture.get(LINK)?;
        let is_ready = has_condition(&link, "Ready", "Mirroring");
        ensure!(is_ready && link["status"]["topics"] == topics, "{}", link["status"]);
        Ok(true)
    })?;
    Ok(())
}
