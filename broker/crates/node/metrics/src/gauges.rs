//! Node-level gauges, either set by their components or computed from the metadata image on scrape.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_metadata::Image;
use barnabas_metadata::image::{PartitionImage, TopicImage};
use barnabas_wire::Uuid;
use prometheus::{IntGauge, IntGaugeVec, Opts, Registry};

use crate::brokers::BrokerGauges;
use crate::partitions::{LedPartition, LogState, PartitionGauges, PartitionState};
use crate::register::register;

/// Counts of `kafka.server:type=ReplicaManager` with their help texts, in the order of
/// [`Counts::replica_counts`].
const REPLICA_COUNTS: [(&str, &str); 3] = [
    ("offlinereplicacount", "Local replicas that are offline."),
    ("atminisrpartitioncount", "Partitions led whose ISR size equals min.insync.replicas."),
    ("reassigningpartitions", "Partitions led that are being reassigned."),
];

/// Names and help texts, in the order of [`Gauges::set_volume`].
const VOLUME_BYTES: [(&str, &str); 2] = [
    ("barnabas_log_dir_free_bytes", "Bytes that records may take before writes are rejected."),
    ("barnabas_log_dir_capacity_bytes", "Size of the volume of the log directory."),
];

/// Gauges of the node.
#[derive(Debug)]
pub struct Gauges {
    /// `BrokerState`: 0 not running, 1 starting, 2 recovery, 3 running, 6 and 7 stopping.
    pub broker_state: IntGauge,
    /// Groups that this node coordinates.
    pub groups: IntGauge,
    /// Offset of the last metadata record applied.
    pub metadata_offset: IntGauge,
    /// `OfflineLogDirectoryCount`: log directories that failed before or after startup.
    pub offline_log_dirs: IntGauge,
    /// Log directories that reject writes because they are full.
    pub full_log_dirs: IntGauge,
    /// Reads that missed the page cache and wait for a disk.
    pub cold_reads: IntGauge,
    /// `MemoryPoolUsed`: bytes held by unfinished client requests.
    pub request_memory: IntGauge,
    /// Bytes of responses that clients have not read, with their socket buffers.
    pub response_memory: IntGauge,
    /// Responses that wait until clients have read others.
    pub waiting_responses: IntGauge,
    connections: IntGaugeVec,
    /// The free and the total bytes by log directory.
    volumes: [IntGaugeVec; 2],
    partitions: IntGauge,
    leaders: IntGauge,
    under_replicated: IntGauge,
    under_min_isr: IntGauge,
    topics: IntGauge,
    global_partitions: IntGauge,
    offline_partitions: IntGauge,
    active_brokers: IntGauge,
    fenced_brokers: IntGauge,
    replica_counts: [IntGauge; 3],
    brokers: BrokerGauges,
    by_partition: PartitionGauges,
}

