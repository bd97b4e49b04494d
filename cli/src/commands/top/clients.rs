//! `barnabas top clients`: traffic and request time by user, client ID and address.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_client::cluster::PerBroker;
use barnabas_metadata::connections::{ClientTraffic, INTERVAL_MS_MAX, Traffic, TrafficOrder};
use clap::{Args, ValueEnum};
use serde_json::json;

use super::Sampling;
use crate::admin::brokers::partition;
use crate::cluster::Cluster;
use crate::error::{Error, Result};
use crate::output::{Report, Table};

const COLUMNS: &[&str] = &[
    "user",
    "clientId",
    "address",
    "connections",
    "requestsPerSecond",
    "bytesInPerSecond",
    "bytesOutPerSecond",
    "requestPercentage",
];
/// The rows to request from each broker. A client can lead the sum without leading on any broker.
const BROKER_ROWS_MIN: usize = 1000;

#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct Clients {
    /// What to rank by.
    #[arg(long, value_enum, default_value_t, value_name = "MEASURE")]
    by: Measure,
    #[command(flatten)]
    pub sampling: Sampling,
}

#[derive(Clone, Copy, Debug, Default, ValueEnum)]
enum Measure {
    /// Bytes in both directions.
    #[default]
    Bytes,
    /// Requests.
    Requests,
    /// The brokers' thread time.
    Time,
}

pub(super) async fn run(cluster: &Cluster, Clients { by, sampling }: Clients) -> Result<Report> {
    let interval = sampling.interval();
    if interval > Duration::from_millis(INTERVAL_MS_MAX) {
        let max = INTERVAL_MS_MAX / 1000;
        return Err(Error::Usage(format!("--seconds must be at most {max} for clients")));
    }
    let order = match by {
        Measure::Bytes => TrafficOrder::Bytes,
        Measure::Requests => TrafficOrder::Requests,
        Measure::Time => TrafficOrder::Time,
    };
    let results = cluster.client_traffic(interval, order, sampling.max.max(BROKER_ROWS_MIN));
    rank(results.await?, order, sampling)
}

fn rank(
    results: PerBroker<Vec<ClientTraffic>>,
    order: TrafficOrder,
    sampling: Sampling,
) -> Result<Report> {
    let (lists, missing) = partition(results)?;
    let mut sums: BTreeMap<_, (u64, Traffic)> = BTreeMap::new();
    for it in lists.into_values().flatten() {
        let sum = sums.entry((it.user, it.client_id, it.address)).or_default();
        sum.0 = sum.0.saturating_add(it.connections);
        sum.1 += it.traffic;
    }
    let mut sums = Vec::from_iter(sums);
    sums.sort_by_key(|(_, (_, traffic))| Reverse(traffic.rank(order)));
    let rate = |total: u64| total / u64::from(sampling.seconds);
    let mut table = Table::new(COLUMNS);
    for ((user, client_id, address), (connections, traffic)) in sums.iter().take(sampling.max) {
        table.push([
            json!(user),
            json!(client_id),
            json!(address),
            json!(connections),
            json!(rate(traffic.requests)),
            json!(rate(traffic.bytes_in)),
            json!(rate(traffic.bytes_out)),
            // Percent of one thread, to one decimal place.
            json!((rate(traffic.time_us) / 1000) as f64 / 10.0),
        ]);
    }
    let mut report = Report::from_table("clients", table);
    report.warnings = missing;
    if sums.is_empty() {
        let text = "no active clients found: other users need DescribeConfigs on the cluster";
        report.warnings.push(text.to_owned());
    }
    Ok(report)
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;
    use crate::output::Format;
    use crate::output::watch::Watch;

    fn ranked(order: TrafficOrder) -> Value {
        let client = |user: &str, bytes_in, time_us| ClientTraffic {
            user: user.to_owned(),
            client_id: "id".to_owned(),
            address: [10, 0, 0, 1].into(),
            connections: 1,
            traffic: Traffic { requests: 4, bytes_in, bytes_out: 2, time_us },
        };
        let results = [
            (0, Ok(vec![client("local", 900, 0), client("spread", 600, 30_000)])),
            (1, Ok(vec![client("slow", 700, 500_000), client("spread", 600, 0)])),
        ];
        let sampling = Sampling { seconds: 2, max: 1, watch: Watch::default() };
        let report = rank(results.into(), order, sampling).unwrap();
        serde_json::from_str(&report.render(Format::Json)).unwrap()
    }

    #[test]
    fn ranks_by_sum_over_brokers() {
        let expected = json!([{
            "user": "spread", "clientId": "id", "address": "10.0.0.1", "connections": 2,
            "requestsPerSecond": 4, "bytesInPerSecond": 600, "bytesOutPerSecond": 2,
            "requestPercentage": 1.5,
        }]);
        assert_eq!(ranked(TrafficOrder::Bytes), expected);
        assert_eq!(ranked(TrafficOrder::Time)[0]["user"], "slow");
    }
}
