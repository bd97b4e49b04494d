//! Starts generations, and advances them as the brokers' parts arrive.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use barnabas_backup_core::{
    Catalog, Coverage, Part, Phase, Positions, Running, TopicList, generation_prefix,
};
use barnabas_metadata::Image;
use barnabas_objects::Condition;
use barnabas_tiering::{PartitionId, format};

use crate::completion::complete;
use crate::error::{BackupError, Result};
use crate::retention::{Policy, log_expired};
use crate::service::{Backups, Metadata, Task, millis};

/// The number of missing partitions that the status names.
const NAMED_PARTITIONS: usize = 10;
/// The number of polls for which a phase waits for unavailable partitions, as during an election.
const UNAVAILABLE_POLLS: u32 = 10;

/// The progress of one phase. Another coordinator can rebuild it from the bucket.
struct Progress {
    running: Running,
    positions: Positions,
    /// The metadata at some time after the phase began.
    image: Arc<Image>,
    parts: BTreeSet<String>,
    coverage: Coverage,
    previous: Arc<TopicList>,
    /// The monotonic time since which all missing partitions have been unavailable.
    blocked_since_ms: Option<i64>,
}

pub(crate) async fn run(backups: Arc<Backups>, metadata: Arc<dyn Metadata>) {
    backups.bucket.claimed().await;
    let mut progress = None;
    let mut policy = Policy::new(backups.node_id, metadata.static_config().file());
    loop {
        policy.observe(&metadata.image());
        let result = Box::pin(step(&backups, metadata.as_ref(), &mut policy, &mut progress)).await;
        let missing = progress.as_ref().map(|it| it.waiting_for(&metadata.image()));
        backups.set_waiting_for(missing.unwrap_or_default());
        let pause = backups.report(Task::Coordinator, result).unwrap_or(backups.poll() * 5);
        tokio::time::sleep(pause.max(backups.poll() / 10)).await;
    }
}

/// Makes at most one change to the catalog. Returns the time until the next step.
async fn step(
    backups: &Backups,
    metadata: &dyn Metadata,
    policy: &mut Policy,
    slot: &mut Option<Progress>,
) -> Result<Duration> {
    // Kafka leaders upload nothing. Every broker reports this: Kafka may have the lowest id.
    metadata.image().serving_kafka_nodes().check("backups")?;
    if !backups.is_coordinator(&metadata.image()) || metadata.is_restoring() {
        *slot = None;
        return Ok(backups.poll());
    }
    let (mut catalog, condition) = backups.catalog().await?;
    catalog.abandon_v1();
    let known = slot.take();
    let Some(running) = catalog.running else {
        let idle = backups.idle(&catalog);
        if idle.is_zero() {
            catalog.read_back = backups.findings.get(&catalog);
            policy.share(&mut catalog);
            catalog.start(backups.clock().wall_ms());
            backups.replace(catalog, condition).await?;
        }
        return Ok(idle);
    };
    let known = known.filter(|it| Running { phase: running.phase, ..it.running } == running);
    let progress = slot.insert(match known {
        Some(it) if it.running == running && it.positions == catalog.positions => it,
        other => {
            let previous = match other.map(|it| it.previous) {
                Some(previous) => previous,
                None => Arc::new(backups.previous(&catalog).await?),
            };
            Progress::begin(running, catalog.positions.clone(), previous, metadata).await?
        }
    });
    match progress.advance(backups, metadata, &mut catalog).await {
        Ok(false) => return Ok(backups.poll()),
        Ok(true) => {}
        Err(BackupError::Read(error)) if error.is_damage() => {
            tracing::warn!(%error, "a part of the running backup is unreadable; starting again");
            catalog.stop();
        }
        Err(error) => return Err(error),
    }
    commit(backups, metadata, policy, catalog, condition, running.generation).await?;
    Ok(Duration::ZERO)
}

/// Stores the end of a phase. If that has completed `generation`, applies retention first.
async fn commit(
    backups: &Backups,
    metadata: &dyn Metadata,
    policy: &mut Policy,
    mut catalog: Catalog,
    condition: Condition,
    generation: u64,
) -> Result<()> {
    let Some(stale) = catalog.find(Some(generation)).map(|it| it.stale_partitions.clone()) else {
        return backups.replace(catalog, condition).await.map(drop);
    };
    catalog.read_back = backups.findings.get(&catalog);
    let expired = policy.expire(&mut catalog, &metadata.image(), backups.clock().wall_ms());
    if !backups.replace(catalog, condition).await? {
        return Ok(());
    }
    if stale.is_empty() {
        tracing::info!(generation, "backup complete");
    } else {
        tracing::warn!(generation, ?stale, "backup is partial: bring the partitions online");
    }
    log_expired(&expired);
    Ok(())
}

