//! The thread that makes a log directory's appends durable.
//!
//! A round takes the replicas that have changed. Small appends share one block of the journal. The
//! other logs are synced in place by a pool, for which the next round does not wait.

mod files;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::sync::{Arc, Weak};
use std::time::Duration;

use barnabas_runtime::machine;
use barnabas_storage::journal::{Journal, JournalEntry, Room};
use barnabas_storage::{DiskError, LogError};
use futures::future::{BoxFuture, OptionFuture};
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use tokio::sync::oneshot;
use tokio::time::sleep_until;

use self::files::{Files, Prepared};
use crate::syncs::{Syncs, UnsyncedBytes};
use crate::{LogDir, PartitionKey, Partitions, Replica};

/// The pause after a job has failed for lack of space or another resource.
const RETRY_DELAY: Duration = Duration::from_millis(200);

/// Starts the thread of `dir`, unless it is running. It ends with [`Syncs::stop`].
pub(super) fn start(partitions: &Arc<Partitions>, dir: &Arc<LogDir>) {
    let Ok(running) = Arc::clone(&dir.syncs.running).try_lock_owned() else { return };
    if dir.syncs.is_stopping() {
        return;
    }
    let rounds = Rounds {
        journal: Journal::new(&dir.journal),
        files: Files::default(),
        due: Vec::new(),
        syncing: BTreeSet::new(),
        unrecorded: BTreeSet::new(),
        jobs: FuturesUnordered::new(),
    };
    let run = rounds.run(Arc::downgrade(partitions), Arc::downgrade(dir), Arc::clone(&dir.syncs));
    if let Err(error) = machine::spawn_thread("journal", run.map(|()| drop(running))) {
        dir.take_offline(&error);
    }
}

struct Rounds {
    journal: Journal,
    files: Files,
    /// The replicas of the next round. Those that the last one postponed come first.
    due: Vec<PartitionKey>,
    /// Replicas that the pool is syncing. They skip rounds until it has finished.
    syncing: BTreeSet<PartitionKey>,
    /// Replicas whose entry found no room. The next file records their durable end.
    unrecorded: BTreeSet<PartitionKey>,
    jobs: FuturesUnordered<BoxFuture<'static, Finished>>,
}

/// The end of a job of the pool.
enum Finished {
    Syncs(Vec<PartitionKey>),
    File(Option<Prepared>),
}

/// A log that is synced in place.
struct DirectSync {
    replica: Arc<Replica>,
    /// The journal does not have the log's start offset.
    stores_start: bool,
    _bytes: UnsyncedBytes,
}

/// The work of one round.
#[derive(Default)]
struct Round {
    journaled: Vec<(Arc<Replica>, JournalEntry, Option<UnsyncedBytes>)>,
    small: Vec<DirectSync>,
    large: Vec<DirectSync>,
}

impl Rounds {
    async fn run(mut self, partitions: Weak<Partitions>, dir: Weak<LogDir>, syncs: Arc<Syncs>) {
        while !syncs.is_stopping() {
            let deadline = syncs.take_due(&mut self.due);
            let finished = if self.due.is_empty() {
                tokio::select! {
                    biased;
                    Some(finished) = self.jobs.next() => Some(finished),
                    () = syncs.wake.notified() => continue,
                    Some(()) = OptionFuture::from(deadline.map(sleep_until)) => continue,
                }
            } else {
                None
            };
            let Some((partitions, dir)) = partitions.upgrade().zip(dir.upgrade()) else { break };
            finished.into_iter().for_each(|finished| self.finish(finished, &partitions, &dir));
            while let Some(Some(finished)) = self.jobs.next().now_or_never() {
                self.finish(finished, &partitions, &dir);
            }
            if !self.due.is_empty() {
                self.run_round(&partitions, &dir).await;
                // Lets the timers of the jobs fire.
                tokio::task::coop::consume_budget().await;
            }
        }
        while self.jobs.next().await.is_some() {}
    }

