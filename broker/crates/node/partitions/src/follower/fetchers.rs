//! Assigns followed partitions to fetchers (`kafka.server.ReplicaFetcherManager`).

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use barnabas_metadata::Image;
use barnabas_metadata::image::{ImageChanges, TopicChange};
use barnabas_replication::{Backoff, FetchPosition, Fetcher, FetcherScale};
use barnabas_runtime::{DiskMutex, Unpoisoned, machine};
use barnabas_wire::Uuid;
use tokio::sync::{Notify, Semaphore};

use super::ReplicaSettings;
use crate::{PartitionKey, Partitions, Replica};

/// Initial backoff after a failed fetch, in milliseconds. Shorter than Kafka's fixed
/// `replica.fetch.backoff.ms`, because a new leader is usually ready moments later and acks=all
/// waits for its followers.
const BACKOFF_FIRST_MS: i64 = 20;
/// Maximum partitions per fetcher that load their state from the bucket at a time.
const BOOTSTRAPS_MAX: usize = 16;

/// Shared by the fetchers of one source broker. `None` while `num.replica.fetchers` is set.
type SharedScale = Arc<Mutex<Option<FetcherScale>>>;

/// One of the fetchers for a source broker.
#[derive(Debug)]
pub struct FetchSource {
    /// The id of the broker that leads the fetched partitions.
    pub broker: i32,
    /// Index among the source broker's fetchers.
    pub index: usize,
    scale: SharedScale,
    core: DiskMutex<Fetcher<PartitionKey>>,
    /// Notified when the partitions or the broker's registration change.
    pub changed: Notify,
    /// Held while a partition loads its state from the bucket.
    pub bootstraps: Semaphore,
}

impl FetchSource {
    /// Locks the fetcher's state machine.
    pub fn core(&self) -> MutexGuard<'_, Fetcher<PartitionKey>> {
        self.core.lock().unpoisoned()
    }

    /// Accesses the source broker's scale, unless `num.replica.fetchers` is set.
    pub fn scale<T>(&self, access: impl FnOnce(&mut FetcherScale) -> T) -> Option<T> {
        self.scale.lock().unpoisoned().as_mut().map(access)
    }
}

/// All fetchers of this broker, bounded by the number of brokers. Fetchers without partitions stay
/// idle.
#[derive(Debug)]
pub struct Fetchers {
    backoff: Backoff,
    initial_scale: FetcherScale,
    state: DiskMutex<Sources>,
    /// Notified when a new source needs a task.
    started: Notify,
    skips_uploaded: AtomicBool,
}

#[derive(Debug)]
struct Sources {
    /// `num.replica.fetchers`.
    per_source: Option<usize>,
    scales: BTreeMap<i32, SharedScale>,
    sources: BTreeMap<(i32, usize), Arc<FetchSource>>,
    assigned: BTreeMap<PartitionKey, Arc<FetchSource>>,
    new: Vec<Arc<FetchSource>>,
}

impl Fetchers {
    /// Creates an empty set. [`Fetchers::apply`] adds fetchers.
    #[must_use]
    pub fn new(settings: &ReplicaSettings) -> Self {
        let longest_ms = settings.backoff_ms.max(BACKOFF_FIRST_MS);
        let state = Sources {
            per_source: settings.fetchers,
            scales: BTreeMap::new(),
            sources: BTreeMap::new(),
            assigned: BTreeMap::new(),
            new: Vec::new(),
        };
        Self {
            backoff: Backoff { first_ms: BACKOFF_FIRST_MS, longest_ms },
            initial_scale: FetcherScale::new(
                settings.fetch_max_bytes,
                settings.response_max_bytes,
                machine::cores(),
            ),
            state: DiskMutex::new(state),
            started: Notify::new(),
            skips_uploaded: AtomicBool::new(true),
        }
    }

    /// Applies `follower.fetch.last.tiered.offset.enable`.
    pub fn set_skips_uploaded(&self, skips: bool) {
        self.skips_uploaded.store(skips, Ordering::Relaxed);
    }

    /// Whether a new replica of this partition copies only what is not uploaded yet (KIP-1023).
    #[must_use]
    pub fn skips_uploaded(&self, replica: &Replica) -> bool {
        self.skips_uploaded.load(Ordering::Relaxed)
            && replica.log.config().local_retention.is_some()
    }

    /// Redistributes partitions over `per_source` fetchers per broker. Surplus fetchers stay idle.
    /// With `None`, the number follows the load.
    pub fn resize(&self, partitions: &Partitions, per_source: Option<usize>) {
        let mut state = self.state();
        if state.per_source == per_source {
            return;
        }
        state.per_source = per_source;
        for scale in state.scales.values() {
            *scale.lock().unpoisoned() = per_source.is_none().then_some(self.initial_scale);
        }
        let per_source = per_source.unwrap_or(1);
        let moved = state.assigned.iter();
        let moved = moved.filter(|(key, source)| source.index != fetcher_index(key, per_source));
        let moved: Vec<PartitionKey> = moved.map(|(key, _)| *key).collect();
        self.reassign(&mut state, partitions, moved);
    }

    /// Reassigns a fetcher's partitions after its scale has changed. Call between its rounds.
    /// Paused partitions stay, because a move would end their backoff or throttling.
    pub fn rebalance(&self, partitions: &Partitions, source: &FetchSource) {
        let mut state = self.state();
        let moved = source.core().fetching().collect();
        self.reassign(&mut state, partitions, moved);
    }

