//! `kafka.server:type=Produce`, `type=Fetch` and `type=Request`: clients that have a quota.

use std::sync::{Arc, Mutex};

use barnabas_bugs::Unpoisoned;
use prometheus::Registry;
use prometheus::core::{Collector, Desc};
use prometheus::proto::MetricFamily;

use crate::register::register;
use crate::series::{describe, gauges};

const LABELS: [&str; 2] = ["client_id", "user"];

/// What those who share a quota use of it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct QuotaUse {
    /// The user, if the quota is one of users.
    pub user: String,
    /// The client id, if the quota is one of client ids. All others together have neither name.
    pub client_id: String,
    /// Average use, a second.
    pub rate: f64,
    /// Average time for which the quota has kept requests waiting lately, ms.
    pub throttle_ms: f64,
}

/// What is used of each quota.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct QuotaUses {
    /// Bytes of Produce requests.
    pub produced: Vec<QuotaUse>,
    /// Bytes of records for consumers.
    pub fetched: Vec<QuotaUse>,
    /// Time of threads, in percent of one.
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
        help: "What clients with a quota produce, bytes/s.",
        uses: |it| &it.produced,
        value: |it| it.rate,
    },
    Family {
        name: "kafka_server_produce_throttle_time",
        help: "How long requests wait because clients produce too much, ms.",
        uses: |it| &it.produced,
        value: |it| it.throttle_ms,
    },
    Family {
        name: "kafka_server_fetch_byte_rate",
        help: "What clients with a quota fetch, bytes/s.",
        uses: |it| &it.fetched,
        value: |it| it.rate,
    },
    Family {
        name: "kafka_server_fetch_throttle_time",
        help: "How long requests wait because clients fetch too much, ms.",
        uses: |it| &it.fetched,
        value: |it| it.throttle_ms,
    },
    Family {
        name: "kafka_server_request_request_time",
        help: "Time that threads work for clients with a quota, percent of one thread.",
        uses: |it| &it.busy,
        value: |it| it.rate,
    },
    Family {
        name: "kafka_server_request_throttle_time",
        help: "How long requests wait because clients need too much time, ms.",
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

    /// Shows these from now on, and no others.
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
