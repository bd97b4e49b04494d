//! Keeps the first batches of an idempotent producer in order.
//!
//! A log accepts any sequence from a producer that it does not know, because the producer's state
//! may have expired. If the first batch is rejected, for example while the ISR is too small, a
//! later one that is already in flight must not be appended before its retry. The same holds
//! for a producer's first batch after a restore.

use std::collections::BTreeMap;

use barnabas_records::ProducerFields;
use barnabas_storage::is_later_sequence;

/// Maximum tracked producers per partition. The oldest rejection is evicted first.
const PRODUCERS_MAX: usize = 1_000;
/// How long a rejection holds back later batches if another leader may have appended the retry: the
/// default request timeout of producers.
const HOLD_MS: i64 = 30_000;

/// The lowest rejected batch of each producer that the log does not know yet.
#[derive(Debug, Default)]
pub(super) struct FirstBatches {
    by_producer: BTreeMap<i64, Rejection>,
    /// The latest expiry of an evicted rejection with sequence 0.
    evicted_until_ms: Option<i64>,
    /// The offsets below this one are from a backup.
    pub(super) restored_end: i64,
}

#[derive(Clone, Copy, Debug)]
struct Rejection {
    epoch: i16,
    sequence: i32,
    expires_ms: i64,
    /// The rejection does not expire while this broker leads in this epoch, because a quota can
    /// mute the producer's connection for any time.
    leader_epoch: Option<i32>,
}

impl FirstBatches {
    /// Records that a batch was rejected with an error that its producer retries.
    pub(super) fn rejected(
        &mut self,
        batch: ProducerFields,
        leader_epoch: Option<i32>,
        now_ms: i64,
    ) {
        if self.holds_back(batch, leader_epoch, now_ms) {
            return;
        }
        let ProducerFields { id, epoch, base_sequence: sequence } = batch;
        let expires_ms = now_ms + HOLD_MS;
        self.by_producer.insert(id, Rejection { epoch, sequence, expires_ms, leader_epoch });
        if self.by_producer.len() > PRODUCERS_MAX
            && let Some((&oldest, _)) = self.by_producer.iter().min_by_key(|it| it.1.expires_ms)
            && let Some(evicted) = self.by_producer.remove(&oldest)
            && evicted.sequence == 0
        {
            self.evicted_until_ms = self.evicted_until_ms.max(Some(evicted.expires_ms));
        }
    }

    pub(super) fn contains(&self, producer_id: i64) -> bool {
        self.by_producer.contains_key(&producer_id)
    }

    /// Ends the hold once the log knows the producer.
    pub(super) fn appended(&mut self, producer_id: i64) {
        self.by_producer.remove(&producer_id);
    }

    /// Whether [`Self::holds_back`] can miss a new producer, because too many were rejected.
    pub(super) fn has_overflowed(&self, now_ms: i64) -> bool {
        self.evicted_until_ms.is_some_and(|until_ms| now_ms < until_ms)
    }

    /// Whether an earlier batch of the same producer and epoch awaits its retry.
    pub(super) fn holds_back(
        &mut self,
        batch: ProducerFields,
        leader_epoch: Option<i32>,
        now_ms: i64,
    ) -> bool {
        let is_current = |it: &Rejection| {
            now_ms < it.expires_ms || (leader_epoch.is_some() && it.leader_epoch == leader_epoch)
        };
        while let Some(oldest) = self.by_producer.first_entry()
            && !is_current(oldest.get())
        {
            oldest.remove();
        }
        self.by_producer.get(&batch.id).is_some_and(|first| {
            is_current(first)
                && first.epoch == batch.epoch
                && is_later_sequence(first.sequence, batch.base_sequence)
        })
    }
}

#[cfg(test)]
mod tests {
    use barnabas_metadata::restore::RestoredLog;
    use barnabas_records::{BatchBuilder, BatchOptions};
    use barnabas_storage::SimDisk;
    use barnabas_wire::ErrorCode;

    use super::*;
    use crate::fixture::{DIR_ID, KEY, apply, apply_records, start};
    use crate::{Partitions, Replica};

    fn batch(id: i64, epoch: i16, base_sequence: i32) -> ProducerFields {
        ProducerFields { id, epoch, base_sequence }
    }

    fn send(
        partitions: &Partitions,
        replica: &Replica,
        producer: ProducerFields,
    ) -> Result<i64, ErrorCode> {
        let mut builder = BatchBuilder::new(BatchOptions { producer, ..Default::default() });
        builder.append(0, None, Some(b"value"));
        let (records, clock) = (builder.build().to_bytes(), partitions.clock().as_ref());
        let produced = replica.produce(&records, true, true, clock);
        produced.map(|produced| produced.info.first_offset).map_err(|error| error.code())
    }

