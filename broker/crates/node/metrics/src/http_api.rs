//! Metrics of the Schema Registry's and the REST proxy's HTTP listeners.

use std::time::Duration;

use prometheus::{HistogramOpts, HistogramVec, IntCounterVec, Opts, Registry};

use crate::register::register;
use crate::requests::BUCKETS_MS;

/// Counters and times by HTTP API. Labels never contain client input.
#[derive(Debug)]
pub struct HttpApiMetrics {
    requests: IntCounterVec,
    times: HistogramVec,
    rejected: IntCounterVec,
}

impl HttpApiMetrics {
    pub(super) fn new(registry: &Registry) -> Self {
        let counter = |name: &str, help: &str, labels: &[&str]| {
            register(registry, IntCounterVec::new(Opts::new(name, help), labels))
        };
        let times = HistogramOpts::new(
            "barnabas_http_request_duration_seconds",
            "Time from the request headers to the start of the response.",
        );
        let times = times.buckets(BUCKETS_MS.iter().map(|ms| ms / 1000.0).collect());
        Self {
            requests: counter(
                "barnabas_http_requests_total",
                "HTTP requests by API, method and status.",
                &["api", "method", "status"],
            ),
            times: register(registry, HistogramVec::new(times, &["api", "method"])),
            rejected: counter(
                "barnabas_http_rejected_connections_total",
                "Connections closed by a failed TLS handshake or by http.api.max.connections.",
                &["api"],
            ),
        }
    }

    /// Records a response.
    pub fn completed(&self, api: &str, method: &str, status: &str, time: Duration) {
        let is_known = matches!(method, "GET" | "POST" | "PUT" | "DELETE");
        let method = if is_known { method } else { "other" };
        self.requests.with_label_values(&[api, method, status]).inc();
        self.times.with_label_values(&[api, method]).observe(time.as_secs_f64());
    }

    /// Records a rejected connection.
    pub fn rejected(&self, api: &str) {
        self.rejected.with_label_values(&[api]).inc();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Metrics;

    #[test]
    fn groups_unknown_methods() {
        let metrics = Metrics::new();
        for method in ["BREW", "PATCH"] {
            metrics.http_apis.completed("rest-proxy", method, "405", Duration::ZERO);
        }
        let line =
            r#"barnabas_http_requests_total{api="rest-proxy",method="other",status="405"} 2"#;
        assert!(metrics.render().contains(line));
    }
}
