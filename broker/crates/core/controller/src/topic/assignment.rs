//! Replicas of new partitions, and the records that create them.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_bugs::{Bug, is_seeded};
use barnabas_metadata::image::TopicImage;
use barnabas_metadata::machines::{COLOCATED_BROKERS, Machines};
use barnabas_metadata::record::PartitionRecord;
use barnabas_wire::{ErrorCode, Uuid};

use crate::partition::default_directory;
use crate::placement::{Load, Loads, UsableBroker, place};
use crate::{ApiError, Controller};

impl Controller {
    /// The load of each broker across all topics.
    pub(crate) fn total_loads(&self) -> BTreeMap<i32, Load> {
        self.topic_index.loads.clone()
    }

    /// Places new partitions on the usable brokers among the `eligible` ones, taking the existing
    /// partitions of `topic` into account.
    pub(crate) fn place(
        &self,
        total: &BTreeMap<i32, Load>,
        topic: Option<&TopicImage>,
        count: usize,
        replication_factor: i16,
        eligible: Option<&BTreeSet<i32>>,
    ) -> Result<Vec<Vec<i32>>, ApiError> {
        let mut loads = Loads {
            registered: eligible.map_or(self.state.cluster.broker_count(), BTreeSet::len),
            total: total.clone(),
            topic: BTreeMap::new(),
        };
        for partition in topic.into_iter().flat_map(|topic| topic.partitions.values()) {
            Loads::count(&mut loads.topic, &partition.replicas);
        }
        let brokers = self.state.cluster.brokers().filter(|broker| {
            let cordoned = broker.cordoned_log_dirs.as_deref().unwrap_or_default();
            let all_cordoned = !broker.log_dirs.is_empty()
                && broker.log_dirs.iter().all(|dir| cordoned.contains(dir));
            // The flag stays set until the next registration. Once the broker is fenced, its
            // shutdown is over, and it is placed like any other fenced broker.
            let is_leaving = broker.in_controlled_shutdown
                && (!broker.fenced || is_seeded(Bug::SkipStoppedBrokers));
            !is_leaving && !all_cordoned && eligible.is_none_or(|ids| ids.contains(&broker.id))
        });
        let layers = self.layers();
        let machines = layers.get(COLOCATED_BROKERS).and_then(|(text, _)| Machines::parse(text));
        let machines = machines.unwrap_or_default();
        let brokers = brokers.map(|broker| UsableBroker {
            id: broker.id,
            rack: broker.rack.as_deref(),
            machine: machines.of(broker.id),
            fenced: broker.fenced,
        });
        place(brokers, &loads, count, replication_factor)
    }

    /// Validates a manual replica assignment.
    pub(crate) fn check_assignment(
        &self,
        partition: usize,
        replicas: &[i32],
        replication_factor: Option<usize>,
    ) -> Result<(), ApiError> {
        let reject =
            |message: String| Err(ApiError::new(ErrorCode::INVALID_REPLICA_ASSIGNMENT, message));
        if replicas.is_empty() {
            return reject(format!("the assignment of partition {partition} is empty"));
        }
        for (n, broker) in replicas.iter().enumerate() {
            if replicas[..n].contains(broker) {
                return reject(format!(
                    "the assignment of partition {partition} includes broker {broker} twice"
                ));
            }
            if self.state.cluster.broker(*broker).is_none() {
                return reject(format!(
                    "the assignment of partition {partition} includes broker {broker}, which is \
                     not registered"
                ));
            }
        }
        if let Some(expected) = replication_factor
            && expected != replicas.len()
        {
            return reject(format!(
                "the assignment of partition {partition} has {} replicas instead of {expected}: \
                 all partitions of a topic must have the same number of replicas",
                replicas.len()
            ));
        }
        Ok(())
    }

    /// The record that creates a partition. The initial ISR consists of the active replicas.
    pub(crate) fn partition_record(
        &self,
        topic_id: Uuid,
        partition_id: i32,
        replicas: Vec<i32>,
    ) -> Result<PartitionRecord, ApiError> {
        let cluster = &self.state.cluster;
        let active =
            |id: &i32| cluster.broker(*id).is_some_and(|registration| registration.is_active());
        let isr: Vec<i32> = replicas.iter().copied().filter(active).collect();
        let Some(leader) = isr.first().copied() else {
            let message = format!(
                "all brokers of partition {partition_id}, {replicas:?}, are fenced or shutting \
                 down: no leader can be elected"
            );
            return Err(ApiError::new(ErrorCode::INVALID_REPLICA_ASSIGNMENT, message));
        };
        let directories = if self.metadata_version().supports_directory_assignment() {
            replicas.iter().map(|id| default_directory(&self.state, *id)).collect()
        } else {
            Vec::new()
        };
        Ok(PartitionRecord {
            partition_id,
            topic_id,
            replicas,
            isr,
            leader,
            leader_epoch: 0,
            partition_epoch: 0,
            directories,
            ..PartitionRecord::default()
        })
    }
}
