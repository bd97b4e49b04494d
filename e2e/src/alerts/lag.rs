//! A group that reads nothing, and then everything. Its alert takes ten minutes, so the rule counts
//! seconds here where the chart has minutes.

use std::fs;
use std::path::Path;

use barnabas_testkit::broker::Broker;
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{self, Connection};
use barnabas_testkit::prometheus::{self, Prometheus, Target};

const TOPIC: &str = "orders";
const GROUP: &str = "billing";
const ALERT: &str = "KafkaConsumerLagGrows";
const AGE: &str = "kafka_consumergroup_lag_seconds";
/// What follows [`AGE`] in the chart's rule, and what follows it here.
const TIMES: [(&str, &str); 2] = [(") > 600\n", ") > 10\n"), (")[15m:1m]", ")[15s:1s]")];

/// Most of its time, this waits for the broker's next look at its groups.
pub(super) fn run(binary: &Path) -> Result<()> {
    let folder = tempfile::tempdir()?;
    let broker = Broker::start(binary, folder.path(), &["offsets.topic.num.partitions=1"])?;
    let rules = folder.path().join("alerts.yaml");
    fs::write(&rules, in_seconds()?).context(rules.display())?;
    let target = Target::node(broker.http().to_string(), ["here", "alone", "alone-0"]);
    let prometheus = Prometheus::of_rules(&[target], &rules)?;

    let mut client = Connection::open(&broker.bootstrap())?;
    client.create_topic(TOPIC, 1, &[])?;
    client.commit(GROUP, TOPIC, 0, 0)?;
    let offset = client.produce(TOPIC, 0, kafka::batch(kafka::now_ms(), [b"unread".as_slice()]))?;
    prometheus.until_raised(ALERT)?;

    client.commit(GROUP, TOPIC, 0, offset + 1)?;
    // While the broker does not answer, there is no alert either.
    prometheus.until_shown(&format!("{AGE} == 0"))?;
    prometheus.until_ended(ALERT)
}

/// The chart's alerts with these times.
fn in_seconds() -> Result<String> {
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
    fn the_rule_of_the_chart_has_the_times_that_are_shortened() -> Result<()> {
        in_seconds().map(|_| ())
    }
}
