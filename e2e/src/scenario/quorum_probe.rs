//! Somebody who changes metadata all the time and looks at the quorum: a change is acknowledged
//! only when a majority of the voters has it.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use barnabas_runtime::Unpoisoned;
use barnabas_testkit::error::{Context, Failure, Result};
use barnabas_testkit::kafka::Connection;

use crate::scenario::context::Stage;

/// The topic whose config is changed.
const TOPIC: &str = "witness";
/// Between two changes.
const PAUSE: Duration = Duration::from_millis(20);
/// How long a change may take before it is tried again.
const ANSWER_MAX: Duration = Duration::from_secs(5);

/// The quorum, right after a change of metadata was acknowledged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Sight {
    /// When it was seen.
    pub at: Instant,
    /// Who votes.
    pub voters: BTreeSet<i32>,
    /// The active controller.
    pub leader: i32,
}

/// A witness at work.
pub(super) struct Witness {
    shared: Arc<Shared>,
    thread: JoinHandle<()>,
}

#[derive(Default)]
struct Shared {
    is_over: AtomicBool,
    sights: Mutex<Vec<Sight>>,
}

impl Shared {
    fn sights(&self) -> MutexGuard<'_, Vec<Sight>> {
        self.sights.lock().unpoisoned()
    }
}

impl Witness {
    /// Begins to change metadata through the broker at this address.
    ///
    /// # Errors
    /// When it cannot be done even once.
    pub(super) fn start(address: &str) -> Result<Self> {
        let mut connection = Connection::open(address)?;
        connection.create_replicated(TOPIC, 1, 3, &[])?;
        let shared = Arc::new(Shared::default());
        let (address, theirs) = (address.to_owned(), Arc::clone(&shared));
        let thread = std::thread::spawn(move || witness(&address, &theirs));
        Ok(Self { shared, thread })
    }

    /// Waits until something holds of who votes.
    ///
    /// # Errors
    /// When it does not within `limit`.
    pub(super) fn until(
        &self,
        stage: &Stage<'_>,
        what: &str,
        limit: Duration,
        holds: impl Fn(&BTreeSet<i32>) -> bool,
    ) -> Result<()> {
        let look = || match self.shared.sights().last() {
            Some(sight) if holds(&sight.voters) => Ok(true),
            last => Err(Failure::new(format!("{last:?}"))),
        };
        stage.kubernetes.until(what, limit, look).map(|_| ())
    }

    /// Ends, and returns all that was seen.
    ///
    /// # Errors
    /// When nothing was.
    pub(super) fn finish(self) -> Result<Testimony> {
        self.shared.is_over.store(true, Ordering::Relaxed);
        self.thread.join().map_err(|_| Failure::new("the witness panicked"))?;
        let sights = std::mem::take(&mut *self.shared.sights());
        sights.first().context("no change of metadata was acknowledged")?;
        Ok(Testimony { sights })
    }
}

fn witness(address: &str, shared: &Shared) {
    let mut connection = None;
    let mut number = 0;
    while !shared.is_over.load(Ordering::Relaxed) {
        number += 1;
        match look(&mut connection, address, number) {
            Ok(sight) => shared.sights().push(sight),
            // What is missing is what takes long: the verdict says how long.
            Err(_) => connection = None,
        }
        std::thread::sleep(PAUSE);
    }
}

fn look(kept: &mut Option<Connection>, address: &str, number: u64) -> Result<Sight> {
    let connection = match kept {
        Some(connection) => connection,
        None => kept.insert(Connection::open(address)?),
    };
    connection.answer_within(ANSWER_MAX)?;
    let retention = (3_600_000 + number).to_string();
    connection.set_topic_config(TOPIC, "retention.ms", &retention)?;
    let quorum = connection.quorum()?;
    let voters = quorum.voters.into_iter().map(|(id, _)| id).collect();
    Ok(Sight { at: Instant::now(), voters, leader: quorum.leader })
}

/// What a witness has seen.
pub(super) struct Testimony {
    sights: Vec<Sight>,
}

impl Testimony {
    /// The longest time without an acknowledged change of metadata.
    pub(super) fn longest_wait(&self) -> Duration {
        self.waits().last().copied().unwrap_or_default()
    }

    /// The median of such times: how fast the machine is.
    pub(super) fn usual_wait(&self) -> Duration {
        let waits = self.waits();
        waits.get(waits.len() / 2).copied().unwrap_or_default()
    }

    /// The times between two acknowledged changes, from the shortest to the longest.
    fn waits(&self) -> Vec<Duration> {
        let pairs = self.sights.windows(2);
        let mut waits: Vec<Duration> = pairs.map(|pair| pair[1].at - pair[0].at).collect();
        waits.sort_unstable();
        waits
    }

    /// How many changes were acknowledged.
    pub(super) fn changes(&self) -> usize {
        self.sights.len()
    }

    /// Who was active, one after the other.
    pub(super) fn leaders(&self) -> Vec<i32> {
        let mut leaders: Vec<_> = self.sights.iter().map(|sight| sight.leader).collect();
        leaders.dedup();
        leaders
    }
}
