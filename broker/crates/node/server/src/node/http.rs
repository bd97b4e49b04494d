//! A node's health and metrics for the HTTP listener.

use barnabas_metadata::image::ConfigResource;
use barnabas_metadata::min_isr::MIN_ISR;
use barnabas_metrics::LogState;
use barnabas_partitions::{PartitionKey, Replica};
use barnabas_runtime::Unpoisoned;

use super::Node;
use crate::http::{Health, HttpServer};

impl HttpServer for Node {
    fn health(&self) -> &Health {
        &self.monitoring.health
    }

    fn metrics(&self) -> String {
        let image = self.cluster.image.load();
        let node_id = self.cluster.identity.node_id;
        let live = self.cluster.config(&image);
        let gauges = &self.monitoring.metrics.gauges;
        let count = |count: usize| i64::try_from(count).unwrap_or(i64::MAX);
        // Resolving all configs of every topic would be most of a scrape's cost.
        let default_min_isr = live.topic(None).min_insync_replicas;
        let min_isr = |topic: &str| {
            let own = image.configs.value(&ConfigResource::topic(topic), MIN_ISR);
            own.and_then(|it| it.parse().ok()).unwrap_or(default_min_isr)
        };
        let log = |topic, partition| {
            let replica = self.replicas.partitions.get(&PartitionKey { topic, partition });
            replica.map(|replica| log_state(&replica))
        };
        gauges.set_image(node_id, &image, min_isr, log);
        gauges.set_brokers(&image, self.monitoring.metrics.controller.active.get() == 1);
        let dirs = self.replicas.partitions.dirs();
        gauges.offline_log_dirs.set(count(self.replicas.partitions.offline_dir_count()));
        gauges.cold_reads.set(count(dirs.iter().map(|dir| dir.reads.pending()).sum()));
        gauges.full_log_dirs.set(count(dirs.iter().filter(|dir| dir.is_full()).count()));
        for dir in dirs {
            if let Some((free, total)) = dir.free_and_total_bytes() {
                gauges.set_volume(&dir.path.to_string_lossy(), free, total);
            }
        }
        let (partitions, damage) = (&self.replicas.partitions, &self.monitoring.metrics.damage);
        let damaged = partitions.damaged();
        let ranges = damaged.iter().flat_map(|replica| partitions.damage.report(replica).offsets);
        damage.lost_ranges.set(count(ranges.filter(|(_, is_lost)| *is_lost).count()));
        damage.replicas.set(count(damaged.len()));
        let replicas = self.replicas.partitions.all();
        let lags = replicas
            .iter()
            .map(|replica| replica.inspect(barnabas_replication::Partition::max_lag));
        self.monitoring.metrics.replicas.max_lag.set(lags.max().unwrap_or(0));
        self.monitoring
            .metrics
            .replicas
            .failed_partitions
            .set(count(self.replicas.fetchers.failed()));
        let clients = &self.monitoring.metrics.clients;
        clients.producers.set(count(replicas.iter().map(|it| it.log.producer_count()).sum()));
        let sessions = self.replicas.sessions.lock().unpoisoned().len();
        clients.fetch_sessions.set(count(sessions));
        let (fetches, produces) = self.replicas.partitions.waiters.len();
        clients.set_waiting(count(fetches), count(produces));
        let cleaner = &self.replicas.partitions.cleaner;
        self.monitoring.metrics.cleaner.uncleanable.set(count(cleaner.uncleanable()));
        let idle_ms = self.clock.monotonic_ms() - cleaner.last_run_ms();
        self.monitoring.metrics.cleaner.since_last_run_ms.set(idle_ms);
        gauges.set_connections(&self.connections.gate.by_listener());
        gauges.request_memory.set(count(self.connections.client_memory.used()));
        gauges.response_memory.set(count(self.connections.response_memory.used()));
        gauges.waiting_responses.set(count(self.connections.response_memory.waiting()));
        gauges.broker_state.set(self.monitoring.health.state().value().into());
        // A stalled append may hold a coordinator's lock. Its gauges then keep their last values.
        if self.replicas.partitions.write_stall().is_none() {
            gauges.groups.set(count(self.count_coordinated()));
        }
        self.monitoring.metrics.quotas.set(self.security.quotas.uses());
        self.update_schema_registry_metrics();
        self.bucket_services.update_metrics();
        let mut text = self.monitoring.metrics.render();
        self.write_tenant_usage(&image, &mut text);
        self.write_link_metrics(&image, &mut text);
        text
    }

    fn status(&self, path: &str) -> Option<String> {
        self.bucket_services.status(path)
    }
}

fn log_state(replica: &Replica) -> LogState {
    let (stats, settings) = (replica.log.stats(), replica.settings());
    LogState {
        bytes: i64::try_from(stats.size).unwrap_or(i64::MAX),
        segments: i64::try_from(stats.segments).unwrap_or(i64::MAX),
        start_offset: stats.start_offset,
        end_offset: stats.end_offset,
        high_watermark: replica.high_watermark(),
        bytes_max: settings.log.delete.then_some(settings.log.retention_bytes),
        is_offline: replica.is_offline(),
    }
}
