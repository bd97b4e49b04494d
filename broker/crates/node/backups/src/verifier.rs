//! Reads back a sample of the newest generation, and of an older one, in each interval.

use std::sync::Arc;

use barnabas_backup::status::LastVerified;
use barnabas_backup::{Generation, GenerationSummary, ReadBack};
use barnabas_backup_store::{Depth, verify_segment};
use barnabas_runtime::{Unpoisoned, machine};

use crate::error::{BackupError, Result};
use crate::older::OlderGenerations;
use crate::service::{Backups, Metadata, Task};

pub(crate) async fn run(backups: Arc<Backups>, metadata: Arc<dyn Metadata>) {
    backups.bucket.claimed().await;
    // The bytes that were read and not waited for yet. A large segment takes several intervals.
    let mut debt = 0_u64;
    let mut older = OlderGenerations::default();
    loop {
        tokio::time::sleep(backups.settings.interval).await;
        debt = debt.saturating_sub(ReadBack::SAMPLE_BYTES);
        if !backups.is_coordinator(&metadata.image()) {
            *backups.read_back.lock().unpoisoned() = None;
            backups.report(Task::Verifier, Ok(()));
        } else if debt == 0 {
            let result = Box::pin(step(&backups, &mut older, &mut debt)).await;
            backups.report(Task::Verifier, result);
        }
    }
}

async fn step(backups: &Backups, older: &mut OlderGenerations, debt: &mut u64) -> Result<()> {
    let (catalog, _) = backups.catalog().await?;
    let Some(newest) = catalog.newest() else { return Ok(()) };
    let mut state = backups.read_back(&catalog);
    let result = check(backups, newest, &mut state, debt).await;
    *backups.read_back.lock().unpoisoned() = Some(state);
    let (content, random) = (result?, machine::random::<u32>() as usize);
    older.check(&backups.reader, &catalog, &content, random, debt).await
}

/// Damaged descriptions need no record: the next generation reads them before it reuses them.
async fn check(
    backups: &Backups,
    summary: &GenerationSummary,
    state: &mut ReadBack,
    debt: &mut u64,
) -> Result<Generation> {
    let reader = &backups.reader;
    let objects: Vec<_> = summary.objects().filter(|it| **it != summary.topics).collect();
    for object in objects {
        reader.object(object).await?;
    }
    let random = machine::random::<u32>() as usize;
    let content = reader.generation(summary).await?;
    let sample = state.sample(&content, random);
    for (segment, epoch) in sample {
        let error = verify_segment(reader, &segment, epoch, Depth::Checksums).await.pop();
        if let Some(error) = error.clone().filter(|it| !it.is_damage()) {
            return Err(error.into());
        }
        *debt = debt.saturating_add(segment.stored_bytes());
        if state.record(&segment, error.is_none())
            && let Some(error) = error
        {
            tracing::warn!(%error, "a backup object is damaged; requesting its repair");
        }
    }
    if let Some(key) = state.damaged.first() {
        return Err(BackupError::Damaged(key.clone()));
    }
    let (generation, verified_ms) = (summary.generation, backups.clock().wall_ms());
    state.last_verified = Some(LastVerified { generation, verified_ms });
    Ok(content)
}
