//! The idle ratio of the worker threads.

use std::sync::Mutex;
use std::time::{Duration, Instant};

use barnabas_bugs::Unpoisoned;
use prometheus::{Gauge, Opts, Registry};
use tokio::runtime::Handle;

use crate::register::register;

/// Minimum window for the idle ratio.
const WINDOW_MIN: Duration = Duration::from_secs(1);

/// `NetworkProcessorAvgIdlePercent` and `RequestHandlerAvgIdlePercent`. The values are equal,
/// because the same threads do network I/O and handle requests.
#[derive(Debug)]
pub(super) struct WorkerMetrics {
    network: Gauge,
    handlers: Gauge,
    last: Mutex<Reading>,
}

#[derive(Clone, Copy, Debug)]
struct Reading {
    at: Instant,
    /// The total across all workers.
    busy: Duration,
}

impl WorkerMetrics {
    pub(super) fn new(registry: &Registry) -> Self {
        let gauge = |name: &str| {
            let help = "Idle ratio of the worker threads since the last scrape, 0 to 1.";
            register(registry, Gauge::with_opts(Opts::new(format!("kafka_{name}_percent"), help)))
        };
        let all = Self {
            network: gauge("network_socketserver_networkprocessoravgidle"),
            handlers: gauge("server_kafkarequesthandlerpool_requesthandleravgidle"),
            last: Mutex::new(Reading { at: Instant::now(), busy: Duration::ZERO }),
        };
        all.set(1.0);
        all
    }

    /// Samples the current Tokio runtime, if any.
    pub(super) fn update(&self) {
        let Ok(runtime) = Handle::try_current() else { return };
        let runtime = runtime.metrics();
        let workers = runtime.num_workers();
        let busy = (0..workers).map(|worker| runtime.worker_total_busy_duration(worker)).sum();
        let now = Reading { at: Instant::now(), busy };
        let mut last = self.last.lock().unpoisoned();
        if now.at.duration_since(last.at) >= WINDOW_MIN {
            self.set(idle(*last, now, workers));
            *last = now;
        }
    }

    fn set(&self, idle: f64) {
        self.network.set(idle);
        self.handlers.set(idle);
    }
}

fn idle(last: Reading, now: Reading, workers: usize) -> f64 {
    let time = now.at.duration_since(last.at).as_secs_f64() * workers as f64;
    let busy = now.busy.saturating_sub(last.busy).as_secs_f64();
    (1.0 - busy / time).clamp(0.0, 1.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn idle_ratio_is_averaged_over_workers() {
        let at = Instant::now();
        let after = |seconds| at + Duration::from_secs(seconds);
        let last = Reading { at, busy: Duration::from_secs(100) };
        let now = |busy| Reading { at: after(10), busy: Duration::from_secs(busy) };
        assert!((idle(last, now(105), 2) - 0.75).abs() < 1e-9);
        assert!(idle(last, now(200), 2).abs() < 1e-9);
    }
}
