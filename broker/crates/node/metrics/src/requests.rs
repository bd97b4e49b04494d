//! `kafka.network:type=RequestMetrics`.

use std::sync::OnceLock;
use std::time::{Duration, Instant};

use barnabas_wire::{ApiKey, ErrorCode, ErrorCounts};
use prometheus::{
    Histogram, HistogramOpts, HistogramVec, IntCounter, IntCounterVec, Opts, Registry,
};

use crate::register::register;

/// Upper bounds of the time histogram, in milliseconds.
pub(super) const BUCKETS_MS: &[f64] =
    &[0.25, 0.5, 1.0, 2.0, 5.0, 10.0, 25.0, 50.0, 100.0, 250.0, 500.0, 1000.0, 5000.0, 30_000.0];

/// One above the highest API key.
const APIS: usize = 128;

/// Counters and times by API.
#[derive(Debug)]
pub struct RequestMetrics {
    requests: IntCounterVec,
    /// Cardinality is bounded by the error codes of each API.
    errors: IntCounterVec,
    times: HistogramVec,
    local_times: HistogramVec,
    /// Time that Produce requests wait for replicas.
    pub produce_waits: WaitMetrics,
    /// Time that Fetch requests wait for records.
    pub fetch_waits: WaitMetrics,
    /// Cached per API to avoid label lookups.
    apis: [OnceLock<ApiMetrics>; APIS],
}

/// `RemoteTimeMs` of an API: the time that its requests spend waiting.
#[derive(Debug)]
pub struct WaitMetrics(Histogram);

/// The timings of a request.
#[derive(Clone, Copy, Debug, Default)]
pub struct RequestTimes {
    /// Time from request to response.
    pub total: Duration,
    /// Time until the request completed or started waiting, if known.
    pub local: Option<Duration>,
}

#[derive(Debug)]
struct ApiMetrics {
    requests: IntCounter,
    successes: IntCounter,
    times: Histogram,
    /// Present only for APIs that have [`WaitMetrics`].
    local_times: Option<Histogram>,
}

impl RequestMetrics {
    pub(super) fn new(registry: &Registry) -> Self {
        let opts = |name: &str, help: &str| {
            Opts::new(format!("kafka_network_requestmetrics_{name}"), help)
        };
        let times = HistogramOpts::from(opts(
            "totaltimems",
            "Time from request to response in milliseconds.",
        ));
        let waits = HistogramOpts::from(opts(
            "remotetimems",
            "Time that a request waits for replicas or for records in milliseconds.",
        ));
        let local = HistogramOpts::from(opts(
            "localtimems",
            "Time until a request completes or starts waiting in milliseconds.",
        ));
        let waits = HistogramVec::new(waits.buckets(BUCKETS_MS.to_vec()), &["request"]);
        let waits = register(registry, waits);
        let errors = opts("errors_total", "Error codes in responses; NONE is a success.");
        let wait = |api: ApiKey| WaitMetrics(waits.with_label_values(&[api.name()]));
        Self {
            requests: register(
                registry,
                IntCounterVec::new(opts("requests_total", "Completed requests."), &["request"]),
            ),
            errors: register(registry, IntCounterVec::new(errors, &["request", "error"])),
            times: register(
                registry,
                HistogramVec::new(times.buckets(BUCKETS_MS.to_vec()), &["request"]),
            ),
            local_times: register(
                registry,
                HistogramVec::new(local.buckets(BUCKETS_MS.to_vec()), &["request"]),
            ),
            produce_waits: wait(ApiKey::Produce),
            fetch_waits: wait(ApiKey::Fetch),
            apis: [const { OnceLock::new() }; APIS],
        }
    }

    /// Records a completed request and its error codes.
    pub fn completed(&self, api: ApiKey, times: RequestTimes, errors: &ErrorCounts) {
        let index = usize::try_from(api as i16).ok();
        let Some(slot) = index.and_then(|index| self.apis.get(index)) else { return };
        let metrics = slot.get_or_init(|| {
            let label = api.name();
            ApiMetrics {
                requests: self.requests.with_label_values(&[label]),
                successes: self.errors.with_label_values(&[label, name(ErrorCode::NONE)]),
                times: self.times.with_label_values(&[label]),
                local_times: matches!(api, ApiKey::Produce | ApiKey::Fetch)
                    .then(|| self.local_times.with_label_values(&[label])),
            }
        });
        metrics.requests.inc();
        metrics.successes.inc_by(errors.successes());
        for (error, count) in errors.failures() {
            self.errors.with_label_values(&[api.name(), name(*error)]).inc_by(*count);
        }
        metrics.times.observe(ms(times.total));
        if let (Some(metric), Some(time)) = (&metrics.local_times, times.local) {
            metric.observe(ms(time));
        }
    }
}

impl WaitMetrics {
    /// Records a wait that started at `since`.
    pub fn observe_since(&self, since: Instant) {
        self.0.observe(ms(since.elapsed()));
    }
}

fn ms(time: Duration) -> f64 {
    time.as_secs_f64() * 1000.0
}

/// The label for an error code. Codes forwarded from other nodes may be unknown.
fn name(error: ErrorCode) -> &'static str {
    error.name().unwrap_or("UNKNOWN_SERVER_ERROR")
}
