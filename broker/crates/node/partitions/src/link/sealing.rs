//! Ends a cluster link's copy, and keeps local writes out until then.
//!
//! The seal is an abort marker for each open transaction and, for [`SealForm::Record`], a producer
//! reset. These are the log's first batches with a local leader epoch.

use std::sync::Arc;

use barnabas_bugs::{Bug, invariant, is_seeded};
use barnabas_metadata::link::{Cutover, SealForm, TopicAccess};
use barnabas_records::control::producer_reset_batch;
use barnabas_replication::LeaderEpoch;
use barnabas_runtime::Clock;
use barnabas_storage::{OpenTransaction, Origin};
use futures::future::join_all;

use super::seal_state::{LogSummary, SealState, cutover_offset, seal_state};
use crate::maintenance::sync_volume;
use crate::{LinkSettings, PartitionError, Partitions, Replica, Waiters, WritePurpose};

impl Partitions {
    /// Syncs the volumes that hold many of `replicas`, after [`Replica::write_seal`]. Best effort:
    /// [`Replica::seal_copy`] syncs the rest, which takes up to nine syncs per log.
    pub async fn sync_seals(&self, replicas: &[Arc<Replica>]) {
        let mut jobs = Vec::new();
        for dir in self.dirs() {
            let logs: Vec<_> = replicas.iter().filter(|it| it.is_in(dir)).cloned().collect();
            if logs.is_empty() {
                continue;
            }
            let at = Arc::clone(dir);
            jobs.push(dir.threads.run(move || {
                if let Err(error) = sync_volume(&at, &logs)
                    && let Some(error) = error.disk()
                {
                    at.handle_disk_error(error);
                }
            }));
        }
        join_all(jobs).await;
    }
}

impl Replica {
    /// Seals the copy unless it is sealed, and writes out its files without syncing them. Blocks on
    /// the disk.
    ///
    /// # Errors
    ///
    /// See [`Replica::seal_copy`].
    pub fn write_seal(&self, leader_epoch: i32, clock: &dyn Clock) -> Result<(), PartitionError> {
        let (_appending, link) = self.lock_copy(leader_epoch, TopicAccess::Sealing)?;
        self.ensure_seal(link, leader_epoch, clock)?;
        self.log
            .finish_writes()
            .map_err(PartitionError::from)
            .inspect_err(|error| self.handle_error(error))
    }

    /// Seals the copy unless it is sealed. Returns the cut-over point once the seal is synced and
    /// committed. Blocks on the disk.
    ///
    /// # Errors
    ///
    /// Fails unless this broker leads a `Sealing` topic in `leader_epoch`, or on a disk error.
    pub fn seal_copy(
        &self,
        leader_epoch: i32,
        clock: &dyn Clock,
        waiters: &Waiters,
    ) -> Result<Option<Cutover>, PartitionError> {
        let (appending, link) = self.lock_copy(leader_epoch, TopicAccess::Sealing)?;
        self.ensure_seal(link, leader_epoch, clock)?;
        let (end, has_record) = (self.log.end_offset(), link.seal == SealForm::Record);
        let offset = self.cutover_offset(link).or((!has_record).then_some(end));
        drop(appending);
        let flushed = self.log.flush(end).map_err(PartitionError::from);
        flushed.inspect_err(|error| self.handle_error(error))?;
        self.synced(clock.monotonic_ms());
        let core = self.core();
        // Without a new batch, the high watermark does not show that no electable replica has
        // copied further.
        let is_agreed = has_record || (!core.awaits_isr() && core.check_min_isr().is_ok());
        let is_committed = core.leads_since(LeaderEpoch(leader_epoch))
            && is_agreed
            && core.committed_offset(self.log.start_offset()) >= end;
        drop(core);
        waiters.mark_lagging(self);
        Ok(offset.filter(|_| is_committed).map(|offset| Cutover {
            partition: self.key.partition,
            offset,
            source_end: None,
            aborted_transactions: u32::try_from(end - offset - i64::from(has_record)).unwrap_or(0),
        }))
    }

    /// Whether the log's producers and transactions are those of a link's source.
    #[must_use]
    pub fn is_unsealed_copy(&self) -> bool {
        self.link().is_some_and(|link| self.seal_state(link) != SealState::Complete)
    }

    /// Whether the records alone, without the epoch floor, may leave producers of a link's source.
    #[must_use]
    pub fn has_foreign_producers(&self) -> bool {
        self.link().is_some_and(|link| link.seal == SealForm::Epoch) || self.is_unsealed_copy()
    }

    pub(crate) fn link(&self) -> Option<LinkSettings> {
        self.settings.load().link
    }

    /// Seals a released log again after an unclean election or a restore. The caller holds
    /// `appending`.
    pub(crate) fn repair_seal(
        &self,
        link: Option<LinkSettings>,
        epoch: LeaderEpoch,
        clock: &dyn Clock,
    ) -> Result<(), PartitionError> {
        let released = link.filter(|link| link.access == TopicAccess::Released);
        let Some(link) = released.filter(|_| !self.has_seal()) else { return Ok(()) };
        match self.ensure_seal(link, epoch.0, clock)? {
            SealState::Complete => self.set_has_seal(true),
            SealState::Missing => tracing::info!(
                topic = self.topic(),
                partition = self.key.partition,
                "the log lacks the end of its cluster link's copy; sealed it again"
            ),
            SealState::Copying | SealState::Implied => {}
        }
        Ok(())
    }