    /// How many fetchers have partitions to fetch.
    #[must_use]
    pub fn in_use(&self) -> usize {
        let state = self.state();
        state.sources.values().filter(|source| source.core().counts().0 > 0).count()
    }

    /// Follows the leaders in `image`. Call with every published image in order, after the
    /// partitions have applied it.
    pub fn apply(&self, partitions: &Partitions, image: &Image, changes: &ImageChanges) {
        let mut state = self.state();
        for (id, change) in &changes.topics {
            let topic = Uuid(*id);
            match change {
                TopicChange::Removed(removed) => {
                    for partition in removed.partitions.keys() {
                        state.unfollow(&PartitionKey { topic, partition: *partition });
                    }
                }
                TopicChange::Changed(changed) => {
                    for partition in changed {
                        let key = PartitionKey { topic, partition: *partition };
                        let replica = partitions.get(&key);
                        match replica.and_then(|replica| replica.following()) {
                            Some((leader, position)) => {
                                self.follow(&mut state, key, leader.0, position);
                            }
                            None => state.unfollow(&key),
                        }
                    }
                }
            }
        }
        for source in state.sources.values() {
            if changes.brokers.contains(&source.broker)
                && image.cluster.broker(source.broker).is_some()
            {
                source.core().retry_now();
                source.changed.notify_one();
            }
        }
    }

    /// Follows replicas from their current positions, which must not have been sent yet.
    pub fn refollow(&self, partitions: &Partitions, keys: Vec<PartitionKey>) {
        self.reassign(&mut self.state(), partitions, keys);
    }

    /// Stops fetching the partitions of failed log directories. A fetch session would otherwise
    /// keep reporting an idle partition as caught up.
    pub fn unfollow_offline(&self, partitions: &Partitions) {
        let mut state = self.state();
        for replica in partitions.all().iter().filter(|replica| replica.is_offline()) {
            state.unfollow(&replica.key);
        }
    }

    /// How many partitions could not be fetched and wait for another leader epoch.
    #[must_use]
    pub fn failed(&self) -> usize {
        let state = self.state();
        state.sources.values().map(|source| source.core().counts().1).sum()
    }

    /// All current sources. [`Fetchers::new_sources`] returns those added later.
    #[must_use]
    pub fn sources(&self) -> Vec<Arc<FetchSource>> {
        let mut state = self.state();
        state.new.clear();
        state.sources.values().cloned().collect()
    }

    /// Waits for newly added sources.
    pub async fn new_sources(&self) -> Vec<Arc<FetchSource>> {
        self.started.notified().await;
        std::mem::take(&mut self.state().new)
    }

    fn reassign(&self, state: &mut Sources, partitions: &Partitions, keys: Vec<PartitionKey>) {
        for key in keys {
            state.unfollow(&key);
            let replica = partitions.get(&key);
            if let Some((leader, position)) = replica.and_then(|replica| replica.following()) {
                self.follow(state, key, leader.0, position);
            }
        }
    }

    fn follow(&self, state: &mut Sources, key: PartitionKey, leader: i32, position: FetchPosition) {
        let initial = state.per_source.is_none().then_some(self.initial_scale);
        let scale = state.scales.entry(leader).or_insert_with(|| Arc::new(Mutex::new(initial)));
        let index = match (state.per_source, state.assigned.get(&key)) {
            (Some(per_source), _) => fetcher_index(&key, per_source),
            (None, Some(existing)) if existing.broker == leader => existing.index,
            (None, _) => scale.lock().unpoisoned().as_mut().map_or(0, FetcherScale::assign),
        };
        let source = match state.sources.get(&(leader, index)) {
            Some(existing) => Arc::clone(existing),
            None => {
                let source = Arc::new(FetchSource {
                    broker: leader,
                    index,
                    scale: Arc::clone(scale),
                    core: DiskMutex::new(Fetcher::new(self.backoff)),
                    changed: Notify::new(),
                    bootstraps: Semaphore::new(BOOTSTRAPS_MAX),
                });
                state.sources.insert((leader, index), Arc::clone(&source));
                state.new.push(Arc::clone(&source));
                self.started.notify_one();
                source
            }
        };
        if state.assigned.get(&key).is_none_or(|existing| !Arc::ptr_eq(existing, &source)) {
            state.unfollow(&key);
            state.assigned.insert(key, Arc::clone(&source));
        }
        source.core().follow(key, position);
        source.changed.notify_one();
    }

    fn state(&self) -> MutexGuard<'_, Sources> {
        self.state.lock().unpoisoned()
    }
}

impl Sources {
    fn unfollow(&mut self, key: &PartitionKey) {
        if let Some(source) = self.assigned.remove(key) {
            source.core().unfollow(key);
            source.changed.notify_one();
        }
    }
}

/// The stable fetcher index of a partition.
fn fetcher_index(key: &PartitionKey, fetchers: usize) -> usize {
    let bytes = key.topic.0.into_iter().map(u32::from);
    let sum = bytes.fold(0_u32, |sum, byte| sum.wrapping_mul(31).wrapping_add(byte));
    sum.wrapping_add(key.partition.unsigned_abs()) as usize % fetchers
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fetcher_index_wraps_on_overflow() {
        // The hash exceeds `u32::MAX` when the last byte is added.
        let topic = Uuid([0, 0, 0, 0, 0, 0, 0, 0, 0, 4, 26, 0, 19, 29, 24, 255]);
        assert_eq!(fetcher_index(&PartitionKey { topic, partition: 0 }, 1_000), 251);
    }
}
