//! Verifies transactions before their first append (KIP-890).
//!
//! Records that arrive after their transaction's marker would create a hanging transaction. The
//! leader therefore checks with the coordinator first, and appends only if no marker arrived
//! meanwhile.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use barnabas_records::{BatchHeader, ProducerFields};
use barnabas_storage::{ProducerEntry, ProducerError};

/// Maximum concurrent verifications per partition. The oldest is evicted and must be repeated.
const VERIFIED_MAX: usize = 10_000;

/// Permits a transaction's first append after the coordinator confirms the partition. Invalidated
/// by any other append for the producer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VerificationGuard(u64);

impl VerificationGuard {
    /// Permits every append: for brokers that are configured not to verify.
    pub const OFF: Self = Self(0);
}

/// A producer's state in the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct KnownProducer {
    pub(super) epoch: i16,
    pub(super) is_in_transaction: bool,
    pub(super) has_records: bool,
}

impl From<&ProducerEntry> for KnownProducer {
    fn from(entry: &ProducerEntry) -> Self {
        Self {
            epoch: entry.producer_epoch,
            is_in_transaction: entry.txn_first_offset.is_some(),
            has_records: entry.last_batch().is_some(),
        }
    }
}

/// The producers whose transactions a partition verifies (`VerificationStateEntry`).
#[derive(Debug, Default)]
pub(super) struct Verifications {
    by_producer: BTreeMap<i64, Verification>,
    /// Invariant: has exactly the guards of `by_producer`. The oldest comes first.
    by_guard: BTreeMap<u64, i64>,
    last_guard: u64,
}

#[derive(Debug)]
struct Verification {
    guard: u64,
    epoch: i16,
    /// The lowest sequence awaiting verification. Later batches must not overtake it.
    lowest_sequence: i32,
    has_epoch_per_transaction: bool,
}

impl Verifications {
    /// Starts verifying a batch's transaction. Returns `None` if the transaction is already open.
    pub(super) fn begin(
        &mut self,
        producer: Option<KnownProducer>,
        batch: ProducerFields,
        has_epoch_per_transaction: bool,
    ) -> Result<Option<VerificationGuard>, ProducerError> {
        check_epoch(producer, batch)?;
        if is_open(producer, batch) {
            return Ok(None);
        }
        let ProducerFields { id: producer_id, epoch, base_sequence: sequence } = batch;
        if let Some(verification) = self.by_producer.get_mut(&producer_id) {
            if epoch > verification.epoch {
                verification.epoch = epoch;
                verification.lowest_sequence = sequence;
            } else if epoch == verification.epoch {
                verification.lowest_sequence = verification.lowest_sequence.min(sequence);
            }
            return Ok(Some(VerificationGuard(verification.guard)));
        }
        if self.by_producer.len() >= VERIFIED_MAX
            && let Some((_, oldest)) = self.by_guard.pop_first()
        {
            self.by_producer.remove(&oldest);
        }
        self.last_guard += 1;
        let guard = self.last_guard;
        let verification =
            Verification { guard, epoch, lowest_sequence: sequence, has_epoch_per_transaction };
        self.by_producer.insert(producer_id, verification);
        self.by_guard.insert(guard, producer_id);
        Ok(Some(VerificationGuard(guard)))
    }

    /// Whether a batch may be appended: its transaction is open in the partition, or the guard
    /// still holds.
    pub(super) fn check(
        &self,
        producer: Option<KnownProducer>,
        batch: ProducerFields,
        guard: Option<VerificationGuard>,
    ) -> Result<(), ProducerError> {
        // An old epoch is reported first: the client can recover from that.
        check_epoch(producer, batch)?;
        if is_open(producer, batch) || guard == Some(VerificationGuard::OFF) {
            return Ok(());
        }
        let ProducerFields { id: producer_id, base_sequence: sequence, .. } = batch;
        let verification = self.by_producer.get(&producer_id);
        let verification = verification.filter(|it| guard == Some(VerificationGuard(it.guard)));
        let verification = verification.ok_or(ProducerError::InvalidTxnState { producer_id })?;
        // With an epoch per transaction, the first batch must have sequence 0.
        let has_missed = verification.has_epoch_per_transaction
            && sequence > 0
            && producer.is_none_or(|producer| !producer.has_records);
        if has_missed || sequence > verification.lowest_sequence {
            return Err(ProducerError::OutOfOrderSequence { producer_id, sequence, last: -1 });
        }
        Ok(())
    }

    /// Invalidates the producer's guard after a transactional batch or marker was appended.
    pub(super) fn appended(&mut self, batch: &BatchHeader) {
        let Some(verification) = self.by_producer.get(&batch.producer_id) else { return };
        // A marker with this epoch ends the previous transaction; the guard is for the next.
        let is_for_next = batch.is_control()
            && verification.has_epoch_per_transaction
            && verification.epoch == batch.producer_epoch;
        if !is_for_next {
            self.by_guard.remove(&verification.guard);
            self.by_producer.remove(&batch.producer_id);
        }
    }

    /// Invalidates all guards.
    pub(super) fn clear(&mut self) {
        self.by_producer.clear();
        self.by_guard.clear();
    }
}

fn check_epoch(
    producer: Option<KnownProducer>,
    batch: ProducerFields,
) -> Result<(), ProducerError> {
    let ProducerFields { id: producer_id, epoch, .. } = batch;
    match producer {
        Some(producer) if epoch < producer.epoch => {
            Err(ProducerError::InvalidEpoch { producer_id, epoch, current: producer.epoch })
        }
        _ => Ok(()),
    }
}

/// Whether the transaction of a batch has records in the partition.
pub(super) fn is_open(producer: Option<KnownProducer>, batch: ProducerFields) -> bool {
    producer.is_some_and(|producer| producer.is_in_transaction && producer.epoch == batch.epoch)
}
