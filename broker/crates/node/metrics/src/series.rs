//! Gauge families that are rebuilt on every scrape.
//!
//! The `prometheus` crate identifies a series by hashing its label values without a separator, so
//! (`t`, `11`) and (`t1`, `1`) would collide.

use std::collections::HashMap;

use prometheus::core::Desc;
use prometheus::proto::{Gauge, LabelPair, Metric, MetricFamily, MetricType};

/// Builds a family's descriptor for the registry.
pub(crate) fn describe(name: &str, help: &str, labels: &[&str]) -> prometheus::Result<Desc> {
    let labels = labels.iter().map(|label| (*label).to_owned()).collect();
    Desc::new(name.to_owned(), help.to_owned(), labels, HashMap::new())
}

/// Builds a gauge family. Each series must have distinct label values. `labels` must be sorted by
/// name, as in the `prometheus` crate's own families.
pub(crate) fn gauges<const N: usize, V: Into<String>>(
    name: &str,
    help: &str,
    labels: [&str; N],
    series: impl Iterator<Item = ([V; N], f64)>,
) -> MetricFamily {
    let metrics = series.map(|(values, number)| {
        let pairs = labels.iter().zip(values).map(|(label, value)| {
            let mut pair = LabelPair::default();
            pair.set_name((*label).to_owned());
            pair.set_value(value.into());
            pair
        });
        let mut gauge = Gauge::default();
        gauge.set_value(number);
        let mut metric = Metric::from_label(pairs.collect());
        metric.set_gauge(gauge);
        metric
    });
    let mut family = MetricFamily::default();
    family.set_name(name.to_owned());
    family.set_help(help.to_owned());
    family.set_field_type(MetricType::GAUGE);
    family.set_metric(metrics.collect());
    family
}
