//! Creates the topics of a backup.

use std::collections::BTreeMap;

use barnabas_metadata::image::{ConfigResourceType, LeaderRecoveryState, NO_LEADER, is_internal};
use barnabas_metadata::record::{ConfigRecord, MetadataRecord, PartitionRecord, TopicRecord};
use barnabas_metadata::restore::{LEADER_EPOCH_GAP, RestoredLog, TopicRestore};
use barnabas_wire::{ErrorCode, Uuid};

use super::{RestoredCluster, RestoredTopic, links};
use crate::placement::{Load, Loads};
use crate::record_budget::RecordBudget;
use crate::tenant_policy::{UsageLedger, eligible_brokers};
use crate::{ApiError, Controller, RECORDS_PER_OPERATION_MAX};

/// Maximum single-topic restores in progress.
const TOPIC_RESTORES_MAX: usize = 100;
/// The entries of deleted topics that a restore removes: more than it can add.
const REMOVALS_MAX: usize = 100;

impl Controller {
    /// The next batch of the topics and partitions that do not exist yet.
    pub(super) fn missing_topics(
        &self,
        backup: &RestoredCluster,
    ) -> Result<Vec<MetadataRecord>, ApiError> {
        let (mut budget, mut loads) = (RecordBudget::default(), self.total_loads());
        for topic in &backup.topics {
            let existing = self.state.topics.by_id(topic.id).map(|it| it.partitions.len());
            if existing.is_some_and(|count| count >= topic.leader_epochs.len()) {
                continue;
            }
            let mut records = Vec::new();
            if existing.is_none() {
                self.check_name(&topic.name)?;
                records = topic_records(topic, topic.id);
                records.extend(links::topic_records(backup, topic));
            }
            let room = RECORDS_PER_OPERATION_MAX.saturating_sub(budget.len() + records.len());
            if room == 0 || budget.check_bytes(&records).is_err() {
                break;
            }
            let floor = backup.image.links.topic(topic.id).map_or(0, |it| it.epoch_floor);
            records.extend(self.restoring_partitions(topic, topic.id, floor, room, &mut loads)?);
            budget.push(records);
        }
        let records = budget.finish(false, ()).records;
        // A backup that names a topic twice must not stop the controller.
        match self.preview(&records) {
            Ok(_) => Ok(records),
            Err(error) => {
                let message = format!("the backup is inconsistent: {}", error.0);
                Err(ApiError::new(ErrorCode::INVALID_REQUEST, message))
            }
        }
    }

    /// The records of a single restored topic, and its new id.
    pub(super) fn restore_topic(
        &mut self,
        topic: &RestoredTopic,
        source: TopicRestore,
    ) -> Result<(Vec<MetadataRecord>, Uuid), ApiError> {
        self.check_not_restoring()?;
        self.check_unmixed("restores", ErrorCode::INVALID_REQUEST)?;
        self.check_name(&topic.name)?;
        if is_internal(&topic.name) {
            let message = format!("{} is an internal topic: choose another name", topic.name);
            return Err(ApiError::new(ErrorCode::INVALID_TOPIC_EXCEPTION, message));
        }
        let configs: Vec<_> = kept_configs(topic).map(|(name, it)| (name, Some(it))).collect();
        self.new_topic_configs(&topic.name, &configs)?;
        let is_running =
            |id: &Uuid| self.state.topics.by_id(*id).is_some_and(|topic| topic.is_restoring());
        let (running, finished): (Vec<Uuid>, Vec<Uuid>) =
            TopicRestore::all(&self.state).into_keys().partition(is_running);
        if running.len() >= TOPIC_RESTORES_MAX {
            let message = format!("{TOPIC_RESTORES_MAX} topics are being restored: retry later");
            return Err(ApiError::new(ErrorCode::POLICY_VIOLATION, message));
        }
        let id = self.new_topic_id();
        let mut records: Vec<_> = finished.into_iter().map(TopicRestore::removal).collect();
        records.extend(RestoredLog::removals(&self.state).take(REMOVALS_MAX));
        records.push(source.record(id));
        records.extend(topic_records(topic, id));
        let (last_epoch, seal) = links::seal_of_copy(&self.state, topic, id);
        records.extend(seal);
        let room = RECORDS_PER_OPERATION_MAX.saturating_sub(records.len());
        if topic.leader_epochs.len() > room {
            let message = format!("the topic has over {room} partitions: restore a whole cluster");
            return Err(ApiError::new(ErrorCode::POLICY_VIOLATION, message));
        }
        let mut loads = self.total_loads();
        records.extend(self.restoring_partitions(topic, id, last_epoch, room, &mut loads)?);
        UsageLedger::default().admit(self, &topic.name, &records)?;
        Ok((records, id))
    }

    /// Places up to `limit` missing partitions. A link may have raised its `epoch_floor` after
    /// the logs were backed up.
    fn restoring_partitions(
        &self,
        topic: &RestoredTopic,
        id: Uuid,
        epoch_floor: i32,
        limit: usize,
        loads: &mut BTreeMap<i32, Load>,
    ) -> Result<Vec<MetadataRecord>, ApiError> {
        let existing = self.state.topics.by_id(id).map(|topic| &**topic);
        let first = existing.map_or(0, |topic| topic.partitions.len());
        let count = topic.leader_epochs.len().saturating_sub(first).min(limit);
        let brokers = i16::try_from(self.state.cluster.broker_count()).unwrap_or(i16::MAX);
        let replication_factor = topic.replication_factor.min(brokers).max(1);
        // A restored cluster may lack the tenant's brokers, which must not cost it the topic.
        let placed = eligible_brokers(&self.state, &topic.name, replication_factor)
            .and_then(|ids| self.place(loads, existing, count, replication_factor, ids.as_ref()))
            .or_else(|_| self.place(loads, existing, count, replication_factor, None))?;
        let mut records = Vec::with_capacity(count);
        for ((number, epoch), replicas) in (0..).zip(&topic.leader_epochs).skip(first).zip(placed) {
            Loads::count(loads, &replicas);
            records.push(MetadataRecord::Partition(PartitionRecord {
                isr: Vec::new(),
                leader: NO_LEADER,
                leader_recovery_state: LeaderRecoveryState::Recovering.value(),
                leader_epoch: epoch_floor.max(*epoch).saturating_add(LEADER_EPOCH_GAP),
                ..self.partition_record(id, number, replicas)?
            }));
        }
        Ok(records)
    }
}

fn topic_records(topic: &RestoredTopic, topic_id: Uuid) -> Vec<MetadataRecord> {
    let configs = kept_configs(topic).map(|(name, value)| {
        MetadataRecord::Config(ConfigRecord {
            resource_type: ConfigResourceType::Topic.value(),
            resource_name: topic.name.clone(),
            name: name.to_owned(),
            value: Some(value.to_owned()),
        })
    });
    let created = MetadataRecord::Topic(TopicRecord { name: topic.name.clone(), topic_id });
    let logs = RestoredLog::records(topic_id, topic.id, topic.rewind_until_ms, &topic.offsets);
    std::iter::once(created).chain(configs).chain(logs).collect()
}

/// Replication throttles refer to the old placement.
fn kept_configs(topic: &RestoredTopic) -> impl Iterator<Item = (&str, &str)> {
    let configs = topic.configs.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    configs.filter(|(name, _)| !name.ends_with(".replication.throttled.replicas"))
}
