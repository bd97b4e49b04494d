//! Uploads the partitions that this broker leads, and reports them in parts.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use barnabas_backup::{Catalog, Part, PartEntry, Running};
use barnabas_partitions::{PartitionKey, Replica};
use barnabas_tiering::{RemoteSegment, format};
use futures::StreamExt;
use futures::stream::FuturesUnordered;

use crate::error::{BackupError, Result};
use crate::partition::PartitionUpload;
use crate::round::Round;
use crate::service::{Backups, Task, millis};

const CONCURRENT_PARTITIONS: usize = 8;
/// The number of polls for which a partition waits for its open transactions.
const TRANSACTION_POLLS: u32 = 5;

/// This broker's work in one generation. Nothing is carried over to the next one, because the
/// sweeper may delete what a generation has not committed.
struct Uploads {
    running: Running,
    /// The segments of the previous generation, replaced by those of this one as they are uploaded.
    segments: BTreeMap<PartitionKey, Vec<RemoteSegment>>,
    /// The leader epochs in which partitions were reported.
    reported: BTreeMap<PartitionKey, i32>,
    /// The high watermark and the monotonic time at which a partition first became due.
    first_due: BTreeMap<PartitionKey, (i64, i64)>,
    /// The number of failed attempts.
    failures: BTreeMap<PartitionKey, u32>,
}

pub(crate) async fn run(backups: Arc<Backups>) {
    backups.bucket.claimed().await;
    let mut uploads = None;
    loop {
        let result = Box::pin(step(&backups, &mut uploads)).await;
        let pause = backups.report(Task::Uploader, result).unwrap_or(backups.poll() * 5);
        tokio::time::sleep(pause.max(backups.poll())).await;
    }
}

/// Returns the time until the next step.
async fn step(backups: &Backups, slot: &mut Option<Uploads>) -> Result<Duration> {
    let (catalog, _) = backups.catalog().await?;
    let known = slot.take();
    let Some(running) = catalog.running else { return Ok(backups.idle(&catalog)) };
    let known = known.filter(|it| Running { phase: running.phase, ..it.running } == running);
    let uploads = slot.insert(match known {
        Some(uploads) => Uploads { running, ..uploads },
        None => Uploads::begin(backups, &catalog, running).await?,
    });
    let (part, failure) = uploads.upload_due(backups, &catalog).await;
    if !part.entries.is_empty() {
        let prefix = running.parts_prefix(backups.bucket.cluster_id());
        let name = format!("broker-{}.json", backups.node_id);
        backups.put(&prefix, &name, format::encode(&part)).await?;
        uploads.mark_reported(&part);
    }
    failure.map_or(Ok(backups.poll()), Err)
}

impl Uploads {
    /// Also picks up the current phase's parts, so that a restart does not repeat their uploads.
    async fn begin(backups: &Backups, catalog: &Catalog, running: Running) -> Result<Self> {
        let mut entries = Vec::new();
        for topic in backups.previous(catalog).await?.topics {
            let topic_id = topic.id;
            entries.extend(topic.partitions.into_iter().map(|log| PartEntry { topic_id, log }));
        }
        let prefix = running.parts_prefix(backups.bucket.cluster_id());
        for object in backups.bucket.reader().list(&prefix).await? {
            entries.extend(backups.reader.part(&object.key).await?.entries);
        }
        let mut segments = BTreeMap::new();
        for entry in entries {
            if backups.partitions.get(&key_of(&entry)).is_some() {
                segments.insert(key_of(&entry), entry.log.segments);
            }
        }
        Ok(Self {
            running,
            segments,
            reported: BTreeMap::new(),
            first_due: BTreeMap::new(),
            failures: BTreeMap::new(),
        })
    }

    /// Returns the finished partitions and the first failure.
    async fn upload_due(
        &mut self,
        backups: &Backups,
        catalog: &Catalog,
    ) -> (Part, Option<BackupError>) {
        let started_ms = backups.clock().monotonic_ms();
        let mut due = backups.partitions.all();
        due.retain(|replica| catalog.positions.is_due(self.running.phase, replica.topic()));
        due.retain(|replica| self.is_due(backups, replica, started_ms));
        due.sort_by_key(|replica| replica.key);
        let failures = |replica: &Arc<Replica>| *self.failures.get(&replica.key).unwrap_or(&0);
        let mut round = Round::new(due, failures, started_ms);
        let (mut part, mut failure) = (Part::default(), None);
        let mut active = FuturesUnordered::new();
        loop {
            while active.len() < CONCURRENT_PARTITIONS
                && let Some(replica) = round.start_next(backups.clock().monotonic_ms())
            {
                let segments = self.segments.remove(&replica.key).unwrap_or_default();
                let generation = self.running.generation;
                let repairs = catalog.needs_repair(generation);
                let mut upload = PartitionUpload { replica, generation, repairs, segments };
                active.push(async move { (upload.run(backups).await, upload) });
            }
            let Some((result, upload)) = active.next().await else { return (part, failure) };
            let key = upload.replica.key;
            self.segments.insert(key, upload.segments);
            match result {
                Ok(log) => {
                    part.entries.extend(log.map(|log| PartEntry { topic_id: key.topic, log }));
                }
                Err(error) => {
                    let name = format!("{}-{}", upload.replica.topic(), key.partition);
                    failure.get_or_insert(BackupError::Partition(name, Box::new(error)));
                    *self.failures.entry(key).or_default() += 1;
                    round.record_failure(backups.clock().monotonic_ms());
                }
            }
        }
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

    fn mark_reported(&mut self, part: &Part) {
        self.reported.extend(part.entries.iter().map(|it| (key_of(it), it.log.leader_epoch)));
    }
}

fn key_of(entry: &PartEntry) -> PartitionKey {
    PartitionKey { topic: entry.topic_id, partition: entry.log.partition }
}
