//! Restarts the copies of compacted logs that a reassignment is adding to this broker.
//!
//! The removal bound protects only assigned replicas. A broker that was removed and added again
//! while it was down still has its old log, which may lack tombstones and markers that the others
//! have removed since. Nothing tells that log from a copy that the restart has interrupted.
//!
//! A replica that has fetched keeps its log: it may be in the ISR before its metadata says so.

use std::sync::Arc;

use barnabas_metadata::Image;
use barnabas_metadata::image::PartitionImage;
use barnabas_runtime::Unpoisoned;

use super::Partitions;
use super::loss::is_cleanly_electable;
use crate::PartitionKey;

impl Partitions {
    /// Empties these logs, and returns them for their fetchers. Call after the registration, with
    /// current metadata, and before the first fetch, which could make such a replica eligible.
    pub async fn restart_added_copies(&self, image: &Image) -> Vec<PartitionKey> {
        let mut restarted = Vec::new();
        for replica in self.all() {
            let topic = image.topics.by_id(replica.key.topic);
            let partition = topic.and_then(|topic| topic.partition(replica.key.partition));
            let has_records = replica.log.config().compact && replica.log.end_offset() > 0;
            if !has_records || !partition.is_some_and(|it| is_dispensable_copy(it, self.node_id)) {
                continue;
            }
            let (own, clock) = (Arc::clone(&replica), Arc::clone(&self.clock));
            let dir = replica.dir();
            let emptied = dir.threads.run(move || {
                let _appending = own.appending.lock().unpoisoned();
                own.truncate_to(0, clock.as_ref())
            });
            let partition = replica.log.partition();
            if matches!(emptied.await, Ok(Ok(()))) {
                tracing::info!(%partition, "copying a compacted log again from its start");
            } else {
                tracing::error!(%partition, "failed to restart the copy of a compacted log");
            }
            restarted.push(replica.key);
        }
        restarted
    }
}

/// Whether the broker's replica is being added, and another one has all committed records.
pub(super) fn is_dispensable_copy(partition: &PartitionImage, me: i32) -> bool {
    partition.adding_replicas.contains(&me)
        && partition.has_leader()
        && !is_cleanly_electable(partition, me)
}

#[cfg(test)]
mod tests {
    use barnabas_metadata::record::{ConfigRecord, MetadataRecord, PartitionChangeRecord};
    use barnabas_storage::SimDisk;

    use crate::fixture::{DIR_ID, KEY, apply_records, record, start};

    fn policy(value: &str) -> MetadataRecord {
        let (name, value) = ("cleanup.policy".into(), Some(value.into()));
        ConfigRecord { resource_type: 2, resource_name: "t".into(), name, value }.into()
    }

    #[tokio::test]
    async fn empties_only_compacted_copies_that_are_not_eligible() {
        for (name, adding, elr, end) in [
            ("compact", vec![1], vec![], 0),
            ("delete", vec![1], vec![], 1),
            ("compact", vec![], vec![], 1),
            ("compact", vec![1], vec![1], 1),
        ] {
            let partitions = start(&SimDisk::new(0), Vec::new());
            let change = PartitionChangeRecord {
                topic_id: KEY.topic,
                partition_id: KEY.partition,
                adding_replicas: Some(adding),
                eligible_leader_replicas: Some(elr),
                ..PartitionChangeRecord::default()
            };
            partitions.set_started();
            let image =
                apply_records(&partitions, DIR_ID, &[2], &[policy(name), change.into()]).await;
            let (replica, clock) = (partitions.get(&KEY).unwrap(), partitions.clock().as_ref());
            replica.store(&record(), 0, clock).unwrap();
            let restarted = partitions.restart_added_copies(&image).await;
            assert_eq!((replica.log.end_offset(), restarted.is_empty()), (end, end > 0), "{name}");
        }
    }
}
