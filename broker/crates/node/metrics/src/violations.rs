//! Keys and values that fail schema validation.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use barnabas_bugs::Unpoisoned;
use prometheus::core::{Collector, Desc};
use prometheus::proto::MetricFamily;
use prometheus::{IntCounterVec, Opts, Registry};

use crate::register::register;

const LABELS: [&str; 6] = ["topic", "user", "field", "part", "reason", "mode"];
/// Beyond this many series, new ones have [`OTHER`] as topic, user and field.
const SERIES_MAX: usize = 2_000;
/// Beyond this many series of one topic, new ones have [`OTHER`] as user and field.
const TOPIC_SERIES_MAX: usize = 100;
const LABEL_BYTES_MAX: usize = 256;
const OTHER: &str = "/other";

type Labels = [String; LABELS.len()];

/// The labels of a schema violation.
#[derive(Clone, Copy, Debug, Default)]
pub struct ViolationLabels<'a> {
    /// The topic's name.
    pub topic: &'a str,
    /// The name of the producer's principal.
    pub user: &'a str,
    /// The path of the invalid field, if any.
    pub field: &'a str,
    /// `key` or `value`.
    pub part: &'static str,
    /// The check that failed.
    pub reason: &'static str,
    /// `schema.validation.mode`.
    pub mode: &'static str,
}

/// Counts schema violations in a bounded number of series.
#[derive(Clone, Debug)]
pub struct ViolationMetrics {
    family: IntCounterVec,
    series: Arc<Mutex<BTreeMap<Labels, u64>>>,
}

impl ViolationMetrics {
    pub(super) fn new(registry: &Registry) -> Self {
        let help = "Record keys and values that failed schema validation.";
        let options = Opts::new("barnabas_schema_violations_total", help);
        let family = IntCounterVec::new(options, &LABELS);
        register(registry, family.map(|family| Self { family, series: Arc::default() }))
    }

    /// Adds `count` violations. Returns whether they start a new series.
    pub fn add(&self, labels: ViolationLabels<'_>, count: u64) -> bool {
        let ViolationLabels { topic, user, field, part, reason, mode } = labels;
        let mut labels = [topic, user, field, part, reason, mode]
            .map(|label| label[..label.floor_char_boundary(LABEL_BYTES_MAX)].to_owned());
        let mut series = self.series.lock().unpoisoned();
        if !series.contains_key(&labels) {
            let mut first = Labels::default();
            first[0].push_str(topic);
            let of_topic = series.range(first..).take_while(|(labels, _)| labels[0] == topic);
            if series.len() >= SERIES_MAX {
                labels[..3].fill(OTHER.to_owned());
            } else if of_topic.count() >= TOPIC_SERIES_MAX {
                labels[1..3].fill(OTHER.to_owned());
            }
        }
        let before = series.len();
        *series.entry(labels).or_default() += count;
        series.len() > before
    }

    /// Removes the series of a deleted topic.
    pub fn remove(&self, topic: &str) {
        self.series.lock().unpoisoned().retain(|labels, _| labels[0] != topic);
    }
}

impl Collector for ViolationMetrics {
    fn desc(&self) -> Vec<&Desc> {
        self.family.desc()
    }

    /// Exports one series at a time, and the registry merges them. `IntCounterVec` hashes the
    /// concatenated label values, so it would confuse `["a", "bc"]` with `["ab", "c"]`.
    fn collect(&self) -> Vec<MetricFamily> {
        let series = self.series.lock().unpoisoned();
        let export = |(labels, count): (&Labels, &u64)| {
            self.family.reset();
            self.family.with_label_values(labels).inc_by(*count);
            self.family.collect()
        };
        series.iter().flat_map(export).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bounds_series_without_losing_counts() {
        let registry = Registry::new();
        let metrics = ViolationMetrics::new(&registry);
        let exported = || registry.gather()[0].get_metric().len();
        let add = |topic: &str| {
            for user in 0..150 {
                let user = &user.to_string();
                metrics.add(ViolationLabels { topic, user, ..ViolationLabels::default() }, 1);
            }
        };
        add("first");
        assert_eq!(exported(), TOPIC_SERIES_MAX + 1);
        (1..30).for_each(|topic| add(&topic.to_string()));
        assert_eq!(exported(), SERIES_MAX + 1);
        let text = prometheus::TextEncoder::new().encode_to_string(&registry.gather()).unwrap();
        let count = |line: &str| line.rsplit(' ').next()?.parse::<u64>().ok();
        let total: u64 = text.lines().filter_map(count).sum();
        assert_eq!(total, 30 * 150);
        metrics.remove("first");
        assert_eq!(exported(), SERIES_MAX - TOPIC_SERIES_MAX);
    }
}
