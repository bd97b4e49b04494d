//! The background tasks of a broker that has a bucket, and their status.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use arc_swap::ArcSwap;
use barnabas_metadata::live::key;
use barnabas_metadata::{Image, LiveConfig};
use barnabas_objects::Operation;
use barnabas_partitions::{PartitionKey, Partitions, Replica};
use barnabas_runtime::{Unpoisoned, machine};
use barnabas_tiering::layout::manifests_prefix;
use barnabas_tiering::status::{BucketState, TieringStatus};
use barnabas_tiering::{PartitionId, RemoteSegment};
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::bucket::ClusterBucket;
use crate::claim::fingerprint;
use crate::error::BucketError;
use crate::follower::{awaits_manifest, follow};
use crate::leader::{Leader, leads};
use crate::local_log::{due_segments, partition_id};
use crate::schedule::{Observation, Schedule, StepOutcome};

/// The least time between two scans that metadata changes trigger, and the first backoff of the
/// claim. A shorter task interval overrides it.
const PAUSE: Duration = Duration::from_millis(500);

/// Tasks beyond the copier limit, so that leaders which reject clients do not wait for uploads.
const URGENT_TASKS: usize = 16;

type Voters = Arc<dyn Fn() -> Vec<i32> + Send + Sync>;

/// Tiered storage on one broker.
#[derive(Debug)]
pub struct TieredStorage {
    bucket: Arc<ClusterBucket>,
    partitions: Arc<Partitions>,
    image: Arc<ArcSwap<Image>>,
    node_id: i32,
    static_config: LiveConfig,
    schedule: Mutex<Schedule>,
    /// Local partitions that may have a manifest, whatever their configs are now.
    known: Mutex<BTreeSet<PartitionId>>,
    scan_due: Notify,
    queued: Notify,
}

impl TieredStorage {
    /// Does nothing until [`run`](Self::run) is called.
    pub fn new(
        bucket: Arc<ClusterBucket>,
        partitions: Arc<Partitions>,
        image: Arc<ArcSwap<Image>>,
        node_id: i32,
        static_config: LiveConfig,
    ) -> Self {
        Self {
            bucket,
            partitions,
            image,
            node_id,
            static_config,
            schedule: Mutex::default(),
            known: Mutex::default(),
            scan_due: Notify::new(),
            queued: Notify::new(),
        }
    }

    /// Call after leaders or configs have changed.
    pub fn metadata_changed(&self) {
        self.scan_due.notify_one();
    }

    /// Uploads a partition's closed segments and applies its retention at once, also inside a
    /// segment. Does nothing unless this broker leads it.
    pub fn reclaim(&self, partition: PartitionKey) {
        self.schedule().reclaim(partition_id(partition));
        self.queued.notify_one();
    }

    /// Claims the bucket and runs the partitions' tasks, until the future is dropped. The broker's
    /// metadata must have caught up. `voters` returns the current voters of the metadata quorum.
    pub async fn run(self: Arc<Self>, voters: Voters) {
        tokio::join!(
            self.keep_claim(),
            self.find_manifests(),
            self.keep_scanning(),
            self.dispatch(&voters)
        );
    }

    /// The current status. Makes no request.
    pub fn status(&self) -> TieringStatus {
        let error = self.bucket.store().err();
        let bucket = match error {
            None => BucketState::Ready,
            Some(BucketError::Connecting) => BucketState::Connecting,
            Some(BucketError::Claim(_)) => BucketState::ClaimedByOtherCluster,
            Some(_) => BucketState::Unavailable,
        };
        let progress_ms = self.bucket.progress_ms.load(Ordering::Relaxed);
        let status = self.schedule().status(progress_ms, self.bucket.clock.monotonic_ms());
        TieringStatus { bucket, message: error.map(|error| error.to_string()), ..status }
    }

    /// Updates the gauges and the request counters.
    pub fn update_metrics(&self) {
        let (metrics, status) = (self.partitions.metrics.tiering(), self.status());
        metrics.bucket_ready.set((status.bucket == BucketState::Ready).into());
        metrics.stalled_partitions.set(status.stalled_partitions.try_into().unwrap_or(i64::MAX));
        metrics
            .set_stalled(status.stalled.iter().map(|it| (&*it.topic, it.partition, it.stalled_ms)));
        // The lock also serializes the updates of the counters.
        let schedule = self.schedule();
        metrics.set_sizes(schedule.sizes());
        for operation in Operation::ALL {
            let counts = self.bucket.reader().counts(operation);
            metrics.set_requests(operation.name(), counts.requests, counts.errors);
        }
    }

    /// Claims the bucket, and renews the claim when its fingerprint is outdated.
    async fn keep_claim(&self) {
        let (mut claimed, mut backoff) = (None, PAUSE);
        loop {
            let image = self.image.load_full();
            let current = Some(fingerprint(&image));
            if current == claimed && self.bucket.store().is_ok() {
                drop(image);
                sleep(self.interval()).await;
            } else if let Err(error) = self.bucket.claim(&image, self.partitions.dirs()).await {
                tracing::warn!(%error, "failed to claim the bucket; retrying");
                sleep(backoff.min(self.interval())).await;
                (claimed, backoff) = (None, backoff.saturating_mul(2));
            } else {
                (claimed, backoff) = (current, PAUSE);
                self.scan_due.notify_one();
            }
        }
    }

