//! Manages this broker's partitions and applies metadata changes to them.

mod added;
mod loss;
mod open;
mod removal;
mod replica_map;
mod resolve;
mod rounds;
mod unopened;

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock};

use barnabas_metadata::image::{
    ConfigResourceType, ImageChanges, LeaderRecoveryState, PartitionImage, REMOVED_DIR,
    TopicChange, TopicImage, toggle_unavailable,
};
use barnabas_metadata::{Image, LiveConfig};
use barnabas_metrics::Metrics;
use barnabas_replication::{
    Config, LeaderEpoch, Metadata, NodeId, PartitionEpoch, RecoveryState, RoleChange,
};
use barnabas_runtime::{Clock, Unpoisoned, machine};
use barnabas_storage::directory::{OffsetCheckpoint, TopicPartition};
use barnabas_storage::{Log, LogError};
use barnabas_wire::Uuid;
use removal::{Removal, purge_checkpoints};
use replica_map::ReplicaMap;
use resolve::Resolver;
use tokio::sync::Notify;
use unopened::Unopened;

use crate::moves::Moves;
use crate::{
    Assignments, Cleaner, CleanerSettings, DamagedReplicas, ImageBrokers, IsrChanges, LogDir,
    PartitionKey, RemoteLog, Replica, Settings, UsageLimits, Waiters,
};

/// The partitions of one broker.
#[derive(Debug)]
pub struct Partitions {
    node_id: i32,
    clock: Arc<dyn Clock>,
    /// The properties file: the defaults of topic configs.
    static_config: Arc<LiveConfig>,
    replication: Config,
    dirs: Vec<Arc<LogDir>>,
    /// Log directories that could not be opened.
    pub(super) absent: Vec<PathBuf>,
    replicas: ReplicaMap,
    /// Settings shared by all topics without config overrides.
    shared_settings: Mutex<Option<Arc<Settings>>>,
    /// The broker's metrics.
    pub metrics: Arc<Metrics>,
    /// ISR changes to send to the controller.
    pub isr_changes: IsrChanges,
    /// Directory assignments to send to the controller.
    pub assignments: Assignments,
    /// Compaction.
    pub cleaner: Cleaner,
    /// Damage, its repair, and requested verifications.
    pub damage: Arc<DamagedReplicas>,
    /// The tenants' usage and its limits.
    pub usage: Arc<UsageLimits>,
    /// Replica moves between log directories.
    pub(super) moves: Moves,
    /// Partitions without a log.
    unopened: Unopened,
    /// Every log found at startup is open or known to be unusable.
    has_started: AtomicBool,
    /// Held while logs are opened or removed.
    pub(super) opening: tokio::sync::Mutex<()>,
    /// Set during shutdown, when no more logs are opened.
    pub(super) closing: AtomicBool,
    /// The metadata names the directory of each replica (KIP-858).
    assigns_directories: AtomicBool,
    /// Notified when a follower's log start offset or a partition's leadership changes.
    pub(super) starts_moved: Notify,
    /// Requests that wait for partitions.
    pub waiters: Arc<Waiters>,
    pub(super) remote_log: OnceLock<Box<dyn RemoteLog>>,
}

impl Partitions {
    /// Creates an empty set. [`Partitions::apply`] adds partitions.
    #[must_use]
    pub fn new(
        replication: Config,
        clock: Arc<dyn Clock>,
        static_config: Arc<LiveConfig>,
        dirs: Vec<Arc<LogDir>>,
        absent: Vec<PathBuf>,
        metrics: Arc<Metrics>,
    ) -> Self {
        Self {
            node_id: replication.node.0,
            cleaner: Cleaner::new(CleanerSettings::new(&static_config)),
            damage: Arc::new(DamagedReplicas::new(Arc::clone(&metrics))),
            usage: Arc::new(UsageLimits::new(Arc::clone(&metrics))),
            waiters: Arc::new(Waiters::new(Arc::clone(&clock))),
            clock,
            static_config,
            replication,
            dirs,
            absent,
            replicas: ReplicaMap::default(),
            shared_settings: Mutex::default(),
            metrics,
            isr_changes: IsrChanges::default(),
            starts_moved: Notify::new(),
            assignments: Assignments::default(),
            moves: Moves::default(),
            unopened: Unopened::default(),
            has_started: AtomicBool::new(false),
            opening: tokio::sync::Mutex::default(),
            closing: AtomicBool::new(false),
            assigns_directories: AtomicBool::new(false),
            remote_log: OnceLock::new(),
        }
    }

