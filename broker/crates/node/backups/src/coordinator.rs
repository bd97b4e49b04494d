//! Starts generations, and advances them as the brokers' parts arrive.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use barnabas_backup::{Catalog, Coverage, Phase, Positions, Running};
use barnabas_metadata::Image;

use crate::completion::complete;
use crate::error::{BackupError, Result};
use crate::service::{Backups, Metadata, Task};

/// The number of missing partitions that the status names.
const NAMED_PARTITIONS: usize = 10;

/// The progress of one phase. Another coordinator can rebuild it from the bucket.
struct Progress {
    running: Running,
    positions: Positions,
    /// The metadata at some time after the phase began.
    image: Arc<Image>,
    parts: BTreeSet<String>,
    coverage: Coverage,
}

pub(crate) async fn run(backups: Arc<Backups>, metadata: Arc<dyn Metadata>) {
    backups.bucket.claimed().await;
    let mut progress = None;
    loop {
        let result = Box::pin(step(&backups, metadata.as_ref(), &mut progress)).await;
        let missing = progress.as_ref().map(|it| it.missing(&metadata.image()));
        backups.set_waiting_for(missing.unwrap_or_default());
        let pause = backups.report(Task::Coordinator, result).unwrap_or(backups.poll() * 5);
        tokio::time::sleep(pause.max(backups.poll() / 10)).await;
    }
}

/// Makes at most one change to the catalog. Returns the time until the next step.
async fn step(
    backups: &Backups,
    metadata: &dyn Metadata,
    slot: &mut Option<Progress>,
) -> Result<Duration> {
    if !backups.is_coordinator(&metadata.image()) || metadata.is_restoring() {
        *slot = None;
        return Ok(backups.poll());
    }
    let (mut catalog, condition) = backups.catalog().await?;
    let known = slot
        .take()
        .filter(|it| Some(it.running) == catalog.running && it.positions == catalog.positions);
    let Some(running) = catalog.running else {
        let idle = backups.idle(&catalog);
        if idle.is_zero() {
            catalog.start(backups.clock().wall_ms());
            backups.replace(catalog, condition).await?;
        }
        return Ok(idle);
    };
    let progress = slot.insert(match known {
        Some(progress) => progress,
        None => Progress::begin(running, catalog.positions.clone(), metadata).await?,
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
    let is_complete = catalog.find(Some(running.generation)).is_some();
    if backups.replace(catalog, condition).await? && is_complete {
        tracing::info!(generation = running.generation, "backup complete");
    }
    Ok(Duration::ZERO)
}

impl Progress {
    async fn begin(
        running: Running,
        positions: Positions,
        metadata: &dyn Metadata,
    ) -> Result<Self> {
        let image = metadata.current_image().await.ok_or(BackupError::NoController)?;
        Ok(Self {
            running,
            positions,
            image,
            parts: BTreeSet::new(),
            coverage: Coverage::default(),
        })
    }

    /// Ends the phase in `catalog` if all its partitions are reported. Returns whether it did.
    async fn advance(
        &mut self,
        backups: &Backups,
        metadata: &dyn Metadata,
        catalog: &mut Catalog,
    ) -> Result<bool> {
        self.read_new_parts(backups).await?;
        if !self.missing(&metadata.image()).is_empty() {
            return Ok(false);
        }
        catalog.parts.extend(self.parts.iter().cloned());
        if self.positions.are_running() {
            catalog.positions.parts = Some(catalog.parts.len());
        } else if let Some(phase) = self.running.phase.next() {
            if phase == Phase::Data {
                let positions = &mut catalog.positions;
                positions.names.clone_from(&backups.settings.position_topics);
                let exist = self.image.topics.iter().any(|topic| positions.includes(&topic.name));
                positions.parts = (!exist).then_some(catalog.parts.len());
            }
            catalog.running = Some(Running { phase, ..self.running });
        } else {
            let image = metadata.current_image().await.ok_or(BackupError::NoController)?;
            complete(backups, catalog, self.running, &image, metadata.static_configs()).await?;
            backups.expire(catalog, &metadata.image());
        }
        Ok(true)
    }

    async fn read_new_parts(&mut self, backups: &Backups) -> Result<()> {
        let prefix = self.running.parts_prefix(backups.bucket.cluster_id());
        for object in backups.bucket.reader().list(&prefix).await? {
            if !self.parts.contains(&object.key) {
                self.coverage.add(backups.reader.part(&object.key).await?);
                self.parts.insert(object.key);
            }
        }
        Ok(())
    }

    /// The first partitions of the phase that lack a report and still exist in `latest`.
    fn missing(&self, latest: &Image) -> Vec<String> {
        let topics = self.image.topics.iter().filter(|topic| {
            self.positions.is_due(self.running.phase, &topic.name)
                && latest.topics.by_id(topic.id).is_some()
        });
        let names = topics.flat_map(|topic| {
            let indexes = self.coverage.missing(topic).into_iter();
            indexes.map(move |index| format!("{}-{index}", topic.name))
        });
        names.take(NAMED_PARTITIONS).collect()
    }
}
