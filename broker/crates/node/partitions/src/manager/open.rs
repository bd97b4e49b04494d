//! Opening the logs of partitions that were assigned to this broker.

#[cfg(test)]
mod tests;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_metadata::image::{PartitionImage, REMOVED_DIR};
use barnabas_replication::{
    AssignedDirectory, DirectoryCandidate, DirectoryChoice, LogBounds, Partition,
    UnplacedPartition, choose_directory,
};
use barnabas_runtime::machine;
use barnabas_storage::directory::{OffsetCheckpoint, PartitionMetadata, TopicPartition};
use barnabas_storage::{Disk, DiskError, Log, LogError, Marker, OpenOptions, ScannedDir};
use barnabas_wire::Uuid;
use futures::stream::{self, StreamExt};

use super::added::is_dispensable_copy;
use super::loss::{
    Loss, LossAction, is_cleanly_electable, is_damaged_id, loss_action, tail_action,
    unidentified_action,
};
use super::removal::purge_checkpoints;
use super::{Partitions, role_of};
use crate::checkpoints::Checkpointed;
use crate::directory::Claim;
use crate::{LogDir, PartitionKey, Replica, Settings};

/// Maximum concurrent open jobs; enough to keep the disk threads busy.
const OPENING_MAX: usize = 64;
/// Maximum logs per job. Handing a job to a thread costs a good part of opening a clean log.
const JOB_LOGS_MAX: usize = 8;

/// A partition about to be opened.
pub(super) struct Opening {
    pub(super) key: PartitionKey,
    pub(super) topic: Arc<str>,
    /// The log directory that the metadata assigns.
    pub(super) directory: Option<Uuid>,
    pub(super) image: Arc<PartitionImage>,
    pub(super) settings: Arc<Settings>,
    pub(super) restored_end: Option<i64>,
    /// The metadata marks the log in that directory as unavailable.
    pub(super) is_unavailable: bool,
    /// This broker is unfenced and not shutting down.
    pub(super) is_active: bool,
}

impl Opening {
    fn partition(&self) -> TopicPartition {
        TopicPartition { topic: Arc::clone(&self.topic), partition: self.key.partition }
    }
}

/// Logs that one job opens.
struct Batch {
    dir: Arc<LogDir>,
    logs: Vec<(Opening, DirectoryChoice)>,
}

/// The inputs for opening a log on a disk thread.
#[derive(Clone)]
struct OpenJob {
    key: PartitionKey,
    partition: TopicPartition,
    dir: Arc<LogDir>,
    found: Option<Claim>,
    settings: Arc<Settings>,
    now_ms: i64,
    /// No log was found, although an earlier process had one.
    is_missing: bool,
    /// The metadata assigns the replica to the lost directory.
    is_reported: bool,
    /// A loss at the end becomes damage: nothing else can fill these offsets.
    keeps_end: bool,
    /// A log that is found may be from before a removal; see [`super::added`].
    is_outdated: bool,
    loss_action: LossAction,
    /// Applies if the log ends too early, but not below its checkpointed recovery point.
    tail_action: LossAction,
    /// Applies if the log has records but no topic id.
    unidentified_action: LossAction,
}

impl OpenJob {
    /// An offset that the log has reached. For a missing log, a stale journal entry only widens
    /// the lost range.
    fn synced_end(&self, checkpointed: &Checkpointed) -> i64 {
        if !self.is_missing {
            return checkpointed.recovery_point;
        }
        let journaled = self.dir.old_journals.highest_end(&self.partition);
        checkpointed.recovery_point.max(checkpointed.high_watermark).max(journaled)
    }

    fn action_for(&self, loss: Loss) -> LossAction {
        match loss {
            Loss::Tail { .. } | Loss::LastSegment(_) => self.tail_action,
            Loss::Unreadable if self.loss_action == LossAction::Accept => LossAction::Wait,
            Loss::Directory | Loss::Segment(_) | Loss::End { .. } | Loss::Unreadable => {
                self.loss_action
            }
        }
    }
}

