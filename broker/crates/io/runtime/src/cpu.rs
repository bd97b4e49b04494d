//! The threads for CPU work of clients that would delay other connections, heartbeats and probes.

mod scheduler;

use std::fmt::{self, Debug, Formatter};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::Instant;

pub use self::scheduler::THREAD_MEMORY_BYTES;
use self::scheduler::{Scheduler, Turn};
use crate::disk::DiskThreads;
use crate::{Unpoisoned, backpressure, machine};

type Job = Box<dyn FnOnce() + Send>;

/// One thread per core, shared fairly between principals. The threads start with the first job.
#[derive(Default)]
pub struct CpuPool(Mutex<Option<Arc<Workers>>>);

/// A job did not run to completion.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the broker's CPU pool is full or has no threads; retry")]
pub struct Unavailable;

struct Workers {
    threads: DiskThreads,
    scheduler: Mutex<Scheduler<Job>>,
}

impl CpuPool {
    /// Runs `work`, which needs at most `memory_bytes`, in the turn of `principal`. Returns its
    /// result and its duration. Pauses the caller's connection meanwhile, which keeps its order.
    ///
    /// A job starts and ends without its caller, whose task may be blocked in a stalled write. It
    /// is skipped if the caller is cancelled first.
    ///
    /// # Errors
    ///
    /// Fails if the principal's queue is full, or the threads cannot be started.
    pub async fn run<T: Send + 'static>(
        &self,
        principal: &str,
        memory_bytes: u64,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<(T, Duration), Unavailable> {
        let (result, done) = oneshot::channel();
        let job = Box::new(move || {
            if !result.is_closed() {
                let started = Instant::now();
                let _ = result.send((work(), started.elapsed()));
            }
        });
        let workers = self.workers()?;
        let queued = workers.scheduler.lock().unpoisoned().push(principal, memory_bytes, job);
        queued.map_err(|_| Unavailable)?;
        workers.dispatch();
        backpressure::apply(done).await.map_err(|_| Unavailable)
    }

    fn workers(&self) -> Result<Arc<Workers>, Unavailable> {
        let mut workers = self.0.lock().unpoisoned();
        if let Some(workers) = &*workers {
            return Ok(Arc::clone(workers));
        }
        let count = machine::cores();
        let threads = DiskThreads::start("cpu", count).map_err(|error| {
            tracing::error!(%error, "failed to start the CPU pool; raise the limit on threads");
            Unavailable
        })?;
        let scheduler = Mutex::new(Scheduler::new(count));
        Ok(Arc::clone(workers.insert(Arc::new(Workers { threads, scheduler }))))
    }
}

impl Debug for CpuPool {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.debug_struct("CpuPool").finish_non_exhaustive()
    }
}

impl Workers {
    fn dispatch(self: &Arc<Self>) {
        while let Some((turn, job)) = self.start_next() {
            let workers = Arc::clone(self);
            // Fails only after the node has stopped. The caller then sees its job dropped.
            let _ = self.threads.submit(move || {
                let started = Instant::now();
                job();
                workers.scheduler.lock().unpoisoned().finish(&turn, started.elapsed());
                workers.dispatch();
            });
        }
    }

    fn start_next(&self) -> Option<(Turn, Job)> {
        self.scheduler.lock().unpoisoned().start_next()
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::sync::atomic::{AtomicBool, Ordering};

    use futures::FutureExt;

    use super::*;

    #[tokio::test]
    async fn pauses_connection_and_skips_cancelled_jobs() {
        static HAS_RUN: AtomicBool = AtomicBool::new(false);
        let pool = CpuPool::default();
        let (release, wait) = std::sync::mpsc::channel();
        let mut first = pin!(pool.run("a", u64::MAX, move || wait.recv().unwrap()));
        assert_eq!(backpressure::detect(|| first.as_mut().now_or_never()), (None, true));
        let cancelled = pool.run("a", u64::MAX, || HAS_RUN.store(true, Ordering::Relaxed));
        assert_eq!(cancelled.now_or_never(), None);
        release.send(7).unwrap();
        // The first job ends although its caller is not polled.
        assert!(!pool.run("a", u64::MAX, || HAS_RUN.load(Ordering::Relaxed)).await.unwrap().0);
        assert_eq!(first.await.unwrap().0, 7);
    }
}
