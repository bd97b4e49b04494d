//! Checks that the metrics and labels used by Strimzi's broker, KRaft and exporter dashboards
//! exist.

use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::prometheus::Prometheus;

use self::Expectation::{Absent, Labels};
use super::{CLUSTER, VISIBLE_TIMEOUT};
use crate::scenario::context::Fixture;

/// The expectation for a metric.
#[derive(Clone, Copy, Debug)]
enum Expectation {
    /// A series with these labels, and with those that the chart's monitor adds for Strimzi.
    Labels(&'static [&'static str]),
    /// No series, for this reason.
    Absent(&'static str),
}

const NO_JVM: &str = "there is no JVM";
const NO_KUBELET: &str = "the kubelet is not scraped";
const OTHER_CONTAINER: &str = "queries choose the container `kafka`, and here it is `broker`";

/// All metrics in the queries of `strimzi-kafka`, `strimzi-kraft` and `strimzi-kafka-exporter`:
/// those of panels and of variables.
const METRICS: &[(&str, Expectation)] = &[
    ("container_cpu_usage_seconds_total", Absent(OTHER_CONTAINER)),
    ("container_memory_usage_bytes", Absent(OTHER_CONTAINER)),
    ("jvm_gc_collection_seconds_count", Absent(NO_JVM)),
    ("jvm_gc_collection_seconds_sum", Absent(NO_JVM)),
    ("jvm_memory_used_bytes", Absent(NO_JVM)),
    ("jvm_threads_current", Absent(NO_JVM)),
    ("kafka_broker_info", Labels(&[])),
    ("kafka_cluster_partition_atminisr", Labels(&["topic"])),
    ("kafka_cluster_partition_replicascount", Labels(&["topic"])),
    ("kafka_cluster_partition_underminisr", Labels(&["topic"])),
    ("kafka_consumergroup_current_offset", Labels(&["consumergroup", "topic", "partition"])),
    ("kafka_consumergroup_lag", Labels(&["consumergroup", "topic", "partition"])),
    ("kafka_controller_controllerstats_uncleanleaderelections_total", Labels(&[])),
    ("kafka_controller_kafkacontroller_activecontrollercount", Labels(&[])),
    ("kafka_controller_kafkacontroller_offlinepartitionscount", Labels(&[])),
    ("kafka_log_log_size", Labels(&["topic", "partition"])),
    ("kafka_network_socketserver_networkprocessoravgidle_percent", Labels(&[])),
    ("kafka_server_brokertopicmetrics_bytesin_total", Labels(&["topic"])),
    ("kafka_server_brokertopicmetrics_bytesout_total", Labels(&["topic"])),
    ("kafka_server_brokertopicmetrics_failedfetchrequests_total", Labels(&["topic"])),
    ("kafka_server_brokertopicmetrics_failedproducerequests_total", Labels(&["topic"])),
    ("kafka_server_brokertopicmetrics_messagesin_total", Labels(&["topic"])),
    ("kafka_server_brokertopicmetrics_totalfetchrequests_total", Labels(&["topic"])),
    ("kafka_server_brokertopicmetrics_totalproducerequests_total", Labels(&["topic"])),
    ("kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent", Labels(&[])),
    ("kafka_server_kafkaserver_linux_disk_read_bytes", Labels(&[])),
    ("kafka_server_kafkaserver_linux_disk_write_bytes", Labels(&[])),
    ("kafka_server_raftchannelmetrics_incoming_byte_total", Labels(&[])),
    ("kafka_server_raftchannelmetrics_outgoing_byte_total", Labels(&[])),
    ("kafka_server_raftchannelmetrics_request_total", Labels(&[])),
    ("kafka_server_raftchannelmetrics_response_total", Labels(&[])),
    ("kafka_server_raftmetrics_append_records_rate", Labels(&[])),
    ("kafka_server_raftmetrics_commit_latency_avg", Labels(&[])),
    ("kafka_server_raftmetrics_current_epoch", Labels(&[])),
    ("kafka_server_raftmetrics_current_leader", Labels(&[])),
    ("kafka_server_raftmetrics_current_state", Labels(&["current_state"])),
    ("kafka_server_raftmetrics_current_vote", Labels(&[])),
    ("kafka_server_raftmetrics_fetch_records_rate", Labels(&[])),
    ("kafka_server_raftmetrics_high_watermark", Labels(&[])),
    ("kafka_server_raftmetrics_log_end_offset", Labels(&[])),
    ("kafka_server_replicamanager_leadercount", Labels(&[])),
    ("kafka_server_replicamanager_partitioncount", Labels(&[])),
    ("kafka_server_replicamanager_underreplicatedpartitions", Labels(&[])),
    ("kafka_server_socket_server_metrics_connection_count", Labels(&["listener"])),
    ("kafka_topic_partition_current_offset", Labels(&["topic", "partition"])),
    ("kafka_topic_partition_in_sync_replica", Labels(&["topic"])),
    ("kafka_topic_partition_leader_is_preferred", Labels(&["topic"])),
    ("kafka_topic_partition_oldest_offset", Labels(&["topic", "partition"])),
    ("kafka_topic_partition_replicas", Labels(&["topic"])),
    ("kafka_topic_partition_under_replicated_partition", Labels(&["topic"])),
    ("kafka_topic_partitions", Labels(&["topic"])),
    ("kubelet_volume_stats_available_bytes", Absent(NO_KUBELET)),
    ("process_open_fds", Labels(&[])),
];