    /// The local replica of a partition.
    #[must_use]
    pub fn get(&self, key: &PartitionKey) -> Option<Arc<Replica>> {
        self.replicas.get(key)
    }

    /// Looks up a local replica by topic name.
    #[must_use]
    pub fn by_name(&self, image: &Image, topic: &str, partition: i32) -> Option<Arc<Replica>> {
        let topic = image.topics.by_name(topic)?.id;
        self.get(&PartitionKey { topic, partition })
    }

    /// The number of local replicas.
    #[must_use]
    pub fn count(&self) -> usize {
        self.replicas.count()
    }

    /// All local replicas, sorted by key.
    #[must_use]
    pub fn all(&self) -> Vec<Arc<Replica>> {
        self.replicas.all()
    }

    /// Hashes one offset per partition of a log directory, to detect changes without naming them.
    pub(super) fn digest(
        &self,
        dir: &Arc<LogDir>,
        offset_of: impl Fn(&Replica) -> Option<i64>,
    ) -> u64 {
        let replicas = self.all();
        let mut hasher = DefaultHasher::new();
        for replica in replicas.iter().filter(|replica| replica.is_in(dir)) {
            (replica.key, offset_of(replica)).hash(&mut hasher);
        }
        hasher.finish()
    }

    /// The log directories.
    #[must_use]
    pub fn dirs(&self) -> &[Arc<LogDir>] {
        &self.dirs
    }

    /// Log directories that could not be opened: the partitions in them are not known.
    #[must_use]
    pub fn absent_dirs(&self) -> &[PathBuf] {
        &self.absent
    }

    /// `replica.lag.time.max.ms`.
    #[must_use]
    pub fn replica_lag_time_max_ms(&self) -> i64 {
        self.replication.replica_lag_time_max_ms
    }

    /// Cordons the listed log directories; `*` matches all (KIP-1066).
    pub fn set_cordoned(&self, cordoned: &[String]) {
        for dir in &self.dirs {
            let matches_dir = |entry: &String| entry == "*" || dir.path == Path::new(entry);
            dir.set_cordoned(cordoned.iter().any(matches_dir));
        }
    }

    pub(super) fn is_closing(&self) -> bool {
        self.closing.load(Ordering::SeqCst)
    }

    fn has_started(&self) -> bool {
        self.has_started.load(Ordering::Relaxed)
    }

    pub(super) fn assigns_directories(&self) -> bool {
        self.assigns_directories.load(Ordering::Relaxed)
    }

    /// The clock from which the partitions read the time.
    #[must_use]
    pub fn clock(&self) -> &Arc<dyn Clock> {
        &self.clock
    }

    /// Applies a metadata image: opens and removes logs, and updates roles and settings. Disk I/O
    /// runs on the log directories' threads.
    ///
    /// Call with every published image in order.
    pub async fn apply(self: &Arc<Self>, image: &Image, changes: &ImageChanges) {
        self.dirs.iter().for_each(|dir| rounds::start(self, dir));
        let version = image.features.metadata_version_or_oldest();
        let assigns = version.supports_directory_assignment();
        self.assigns_directories.store(assigns, Ordering::Relaxed);
        let mut resolver = Resolver::new(image, self.node_id, &self.static_config);
        // Settings come first, so that a new leader of a linked topic is already read-only.
        self.apply_configs(image, changes, &mut resolver);
        let (mut opening, mut removals) = (Vec::new(), Vec::new());
        for change in changes.topics.values() {
            if let TopicChange::Removed(topic) = change {
                removals.extend(self.retire_topic(topic));
            }
        }
        for (id, change) in &changes.topics {
            let TopicChange::Changed(partitions) = change else { continue };
            let Some(topic) = image.topics.by_id(Uuid(*id)) else { continue };
            for number in partitions {
                if let Some(partition) = topic.partition(*number) {
                    let key = PartitionKey { topic: topic.id, partition: *number };
                    if partition.replicas.contains(&self.node_id) {
                        self.apply_partition(topic, key, partition, &mut resolver, &mut opening);
                    } else {
                        removals.extend(self.retire(&key));
                    }
                }
            }
        }
        self.remove_all(removals).await;
        self.open_all(opening).await;
        if !changes.brokers.is_empty() {
            self.brokers_changed(&ImageBrokers(image));
        }
    }

    /// Resigns all leaderships. Call after the last image has been applied.
    pub fn step_down(&self) {
        self.all().iter().for_each(|replica| Self::resign_leadership(replica));
    }

