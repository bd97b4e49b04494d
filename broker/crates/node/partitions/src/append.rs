//! Appends by this broker as leader.

use barnabas_bugs::{Bug, is_seeded};
use barnabas_metadata::config::SchemaValidation;
use barnabas_records::validation::validate;
use barnabas_records::{
    BatchHeader, EncodedBatch, ProducerFields, Validated, ValidationError, ValidationRules,
};
use barnabas_replication::LeaderEpoch;
use barnabas_runtime::{Clock, Unpoisoned};
use barnabas_storage::{AppendError, AppendInfo, Appended, Origin, ProducerError};
use barnabas_wire::ErrorCode;
use bytes::Bytes;

use crate::first_batches::FirstBatches;
use crate::verification::{KnownProducer, VerificationGuard, is_open};
use crate::{LinkSettings, PartitionError, Replica, RoundStart, Waiters, WakeUps, WritePurpose};

/// The origin and preconditions of a leader append.
#[derive(Clone, Copy, Debug)]
pub struct AppendSource {
    /// Determines the checks that the log applies.
    pub origin: Origin,
    /// Reject the append if the ISR is below `min.insync.replicas`.
    pub acks_all: bool,
    /// The leader epoch that the caller relies on; any if `None`.
    pub leader_epoch: Option<i32>,
}

/// Outcome of a produced batch.
#[derive(Debug)]
pub struct Produced {
    /// The assigned offsets.
    pub info: AppendInfo,
    /// The append time for the response; -1 with `CreateTime`.
    pub log_append_time_ms: i64,
    /// The leader epoch of the append.
    pub leader_epoch: LeaderEpoch,
    /// The high watermark required for acks=all (exclusive end of the batch).
    pub required_offset: i64,
    /// Whether the high watermark has already reached `required_offset`.
    pub acknowledged: bool,
    /// See [`Replica::notify_produced`]. Until then, these fetches end only at their deadline.
    wake_ups: WakeUps,
    round: RoundStart,
}

/// An append whose waiters have not been notified yet.
struct UnnotifiedAppend {
    info: AppendInfo,
    leader_epoch: LeaderEpoch,
    /// Whether the high watermark has passed the append.
    acknowledged: bool,
    wake_ups: WakeUps,
    round: RoundStart,
}

impl Replica {
    /// Validates and appends produced records without waking waiters. The caller calls
    /// [`Replica::notify_produced`] after all appends of a request, so that followers fetch them
    /// together.
    ///
    /// Records are written from the request frame without copying. A stalled write blocks the
    /// calling task, but not the other tasks of its thread.
    ///
    /// # Errors
    ///
    /// Fails if the records are rejected or cannot be written. Nothing is appended.
    pub fn produce(
        &self,
        records: &Bytes,
        acks_all: bool,
        allow_zstd: bool,
        clock: &dyn Clock,
    ) -> Result<Produced, PartitionError> {
        let validated = validate(records, &self.produce_rules(allow_zstd).0, clock.wall_ms());
        self.produce_validated(records, validated, None, acks_all, clock)
    }

    /// The rules that produced records must satisfy.
    pub fn produce_rules(&self, allow_zstd: bool) -> (ValidationRules, Option<SchemaValidation>) {
        let settings = self.settings.load();
        (ValidationRules { allow_zstd, ..settings.rules }, settings.schema_validation)
    }

    /// Counts a batch that the caller rejected. If the producer retries it, its later batches are
    /// held back.
    pub fn produce_rejected(&self, batch: &BatchHeader, is_retriable: bool, clock: &dyn Clock) {
        self.counters.produce_failed();
        if is_retriable && batch.has_producer() && !self.checks_sequence(batch.producer_id) {
            self.hold_successors(batch.into(), clock.monotonic_ms());
        }
    }

    /// Whether the log accepts only the producer's next sequence.
    #[must_use]
    pub fn checks_sequence(&self, producer_id: i64) -> bool {
        self.known_producer(producer_id).is_some() && !self.is_from_backup(producer_id)
    }

    /// Whether the producer has not written since a restore. All replicas of a log agree on this.
    fn is_from_backup(&self, producer_id: i64) -> bool {
        let end = self.with_rejections(|it| it.restored_end);
        let last_offset = || Some(self.log.producer(producer_id)?.last_batch()?.last_offset);
        end > 0 && last_offset().is_some_and(|offset| offset < end)
    }

    pub(super) fn set_restored_end(&self, offset: i64) {
        self.first_batches.lock().unpoisoned().get_or_insert_default().restored_end = offset;
    }

