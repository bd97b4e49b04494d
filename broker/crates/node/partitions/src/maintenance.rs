//! Periodic log directory maintenance: flushes, retention and checkpoints.

mod idle;

pub(super) use idle::{finish_writes, sync_volume};

use std::sync::Arc;
use std::time::Duration;

use barnabas_runtime::machine;
use barnabas_storage::DiskError;
use barnabas_storage::directory::OffsetCheckpoint;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep_until};

use crate::{LogDir, Partitions, Replica, reclaim};

/// Interval of producer expiration (`producer.id.expiration.check.interval.ms`).
const PRODUCER_CHECK: Duration = Duration::from_secs(600);
/// Retention first runs this long after the start (`LogManager`'s initial task delay).
const FIRST_RETENTION: Duration = Duration::from_secs(30);

/// Files of deleted segments are removed, and files of idle logs closed, this often.
const CLEANUP_INTERVAL: Duration = Duration::from_secs(30);

/// Intervals of the maintenance tasks.
#[derive(Clone, Copy, Debug)]
pub struct Intervals {
    /// `log.retention.check.interval.ms`.
    pub retention: Duration,
    /// `replica.high.watermark.checkpoint.interval.ms`.
    pub high_watermark: Duration,
    /// `log.flush.offset.checkpoint.interval.ms`.
    pub recovery_point: Duration,
    /// `log.flush.start.offset.checkpoint.interval.ms`.
    pub log_start: Duration,
    /// `barnabas.log.scrub.interval.ms`.
    pub scrub: Duration,
}

impl Default for Intervals {
    fn default() -> Self {
        Self {
            retention: Duration::from_secs(300),
            high_watermark: Duration::from_secs(5),
            recovery_point: Duration::from_secs(60),
            log_start: Duration::from_secs(60),
            scrub: Duration::from_hours(7 * 24),
        }
    }
}

/// The pause after the threads have rejected a maintenance run.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// Runs the maintenance loop of one log directory.
pub async fn maintain(partitions: Arc<Partitions>, dir: Arc<LogDir>, intervals: Intervals) {
    let start = Instant::now();
    let mut due = TaskDeadlines {
        retention: start + FIRST_RETENTION.min(intervals.retention),
        high_watermark: start + intervals.high_watermark,
        recovery_point: start + intervals.recovery_point,
        log_start: start + intervals.log_start,
        producers: start + PRODUCER_CHECK,
        cleanup: start + CLEANUP_INTERVAL,
    };
    // At most one maintenance run at a time. Flushes do not wait for it.
    let mut running = None;
    loop {
        tokio::select! {
            biased;
            () = dir.wake.notified() => {}
            () = join_running(&mut running) => {}
            () = sleep_until(due.next()), if running.is_none() => {}
        }
        if dir.is_offline() {
            return partitions.on_dir_offline(&dir);
        }
        flush_waiting(&partitions, &dir).await;
        if running.is_some() {
            continue;
        }
        let tasks = due.take(Instant::now(), &intervals);
        if tasks != Tasks::default() || dir.reclaims.is_due() {
            let (all, at) = (Arc::clone(&partitions), Arc::clone(&dir));
            running = Some(machine::spawn(async move {
                let done = at.background.run({
                    let at = Arc::clone(&at);
                    move || run(tasks, &all, &at)
                });
                if let Err(error) = done.await {
                    tracing::warn!(%error, "log directory maintenance is delayed");
                    // A requested reclaim is still due.
                    tokio::time::sleep(RETRY_DELAY).await;
                }
            }));
        }
    }
}

/// Waits for the running maintenance task; never completes if there is none.
async fn join_running(running: &mut Option<JoinHandle<()>>) {
    match running {
        Some(tasks) => {
            // Treat an aborted task as finished.
            let _ = tasks.await;
            *running = None;
        }
        None => std::future::pending().await,
    }
}

struct TaskDeadlines {
    retention: Instant,
    high_watermark: Instant,
    recovery_point: Instant,
    log_start: Instant,
    producers: Instant,
    cleanup: Instant,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Tasks {
    pub(super) retention: bool,
    pub(super) high_watermark: bool,
    pub(super) recovery_point: bool,
    pub(super) log_start: bool,
    pub(super) producers: bool,
    pub(super) cleanup: bool,
}

impl TaskDeadlines {
    fn next(&self) -> Instant {
        self.retention
            .min(self.high_watermark)
            .min(self.recovery_point)
            .min(self.log_start)
            .min(self.producers)
            .min(self.cleanup)
    }

