//! Uploads to the bucket and the size of the remote logs.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use barnabas_bugs::Unpoisoned;
use prometheus::core::{Collector, Desc};
use prometheus::proto::MetricFamily;
use prometheus::{IntCounterVec, IntGauge, IntGaugeVec, Opts, Registry};

use crate::register::register;
use crate::series::{describe, gauges};
use crate::throttle_times::ThrottleTimes;
use crate::topics::{MAX_TOPICS, OTHER_TOPICS};

const PREFIX: &str = "kafka_server_brokertopicmetrics_";
const STALLED: &str = "barnabas_tiered_storage_stalled_seconds";
const STALLED_HELP: &str = "Time without progress of the most stalled partitions.";
const STALLED_LABELS: [&str; 2] = ["partition", "topic"];

/// Registered only on brokers that have a bucket.
#[derive(Debug)]
pub struct TieringMetrics {
    /// 1 if the broker may write to the bucket.
    pub bucket_ready: IntGauge,
    /// Partitions whose pending work makes no progress.
    pub stalled_partitions: IntGauge,
    /// The delays of uploads.
    pub copy_throttle: ThrottleTimes,
    /// The delays of remote reads.
    pub fetch_throttle: ThrottleTimes,
    stalled: Stalled,
    requests: IntCounterVec,
    request_errors: IntCounterVec,
    /// In the order of [`TieringCounter`].
    counters: [IntCounterVec; 5],
    /// In the order of the fields of [`RemoteLogSizes`].
    sizes: [IntGaugeVec; 6],
    /// The topics that have series.
    topics: Mutex<BTreeSet<String>>,
}

/// Kafka's per-topic counters of tiered storage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TieringCounter {
    /// `RemoteCopyBytesPerSec`.
    CopyBytes,
    /// `RemoteCopyRequestsPerSec`.
    CopyRequests,
    /// `RemoteCopyErrorsPerSec`.
    CopyErrors,
    /// `RemoteDeleteRequestsPerSec`.
    DeleteRequests,
    /// `RemoteDeleteErrorsPerSec`.
    DeleteErrors,
}

/// The uploaded and pending segments of a partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RemoteLogSizes {
    /// The size of the remote segments.
    pub remote_bytes: u64,
    /// The number of remote segments.
    pub remote_segments: u64,
    /// The size of the segments that are due for upload.
    pub pending_bytes: u64,
    /// The number of segments that are due for upload.
    pub pending_segments: u64,
    /// The size of the segments that could not be removed from the manifest yet.
    pub expired_bytes: u64,
    /// The number of segments that could not be removed from the manifest yet.
    pub expired_segments: u64,
}

#[derive(Clone, Debug)]
struct Stalled {
    desc: Desc,
    family: Arc<Mutex<Option<MetricFamily>>>,
}

impl TieringMetrics {
    pub(super) fn new(registry: &Registry) -> Self {
        let gauge = |name: &str, help: &str| register(registry, IntGauge::new(name, help));
        let counter = |name: &str, help: &str| {
            let options = Opts::new(format!("{PREFIX}{name}_total"), help);
            register(registry, IntCounterVec::new(options, &["topic"]))
        };
        let size = |name: &str, help: &str| {
            let options = Opts::new(format!("{PREFIX}{name}"), help);
            register(registry, IntGaugeVec::new(options, &["topic"]))
        };
        let stalled = describe(STALLED, STALLED_HELP, &STALLED_LABELS)
            .map(|desc| Stalled { desc, family: Arc::default() });
        let requests = |name: &str, help: &str| {
            register(registry, IntCounterVec::new(Opts::new(name, help), &["operation"]))
        };
        Self {
            bucket_ready: gauge(
                "barnabas_tiered_storage_bucket_ready",
                "1 if the broker may write to the bucket.",
            ),
            stalled_partitions: gauge(
                "barnabas_tiered_storage_stalled_partitions",
                "Partitions whose pending work makes no progress.",
            ),
            copy_throttle: register(registry, ThrottleTimes::new("copy")),
            fetch_throttle: register(registry, ThrottleTimes::new("fetch")),
            stalled: register(registry, stalled),
            requests: requests("barnabas_bucket_requests_total", "Object store requests."),
            request_errors: requests("barnabas_bucket_request_errors_total", "Failed requests."),
            counters: [
                counter("remotecopybytes", "Bytes of committed uploads."),
                counter("remotecopyrequests", "Segment uploads."),
                counter("remotecopyerrors", "Failed segment uploads."),
                counter("remotedeleterequests", "Segments removed from manifests."),
                counter("remotedeleteerrors", "Failed attempts to remove segments."),
            ],
            sizes: [
                size("remotelogsizebytes", "Bytes of remote segments."),
                size("remotelogmetadatacount", "Remote segments."),
                size("remotecopylagbytes", "Bytes of segments that are due for upload."),
                size("remotecopylagsegments", "Segments that are due for upload."),
                size("remotedeletelagbytes", "Bytes of segments that are due for removal."),
                size("remotedeletelagsegments", "Segments that are due for removal."),
            ],
            topics: Mutex::default(),
        }
    }

