//! Connections by client software name and version, for planning upgrades.

use std::any::Any;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, Weak};

use barnabas_bugs::Unpoisoned;
use prometheus::Registry;
use prometheus::core::{Collector, Desc};
use prometheus::proto::MetricFamily;

use crate::register::register;
use crate::series::{describe, gauges};

const NAME: &str = "kafka_server_socket_server_metrics_connections_software";
const HELP: &str = "Open connections by client software.";
const LABELS: [&str; 3] = ["clientSoftwareName", "clientSoftwareVersion", "listener"];

/// Maximum number of named series. Less frequent software shares one series with empty labels.
const SERIES_MAX: usize = 100;

/// Closed connections are pruned only once there are at least twice this many entries.
const PRUNE_BASE: usize = 1_000;

/// Name and version of a client's software, and the listener.
type Software = [String; 3];

/// Connections by the software of their clients. Clones share them.
#[derive(Clone, Debug)]
pub struct SoftwareMetrics {
    family: Desc,
    connections: Arc<Mutex<Connections>>,
}

#[derive(Debug, Default)]
struct Connections {
    /// Keyed by the address of an allocation that the connection owns.
    open: BTreeMap<usize, (Weak<dyn Any + Send + Sync>, Software)>,
    /// The number of entries after the last pruning.
    len_after_prune: usize,
}

impl SoftwareMetrics {
    pub(super) fn new(registry: &Registry) -> Self {
        let family = describe(NAME, HELP, &LABELS);
        register(registry, family.map(|family| Self { family, connections: Arc::default() }))
    }

    /// Records a client's software. `connection` must be dropped when the connection closes.
    pub fn connected<C: Any + Send + Sync>(&self, connection: &Arc<C>, software: [&str; 3]) {
        let alive: Weak<dyn Any + Send + Sync> = Arc::<C>::downgrade(connection);
        let mut connections = self.connections.lock().unpoisoned();
        if connections.open.len() >= 2 * connections.len_after_prune.max(PRUNE_BASE) {
            connections.prune_closed();
        }
        let address = Arc::as_ptr(connection) as usize;
        connections.open.insert(address, (alive, software.map(str::to_owned)));
    }
}

impl Connections {
    fn prune_closed(&mut self) {
        self.open.retain(|_, (alive, _)| alive.strong_count() > 0);
        self.len_after_prune = self.open.len();
    }

    /// Connection counts per software, most frequent first.
    fn counts(&mut self) -> Vec<(Software, i64)> {
        self.prune_closed();
        let mut counts: BTreeMap<&Software, i64> = BTreeMap::new();
        for (_, software) in self.open.values() {
            *counts.entry(software).or_default() += 1;
        }
        let counts = counts.into_iter().map(|(software, count)| (software.clone(), count));
        let mut counts: Vec<(Software, i64)> = counts.collect();
        counts.sort_by_key(|(_, count)| Reverse(*count));
        let others: i64 = counts.iter().skip(SERIES_MAX).map(|(_, count)| count).sum();
        counts.truncate(SERIES_MAX);
        if others > 0 {
            counts.push((Software::default(), others));
        }
        counts
    }
}

impl Collector for SoftwareMetrics {
    fn desc(&self) -> Vec<&Desc> {
        vec![&self.family]
    }

    fn collect(&self) -> Vec<MetricFamily> {
        let counts = self.connections.lock().unpoisoned().counts();
        let series = counts.into_iter().map(|(software, count)| (software, count as f64));
        vec![gauges(NAME, HELP, LABELS, series)]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn counts(metrics: &SoftwareMetrics) -> Vec<i64> {
        let counts = metrics.connections.lock().unpoisoned().counts();
        counts.into_iter().map(|(_, count)| count).collect()
    }

    #[test]
    fn counts_connection_once_until_closed() {
        let metrics = SoftwareMetrics::new(&Registry::new());
        let (first, second) = (Arc::new(1), Arc::new(2));
        for connection in [&first, &first, &second] {
            metrics.connected(connection, ["java", "3.1.0", "CLIENTS"]);
        }
        assert_eq!(counts(&metrics), [2]);
        drop(first);
        assert_eq!(counts(&metrics), [1]);
        drop(second);
        assert!(counts(&metrics).is_empty());
    }

    #[test]
    fn rare_software_shares_one_series() {
        let metrics = SoftwareMetrics::new(&Registry::new());
        let connections: Vec<Arc<usize>> = (0..SERIES_MAX + 5).map(Arc::new).collect();
        for connection in &connections {
            metrics.connected(connection, ["own", &connection.to_string(), "CLIENTS"]);
        }
        let counts = counts(&metrics);
        assert_eq!((counts.len(), counts.last()), (SERIES_MAX + 1, Some(&5)));
    }

    #[test]
    fn prunes_closed_connections() {
        let metrics = SoftwareMetrics::new(&Registry::new());
        for number in 0..10 * PRUNE_BASE {
            metrics.connected(&Arc::new(number), ["java", "3.1.0", "CLIENTS"]);
        }
        assert!(metrics.connections.lock().unpoisoned().open.len() <= 2 * PRUNE_BASE);
    }
}
