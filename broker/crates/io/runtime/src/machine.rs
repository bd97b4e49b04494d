//! A node's environment: clock, disk, network and task execution.
//!
//! A real node gets tasks, threads and randomness from tokio and the operating system. A simulated
//! node runs in a [`Sandbox`]: everything it spawns is a task on the simulation's single runtime,
//! its randomness is seeded, and a crash aborts all its tasks.

mod cpu_request;

use std::fmt::{self, Debug, Formatter};
use std::future::{Future, poll_fn};
use std::io;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Poll, Waker};
use std::thread;
use std::time::Duration;

use barnabas_disk::{Disk, RealDisk};
use barnabas_objects::{LocalStores, Stores};
use rand::distr::{Distribution, StandardUniform};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tokio::task::{AbortHandle, JoinHandle};

use crate::clock::{Clock, SystemClock};
use crate::loggers::Loggers;
use crate::network::{Dialer, Network, TcpDialer, TcpNetwork};
use crate::{Unpoisoned, handoff, memory};

/// The environment variable that overrides the number of Tokio's worker threads.
pub const WORKERS_VARIABLE: &str = "TOKIO_WORKER_THREADS";

/// A node's interfaces to its environment.
#[derive(Clone, Debug)]
pub struct Machine {
    /// The source of the node's time, which a test can replace.
    pub clock: Arc<dyn Clock>,
    /// The node's access to its files, which a test can replace.
    pub disk: Arc<dyn Disk>,
    /// Inbound connections.
    pub network: Arc<dyn Network>,
    /// Outbound connections.
    pub dialer: Arc<dyn Dialer>,
    /// Object stores.
    pub stores: Arc<dyn Stores>,
    /// Log levels of the process.
    pub loggers: Arc<Loggers>,
}

impl Machine {
    /// The real machine, with logging disabled and without cloud stores.
    #[must_use]
    pub fn real() -> Self {
        Self {
            clock: Arc::new(SystemClock::default()),
            disk: Arc::new(RealDisk),
            network: Arc::new(TcpNetwork),
            dialer: Arc::new(TcpDialer),
            stores: Arc::new(LocalStores),
            loggers: Arc::default(),
        }
    }
}

tokio::task_local! {
    static CURRENT: Sandbox;
}

/// Starts a task of this node.
#[expect(clippy::disallowed_methods, reason = "the only place where a real node spawns tasks")]
pub fn spawn<F>(future: F) -> JoinHandle<F::Output>
where
    F: Future<Output: Send> + Send + 'static,
{
    match current() {
        Some(sandbox) => sandbox.spawn(future),
        None => tokio::spawn(future),
    }
}

/// Runs a future that blocks on disk I/O on a dedicated thread.
///
/// # Errors
///
/// Fails if the thread cannot be spawned.
pub fn spawn_thread<F>(name: &str, future: F) -> io::Result<()>
where
    F: Future<Output = ()> + Send + 'static,
{
    if let Some(sandbox) = current() {
        sandbox.spawn(future);
        return Ok(());
    }
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build()?;
    let body = move || runtime.block_on(future);
    thread::Builder::new().name(name.to_owned()).spawn(body)?;
    Ok(())
}

/// Binds a future to the current node's sandbox. Needed for tasks not started with [`spawn`], such
/// as `JoinSet` tasks.
pub fn inherit<F: Future>(future: F) -> impl Future<Output = F::Output> {
    let sandbox = current();
    async move {
        match sandbox {
            Some(sandbox) => sandbox.inside(future).await,
            None => future.await,
        }
    }
}

/// Returns a random value, from the seeded generator in a simulated node.
#[expect(clippy::disallowed_methods, reason = "the only source of randomness of a real node")]
pub fn random<T>() -> T
where
    StandardUniform: Distribution<T>,
{
    match current() {
        Some(sandbox) => sandbox.random().random(),
        None => rand::random(),
    }
}

/// Runs blocking I/O or a long computation on this thread, moving its other tasks to another
/// worker.
pub fn wait_for_disk<T>(wait: impl FnOnce() -> T) -> T {
    if current().is_none() { handoff::immediately(wait) } else { wait() }
}

/// Blocks this thread for `duration`. Returns `false` immediately in a simulated node, where
/// blocking would not advance time.
pub fn block_for(duration: Duration) -> bool {
    let is_real = current().is_none();
    if is_real {
        thread::sleep(duration);
    }
    is_real
}

/// The number of cores to use, given the CPU limit or the pod's request: one in a simulated node.
#[must_use]
pub fn cores() -> usize {
    if current().is_some() {
        return 1;
    }
    let available = thread::available_parallelism().map_or(1, usize::from);
    available.min(cpu_request::cores_max().unwrap_or(usize::MAX))
}

/// The memory limit, or else the machine's memory. `None` if unknown, as in a simulated node.
#[must_use]
pub fn memory_bytes() -> Option<usize> {
    current().is_none().then(memory::limit).flatten()
}

/// The memory of the process that the kernel cannot reclaim, in bytes; `None` if unknown.
#[must_use]
pub fn resident_bytes() -> Option<usize> {
    current().is_none().then(memory::resident).flatten()
}

