//! Moves replicas between log directories (KIP-113, `kafka.server.ReplicaAlterLogDirsThread`).
//!
//! A copy in a `-future` directory follows the log's appends and truncations. The copy replaces the
//! log once it has caught up and the controller has committed the new directory (KIP-858).

mod copying;
mod replacing;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_runtime::{Unpoisoned, machine};
use barnabas_storage::directory::TopicPartition;
use barnabas_storage::{Copied, CopyError, DiskError, Log, LogError, Marker, OpenOptions};
use barnabas_wire::ErrorCode;

use self::copying::{Action, Completion, Conditions, Copying, Event, MoveResult};
use self::replacing::Replacing;
use crate::moves::Move;
use crate::{LogDir, Partitions, Replica, WritePurpose};

/// Bytes that are copied at a time.
const CHUNK_BYTES: usize = 1 << 20;
/// Retry delay when the volume or the thread pool is full.
const RETRY: Duration = Duration::from_millis(500);
/// Longest name of a directory.
const NAME_MAX: usize = 255;

/// The status of a move, for DescribeLogDirs.
#[derive(Clone, Debug)]
pub struct MoveStatus {
    /// The replica that is being copied to another log directory.
    pub replica: Arc<Replica>,
    /// The destination directory.
    pub target: Arc<LogDir>,
    /// Size of the copy, bytes.
    pub size: u64,
    /// The copy's lag in offsets.
    pub offset_lag: i64,
}

/// The reason that a move was rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum MoveError {
    /// The target is cordoned (KIP-1066).
    #[error("the log directory is cordoned")]
    Cordoned,
    /// The broker has no such log directory.
    #[error("there is no such log directory")]
    NoSuchDir,
    /// The replica is not on this broker. If assigned later, it is created in the target.
    #[error("the replica is not on this broker")]
    ReplicaNotAvailable,
    /// One of the log directories failed.
    #[error("a log directory is offline")]
    Offline,
    /// The directory name would be too long with the `-future` suffix.
    #[error("the topic name is too long to be moved")]
    TopicName,
}

impl MoveError {
    /// The error code for the client.
    #[must_use]
    pub fn code(self) -> ErrorCode {
        match self {
            Self::Cordoned => ErrorCode::INVALID_REPLICA_ASSIGNMENT,
            Self::NoSuchDir => ErrorCode::LOG_DIR_NOT_FOUND,
            Self::ReplicaNotAvailable => ErrorCode::REPLICA_NOT_AVAILABLE,
            Self::Offline => ErrorCode::KAFKA_STORAGE_ERROR,
            Self::TopicName => ErrorCode::INVALID_TOPIC_EXCEPTION,
        }
    }
}

impl Partitions {
    /// Starts moving a replica to the log directory at `path`. A replica that does not exist yet
    /// will be created there. If the replica is already there, any running move is cancelled.
    ///
    /// # Errors
    ///
    /// See [`MoveError`]. The replica is not moved.
    pub fn move_replica(
        self: &Arc<Self>,
        partition: &TopicPartition,
        replica: Option<Arc<Replica>>,
        path: &Path,
    ) -> Result<(), MoveError> {
        if future_directory(partition, 0).len() > NAME_MAX {
            return Err(MoveError::TopicName);
        }
        let target = self.dirs().iter().find(|dir| dir.path == path);
        let target = match target {
            Some(dir) if dir.is_offline() => return Err(MoveError::Offline),
            Some(dir) => Arc::clone(dir),
            None if self.absent.iter().any(|dir| dir == path) => return Err(MoveError::Offline),
            None => return Err(MoveError::NoSuchDir),
        };
        let Some(replica) = replica else {
            self.moves.prefer(partition, path);
            return Err(MoveError::ReplicaNotAvailable);
        };
        if replica.is_offline() {
            return Err(MoveError::Offline);
        }
        if replica.is_in(&target) {
            self.moves.cancel(&replica.key);
            return Ok(());
        }
        if target.is_cordoned() {
            return Err(MoveError::Cordoned);
        }
        self.start_move(replica, target, None);
        Ok(())
    }

