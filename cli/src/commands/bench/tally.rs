//! Benchmark statistics.

use std::time::Duration;

use hdrhistogram::Histogram;
use serde_json::{Value, json};

use crate::output::{Report, Table};

/// Totals of the produced or consumed records.
#[derive(Clone, Debug)]
pub(super) struct Tally {
    pub records: u64,
    bytes: u64,
    /// In µs.
    latencies: Histogram<u64>,
}

impl Default for Tally {
    fn default() -> Self {
        #[expect(clippy::expect_used, reason = "the bounds are valid")]
        let latencies = Histogram::new_with_max(u64::MAX, 3).expect("a valid histogram");
        Self { records: 0, bytes: 0, latencies }
    }
}

impl Tally {
    /// Counts a record and its latency, if known.
    pub(super) fn add(&mut self, bytes: usize, latency_us: Option<u64>) {
        self.records += 1;
        self.bytes += u64::try_from(bytes).unwrap_or(u64::MAX);
        if let Some(latency_us) = latency_us {
            self.latencies.saturating_record(latency_us);
        }
    }

    pub(super) fn report(&self, name: &str, elapsed: Duration) -> Report {
        let seconds = elapsed.as_secs_f64().max(0.001);
        let rounded = |value: f64| json!((value * 100.0).round() / 100.0);
        let ms = |quantile| -> Value {
            let latency_us = self.latencies.value_at_quantile(quantile);
            if self.latencies.is_empty() {
                Value::Null
            } else {
                rounded(latency_us as f64 / 1000.0)
            }
        };
        let mut table = Table::new(&[
            "name",
            "records",
            "seconds",
            "perSecond",
            "mibPerSecond",
            "p50Ms",
            "p95Ms",
            "p99Ms",
            "p999Ms",
            "maxMs",
        ]);
        table.push([
            json!(name),
            json!(self.records),
            rounded(seconds),
            json!((self.records as f64 / seconds).round() as u64),
            rounded(self.bytes as f64 / seconds / f64::from(1 << 20)),
            ms(0.5),
            ms(0.95),
            ms(0.99),
            ms(0.999),
            ms(1.0),
        ]);
        Report::from_table("benchmarks", table)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::Format;

    #[test]
    fn reports_throughput_and_latency() {
        let mut tally = Tally::default();
        for latency_us in [1023, 1023, 1023, 5000] {
            tally.add(1 << 20, Some(latency_us));
        }
        let text = tally.report("produce", Duration::from_secs(2)).render(Format::Json);
        let found: Value = serde_json::from_str(&text).unwrap();
        let expected = json!([{
            "name": "produce", "records": 4, "seconds": 2.0, "perSecond": 2, "mibPerSecond": 2.0,
            "p50Ms": 1.02, "p95Ms": 5.0, "p99Ms": 5.0, "p999Ms": 5.0, "maxMs": 5.0,
        }]);
        assert_eq!(found, expected);
    }
}
