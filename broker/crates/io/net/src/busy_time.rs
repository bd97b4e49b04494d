//! How long threads work for a connection, which `request_percentage` limits.
//!
//! Reading, TLS, encoding and writing count, as the time of network threads does in Apache Kafka:
//! for a small request they take many times as long as its handler. Waiting does not count.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_runtime::Unpoisoned;
use tokio::time::Instant;

/// The time of a connection that no request was charged for yet. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct BusyTime(Arc<Mutex<Uncharged>>);

#[derive(Debug, Default)]
struct Uncharged {
    /// Of work that has ended.
    time: Duration,
    /// Of the work that goes on now, if there is any.
    since: Option<Instant>,
}

impl BusyTime {
    /// Counts the time that `work` takes.
    pub fn measure<T>(&self, work: impl FnOnce() -> T) -> T {
        self.0.lock().unpoisoned().since = Some(Instant::now());
        let result = work();
        let mut uncharged = self.0.lock().unpoisoned();
        let time = uncharged.since.take().map_or(Duration::ZERO, |since| since.elapsed());
        uncharged.time += time;
        result
    }

    /// The time since the last call. A request takes it before its answer is encoded and written:
    /// that work counts for the next request.
    #[must_use]
    pub fn take(&self) -> Duration {
        let mut uncharged = self.0.lock().unpoisoned();
        let running = uncharged.since.as_mut().map_or(Duration::ZERO, |since| {
            let now = Instant::now();
            now.duration_since(std::mem::replace(since, now))
        });
        std::mem::take(&mut uncharged.time) + running
    }
}
