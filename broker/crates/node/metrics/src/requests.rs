//! `kafka.network:type=RequestMetrics`.

use std::sync::OnceLock;
use std::time::{Duration, Instant};

use barnabas_wire::{ApiKey, ErrorCode, ErrorCounts};
use prometheus::{
    Histogram, HistogramOpts, HistogramVec, IntCounter, IntCounterVec, Opts, Registry,
};

use crate::register::register;

/// Upper bounds of the time histogram, ms.
pub(super) const BUCKETS_MS: &[f64] =
    &[0.25, 0.5, 1.0, 2.0, 5.0, 10.0, 25.0, 50.0, 100.0, 250.0, 500.0, 1000.0, 5000.0, 30_000.0];

/// One above the highest API key.
const APIS: usize = 128;

/// Counters and times by API.
#[derive(Debug)]
pub struct RequestMetrics {
    requests: IntCounterVec,
    /// Bounded: there are as many series as an API has errors.
    errors: IntCounterVec,
    times: HistogramVec,
    local_times: HistogramVec,
    /// For how long Produce requests have waited for replicas.
    pub produce_waits: WaitMetrics,
    /// For how long Fetch requests have waited for records.
    pub fetch_waits: WaitMetrics,
    /// Found once for each API, so that counting looks nothing up.
    apis: [OnceLock<ApiMetrics>; APIS],
}

/// `RemoteTimeMs` of an API: the part of its time for which this broker had nothing to do.
#[derive(Debug)]
pub struct WaitMetrics(Histogram);

/// How long a request took.
#[derive(Clone, Copy, Debug, Default)]
pub struct RequestTimes {
    /// From the request to the answer.
    pub total: Duration,
    /// Until it was answered or began to wait for others, if that is known.
    pub local: Option<Duration>,
}

#[derive(Debug)]
struct ApiMetrics {
    requests: IntCounter,
    successes: IntCounter,
    times: Histogram,
    /// Only of APIs that have [`WaitMetrics`].
    local_times: Option<Histogram>,
}

impl RequestMetrics {
    pub(super) fn new(registry: &Registry) -> Self {
        let opts = |name: &str, help: &str| {
            Opts::new(format!("kafka_network_requestmetrics_{name}"), help)
        };
        let times = HistogramOpts::from(opts("totaltimems", "Time from request to answer, ms."));
        let waits = HistogramOpts::from(opts(
            "remotetimems",
            "Part of that time for which a request waits for replicas or for records, ms.",
        ));
        let local = HistogramOpts::from(opts(
            "localtimems",
            "Part of that time until a request is answered or begins to wait for others, ms.",
        ));
        let waits = HistogramVec::new(waits.buckets(BUCKETS_MS.to_vec()), &["request"]);
        let waits = register(registry, waits);
        let errors = opts("errors_total", "Error codes in answers; NONE is a success.");
        let wait = |api: ApiKey| WaitMetrics(waits.with_label_values(&[api.name()]));
        Self {
            requests: register(
                registry,
                IntCounterVec::new(opts("requests_total", "Requests answered."), &["request"]),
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

    /// A request was answered, with these errors.
    pub fn answered(&self, api: ApiKey, times: RequestTimes, errors: &ErrorCounts) {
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
    /// A request has waited since then.
    pub fn ended(&self, since: Instant) {
        self.0.observe(ms(since.elapsed()));
    }
}

fn ms(time: Duration) -> f64 {
    time.as_secs_f64() * 1000.0
}

/// Another node may answer with a code that this one does not know.
fn name(error: ErrorCode) -> &'static str {
    error.name().unwrap_or("UNKNOWN_SERVER_ERROR")
}
