//! Findings about what becomes unavailable when this node stops.

use barnabas_metadata::image::PartitionImage;
use barnabas_metadata::{Image, LiveConfig};

use super::report::{Category, Report};

/// Allowance for elections and clock skew in the age of the last metadata record.
const AGE_MARGIN_MS: u64 = 30_000;

/// The active controller appends a record every `metadata.max.idle.interval.ms` (KIP-835).
pub(super) fn check_freshness(report: &mut Report, image: &Image, live: &LiveConfig, now_ms: i64) {
    let subject = "metadata log";
    let idle_ms = live.number("metadata.max.idle.interval.ms").unsigned_abs();
    let age_ms = now_ms.abs_diff(image.provenance.last_contained_log_timestamp);
    if image.features.metadata_version().is_none() {
        let message = "the log is empty, so the cluster was not checked. Start Kafka first";
        report.block(Category::Cluster, subject, message);
    } else if idle_ms == 0 {
        let message = "metadata.max.idle.interval.ms is 0, so a stale replica cannot be detected. \
                       Check this node's lag with kafka-metadata-quorum.sh describe --replication";
        report.warn(Category::Cluster, subject, message);
    } else if age_ms > idle_ms + AGE_MARGIN_MS {
        let message = format!(
            "the last record is {} s from this machine's time, so the replica may be stale. Check \
             that the node runs and reaches the active controller, and that their clocks agree. \
             If the controllers set metadata.max.idle.interval.ms, pass its value with --override",
            age_ms / 1000
        );
        report.block(Category::Cluster, subject, &message);
    }
}

pub(super) fn check_nodes(report: &mut Report, image: &Image, node_id: i32, voters: &[i32]) {
    for broker in image.cluster.brokers().filter(|broker| !broker.is_active()) {
        let message = "a broker is fenced or shutting down. Start it, or unregister it if retired";
        report.warn(Category::Cluster, "brokers", message).push(format!("broker {}", broker.id));
    }
    if !voters.contains(&node_id) {
        return;
    }
    let mut down = Vec::new();
    for id in voters.iter().filter(|id| **id != node_id) {
        let voter = format!("controller {id}");
        match image.cluster.broker(*id) {
            Some(broker) if broker.is_active() => {}
            Some(_) => down.push(voter),
            None => {
                let message = "the metadata does not show whether dedicated controllers run. Check \
                               their lag with kafka-metadata-quorum.sh describe --replication";
                report.warn(Category::Cluster, "quorum", message).push(voter);
            }
        }
    }
    if voters.len() - 1 - down.len() > voters.len() / 2 {
        return;
    }
    if down.is_empty() {
        let message = "with fewer than three voters, there is no active controller while this node \
                       is stopped. Add voters, or plan for the outage";
        report.warn(Category::Cluster, "quorum", message);
    } else {
        let message = "stopping this node would leave no majority. Wait for the other voters";
        report.block(Category::Cluster, "quorum", message).extend(down);
    }
}

pub(super) fn check_topics(report: &mut Report, image: &Image, node_id: i32, live: &LiveConfig) {
    for topic in image.topics.iter() {
        let config = live.topic_of(image, &topic.name);
        if config.is_tiered {
            let message = "Barnabas cannot read the records in Kafka's remote storage. Use a \
                           cluster link, or turn off tiering once you no longer need them";
            let affected = report.block(Category::TieredData, "remote.storage.enable", message);
            affected.push(format!("topic {}", topic.name));
        }
        let min_isr = usize::try_from(config.min_insync_replicas).unwrap_or(1);
        for (index, partition) in &topic.partitions {
            if let Some(affected) = check_partition(report, partition, node_id, min_isr) {
                affected.push(format!("{}-{index}", topic.name));
            }
        }
    }
}

/// Returns the affected resources of the finding, if the partition causes one.
fn check_partition<'a>(
    report: &'a mut Report,
    partition: &PartitionImage,
    node_id: i32,
    min_isr: usize,
) -> Option<&'a mut Vec<String>> {
    let isr = &partition.isr;
    let is_needed = isr.contains(&node_id) && isr.len() <= partition.min_isr(min_isr);
    let is_degraded = isr.len() < partition.replicas.len() || !partition.has_leader();
    match (is_needed, is_degraded) {
        (true, true) => {
            let message = "stopping this node would leave partitions with too few in-sync \
                           replicas. Wait for the other replicas to catch up";
            Some(report.block(Category::Cluster, "min.insync.replicas", message))
        }
        // Waiting would not help: every restart of Kafka has the same effect.
        (true, false) => {
            let message = "partitions without a spare replica are offline or reject acks=all \
                           while this node is stopped. Add replicas, or plan for the outage";
            Some(report.warn(Category::Cluster, "replication factor", message))
        }
        (false, true) => {
            let message = "partitions are offline, under-replicated or being reassigned. Wait for \
                           their replicas to catch up";
            Some(report.warn(Category::Cluster, "partitions", message))
        }
        (false, false) => None,
    }
}