    fn take(&mut self, now: Instant, intervals: &Intervals) -> Tasks {
        let check = |due: &mut Instant, interval| {
            let is_due = *due <= now;
            if is_due {
                *due = now + interval;
            }
            is_due
        };
        Tasks {
            retention: check(&mut self.retention, intervals.retention),
            high_watermark: check(&mut self.high_watermark, intervals.high_watermark),
            recovery_point: check(&mut self.recovery_point, intervals.recovery_point),
            log_start: check(&mut self.log_start, intervals.log_start),
            producers: check(&mut self.producers, PRODUCER_CHECK),
            cleanup: check(&mut self.cleanup, CLEANUP_INTERVAL),
        }
    }
}

pub(super) fn replicas_of(partitions: &Partitions, dir: &Arc<LogDir>) -> Vec<Arc<Replica>> {
    let mut replicas = partitions.all();
    replicas.retain(|replica| replica.is_in(dir));
    replicas
}

/// Submits the requested flushes, one per log. After a failure on a full volume, the next roll or
/// the flush of the idle log catches up.
async fn flush_waiting(partitions: &Partitions, dir: &LogDir) {
    for (key, upto) in dir.take_flushes() {
        let Some(replica) = partitions.get(&key) else { continue };
        let submitted = dir.background.submit(move || {
            let log = &replica.log;
            if let Err(error) = log.flush(upto).and_then(|()| log.store_list_unless_full())
                && !log.is_deleted()
            {
                tracing::error!(partition = %key, %error, "failed to sync a log");
                replica.handle_error(&error.into());
            }
        });
        if let Err(error) = submitted {
            tracing::warn!(partition = %key, %error, "deferred a log sync");
            dir.flush_soon(key, upto);
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }
}

fn run(tasks: Tasks, partitions: &Partitions, dir: &Arc<LogDir>) {
    reclaim::run(partitions, dir);
    let now_ms = partitions.clock().wall_ms();
    if tasks.producers || tasks.retention || tasks.cleanup {
        let mut unsynced = Vec::new();
        for replica in replicas_of(partitions, dir).iter().filter(|it| !it.log.is_deleted()) {
            if tasks.producers {
                replica.log.expire_producers(now_ms);
            }
            if tasks.retention {
                retain(replica, now_ms);
                replica.log.mark_accessed();
            }
            if tasks.cleanup && replica.log.has_failed() && !replica.is_offline() {
                partitions.report_failed(replica);
            }
            if tasks.cleanup && cleanup(replica, now_ms) {
                unsynced.push(Arc::clone(replica));
            }
        }
        idle::sync(partitions, dir, &unsynced);
    }
    if tasks.cleanup {
        dir.resume_deletions();
        partitions.remove_old_journals(dir);
    }
    if let Err(error) = checkpoint(tasks, partitions, dir) {
        tracing::error!(dir = %dir.path.display(), %error, "failed to write checkpoints");
        dir.handle_disk_error(&error);
    }
}

fn retain(replica: &Replica, now_ms: i64) {
    let (topic, partition) = (replica.topic(), replica.key.partition);
    match replica.apply_retention(now_ms) {
        Ok(0) => {}
        Ok(deleted) => tracing::info!(topic, partition, deleted, "deleted old segments"),
        Err(error) => {
            tracing::error!(topic, partition, %error, "failed to delete old segments");
            replica.handle_error(&error.into());
        }
    }
}

/// Returns whether the log is idle and has records that are not durable.
fn cleanup(replica: &Replica, now_ms: i64) -> bool {
    let (topic, partition) = (replica.topic(), replica.key.partition);
    if let Err(error) = replica.log.remove_deleted(now_ms) {
        tracing::error!(topic, partition, %error, "failed to remove files of deleted segments");
        replica.handle_error(&error.into());
    }
    replica.log.release_if_idle().unwrap_or_else(|error| {
        tracing::error!(topic, partition, %error, "failed to close the files of an idle log");
        replica.handle_error(&error.into());
        false
    })
}

pub(super) fn checkpoint(
    tasks: Tasks,
    partitions: &Partitions,
    dir: &Arc<LogDir>,
) -> Result<(), DiskError> {
    let revision = dir.checkpoints.begin();
    let store = |is_due: bool, kind, offset: fn(&Replica) -> Option<i64>| {
        if !is_due {
            return Ok(());
        }
        // Most of the time most partitions are idle: the files are written only after a change.
        let digest = partitions.digest(dir, offset);
        if dir.checkpoints.is_up_to_date(revision, kind, digest) {
            return Ok(());
        }
        let replicas = replicas_of(partitions, dir);
        let offsets = replicas.iter().map(|r| (r.log.partition().clone(), offset(r)));
        dir.checkpoints.store(revision, kind, offsets)?;
        dir.checkpoints.record_digest(revision, kind, digest);
        Ok(())
    };
    store(tasks.log_start, OffsetCheckpoint::LogStart, |replica| {
        replica.log.start_needs_checkpoint().then(|| replica.log.start_offset())
    })?;
    store(tasks.high_watermark, OffsetCheckpoint::Replication, |replica| {
        Some(replica.high_watermark())
    })?;
    store(tasks.recovery_point, OffsetCheckpoint::RecoveryPoint, |replica| {
        Some(replica.log.recovery_point())
    })
}
