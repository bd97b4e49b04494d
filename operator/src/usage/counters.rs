//! Extracts counters from a broker's metrics and compares two readings. No I/O.

use std::collections::BTreeMap;
use std::time::Duration;

use super::snapshot::{Latency, Rates};
use crate::fingerprint::fnv;

const TRAFFIC: &str = "kafka_server_brokertopicmetrics_";
const LATENCY: &str = "kafka_network_requestmetrics_totaltimems_";
/// Longer lines are skipped. A topic name has at most 249 characters.
const LINE_BYTES_MAX: usize = 512;
const BUCKETS_MAX: usize = 64;
/// The label that a broker's topics share once 1,000 have their own series.
pub(super) const OTHER_TOPICS: &str = "/other";

/// Totals since a broker started.
#[derive(Clone, Debug, Default)]
pub(super) struct Counters {
    /// Traffic by hash of the topic name. The empty name stands for all topics.
    traffic: BTreeMap<u64, Rates>,
    /// Cumulative counts of Produce requests by finite upper bound in milliseconds.
    buckets: Vec<(f64, u64)>,
    requests: u64,
    /// Whether topics were dropped because of the limit.
    is_truncated: bool,
}

impl Counters {
    /// Whether `earlier` can be a reading of the same process.
    pub(super) fn continues(&self, earlier: &Self) -> bool {
        let (now, before) = (self.traffic("").unwrap_or_default(), earlier.traffic(""));
        now.zip(before.unwrap_or_default(), u64::max) == now && self.requests >= earlier.requests
    }

    /// The traffic of a topic since `earlier`.
    pub(super) fn traffic_since(&self, earlier: &Self, topic: &str) -> Option<Rates> {
        // The counters of a recreated topic start at zero.
        let increase = |now: u64, before| now.checked_sub(before).unwrap_or(now);
        Some(self.traffic(topic)?.zip(earlier.traffic(topic)?, increase))
    }

    /// Whether the series with this label have counted anything.
    pub(super) fn has_traffic(&self, topic: &str) -> bool {
        self.traffic.contains_key(&fnv(topic))
    }

    fn traffic(&self, topic: &str) -> Option<Rates> {
        self.traffic.get(&fnv(topic)).copied().or((!self.is_truncated).then(Rates::default))
    }

    /// The latency of the Produce requests since `earlier`, if there were any.
    pub(super) fn latency_since(&self, earlier: &Self) -> Option<Latency> {
        let requests = self.requests.checked_sub(earlier.requests).filter(|count| *count > 0)?;
        let rank = requests as f64 * 0.99;
        let (mut p99, mut below) = (0.0, 0.0);
        for (index, (bound, count)) in self.buckets.iter().enumerate() {
            let before = earlier.buckets.get(index).map_or(0, |(_, count)| *count);
            let count = count.saturating_sub(before) as f64;
            if count >= rank {
                p99 += (bound - p99) * (rank - below) / (count - below);
                break;
            }
            (p99, below) = (*bound, count);
        }
        let duration = |millis: f64| Duration::try_from_secs_f64(millis / 1000.0).ok();
        Some(Latency { p99: duration(p99)?, requests })
    }
}

/// Parses the Prometheus text format incrementally, because a broker with thousands of partitions
/// exports megabytes.
pub(super) struct Parser {
    counters: Counters,
    topics_max: usize,
    line: Vec<u8>,
}

impl Parser {
    pub(super) fn new(topics_max: usize) -> Self {
        Self { counters: Counters::default(), topics_max, line: Vec::new() }
    }

    pub(super) fn push(&mut self, chunk: &[u8]) {
        let mut line = std::mem::take(&mut self.line);
        for part in chunk.split_inclusive(|byte| *byte == b'\n') {
            line.extend_from_slice(&part[..part.len().min(LINE_BYTES_MAX - line.len())]);
            if part.ends_with(b"\n") {
                if let Some(Ok(text)) = line.strip_suffix(b"\n").map(str::from_utf8) {
                    self.record(text);
                }
                line.clear();
            }
        }
        self.line = line;
    }

    pub(super) fn finish(self) -> Counters {
        self.counters
    }

    fn record(&mut self, line: &str) -> Option<()> {
        let line = line.strip_prefix(TRAFFIC).or_else(|| line.strip_prefix(LATENCY))?;
        let (series, value) = line.rsplit_once(' ')?;
        let (name, labels) = series.split_once('{').unwrap_or((series, ""));
        let value = finite(value)?;
        let count = value as u64;
        match name {
            _ if count == 0 && name.ends_with("_total") => {}
            "bytesin_total" => self.topic(labels)?.bytes_in = count,
            "bytesout_total" => self.topic(labels)?.bytes_out = count,
            "messagesin_total" => self.topic(labels)?.records_in = count,
            _ if label(labels, "request") != Some("Produce") => {}
            "count" => self.counters.requests = count,
            "bucket" if self.counters.buckets.len() < BUCKETS_MAX => {
                self.counters.buckets.push((finite(label(labels, "le")?)?, count));
            }
            _ => {}
        }
        Some(())
    }

    fn topic(&mut self, labels: &str) -> Option<&mut Rates> {
        let name = label(labels, "topic").unwrap_or_default();
        let (key, traffic) = (fnv(name), &mut self.counters.traffic);
        if traffic.len() > self.topics_max && !name.is_empty() && !traffic.contains_key(&key) {
            self.counters.is_truncated = true;
            return None;
        }
        Some(traffic.entry(key).or_default())
    }
}

fn finite(text: &str) -> Option<f64> {
    text.parse().ok().filter(|value: &f64| value.is_finite())
}

/// Topic and API names contain neither commas nor quotes.
fn label<'a>(labels: &'a str, name: &str) -> Option<&'a str> {
    labels.split(',').find_map(|it| it.strip_prefix(name)?.strip_prefix("=\"")?.split('"').next())
}