    /// Adds to a counter of a topic, and to the total under the empty topic label.
    pub fn count(&self, counter: TieringCounter, topic: &str, amount: u64) {
        let topics = self.topics.lock().unpoisoned();
        for label in [if topics.contains(topic) { topic } else { OTHER_TOPICS }, ""] {
            self.counters[counter as usize].with_label_values(&[label]).inc_by(amount);
        }
    }

    /// Replaces the sizes with the sums of `partitions` by topic. Removes all other topics' series.
    pub fn set_sizes<'a>(&self, partitions: impl Iterator<Item = (&'a str, RemoteLogSizes)>) {
        let mut sums = BTreeMap::from([("", [0_u64; 6])]);
        for (topic, it) in partitions {
            let has_series = sums.len() <= MAX_TOPICS || sums.contains_key(topic);
            let values = [
                it.remote_bytes,
                it.remote_segments,
                it.pending_bytes,
                it.pending_segments,
                it.expired_bytes,
                it.expired_segments,
            ];
            for label in [if has_series { topic } else { OTHER_TOPICS }, ""] {
                for (sum, value) in sums.entry(label).or_default().iter_mut().zip(values) {
                    *sum += value;
                }
            }
        }
        let mut topics = self.topics.lock().unpoisoned();
        for gone in topics.iter().map(String::as_str).filter(|topic| !sums.contains_key(topic)) {
            // A missing series needs no removal.
            self.counters.iter().for_each(|family| drop(family.remove_label_values(&[gone])));
            self.sizes.iter().for_each(|family| drop(family.remove_label_values(&[gone])));
        }
        for (topic, values) in &sums {
            for (family, value) in self.sizes.iter().zip(values) {
                family.with_label_values(&[*topic]).set(i64::try_from(*value).unwrap_or(i64::MAX));
            }
            // A counter must exist before its first increase, or `rate` misses that increase.
            self.counters.iter().for_each(|family| drop(family.with_label_values(&[*topic])));
        }
        *topics = sums.into_keys().map(str::to_owned).collect();
    }

    /// Replaces the stalled partitions: topic, partition and milliseconds without progress.
    pub fn set_stalled<'a>(&self, partitions: impl Iterator<Item = (&'a str, i32, i64)>) {
        let series = partitions.map(|(topic, partition, ms)| {
            ([partition.to_string(), topic.to_owned()], ms as f64 / 1e3)
        });
        let family = gauges(STALLED, STALLED_HELP, STALLED_LABELS, series);
        *self.stalled.family.lock().unpoisoned() = Some(family);
    }

    /// Raises the request counters to these totals. Calls must not be concurrent.
    pub fn set_requests(&self, operation: &str, requests: u64, errors: u64) {
        for (family, total) in [(&self.requests, requests), (&self.request_errors, errors)] {
            let counter = family.with_label_values(&[operation]);
            counter.inc_by(total.saturating_sub(counter.get()));
        }
    }
}

impl Collector for Stalled {
    fn desc(&self) -> Vec<&Desc> {
        vec![&self.desc]
    }

    fn collect(&self) -> Vec<MetricFamily> {
        self.family.lock().unpoisoned().iter().cloned().collect()
    }
}