    /// The moves in progress, by partition.
    #[must_use]
    pub fn moving(&self) -> Vec<MoveStatus> {
        let moves: Vec<_> = self.moves.active().values().cloned().collect();
        let describe = |moving: Arc<Move>| {
            let (size, end) = moving.copy.get().map_or((0, 0), |copy| {
                let stats = copy.stats();
                (stats.size, stats.end_offset)
            });
            MoveStatus {
                replica: Arc::clone(&moving.replica),
                target: Arc::clone(&moving.target),
                size,
                offset_lag: (moving.replica.log.end_offset() - end).max(0),
            }
        };
        moves.into_iter().map(describe).collect()
    }

    /// Bounds the bytes per second of all moves together.
    pub fn set_move_rate(&self, bytes_per_second: i64) {
        self.moves.set_rate(bytes_per_second);
    }

    /// Takes the directory requested for a replica before it existed.
    pub(super) fn preferred(&self, partition: &TopicPartition) -> Option<PathBuf> {
        self.moves.preferred().remove(partition)
    }

    /// Resumes a move interrupted by a restart.
    pub(super) fn resume_move(self: &Arc<Self>, replica: &Arc<Replica>) {
        for dir in self.dirs() {
            let Some(path) = dir.claim_future(replica.log.partition()) else { continue };
            if replica.is_in(dir) || self.moves.active().contains_key(&replica.key) {
                dir.discard(replica.log.partition(), &path);
            } else if replica.settings().log.compact && !is_seeded(Bug::CleanMarkersEarly) {
                // The log may have lost tombstones and markers that the copy still needs.
                dir.discard(replica.log.partition(), &path);
                self.start_move(Arc::clone(replica), Arc::clone(dir), None);
            } else {
                self.start_move(Arc::clone(replica), Arc::clone(dir), Some(path));
            }
        }
    }

    fn start_move(
        self: &Arc<Self>,
        replica: Arc<Replica>,
        target: Arc<LogDir>,
        existing_copy: Option<PathBuf>,
    ) {
        let key = replica.key;
        let mut moves = self.moves.active();
        if let Some(running) = moves.get(&key) {
            if Arc::ptr_eq(&running.target, &target) {
                return;
            }
            running.cancel();
        }
        let moving = Arc::new(Move::new(replica, target));
        moves.insert(key, Arc::clone(&moving));
        drop(moves);
        machine::spawn(moving.run(Arc::clone(self), existing_copy));
    }
}

impl Move {
    async fn run(self: Arc<Self>, partitions: Arc<Partitions>, existing_copy: Option<PathBuf>) {
        let (topic, partition) = (self.replica.topic().to_owned(), self.replica.key.partition);
        let to = self.target.path.display().to_string();
        tracing::info!(topic, partition, to, "moving a replica to another log directory");
        let end = self.execute(&partitions, existing_copy).await;
        if end.must_revert_assignment && self.is_current(&partitions) {
            partitions.assignments.enqueue(self.replica.key, self.replica.dir().id);
        }
        match end.result {
            MoveResult::Moved => {
                tracing::info!(topic, partition, to, "moved a replica to another log directory");
            }
            MoveResult::Aborted => {
                tracing::warn!(topic, partition, to, "aborted a replica move");
                self.run_on_target(Self::remove_copy).await;
            }
            MoveResult::Suspended => {}
        }
        let mut moves = partitions.moves.active();
        if moves.get(&self.replica.key).is_some_and(|current| Arc::ptr_eq(current, &self)) {
            moves.remove(&self.replica.key);
        }
    }

    async fn execute(
        self: &Arc<Self>,
        partitions: &Arc<Partitions>,
        existing_copy: Option<PathBuf>,
    ) -> Completion {
        let now_ms = partitions.clock().wall_ms();
        let opened =
            self.run_on_target(move |moving| moving.open(existing_copy.clone(), now_ms)).await;
        let mut event = opened.map_or_else(|error| self.failed(&error), |()| Event::Opened);
        let mut copying = Copying::default();
        loop {
            event = match copying.step(event, self.conditions(partitions)) {
                Action::Copy => self.copy_some(partitions).await,
                Action::Throttle { bytes } => {
                    self.throttle(partitions, bytes).await;
                    Event::Waited
                }
                Action::Pause => {
                    tokio::time::sleep(RETRY).await;
                    Event::Waited
                }
                Action::Assign => {
                    let (key, id) = (self.replica.key, self.target.id);
                    let is_assigned = partitions.assignments.assign(key, id).await;
                    if is_assigned { Event::Assigned } else { Event::NotAssigned }
                }
                Action::Replace => {
                    let (all, now_ms) = (Arc::clone(partitions), partitions.clock().wall_ms());
                    let replaced =
                        self.run_on_target(move |moving| moving.replace(&all, now_ms)).await;
                    self.event_of(replaced)
                }
                Action::Finish(end) => return end,
            }
        }
    }