    async fn run_round(&mut self, partitions: &Arc<Partitions>, dir: &Arc<LogDir>) {
        if self.syncing.is_empty() {
            dir.syncs.set_busy(true);
        }
        let mut round = Round::default();
        for replica in distinct(std::mem::take(&mut self.due)).filter_map(|it| partitions.get(&it))
        {
            self.plan(replica, &mut round, partitions, dir);
        }
        let Round { journaled, small, large } = round;
        self.sync_directly(small, large, partitions, dir);
        if !journaled.is_empty() {
            match self.commit_block().await {
                Ok(()) => {
                    let now_ms = partitions.clock().monotonic_ms();
                    for (replica, entry, _bytes) in journaled {
                        replica.log.set_journaled(&entry);
                        replica.synced(now_ms);
                    }
                    dir.syncs.set_busy(true);
                }
                Err(error) => self.on_block_failed(&error, journaled, partitions, dir),
            }
        }
        if self.syncing.is_empty() {
            dir.syncs.set_busy(false);
        }
        self.prepare_file(partitions, dir);
        dir.syncs.progress.notify_waiters();
    }

    /// Adds a replica to the round, or leaves it for the next.
    fn plan(
        &mut self,
        replica: Arc<Replica>,
        round: &mut Round,
        partitions: &Partitions,
        dir: &Arc<LogDir>,
    ) {
        let (key, log) = (replica.key, &replica.log);
        replica.leave_sync_queue();
        let plan = log.sync_plan();
        // Checked after the plan, which may otherwise be that of the moved log.
        if !replica.is_in(dir) {
            return drop(replica.resume_syncs());
        }
        if self.syncing.contains(&key) || log.is_deleted() {
            return;
        }
        let is_wanted = plan.entry.is_some();
        let entry = match plan.entry.map(|entry| (self.room_for(&replica, &entry), entry)) {
            Some((Room::Now, entry)) => {
                self.journal.add(log.partition(), &entry).ok().map(|()| entry)
            }
            Some((Room::NextBlock, _)) => return self.due.push(key),
            Some((Room::NextFile, _)) => {
                self.unrecorded.insert(key);
                None
            }
            None => None,
        };
        let needs_sync = plan.needs_sync || (is_wanted && entry.is_none() && is_behind(&replica));
        let mut bytes = Some(replica.take_unsynced_bytes());
        if let Some(_bytes) = bytes.take_if(|_| needs_sync) {
            let (replica, stores_start) = (Arc::clone(&replica), entry.is_none());
            let list = if plan.is_small { &mut round.small } else { &mut round.large };
            list.push(DirectSync { replica, stores_start, _bytes });
        }
        match entry {
            Some(entry) => {
                self.files.track(key, !needs_sync);
                round.journaled.push((replica, entry, bytes));
            }
            // A flush or a checkpoint may have made the log durable.
            None => replica.synced(partitions.clock().monotonic_ms()),
        }
    }

    /// Switches to the spare file if the current one is full.
    fn room_for(&mut self, replica: &Replica, entry: &JournalEntry) -> Room {
        let partition = replica.log.partition();
        match self.journal.room_for(partition, entry) {
            Room::NextFile if self.files.switch(&mut self.journal) => {
                self.journal.room_for(partition, entry)
            }
            room => room,
        }
    }

    async fn commit_block(&mut self) -> Result<(), DiskError> {
        self.journal.write()?;
        if let Some(latency) = machine::disk_latency() {
            tokio::time::sleep(latency).await;
        }
        self.journal.sync()
    }

    /// A file system that copies on write can run out of space for the journal.
    fn on_block_failed(
        &mut self,
        error: &DiskError,
        journaled: Vec<(Arc<Replica>, JournalEntry, Option<UnsyncedBytes>)>,
        partitions: &Arc<Partitions>,
        dir: &Arc<LogDir>,
    ) {
        tracing::error!(dir = %dir.path.display(), %error, "failed to write the journal");
        dir.handle_disk_error(error);
        if dir.is_offline() {
            return;
        }
        let mut unsynced = Vec::new();
        for (replica, _, bytes) in journaled {
            match bytes.filter(|_| is_behind(&replica)) {
                Some(_bytes) => unsynced.push(DirectSync { replica, stores_start: true, _bytes }),
                // Another sync would only ask for the same entry again.
                None => replica.synced(partitions.clock().monotonic_ms()),
            }
        }
        self.sync_directly(unsynced, Vec::new(), partitions, dir);
    }

