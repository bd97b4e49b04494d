//! The state and the bucket access that the tasks share.

use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_backup_core::snapshot::is_same_secret;
use barnabas_backup_core::status::{LastBackup, LastPartial};
use barnabas_backup_core::{
    BackupKey, BackupStatus, Catalog, Generation, ObjectRef, ReadBack, TopicList, catalog_key,
};
use barnabas_backup_store::{BackupReader, ReadError};
use barnabas_metadata::{Image, LiveConfig};
use barnabas_metrics::BackupMetrics;
use barnabas_objects::{Condition, StoreError};
use barnabas_partitions::Partitions;
use barnabas_runtime::{Clock, Unpoisoned, machine};
use barnabas_storage::Disk;
use barnabas_tiered_storage::{BucketError, ClusterBucket};
use barnabas_wire::Uuid;
use futures::future::BoxFuture;
use tokio::sync::Notify;

use crate::error::Result;

/// Further deleted topics get no marker from this broker, and may be reported as unknown.
const QUEUED_DELETIONS_MAX: usize = 100_000;
/// The number of unknown topics that the status names.
const NAMED_TOPICS_MAX: usize = 100;

/// A broker's access to the cluster metadata.
pub trait Metadata: Send + Sync {
    /// The latest local image, which may be stale.
    fn image(&self) -> Arc<Image>;

    /// An image with everything that was committed before the call, or `None` after a timeout.
    fn current_image(&self) -> BoxFuture<'_, Option<Arc<Image>>>;

    /// This broker's static configs.
    fn static_config(&self) -> &LiveConfig;

    /// Whether the cluster still depends on the backup that it is restored from.
    fn is_restoring(&self) -> bool;
}

/// The static settings of a broker's backup tasks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BackupSettings {
    /// `barnabas.backup.enable`.
    pub enabled: bool,
    /// `barnabas.backup.interval.ms`.
    pub interval: Duration,
    /// `barnabas.backup.position.topics`.
    pub position_topics: Vec<String>,
    /// `barnabas.backup.key.file`.
    pub key_file: Option<PathBuf>,
    /// `barnabas.backup.secrets.dir`.
    pub secrets_dir: Option<PathBuf>,
    /// `barnabas.bucket.orphan.grace.ms`.
    pub orphan_grace: Duration,
}

/// The backups of a cluster, as one broker sees them.
#[derive(Debug)]
pub struct Backups {
    pub(crate) node_id: i32,
    pub(crate) settings: BackupSettings,
    pub(crate) bucket: Arc<ClusterBucket>,
    pub(crate) reader: BackupReader,
    pub(crate) partitions: Arc<Partitions>,
    pub(crate) disk: Arc<dyn Disk>,
    /// The deleted topics whose markers are not written yet.
    pub(crate) deletions: Mutex<VecDeque<Uuid>>,
    pub(crate) deletion_queued: Notify,
    /// The coordinator's findings, which the start of the next generation stores in the catalog.
    pub(crate) findings: Findings,
    /// The wall time at which this broker started.
    pub(crate) started_ms: i64,
    /// Has no errors, which are kept per task.
    status: Mutex<BackupStatus>,
    errors: Mutex<[Option<String>; 5]>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Task {
    Uploader,
    Coordinator,
    Sweeper,
    Deletions,
    Verifier,
}

impl Backups {
    /// Makes no request. `disk` has the key file and the secrets directory.
    pub fn new(
        node_id: i32,
        settings: BackupSettings,
        bucket: Arc<ClusterBucket>,
        partitions: Arc<Partitions>,
        disk: Arc<dyn Disk>,
    ) -> Self {
        Self {
            reader: BackupReader::new(bucket.reader(), bucket.cluster_id()),
            started_ms: partitions.clock().wall_ms(),
            status: Mutex::new(BackupStatus { enabled: settings.enabled, ..Default::default() }),
            errors: Mutex::default(),
            deletions: Mutex::default(),
            deletion_queued: Notify::new(),
            findings: Findings::default(),
            node_id,
            settings,
            bucket,
            partitions,
            disk,
        }
    }

    /// The status, from memory.
    pub fn status(&self) -> BackupStatus {
        let [uploader, coordinator, sweeper, deletions, verify_error] =
            self.errors.lock().unpoisoned().clone();
        // No task runs, and so none fails, while another cluster owns the prefix.
        let claim = match self.bucket.store() {
            Err(BucketError::Claim(error)) if self.settings.enabled => Some(error.to_string()),
            _ => None,
        };
        let (status, now_ms) = (self.status.lock().unpoisoned().clone(), self.clock().wall_ms());
        let (is_ready, uptime_ms) = (self.bucket.store().is_ok(), now_ms - self.started_ms);
        let stall = status.stall(is_ready, millis(self.settings.interval), uptime_ms, now_ms);
        let error = claim.or(uploader).or(coordinator).or_else(|| stall.map(str::to_owned));
        BackupStatus { error, sweep_error: sweeper.or(deletions), verify_error, ..status }
    }

