//! Clean shutdown: closes every log so that the next start needs no recovery.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use barnabas_runtime::Unpoisoned;
use barnabas_runtime::disk::Overloaded;
use barnabas_storage::LogError;
use barnabas_storage::directory::CleanShutdown;
use futures::future::join_all;

use crate::maintenance::{Tasks, checkpoint, finish_writes, replicas_of, sync_volume};
use crate::{LogDir, Partitions, Replica};

/// How long shutdown waits for logs being opened. Unfinished recoveries are repeated at the next
/// start.
const OPENING_MAX: Duration = Duration::from_secs(5);

/// The logs of a directory are closed in at most this many jobs, which its disk threads share.
const JOBS_MAX: usize = 64;
/// Fewer logs are not worth a job of their own.
const JOB_LOGS_MIN: usize = 16;

/// Why a log directory was not marked as clean.
#[derive(Debug, thiserror::Error)]
enum CloseError {
    #[error(transparent)]
    Log(#[from] LogError),
    #[error(transparent)]
    Overloaded(#[from] Overloaded),
}

impl Partitions {
    /// Closes every log and writes the clean shutdown markers. No appends may follow.
    ///
    /// During startup, `broker_epoch` is -1 if the broker has not registered, and unopened logs
    /// remain untouched.
    ///
    /// # Errors
    ///
    /// Returns the first failure. That directory's logs are recovered at the next start.
    pub async fn close(self: &Arc<Self>, broker_epoch: i64) -> Result<(), LogError> {
        let mut result = Ok(());
        self.closing.store(true, Ordering::SeqCst);
        drop(tokio::time::timeout(OPENING_MAX, self.opening.lock()).await);
        self.moves.stop();
        self.cleaner.stop();
        for replica in self.all() {
            // Wait for a move that is completing.
            drop(replica.appending.lock().unpoisoned());
        }
        let closing: Vec<_> =
            self.dirs().iter().map(|dir| close(self, dir, broker_epoch)).collect();
        let outcomes = join_all(closing).await;
        for (dir, closed) in self.dirs().iter().zip(outcomes) {
            match closed {
                Ok(()) => {}
                Err(CloseError::Log(error)) => result = result.and(Err(error)),
                Err(CloseError::Overloaded(error)) => {
                    let dir = dir.path.display();
                    tracing::warn!(%dir, %error, "logs not closed; the next start recovers them");
                }
            }
        }
        result
    }
}

/// Closes a directory's logs and writes its clean shutdown marker. After a disk error, the next
/// start recovers the logs.
async fn close(
    partitions: &Arc<Partitions>,
    dir: &Arc<LogDir>,
    broker_epoch: i64,
) -> Result<(), CloseError> {
    let at = Arc::clone(dir);
    if !dir.threads.run(move || prepare(&at, broker_epoch)).await?? {
        return Ok(());
    }
    dir.syncs.stop();
    drop(dir.syncs.running.lock().await);
    // Check before listing the logs, so that a log opened concurrently is treated as unrecovered.
    let are_others_clean = dir.are_unopened_clean();
    let replicas = replicas_of(partitions, dir);
    in_parallel(dir, &replicas, finish_writes).await?;
    let (at, sealed) = (Arc::clone(dir), replicas.clone());
    dir.threads.run(move || sync_volume(&at, &sealed)).await??;
    in_parallel(dir, &replicas, close_logs).await?;
    let (partitions, at) = (Arc::clone(partitions), Arc::clone(dir));
    dir.threads.run(move || finish(&partitions, &at, broker_epoch, are_others_clean)).await??;
    Ok(())
}

/// Returns whether the directory has logs to close.
fn prepare(dir: &LogDir, broker_epoch: i64) -> Result<bool, LogError> {
    dir.abandon_deletions();
    if dir.is_offline() {
        // The next start recovers the logs if the directory is readable again.
        return Ok(false);
    }
    let is_unmodified = dir.has_shutdown_marker();
    if is_unmodified && broker_epoch >= 0 {
        // The controller treats an older epoch as an unclean shutdown.
        CleanShutdown::store(dir.disk.as_ref(), &dir.path, broker_epoch)?;
    }
    Ok(!is_unmodified)
}

/// Divides the replicas among the disk threads and waits for all of them, even after a failure.
async fn in_parallel(
    dir: &LogDir,
    replicas: &[Arc<Replica>],
    work: fn(&[Arc<Replica>]) -> Result<(), LogError>,
) -> Result<(), CloseError> {
    let mut jobs = Vec::new();
    for chunk in replicas.chunks(replicas.len().div_ceil(JOBS_MAX).max(JOB_LOGS_MIN)) {
        let chunk = chunk.to_vec();
        jobs.push(dir.threads.run(move || work(&chunk)));
    }
    for done in join_all(jobs).await {
        done??;
    }
    Ok(())
}

fn close_logs(replicas: &[Arc<Replica>]) -> Result<(), LogError> {
    replicas.iter().try_for_each(|replica| match replica.log.close() {
        Err(_) if replica.log.is_deleted() => Ok(()),
        closed => closed,
    })
}

/// Writes the checkpoints, removes the journal and, unless an unopened log needs recovery, writes
/// the marker.
fn finish(
    partitions: &Partitions,
    dir: &Arc<LogDir>,
    broker_epoch: i64,
    are_others_clean: bool,
) -> Result<(), LogError> {
    let all =
        Tasks { high_watermark: true, recovery_point: true, log_start: true, ..Tasks::default() };
    checkpoint(all, partitions, dir)?;
    dir.journal.remove()?;
    partitions.remove_old_journals(dir);
    if are_others_clean {
        // An unregistered broker has appended nothing since its last epoch.
        let last = || dir.clean_shutdown().and_then(|marker| marker.broker_epoch);
        let epoch = if broker_epoch < 0 { last().unwrap_or(-1) } else { broker_epoch };
        CleanShutdown::store(dir.disk.as_ref(), &dir.path, epoch)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests;