    /// The checks that the log applies. The caller holds `appending`.
    fn origin_of(&self, batches: &[EncodedBatch], origin: Origin) -> Origin {
        let is_restored = |it: BatchHeader| {
            it.has_producer() && !it.is_transactional() && self.is_from_backup(it.producer_id)
        };
        match (origin, batches) {
            (Origin::Client, [batch]) if is_restored(batch.header()) => Origin::RestoredClient,
            _ => origin,
        }
    }

    /// Returns the default if the replica was not restored and has never rejected a first batch.
    fn with_rejections<T: Default>(&self, call: impl FnOnce(&mut FirstBatches) -> T) -> T {
        self.first_batches.lock().unpoisoned().as_deref_mut().map_or_default(call)
    }

    fn hold_successors(&self, batch: ProducerFields, now_ms: i64) {
        let leader_epoch = self.leading_epoch().map(|epoch| epoch.0);
        self.first_batches.lock().unpoisoned().get_or_insert_default().rejected(
            batch,
            leader_epoch,
            now_ms,
        );
    }

    /// Whether the batch of an unknown producer could overtake a rejected one that is no longer
    /// tracked.
    #[must_use]
    pub fn may_overtake(&self, batch: &BatchHeader, now_ms: i64) -> bool {
        batch.base_sequence != 0 && self.with_rejections(|it| it.has_overflowed(now_ms))
    }

    /// Like [`Replica::produce`], for `records` that the caller has checked against
    /// [`Replica::produce_rules`]. Records that may open a transaction need a guard from
    /// [`Replica::verify`].
    ///
    /// # Errors
    ///
    /// See [`Replica::produce`].
    pub fn produce_validated(
        &self,
        records: &Bytes,
        validated: Result<Validated, ValidationError>,
        guard: Option<VerificationGuard>,
        acks_all: bool,
        clock: &dyn Clock,
    ) -> Result<Produced, PartitionError> {
        let produced = validated
            .map_err(PartitionError::from)
            .and_then(|validated| self.append_validated(validated, guard, acks_all, clock));
        match &produced {
            Ok(Produced { info, .. }) => {
                let count = info.last_offset - info.first_offset + 1;
                self.counters.produced(count.unsigned_abs(), records.len() as u64);
            }
            Err(error) => {
                self.counters.produce_failed();
                if error.code() == ErrorCode::MESSAGE_TOO_LARGE {
                    self.counters.rejected(records.len() as u64);
                }
            }
        }
        produced
    }

    fn append_validated(
        &self,
        validated: Validated,
        guard: Option<VerificationGuard>,
        acks_all: bool,
        clock: &dyn Clock,
    ) -> Result<Produced, PartitionError> {
        let source = AppendSource { origin: Origin::Client, acks_all, leader_epoch: None };
        let UnnotifiedAppend { info, leader_epoch, acknowledged, wake_ups, round } =
            self.append_in_sequence(validated.batch, source, guard, clock)?;
        Ok(Produced {
            info,
            leader_epoch,
            // For a duplicate batch, this is the original append time.
            log_append_time_ms: if validated.log_append_time < 0 { -1 } else { info.max_timestamp },
            required_offset: info.last_offset + 1,
            acknowledged,
            wake_ups,
            round,
        })
    }

    /// Appends a client's batch, unless it would overtake the rejected first batch of its producer.
    /// Verification does the same for transactions.
    fn append_in_sequence(
        &self,
        batch: EncodedBatch,
        source: AppendSource,
        guard: Option<VerificationGuard>,
        clock: &dyn Clock,
    ) -> Result<UnnotifiedAppend, PartitionError> {
        let header = batch.header();
        let append = || self.append_without_notify(&[batch], source, guard, &|| true, clock);
        if header.producer_id < 0 || header.is_transactional() {
            return append();
        }
        let fields = ProducerFields::from(&header);
        let is_unknown = || !self.checks_sequence(fields.id);
        let was_rejected = self.with_rejections(|it| it.contains(fields.id));
        let is_held_back = was_rejected && {
            let leader_epoch = self.leading_epoch().map(|epoch| epoch.0);
            self.with_rejections(|it| it.holds_back(fields, leader_epoch, clock.monotonic_ms()))
        };
        if is_held_back && is_unknown() {
            self.may_append(source, self.link())?;
            let (producer_id, sequence) = (fields.id, fields.base_sequence);
            let error = ProducerError::OutOfOrderSequence { producer_id, sequence, last: -1 };
            return Err(AppendError::from(error).into());
        }
        let result = append();
        if was_rejected && result.is_ok() {
            self.with_rejections(|it| it.appended(fields.id));
        }
        result.inspect_err(|error| {
            // A batch that the log itself rejects is not sent again.
            let is_final = matches!(error, PartitionError::Append(_)) && error.disk().is_none();
            if !is_final && is_unknown() {
                self.hold_successors(fields, clock.monotonic_ms());
            }
        })
    }

