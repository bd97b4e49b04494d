//! What a follower of a linked partition checks itself, because leader epochs cannot show it.
//!
//! If the source replaces its tail within an epoch, an unclean leader can hold other batches than
//! a follower has committed, with the same offsets and epoch. So a follower outside the ISR first
//! sends a *probe*: it fetches its last committed batch again, and compares it.

use barnabas_records::{BatchHeader, HEADER_LEN};
use barnabas_replication::{FetchPosition, LeaderEpoch};
use barnabas_runtime::Clock;
use barnabas_storage::{ReadError, ReadRequest};

use super::seal_state::may_miss_seal;
use crate::{PartitionError, Replica, Replicated};

/// How far a follower truncates before it probes again. Each step costs a round trip and a sync.
const PROBE_STEP_OFFSETS: i64 = 1_000;

impl Replica {
    /// Whether a follower's fetch only compares a batch, and must not count as its position.
    #[must_use]
    pub fn is_probe(&self, fetch_offset: i64, high_watermark: i64) -> bool {
        fetch_offset.checked_add(1) == Some(high_watermark) && self.link().is_some()
    }

    /// Truncates the log if the leader's batch differs, and returns the new fetch position.
    /// `leader_batch` is `None` if the leader no longer has it on its disk. Blocks on the disk.
    ///
    /// # Errors
    ///
    /// See [`Replica::truncate_diverging`].
    pub fn compare_probed(
        &self,
        requested: FetchPosition,
        leader_batch: Option<BatchHeader>,
        clock: &dyn Clock,
    ) -> Result<FetchPosition, PartitionError> {
        let FetchPosition { leader_epoch, offset, .. } = requested;
        let _appending = self.lock_as_follower(leader_epoch)?;
        let current = self.position(leader_epoch);
        if current.offset != offset || !self.is_probe(offset, current.high_watermark) {
            return Ok(current);
        }
        // Compaction may have removed or emptied either batch.
        let is_comparable = |it: &BatchHeader| it.base_offset <= offset && it.records_count > 0;
        let local = self.read_header(offset)?.filter(is_comparable);
        if local.zip(leader_batch.filter(is_comparable)).is_none_or(|(a, b)| a.is_same_batch(&b)) {
            self.core_mut().set_log_verified();
        } else {
            self.truncate_to(self.earlier_batch_end(offset)?, clock)?;
        }
        Ok(self.position(leader_epoch))
    }

    /// The header of the first batch that ends at or after `offset`. Blocks on the disk.
    ///
    /// # Errors
    ///
    /// Fails if `offset` is outside the local log, or on a disk error.
    pub fn read_header(&self, offset: i64) -> Result<Option<BatchHeader>, PartitionError> {
        self.check_online()?;
        let (max_bytes, upper) = (HEADER_LEN, self.log.end_offset());
        let request = ReadRequest { offset, max_bytes, upper, min_one: true, aborted: false };
        let read = self.log.read(&request).and_then(|found| {
            let bytes = found.range.map(|range| range.slice(0, HEADER_LEN).read());
            bytes.transpose().map_err(ReadError::from)
        });
        let bytes = read.map_err(PartitionError::from).inspect_err(|it| self.handle_error(it))?;
        Ok(bytes.and_then(|bytes| BatchHeader::parse(&bytes).ok()))
    }

    /// The probe that a follower outside the ISR must send before it fetches at `position`.
    pub(crate) fn probe(&self, position: FetchPosition) -> Option<FetchPosition> {
        let offset = position.high_watermark - 1;
        let is_due = position.last_epoch.0 < self.link()?.epoch_floor
            && offset >= self.log.local_start_offset()
            && !self.core().is_log_verified();
        is_due.then(|| {
            let last_epoch = LeaderEpoch(self.log.epoch_of(offset).unwrap_or(-1));
            FetchPosition { offset, last_epoch, ..position }
        })
    }

    /// Whether `sent` may continue the copy after a seal that the leader has deleted.
    pub(crate) fn may_miss_seal(&self, sent: &Replicated) -> bool {
        let Some(link) = self.link().filter(|_| !self.log.has_local_batch()) else { return false };
        let is_after_seal = BatchHeader::parse(&sent.records).is_ok_and(|first| {
            let is_reset = first.is_control() && !first.has_producer();
            first.partition_leader_epoch >= link.epoch_floor && !is_reset
        });
        is_after_seal
            && sent.offset == self.log.end_offset()
            && may_miss_seal(&self.summary(link), sent.log_start_offset)
    }

