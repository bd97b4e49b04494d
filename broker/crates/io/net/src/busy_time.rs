//! Thread time spent on a connection, which `request_percentage` limits.
//!
//! Reading, TLS, encoding and writing are included, like network thread time in Apache Kafka: for a
//! small request they take far longer than the handler. Waiting is excluded.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_runtime::Unpoisoned;
use tokio::time::Instant;

/// Thread time of a connection that has not been charged to a request yet. Shared by clones.
#[derive(Clone, Debug, Default)]
pub struct BusyTime(Arc<Mutex<Uncharged>>);

#[derive(Debug, Default)]
struct Uncharged {
    /// Duration of completed work.
    time: Duration,
    /// Duration of the work that [`BusyTime::take`] has returned.
    taken: Duration,
    /// Start of the work in progress, if any.
    since: Option<Instant>,
}

impl BusyTime {
    /// Runs `work` and records its duration.
    pub fn measure<T>(&self, work: impl FnOnce() -> T) -> T {
        self.0.lock().unpoisoned().since = Some(Instant::now());
        let result = work();
        let mut uncharged = self.0.lock().unpoisoned();
        let time = uncharged.since.take().map_or(Duration::ZERO, |since| since.elapsed());
        uncharged.time += time;
        result
    }

    /// Records work that another thread did for the connection.
    pub fn add(&self, time: Duration) {
        self.0.lock().unpoisoned().time += time;
    }

    /// Returns the time accumulated since the last call. A request calls this before its response
    /// is encoded and written, so that work is charged to the next request.
    #[must_use]
    pub fn take(&self) -> Duration {
        let mut uncharged = self.0.lock().unpoisoned();
        let running = uncharged.since.as_mut().map_or(Duration::ZERO, |since| {
            let now = Instant::now();
            now.duration_since(std::mem::replace(since, now))
        });
        let time = std::mem::take(&mut uncharged.time) + running;
        uncharged.taken += time;
        time
    }

    /// All time so far, charged or not.
    #[must_use]
    pub fn total(&self) -> Duration {
        let uncharged = self.0.lock().unpoisoned();
        uncharged.taken + uncharged.time
    }
}
