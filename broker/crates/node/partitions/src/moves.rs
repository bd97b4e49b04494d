//! Registry of replica moves between log directories.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::Duration;

use barnabas_runtime::Unpoisoned;
use barnabas_storage::Log;
use barnabas_storage::directory::TopicPartition;

use crate::{LogDir, PartitionKey, Replica};

/// Maximum number of preferred directories stored for replicas that do not exist yet.
const PREFERRED_MAX: usize = 10_000;
/// Approximate maximum throttling pause before a new rate or a cancellation takes effect.
const PACE_MAX: Duration = Duration::from_secs(5);

/// The moves in progress.
#[derive(Debug)]
pub(crate) struct Moves {
    moves: Mutex<BTreeMap<PartitionKey, Arc<Move>>>,
    /// Preferred directories of replicas that do not exist yet.
    preferred: Mutex<BTreeMap<TopicPartition, PathBuf>>,
    /// `replica.alter.log.dirs.io.max.bytes.per.second`.
    rate: AtomicI64,
    /// Set during shutdown. Future replicas are kept.
    stopping: AtomicBool,
}

impl Default for Moves {
    fn default() -> Self {
        Self {
            moves: Mutex::default(),
            preferred: Mutex::default(),
            rate: AtomicI64::new(i64::MAX),
            stopping: AtomicBool::new(false),
        }
    }
}

/// One replica's move.
#[derive(Debug)]
pub(super) struct Move {
    pub(super) replica: Arc<Replica>,
    pub(super) target: Arc<LogDir>,
    pub(super) copy: OnceLock<Log>,
    /// The copy is in the log's own log directory.
    pub(super) is_in_place: bool,
    is_cancelled: AtomicBool,
}

impl Moves {
    /// Cancels a replica's move, which removes the copy.
    pub(super) fn cancel(&self, key: &PartitionKey) {
        if let Some(moving) = self.active().remove(key) {
            moving.cancel();
        }
    }

    /// Registers a copy that a repair makes beside the log, unless the replica is being moved.
    pub(super) fn start_in_place(&self, replica: &Arc<Replica>) -> Option<Arc<Move>> {
        let mut moves = self.active();
        let Entry::Vacant(entry) = moves.entry(replica.key) else { return None };
        Some(Arc::clone(entry.insert(Arc::new(Move::new(Arc::clone(replica), replica.dir())))))
    }

    /// The size of the logs that are being copied into `dir`.
    pub(super) fn bytes_bound_for(&self, dir: &Arc<LogDir>) -> u64 {
        let mut moves: Vec<_> = self.active().values().cloned().collect();
        moves.retain(|moving| Arc::ptr_eq(&moving.target, dir));
        moves.iter().map(|moving| moving.replica.log.size()).sum()
    }

    pub(super) fn finish(&self, moving: &Arc<Move>) {
        let (mut moves, key) = (self.active(), &moving.replica.key);
        if moves.get(key).is_some_and(|current| Arc::ptr_eq(current, moving)) {
            moves.remove(key);
        }
    }

    /// Suspends all moves until restart.
    pub(super) fn stop(&self) {
        self.stopping.store(true, Ordering::SeqCst);
    }

    pub(super) fn is_stopping(&self) -> bool {
        self.stopping.load(Ordering::SeqCst)
    }

    pub(super) fn set_rate(&self, bytes_per_second: i64) {
        self.rate.store(bytes_per_second, Ordering::Relaxed);
    }

    pub(super) fn prefer(&self, partition: &TopicPartition, path: &Path) {
        let mut preferred = self.preferred();
        if preferred.len() < PREFERRED_MAX || preferred.contains_key(partition) {
            preferred.insert(partition.clone(), path.to_path_buf());
        }
    }

    /// The next throttling pause for `bytes`, and the bytes that it does not cover.
    pub(super) fn pace(&self, bytes: u64) -> (Duration, u64) {
        let rate = self.rate.load(Ordering::Relaxed);
        if rate == i64::MAX {
            return (Duration::ZERO, 0);
        }
        let share = rate.max(1) as f64 / self.active().len().max(1) as f64;
        let paid = bytes.min((share * PACE_MAX.as_secs_f64()).ceil() as u64);
        (Duration::from_secs_f64(paid as f64 / share), bytes - paid)
    }

    pub(super) fn active(&self) -> MutexGuard<'_, BTreeMap<PartitionKey, Arc<Move>>> {
        self.moves.lock().unpoisoned()
    }

    pub(super) fn preferred(&self) -> MutexGuard<'_, BTreeMap<TopicPartition, PathBuf>> {
        self.preferred.lock().unpoisoned()
    }
}

impl Move {
    pub(super) fn new(replica: Arc<Replica>, target: Arc<LogDir>) -> Self {
        let (is_in_place, is_cancelled) = (replica.is_in(&target), AtomicBool::new(false));
        Self { replica, target, copy: OnceLock::new(), is_in_place, is_cancelled }
    }

    pub(super) fn cancel(&self) {
        self.is_cancelled.store(true, Ordering::SeqCst);
    }

    pub(super) fn is_cancelled(&self) -> bool {
        self.is_cancelled.load(Ordering::SeqCst)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rate_change_applies_to_remaining_pause() {
        let moves = Moves::default();
        moves.set_rate(1_000);
        assert_eq!(moves.pace(1_005_000), (PACE_MAX, 1_000_000));
        moves.set_rate(1_000_000);
        assert_eq!(moves.pace(1_000_000), (Duration::from_secs(1), 0));
        moves.set_rate(i64::MAX);
        assert_eq!(moves.pace(1_000_000), (Duration::ZERO, 0));
    }
}
