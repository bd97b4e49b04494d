//! The cost of 200 connectors at rest, in requests to Connect and writes to the API server.
//!
//! Only every tenth connector runs: each task has a consumer and threads of its own, which a small
//! machine cannot afford 200 times. The others are stopped, and are polled all the same.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use serde_json::{Value, json};

use super::manifests::file_sink;
use super::workers::Workers;

/// An empty topic.
pub(super) const TOPIC: &str = "idle";

const CONNECTORS: usize = 200;
const CREATION_TIMEOUT: Duration = Duration::from_secs(900);
/// Covers the first lag sample, and the operator's return to its normal polling interval.
const SETTLING_TIME: Duration = Duration::from_secs(35);
/// Longer than the interval at which the operator samples the brokers' usage.
const WINDOW: Duration = Duration::from_secs(65);
/// The operator delays an update of a topic's usage by up to its age divided by this.
const USAGE_PAUSE_DIVISOR: u32 = 4;
/// The smallest change of a topic's bytes per second that the operator reports.
const RATE_STEP: i64 = 256;
/// The shortest acceptable average time between two requests.
const REQUEST_INTERVAL_MIN: Duration = Duration::from_secs(3);
/// The logger of the worker's access log.
const ACCESS_LOG: &str = "/admin/loggers/org.apache.kafka.connect.runtime.rest.RestServer";
/// The API server's resources that Kubernetes itself writes to in an idle cluster.
const BACKGROUND: [&str; 5] = [
    r#"resource="leases""#,
    r#"resource="nodes""#,
    r#"resource="subjectaccessreviews""#,
    r#"resource="tokenreviews""#,
    r#"subresource="token""#,
];

/// No KafkaTopic of the workers' namespace is older than `started_at`.
pub(super) fn run(workers: &Workers<'_>, started_at: Instant) -> Result<()> {
    create(workers)?;
    workers.until("the Secret values of deleted connectors are removed", || {
        let values = workers.fixture.get(&format!("secret/{}", workers.names.values_secret()))?;
        let keys = Vec::from_iter(values["data"].as_object().into_iter().flatten().map(|it| it.0));
        ensure!(keys.iter().all(|key| *key == "revision"), "it has {keys:?}");
        Ok(())
    })?;
    await_usage_reports(workers, started_at.elapsed())?;
    workers.request("PUT", ACCESS_LOG, Some(&json!({"level": "INFO"})))?;
    std::thread::sleep(SETTLING_TIME);

    let (started_at, before) = (Instant::now(), writes(workers)?);
    std::thread::sleep(WINDOW);
    let mut written = writes(workers)?;
    written.retain(|series, count| before.get(series) != Some(count));
    let window = started_at.elapsed().as_secs();
    let (selector, since) = (workers.names.selector(), format!("--since={window}s"));
    let log = ["logs", "-l", &selector, "-c", "connect", "--tail=-1", &since];
    let log = workers.fixture.kubectl(&log)?;
    let requests: Vec<&str> = log.lines().filter(|line| line.contains(" HTTP/1.")).collect();
    workers.fixture.log(&format!(
        "in {window} s at rest: {} requests to Connect, {} kinds of writes to the API server",
        requests.len(),
        written.len()
    ));
    // At least one request shows that the access log is on.
    let allowed = 1..=usize::try_from(window / REQUEST_INTERVAL_MIN.as_secs())?;
    ensure!(allowed.contains(&requests.len()), "the requests:\n{:.4000}", requests.join("\n"));
    ensure!(written.is_empty(), "these counters of the API server grew: {written:#?}");
    Ok(())
}

/// Waits until the KafkaTopics and the KafkaCluster have reported the records and partitions that
/// the connectors added.
fn await_usage_reports(workers: &Workers<'_>, topic_age: Duration) -> Result<()> {
    let fixture = workers.fixture;
    // A delayed update cannot be observed, so this waits for the longest delay and the next sample.
    std::thread::sleep(topic_age / USAGE_PAUSE_DIVISOR + WINDOW);
    fixture.kubernetes.until("no KafkaTopic reports traffic", CREATION_TIMEOUT, || {
        for topic in fixture.get("kafkatopics")?["items"].as_array().into_iter().flatten() {
            let (name, usage) = (&topic["metadata"]["name"], &topic["status"]["usage"]);
            let is_low = |rate: &str| usage[rate].as_i64().unwrap_or_default() < RATE_STEP;
            ensure!(is_low("bytesInPerSecond") && is_low("bytesOutPerSecond"), "{name}: {usage}");
        }
        Ok(true)
    })?;
    Ok(())
}

fn create(workers: &Workers<'_>) -> Result<()> {
    let connector = |number: usize| {
        let mut sink = file_sink(&format!("idle-{number}"), TOPIC, "/dev/null");
        sink["spec"]["state"] =
            json!(if number.is_multiple_of(10) { "running" } else { "stopped" });
        sink
    };
    let items: Vec<Value> = (0..CONNECTORS).map(connector).collect();
    let started_at = Instant::now();
    workers.apply(&json!({"apiVersion": "v1", "kind": "List", "items": items}))?;
    let path = "jsonpath={range .items[*]}{.metadata.name} \
                {.status.conditions[?(@.type=='Ready')].status}\n{end}";
    workers.fixture.kubernetes.until("all connectors are Ready", CREATION_TIMEOUT, || {
        let listed = workers.fixture.kubectl(&["get", "kafkaconnectors", "-o", path])?;
        let is_ready = |line: &&str| line.starts_with("idle-") && line.ends_with(" True");
        let ready = listed.lines().filter(is_ready).count();
        ensure!(ready == CONNECTORS, "{ready} are Ready");
        Ok(true)
    })?;
    workers.fixture.log(&format!("{CONNECTORS} connectors Ready in {:.0?}", started_at.elapsed()));
    Ok(())
}

fn writes(workers: &Workers<'_>) -> Result<BTreeMap<String, String>> {
    let counters = write_counters(&workers.fixture.kubectl(&["get", "--raw", "/metrics"])?);
    let has_connectors = counters.keys().any(|labels| labels.contains("kafkaconnectors"));
    ensure!(has_connectors, "the API server's metrics show no write to a KafkaConnector");
    Ok(counters)
}

/// The request counters of writes, by their labels. Unlike resource versions, they also count
/// writes that change nothing.
fn write_counters(metrics: &str) -> BTreeMap<String, String> {
    let is_read = |labels: &str| {
        ["GET", "LIST", "WATCH"].iter().any(|verb| labels.contains(&format!("verb=\"{verb}\"")))
    };
    metrics
        .lines()
        .filter_map(|line| line.strip_prefix("apiserver_request_total")?.rsplit_once(' '))
        .filter(|(labels, _)| !is_read(labels) && !BACKGROUND.iter().any(|it| labels.contains(it)))
        .map(|(labels, count)| (labels.to_owned(), count.to_owned()))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_only_writes_that_kubernetes_does_not_cause() {
        let metrics = r#"# TYPE apiserver_request_total counter
apiserver_request_total{resource="kafkaconnectors",subresource="status",verb="APPLY"} 7
apiserver_request_total{resource="secrets",subresource="",verb="GET"} 9
apiserver_request_total{resource="leases",subresource="",verb="PUT"} 50
apiserver_response_sizes_count{resource="secrets",subresource="",verb="POST"} 3
"#;
        assert_eq!(write_counters(metrics).into_values().collect::<Vec<_>>(), ["7"]);
    }
}