    /// Whether any partition failed to open and should be retried.
    #[must_use]
    pub fn has_open_failures(&self) -> bool {
        self.unopened.have_failed()
    }

    /// The partitions that failed to open, as changes that make [`Partitions::apply`] retry them.
    #[must_use]
    pub fn failed_changes(&self) -> ImageChanges {
        let mut topics: BTreeMap<[u8; 16], BTreeSet<i32>> = BTreeMap::new();
        for key in self.unopened.failed() {
            topics.entry(key.topic.0).or_default().insert(key.partition);
        }
        let topics =
            topics.into_iter().map(|(id, partition_ids)| (id, TopicChange::Changed(partition_ids)));
        ImageChanges { topics: topics.collect(), ..ImageChanges::default() }
    }

    /// Records that the applied metadata includes this process's registration, so it is current.
    pub fn set_started(&self) {
        self.has_started.store(true, Ordering::Relaxed);
    }

    /// Renames the directories of unassigned partitions as strays. Call once, after
    /// [`Partitions::set_started`].
    pub async fn remove_strays(self: &Arc<Self>) {
        self.prune_checkpoints().await;
        // The source of an interrupted move may be in an offline directory.
        let are_all_online =
            self.absent.is_empty() && self.dirs.iter().all(|dir| !dir.is_offline());
        // The future replica of a log that did not open may be the last copy of its records.
        let unopened = self.unopened.pending();
        for dir in &self.dirs {
            self.mark_in_use(dir).await;
            let (all, at) = (Arc::clone(self), Arc::clone(dir));
            // Maintenance repeats a rejected job.
            let _ = dir.threads.run(move || all.remove_old_journals(&at)).await;
            let futures =
                if are_all_online { dir.unclaimed_futures(&unopened) } else { BTreeMap::new() };
            for path in futures.into_values() {
                let disk = Arc::clone(&dir.disk);
                let removed = dir.threads.run(move || disk.remove_dir(&path)).await;
                if let Ok(Err(error)) = removed {
                    tracing::error!(%error, "failed to remove a future replica");
                }
            }
            // A stray frees no space, and its entries without a directory would look like a loss.
            if dir.checkpoints.has_unwritten() {
                continue;
            }
            let strays = dir.unclaimed();
            for partition in strays.keys() {
                dir.checkpoints.remove(partition);
            }
            purge_checkpoints(dir).await;
            for (partition, path) in strays {
                let target = dir.path.join(partition.stray_directory(machine::random()));
                let disk = Arc::clone(&dir.disk);
                let moved = dir.threads.run(move || disk.rename(&path, &target)).await;
                match moved {
                    Ok(Ok(())) => tracing::warn!(
                        topic = %partition.topic,
                        partition = partition.partition,
                        "marked a partition as stray: it is not assigned to this broker"
                    ),
                    Ok(Err(error)) => tracing::error!(%error, "failed to rename a stray partition"),
                    Err(error) => tracing::error!(%error, "failed to rename a stray partition"),
                }
            }
        }
    }

    /// Removes the journals of earlier processes, unless they name a log that is assigned but not
    /// open. They stay until this process is registered, since they decide what it reports.
    pub(super) fn remove_old_journals(&self, dir: &Arc<LogDir>) {
        let Some(named) = dir.old_journals.partitions() else { return };
        if !self.has_started() || dir.is_offline() || !named.is_disjoint(&self.unopened.pending()) {
            return;
        }
        let removed = self
            .store_bounds(dir, &named)
            .and_then(|is_stored| if is_stored { Ok(dir.old_journals.remove()?) } else { Ok(()) });
        if let Err(error) = removed {
            tracing::warn!(dir = %dir.path.display(), %error, "failed to remove an old journal");
            error.disk().inspect(|error| dir.handle_disk_error(error));
        }
    }

