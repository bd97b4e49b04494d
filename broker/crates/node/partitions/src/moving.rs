//! Moves replicas between log directories (KIP-113, `kafka.server.ReplicaAlterLogDirsThread`).
//!
//! A copy in a `-future` directory follows the log's appends and truncations. The copy replaces the
//! log once it has caught up and the controller has committed the new directory (KIP-858).

mod copying;
mod future;
mod replacing;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_runtime::machine;
use barnabas_storage::directory::TopicPartition;
use barnabas_storage::{Copied, CopyError, DiskError};
use barnabas_wire::ErrorCode;

use self::copying::{Action, Completion, Conditions, Copying, Event, MoveResult};
use self::future::future_directory;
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
        moves.into_iter().filter(|moving| !moving.is_in_place).map(describe).collect()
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
                if let Err(error) = self.run_on_target(Self::remove_copy).await {
                    tracing::error!(%error, "failed to remove a future replica");
                }
            }
            MoveResult::Suspended => {}
        }
        partitions.moves.finish(&self);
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
                    self.event_of(
                        replaced.map(|it| if it { Event::Replaced } else { Event::FellBehind }),
                    )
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

    fn failed(&self, error: &CopyError) -> Event {
        let partition = self.replica.log.partition();
        tracing::error!(%partition, %error, "failed to move a replica");
        self.report(error);
        Event::Failed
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