/// Waits until each metric has the expected series.
pub(super) fn dashboards_have_series(fixture: &Fixture<'_>, prometheus: &Prometheus) -> Result<()> {
    let all = METRICS
        .iter()
        .map(|(metric, expectation)| selector(metric, *expectation, &fixture.namespace));
    // Without `on`, series with equal labels would count as one, whatever their names are.
    let all = all.collect::<Vec<_>>().join(" or on (__name__) ");
    let query = format!("count by (__name__) ({all})");
    fixture.kubernetes.until("Strimzi's dashboards have their series", VISIBLE_TIMEOUT, || {
        let result = prometheus.query(&query)?;
        let found: Vec<&str> = result.lines().filter_map(|line| line.split(' ').next()).collect();
        let mismatches = differences(&found, &fixture.namespace);
        ensure!(mismatches.is_empty(), "{}", mismatches.join("\n"));
        Ok(true)
    })?;
    let shown = METRICS.iter().filter(|(_, expectation)| matches!(expectation, Labels(_))).count();
    fixture.log(&format!("{shown} of {} metrics in Strimzi's dashboards have data", METRICS.len()));
    Ok(())
}

/// Returns the differences between `found` and [`METRICS`].
fn differences(found: &[&str], namespace: &str) -> Vec<String> {
    let difference =
        |(metric, expectation): &(&str, Expectation)| match (expectation, found.contains(metric)) {
            (Labels(_), false) => {
                Some(format!("nothing for {}", selector(metric, *expectation, namespace)))
            }
            (Absent(reason), true) => Some(format!("{metric} has data, but is left out: {reason}")),
            _ => None,
        };
    METRICS.iter().filter_map(difference).collect()
}

/// Returns a selector with the required labels, or the bare name if no series is expected.
fn selector(metric: &str, expectation: Expectation, namespace: &str) -> String {
    let Labels(required) = expectation else { return metric.to_owned() };
    let mut labels = vec![
        format!("namespace=\"{namespace}\""),
        format!("strimzi_io_cluster=\"{CLUSTER}\""),
        format!("strimzi_io_name=\"{CLUSTER}-kafka\""),
        format!("kubernetes_pod_name=~\"{CLUSTER}-.+\""),
        "container=\"kafka\"".to_owned(),
    ];
    labels.extend(required.iter().map(|label| format!("{label}!=\"\"")));
    format!("{metric}{{{}}}", labels.join(","))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_missing_and_unexpected_series() {
        let shown = METRICS.iter().filter(|(_, expectation)| matches!(expectation, Labels(_)));
        let mut found: Vec<&str> = shown.map(|(metric, _)| *metric).collect();
        assert_eq!(differences(&found, "ns"), Vec::<String>::new());

        found.retain(|metric| *metric != "kafka_log_log_size");
        found.push("jvm_threads_current");
        let expected = [
            "jvm_threads_current has data, but is left out: there is no JVM",
            "nothing for kafka_log_log_size{namespace=\"ns\",strimzi_io_cluster=\"watched\",\
             strimzi_io_name=\"watched-kafka\",kubernetes_pod_name=~\"watched-.+\",\
             container=\"kafka\",topic!=\"\",partition!=\"\"}",
        ];
        assert_eq!(differences(&found, "ns"), expected);
    }
}