    #[tokio::test]
    async fn sequence_skips_ahead_once_and_in_order_after_restore() {
        const GAP: Result<i64, ErrorCode> = Err(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER);
        let partitions = start(&SimDisk::new(0), Vec::new());
        partitions.set_started();
        partitions.remove_strays().await;
        let offsets = std::slice::from_ref(&(0..2));
        let restored: Vec<_> = RestoredLog::records(KEY.topic, KEY.topic, 0, offsets).collect();
        apply_records(&partitions, DIR_ID, &[1, 2], &restored).await;
        let replica = partitions.get(&KEY).unwrap();
        let produce = |id, epoch, sequence| send(&partitions, &replica, batch(id, epoch, sequence));
        assert_eq!([produce(7, 0, 10), produce(8, 0, 10)], [Ok(0), Ok(1)], "the backup");

        assert_eq!([produce(7, 0, 10), produce(7, 0, 3)], [Ok(0), GAP]);
        replica.step_down();
        assert_eq!(produce(7, 0, 50), Err(ErrorCode::NOT_LEADER_OR_FOLLOWER));
        apply_records(&partitions, DIR_ID, &[1, 2], &restored).await;
        assert_eq!(
            [51, 50, 51, 50, 53].map(|it| produce(7, 0, it)),
            [GAP, Ok(2), Ok(3), Ok(2), GAP]
        );
        assert_eq!([produce(8, 1, 4), produce(8, 2, 4)], [Ok(4), GAP]);
        assert_eq!([produce(9, 0, 4), produce(9, 0, 6)], [Ok(5), GAP]);
    }

    #[test]
    fn hold_outlasts_mute_until_append_or_leader_change() {
        let (mut first, late_ms) = (FirstBatches::default(), 100 * HOLD_MS);
        for id in [7, 8] {
            first.rejected(batch(id, 0, 0), Some(1), 0);
            first.rejected(batch(id, 0, 1), Some(1), HOLD_MS);
            assert!(first.holds_back(batch(id, 0, 1), Some(1), late_ms));
        }
        first.appended(7);
        assert!(!first.holds_back(batch(7, 0, 1), Some(1), late_ms));
        assert!(!first.holds_back(batch(8, 0, 1), Some(2), late_ms));
    }

    #[test]
    fn rejection_temporarily_blocks_later_batches() {
        let mut first = FirstBatches::default();
        first.rejected(batch(7, 0, 2), None, 0);
        first.rejected(batch(7, 0, 3), None, 1);
        assert!(first.holds_back(batch(7, 0, 3), None, HOLD_MS - 1));
        for other in [batch(7, 0, 2), batch(7, 1, 3), batch(8, 0, 3)] {
            assert!(!first.holds_back(other, None, 1), "{other:?}");
        }
        assert!(!first.holds_back(batch(7, 0, 3), None, HOLD_MS));
        assert!(first.by_producer.is_empty());
    }

    #[test]
    fn keeps_order_where_sequence_wraps() {
        let mut first = FirstBatches::default();
        first.rejected(batch(7, 0, i32::MAX), None, 0);
        first.rejected(batch(7, 0, 0), None, 0);
        assert!(first.holds_back(batch(7, 0, 0), None, 0));
        assert!(!first.holds_back(batch(7, 0, i32::MAX), None, 0));
    }

    #[test]
    fn limits_tracked_producers() {
        let mut first = FirstBatches::default();
        (0..2_000).for_each(|id| first.rejected(batch(id, 0, 0), None, 0));
        assert_eq!(first.by_producer.len(), PRODUCERS_MAX);
        assert!(first.holds_back(batch(1_999, 0, 1), None, 0));
        // Batches that are rejected because of the overflow must not prolong it.
        (0..1_000).for_each(|id| first.rejected(batch(id, 0, 1), None, 1));
        assert!(first.has_overflowed(HOLD_MS - 1) && !first.has_overflowed(HOLD_MS));
    }

    #[tokio::test]
    async fn later_batch_cannot_overtake_rejected_first_batch() {
        let partitions = start(&SimDisk::new(0), Vec::new());
        partitions.set_started();
        partitions.remove_strays().await;
        apply(&partitions, DIR_ID, &[1, 2]).await;
        let replica = partitions.get(&KEY).unwrap();
        let produce = |sequence| send(&partitions, &replica, batch(7, 0, sequence));
        // The broker stops leading, and is elected again.
        replica.step_down();
        assert_eq!(produce(0), Err(ErrorCode::NOT_LEADER_OR_FOLLOWER));
        assert_eq!(produce(1), Err(ErrorCode::NOT_LEADER_OR_FOLLOWER));
        apply(&partitions, DIR_ID, &[1, 2]).await;
        assert_eq!(produce(1), Err(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER));
        assert_eq!([produce(0), produce(1)], [Ok(0), Ok(1)]);
        assert!(!replica.first_batches.lock().unwrap().as_ref().unwrap().contains(7));
    }
}
