//! Every query in the chart's dashboards and alerts must return data from a live cluster. Hung
//! brokers, a stuck consumer and an invalid resource must trigger their alerts.

mod alerts;
mod dashboards;
mod faults;
mod monitor;
mod queries;
mod screenshots;
mod strimzi;

use std::process::{Command, Stdio};
use std::time::Duration;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::group_members::GROUP;
use barnabas_testkit::process::ChildGuard;
use barnabas_testkit::prometheus::Prometheus;
use barnabas_testkit::{ensure, process, repository};
use serde::Deserialize;
use serde_json::Value;

use crate::scenario::brokers::THREE_NODE_POOL;
use crate::scenario::context::{Fixture, cluster_with};
use crate::scenario::operator;

const CLUSTER: &str = "watched";
/// The second listener has a user-provided certificate that expires soon.
const LISTENERS: &str = "  - {name: clients, port: 9092}
  - {name: users, port: 9093, tls: true, certificate: web, authentication: {type: scram-sha-512}}
  anonymousAccess: Full
";
/// A KafkaUser, so that resource alerts have a series for one.
const USER: &str = "apiVersion: kafka.barnabas.dev/v1alpha1
kind: KafkaUser
metadata: {name: watcher}
spec: {clusterRef: {name: watched}, authentication: {type: scram-sha-512}}
";
/// Setup commands. Each broker is the only replica of a partition of `single`, and `strict` needs
/// all brokers in sync.
const COMMANDS: [&str; 4] = [
    "tenant create shop --principal watcher --prefix orders --limit partitions=50",
    "topic create orders --partitions 3",
    "topic create single --partitions 3 --replicas 1 --set min.insync.replicas=1",
    "topic create strict --partitions 3 --replicas 3 --set min.insync.replicas=3",
];
const CHART: &str = "charts/barnabas-operator";
/// Query fragments that have no series in a healthy test cluster.
const QUIET: [&str; 15] = [
    // Exported by the kubelet.
    "kubelet_volume_stats_",
    // A condition that does not hold is left out of most statuses.
    "type=\"Stalled\"",
    // Only brokers with a bucket have these. The `alerts` stage covers them.
    "barnabas_backup_",
    "barnabas_bucket_",
    "barnabas_sweeper_",
    "barnabas_tiered_storage_",
    // Only brokers with a cluster link have these.
    "barnabas_link_",
    // Only Kafka Connect resources have these. The operator's unit tests check their names.
    "barnabas_connect_",
    "barnabas_connector_",
    "kind=\"KafkaMirror\"",
    // Only with `spec.hibernate` or `spec.certificates`. Unit tests check these names too.
    "barnabas_resource_hibernated",
    "barnabas_certificate_overdue_days",
    // These series appear with the first event.
    "barnabas_operator_failures_total",
    "kafka_server_sharegroupmetrics_deadletterqueue",
    "kafka_server_request_throttle_time_ms_total",
];
/// Metric name prefixes, apart from Prometheus's own `up`.
const METRICS: [&str; 3] = ["barnabas_", "kafka_", "process_"];
/// A label that looks like a metric.
const CLUSTER_LABEL: &str = "kafka_barnabas_dev_cluster";
/// Some series need several scrapes and a lag computation by the brokers.
const VISIBLE_TIMEOUT: Duration = Duration::from_secs(120);

/// Runs all queries on a healthy cluster, then injects faults and checks the alerts.
pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    faults::create_expiring_certificate(fixture)?;
    fixture.apply(&cluster_with(CLUSTER, LISTENERS, THREE_NODE_POOL))?;
    fixture.await_ready(&format!("kafkacluster/{CLUSTER}"))?;
    fixture.apply(USER)?;
    fixture.await_ready("kafkauser/watcher")?;
    let member = generate_activity(fixture)?;
    let chart = Monitoring::render(fixture)?;
    let dir = tempfile::tempdir()?;
    let rules = dir.path().join("rules.yaml");
    // JSON is YAML, too.
    std::fs::write(&rules, chart.rules.to_string())?;
    let mut targets = monitor::targets(fixture, &chart.monitor)?;
    targets.extend(operator::targets(fixture)?);
    let prometheus = Prometheus::start(&targets, &rules)?;
    let mut pending = chart.dashboard_queries(&fixture.namespace)?;
    pending.extend(chart.alert_queries()?);
    let count = pending.len();
    fixture.kubernetes.until("every query returns data", VISIBLE_TIMEOUT, || {
        pending.retain(|query| !prometheus.query(query).is_ok_and(|result| !result.is_empty()));
        ensure!(pending.is_empty(), "queries without data:\n{}", pending.join("\n"));
        Ok(true)
    })?;
    drop(member);
    fixture.log(&format!("{count} queries of dashboards and alerts return data"));
    let failed = prometheus.query("sum(prometheus_rule_evaluation_failures_total) > 0")?;
    ensure!(failed.is_empty(), "a rule cannot be evaluated: {failed}");
    strimzi::dashboards_have_series(fixture, &prometheus)?;
    dashboards::check_external(fixture, &prometheus)?;
    faults::raise_alerts(fixture, &prometheus)?;
    screenshots::draw(fixture, &prometheus, &chart.dashboards)
}

