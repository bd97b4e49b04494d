//! `kafka.server:type=Produce`, `type=Fetch` and `type=Request`: clients that have a quota.

use std::sync::{Arc, Mutex};

use barnabas_bugs::Unpoisoned;
use prometheus::Registry;
use prometheus::core::{Collector, Desc};
use prometheus::proto::MetricFamily;

use crate::register::register;
use crate::series::{describe, gauges};

const LABELS: [&str; 2] = ["client_id", "user"];

/// The usage of one quota entity.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct QuotaUse {
    /// The user, or empty if the quota is not per user.
    pub user: String,
    /// The client id, or empty if the quota is not per client id. Both names are empty for the
    /// aggregate of unlisted entities.
    pub client_id: String,
    /// Average usage per second.
    pub rate: f64,
    /// Average recent throttle time.
    pub throttle_ms: f64,
}

/// Usage by quota type.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct QuotaUses {
    /// Bytes of Produce requests.
    pub produced: Vec<QuotaUse>,
    /// Record bytes fetched by consumers.
    pub fetched: Vec<QuotaUse>,
    /// Request time, in percent of one thread.
    pub busy: Vec<QuotaUse>,
}

struct Family {
    name: &'static str,
    help: &'static str,
    uses: fn(&QuotaUses) -> &[QuotaUse],
    value: fn(&QuotaUse) -> f64,
}

const FAMILIES: [Family; 6] = [
    Family {
        name: "kafka_server_produce_byte_rate",
        help: "Produce rate of clients with a quota, bytes/s.",
        uses: |it| &it.produced,
        value: |it| it.rate,
    },
    Family {
        name: "kafka_server_produce_throttle_time",
        help: "Average throttle time due to the produce quota in milliseconds.",
        uses: |it| &it.produced,
        value: |it| it.throttle_ms,
    },
    Family {
        name: "kafka_server_fetch_byte_rate",
        help: "Fetch rate of clients with a quota, bytes/s.",
        uses: |it| &it.fetched,
        value: |it| it.rate,
    },
    Family {
        name: "kafka_server_fetch_throttle_time",
        help: "Average throttle time due to the fetch quota in milliseconds.",
        uses: |it| &it.fetched,
        value: |it| it.throttle_ms,
    },
    Family {
        name: "kafka_server_request_request_time",
        help: "Request time of clients with a quota, percent of one thread.",
        uses: |it| &it.busy,
        value: |it| it.rate,
    },
    Family {
        name: "kafka_server_request_throttle_time",
        help: "Average throttle time due to the request quota in milliseconds.",
        uses: |it| &it.busy,
        value: |it| it.throttle_ms,
    },
];

/// Gauges of the clients that have a quota, as last set.
#[derive(Clone, Debug)]
pub struct QuotaMetrics {
    families: Vec<Desc>,
    uses: Arc<Mutex<QuotaUses>>,
}

impl QuotaMetrics {
    pub(super) fn new(registry: &Registry) -> Self {
        let families = FAMILIES.iter().map(|it| describe(it.name, it.help, &LABELS));
        let families: prometheus::Result<Vec<Desc>> = families.collect();
        register(registry, families.map(|families| Self { families, uses: Arc::default() }))
    }

    /// Replaces all reported values.
    pub fn set(&self, uses: QuotaUses) {
        *self.uses.lock().unpoisoned() = uses;
    }
}

impl Collector for QuotaMetrics {
    fn desc(&self) -> Vec<&Desc> {
        self.families.iter().collect()
    }

    fn collect(&self) -> Vec<MetricFamily> {
        let uses = self.uses.lock().unpoisoned();
        let filled = FAMILIES.iter().map(|family| {
            let series = (family.uses)(&uses).iter();
            let series =
                series.map(|it| ([it.client_id.as_str(), it.user.as_str()], (family.value)(it)));
            gauges(family.name, family.help, LABELS, series)
        });
        filled.collect()
    }
}
