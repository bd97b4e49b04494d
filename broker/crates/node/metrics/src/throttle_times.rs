//! The delays that a quota of tiered storage imposes (KIP-956).

use std::sync::{Arc, Mutex};

use barnabas_bugs::Unpoisoned;
use prometheus::core::{Collector, Desc};
use prometheus::proto::MetricFamily;

use crate::series::{describe, gauges};

/// The average and the maximum of the delays since the last scrape.
#[derive(Clone, Debug)]
pub struct ThrottleTimes {
    descs: [Desc; 2],
    samples: Arc<Mutex<Samples>>,
}

#[derive(Debug, Default)]
struct Samples {
    count: u64,
    sum_ms: f64,
    max_ms: f64,
}

impl ThrottleTimes {
    /// `quota` is `copy` or `fetch`.
    pub(crate) fn new(quota: &str) -> prometheus::Result<Self> {
        let desc = |suffix, help| {
            let prefix = "kafka_server_remotelogmanager_remote";
            describe(&format!("{prefix}_{quota}_throttle_time_{suffix}"), help, &[])
        };
        let descs = [desc("avg", "Average delay in ms.")?, desc("max", "Longest delay in ms.")?];
        Ok(Self { descs, samples: Arc::default() })
    }

    /// Records the delay of one transfer, which is 0 if it was within the quota.
    pub fn record(&self, delay_ms: i64) {
        let mut samples = self.samples.lock().unpoisoned();
        samples.count += 1;
        samples.sum_ms += delay_ms as f64;
        samples.max_ms = samples.max_ms.max(delay_ms as f64);
    }
}

impl Collector for ThrottleTimes {
    fn desc(&self) -> Vec<&Desc> {
        self.descs.iter().collect()
    }

    fn collect(&self) -> Vec<MetricFamily> {
        let samples = std::mem::take(&mut *self.samples.lock().unpoisoned());
        let values = [samples.sum_ms / samples.count.max(1) as f64, samples.max_ms];
        let family = |(desc, value): (&Desc, f64)| {
            gauges::<0, String>(&desc.fq_name, &desc.help, [], std::iter::once(([], value)))
        };
        self.descs.iter().zip(values).map(family).collect()
    }
}
