//! Keeps the durable replicas of a crashed broker eligible to lead.
//!
//! Any ELR member blocks the election of the last known leader. A replica that stays in the ELR
//! despite a crash therefore leaves it again if it turns out to be offline, or if its broker
//! goes down before it has finished starting.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use barnabas_metadata::durability::{self, ALL_TOPICS, TOPIC_CONFIGS};
use barnabas_metadata::image::{BrokerImage, ConfigResource, Image, PartitionImage};
use barnabas_metadata::record::{BrokerFeature, MetadataRecord};
use barnabas_metadata::reserved::{CRASH_RECOVERY_FEATURE, DURABLE_DEFAULT_FEATURE};
use barnabas_metadata::{LiveConfig, Release};
use barnabas_wire::Uuid;

use crate::Controller;
use crate::partition::{Departure, is_acceptable};

impl Controller {
    /// The changes for a broker that has recovered its durable logs after `crashed` ended. Those
    /// replicas are treated as after a clean shutdown, and all others as after an unclean one.
    pub(super) fn crash_records(
        &self,
        crashed: &BrokerImage,
        log_dirs: &[Uuid],
    ) -> Vec<MetadataRecord> {
        let (image, id) = (&self.state, crashed.id);
        let durable = durable_topics(image, crashed);
        let is_upgraded = |replica: &i32| {
            image.cluster.broker(*replica).is_some_and(|it| it.release() >= Some(Release::V0_6))
        };
        self.changes(
            image,
            |it| it.leader == id || it.isr.contains(&id) || it.elr.contains(&id),
            |controller, topic, change, partition| {
                let is_complete = durable.contains(topic)
                    && partition.replicas.iter().all(is_upgraded)
                    && !Departure::Restart(log_dirs).may_lose_records(partition, id);
                change
                    .isr(partition.isr.iter().copied().filter(|it| *it != id).collect())
                    .incomplete((!is_complete).then_some(id))
                    .election(controller.election_type(image, topic))
                    .build()
            },
            Some(id),
        )
    }

    /// The records that end a crash recovery when the broker is unfenced. By then, it has reported
    /// the logs that it could not open.
    pub(super) fn recovery_end_records(&self, image: &Image, id: i32) -> Vec<MetadataRecord> {
        let Some(broker) = image.cluster.broker(id) else { return Vec::new() };
        let is_offline = |partition: &PartitionImage| {
            partition.directory(id).is_some_and(|directory| !broker.has_online_dir(directory))
        };
        let mut records = self.changes(
            image,
            |partition| partition.elr.contains(&id) && is_offline(partition),
            |controller, topic, change, _| {
                change.incomplete([id]).election(controller.election_type(image, topic)).build()
            },
            None,
        );
        let mut registration = broker.record();
        registration.features.retain(|feature| feature.name != CRASH_RECOVERY_FEATURE);
        records.push(registration.into());
        records
    }

    /// Empties each ELR that only makes a usable last known leader wait for brokers which began to
    /// recover `unclean.leader.election.interval.ms` ago, and are down again.
    pub(crate) fn drop_stalled_recoveries(&mut self, now_ms: u64) -> Vec<MetadataRecord> {
        let image = &self.state;
        let mut stalled = BTreeSet::new();
        for broker in image.cluster.brokers().filter(|it| it.fenced && is_recovering(it)) {
            let start_ms = *self.sessions.recovery_starts_ms.entry(broker.id).or_insert(now_ms);
            let is_due =
                now_ms.saturating_sub(start_ms) >= self.config.unclean_election_interval_ms;
            let timeout_ms = self.config.session_timeout_ms;
            if is_due && !self.sessions.is_live(broker.id, broker.epoch, now_ms, timeout_ms) {
                stalled.insert(broker.id);
            }
        }
        if stalled.is_empty() {
            return Vec::new();
        }
        self.changes(
            image,
            |partition| {
                partition.isr.is_empty()
                    && !partition.elr.is_empty()
                    && partition.elr.iter().all(|id| stalled.contains(id))
                    && partition
                        .last_known_elr
                        .iter()
                        .any(|id| is_acceptable(image, partition, *id))
            },
            |controller, topic, change, partition| {
                let election = controller.election_type(image, topic);
                change.incomplete(partition.elr.iter().copied()).election(election).build()
            },
            None,
        )
    }

    /// Deletes up to `limit` notes about changes of durability that every broker had applied at the
    /// previous call. The delay lets brokers sync what they had appended before a change.
    pub(crate) fn forget_durability_changes(&mut self, limit: usize) -> Vec<MetadataRecord> {
        let brokers = self.state.cluster.brokers();
        let applied = brokers.map(|it| self.sessions.metadata_offset(it.id).max(it.epoch)).min();
        let settled = std::mem::replace(&mut self.sessions.applied_by_all, applied.unwrap_or(0));
        let is_deleted = |topic| topic != ALL_TOPICS && self.state.topics.by_name(topic).is_none();
        durability::changes(&self.state)
            .filter(|(topic, offset)| *offset < settled || is_deleted(*topic))
            .take(limit)
            .map(|(topic, _)| durability::removal_record(topic))
            .collect()
    }
}

/// Whether the broker's properties file left durable acknowledgements on.
pub(super) fn is_durable_by_default(broker: &BrokerImage) -> bool {
    has_feature(broker, DURABLE_DEFAULT_FEATURE)
}

/// Whether the broker is in its ELRs despite a crash, and has not been unfenced since.
pub(super) fn is_recovering(broker: &BrokerImage) -> bool {
    has_feature(broker, CRASH_RECOVERY_FEATURE)
}

pub(super) fn recovery_feature() -> BrokerFeature {
    let name = CRASH_RECOVERY_FEATURE.to_owned();
    BrokerFeature { name, min_supported_version: 0, max_supported_version: 1 }
}

fn has_feature(broker: &BrokerImage, name: &str) -> bool {
    broker.features.iter().any(|it| it.name == name && it.max_supported_version > 0)
}

/// The topics that the process of `crashed` is known to have treated as durable.
fn durable_topics<'a>(image: &'a Image, crashed: &BrokerImage) -> BTreeSet<&'a str> {
    let changes = durability::changes(image).filter(|(_, offset)| *offset > crashed.epoch);
    let changed: BTreeSet<&str> = changes.map(|(topic, _)| topic).collect();
    if changed.contains(ALL_TOPICS) {
        return BTreeSet::new();
    }
    // The controller's own file says nothing about the broker's.
    let live = LiveConfig::new(Arc::default()).with_image(crashed.id, image);
    // Resolving is too slow to do for every topic.
    let mut resolved = BTreeMap::new();
    let mut is_durable = |topic: &str| {
        let resource = ConfigResource::topic(topic);
        let overrides = TOPIC_CONFIGS.map(|name| image.configs.value(&resource, name));
        resolved.entry(overrides).or_insert_with(|| live.topic_of(image, topic)).is_durable(topic)
    };
    let topics = image.topics.iter().map(|topic| &*topic.name);
    topics.filter(|topic| !changed.contains(topic) && is_durable(topic)).collect()
}
