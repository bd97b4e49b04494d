//! Ends a cluster link's copy, and keeps local writes out until then.
//!
//! The seal is an abort marker for each open transaction, followed by a producer reset. These are
//! the log's first batches with a local leader epoch. Whether a log has them is derived from the
//! log, and derived again after every truncation, restore and election.

use std::sync::Arc;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_metadata::link::{Cutover, TopicAccess};
use barnabas_records::control::producer_reset_batch;
use barnabas_replication::LeaderEpoch;
use barnabas_runtime::Clock;
use barnabas_storage::Origin;
use futures::future::join_all;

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
        if !self.is_sealed(link) {
            self.append_seal(i64::MAX, leader_epoch, clock)?;
        }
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
        if !self.is_sealed(link) {
            self.append_seal(i64::MAX, leader_epoch, clock)?;
        }
        let (offset, end) = (self.cutover_offset(link), self.log.end_offset());
        drop(appending);
        let flushed = self.log.flush(end).map_err(PartitionError::from);
        flushed.inspect_err(|error| self.handle_error(error))?;
        self.synced(clock.monotonic_ms());
        let core = self.core();
        let is_committed =
            core.leads_since(LeaderEpoch(leader_epoch)) && core.high_watermark() >= end;
        let progress = core.progress();
        drop(core);
        waiters.progressed(self, progress, is_committed);
        Ok(offset.filter(|_| is_committed).map(|offset| Cutover {
            partition: self.key.partition,
            offset,
            source_end: None,
            aborted_transactions: u32::try_from(end - offset - 1).unwrap_or(0),
        }))
    }

    /// Whether the log's producers and transactions are those of a link's source.
    #[must_use]
    pub fn is_unsealed_copy(&self) -> bool {
        self.link().is_some_and(|link| !self.is_sealed(link))
    }

    pub(super) fn link(&self) -> Option<LinkSettings> {
        self.settings.load().link
    }

    /// Seals a released log again after an unclean election or a restore. The caller holds
    /// `appending`.
    pub(super) fn repair_seal(
        &self,
        link: Option<LinkSettings>,
        epoch: LeaderEpoch,
        clock: &dyn Clock,
    ) -> Result<(), PartitionError> {
        let released = link.filter(|link| link.access == TopicAccess::Released);
        let Some(link) = released.filter(|_| !self.has_seal()) else { return Ok(()) };
        if self.is_sealed(link) {
            self.set_has_seal(true);
            return Ok(());
        }
        self.append_seal(self.cutover_offset(link).unwrap_or(i64::MAX), epoch.0, clock)?;
        tracing::info!(
            topic = self.topic(),
            partition = self.key.partition,
            "the log lacks the end of its cluster link's copy; reset its producers again"
        );
        Ok(())
    }

    /// The offset of the first local batch; `None` before the seal, and after its deletion.
    pub(super) fn cutover_offset(&self, link: LinkSettings) -> Option<i64> {
        let first = self.log.first_epoch_from(link.epoch_floor)?.start_offset;
        let start = self.log.start_offset();
        // The log start pushes the first epoch along.
        let is_retained = |recorded: i64| start <= recorded && (start < first || first == recorded);
        link.cutover_offset.is_none_or(is_retained).then_some(first)
    }

    fn is_sealed(&self, link: LinkSettings) -> bool {
        if matches!(link.access, TopicAccess::Claiming | TopicAccess::Mirroring) {
            return false;
        }
        if self.has_seal() {
            return true;
        }
        let Some(cutover) = self.cutover_offset(link) else {
            return link.cutover_offset.is_some_and(|recorded| {
                // A replica that missed the seal may have copied past the recorded offset.
                let is_local = self.log.latest_epoch().map(|it| it.epoch >= link.epoch_floor);
                // The producers of an empty log may be the source's. A reset affects no record.
                is_local.unwrap_or_else(|| {
                    self.log.start_offset() > recorded && self.log.producer_count() == 0
                })
            });
        };
        // A log can end between the aborts and the reset. Each abort leaves a producer behind, so
        // only the reset makes the producers fewer than the local offsets.
        let producers =
            if is_seeded(Bug::LinkKeepsProducers) { 0 } else { self.log.producer_count() };
        let has_reset = (producers as i64) < self.log.end_offset() - cutover
            && (producers == 0 || link.access == TopicAccess::Released)
            && self.log.first_open_offset().is_none_or(|first| first >= cutover);
        // The seal of a shorter log may lie below the log start. Local records prove that seal.
        has_reset || self.log.producers().iter().any(|it| it.last_offset() >= cutover)
    }

    /// Aborts the transactions that started below `copied_end`, and resets the producers.
    fn append_seal(
        &self,
        copied_end: i64,
        leader_epoch: i32,
        clock: &dyn Clock,
    ) -> Result<(), PartitionError> {
        let (dir, now_ms) = (self.dir(), clock.wall_ms());
        let open = self.log.open_transactions();
        let copied = open.iter().filter(|transaction| transaction.first_offset < copied_end);
        let mut batches: Vec<_> = copied.map(|it| it.abort_marker(now_ms)).collect();
        batches.push(producer_reset_batch(now_ms));
        dir.admit(batches.iter().map(|batch| batch.size() as u64).sum(), WritePurpose::Marker)?;
        // No limit of the topic and no state of a source producer may reject the seal.
        let append =
            || self.log.append_as_leader(&batches, leader_epoch, Origin::Replication, now_ms);
        let appended = self.run_append(&dir, append).map_err(PartitionError::from);
        let info = *appended.inspect_err(|error| self.handle_error(error))?.info();
        let mut core = self.core();
        self.appended(&mut core, &info, clock.monotonic_ms())?;
        self.log.set_high_watermark(core.high_watermark());
        drop(core);
        self.after_append(&info, &self.settings.load());
        self.on_epoch_bump();
        Ok(())
    }
}

impl LinkSettings {
    /// Checks that the link allows local changes by the leader of `epoch`.
    pub(super) fn check_writable(self, epoch: LeaderEpoch) -> Result<(), PartitionError> {
        match self.access {
            TopicAccess::Mirroring => Err(PartitionError::ReadOnly),
            TopicAccess::Claiming | TopicAccess::Sealing => Err(PartitionError::LinkTransition),
            // The role of the same metadata image has not been applied yet.
            TopicAccess::Released if epoch.0 < self.epoch_floor => Err(PartitionError::NotLeader),
            TopicAccess::Released => Ok(()),
        }
    }
}
