//! Uploads the partitions that this broker leads, and reports them in parts.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use barnabas_backup_core::{Catalog, Generation, Part, PartEntry, PartitionBackup, Running};
use barnabas_partitions::{PartitionKey, ReadKind, Replica};
use barnabas_tiered_storage::partition_id;
use barnabas_tiering::layout::backups_prefix;
use barnabas_tiering::{RemoteSegment, format};
use barnabas_wire::Uuid;
use futures::StreamExt;
use futures::future::Either;
use futures::stream::FuturesUnordered;

use crate::error::{BackupError, Result};
use crate::packs::OpenPack;
use crate::partition::PartitionUpload;
use crate::retention::Policy;
use crate::round::Round;
use crate::service::{Backups, Metadata, Task, millis};

const CONCURRENT_PARTITIONS: usize = 8;
/// The number of polls for which a partition waits for its open transactions.
const TRANSACTION_POLLS: u32 = 5;
/// The number of failed reads of a partition after which a generation may end without it.
const UNREADABLE_ATTEMPTS: u32 = 30;
/// The number of retries that count as one failed read. A log that changes under every attempt
/// must not block all backups.
const RETRIES_PER_FAILURE: u32 = 10;

/// The result of an attempt at a partition, or of the upload of a pack.
type Done = Either<(Result<Option<PartitionBackup>>, PartitionUpload), Result<Vec<PartEntry>>>;

/// This broker's work in one generation. Nothing is carried over to the next one, because the
/// sweeper may delete what a generation has not committed.
struct Uploads {
    running: Running,
    previous: Generation,
    /// Whether `previous` began before this broker started.
    follows_restart: bool,
    /// The position of each topic in `previous`.
    positions: BTreeMap<Uuid, usize>,
    /// The log keys of the segments that are known to need a repair.
    damaged: Arc<BTreeSet<String>>,
    /// The reusable segments of the partitions that this generation has started.
    segments: BTreeMap<PartitionKey, Vec<RemoteSegment>>,
    /// The leader epochs in which partitions were reported.
    reported: BTreeMap<PartitionKey, i32>,
    /// The high watermark and the monotonic time at which a partition first became due.
    first_due: BTreeMap<PartitionKey, (i64, i64)>,
    /// The number of failed attempts.
    failures: BTreeMap<PartitionKey, u32>,
    /// The counts of [`count_failed_read`].
    failed_reads: BTreeMap<PartitionKey, u32>,
}

/// The results of a round so far.
#[derive(Default)]
struct Outcome {
    part: Part,
    pack: OpenPack,
    /// The first failure.
    failure: Option<BackupError>,
}

pub(crate) async fn run(backups: Arc<Backups>, metadata: Arc<dyn Metadata>) {
    backups.bucket.claimed().await;
    let mut uploads = None;
    let policy = Policy::new(backups.node_id, metadata.static_config().file());
    loop {
        let result = Box::pin(step(&backups, &policy, &mut uploads)).await;
        let pause = backups.report(Task::Uploader, result).unwrap_or(backups.poll() * 5);
        tokio::time::sleep(pause.max(backups.poll())).await;
    }
}

/// Returns the time until the next step.
async fn step(backups: &Backups, policy: &Policy, slot: &mut Option<Uploads>) -> Result<Duration> {
    let (mut catalog, condition) = backups.catalog().await?;
    // The coordinator creates the catalog. If it runs 0.5.0, it may have begun with version 1.
    if catalog.abandon_v1() || (catalog.last_started > 0 && policy.share(&mut catalog)) {
        backups.replace(catalog.clone(), condition).await?;
    }
    let known = slot.take();
    let Some(running) = catalog.running else { return Ok(backups.idle(&catalog)) };
    let known = known.filter(|it| Running { phase: running.phase, ..it.running } == running);
    let uploads = slot.insert(match known {
        Some(uploads) => Uploads { running, ..uploads },
        None => Uploads::begin(backups, &catalog, running).await?,
    });
    let Outcome { mut part, failure, .. } = uploads.upload_due(backups, &catalog).await;
    if !part.entries.is_empty() || !part.unreadable.is_empty() {
        let epochs: Vec<_> =
            part.entries.iter().map(|it| (key_of(it), it.log.leader_epoch)).collect();
        part.corrupt = backups.bucket.take_corrupt();
        part.shrink(&uploads.previous);
        let prefix = running.parts_prefix(backups.bucket.cluster_id());
        let name = format!("broker-{}.json", backups.node_id);
        backups.put(&prefix, &name, format::encode(&part)).await?;
        uploads.reported.extend(epochs);
    }
    failure.map_or(Ok(backups.poll()), Err)
}