    /// Wakes the fetches that wait for the produced records, and starts their sync.
    pub fn notify_produced(&self, produced: &mut Produced, waiters: &Waiters) {
        if !produced.acknowledged {
            waiters.mark_lagging(self);
        }
        drop(std::mem::take(&mut produced.wake_ups));
        drop(std::mem::take(&mut produced.round));
    }

    /// Appends batches without validation. Returns their offsets and whether the high watermark has
    /// passed them.
    ///
    /// # Errors
    ///
    /// Fails if the batches are rejected or cannot be written. Nothing is appended.
    pub fn append(
        &self,
        batches: &[EncodedBatch],
        source: AppendSource,
        clock: &dyn Clock,
        waiters: &Waiters,
    ) -> Result<(AppendInfo, bool), PartitionError> {
        self.append_verified(batches, source, None, clock, waiters)
    }

    /// Like [`Replica::append`], with a guard from [`Replica::verify`] for batches that may open a
    /// transaction.
    ///
    /// # Errors
    ///
    /// See [`Replica::append`].
    pub fn append_verified(
        &self,
        batches: &[EncodedBatch],
        source: AppendSource,
        guard: Option<VerificationGuard>,
        clock: &dyn Clock,
        waiters: &Waiters,
    ) -> Result<(AppendInfo, bool), PartitionError> {
        let UnnotifiedAppend { info, acknowledged, .. } =
            self.append_without_notify(batches, source, guard, &|| true, clock)?;
        if !acknowledged {
            waiters.mark_lagging(self);
        }
        Ok((info, acknowledged))
    }

    /// Appends batches if `condition` holds, atomically with respect to other appends.
    ///
    /// # Errors
    ///
    /// Fails with [`PartitionError::Outdated`] if the condition is false, otherwise like
    /// [`Replica::append`].
    pub fn append_if(
        &self,
        batches: &[EncodedBatch],
        source: AppendSource,
        condition: &dyn Fn() -> bool,
        clock: &dyn Clock,
        waiters: &Waiters,
    ) -> Result<AppendInfo, PartitionError> {
        let appended = self.append_without_notify(batches, source, None, condition, clock)?;
        if !appended.acknowledged {
            waiters.mark_lagging(self);
        }
        Ok(appended.info)
    }

    /// Whether the batch's transaction is already open in this partition and needs no verification.
    #[must_use]
    pub fn has_transaction(&self, batch: ProducerFields) -> bool {
        is_open(self.known_producer(batch.id), batch)
    }

    /// Starts verifying the batch's transaction, unless it is already open. The guard permits the
    /// append once the coordinator has confirmed the partition.
    ///
    /// # Errors
    ///
    /// Fails if the producer epoch is stale or this broker is not the leader.
    pub fn verify(
        &self,
        batch: ProducerFields,
        has_epoch_per_transaction: bool,
    ) -> Result<Option<VerificationGuard>, PartitionError> {
        self.check_online()?;
        self.leading_epoch().ok_or(PartitionError::NotLeader)?;
        let producer = self.known_producer(batch.id);
        let mut verifications = self.verifications();
        let guard = verifications.begin(producer, batch, has_epoch_per_transaction);
        Ok(guard.map_err(AppendError::from)?)
    }

    fn known_producer(&self, producer_id: i64) -> Option<KnownProducer> {
        if self.is_unsealed_copy() {
            // The log's producer with this id belongs to another cluster.
            return None;
        }
        self.log.producer(producer_id).as_ref().map(KnownProducer::from)
    }

    /// Checks that the transactions of batches are open, or were verified.
    fn check_transactions(
        &self,
        batches: &[EncodedBatch],
        origin: Origin,
        guard: Option<VerificationGuard>,
    ) -> Result<(), PartitionError> {
        if origin == Origin::Replication {
            return Ok(());
        }
        let headers = batches.iter().map(EncodedBatch::header);
        for batch in headers.filter(|batch| batch.is_transactional() && !batch.is_control()) {
            let producer = self.known_producer(batch.producer_id);
            let verifications = self.verifications();
            let checked = verifications.check(producer, ProducerFields::from(&batch), guard);
            checked.map_err(AppendError::from)?;
        }
        Ok(())
    }