    /// Stores what only old journals know of the `named` logs: their start, and that their end is
    /// durable. Damage below that end would otherwise pass for a torn tail after the next crash.
    /// Returns `false` if a concurrent change has outdated the checkpoint.
    fn store_bounds(
        &self,
        dir: &Arc<LogDir>,
        named: &BTreeSet<TopicPartition>,
    ) -> Result<bool, LogError> {
        let (revision, mut replicas) = (dir.checkpoints.begin(), self.all());
        replicas.retain(|replica| replica.is_in(dir) && named.contains(replica.log.partition()));
        let logs = || replicas.iter().map(|replica| &replica.log);
        let unflushed = Vec::from_iter(logs().filter(|it| it.recovery_point() < it.end_offset()));
        if dir.prefers_volume_sync(unflushed.len()) {
            unflushed.iter().try_for_each(|log| log.finish_writes())?;
            dir.sync_volume()?;
        }
        unflushed.iter().try_for_each(|log| log.flush_all())?;
        logs().try_for_each(Log::store_list)?;
        let points = Vec::from_iter(logs().map(|log| (log.partition(), log.recovery_point())));
        let entries = points.iter().map(|(log, point)| ((*log).clone(), Some(*point)));
        dir.checkpoints.store(revision, OffsetCheckpoint::RecoveryPoint, entries)?;
        Ok(points.iter().all(|(log, it)| dir.checkpoints.offsets_for(log).recovery_point >= *it))
    }

    /// The id of this broker.
    #[must_use]
    pub fn node_id(&self) -> i32 {
        self.node_id
    }

    /// Marks a directory as in use even if it has no logs.
    async fn mark_in_use(&self, dir: &Arc<LogDir>) {
        if !dir.has_shutdown_marker() && !dir.checkpoints.were_absent() {
            return;
        }
        let at = Arc::clone(dir);
        let prepare = move || at.remove_shutdown_marker().and_then(|()| at.checkpoints.create());
        if let Ok(Err(error)) = dir.threads.run(prepare).await {
            tracing::error!(%error, "failed to mark a log directory as in use");
            dir.handle_disk_error(&error);
        }
    }

    /// Interrupts the requests waiting on a failed directory's partitions. The controller moves
    /// their leadership.
    pub(super) fn on_dir_offline(&self, dir: &Arc<LogDir>) {
        for replica in self.all() {
            if replica.is_in(dir) {
                drop(replica.lock_and_notify());
                replica.interrupt_produces();
            }
        }
    }

    /// Reports a log that failed in a healthy directory, so that the controller takes the replica
    /// offline.
    pub(super) fn report_failed(&self, replica: &Replica) {
        tracing::error!(partition = %replica.key, "the log has failed: restart the broker");
        if self.assigns_directories() {
            self.assignments.enqueue_unavailable(replica.key, replica.dir().id);
        }
    }

    /// Whether `id` is one of this broker's log directories, or leaves the choice to it.
    fn is_own_dir(&self, id: Uuid) -> bool {
        (id.is_reserved_dir() && id != Uuid::LOST_DIR) || self.dirs.iter().any(|dir| dir.id == id)
    }

    fn apply_partition(
        &self,
        topic: &Arc<TopicImage>,
        key: PartitionKey,
        partition: &Arc<PartitionImage>,
        resolver: &mut Resolver<'_>,
        opening: &mut Vec<open::Opening>,
    ) {
        self.unopened.retry(&key);
        let assigned = partition.directory(self.node_id);
        let unavailable = assigned.map(toggle_unavailable).filter(|id| self.is_own_dir(*id));
        match self.get(&key) {
            Some(replica) => {
                // The log was opened while the report of an earlier failure was in flight.
                let is_lost = matches!(assigned, Some(Uuid::LOST_DIR | REMOVED_DIR));
                if (is_lost || unavailable.is_some()) && !replica.log.has_failed() {
                    self.assignments.enqueue(key, replica.dir().id);
                }
                self.apply_role(&replica, partition);
            }
            None => opening.push(open::Opening {
                key,
                topic: Arc::clone(&topic.name),
                directory: unavailable.or(assigned),
                is_unavailable: unavailable.is_some(),
                image: Arc::clone(partition),
                settings: self.settings(&topic.name, key, resolver),
                restored_end: resolver.restored_end(key),
                is_active: resolver.is_active(self.node_id),
            }),
        }
    }

    fn apply_role(&self, replica: &Arc<Replica>, partition: &PartitionImage) {
        let metadata = role_of(partition);
        let change = replica.apply_metadata(&metadata, self.clock.monotonic_ms());
        self.waiters.mark_lagging(replica);
        if matches!(change, RoleChange::Leader | RoleChange::Follower) {
            replica.interrupt_produces();
            self.starts_moved.notify_waiters();
        } else {
            replica.acknowledge();
        }
    }