/// Creates topics, traffic and a lagging group.
/// Returns a running consumer, because some series need a subscription.
fn generate_activity(fixture: &Fixture<'_>) -> Result<ChildGuard> {
    let command = |line: &str| -> Result<Command> {
        let mut command = fixture.barnabas()?;
        command.args(["-c", CLUSTER]).args(line.split(' '));
        Ok(command)
    };
    for line in COMMANDS {
        process::output(&mut command(line)?)?;
    }
    let reset = format!("group reset {GROUP} --topic orders --to end");
    process::output(&mut command(&reset)?)?;
    process::output_with_input(&mut command("produce orders")?, b"one\ntwo\n")?;
    faults::prepare(fixture)?;
    let member = command("consume orders --group live")?.stdout(Stdio::null()).spawn()?;
    Ok(ChildGuard(member))
}

/// The chart's Prometheus and Grafana resources.
struct Monitoring {
    /// The PodMonitor for Kafka nodes.
    monitor: Value,
    rules: Value,
    dashboards: Vec<Value>,
}

impl Monitoring {
    /// Renders the chart with Helm.
    fn render(fixture: &Fixture<'_>) -> Result<Self> {
        let chart = repository().join(CHART).display().to_string();
        let values = "crds.enabled=false,monitoring.enabled=true,monitoring.strimziLabels=true";
        let render = ["template", "shown", &chart, "--kube-version=1.34", "--set", values];
        let text = fixture.kubernetes.helm(&render)?;
        let mut objects = Vec::new();
        for document in serde_yaml::Deserializer::from_str(&text) {
            objects.push(Value::deserialize(document)?);
        }
        let find_kind = |kind: &str| objects.iter().find(|it| it["kind"] == kind);
        // The operator's PodMonitor is the second one.
        let monitor = find_kind("PodMonitor").context("the chart has no monitors")?;
        let rules = find_kind("PrometheusRule").context("the chart has no rules")?;
        let files = find_kind("ConfigMap").context("the chart has no dashboards")?["data"].clone();
        let files = files.as_object().into_iter().flat_map(|files| files.values());
        let mut dashboards = Vec::new();
        for text in files.filter_map(Value::as_str) {
            dashboards.push(serde_json::from_str(text)?);
        }
        Ok(Self { monitor: monitor.clone(), rules: rules["spec"].clone(), dashboards })
    }

    /// The queries of all panels and variables, for this cluster.
    fn dashboard_queries(&self, namespace: &str) -> Result<Vec<String>> {
        let queries: Vec<String> =
            self.dashboards.iter().flat_map(queries::from_dashboard).collect();
        ensure!(queries.len() > 40, "the dashboards have {} queries", queries.len());
        let filled =
            queries.iter().map(|query| queries::substitute_variables(query, namespace, CLUSTER));
        let expected = filled.filter(|query| !is_quiet(query));
        Ok(expected.map(|query| without_limit(&query).to_owned()).collect())
    }

    /// Returns the series that alerts use. The full expressions are empty on a healthy cluster.
    fn alert_queries(&self) -> Result<Vec<String>> {
        let mut alerts = Vec::new();
        queries::expressions(&self.rules, &mut alerts);
        let mut found: Vec<String> = alerts.iter().flat_map(|alert| series(alert)).collect();
        found.sort_unstable();
        found.dedup();
        found.retain(|query| !is_quiet(query));
        ensure!(found.len() > 20, "too few series in alerts: {found:?}");
        Ok(found)
    }
}

/// Strips a threshold, which would leave the result empty on a healthy cluster.
fn without_limit(query: &str) -> &str {
    query.strip_suffix(" > 0").unwrap_or(query)
}

/// The series of an expression, each with its labels.
fn series(expression: &str) -> Vec<String> {
    let is_word = |letter: char| letter.is_ascii_alphanumeric() || letter == '_';
    let mut found = Vec::new();
    let mut rest = expression;
    while let Some(start) = rest.find(is_word) {
        rest = &rest[start..];
        let name = rest.find(|letter: char| !is_word(letter)).unwrap_or(rest.len());
        let labels = if rest[name..].starts_with('{') { rest[name..].find('}') } else { None };
        let end = labels.map_or(name, |labels| name + labels + 1);
        let is_metric = METRICS.iter().any(|prefix| rest.starts_with(prefix));
        if &rest[..name] == "up" || is_metric && &rest[..name] != CLUSTER_LABEL {
            found.push(rest[..end].to_owned());
        }
        rest = &rest[end..];
    }
    found
}

fn is_quiet(query: &str) -> bool {
    QUIET.iter().any(|part| query.contains(part))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn extracts_series_with_labels() {
        let expression = "sum by (kafka_barnabas_dev_cluster) (rate(kafka_a{b=\"c\"}[10m])) > 1\n\
             unless on (pod) up{kafka_barnabas_dev_cluster!=\"\"} == 0 and barnabas_d";
        let expected = ["kafka_a{b=\"c\"}", "up{kafka_barnabas_dev_cluster!=\"\"}", "barnabas_d"];
        assert_eq!(series(expression), expected);
    }
}