    async fn copy_some(self: &Arc<Self>, partitions: &Partitions) -> Event {
        if self.target.admit(CHUNK_BYTES as u64, WritePurpose::Records).is_err() {
            return Event::Full;
        }
        let now_ms = partitions.clock().wall_ms();
        let copied = self.run_on_target(move |moving| moving.copy(now_ms)).await;
        self.event_of(copied.map(|Copied { bytes, caught_up }| Event::Copied { bytes, caught_up }))
    }

    /// Maps the result of a step to an event.
    fn event_of(&self, result: Result<Event, CopyError>) -> Event {
        match result {
            Ok(event) => event,
            Err(error) if is_full(&error) => Event::Full,
            Err(error) => self.failed(&error),
        }
    }

    fn conditions(&self, partitions: &Partitions) -> Conditions {
        Conditions {
            is_cancelled: self.is_cancelled(),
            is_stopping: partitions.moves.is_stopping(),
            is_offline: self.replica.is_offline() || self.target.is_offline(),
            assigns_directories: partitions.assigns_directories(),
        }
    }

    fn is_interrupted(&self, partitions: &Partitions) -> bool {
        self.conditions(partitions).interruption().is_some()
    }

    fn remove_copy(&self) {
        if let Some(Err(error)) = self.copy.get().map(Log::delete) {
            tracing::error!(%error, "failed to remove a future replica");
        }
    }

    /// Waits for the throttle, unless the move is interrupted.
    async fn throttle(&self, partitions: &Partitions, bytes: u64) {
        let mut left = bytes;
        while left > 0 && !self.is_interrupted(partitions) {
            let (pause, unpaid) = partitions.moves.pace(left);
            if !pause.is_zero() {
                tokio::time::sleep(pause).await;
            }
            left = unpaid;
        }
    }

    /// Whether the partition still has this replica.
    fn is_current(&self, partitions: &Partitions) -> bool {
        partitions
            .get(&self.replica.key)
            .is_some_and(|current| Arc::ptr_eq(&current, &self.replica))
    }

    fn open(&self, existing_copy: Option<PathBuf>, now_ms: i64) -> Result<(), CopyError> {
        self.target.remove_shutdown_marker().map_err(LogError::from)?;
        let partition = self.replica.log.partition();
        let fresh = || self.target.path.join(future_directory(partition, machine::random()));
        let start = self.replica.log.start_offset();
        let options = |dir: PathBuf| OpenOptions {
            topic_id: Some(self.replica.key.topic),
            config: (*self.replica.settings().log).clone(),
            marker: Some(Marker::from_random(machine::random())),
            log_start_offset: start,
            clean_shutdown: false,
            ..OpenOptions::new(dir, partition.clone(), now_ms)
        };
        let mut copy = Log::open(&self.target.disk, options(existing_copy.unwrap_or_else(fresh)))?;
        if copy.topic_id() != Some(self.replica.key.topic) {
            // The copy belongs to an earlier topic with this name.
            copy.delete().map_err(LogError::from)?;
            copy = Log::open(&self.target.disk, options(fresh()))?;
        }
        // Cannot fail, because this runs once.
        let _ = self.copy.set(copy);
        Ok(())
    }

    fn copy(&self, now_ms: i64) -> Result<Copied, CopyError> {
        let Some(copy) = self.copy.get() else { return Err(LogError::Offline.into()) };
        copy.copy_from(&self.replica.log, CHUNK_BYTES, now_ms)
    }

