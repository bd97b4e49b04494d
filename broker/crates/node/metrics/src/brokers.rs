//! `kafka_brokers` and `kafka_broker_info`, compatible with kafka_exporter.

use std::sync::{Arc, Mutex};

use barnabas_bugs::Unpoisoned;
use barnabas_metadata::Image;
use prometheus::Registry;
use prometheus::core::{Collector, Desc};
use prometheus::proto::MetricFamily;

use crate::register::register;
use crate::series::{describe, gauges};

/// Name and help of the broker count gauge.
const COUNT: (&str, &str) = ("kafka_brokers", "Unfenced brokers of the cluster.");

/// Name and help of the gauge for each broker.
const INFO: (&str, &str) =
    ("kafka_broker_info", "1 for each unfenced broker, with its first advertised address.");

const LABELS: [&str; 2] = ["address", "id"];

/// The brokers of the cluster. Only one node reports them, or sums would count them several times.
#[derive(Clone, Debug)]
pub(super) struct BrokerGauges {
    families: Vec<Desc>,
    /// Addresses and ids, if this node reports them.
    brokers: Arc<Mutex<Option<Vec<[String; 2]>>>>,
}

impl BrokerGauges {
    pub(super) fn new(registry: &Registry) -> Self {
        let families = [describe(COUNT.0, COUNT.1, &[]), describe(INFO.0, INFO.1, &LABELS)];
        let families: prometheus::Result<Vec<Desc>> = families.into_iter().collect();
        register(registry, families.map(|families| Self { families, brokers: Arc::default() }))
    }

    /// Reports the brokers in `image`, or stops reporting for `None`.
    pub(super) fn set(&self, image: Option<&Image>) {
        let brokers = image.map(|image| {
            let brokers = image.cluster.brokers().filter(|broker| !broker.fenced);
            let brokers = brokers.map(|broker| {
                let address = broker.endpoints.first().map(|it| format!("{}:{}", it.host, it.port));
                [address.unwrap_or_default(), broker.id.to_string()]
            });
            brokers.collect()
        });
        *self.brokers.lock().unpoisoned() = brokers;
    }
}

impl Collector for BrokerGauges {
    fn desc(&self) -> Vec<&Desc> {
        self.families.iter().collect()
    }

    fn collect(&self) -> Vec<MetricFamily> {
        let brokers = self.brokers.lock().unpoisoned();
        let count = brokers.iter().map(|brokers| ([""; 0], brokers.len() as f64));
        let info = brokers.iter().flatten().map(|labels| (labels.clone(), 1.0));
        vec![gauges(COUNT.0, COUNT.1, [], count), gauges(INFO.0, INFO.1, LABELS, info)]
    }
}
