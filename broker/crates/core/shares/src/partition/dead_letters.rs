//! Records on their way to a dead-letter topic (KIP-1191).
//!
//! A record is persisted as archiving, then written to the topic, and only then archived. A new
//! leader repeats the write for every archiving record, so dead letters are written at least once.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::runs::{DeadLetterCause, Delivery, RecordState, Run};
use super::{Limits, SharePartition, Write, state_batch};

/// Maximum dead letters per write.
const LETTERS_MAX: usize = 1_000;

/// An undeliverable record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DeadLetter {
    /// The offset in the source partition.
    pub offset: i64,
    /// The number of deliveries.
    pub delivery_count: i16,
    /// The reason that delivery ended.
    pub cause: DeadLetterCause,
}

/// The dead letters of one write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeadLetters {
    /// The member that held the records last; `None` if the state was reloaded since.
    pub holder: Option<Arc<str>>,
    /// At least one record, in offset order.
    pub letters: Vec<DeadLetter>,
}

impl SharePartition {
    /// The oldest pending dead letter, and later ones of the same holder. Omits records that are
    /// not yet persisted as archiving, because another leader could still deliver them.
    #[must_use]
    pub fn next_dead_letters(&self, limits: &Limits) -> Option<DeadLetters> {
        let holder = self.runs.archiving().next()?.1.last_holder.clone();
        let end = self.unwritten.first_archiving().unwrap_or(i64::MAX);
        let runs = self.runs.archiving().filter(|(_, run)| run.last_holder == holder);
        let letters = runs.flat_map(|(first, run)| {
            let (delivery_count, cause) = (run.count, cause(run, limits));
            (first..=run.last).map(move |offset| DeadLetter { offset, delivery_count, cause })
        });
        let letters: Vec<_> = letters.take_while(|it| it.offset < end).take(LETTERS_MAX).collect();
        (!letters.is_empty()).then_some(DeadLetters { holder, letters })
    }

    /// Makes `write` persist archiving records as available unless their holder `may_write` dead
    /// letters. Holders are not persisted, so a new leader must redeliver these records rather than
    /// write their dead letters as another user.
    pub fn withhold_unauthorized(&self, write: &mut Write, may_write: impl Fn(&str) -> bool) {
        let archiving = RecordState::Archiving(None);
        if write.batches.iter().all(|batch| batch.delivery_state != archiving.id()) {
            return;
        }
        let mut verdicts = BTreeMap::new();
        for batch in std::mem::take(&mut write.batches) {
            if batch.delivery_state != archiving.id() {
                write.batches.push(batch);
                continue;
            }
            for (first, run) in self.runs.within(batch.first_offset, batch.last_offset) {
                let is_allowed = run
                    .holder()
                    .is_some_and(|it| *verdicts.entry(it).or_insert_with(|| may_write(it)));
                let state = if is_allowed { archiving } else { RecordState::Available };
                let (first, last) =
                    (first.max(batch.first_offset), run.last.min(batch.last_offset));
                write.batches.push(state_batch(first, last, batch.delivery_count, state));
            }
        }
    }

    /// Whether any record awaits its dead letter.
    #[must_use]
    pub fn has_dead_letters(&self) -> bool {
        self.runs.archiving().next().is_some()
    }

    /// Archives records whose dead letters were written.
    pub fn archive(&mut self, written: &[DeadLetter]) {
        for &DeadLetter { offset, delivery_count, .. } in written {
            self.runs.change(offset, offset, |run| run.settle(RecordState::Archived));
            let archived = state_batch(offset, offset, delivery_count, RecordState::Archived);
            self.unwritten.add_applied(archived);
        }
        self.advance();
    }

    /// The members whose records may still need dead letters, with repetitions.
    pub fn holders(&self) -> impl Iterator<Item = &Arc<str>> {
        self.runs.iter().filter_map(|(_, run)| run.holder())
    }
}

/// As in Apache Kafka, a new leader infers the cause from the delivery count.
fn cause(run: &Run, limits: &Limits) -> DeadLetterCause {
    match run.delivery {
        Delivery::Settled(RecordState::Archiving(Some(cause))) => cause,
        _ if run.count >= limits.delivery_count => DeadLetterCause::DeliveryLimit,
        _ => DeadLetterCause::Rejected,
    }
}