    /// The end of a batch about one step below `offset`, or the local start. A log that ended in a
    /// compaction gap would have nothing to compare.
    fn earlier_batch_end(&self, offset: i64) -> Result<i64, PartitionError> {
        let (start, mut step) = (self.log.local_start_offset(), PROBE_STEP_OFFSETS);
        loop {
            let from = (offset - step).max(start);
            match self.read_header(from)? {
                Some(batch) if batch.next_offset() <= offset => return Ok(batch.next_offset()),
                _ if from == start => return Ok(start),
                _ => step = step.saturating_mul(2),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use barnabas_metadata::link::{LinkedTopic, TopicAccess};
    use barnabas_records::{BatchBuilder, BatchOptions, ProducerFields};
    use barnabas_replication::{Metadata, NodeId, PartitionEpoch, RecoveryState};
    use barnabas_storage::SimDisk;
    use bytes::Bytes;

    use super::*;
    use crate::Partitions;
    use crate::fixture::{self, DIR_ID, KEY};

    const FLOOR: i32 = 100;

    struct Follower {
        partitions: Arc<Partitions>,
        replica: Arc<Replica>,
    }

    impl Follower {
        /// Has committed offsets 0 and 5,000, and returns under a new leader.
        async fn new(access: TopicAccess) -> Self {
            let partitions = fixture::start(&SimDisk::new(1), Vec::new());
            partitions.set_started();
            partitions.remove_strays().await;
            let (topic_id, epoch_floor) = (KEY.topic, FLOOR);
            let topic = LinkedTopic { topic_id, access, epoch_floor, ..LinkedTopic::default() };
            fixture::apply_records(&partitions, DIR_ID, &[2], &[topic.record()]).await;
            let follower = Self { replica: partitions.get(&KEY).unwrap(), partitions };
            follower.follow(FLOOR, &[2]);
            follower.append(0, 3, 0);
            follower.append(5_000, 3, 0);
            follower.follow(FLOOR + 1, &[2]);
            follower
        }

        fn follow(&self, epoch: i32, isr: &[i32]) {
            let metadata = Metadata {
                leader: Some(NodeId(2)),
                leader_epoch: LeaderEpoch(epoch),
                partition_epoch: PartitionEpoch(epoch),
                replicas: vec![NodeId(1), NodeId(2)],
                adding: Vec::new(),
                isr: isr.iter().copied().map(NodeId).collect(),
                recovery_state: RecoveryState::Recovered,
            };
            self.replica.apply_metadata(&metadata, 0);
        }

        fn position(&self) -> FetchPosition {
            self.replica.following().unwrap().1
        }

        fn append(&self, offset: i64, epoch: i32, log_start_offset: i64) {
            let sent = Replicated {
                leader_epoch: self.position().leader_epoch,
                offset: self.replica.log.end_offset(),
                records: batch(offset, epoch, b"old"),
                high_watermark: offset + 1,
                log_start_offset,
                removal_bound: -1,
            };
            self.replica.append_replicated(&sent, self.partitions.clock().as_ref()).unwrap();
        }

        /// Returns the next fetch offset and the log end.
        fn compare(&self, requested: FetchPosition, records: &[u8]) -> (i64, i64) {
            let (header, clock) = (BatchHeader::parse(records).ok(), self.partitions.clock());
            let next = self.replica.compare_probed(requested, header, clock.as_ref()).unwrap();
            (next.offset, self.replica.log.end_offset())
        }
    }

    /// One record, whose producer id is its offset.
    fn batch(base_offset: i64, partition_leader_epoch: i32, value: &[u8]) -> Bytes {
        let mut builder = BatchBuilder::new(BatchOptions {
            base_offset,
            partition_leader_epoch,
            producer: ProducerFields { id: base_offset, epoch: 0, base_sequence: 0 },
            ..BatchOptions::default()
        });
        builder.append(1, None, Some(value));
        builder.build().to_bytes()
    }

    #[tokio::test]
    async fn truncates_committed_batches_until_leader_has_same_one() {
        let follower = Follower::new(TopicAccess::Mirroring).await;
        assert_eq!(follower.compare(follower.position(), &batch(5_000, 3, b"new")), (0, 1));
        let probe = follower.position();
        assert_eq!(follower.compare(probe, &batch(0, 3, b"old")), (1, 1));
        assert_eq!(follower.compare(probe, &batch(0, 3, b"new")), (1, 1), "a late response");
    }

    #[tokio::test]
    async fn keeps_log_if_batch_is_equal_compacted_or_deleted() {
        for records in [batch(5_000, 3, b"old"), batch(5_001, 3, b"new"), Bytes::new()] {
            let follower = Follower::new(TopicAccess::Mirroring).await;
            assert_eq!(follower.position().offset, 5_000);
            assert_eq!(follower.compare(follower.position(), &records), (5_001, 5_001));
            follower.follow(FLOOR + 2, &[2, 1]);
            assert_eq!(follower.position().offset, 5_001, "an in-sync follower sends no probe");
        }
    }

    #[tokio::test]
    async fn forgets_source_producers_if_reset_was_deleted() {
        for (own_start, leader_start, epoch, producers) in
            [(5_001, 10, FLOOR, 2), (0, 5_001, FLOOR, 2), (5_001, 5_001, 3, 4)]
        {
            let follower = Follower::new(TopicAccess::Sealing).await;
            follower.replica.log.increment_start_offset(own_start).unwrap();
            follower.append(5_001, epoch, leader_start);
            follower.append(5_002, epoch, 5_002);
            assert_eq!(follower.replica.log.producer_count(), producers);
        }
    }
}