/// Simulated latency of a blocking disk operation; `None` on a real machine.
pub fn disk_latency() -> Option<Duration> {
    current().map(|sandbox| (sandbox.inner.latency)())
}

fn current() -> Option<Sandbox> {
    CURRENT.try_with(Sandbox::clone).ok()
}

/// One simulated node: its tasks and its random numbers. Clones share it.
#[derive(Clone)]
pub struct Sandbox {
    inner: Arc<Inner>,
}

struct Inner {
    tasks: Mutex<Tasks>,
    random: Mutex<StdRng>,
    latency: Box<dyn Fn() -> Duration + Send + Sync>,
}

#[derive(Default)]
struct Tasks {
    handles: Vec<AbortHandle>,
    /// Number of handles above which finished tasks are removed.
    sweep_at: usize,
    killed: bool,
    paused: bool,
    /// Wakers of tasks polled while paused.
    halted: Vec<Waker>,
}

impl Sandbox {
    /// Creates an empty sandbox. `latency` returns the duration of each blocking disk operation.
    #[must_use]
    pub fn new(seed: u64, latency: Box<dyn Fn() -> Duration + Send + Sync>) -> Self {
        let random = Mutex::new(StdRng::seed_from_u64(seed));
        Self { inner: Arc::new(Inner { tasks: Mutex::default(), random, latency }) }
    }

    /// Spawns a task in the sandbox.
    #[expect(clippy::disallowed_methods, reason = "the only place where a sandbox spawns tasks")]
    pub fn spawn<F>(&self, future: F) -> JoinHandle<F::Output>
    where
        F: Future<Output: Send> + Send + 'static,
    {
        let handle = tokio::spawn(self.inside(future));
        let mut tasks = self.tasks();
        if tasks.killed {
            handle.abort();
            return handle;
        }
        tasks.handles.push(handle.abort_handle());
        if tasks.handles.len() > tasks.sweep_at {
            tasks.handles.retain(|task| !task.is_finished());
            tasks.sweep_at = 64 + tasks.handles.len() * 2;
        }
        handle
    }

    /// Suspends all tasks until [`Sandbox::resume`], like SIGSTOP. Time keeps advancing.
    pub fn pause(&self) {
        self.tasks().paused = true;
    }

    /// Resumes all tasks.
    pub fn resume(&self) {
        let mut tasks = self.tasks();
        tasks.paused = false;
        for waker in std::mem::take(&mut tasks.halted) {
            waker.wake();
        }
    }

    /// Aborts all current and future tasks.
    pub fn kill(&self) {
        let mut tasks = self.tasks();
        tasks.killed = true;
        for task in tasks.handles.drain(..) {
            task.abort();
        }
    }

    fn inside<F: Future>(&self, future: F) -> impl Future<Output = F::Output> + use<F> {
        let sandbox = self.clone();
        let mut future = Box::pin(CURRENT.scope(self.clone(), future));
        poll_fn(move |cx| {
            let mut tasks = sandbox.tasks();
            if tasks.paused {
                tasks.halted.push(cx.waker().clone());
                return Poll::Pending;
            }
            drop(tasks);
            future.as_mut().poll(cx)
        })
    }

    fn tasks(&self) -> MutexGuard<'_, Tasks> {
        self.inner.tasks.lock().unpoisoned()
    }

    fn random(&self) -> MutexGuard<'_, StdRng> {
        self.inner.random.lock().unpoisoned()
    }
}

impl Debug for Sandbox {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.debug_struct("Sandbox")
            .field("tasks", &self.tasks().handles.len())
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sandbox(seed: u64) -> Sandbox {
        Sandbox::new(seed, Box::new(|| Duration::from_millis(1)))
    }

    /// Yields until all tasks on this single-threaded runtime are idle.
    async fn run_until_idle() {
        for _ in 0..16 {
            tokio::task::yield_now().await;
        }
    }

    async fn forever() {
        spawn(std::future::pending::<()>());
        std::future::pending::<()>().await;
    }

    #[tokio::test]
    async fn kill_aborts_all_tasks() {
        let sandbox = sandbox(1);
        let mut direct = tokio::task::JoinSet::new();
        sandbox.spawn(async move {
            direct.spawn(inherit(forever()));
            spawn_thread("thread", forever()).unwrap();
            forever().await;
        });
        run_until_idle().await;
        let metrics = tokio::runtime::Handle::current().metrics();
        assert_eq!(metrics.num_alive_tasks(), 6);
        sandbox.kill();
        sandbox.spawn(forever());
        run_until_idle().await;
        assert_eq!(metrics.num_alive_tasks(), 0);
    }

    #[tokio::test]
    async fn pause_suspends_all_tasks() {
        let sandbox = sandbox(1);
        sandbox.pause();
        let task = sandbox.spawn(async { 7 });
        run_until_idle().await;
        assert!(!task.is_finished());
        sandbox.resume();
        assert_eq!(task.await.unwrap(), 7);
    }

    #[tokio::test]
    async fn randomness_comes_from_the_seed() {
        let draw = |seed| sandbox(seed).spawn(async { random::<u64>() });
        assert_eq!(draw(1).await.unwrap(), draw(1).await.unwrap());
        assert_ne!(draw(1).await.unwrap(), draw(2).await.unwrap());
    }
}