/// Why a log was not opened.
#[derive(Debug, thiserror::Error)]
enum OpenError {
    #[error(transparent)]
    Incomplete(#[from] Loss),
    #[error("the log has no topic id")]
    Unidentified,
    #[error(transparent)]
    Log(#[from] LogError),
}

impl From<DiskError> for OpenError {
    fn from(error: DiskError) -> Self {
        Self::Log(error.into())
    }
}

impl Partitions {
    /// The replicas whose log ended below its durable end when this process recovered it.
    #[must_use]
    pub fn lost_tails(&self) -> Vec<PartitionKey> {
        self.unopened.lost_tails()
    }

    /// Opens logs, as many at a time as there are disk threads.
    pub(super) async fn open_all(self: &Arc<Self>, opening: Vec<Opening>) {
        if opening.is_empty() {
            return;
        }
        let _opening = self.opening.lock().await;
        let mut load = self.load_of_dirs();
        let job_logs = (opening.len() / (2 * OPENING_MAX)).clamp(1, JOB_LOGS_MAX);
        let mut batches: Vec<Batch> = Vec::new();
        for opening in opening {
            self.unopened.record_pending(opening.key, opening.partition());
            let Some((choice, dir)) = self.choose(&opening, &mut load) else { continue };
            match batches.iter_mut().rfind(|batch| Arc::ptr_eq(&batch.dir, &dir)) {
                Some(batch) if batch.logs.len() < job_logs => batch.logs.push((opening, choice)),
                _ => batches.push(Batch { dir, logs: vec![(opening, choice)] }),
            }
        }
        stream::iter(batches)
            .for_each_concurrent(OPENING_MAX, |batch| self.open_batch(batch))
            .await;
        // At startup, losses must be reported before checkpoints are written.
        if self.has_started() {
            for dir in &self.dirs {
                purge_checkpoints(dir).await;
            }
        }
    }

    async fn open_batch(self: &Arc<Self>, Batch { dir, logs }: Batch) {
        if self.is_closing() {
            return;
        }
        let (mut openings, mut jobs) = (Vec::new(), Vec::new());
        for (opening, choice) in logs {
            let job = self.job(&opening, choice, &dir);
            // Recovering the log again would only find the same end.
            if let Some(loss) = self.unopened.loss(&opening.key)
                && job.action_for(loss) == LossAction::Wait
            {
                self.on_open_failed(&opening, &dir, &OpenError::Incomplete(loss));
            } else {
                openings.push(opening);
                jobs.push(job);
            }
        }
        if jobs.is_empty() {
            return;
        }
        let jobs = Arc::new(jobs);
        let outcomes = loop {
            let (partitions, jobs) = (Arc::clone(self), Arc::clone(&jobs));
            match dir.threads.run(move || open_logs(&partitions, &jobs)).await {
                Ok(outcomes) => break outcomes,
                // The thread pool's queue is full; let it drain.
                Err(_) => tokio::time::sleep(Duration::from_millis(1)).await,
            }
        };
        for (opening, outcome) in openings.into_iter().zip(outcomes) {
            match outcome {
                Ok(log) => self.on_opened(opening, Arc::clone(&dir), log),
                Err(error) => self.on_open_failed(&opening, &dir, &error),
            }
        }
    }

    /// Creates the replica of an opened log.
    fn on_opened(self: &Arc<Self>, opening: Opening, dir: Arc<LogDir>, log: Log) {
        let counters = self.metrics.topics.topic(&opening.topic);
        let partition = opening.partition();
        let Opening { key, image, settings, directory, is_unavailable, restored_end, .. } = opening;
        let bounds = LogBounds {
            start_offset: log.local_start_offset(),
            end_offset: log.end_offset(),
            high_watermark: dir.checkpoints.offsets_for(&partition).high_watermark,
        };
        let core = Partition::new(self.replication, bounds, settings.min_insync_replicas);
        let chosen_dir = Arc::clone(&dir);
        let replica = Arc::new(Replica::new(key, dir, log, core, settings, counters));
        if let Some(offset) = restored_end {
            replica.set_restored_end(offset);
        }
        replica.apply_metadata(&role_of(&image), self.clock.monotonic_ms());
        self.replicas.insert(&replica);
        self.damage.watch(&replica);
        self.waiters.mark_lagging(&replica);
        chosen_dir.release(&partition);
        self.unopened.take_pending(&key);
        // A crash after a move leaves entries in the source directory's checkpoints.
        for other in self.dirs.iter().filter(|other| !Arc::ptr_eq(other, &chosen_dir)) {
            if !other.has_unopened(&partition) && other.checkpoints.contains(&partition) {
                other.checkpoints.remove(&partition);
            }
        }
        let is_reported = self.unopened.take_reported(&key) || is_unavailable;
        if (is_reported || directory != Some(chosen_dir.id)) && self.assigns_directories() {
            self.assignments.enqueue(key, chosen_dir.id);
        }
        self.resume_move(&replica);
    }

    /// Makes sure that the controller does not rely on a replica without a log.
    fn on_open_failed(&self, opening: &Opening, dir: &LogDir, error: &OpenError) {
        let key = opening.key;
        match error {
            OpenError::Incomplete(loss) => {
                if self.unopened.record_unknown(key) {
                    let next = if *loss == Loss::Unreadable {
                        "it stays offline until another replica leads; if none can, stop the \
                         broker, and restore the partition directory, or give up the later records \
                         by truncating the corrupt segment at the position that was logged"
                    } else if opening.image.replicas.len() == 1 {
                        "it is the only one; see `barnabas partition skip-lost --help`"
                    } else {
                        "it stays offline until another replica leads; if none can, stop the \
                         broker and restore the files, or enable unclean leader election"
                    };
                    let partition = opening.partition();
                    tracing::error!(%partition, %loss, "the replica has lost records; {next}");
                }
                if matches!(loss, Loss::End { .. } | Loss::Tail { .. } | Loss::Unreadable) {
                    self.unopened.record_loss(key, *loss);
                }
                // The action also depends on topic configs and fencing, whose changes do not
                // trigger an open.
                self.unopened.record_failed(key);
                self.report(opening, Uuid::LOST_DIR);
            }
            OpenError::Unidentified => {
                tracing::warn!(partition = %key, %error, "waiting for the partition's leader");
                self.unopened.record_failed(key);
            }
            OpenError::Log(LogError::Disk(error)) => {
                tracing::error!(partition = %key, %error, "partition is offline");
                dir.handle_disk_error(error);
                self.unopened.record_failed(key);
                if dir.is_offline() {
                    self.report(opening, dir.id);
                } else {
                    self.report_unavailable(opening, dir.id);
                }
            }
            OpenError::Log(error) => {
                tracing::error!(partition = %key, %error, "partition is offline until a restart");
                self.report(opening, Uuid::LOST_DIR);
            }
        }
    }

    /// Handles a log that may be in an offline directory.
    fn not_found(&self, opening: &Opening) {
        let key = opening.key;
        if self.unopened.record_unknown(key) {
            tracing::error!(partition = %key, "the log directory of a partition is offline");
        }
        // The controller treats a replica without an assigned directory as online.
        self.report_unavailable(opening, Uuid::UNASSIGNED_DIR);
    }

    /// Waits for a removed directory to return, or for a user to accept the loss.
    fn on_dir_removed(&self, opening: &Opening) {
        // A change of the topic's config does not trigger an open.
        self.unopened.record_failed(opening.key);
        if !self.has_started() {
            return;
        }
        if self.unopened.record_reported(opening.key) {
            tracing::error!(
                partition = %opening.key,
                "the replica's log directory was removed or replaced, and no other replica is in \
                 sync: restore the directory, or accept the loss of its records with an unclean \
                 election or unclean.leader.election.enable=true"
            );
        }
        self.report(opening, REMOVED_DIR);
    }

    /// Keeps a possibly intact log out of the ISR and of elections, but not out of the ELR.
    /// `chosen` is the directory to report if none is assigned.
    fn report_unavailable(&self, opening: &Opening, chosen: Uuid) {
        let assigned = opening.directory.unwrap_or(Uuid::UNASSIGNED_DIR);
        if !self.is_own_dir(assigned) {
            // The replica is offline already, and a report from older metadata would hide why.
            self.assignments.withdraw_unavailable(&opening.key, assigned);
        } else if !opening.is_unavailable && self.assigns_directories() {
            self.unopened.record_reported(opening.key);
            let directory = if assigned.is_reserved_dir() { chosen } else { assigned };
            self.assignments.enqueue_unavailable(opening.key, directory);
        }
    }

    fn report(&self, opening: &Opening, directory: Uuid) {
        // A lost replica is offline already, and another directory would hide the loss.
        let is_known = [Some(directory), Some(Uuid::LOST_DIR)].contains(&opening.directory);
        if !is_known && self.assigns_directories() {
            self.assignments.enqueue(opening.key, directory);
        }
    }

    /// Whether the partition may have had a log here before this process started.
    fn is_old(&self, key: &PartitionKey) -> bool {
        !self.has_started() || self.unopened.is_unknown(key)
    }

    /// Whether there is evidence that an earlier process had a log of the partition.
    fn had_log(&self, opening: &Opening, dir: &LogDir) -> bool {
        let partition = opening.partition();
        let has_records = |dir: &Arc<LogDir>| {
            let checkpointed = dir.checkpoints.offsets_for(&partition);
            checkpointed.recovery_point > 0 || checkpointed.high_watermark > 0
        };
        // A wiped directory that kept its id has no checkpoints as evidence.
        let was_wiped = dir.checkpoints.were_absent()
            && opening.directory == Some(dir.id)
            && is_cleanly_electable(&opening.image, self.node_id);
        // An unassigned log is unavailable if it may be in an offline directory, now gone or empty.
        let is_reported = opening.directory == Some(Uuid::LOST_DIR)
            || (opening.is_unavailable && opening.directory == Some(Uuid::UNASSIGNED_DIR));
        self.is_old(&opening.key) && (is_reported || was_wiped || self.dirs.iter().any(has_records))
    }

    fn loss_action(&self, opening: &Opening) -> LossAction {
        // Losses cannot be reported before metadata.version 3.7-IV2.
        if !self.assigns_directories() || is_seeded(Bug::KeepLostReplicaEligible) {
            return LossAction::Accept;
        }
        // Before this process is registered, the metadata may be old.
        if !self.has_started() {
            return LossAction::Wait;
        }
        let allows_unclean = opening.settings.unclean_leader_election;
        loss_action(&opening.image, self.node_id, allows_unclean, opening.is_active)
    }

    /// Decides where to open a partition; `None` if that cannot be known.
    fn choose(
        &self,
        opening: &Opening,
        load: &mut [usize],
    ) -> Option<(DirectoryChoice, Arc<LogDir>)> {
        let partition = opening.partition();
        // Snapshot the online directories, so that indexes stay valid if one fails meanwhile.
        let online = self.dirs.iter().zip(load).filter(|(dir, _)| !dir.is_offline());
        let mut online: Vec<_> = online.collect();
        let candidate = |(dir, load): &(&Arc<LogDir>, &mut usize)| DirectoryCandidate {
            has_partition: dir.has_unopened(&partition),
            has_copy: dir.has_future(&partition),
            is_cordoned: dir.is_cordoned(),
            load: **load,
        };
        let candidates: Vec<DirectoryCandidate> = online.iter().map(candidate).collect();
        let me = self.replication.node.0;
        // The checkpoints of a lost log's directory have its offsets.
        let is_lost = opening.directory == Some(Uuid::LOST_DIR) && opening.image.replicas == [me];
        let former = self.dirs.iter().find(|dir| is_lost && dir.checkpoints.contains(&partition));
        let preferred = former.map(|dir| dir.path.clone()).or(self.preferred(&partition));
        let assigned = match opening.directory.filter(|id| !id.is_reserved_dir()) {
            None => AssignedDirectory::None,
            Some(id) => {
                let nth = online.iter().position(|(dir, _)| dir.id == id);
                nth.map_or(AssignedDirectory::Unavailable, AssignedDirectory::Online)
            }
        };
        let is_replaceable = opening.settings.unclean_leader_election;
        let is_last = !is_replaceable && opening.image.isr.iter().all(|id| *id == me);
        let unplaced = UnplacedPartition {
            assigned,
            preferred: online.iter().position(|(dir, _)| Some(&dir.path) == preferred.as_ref()),
            is_old: self.is_old(&opening.key),
            has_offline_dirs: !self.absent.is_empty() || candidates.len() < self.dirs.len(),
            // Before this process is registered, the metadata may be old.
            is_only_copy: !self.has_started() || is_last,
        };
        let choice = choose_directory(&unplaced, &candidates);
        let nth = match choice {
            DirectoryChoice::Found(nth)
            | DirectoryChoice::Copy(nth)
            | DirectoryChoice::New(nth) => nth,
            DirectoryChoice::Unknown => {
                self.not_found(opening);
                return None;
            }
            DirectoryChoice::DirectoryRemoved => {
                self.on_dir_removed(opening);
                return None;
            }
        };
        let (dir, load) = &mut online[nth];
        **load += 1;
        Some((choice, Arc::clone(dir)))
    }

    fn job(&self, opening: &Opening, choice: DirectoryChoice, dir: &Arc<LogDir>) -> OpenJob {
        let partition = opening.partition();
        let found = match choice {
            DirectoryChoice::Found(_) => dir.claim(&partition),
            DirectoryChoice::Copy(_) => dir.claim_copy(&partition),
            _ => None,
        };
        let is_offline =
            opening.is_unavailable || opening.directory.is_some_and(|id| !self.is_own_dir(id));
        let loss_action = self.loss_action(opening);
        let is_missing = found.is_none() && self.had_log(opening, dir);
        let has_other_source = opening.settings.link.is_some()
            || opening.image.is_restored()
            || (is_missing && opening.settings.log.is_tiered);
        OpenJob {
            key: opening.key,
            partition,
            dir: Arc::clone(dir),
            is_missing,
            is_outdated: self.has_started()
                && opening.settings.log.compact
                && is_dispensable_copy(&opening.image, self.node_id),
            keeps_end: opening.image.replicas == [self.node_id] && !has_other_source,
            found,
            settings: Arc::clone(&opening.settings),
            now_ms: self.clock.wall_ms(),
            is_reported: opening.directory == Some(Uuid::LOST_DIR),
            loss_action,
            tail_action: match loss_action {
                LossAction::Wait if self.has_started() => tail_action(&opening.image, self.node_id),
                action => action,
            },
            // Before this process is registered, the metadata may be old.
            unidentified_action: if self.has_started() {
                unidentified_action(&opening.image, self.node_id, is_offline)
            } else {
                LossAction::Wait
            },
        }
    }

    fn load_of_dirs(&self) -> Vec<usize> {
        self.dirs.iter().map(|dir| self.replicas.count_in(dir)).collect()
    }
}

/// Opens the logs in order. Ends early if a shutdown would have to wait for further recoveries.
fn open_logs(partitions: &Partitions, jobs: &[OpenJob]) -> Vec<Result<Log, OpenError>> {
    let mut outcomes = Vec::with_capacity(jobs.len());
    for job in jobs {
        outcomes.push(open_log(job));
        // A skipped log stays claimed, which would cost a clean directory its marker.
        if partitions.is_closing() && job.dir.clean_shutdown().is_none() {
            break;
        }
    }
    outcomes
}

/// Opens or creates a log.
fn open_log(job: &OpenJob) -> Result<Log, OpenError> {
    // Check before any I/O: the retry after a disk error would take the partition for a new one.
    if job.is_missing {
        check_loss_allowed(job, Loss::Directory)?;
    }
    job.dir.remove_shutdown_marker()?;
    let dir = job.dir.path_of(&job.partition);
    let mut found = prepare_dir(job, &dir)?;
    if found.is_some() && job.is_outdated {
        return replace(job, &dir);
    }
    let checkpoints = &job.dir.checkpoints;
    if found.is_none() && !(job.is_missing && job.keeps_end) {
        checkpoints.remove_durably(&job.partition)?;
    }
    let checkpointed = checkpoints.offsets_for(&job.partition);
    let was_closed = found.is_some() && job.found.as_ref().is_some_and(|claim| !claim.is_copy);
    let journaled = match found {
        Some(_) => job.dir.old_journals.bounds(&job.partition, checkpointed.durable())?,
        None => None,
    };
    let options = OpenOptions {
        dir,
        partition: job.partition.clone(),
        topic_id: Some(job.key.topic),
        config: (*job.settings.log).clone(),
        marker: Some(Marker::from_random(machine::random())),
        log_start_offset: checkpointed.log_start,
        journaled,
        recovery_point: checkpointed.durable(),
        required_end: 0,
        is_never_compacted: false,
        clean_shutdown: was_closed && job.dir.clean_shutdown().is_some(),
        now_ms: job.now_ms,
    };
    let (disk, is_strict) = (&job.dir.disk, options.clean_shutdown || job.is_reported);
    if was_closed
        && let Some(scanned) = &mut found
        && let Some(base) = Log::missing_segment(disk.as_ref(), &options, scanned, is_strict)?
    {
        check_loss_allowed(job, Loss::Segment(base))?;
        if job.loss_action == LossAction::Replicate {
            // A follower fetches from its log end only, so the gap would stay.
            return replace(job, &options.dir);
        }
        Log::keep_start(disk, &options, scanned, base)?;
    }
    let log = match recover(job, options, found.as_ref(), job.synced_end(&checkpointed)) {
        Err(OpenError::Log(error)) if error.is_damage() => {
            tracing::error!(partition = %job.partition, %error, "failed to recover a log");
            check_loss_allowed(job, Loss::Unreadable)?;
            return replace(job, &job.dir.path_of(&job.partition));
        }
        recovered => recovered?,
    };
    // Share one copy between the logs.
    log.set_config(Arc::clone(&job.settings.log));
    checkpoints.lower(OffsetCheckpoint::Cleaner, &job.partition, log.end_offset())?;
    // The replica acknowledges whatever it has. After a crash, some may be in the page cache only.
    if job.dir.old_journals.was_volume_synced {
        log.assume_synced();
    } else if log.durable_end() < log.end_offset() {
        log.sync_records()?;
    }
    Ok(log)
}

/// Opens the log, and checks its end against the `checkpointed` recovery point, the segment list
/// and the journal.
fn recover(
    job: &OpenJob,
    options: OpenOptions,
    found: Option<&ScannedDir>,
    checkpointed: i64,
) -> Result<Log, OpenError> {
    if let Some(base) = found.and_then(|found| Log::missing_last_segment(&options, found)) {
        check_loss_allowed(job, Loss::LastSegment(base))?;
    }
    let listed = found.map_or(0, ScannedDir::synced_offset);
    let journaled = found.and_then(|it| it.matching(options.journaled));
    let durable = checkpointed.max(listed).max(journaled.map_or(0, |it| it.end));
    // A crash between a truncation and its checkpoint looks like a loss. It happens to followers
    // only, which lose nothing by being reported.
    let loss = |end| {
        if end < checkpointed {
            Loss::End { end, synced: checkpointed }
        } else {
            Loss::Tail { end, durable }
        }
    };
    let required_end = match (job.tail_action, job.loss_action) {
        (LossAction::Wait, _) => durable,
        (_, LossAction::Wait) => checkpointed,
        _ => 0,
    };
    // Without a checkpoint, a recovery by 0.3.0 would mistake compaction gaps for lost records.
    let needs_checkpoint =
        !options.clean_shutdown || (options.config.compact && options.recovery_point == 0);
    let recovery_point = options.recovery_point.max(listed);
    let options = OpenOptions { journaled, required_end, ..options };
    let opened = match found {
        Some(scanned) => Log::open_scanned(&job.dir.disk, options, scanned),
        None => Log::open(&job.dir.disk, options),
    };
    let log = opened.map_err(|error| match error {
        LogError::Incomplete(end) => OpenError::from(loss(end)),
        error => error.into(),
    })?;
    let (end, checkpoints) = (log.end_offset(), &job.dir.checkpoints);
    if end < durable {
        check_loss_allowed(job, loss(end))?;
        // Apache Kafka can leave a recovery point beyond the end of a complete log.
        if job.keeps_end && found.is_none_or(ScannedDir::has_marker) {
            log.keep_end(durable, job.now_ms)?;
        }
        log.accept_loss()?;
        checkpoints.lower(OffsetCheckpoint::RecoveryPoint, &job.partition, log.end_offset())?;
    }
    if needs_checkpoint && log.recovery_point() > recovery_point {
        checkpoints.set_recovery_point(&job.partition, log.recovery_point())?;
    }
    Ok(log)
}

/// Fails unless the job may open an incomplete log.
fn check_loss_allowed(job: &OpenJob, loss: Loss) -> Result<(), Loss> {
    let partition = &job.partition;
    match job.action_for(loss) {
        LossAction::Wait => return Err(loss),
        LossAction::Replicate => {
            tracing::warn!(%partition, %loss, "replicating an incomplete log again");
        }
        LossAction::Accept => {
            tracing::warn!(%partition, %loss, "opening an incomplete log as it is");
        }
    }
    Ok(())
}

/// Deletes the directory of a log that is not open, and creates an empty log. The next start
/// finishes an interrupted deletion.
fn replace(job: &OpenJob, path: &Path) -> Result<Log, OpenError> {
    let deleted = job.dir.path.join(job.partition.deleted_directory(machine::random()));
    job.dir.disk.rename(path, &deleted)?;
    job.dir.release(&job.partition);
    job.dir.disk.sync_dir(&job.dir.path)?;
    job.dir.disk.remove_dir(&deleted)?;
    open_log(&OpenJob { found: None, is_missing: false, ..job.clone() })
}

/// Renames the claimed directory to `target` and scans it. The log of an earlier topic with the
/// same name becomes a stray without being opened, since it may be corrupt.
fn prepare_dir(job: &OpenJob, target: &Path) -> Result<Option<ScannedDir>, OpenError> {
    let disk = job.dir.disk.as_ref();
    // Check even without a claim, because removing an earlier log may have failed.
    let found = job.found.as_ref().map_or(target, |claim| &claim.path);
    let metadata = PartitionMetadata::load(disk, found)?;
    let metadata = metadata.filter(|it| !is_damaged_id(it.topic_id, job.key.topic));
    let is_stray = match metadata {
        Some(metadata) => metadata.topic_id != job.key.topic,
        None if is_seeded(Bug::SkipTopicIdSync) => false,
        None if job.found.is_some() && has_records(disk, found)? => match job.unidentified_action {
            LossAction::Wait => return Err(OpenError::Unidentified),
            LossAction::Replicate => true,
            LossAction::Accept => false,
        },
        None => false,
    };
    if is_stray {
        tracing::warn!(partition = %job.key, "marked a log with another or no topic id as stray");
        // Remove the checkpoints first: after a crash, entries without a directory look like data
        // loss.
        job.dir.checkpoints.remove_durably(&job.partition)?;
        disk.rename(found, &job.dir.path.join(job.partition.stray_directory(machine::random())))?;
        job.dir.release(&job.partition);
        return Ok(None);
    }
    if found != target {
        tracing::warn!(partition = %job.key, "the log is lost; promoting its future replica");
        disk.rename(found, target)?;
        job.dir.renamed(&job.partition, target);
        disk.sync_dir(&job.dir.path)?;
    }
    Ok(job.found.as_ref().map(|_| ScannedDir::list(disk, target, metadata)).transpose()?)
}

fn has_records(disk: &dyn Disk, dir: &Path) -> Result<bool, DiskError> {
    let is_segment = |name: &str| Path::new(name).extension().is_some_and(|it| it == "log");
    Ok(disk.list(dir)?.iter().any(|entry| entry.metadata.size > 0 && is_segment(&entry.name)))
}