impl Progress {
    async fn begin(
        running: Running,
        positions: Positions,
        previous: Arc<TopicList>,
        metadata: &dyn Metadata,
    ) -> Result<Self> {
        let image = metadata.current_image().await.ok_or(BackupError::NoController)?;
        Ok(Self {
            running,
            positions,
            image,
            parts: BTreeSet::new(),
            coverage: Coverage::default(),
            previous,
            blocked_since_ms: None,
        })
    }

    /// Ends the phase in `catalog` if its partitions are reported or stale. Returns whether it did.
    async fn advance(
        &mut self,
        backups: &Backups,
        metadata: &dyn Metadata,
        catalog: &mut Catalog,
    ) -> Result<bool> {
        self.read_new_parts(backups, catalog).await?;
        let latest = metadata.image();
        let stale = self.missing(&latest);
        if !stale.is_empty() {
            if !self.gives_up(backups, &stale, &latest) {
                return Ok(false);
            }
            // Outside the brokers' directory, the part counts only if the catalog accepts it.
            let prefix = generation_prefix(backups.bucket.cluster_id(), self.running.generation);
            let part = format::encode(&Part { stale, ..Part::default() });
            catalog.parts.push(backups.put(&prefix, "stale.json", part).await?.key);
        }
        catalog.parts.extend(self.parts.iter().cloned());
        if self.positions.are_running() {
            catalog.positions.finish(catalog.parts.len(), &latest);
        } else if let Some(phase) = self.running.phase.next() {
            if phase == Phase::Data {
                let positions = &mut catalog.positions;
                let config = metadata.static_config().with_image(backups.node_id, &latest);
                let is_compacted =
                    |topic: &str| config.topic_of(&latest, topic).cleanup_policy.compact;
                positions.select(&backups.settings.position_topics, &latest, is_compacted);
                if !self.image.topics.iter().any(|topic| positions.includes(&topic.name)) {
                    positions.finish(catalog.parts.len(), &latest);
                }
            }
            catalog.running = Some(Running { phase, ..self.running });
        } else {
            let image = metadata.current_image().await.ok_or(BackupError::NoController)?;
            let (previous, config) = (&self.previous, metadata.static_config());
            Box::pin(complete(backups, catalog, self.running, previous, &image, config)).await?;
        }
        Ok(true)
    }

    async fn read_new_parts(&mut self, backups: &Backups, catalog: &Catalog) -> Result<()> {
        let prefix = self.running.parts_prefix(backups.bucket.cluster_id());
        for object in backups.bucket.reader().list(&prefix).await? {
            if !self.parts.contains(&object.key) {
                let part = backups.reader.part(&object.key, &self.previous.content).await?;
                for key in &part.corrupt {
                    tracing::warn!(key, "a broker has read a damaged object");
                    backups.findings.update(catalog, |it| it.record_corrupt(key));
                }
                self.coverage.add(part);
                self.parts.insert(object.key);
            }
        }
        Ok(())
    }

    /// Whether the phase has waited long enough for nothing but unavailable partitions.
    fn gives_up(&mut self, backups: &Backups, missing: &[PartitionId], latest: &Image) -> bool {
        let now_ms = backups.clock().monotonic_ms();
        let is_blocked = missing.iter().all(|id| self.coverage.is_unavailable(*id, latest));
        let since_ms = self.blocked_since_ms.unwrap_or(now_ms);
        self.blocked_since_ms = is_blocked.then_some(since_ms);
        is_blocked && now_ms - since_ms >= millis(backups.poll() * UNAVAILABLE_POLLS)
    }

    /// The partitions of the phase that lack a report and still exist in `latest`.
    fn missing(&self, latest: &Image) -> Vec<PartitionId> {
        let topics = self.image.topics.iter().filter(|topic| {
            self.positions.awaits(self.running.phase, &topic.name)
                && latest.topics.by_id(topic.id).is_some()
        });
        let ids = topics.flat_map(|topic| {
            let indexes = self.coverage.missing(topic).into_iter();
            indexes.map(move |partition| PartitionId { topic_id: topic.id, partition })
        });
        ids.collect()
    }

    fn waiting_for(&self, latest: &Image) -> Vec<String> {
        let name = |id: PartitionId| {
            Some(format!("{}-{}", latest.topics.by_id(id.topic_id)?.name, id.partition))
        };
        self.missing(latest).into_iter().filter_map(name).take(NAMED_PARTITIONS).collect()
    }
}