impl Uploads {
    /// Also picks up the current phase's parts, so that a restart does not repeat their uploads.
    async fn begin(backups: &Backups, catalog: &Catalog, running: Running) -> Result<Self> {
        let (store, cluster_id) = (backups.bucket.reader(), backups.bucket.cluster_id());
        let previous = backups.previous_topics(catalog).await?;
        let mut entries: Vec<PartEntry> = Vec::new();
        for object in store.list(&running.parts_prefix(cluster_id)).await? {
            match backups.reader.part(&object.key, &previous).await {
                Err(error) if error.is_damage() => {}
                result => entries.extend(result?.entries),
            }
        }
        let mut damaged = catalog.read_back.damaged.clone();
        if catalog.needs_repair(running.generation) {
            let listed = store.list(&backups_prefix(cluster_id)).await?;
            let is_missing = |key: &String| listed.binary_search_by(|it| it.key.cmp(key)).is_err();
            let packed = previous.segments().filter(|it| it.pack.is_some());
            damaged.extend(packed.map(RemoteSegment::log_key).filter(is_missing));
        }
        let mut segments = BTreeMap::new();
        for entry in entries {
            if backups.partitions.get(&key_of(&entry)).is_some() {
                segments.insert(key_of(&entry), entry.log.segments);
            }
        }
        Ok(Self {
            running,
            follows_restart: catalog.newest().is_some_and(|it| it.started_ms < backups.started_ms),
            positions: previous.topics.iter().map(|topic| topic.id).zip(0..).collect(),
            previous,
            damaged: Arc::new(damaged),
            segments,
            reported: BTreeMap::new(),
            first_due: BTreeMap::new(),
            failures: BTreeMap::new(),
            failed_reads: BTreeMap::new(),
        })
    }

    async fn upload_due(&mut self, backups: &Backups, catalog: &Catalog) -> Outcome {
        let started_ms = backups.clock().monotonic_ms();
        let mut due = backups.partitions.all();
        due.retain(|replica| catalog.positions.is_due(self.running.phase, replica.topic()));
        due.retain(|replica| self.is_due(backups, replica, started_ms));
        due.sort_by_key(|replica| replica.key);
        let failures = |replica: &Arc<Replica>| *self.failures.get(&replica.key).unwrap_or(&0);
        let mut round = Round::new(due, failures, started_ms);
        let (mut outcome, generation) = (Outcome::default(), self.running.generation);
        let mut active = FuturesUnordered::new();
        loop {
            // A full pack takes the place of a partition, which bounds the packs in memory.
            while active.len() + usize::from(outcome.pack.is_due(false)) < CONCURRENT_PARTITIONS
                && let Some(replica) = round.start_next(backups.clock().monotonic_ms())
            {
                let mut upload = self.start(catalog, replica);
                active.push(Either::Left(async move {
                    let result = Box::pin(upload.run(backups)).await;
                    Done::Left((result, upload))
                }));
            }
            if outcome.pack.is_due(active.is_empty()) {
                let pack = std::mem::take(&mut outcome.pack);
                active.push(Either::Right(async move {
                    Done::Right(pack.upload(backups, generation).await)
                }));
            }
            let done: Option<Done> = active.next().await;
            let result = match done {
                Some(Either::Left((result, upload))) => self.finish(upload, result, &mut outcome),
                Some(Either::Right(packed)) => packed.map(|it| outcome.part.entries.extend(it)),
                None => return outcome,
            };
            if let Err(error) = result {
                outcome.failure.get_or_insert(error);
                round.record_failure(backups.clock().monotonic_ms());
            }
        }
    }