    /// Replaces the log with the copy, unless the copy falls behind.
    fn replace(&self, partitions: &Partitions, now_ms: i64) -> Result<Event, CopyError> {
        let Some(copy) = self.copy.get() else { return Err(LogError::Offline.into()) };
        let log = &self.replica.log;
        let mut replacing = Replacing::default();
        let mut action = Replacing::FIRST;
        let mut guard = None;
        loop {
            let event = match action {
                replacing::Action::Sync => {
                    copy.flush_all()?;
                    replacing::Event::Synced
                }
                replacing::Action::Copy => {
                    let caught_up = copy.copy_from(log, CHUNK_BYTES, now_ms)?.caught_up;
                    replacing::Event::Copied { caught_up }
                }
                replacing::Action::HoldAppends => {
                    let cleaning = log.pause_cleaning();
                    guard = Some((self.replica.appending.lock().unpoisoned(), cleaning));
                    replacing::Event::AppendsHeld
                }
                replacing::Action::Replace => break,
                replacing::Action::Abort => return Ok(Event::FellBehind),
            };
            action = replacing.step(event, self.is_interrupted(partitions));
        }
        let source = self.replica.dir();
        copy.store_list()?;
        self.install(copy).map_err(LogError::from)?;
        let unsynced = self.replica.take_unsynced_bytes();
        // Before the exchange, so that the old directory never journals the new log.
        self.replica.set_dir(Arc::clone(&self.target));
        log.exchange(copy);
        self.replica.leave_sync_queue();
        log.set_high_watermark(self.replica.core().high_watermark());
        // A power loss must not bring the old log back once the new one has further records.
        let retired = self.retire_old(copy, &source);
        drop(guard);
        // Complete the requests that were waiting for a sync of the old log.
        self.replica.synced(partitions.clock().monotonic_ms());
        drop((unsynced, self.replica.resume_syncs()));
        source.syncs.progress.notify_waiters();
        if let Err(error) = retired.and_then(|()| copy.delete()) {
            tracing::error!(%error, "failed to remove the old log of a moved partition");
            source.handle_disk_error(&error);
        }
        Ok(Event::Replaced)
    }

    /// Durably renames the old log, which `copy` refers to after the exchange, for its deletion.
    fn retire_old(&self, copy: &Log, source: &LogDir) -> Result<(), DiskError> {
        let partition = self.replica.log.partition();
        source.checkpoints.remove(partition);
        copy.rename_dir(&source.path.join(partition.deleted_directory(machine::random())))?;
        source.disk.sync_dir(&source.path)
    }

    /// Durably renames the copy to the partition's directory name. A crash here leaves two logs,
    /// and the metadata decides which is used.
    fn install(&self, copy: &Log) -> Result<(), DiskError> {
        let partition = self.replica.log.partition();
        self.target.checkpoints.add_moved(
            partition,
            copy.recovery_point(),
            copy.start_needs_checkpoint().then(|| copy.start_offset()),
            self.replica.high_watermark(),
        )?;
        copy.rename_dir(&self.target.path_of(partition))?;
        self.target.disk.sync_dir(&self.target.path)
    }

    /// Runs on a thread of the target's disk.
    async fn run_on_target<T, F>(self: &Arc<Self>, job: F) -> T
    where
        T: Send + 'static,
        F: Fn(&Self) -> T + Clone + Send + 'static,
    {
        loop {
            let (moving, attempt) = (Arc::clone(self), job.clone());
            match self.target.threads.run(move || attempt(&moving)).await {
                Ok(done) => return done,
                Err(_) => tokio::time::sleep(RETRY).await,
            }
        }
    }

    /// Logs a failure and reports it to the affected log directory.
    fn failed(&self, error: &CopyError) -> Event {
        let partition = self.replica.log.partition();
        tracing::error!(%partition, %error, "failed to move a replica");
        match error {
            CopyError::Source(error) => {
                if let Some(error) = error.disk() {
                    self.replica.dir().handle_disk_error(error);
                }
            }
            CopyError::Target(error) => self.handle_target_error(error.disk()),
            CopyError::Truncate(error) => self.handle_target_error(error.disk()),
            _ => {}
        }
        Event::Failed
    }

    fn handle_target_error(&self, error: Option<&DiskError>) {
        if let Some(error) = error {
            self.target.handle_disk_error(error);
        }
    }
}

fn is_full(error: &CopyError) -> bool {
    let disk = match error {
        CopyError::Target(error) => error.disk(),
        CopyError::Truncate(error) => error.disk(),
        _ => None,
    };
    disk.is_some_and(DiskError::is_full)
}

/// `<topic>-<partition>.<32 hex>-future`, never shortened.
fn future_directory(partition: &TopicPartition, unique: u128) -> String {
    format!("{}.{unique:032x}-future", partition.directory())
}
