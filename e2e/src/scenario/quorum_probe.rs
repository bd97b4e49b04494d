//! Continuously changes metadata and samples the quorum. A change is acknowledged only once a
//! majority of voters has it.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use barnabas_runtime::Unpoisoned;
use barnabas_testkit::error::{Context, Failure, Result};
use barnabas_testkit::kafka::Connection;

use crate::scenario::context::Fixture;

/// The topic whose config is changed.
const TOPIC: &str = "witness";
/// Pause between changes.
const PAUSE: Duration = Duration::from_millis(20);
/// How long a change may take before it is tried again.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);

/// The quorum, right after a change of metadata was acknowledged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Sample {
    pub at: Instant,
    pub voters: BTreeSet<i32>,
    /// The active controller.
    pub leader: i32,
}

/// A running probe.
pub(super) struct QuorumProbe {
    shared: Arc<Shared>,
    thread: JoinHandle<()>,
}

#[derive(Default)]
struct Shared {
    is_done: AtomicBool,
    samples: Mutex<Vec<Sample>>,
}

impl Shared {
    fn samples(&self) -> MutexGuard<'_, Vec<Sample>> {
        self.samples.lock().unpoisoned()
    }
}

impl QuorumProbe {
    /// Starts changing metadata through the broker at `address`.
    pub(super) fn start(address: &str) -> Result<Self> {
        let mut connection = Connection::open(address)?;
        connection.create_replicated(TOPIC, 1, 3, &[])?;
        let shared = Arc::new(Shared::default());
        let (address, thread_shared) = (address.to_owned(), Arc::clone(&shared));
        let thread = std::thread::spawn(move || run_probe(&address, &thread_shared));
        Ok(Self { shared, thread })
    }

    /// Waits up to `limit` until the voter set satisfies `predicate`.
    pub(super) fn until(
        &self,
        fixture: &Fixture<'_>,
        what: &str,
        limit: Duration,
        predicate: impl Fn(&BTreeSet<i32>) -> bool,
    ) -> Result<()> {
        let take_sample = || match self.shared.samples().last() {
            Some(sample) if predicate(&sample.voters) => Ok(true),
            last => Err(Failure::new(format!("{last:?}"))),
        };
        fixture.kubernetes.until(what, limit, take_sample).map(|_| ())
    }

    /// Stops the probe and returns its samples. Fails if there are none.
    pub(super) fn finish(self) -> Result<QuorumHistory> {
        self.shared.is_done.store(true, Ordering::Relaxed);
        self.thread.join().map_err(|_| Failure::new("the quorum probe panicked"))?;
        let samples = std::mem::take(&mut *self.shared.samples());
        samples.first().context("no change of metadata was acknowledged")?;
        Ok(QuorumHistory { samples })
    }
}

fn run_probe(address: &str, shared: &Shared) {
    let mut connection = None;
    let mut number = 0;
    while !shared.is_done.load(Ordering::Relaxed) {
        number += 1;
        match take_sample(&mut connection, address, number) {
            Ok(sample) => shared.samples().push(sample),
            // Failures appear as gaps between samples.
            Err(_) => connection = None,
        }
        std::thread::sleep(PAUSE);
    }
}

fn take_sample(cached: &mut Option<Connection>, address: &str, number: u64) -> Result<Sample> {
    let connection = match cached {
        Some(connection) => connection,
        None => cached.insert(Connection::open(address)?),
    };
    connection.set_read_timeout(RESPONSE_TIMEOUT)?;
    let retention = (3_600_000 + number).to_string();
    connection.set_topic_config(TOPIC, "retention.ms", &retention)?;
    let quorum = connection.quorum()?;
    let voters = quorum.voters.into_iter().map(|(id, _)| id).collect();
    Ok(Sample { at: Instant::now(), voters, leader: quorum.leader })
}

/// The samples that a probe collected.
pub(super) struct QuorumHistory {
    samples: Vec<Sample>,
}

impl QuorumHistory {
    /// The longest time without an acknowledged change of metadata.
    pub(super) fn longest_wait(&self) -> Duration {
        self.waits().last().copied().unwrap_or_default()
    }

    /// The median gap between changes, as a measure of machine speed.
    pub(super) fn median_wait(&self) -> Duration {
        let waits = self.waits();
        waits.get(waits.len() / 2).copied().unwrap_or_default()
    }

    /// The times between two acknowledged changes, from the shortest to the longest.
    fn waits(&self) -> Vec<Duration> {
        let pairs = self.samples.windows(2);
        let mut waits: Vec<Duration> = pairs.map(|pair| pair[1].at - pair[0].at).collect();
        waits.sort_unstable();
        waits
    }

    /// How many changes were acknowledged.
    pub(super) fn changes(&self) -> usize {
        self.samples.len()
    }

    /// The sequence of active controllers.
    pub(super) fn leaders(&self) -> Vec<i32> {
        let mut leaders: Vec<_> = self.samples.iter().map(|sample| sample.leader).collect();
        leaders.dedup();
        leaders
    }
}
