//! Checks that the metrics used by dashboards are exported.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::time::Duration;

use barnabas_records::BatchOptions;
use barnabas_server::http::HttpServer;
use barnabas_wire::Uuid;
use regex::Regex;

use super::server::{self, batch, fetch};
use crate::support::{records, requests};

/// The non-JVM broker metrics that Strimzi's Kafka dashboards query.
const STRIMZI_METRICS: &[&str] = &[
    "kafka_cluster_partition_atminisr",
    "kafka_cluster_partition_replicascount",
    "kafka_cluster_partition_underminisr",
    "kafka_controller_controllerstats_uncleanleaderelections_total",
    "kafka_controller_kafkacontroller_activecontrollercount",
    "kafka_controller_kafkacontroller_offlinepartitionscount",
    "kafka_log_log_size",
    "kafka_network_socketserver_networkprocessoravgidle_percent",
    "kafka_network_requestmetrics_remotetimems_count",
    "kafka_server_brokertopicmetrics_bytesin_total",
    "kafka_server_brokertopicmetrics_bytesout_total",
    "kafka_server_brokertopicmetrics_failedfetchrequests_total",
    "kafka_server_brokertopicmetrics_failedproducerequests_total",
    "kafka_server_brokertopicmetrics_messagesin_total",
    "kafka_server_brokertopicmetrics_totalfetchrequests_total",
    "kafka_server_brokertopicmetrics_totalproducerequests_total",
    "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent",
    "kafka_server_kafkaserver_linux_disk_read_bytes",
    "kafka_server_kafkaserver_linux_disk_write_bytes",
    "kafka_server_raftchannelmetrics_incoming_byte_total",
    "kafka_server_raftchannelmetrics_outgoing_byte_total",
    "kafka_server_raftchannelmetrics_request_total",
    "kafka_server_raftchannelmetrics_response_total",
    "kafka_server_raftmetrics_append_records_rate",
    "kafka_server_raftmetrics_commit_latency_avg",
    "kafka_server_raftmetrics_current_epoch",
    "kafka_server_raftmetrics_current_leader",
    "kafka_server_raftmetrics_current_vote",
    "kafka_server_raftmetrics_election_latency_avg",
    "kafka_server_raftmetrics_fetch_records_rate",
    "kafka_server_raftmetrics_high_watermark",
    "kafka_server_raftmetrics_log_end_offset",
    "kafka_server_replicamanager_leadercount",
    "kafka_server_replicamanager_partitioncount",
    "kafka_server_replicamanager_underreplicatedpartitions",
    "kafka_server_socket_server_metrics_connection_count",
    "process_open_fds",
];

/// The node metrics that the chart's alerts and dashboards reference.
fn chart_metric_names() -> BTreeSet<String> {
    let chart = Path::new("../../../../charts/barnabas-operator");
    let dashboards = fs::read_dir(chart.join("dashboards")).unwrap();
    let mut files: Vec<_> = dashboards.map(|entry| entry.unwrap().path()).collect();
    files.push(chart.join("alerts.yaml"));
    let prefixes = "kafka|process|barnabas_(backup|damaged?|lost_offset|tiered_storage)";
    let name = Regex::new(&format!(r"\b({prefixes})_[a-z0-9_]+")).unwrap();
    let mut names = BTreeSet::new();
    for file in files {
        let text = fs::read_to_string(file).unwrap();
        names.extend(name.find_iter(&text).map(|found| found.as_str().to_owned()));
    }
    // A label.
    names.remove("kafka_barnabas_dev_cluster");
    names
}

#[tokio::test]
async fn exports_all_metrics_used_by_chart() {
    let server = server::start(1, &[]).await;
    let mut client = server.connect().await;
    client.produce(0, batch(BatchOptions::default(), server.now_ms(), &[b"a"])).await;
    server.node.monitoring.metrics.access.throttled("app", Duration::from_secs(1));
    server.node.monitoring.metrics.shares.dead_letters.failed("app");
    server.node.monitoring.metrics.backup().enabled.set(1);
    server.node.monitoring.metrics.tiering().set_stalled([("topic", 0, 60_000)].into_iter());
    let text = server.node.metrics();
    let is_exported = |name: &str| {
        let family = format!("# TYPE {} ", name.trim_end_matches("_bucket"));
        text.lines().any(|line| line.starts_with(&family))
    };
    let chart_metrics = chart_metric_names();
    assert!(chart_metrics.len() > 40, "chart should reference metrics");
    let missing: Vec<_> = chart_metrics.iter().filter(|name| !is_exported(name)).collect();
    assert_eq!(missing, Vec::<&String>::new());
}