    /// Lists the manifests once. A topic that is no longer tiered may still have segments to drop.
    async fn find_manifests(&self) {
        self.bucket.claimed().await;
        tracing::info!("the bucket is ready");
        let cluster_id = self.bucket.cluster_id();
        let objects = loop {
            match self.bucket.reader().list(&manifests_prefix(cluster_id)).await {
                Ok(objects) => break objects,
                Err(error) => tracing::warn!(%error, "failed to list the manifests; retrying"),
            }
            sleep(self.interval()).await;
        };
        let ids =
            objects.iter().filter_map(|it| PartitionId::from_manifest_key(cluster_id, &it.key));
        self.known.lock().unpoisoned().extend(ids);
    }

    async fn keep_scanning(&self) {
        let interval = self.interval();
        loop {
            self.bucket
                .quota
                .configure(&self.config(), &self.partitions.metrics.tiering().copy_throttle);
            machine::wait_for_disk(|| self.scan());
            self.queued.notify_one();
            sleep(PAUSE.min(interval)).await;
            // Either outcome starts the next scan.
            let _ = timeout(interval.saturating_sub(PAUSE), self.scan_due.notified()).await;
        }
    }

    /// Queues the partitions that may have work. Makes no request, so it notices a hanging store.
    fn scan(&self) {
        let mut known = self.known.lock().unpoisoned();
        let mut observed = Vec::new();
        for replica in self.partitions.all() {
            let id = partition_id(replica.key);
            if (replica.may_have_remote() || replica.log.has_remote() || known.contains(&id))
                && !replica.is_offline()
            {
                observed.push((id, observe(&replica, self.bucket.clock.wall_ms())));
            }
        }
        *known = observed.iter().map(|(id, _)| *id).collect();
        self.bucket.recent.lock().unpoisoned().retain(|id, _| known.contains(id));
        let mut schedule = self.schedule();
        schedule.observe(observed, self.bucket.clock.monotonic_ms());
        self.bucket.retain_manifests(|id| schedule.is_leader(id));
        self.partitions.metrics.tiering().set_sizes(schedule.sizes());
    }

    /// Runs the queued tasks, a limited number at a time.
    async fn dispatch(self: &Arc<Self>, voters: &Voters) {
        self.bucket.claimed().await;
        let mut running = JoinSet::new();
        loop {
            let limit = usize::try_from(self.config().get(&key::REMOTE_COPIERS)).unwrap_or(1);
            while running.len() < limit + URGENT_TASKS {
                let Some(id) = self.schedule().start_next(running.len() >= limit) else { break };
                running.spawn(machine::inherit(Arc::clone(self).run_task(id, voters())));
            }
            tokio::select! {
                biased;
                Some(_) = running.join_next() => {}
                () = self.queued.notified() => {}
            }
        }
    }

    async fn run_task(self: Arc<Self>, id: PartitionId, voters: Vec<i32>) {
        let PartitionId { topic_id, partition } = id;
        let replica = self.partitions.get(&PartitionKey { topic: topic_id, partition });
        let result = match &replica {
            Some(replica) => {
                Box::pin(self.step(replica, &voters)).await.map_err(|error| error.to_string())
            }
            None => Ok(StepOutcome::default()),
        };
        if self.schedule().finish(id, result.clone(), self.bucket.clock.monotonic_ms()) {
            let topic = replica.as_deref().map(Replica::topic);
            match result {
                Ok(_) => tracing::info!(topic, partition, "tiered storage has resumed"),
                Err(error) => {
                    tracing::warn!(topic, partition, error, "tiered storage failed; retrying");
                }
            }
        }
        if replica.is_some_and(|replica| replica.is_held()) {
            self.scan_due.notify_one();
        }
    }

    async fn step(
        &self,
        replica: &Arc<Replica>,
        voters: &[i32],
    ) -> Result<StepOutcome, BucketError> {
        let Some(epoch) = replica.leading_epoch().map(|epoch| epoch.0) else {
            return follow(&self.bucket, replica).await;
        };
        let metrics = self.partitions.metrics.tiering();
        let id = partition_id(replica.key);
        let on_expired = &|segments: &[RemoteSegment]| self.schedule().set_expired(id, segments);
        let take_trim = &|oldest: &RemoteSegment| self.schedule().take_trim(id, oldest);
        let (bucket, image) = (&*self.bucket, &*self.image);
        let leader =
            Leader { bucket, image, voters, metrics, replica, epoch, on_expired, take_trim };
        let result = leader.step().await;
        if leads(replica, epoch) {
            return result;
        }
        // Errors are expected when a leadership ends.
        self.scan_due.notify_one();
        Ok(StepOutcome::default())
    }

    fn config(&self) -> LiveConfig {
        self.static_config.with_image(self.node_id, &self.image.load())
    }

    fn interval(&self) -> Duration {
        Duration::from_millis(self.static_config.get(&key::REMOTE_TASK_INTERVAL_MS).unsigned_abs())
    }

    fn schedule(&self) -> MutexGuard<'_, Schedule> {
        self.schedule.lock().unpoisoned()
    }
}

fn observe(replica: &Replica, now_ms: i64) -> Observation {
    let is_leader = replica.leading_epoch().is_some();
    let pending = replica.log.uploaded_offset().unwrap_or(0)..replica.last_stable_offset();
    let due = if is_leader { due_segments(replica, pending, now_ms) } else { Vec::new() };
    Observation {
        topic: replica.topic().to_owned(),
        is_leader,
        awaits_manifest: awaits_manifest(replica),
        is_urgent: replica.is_held(),
        pending_bytes: due.iter().map(|segment| segment.bytes).sum(),
        pending_segments: due.len() as u64,
    }
}