    /// Many `small` logs share a sync of the volume, after which their own have little to do.
    fn sync_directly(
        &mut self,
        mut small: Vec<DirectSync>,
        large: Vec<DirectSync>,
        partitions: &Arc<Partitions>,
        dir: &Arc<LogDir>,
    ) {
        let shared = dir.prefers_volume_sync(small.len()).then(|| std::mem::take(&mut small));
        for logs in shared.into_iter().chain(small.into_iter().chain(large).map(|log| vec![log])) {
            let keys: Vec<_> = logs.iter().map(|log| log.replica.key).collect();
            self.syncing.extend(&keys);
            let (all, at) = (Arc::clone(partitions), Arc::clone(dir));
            let job = submit(dir, move || sync_logs(logs, &all, &at).then_some(()));
            self.jobs.push(job.map(|_| Finished::Syncs(keys)).boxed());
        }
    }

    fn prepare_file(&mut self, partitions: &Arc<Partitions>, dir: &Arc<LogDir>) {
        let Some(task) = self.files.next_task(&self.journal) else { return };
        let (all, at) = (Arc::clone(partitions), Arc::clone(dir));
        let job = submit(dir, move || task.run(&all, &at));
        self.jobs.push(job.map(Finished::File).boxed());
    }

    fn finish(&mut self, finished: Finished, partitions: &Arc<Partitions>, dir: &Arc<LogDir>) {
        match finished {
            Finished::Syncs(keys) => {
                for key in keys {
                    self.syncing.remove(&key);
                    let Some(replica) = partitions.get(&key) else { continue };
                    if replica.settings().syncs_at_once() && !replica.log.has_failed() {
                        // Also records the new durable end in the journal.
                        self.due.push(key);
                    } else if !replica.log.has_failed() {
                        replica.resume_syncs();
                    }
                }
                dir.syncs.set_busy(!self.syncing.is_empty());
                dir.syncs.progress.notify_waiters();
            }
            Finished::File(prepared) => {
                let has_advanced = prepared.is_some();
                self.files.finish(prepared, &mut self.journal);
                if self.files.has_spare() {
                    self.due.extend(std::mem::take(&mut self.unrecorded));
                } else if has_advanced {
                    // The file may have filled during this step of a checkpoint.
                    self.prepare_file(partitions, dir);
                }
            }
        }
    }
}

/// Keeps the order, so that a full block does not always postpone the same replicas.
fn distinct(keys: Vec<PartitionKey>) -> impl Iterator<Item = PartitionKey> {
    let mut seen = BTreeSet::new();
    keys.into_iter().filter(move |key| seen.insert(*key))
}

fn is_behind(Replica { log, .. }: &Replica) -> bool {
    log.durable_end() < log.end_offset() || log.durable_start() < log.start_offset()
}

/// Starts `job` on the directory's pool. If it returns `None` or cannot run, the result is delayed.
fn submit<T, F>(dir: &LogDir, job: F) -> impl Future<Output = Option<T>> + use<T, F>
where
    T: Send + 'static,
    F: FnOnce() -> Option<T> + Send + 'static,
{
    let (sender, done) = oneshot::channel();
    // A rejected job drops the sender.
    let _ = dir.sync_threads.submit(move || drop(sender.send(job())));
    async {
        let result = done.await.ok().flatten();
        if result.is_none() {
            tokio::time::sleep(RETRY_DELAY).await;
        }
        result
    }
}

/// Returns whether all logs were synced.
fn sync_logs(logs: Vec<DirectSync>, partitions: &Partitions, dir: &LogDir) -> bool {
    if logs.len() > 1
        && let Err(error) = dir.sync_volume()
    {
        dir.handle_disk_error(&error);
        return false;
    }
    let mut are_synced = true;
    for DirectSync { replica, stores_start, _bytes } in logs {
        let log = &replica.log;
        let synced = replica.sync(partitions.clock().as_ref()).and_then(|()| {
            let is_due = stores_start && log.durable_start() < log.start_offset();
            if is_due { log.store_list() } else { Ok(()) }
        });
        are_synced &= synced.map_err(|error| report(&replica, error)).is_ok();
    }
    dir.syncs.progress.notify_waiters();
    are_synced
}

fn report(replica: &Replica, error: LogError) {
    let is_full = error.disk().is_some_and(DiskError::is_full) && replica.dir().is_full();
    if !replica.log.is_deleted() && !is_full && !replica.is_offline() {
        tracing::error!(partition = %replica.key, %error, "failed to sync a log");
        replica.handle_error(&error.into());
    }
}
