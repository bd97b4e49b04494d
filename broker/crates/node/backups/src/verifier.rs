//! Reads back a sample of the newest generation, and of an older one, in each interval.

use std::sync::Arc;

use barnabas_backup::status::LastVerified;
use barnabas_backup::{Catalog, Generation, GenerationSummary, ReadBack};
use barnabas_backup_store::BackupReader;
use barnabas_runtime::machine;

use crate::error::{BackupError, Result};
use crate::older::OlderGenerations;
use crate::sample::{check_descriptions, find_damage};
use crate::service::{Backups, Findings, Metadata, Task};

pub(crate) async fn run(backups: Arc<Backups>, metadata: Arc<dyn Metadata>) {
    backups.bucket.claimed().await;
    // The bytes that were read and not waited for yet. A large segment takes several intervals.
    let mut debt = 0_u64;
    let mut older = OlderGenerations::default();
    loop {
        tokio::time::sleep(backups.settings.interval).await;
        debt = debt.saturating_sub(ReadBack::SAMPLE_BYTES);
        if !backups.is_coordinator(&metadata.image()) {
            backups.findings.clear();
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
    let now_ms = || backups.clock().wall_ms();
    let content = check(&backups.reader, &backups.findings, &catalog, newest, debt, now_ms).await?;
    let random = machine::random::<u32>() as usize;
    older.check(&backups.reader, &catalog, &content, random, debt).await
}

/// Damaged descriptions need no record: the next generation reads them before it reuses them.
pub(crate) async fn check(
    reader: &BackupReader,
    findings: &Findings,
    catalog: &Catalog,
    summary: &GenerationSummary,
    debt: &mut u64,
    now_ms: impl FnOnce() -> i64,
) -> Result<Generation> {
    check_descriptions(reader, summary).await?;
    let random = machine::random::<u32>() as usize;
    let content = reader.generation(summary).await?;
    let sample = findings.update(catalog, |state| state.sample(&content, random));
    for (segment, epoch) in sample {
        let damage = find_damage(reader, &segment, epoch, debt).await?;
        if findings.update(catalog, |state| state.record(&segment, damage.is_none()))
            && let Some(error) = damage
        {
            tracing::warn!(%error, "a backup object is damaged; requesting its repair");
        }
    }
    let verified = LastVerified { generation: summary.generation, verified_ms: now_ms() };
    findings.update(catalog, |state| {
        if let Some(key) = state.damaged.first() {
            return Err(BackupError::Damaged(key.clone()));
        }
        state.last_verified = Some(verified);
        Ok(content)
    })
}
