//! Finds the uploaded records that an unclean election may drop from a manifest.
//!
//! As in Apache Kafka, the log of an out-of-sync leader replaces all others. A leader with an empty
//! log must instead continue after the manifest's last segment, so it explains no loss.

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_metadata::Image;
use barnabas_tiering::{Lineage, PartitionId};

/// The leaders that were elected out of sync, with records of earlier epochs.
#[derive(Debug, Default)]
pub(super) struct StaleLeaders {
    image: Arc<Image>,
    /// The epochs of unclean elections whose winner has not been seen leading, by broker.
    elected: BTreeMap<(PartitionId, i32), i32>,
    /// The log of each stale leader, with the epoch of its election.
    logs: BTreeMap<PartitionId, Vec<(i32, Lineage)>>,
}

impl StaleLeaders {
    /// Records the unclean elections between the previous image and `image`.
    pub(super) fn observe_image(&mut self, image: &Arc<Image>) {
        let before = std::mem::replace(&mut self.image, Arc::clone(image));
        for topic in image.topics.iter() {
            for (number, now) in topic.partitions.iter().filter(|it| it.1.has_leader()) {
                let earlier = before.topics.by_id(topic.id).and_then(|it| it.partition(*number));
                let Some(earlier) = earlier.filter(|it| it.leader_epoch < now.leader_epoch) else {
                    continue;
                };
                let was_eligible =
                    earlier.isr.iter().chain(&earlier.elr).any(|it| *it == now.leader);
                // A registration after a crash ends the eligibility.
                let broker_epoch = |it: &Image| it.cluster.broker(now.leader).map(|it| it.epoch);
                if !was_eligible || broker_epoch(&before) != broker_epoch(image) {
                    let id = PartitionId { topic_id: topic.id, partition: *number };
                    self.elected.insert((id, now.leader), now.leader_epoch);
                }
            }
        }
    }

    /// Records that `broker` leads in `epoch` with a log that starts at `start`.
    pub(super) fn observe_leader(
        &mut self,
        id: PartitionId,
        broker: i32,
        epoch: i32,
        start: i64,
        log: Lineage,
    ) {
        if self.elected.get(&(id, broker)).is_none_or(|elected| epoch < *elected) {
            return;
        }
        self.elected.remove(&(id, broker));
        if start < log.end_offset && epoch_at(&log, start).is_some_and(|first| first < epoch) {
            self.logs.entry(id).or_default().push((epoch, log));
        }
    }

    /// Whether a stale leader after `epoch` lacked the record of that epoch at `offset`.
    pub(super) fn lack(&self, id: PartitionId, offset: i64, epoch: i32) -> bool {
        let mut logs = self.logs.get(&id).into_iter().flatten();
        logs.any(|(elected, log)| epoch < *elected && epoch_at(log, offset) != Some(epoch))
    }
}

/// The leader epoch of the record at `offset`, if the log has it.
pub(super) fn epoch_at(log: &Lineage, offset: i64) -> Option<i32> {
    let entry = log.epochs.iter().rfind(|it| it.start_offset <= offset)?;
    (offset < log.end_offset).then_some(entry.epoch)
}

#[cfg(test)]
mod tests {
    use barnabas_metadata::image::{Delta, Provenance};
    use barnabas_metadata::record::{MetadataRecord, PartitionRecord, TopicRecord};
    use barnabas_tiering::EpochStart;
    use barnabas_wire::Uuid;

    use super::*;

    const ID: PartitionId = PartitionId { topic_id: Uuid([7; 16]), partition: 0 };

    fn image(leader: i32, leader_epoch: i32, isr: &[i32]) -> Arc<Image> {
        let topic_id = ID.topic_id;
        let partition = PartitionRecord {
            topic_id,
            partition_id: ID.partition,
            replicas: vec![1, 2],
            isr: isr.to_vec(),
            leader,
            leader_epoch,
            ..PartitionRecord::default()
        };
        let mut delta = Delta::new(&Image::default());
        delta.replay(&MetadataRecord::Topic(TopicRecord { name: "t".into(), topic_id })).unwrap();
        delta.replay(&MetadataRecord::Partition(partition)).unwrap();
        Arc::new(delta.finish(Provenance::default()).0)
    }

    fn log(epochs: &[(i32, i64)], end_offset: i64) -> Lineage {
        let epochs = epochs.iter().map(|&(epoch, start_offset)| EpochStart { epoch, start_offset });
        Lineage { epochs: epochs.collect(), end_offset }
    }

    /// Broker 2 leads with `log` in epoch 2, after `isr` in epoch 1.
    fn elect(isr: &[i32], log: Lineage) -> StaleLeaders {
        let mut leaders = StaleLeaders::default();
        leaders.observe_image(&image(1, 1, isr));
        leaders.observe_image(&image(2, 2, &[2]));
        leaders.observe_leader(ID, 2, 2, 0, log);
        leaders
    }

    #[test]
    fn explains_only_earlier_records_that_leader_lacks() {
        let leaders = elect(&[1], log(&[(1, 0), (2, 10)], 15));
        assert!(!leaders.lack(ID, 9, 1));
        assert!(leaders.lack(ID, 10, 1) && leaders.lack(ID, 20, 1));
        assert!(!leaders.lack(ID, 20, 2), "the leader wrote this record itself");
    }

    #[test]
    fn clean_election_explains_no_loss() {
        assert!(!elect(&[1, 2], log(&[(1, 0), (2, 10)], 15)).lack(ID, 20, 1));
    }

    #[test]
    fn empty_leader_explains_no_loss() {
        assert!(!elect(&[1], log(&[(2, 0)], 5)).lack(ID, 20, 1), "it wrote over remote offsets");
        let mut leaders = elect(&[1], log(&[(2, 0)], 0));
        leaders.observe_leader(ID, 2, 2, 0, log(&[(1, 0), (2, 10)], 10));
        assert!(!leaders.lack(ID, 20, 1), "it continued after an earlier segment");
    }
}