    /// Allows the sweeper to delete a topic's objects. Call when the deletion is committed.
    pub fn topic_deleted(&self, id: Uuid) {
        let mut queue = self.deletions.lock().unpoisoned();
        if queue.len() < QUEUED_DELETIONS_MAX {
            queue.push_back(id);
        }
        self.deletion_queued.notify_one();
    }

    /// Records the objects that a user's check of `generation` has found damaged. Returns false
    /// unless this broker coordinates backups.
    pub async fn report_damage(
        &self,
        image: &Image,
        generation: u64,
        keys: &[&str],
    ) -> std::result::Result<bool, ReadError> {
        if !self.settings.enabled || !self.is_coordinator(image) {
            return Ok(false);
        }
        let (catalog, _) = self.reader.catalog_for_update().await?;
        catalog.find(Some(generation)).ok_or(ReadError::NoGeneration(generation))?;
        self.findings.update(&catalog, |state| state.record_reported(generation, keys));
        Ok(true)
    }

    /// Updates the gauges. Call before each scrape.
    pub fn update_metrics(&self) {
        let (metrics, status) = (self.metrics(), self.status.lock().unpoisoned().clone());
        let (last, now_ms) = (status.last_complete, self.clock().wall_ms());
        let age = |since_ms: Option<i64>| {
            now_ms.saturating_sub(since_ms.unwrap_or(self.started_ms)).max(0) / 1000
        };
        let stale = status.last_partial.map_or(0, |it| it.stale_count);
        metrics.enabled.set(self.settings.enabled.into());
        metrics.interval_seconds.set(millis(self.settings.interval) / 1000);
        metrics.age_seconds.set(age(last.map(|it| it.started_ms)));
        metrics.verified_age_seconds.set(age(status.last_verified.map(|it| it.verified_ms)));
        metrics.stale_partitions.set(i64::try_from(stale).unwrap_or(i64::MAX));
        metrics.generation.set(last.map_or(0, |last| last.generation.cast_signed()));
    }

    pub(crate) fn metrics(&self) -> &BackupMetrics {
        self.partitions.metrics.backup()
    }

    pub(crate) fn clock(&self) -> &dyn Clock {
        self.partitions.clock().as_ref()
    }

    /// Whether this broker coordinates and sweeps. It is safe if two brokers think so.
    pub(crate) fn is_coordinator(&self, image: &Image) -> bool {
        let active = image.cluster.brokers().filter(|broker| broker.is_active());
        active.map(|broker| broker.id).min() == Some(self.node_id)
    }

    /// The time between two reads of the catalog during a generation.
    pub(crate) fn poll(&self) -> Duration {
        (self.settings.interval / 10).clamp(Duration::from_millis(20), Duration::from_secs(1))
    }

    /// The time until the next generation is due, or less, in case the clocks differ.
    pub(crate) fn idle(&self, catalog: &Catalog) -> Duration {
        let due_ms = catalog.due_in_ms(self.clock().wall_ms(), millis(self.settings.interval));
        Duration::from_millis(due_ms.unsigned_abs()).min(self.poll() * 30)
    }

    /// Records the result of a step. Logs only the first of consecutive failures.
    pub(crate) fn report<T>(&self, task: Task, result: Result<T>) -> Option<T> {
        let error = result.as_ref().err().map(ToString::to_string);
        let mut errors = self.errors.lock().unpoisoned();
        let last = &mut errors[task as usize];
        match (&error, last.is_some()) {
            (Some(error), false) => tracing::warn!(?task, %error, "backup task failed; retrying"),
            (None, true) => tracing::info!(?task, "backup task recovered"),
            _ => {}
        }
        let counter = match task {
            Task::Sweeper | Task::Deletions => &self.metrics().sweep_errors,
            Task::Uploader | Task::Coordinator => &self.metrics().errors,
            Task::Verifier => &self.metrics().verify_errors,
        };
        counter.inc_by(error.is_some().into());
        *last = error;
        result.ok()
    }

    pub(crate) fn set_waiting_for(&self, partitions: Vec<String>) {
        self.status.lock().unpoisoned().waiting_for = partitions;
    }

    pub(crate) fn set_unknown_topics(&self, ids: &[Uuid]) {
        self.metrics().unknown_topics.set(i64::try_from(ids.len()).unwrap_or(i64::MAX));
        let topics: Vec<_> = ids.iter().take(NAMED_TOPICS_MAX).map(Uuid::to_string).collect();
        let mut status = self.status.lock().unpoisoned();
        if !topics.is_empty() && status.unknown_topics != topics {
            tracing::warn!(
                ?topics,
                "keeping the objects of unknown topics, whose deletion the bucket does not \
                 record: restore them, or run `barnabas-broker purge-topic`"
            );
        }
        status.unknown_topics = topics;
    }

    /// Verifies the claim, and writes it again if it is lost. Readers of backups start from it.
    pub(crate) async fn renew_claim(&self, image: &Image) -> Result<()> {
        Ok(self.bucket.claim(image, self.partitions.dirs()).await?)
    }

