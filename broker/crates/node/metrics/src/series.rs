//! Gauges whose series are made anew whenever they are read.
//!
//! The library's own families distinguish series by a hash of their label values, one after the
//! other without a border: `t`, `11` and `t1`, `1` would be one series.

use std::collections::HashMap;

use prometheus::core::Desc;
use prometheus::proto::{Gauge, LabelPair, Metric, MetricFamily, MetricType};

/// A family, for the registry.
pub(crate) fn describe(name: &str, help: &str, labels: &[&str]) -> prometheus::Result<Desc> {
    let labels = labels.iter().map(|label| (*label).to_owned()).collect();
    Desc::new(name.to_owned(), help.to_owned(), labels, HashMap::new())
}

/// A family with a series for each of these label values. No two may be the same. The labels are
/// in the order of their names, as in the library's own families.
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