impl Gauges {
    pub(super) fn new(registry: &Registry) -> Self {
        let gauge = |name: &str, help: &str| {
            register(registry, IntGauge::with_opts(Opts::new(format!("kafka_{name}"), help)))
        };
        let connections = "kafka_server_socket_server_metrics_connection_count";
        let connections = Opts::new(connections, "Open connections.");
        let under_min_isr = "server_replicamanager_underminisrpartitioncount";
        let own = |name, help| register(registry, IntGauge::new(format!("barnabas_{name}"), help));
        Self {
            broker_state: gauge(
                "server_kafkaserver_brokerstate",
                "State of the broker, 3 = running.",
            ),
            groups: gauge("coordinator_group_groupmetadatamanager_numgroups", "Groups."),
            metadata_offset: gauge(
                "server_broker_metadata_metrics_last_applied_record_offset",
                "Offset of the last metadata record applied.",
            ),
            offline_log_dirs: gauge(
                "log_logmanager_offlinelogdirectorycount",
                "Log directories that failed.",
            ),
            full_log_dirs: gauge(
                "log_logmanager_fulllogdirectorycount",
                "Log directories that reject writes because their volume is full.",
            ),
            cold_reads: own("cold_reads_pending", "Reads waiting for a disk."),
            response_memory: own("unread_response_bytes", "Memory of unread responses."),
            waiting_responses: own("responses_waiting", "Responses waiting for memory."),
            request_memory: gauge(
                "network_socketserver_memorypoolused",
                "Memory of unfinished requests, bytes.",
            ),
            connections: register(registry, IntGaugeVec::new(connections, &["listener"])),
            volumes: VOLUME_BYTES.map(|it| by_log_dir(registry, it)),
            partitions: gauge("server_replicamanager_partitioncount", "Partitions on this broker."),
            leaders: gauge("server_replicamanager_leadercount", "Partitions led."),
            under_replicated: gauge(
                "server_replicamanager_underreplicatedpartitions",
                "Partitions led that have fewer in-sync replicas than replicas.",
            ),
            under_min_isr: gauge(
                under_min_isr,
                "Partitions led that have fewer in-sync replicas than min.insync.replicas.",
            ),
            topics: gauge("controller_kafkacontroller_globaltopiccount", "Topics."),
            global_partitions: gauge(
                "controller_kafkacontroller_globalpartitioncount",
                "Partitions.",
            ),
            offline_partitions: gauge(
                "controller_kafkacontroller_offlinepartitionscount",
                "Partitions without a leader.",
            ),
            active_brokers: gauge(
                "controller_kafkacontroller_activebrokercount",
                "Unfenced brokers.",
            ),
            fenced_brokers: gauge(
                "controller_kafkacontroller_fencedbrokercount",
                "Fenced brokers.",
            ),
            replica_counts: REPLICA_COUNTS
                .map(|(name, help)| gauge(&format!("server_replicamanager_{name}"), help)),
            brokers: BrokerGauges::new(registry),
            by_partition: PartitionGauges::new(registry),
        }
    }

    /// Open connections, by listener.
    pub fn set_connections(&self, listeners: &BTreeMap<Arc<str>, usize>) {
        for (listener, count) in listeners {
            let gauge = self.connections.with_label_values(&[&**listener]);
            gauge.set(i64::try_from(*count).unwrap_or(i64::MAX));
        }
    }

    /// Sets the room for records and the size of a log directory's volume.
    pub fn set_volume(&self, log_dir: &str, free_bytes: u64, total_bytes: u64) {
        for (gauge, bytes) in self.volumes.iter().zip([free_bytes, total_bytes]) {
            gauge.with_label_values(&[log_dir]).set(i64::try_from(bytes).unwrap_or(i64::MAX));
        }
    }

    /// Reports the brokers of the cluster, if this node is the active controller.
    pub fn set_brokers(&self, image: &Image, is_active_controller: bool) {
        self.brokers.set(is_active_controller.then_some(image));
    }

    /// Sets the gauges from an image. `min_isr` returns a topic's `min.insync.replicas`, and `log`
    /// returns the state of a local log by topic id and partition index.
    pub fn set_image(
        &self,
        node_id: i32,
        image: &Image,
        min_isr: impl Fn(&str) -> i32,
        log: impl Fn(Uuid, i32) -> Option<LogState>,
    ) {
        let mut counts = Counts::default();
        let mut local = Vec::new();
        for topic in image.topics.iter() {
            let required = usize::try_from(min_isr(&topic.name)).unwrap_or(0);
            for (number, partition) in &topic.partitions {
                let status = LocalStatus::new(node_id, partition, required);
                counts.add(partition, status);
                if status.is_replica {
                    let log = log(topic.id, *number);
                    let log = log.unwrap_or(LogState { is_offline: true, ..LogState::default() });
                    counts.offline_replicas += usize::from(log.is_offline);
                    local.push(status.state(topic, *number, partition, log));
                }
            }
        }
        self.by_partition.set(local.into_iter());
        let fenced = image.cluster.brokers().filter(|broker| broker.fenced).count();
        let set = |gauge: &IntGauge, count| gauge.set(i64::try_from(count).unwrap_or(i64::MAX));
        set(&self.partitions, counts.local);
        set(&self.leaders, counts.led);
        set(&self.under_replicated, counts.under_replicated);
        set(&self.under_min_isr, counts.under_min_isr);
        set(&self.topics, image.topics.len());
        set(&self.global_partitions, counts.all);
        set(&self.offline_partitions, counts.offline);
        set(&self.fenced_brokers, fenced);
        set(&self.active_brokers, image.cluster.broker_count() - fenced);
        for (gauge, count) in self.replica_counts.iter().zip(counts.replica_counts()) {
            set(gauge, count);
        }
        self.metadata_offset.set(image.provenance.offset);
    }
}