    fn append_without_notify(
        &self,
        batches: &[EncodedBatch],
        source: AppendSource,
        guard: Option<VerificationGuard>,
        condition: &dyn Fn() -> bool,
        clock: &dyn Clock,
    ) -> Result<UnnotifiedAppend, PartitionError> {
        let now_ms = clock.monotonic_ms();
        let bytes = batches.iter().map(|batch| batch.size() as u64).sum();
        // Check before locking: a follower truncation can hold the lock for a long time.
        self.may_append(source, None)?;
        let appending = self.appending.try_lock().ok().unwrap_or_else(|| {
            // The holder may be a stalled move, which is not counted as a write.
            self.dir().writes.run(|| self.appending.lock().unpoisoned())
        });
        // The link settings change only under this lock.
        let settings = self.settings.load();
        let leader_epoch = self.may_append(source, settings.link)?;
        self.repair_seal(settings.link, leader_epoch, clock)?;
        if !condition() {
            return Err(PartitionError::Outdated);
        }
        self.check_transactions(batches, source.origin, guard)?;
        let purpose = WritePurpose::of_appended(batches.iter().map(EncodedBatch::header));
        let dir = self.dir.load();
        dir.admit(bytes, purpose.max(self.purpose()))?;
        let (wall_ms, origin) = (clock.wall_ms(), self.origin_of(batches, source.origin));
        let appended = self
            .run_append(&dir, || {
                self.log.append_as_leader(batches, leader_epoch.0, origin, wall_ms)
            })
            .map_err(PartitionError::from)
            .inspect_err(|error| self.handle_error(error))?;
        let info = *appended.info();
        let mut core = self.core_mut();
        if matches!(appended, Appended::Duplicate(_)) {
            let acknowledged = core.high_watermark() > info.last_offset;
            let (wake_ups, round) = (WakeUps::default(), RoundStart::default());
            return Ok(UnnotifiedAppend { info, leader_epoch, acknowledged, wake_ups, round });
        }
        let headers = batches.iter().map(EncodedBatch::header);
        for batch in headers.filter(BatchHeader::is_transactional) {
            self.verifications().appended(&batch);
        }
        self.appended(&mut core, &info, now_ms)?;
        let acknowledged = core.high_watermark() > info.last_offset;
        let wake_ups = core.into_wake_ups();
        let round = self.after_append(&info, &settings);
        drop(appending);
        Ok(UnnotifiedAppend { info, leader_epoch, acknowledged, wake_ups, round })
    }

    fn may_append(
        &self,
        source: AppendSource,
        link: Option<LinkSettings>,
    ) -> Result<LeaderEpoch, PartitionError> {
        let core = self.core();
        let epoch = core.leader_epoch();
        let leads_since = |expected| core.leads_since(LeaderEpoch(expected));
        let other_epoch = source.leader_epoch.is_some_and(|expected| !leads_since(expected));
        let leads = core.is_leader() || is_seeded(Bug::StaleLeaderAppends);
        if !leads || other_epoch {
            return Err(PartitionError::NotLeader);
        }
        if source.origin == Origin::Client || !is_seeded(Bug::LinkAllowsMarkers) {
            link.map_or(Ok(()), |link| link.check_writable(epoch))?;
        }
        self.check_history(&core)?;
        if source.acks_all {
            core.check_min_isr()?;
        }
        Ok(epoch)
    }
}

#[cfg(test)]
mod tests {
    use std::thread;
    use std::time::Duration;

    use barnabas_records::{BatchBuilder, BatchOptions};
    use barnabas_storage::SimDisk;

    use crate::fixture::{self, DIR_ID, KEY};

    #[tokio::test]
    async fn wait_for_append_lock_counts_as_slow_write() {
        let partitions = fixture::start(&SimDisk::new(1), Vec::new());
        partitions.set_started();
        fixture::apply(&partitions, DIR_ID, &[1]).await;
        let (replica, clock) = (partitions.get(&KEY).unwrap(), partitions.clock().as_ref());
        let mut builder = BatchBuilder::new(BatchOptions::default());
        builder.append(clock.wall_ms(), None, None);
        let records = builder.build().parts().concat().into();
        thread::scope(|scope| {
            let _held = replica.appending.lock().unwrap();
            scope.spawn(|| assert!(replica.produce(&records, false, true, clock).is_ok()));
            assert!((0..6_000).any(|_| {
                thread::sleep(Duration::from_millis(10));
                replica.has_slow_disk()
            }));
        });
    }
}