#[tokio::test]
async fn exports_all_metrics_used_by_strimzi_dashboards() {
    let server = server::start(1, &[]).await;
    let mut client = server.connect().await;
    client.produce(0, batch(BatchOptions::default(), server.now_ms(), &[b"a"])).await;
    let text = server.node.metrics();
    let has = |start: &str| text.lines().any(|line| line.starts_with(start));
    let missing: Vec<_> = STRIMZI_METRICS
        .iter()
        .filter(|name| !has(&format!("{name} ")) && !has(&format!("{name}{{")))
        .collect();
    assert_eq!(missing, Vec::<&&str>::new());
    assert!(has("kafka_server_socket_server_metrics_connection_count{listener=\"PLAINTEXT\"} 1"));
    let size = "kafka_log_log_size{partition=\"0\",topic=\"topic\"} ";
    assert!(has(size) && !has(&format!("{size}0")));
}

#[tokio::test]
async fn errors_are_counted_by_api() {
    let server = server::start(1, &[]).await;
    let mut client = server.connect().await;
    let records = batch(BatchOptions::default(), server.now_ms(), &[b"a"]);
    for partition in [0, 7, 7] {
        client.produce(partition, records.clone()).await;
    }
    let text = server.node.metrics();
    for (error, count) in [("NONE", 1), ("UNKNOWN_TOPIC_OR_PARTITION", 2)] {
        let name = "kafka_network_requestmetrics_errors_total";
        let expected = format!("{name}{{error=\"{error}\",request=\"Produce\"}} {count}");
        assert!(text.lines().any(|line| line == expected), "{expected}");
    }
}

#[tokio::test]
async fn fetch_local_time_excludes_wait() {
    let server = server::start(1, &[]).await;
    let mut client = server.connect().await;
    client.call(13, &fetch(&[(0, 0)], 1, 50)).await;
    let text = server.node.metrics();
    let sum = |name: &str| -> f64 {
        let start = format!("kafka_network_requestmetrics_{name}_sum{{request=\"Fetch\"}} ");
        text.lines().find_map(|line| line.strip_prefix(&start)).unwrap().parse().unwrap()
    };
    let [total, local, remote] = ["totaltimems", "localtimems", "remotetimems"].map(sum);
    assert!(remote > 0.0, "it has waited");
    assert!(local > 0.0 && local <= total - remote, "{local} and {remote} of {total} ms");
}

#[tokio::test]
async fn reports_client_software() {
    let server = server::start(1, &[]).await;
    let mut client = server.connect().await;
    let request = requests::api_versions("java", "3.1.0");
    client.call(3, &request).await;
    let expected = "kafka_server_socket_server_metrics_connections_software{\
         clientSoftwareName=\"java\",clientSoftwareVersion=\"3.1.0\",listener=\"PLAINTEXT\"} 1";
    assert!(server.node.metrics().lines().any(|line| line == expected));
}

#[tokio::test]
async fn compares_the_isr_with_each_topics_own_minimum() {
    let server = server::start(1, &[]).await;
    let mut metadata = records::topic("lenient", Uuid([7; 16]), 1, &[1, 2]);
    metadata.extend(records::topic("strict", Uuid([8; 16]), 1, &[1, 2]));
    metadata.extend(records::configs("strict", &[("min.insync.replicas", " 2")]));
    server.commit(&metadata).await;
    let text = server.node.metrics();
    for (topic, value) in [("lenient", 0), ("strict", 1)] {
        let labels = format!("{{partition=\"0\",topic=\"{topic}\"}}");
        let line = format!("kafka_cluster_partition_atminisr{labels} {value}");
        assert!(text.lines().any(|it| it == line), "{line}");
    }
}