    fn apply_configs(&self, image: &Image, changes: &ImageChanges, resolver: &mut Resolver<'_>) {
        let changes_for =
            |kind| changes.configs.iter().filter(move |changed| changed.resource_type == kind);
        let replicas = if changes_for(ConfigResourceType::Broker).next().is_some() {
            *self.shared() = None;
            self.all()
        } else {
            let topics = changes_for(ConfigResourceType::Topic);
            let topics = topics.filter_map(|changed| image.topics.by_name(&changed.name));
            topics.flat_map(|topic| self.topic_replicas(topic)).collect()
        };
        for replica in replicas {
            // A topic that is gone keeps its settings until its logs are removed.
            if image.topics.by_id(replica.key.topic).is_some() {
                let settings = self.settings(replica.topic(), replica.key, resolver);
                replica.apply_settings(settings, self.clock.monotonic_ms());
            }
        }
    }

    /// The partitions of a topic that this broker holds.
    fn topic_replicas(&self, topic: &TopicImage) -> Vec<Arc<Replica>> {
        let keys = topic.partitions.keys();
        keys.filter_map(|partition| {
            self.get(&PartitionKey { topic: topic.id, partition: *partition })
        })
        .collect()
    }

    fn settings(
        &self,
        topic: &str,
        key: PartitionKey,
        resolver: &mut Resolver<'_>,
    ) -> Arc<Settings> {
        let link = resolver.link(key);
        if link.is_some() || resolver.has_overrides(topic) {
            return Arc::new(resolver.resolve(topic, link));
        }
        Arc::clone(self.shared().get_or_insert_with(|| Arc::new(resolver.resolve(topic, None))))
    }

    fn retire_topic(&self, topic: &TopicImage) -> Vec<Removal> {
        self.metrics.remove_topic(&topic.name);
        self.metrics.violations.remove(&topic.name);
        let key = |partition: &i32| PartitionKey { topic: topic.id, partition: *partition };
        topic.partitions.keys().filter_map(|partition| self.retire(&key(partition))).collect()
    }

    /// Steps down first, or an append in progress would wait for followers that now fetch
    /// elsewhere.
    fn resign_leadership(replica: &Replica) {
        replica.step_down();
        replica.interrupt_produces();
    }

    /// Deletes a retired replica's log. Requests that still hold it fail or read what is open.
    fn discard(replica: &Arc<Replica>) {
        let appending = replica.appending.lock().unpoisoned();
        let dir = replica.dir();
        if dir.is_offline() {
            return;
        }
        let target = dir.path.join(replica.log.partition().deleted_directory(machine::random()));
        let key = replica.key;
        // The cleaner may have added an entry since the replica was retired.
        dir.checkpoints.remove(replica.log.partition());
        // Rename now, because the topic may be recreated before the deletion runs.
        if let Err(error) = replica.log.mark_deleted(&target) {
            tracing::error!(partition = %key, %error, "failed to remove a partition");
            dir.handle_disk_error(&error);
            return;
        }
        drop(appending);
        dir.delete_later(replica.clone());
    }

    fn take(&self, key: &PartitionKey) -> Option<Arc<Replica>> {
        self.replicas.remove(key).inspect(|replica| replica.set_retired())
    }

    fn shared(&self) -> std::sync::MutexGuard<'_, Option<Arc<Settings>>> {
        self.shared_settings.lock().unpoisoned()
    }
}

/// Converts a partition image for the replication core.
fn role_of(partition: &PartitionImage) -> Metadata {
    Metadata {
        leader: partition.has_leader().then_some(NodeId(partition.leader)),
        leader_epoch: LeaderEpoch(partition.leader_epoch),
        partition_epoch: PartitionEpoch(partition.partition_epoch),
        replicas: partition.replicas.iter().copied().map(NodeId).collect(),
        adding: partition.adding_replicas.iter().copied().map(NodeId).collect(),
        isr: partition.isr.iter().copied().map(NodeId).collect(),
        recovery_state: match partition.leader_recovery_state {
            LeaderRecoveryState::Recovered => RecoveryState::Recovered,
            LeaderRecoveryState::Recovering => RecoveryState::Recovering,
        },
    }
}

#[cfg(test)]
mod tests {
    use barnabas_storage::SimDisk;

    use crate::fixture::{self, DIR_ID, KEY};

    #[tokio::test]
    async fn digest_reads_offsets_without_locking_replica_map() {
        let partitions = fixture::start(&SimDisk::new(1), Vec::new());
        partitions.set_started();
        fixture::apply(&partitions, DIR_ID, &[1]).await;
        assert_eq!(partitions.count(), 1);
        partitions.digest(&partitions.dirs[0], |_| {
            assert!(partitions.take(&KEY).unwrap().is_retired());
            None
        });
        assert_eq!(partitions.count(), 0);
    }
}
