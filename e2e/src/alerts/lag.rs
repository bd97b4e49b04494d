//! The consumer lag alert. The chart's rule takes ten minutes to fire, so this test scales its
//! minutes down to seconds.

use std::fs;
use std::path::Path;

use barnabas_testkit::broker::Broker;
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{self, Connection};
use barnabas_testkit::prometheus::{self, Prometheus, ScrapeTarget};
use barnabas_wire::api::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use bytes::Bytes;

const TOPIC: &str = "orders";
const GROUP: &str = "billing";
const ALERT: &str = "KafkaConsumerLagGrows";
const AGE: &str = "kafka_consumergroup_lag_seconds";
/// The text after [`AGE`] in the chart's rule, and its replacement.
const TIMES: [(&str, &str); 2] = [(") > 600\n", ") > 10\n"), (")[15m:1m]", ")[15s:1s]")];

/// Mostly waits for the broker's next lag computation.
pub(super) fn run(binary: &Path) -> Result<()> {
    let dir = tempfile::tempdir()?;
    let broker = Broker::start(binary, dir.path(), &["offsets.topic.num.partitions=1"])?;
    let rules = dir.path().join("alerts.yaml");
    fs::write(&rules, scaled_rules()?).context(rules.display())?;
    let target = ScrapeTarget::node(broker.http().to_string(), ["here", "alone", "alone-0"]);
    let prometheus = Prometheus::with_rules(&[target], &rules)?;

    let mut client = Connection::open(&broker.bootstrap())?;
    client.create_topic(TOPIC, 1, &[])?;
    client.commit(GROUP, TOPIC, 0, 0)?;
    let offset = client.produce(TOPIC, 0, kafka::batch(kafka::now_ms(), [b"unread".as_slice()]))?;
    join_without_commit(&mut client)?;
    prometheus.until_raised(ALERT)?;
    prometheus.until_raised("KafkaConsumerLagUnknown")?;

    client.commit(GROUP, TOPIC, 0, offset + 1)?;
    // The alert is also absent while the broker is unresponsive.
    prometheus.until_present(&format!("{AGE} == 0"))?;
    prometheus.until_resolved(ALERT)
}

fn join_without_commit(client: &mut Connection) -> Result<()> {
    // Version 0 of a subscription to the topic, without user data.
    let metadata = Bytes::from_static(b"\x00\x00\x00\x00\x00\x01\x00\x06orders\xff\xff\xff\xff");
    let request = JoinGroupRequest {
        group_id: "stuck".to_owned(),
        session_timeout_ms: 600_000,
        rebalance_timeout_ms: 600_000,
        protocol_type: "consumer".to_owned(),
        protocols: vec![JoinGroupRequestProtocol { name: "range".to_owned(), metadata }],
        ..JoinGroupRequest::default()
    };
    let response = client.request(&request, 3)?;
    ensure!(response.error_code.is_none(), "failed to join: {response:?}");
    Ok(())
}

/// Returns the chart's alerts with [`TIMES`] applied.
fn scaled_rules() -> Result<String> {
    let file = prometheus::alerts();
    let mut rules = fs::read_to_string(&file).context(file.display())?;
    for (long, short) in TIMES {
        let (long, short) = (format!("{AGE}{long}"), format!("{AGE}{short}"));
        ensure!(rules.matches(&long).count() == 1, "{ALERT} has changed: it had {long:?}");
        rules = rules.replace(&long, &short);
    }
    Ok(rules)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chart_rule_contains_the_replaced_durations() -> Result<()> {
        scaled_rules().map(|_| ())
    }
}
