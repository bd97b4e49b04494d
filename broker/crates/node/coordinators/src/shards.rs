//! The shards of an internal topic, which follow partition leadership and share one timer.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, RwLock};

use barnabas_metadata::Image;
use barnabas_metadata::image::{PartitionImage, TopicImage};
use barnabas_partitions::{PartitionKey, Partitions};
use barnabas_runtime::Unpoisoned;
use barnabas_wire::ErrorCode;

use crate::due::DuePartitions;
use crate::schedule::Schedule;
use crate::shard::{LogSettings, Shard, ShardParts};
use crate::state_machine::Core;
use crate::time::CoordinatorTime;

/// The partitions of an internal topic that this broker leads, each with its state.
#[derive(Debug)]
pub(crate) struct Shards<C: Core> {
    topic: &'static str,
    node_id: i32,
    partitions: Arc<Partitions>,
    config: Arc<C::Config>,
    log: LogSettings,
    time: CoordinatorTime,
    schedule: Arc<Schedule>,
    changed: Arc<DuePartitions>,
    by_partition: RwLock<BTreeMap<i32, Arc<Shard<C>>>>,
    applied: Mutex<Applied>,
}

/// The topic as last applied.
#[derive(Debug, Default)]
struct Applied {
    topic: Option<Arc<TopicImage>>,
    /// Whether every led partition has a shard. A log that failed to open may open later without a
    /// metadata change.
    is_complete: bool,
}

impl<C: Core> Shards<C> {
    /// Creates an empty set. [`Self::apply`] adds shards.
    pub(crate) fn new(
        topic: &'static str,
        node_id: i32,
        partitions: Arc<Partitions>,
        config: C::Config,
        log: LogSettings,
    ) -> Self {
        let time = CoordinatorTime::new(Arc::clone(partitions.clock()));
        Self {
            topic,
            node_id,
            partitions,
            config: Arc::new(config),
            log,
            time,
            schedule: Arc::default(),
            changed: Arc::default(),
            by_partition: RwLock::default(),
            applied: Mutex::default(),
        }
    }

    /// Returns the shard of a partition.
    ///
    /// # Errors
    ///
    /// Fails with NOT_COORDINATOR if another broker leads it, or COORDINATOR_LOAD_IN_PROGRESS while
    /// its log is being opened.
    pub(crate) fn get(&self, image: &Image, index: i32) -> Result<Arc<Shard<C>>, ErrorCode> {
        let shards = self.by_partition.read().unpoisoned();
        if let Some(shard) = shards.get(&index) {
            return Ok(Arc::clone(shard));
        }
        let topic = image.topics.by_name(self.topic);
        let partition = topic.and_then(|topic| topic.partition(index));
        if partition.is_some_and(|partition| partition.leader == self.node_id) {
            return Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);
        }
        Err(ErrorCode::NOT_COORDINATOR)
    }

    /// All shards, in order of their partitions.
    pub(crate) fn all(&self) -> Vec<Arc<Shard<C>>> {
        let shards = self.by_partition.read().unpoisoned();
        shards.values().cloned().collect()
    }

    /// Returns the shards of all partitions that this broker leads.
    ///
    /// # Errors
    ///
    /// Fails with COORDINATOR_LOAD_IN_PROGRESS while a log is being opened.
    pub(crate) fn leader_shards(&self, image: &Image) -> Result<Vec<Arc<Shard<C>>>, ErrorCode> {
        let topic = image.topics.by_name(self.topic);
        let partitions = topic.into_iter().flat_map(|topic| topic.partitions.iter());
        let led = partitions.filter(|(_, partition)| partition.leader == self.node_id);
        led.map(|(index, _)| self.get(image, *index)).collect()
    }

    /// The monotonic time passed to the state machines.
    pub(crate) fn now_ms(&self) -> i64 {
        self.time.now_ms()
    }

    /// Unloads all shards and fails their pending requests, so that they do not block shutdown.
    pub(crate) fn stop(&self) {
        for shard in self.all() {
            shard.unload();
        }
    }

    /// Waits until shards have loaded or changed since the last call, and returns their partitions.
    pub(crate) async fn changed(&self) -> BTreeSet<i32> {
        self.changed.take().await
    }

    /// Makes [`Self::changed`] return this partition.
    pub(crate) fn mark_changed(&self, partition: i32) {
        self.changed.add(partition);
    }

    /// Runs the timers of all shards for as long as the broker runs.
    pub(crate) async fn run_timers(&self) {
        loop {
            self.schedule.due(&self.time).await;
            while let Some(partition) = self.schedule.pop_due(self.time.now_ms()) {
                let shards = self.by_partition.read().unpoisoned();
                let shard = shards.get(&partition).cloned();
                drop(shards);
                if let Some(shard) = shard {
                    shard.expire();
                }
            }
        }
    }

    /// Applies leadership changes. Call with every published image, in order, after applying it to
    /// the partitions.
    pub(crate) fn apply(&self, image: &Image) {
        let topic = image.topics.by_name(self.topic);
        let mut applied = self.applied.lock().unpoisoned();
        let unchanged = match (applied.topic.as_ref(), topic) {
            (Some(before), Some(now)) => Arc::ptr_eq(before, now),
            (None, None) => true,
            _ => false,
        };
        if unchanged && applied.is_complete {
            return;
        }
        let mut desired = BTreeMap::new();
        let mut led = 0;
        if let Some(topic) = topic {
            let leads = |partition: &PartitionImage| partition.leader == self.node_id;
            for (index, partition) in topic.partitions.iter().filter(|(_, it)| leads(it)) {
                led += 1;
                let shard = self.shard_for(topic, *index, partition);
                desired.extend(shard.map(|shard| (*index, shard)));
            }
        }
        *applied = Applied { topic: topic.cloned(), is_complete: desired.len() == led };
        let mut shards = self.by_partition.write().unpoisoned();
        let before = std::mem::replace(&mut *shards, desired.clone());
        drop(shards);
        for (index, shard) in before {
            if !desired.get(&index).is_some_and(|current| Arc::ptr_eq(current, &shard)) {
                shard.unload();
            }
        }
        for shard in desired.values() {
            shard.start_loading();
        }
    }

    /// Reuses a partition's shard if leadership was continuous, or creates a new shard. Returns
    /// `None` while the log is not open.
    fn shard_for(
        &self,
        topic: &TopicImage,
        index: i32,
        partition: &PartitionImage,
    ) -> Option<Arc<Shard<C>>> {
        let key = PartitionKey { topic: topic.id, partition: index };
        let shards = self.by_partition.read().unpoisoned();
        if let Some(shard) = shards.get(&index)
            && shard.is_current(&key)
        {
            return Some(Arc::clone(shard));
        }
        drop(shards);
        let replica = self.partitions.get(&key)?;
        Some(Arc::new(Shard::new(ShardParts {
            replica,
            leader_epoch: partition.leader_epoch,
            config: Arc::clone(&self.config),
            log: self.log,
            waiters: Arc::clone(&self.partitions.waiters),
            time: self.time.clone(),
            schedule: Arc::clone(&self.schedule),
            changed: Arc::clone(&self.changed),
        })))
    }
}
