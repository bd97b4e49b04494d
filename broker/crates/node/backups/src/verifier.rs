//! Reads back a sample of the newest generation, and of an older one, in each interval.

use std::sync::Arc;

use barnabas_backup_core::status::LastVerified;
use barnabas_backup_core::{Generation, GenerationSummary, ReadBack};
use barnabas_runtime::machine;
use barnabas_tiering::RemoteSegment;

use crate::error::{BackupError, Result};
use crate::older::OlderGenerations;
use crate::sample::{Checker, find_damage, read_descriptions};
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
    let (reader, store, findings) = (&backups.reader, backups.bucket.reader(), &backups.findings);
    let checker = Checker { reader, store, findings, catalog: &catalog };
    let content = check(checker, newest, debt, now_ms).await?;
    let random = machine::random::<u32>() as usize;
    older.check(checker, &content, random, debt).await
}

/// Damaged descriptions need no repair: the next generation reads them before it reuses them.
pub(crate) async fn check(
    checker: Checker<'_>,
    summary: &GenerationSummary,
    debt: &mut u64,
    now_ms: impl FnOnce() -> i64,
) -> Result<Generation> {
    let Checker { reader, findings, catalog, .. } = checker;
    let content = read_descriptions(reader, summary).await.inspect_err(|error| {
        if let Some(key) = error.damaged_key().map(str::to_owned) {
            findings.update(catalog, |it| it.record_generation(summary.generation, Some(key)));
        }
    })?;
    let random = machine::random::<u32>() as usize;
    let sample = findings.update(catalog, |state| state.sample(&content, random));
    let mut suspect = None;
    for (segment, epoch) in sample {
        let damage = find_damage(reader, &segment, epoch, debt).await?;
        let is_new = findings.update(catalog, |state| state.record(&segment, damage.is_none()));
        let key = segment.log_key();
        match damage {
            Some(error) if is_new => {
                tracing::warn!(%error, "a backup object is damaged; requesting its repair");
            }
            None if findings.update(catalog, |it| it.damaged.contains(&key)) => suspect = Some(key),
            _ => {}
        }
    }
    // An intact segment in a damaged pack may mean that a user has put the pack back.
    if let Some(key) = suspect {
        let segments = segments_in(&content, &key);
        if checker.is_intact(&segments, debt).await? {
            findings.update(catalog, |state| state.clear(&key));
        }
    }
    let verified = LastVerified { generation: summary.generation, verified_ms: now_ms() };
    match findings.update(catalog, |state| state.conclude(&content, verified)) {
        Some(key) => Err(BackupError::Damaged(key)),
        None => Ok(content),
    }
}

fn segments_in(content: &Generation, key: &str) -> Vec<(RemoteSegment, i32)> {
    let mut found = Vec::new();
    for (_, log) in content.logs() {
        let segments = log.segments.iter().filter(|it| it.log_key() == key);
        found.extend(segments.map(|it| (it.clone(), log.leader_epoch)));
    }
    found
}