    fn start(&mut self, catalog: &Catalog, replica: Arc<Replica>) -> PartitionUpload {
        let (key, generation) = (replica.key, self.running.generation);
        let topic = self.positions.get(&key.topic).map(|at| &self.previous.topics[*at]);
        let previous = topic.and_then(|it| it.partition(key.partition));
        let previous = Arc::new(previous.cloned().unwrap_or_default());
        let is_damaged = !self.damaged.is_empty()
            && previous.segments.iter().any(|it| self.damaged.contains(&it.log_key()));
        let repairs = is_damaged || catalog.needs_repair(generation);
        PartitionUpload {
            replica,
            generation,
            repairs: repairs.then(|| Arc::clone(&self.damaged)),
            segments: self.segments.remove(&key).unwrap_or_else(|| previous.segments.clone()),
            follows_restart: self.follows_restart || previous.stale_since_ms.is_some(),
            previous,
            tails: BTreeMap::new(),
        }
    }

    fn finish(
        &mut self,
        upload: PartitionUpload,
        result: Result<Option<PartitionBackup>>,
        outcome: &mut Outcome,
    ) -> Result<()> {
        let PartitionUpload { replica, segments, tails, .. } = upload;
        let key = replica.key;
        self.segments.insert(key, segments);
        let has_end = replica.latest(ReadKind::Uncommitted).is_some();
        if count_failed_read(self.failed_reads.entry(key).or_default(), &result, has_end) {
            outcome.part.unreadable.push(partition_id(key));
        }
        let log = result.map_err(|error| {
            *self.failures.entry(key).or_default() += 1;
            let name = format!("{}-{}", replica.topic(), key.partition);
            BackupError::Partition(name, Box::new(error))
        })?;
        let Some(log) = log else { return Ok(()) };
        let entry = PartEntry { topic_id: key.topic, log };
        if tails.is_empty() {
            outcome.part.entries.push(entry);
        } else {
            outcome.pack.add(entry, tails);
        }
        Ok(())
    }

    fn is_due(&mut self, backups: &Backups, replica: &Replica, now_ms: i64) -> bool {
        let Some(epoch) = replica.leading_epoch() else { return false };
        if self.reported.get(&replica.key) == Some(&epoch.0) {
            return false;
        }
        // The offsets of a transaction may be in the backup while its marker is still on the way
        // to this partition. A restore would abort the records, and keep the offsets.
        let first = (replica.high_watermark(), now_ms);
        let (high_watermark, since_ms) = *self.first_due.entry(replica.key).or_insert(first);
        replica.last_stable_offset() >= high_watermark
            || now_ms - since_ms >= millis(backups.poll() * TRANSACTION_POLLS)
    }
}

/// Counts `result` if the log or its manifest caused a failure. Returns whether to report the
/// partition as unreadable now.
/// Without `has_end`, the high watermark is below the leader's epoch, which prevents any read.
pub(crate) fn count_failed_read(
    count: &mut u32,
    result: &Result<Option<PartitionBackup>>,
    has_end: bool,
) -> bool {
    *count += match result {
        Ok(None) if has_end => 1,
        Ok(None) => RETRIES_PER_FAILURE,
        Err(error) if error.is_unreadable_partition() => RETRIES_PER_FAILURE,
        _ => 0,
    };
    let is_unreadable = *count >= UNREADABLE_ATTEMPTS * RETRIES_PER_FAILURE;
    if is_unreadable {
        *count = 0;
    }
    is_unreadable
}

fn key_of(entry: &PartEntry) -> PartitionKey {
    PartitionKey { topic: entry.topic_id, partition: entry.log.partition }
}
