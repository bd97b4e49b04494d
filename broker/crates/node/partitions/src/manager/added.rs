//! Restarts the copies of compacted logs that a reassignment is adding to this broker.
//!
//! The removal bound protects only assigned replicas. A broker that was removed and added again
//! while it was away still has its old log, which may lack tombstones and markers that the others
//! have removed since. Nothing tells that log from a copy that the restart has interrupted.

use std::sync::Arc;

use barnabas_metadata::Image;
use barnabas_metadata::image::PartitionImage;
use barnabas_replication::NodeId;
use barnabas_runtime::Unpoisoned;

use super::Partitions;
use super::loss::is_cleanly_electable;
use crate::follower::Fetchers;
use crate::{PartitionKey, Replica};

impl Partitions {
    /// Whether this running broker is being added although it has a compacted log.
    pub(super) fn has_missed_removal(
        &self,
        key: &PartitionKey,
        partition: &PartitionImage,
    ) -> bool {
        let is_old = |it: Arc<Replica>| {
            it.log.config().compact && !it.inspect(|core| core.is_adding(NodeId(self.node_id)))
        };
        self.has_started()
            && is_dispensable_copy(partition, self.node_id)
            && self.get(key).is_some_and(is_old)
    }

    /// Empties these logs. Call after the registration, with current metadata, and before the first
    /// fetch, which could make such a replica eligible.
    pub async fn restart_added_copies(&self, image: &Image, fetchers: &Fetchers) {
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
            fetchers.refollow(self, replica.key);
        }
    }
}

/// Whether the broker's replica is being added, and another one has all committed records.
fn is_dispensable_copy(partition: &PartitionImage, me: i32) -> bool {
    partition.adding_replicas.contains(&me)
        && partition.has_leader()
        && !is_cleanly_electable(partition, me)
}

#[cfg(test)]
mod tests {
    use barnabas_metadata::LiveConfig;
    use barnabas_metadata::record::{ConfigRecord, MetadataRecord, PartitionChangeRecord};
    use barnabas_storage::SimDisk;

    use super::*;
    use crate::fixture::{DIR_ID, KEY, apply_records, apply_with, record, start};
    use crate::follower::ReplicaSettings;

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
                adding_replicas: Some(adding),
                eligible_leader_replicas: Some(elr),
                ..PartitionChangeRecord::default()
            };
            partitions.set_started();
            let image =
                apply_records(&partitions, DIR_ID, &[2], &[policy(name), change.into()]).await;
            let (replica, clock) = (partitions.get(&KEY).unwrap(), partitions.clock().as_ref());
            replica.store(&record(), 0, clock).unwrap();
            let fetchers =
                Fetchers::new(&ReplicaSettings::new(&LiveConfig::default(), String::new()));
            partitions.restart_added_copies(&image, &fetchers).await;
            assert_eq!(replica.log.end_offset(), end, "{name}");
            let request = fetchers.sources().pop().and_then(|source| source.core().request(0));
            assert_eq!(request.map(|it| it.partitions[0].1.offset), (end == 0).then_some(0));
        }
    }

    #[tokio::test]
    async fn running_broker_drops_a_compacted_log_when_it_is_added_again() {
        let partitions = start(&SimDisk::new(0), Vec::new());
        partitions.set_started();
        apply_with(&partitions, DIR_ID, &[2], &["cleanup.policy=compact"]).await;
        let added = PartitionChangeRecord {
            topic_id: KEY.topic,
            adding_replicas: Some(vec![1]),
            eligible_leader_replicas: Some(Vec::new()),
            ..PartitionChangeRecord::default()
        };
        for end in [0, 1] {
            partitions.get(&KEY).unwrap().store(&record(), 0, partitions.clock().as_ref()).unwrap();
            apply_records(&partitions, DIR_ID, &[2], &[policy("compact"), added.clone().into()])
                .await;
            assert_eq!(partitions.get(&KEY).unwrap().log.end_offset(), end);
        }
    }
}