    /// See [`cutover_offset`].
    pub(super) fn cutover_offset(&self, link: LinkSettings) -> Option<i64> {
        let first = self.log.first_epoch_from(link.epoch_floor).map(|it| it.start_offset);
        cutover_offset(link, self.log.start_offset(), first)
    }

    pub(super) fn summary(&self, link: LinkSettings) -> LogSummary {
        let log = &self.log;
        // A seeded bug keeps the producers, which must not make the leader repeat the seal.
        let producers = if is_seeded(Bug::LinkKeepsProducers) { 0 } else { log.producer_count() };
        LogSummary {
            start_offset: log.start_offset(),
            end_offset: log.end_offset(),
            first_local_offset: log.first_epoch_from(link.epoch_floor).map(|it| it.start_offset),
            has_epochs: log.latest_epoch().is_some(),
            has_local_batch: log.has_local_batch(),
            producers,
            last_produced_offset: log.last_produced_offset(),
            first_open_offset: log.first_open_offset(),
            has_copied_transaction: !self.copied_transactions(link).is_empty(),
        }
    }

    fn seal_state(&self, link: LinkSettings) -> SealState {
        if self.has_seal() { SealState::Complete } else { seal_state(link, &self.summary(link)) }
    }

    /// The open transactions without a local record.
    fn copied_transactions(&self, link: LinkSettings) -> Vec<OpenTransaction> {
        let (mut open, start) = (self.log.open_transactions(), self.log.start_offset());
        // The epoch of a deleted record is unknown. Such a transaction is a local one if the seal
        // is deleted too.
        let is_seal_deleted = self.log.has_local_batch() && self.cutover_offset(link).is_none();
        open.retain(|it| {
            let last = self.log.producer(it.producer_id).map_or(-1, |it| it.last_offset());
            if last.max(it.first_offset) < start {
                return !is_seal_deleted;
            }
            self.log.epoch_of(last.max(it.first_offset)) < Some(link.epoch_floor)
        });
        open
    }

    /// Appends what the seal lacks, and returns the state before that. The caller holds
    /// `appending`.
    fn ensure_seal(
        &self,
        link: LinkSettings,
        leader_epoch: i32,
        clock: &dyn Clock,
    ) -> Result<SealState, PartitionError> {
        let state = self.seal_state(link);
        if state != SealState::Missing {
            return Ok(state);
        }
        let is_local = leader_epoch >= link.epoch_floor;
        if !invariant!(is_local, "{}: sealed in epoch {leader_epoch}", self.log.partition()) {
            return Err(PartitionError::NotLeader);
        }
        self.append_seal(link, leader_epoch, clock)?;
        let is_open = !self.copied_transactions(link).is_empty();
        if !invariant!(!is_open, "{}: the seal left a transaction open", self.log.partition()) {
            return Err(PartitionError::LinkTransition);
        }
        Ok(state)
    }

    fn append_seal(
        &self,
        link: LinkSettings,
        leader_epoch: i32,
        clock: &dyn Clock,
    ) -> Result<(), PartitionError> {
        let (dir, now_ms) = (self.dir(), clock.wall_ms());
        let copied = self.copied_transactions(link);
        let batches: Vec<_> = match link.seal {
            SealForm::Record => {
                let aborts = copied.iter().map(|it| it.abort_marker(now_ms));
                aborts.chain([producer_reset_batch(now_ms)]).collect()
            }
            SealForm::Epoch => copied.iter().map(|it| it.sealing_marker(now_ms)).collect(),
        };
        dir.admit(batches.iter().map(|batch| batch.size() as u64).sum(), WritePurpose::Marker)?;
        // No limit of the topic and no state of a source producer may reject the seal.
        let append =
            || self.log.append_as_leader(&batches, leader_epoch, Origin::Replication, now_ms);
        let appended = self.run_append(&dir, append).map_err(PartitionError::from);
        let info = *appended.inspect_err(|error| self.handle_error(error))?.info();
        self.appended(&mut self.lock_and_notify(), &info, clock.monotonic_ms())?;
        self.after_append(&info, &self.settings.load());
        Ok(())
    }
}

impl LinkSettings {
    /// Checks that the link allows local changes by the leader of `epoch`.
    pub(crate) fn check_writable(self, epoch: LeaderEpoch) -> Result<(), PartitionError> {
        match self.access {
            TopicAccess::Mirroring => Err(PartitionError::ReadOnly),
            TopicAccess::Claiming | TopicAccess::Sealing => Err(PartitionError::LinkTransition),
            // The role of the same metadata image has not been applied yet.
            TopicAccess::Released if epoch.0 < self.epoch_floor => Err(PartitionError::NotLeader),
            TopicAccess::Released => Ok(()),
        }
    }
}