fn by_log_dir(registry: &Registry, (name, help): (&str, &str)) -> IntGaugeVec {
    register(registry, IntGaugeVec::new(Opts::new(name, help), &["log_dir"]))
}

#[derive(Default)]
struct Counts {
    all: usize,
    local: usize,
    led: usize,
    offline: usize,
    under_replicated: usize,
    under_min_isr: usize,
    at_min_isr: usize,
    reassigning: usize,
    offline_replicas: usize,
}

impl Counts {
    fn add(&mut self, partition: &PartitionImage, status: LocalStatus) {
        let leads = status.isr.is_some();
        let count = |counter: &mut usize, counts: bool| *counter += usize::from(counts);
        count(&mut self.all, true);
        count(&mut self.local, status.is_replica);
        count(&mut self.led, leads);
        count(&mut self.offline, !partition.has_leader());
        count(
            &mut self.under_replicated,
            leads && partition.isr.len() < partition.original_replica_count(),
        );
        count(&mut self.under_min_isr, status.isr == Some(Ordering::Less));
        count(&mut self.at_min_isr, status.isr == Some(Ordering::Equal));
        count(&mut self.reassigning, leads && partition.is_reassigning());
    }

    /// In the order of [`REPLICA_COUNTS`].
    fn replica_counts(&self) -> [usize; 3] {
        [self.offline_replicas, self.at_min_isr, self.reassigning]
    }
}

/// This node's role in a partition.
#[derive(Clone, Copy)]
struct LocalStatus {
    is_replica: bool,
    /// The ISR size compared to the minimum, if this node is the leader.
    isr: Option<Ordering>,
}

impl LocalStatus {
    fn new(node_id: i32, partition: &PartitionImage, min_isr: usize) -> Self {
        let min_isr = partition.min_isr(min_isr);
        let leads = partition.leader == node_id;
        Self {
            is_replica: partition.replicas.contains(&node_id),
            isr: leads.then(|| partition.isr.len().cmp(&min_isr)),
        }
    }

    fn state(
        self,
        topic: &TopicImage,
        number: i32,
        partition: &PartitionImage,
        log: LogState,
    ) -> PartitionState {
        let count = |count: usize| i64::try_from(count).unwrap_or(i64::MAX);
        let leads = self.isr.is_some();
        let led = LedPartition {
            leader: partition.leader.into(),
            in_sync: count(partition.isr.len()),
            is_preferred: partition.replicas.first() == Some(&partition.leader),
            is_under_replicated: partition.isr.len() < partition.original_replica_count(),
            partition_count: (number == 0).then(|| count(topic.partitions.len())),
        };
        PartitionState {
            topic: topic.name.to_string(),
            partition: Some(number),
            log,
            replicas: if leads { count(partition.replicas.len()) } else { 0 },
            at_min_isr: (self.isr == Some(Ordering::Equal)).into(),
            under_min_isr: (self.isr == Some(Ordering::Less)).into(),
            led: leads.then_some(led),
        }
    }
}