    pub(crate) async fn catalog(&self) -> Result<(Catalog, Condition)> {
        // Without the claim, the catalog may be that of another cluster with the same id.
        self.bucket.store()?;
        let (catalog, condition) = self.reader.catalog_for_update().await?;
        let read_back = self.findings.get(&catalog);
        let metrics = self.metrics();
        for (gauge, count) in [
            (&metrics.damaged_objects, read_back.damaged.len()),
            (&metrics.bucket_damage, read_back.keys().len()),
            (&metrics.rewound_topics, catalog.rewound_topics().count()),
        ] {
            gauge.set(i64::try_from(count).unwrap_or(i64::MAX));
        }
        let mut status = self.status.lock().unpoisoned();
        status.last_complete = catalog.latest().map(LastBackup::from);
        status.last_partial = catalog.newest().filter(|it| it.is_partial()).map(LastPartial::from);
        status.last_verified = read_back.last_verified;
        status.running = catalog.running;
        status.rewind_warning = catalog.rewind_warning();
        Ok((catalog, condition))
    }

    /// Writes the next revision unless another write came first. Returns whether it did.
    pub(crate) async fn replace(&self, mut catalog: Catalog, condition: Condition) -> Result<bool> {
        catalog.revision = catalog.revision.saturating_add(1);
        let (store, key) = (self.bucket.store()?, catalog_key(self.bucket.cluster_id()));
        match store.put(&key, catalog.encode().into(), condition).await {
            Ok(_) => Ok(true),
            Err(StoreError::Conflict(_)) => Ok(false),
            Err(error) => Err(error.into()),
        }
    }

    /// The topics of the newest generation, and their layers.
    pub(crate) async fn previous(&self, catalog: &Catalog) -> Result<TopicList> {
        let Some(newest) = catalog.newest() else { return Ok(TopicList::default()) };
        empty_if_damaged(self.reader.topic_list(&newest.topics).await)
    }

    /// Like [`previous`](Self::previous), without the layers, which double the memory.
    pub(crate) async fn previous_topics(&self, catalog: &Catalog) -> Result<Generation> {
        let Some(newest) = catalog.newest() else { return Ok(Generation::default()) };
        empty_if_damaged(self.reader.generation(newest).await)
    }

    /// Like [`put`](Self::put), but returns `previous` if it is intact and has the same content.
    pub(crate) async fn put_if_changed(
        &self,
        prefix: &str,
        name: &str,
        content: Vec<u8>,
        previous: Option<&ObjectRef>,
        key: Option<&BackupKey>,
    ) -> Result<ObjectRef> {
        if let Some(previous) = previous.filter(|it| it.bytes == content.len() as u64)
            && let Ok(stored) = self.reader.object(previous).await
            && (stored == content || key.is_some_and(|it| is_same_secret(it, &stored, &content)))
        {
            return Ok(previous.clone());
        }
        self.put(prefix, name, content).await
    }

    /// Writes an immutable object. A random part in its key keeps writers apart.
    pub(crate) async fn put(
        &self,
        prefix: &str,
        name: &str,
        content: Vec<u8>,
    ) -> Result<ObjectRef> {
        let key = format!("{prefix}{:016x}-{name}", machine::random::<u64>());
        let object = ObjectRef::new(key, &content);
        let mut writer = self.bucket.store()?.writer(&object.key)?;
        writer.write(content.into()).await?;
        writer.finish().await?;
        Ok(object)
    }
}

/// The known damage. Several tasks change it, so none may write back a copy.
#[derive(Debug, Default)]
pub(crate) struct Findings(Mutex<Option<ReadBack>>);

impl Findings {
    /// This broker's findings, or else the stored ones, without generations that have expired.
    pub(crate) fn get(&self, catalog: &Catalog) -> ReadBack {
        let mut state = self.0.lock().unpoisoned().as_ref().unwrap_or(&catalog.read_back).clone();
        state.generations.retain(|number, _| is_kept(catalog, *number));
        state
    }

    pub(crate) fn update<T>(
        &self,
        catalog: &Catalog,
        change: impl FnOnce(&mut ReadBack) -> T,
    ) -> T {
        let mut slot = self.0.lock().unpoisoned();
        let state = slot.get_or_insert_with(|| catalog.read_back.clone());
        state.generations.retain(|number, _| is_kept(catalog, *number));
        change(state)
    }

    pub(crate) fn clear(&self) {
        *self.0.lock().unpoisoned() = None;
    }
}

/// The caller's copy of the catalog may be older than the generation.
fn is_kept(catalog: &Catalog, generation: u64) -> bool {
    generation > catalog.last_ended() || catalog.find(Some(generation)).is_some()
}

/// If a layer is damaged, the next generation starts from nothing, so that backups do not stop.
fn empty_if_damaged<T: Default>(previous: std::result::Result<T, ReadError>) -> Result<T> {
    match previous {
        Err(error) if error.is_damage() => {
            tracing::warn!(%error, "the previous backup is unreadable; making a full backup");
            Ok(T::default())
        }
        result => Ok(result?),
    }
}

pub(crate) fn millis(duration: Duration) -> i64 {
    i64::try_from(duration.as_millis()).unwrap_or(i64::MAX)
}
