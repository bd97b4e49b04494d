//! A change in progress: records applied to a private copy of an image.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use barnabas_wire::Uuid;

use crate::record::{ConfigRecord, MetadataRecord, RemoveTopicRecord};
use crate::reserved::StoredEntry;

use super::{ConfigResource, ConfigResourceType, Image, Provenance, ReplayError, TopicImage};

/// An image with records applied, and a summary of the changes (Kafka: `MetadataDelta`).
///
/// The copy shares structure with its base: creating one topic among ten thousand copies one path
/// in each of two trees.
#[derive(Clone, Debug)]
pub struct Delta {
    image: Image,
    changes: ImageChanges,
}

/// The parts of an image that a delta changed, for incremental updates.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ImageChanges {
    /// Topics created, changed or removed, by id.
    pub topics: BTreeMap<[u8; 16], TopicChange>,
    /// Brokers registered, changed or removed.
    pub brokers: BTreeSet<i32>,
    /// Resources whose configs changed, excluding removed topics. Includes the linked topics whose
    /// access or epoch floor changed.
    pub configs: BTreeSet<ConfigResource>,
    /// Whether a feature level changed.
    pub features: bool,
    /// Whether an access control entry changed.
    pub acls: bool,
    /// Whether a client quota or a user's block changed.
    pub quotas: bool,
    /// Whether a tenant changed.
    pub tenants: bool,
}

/// A change to a topic.
#[derive(Clone, Debug, PartialEq)]
pub enum TopicChange {
    /// The topic was created or changed. Holds the affected partitions.
    Changed(BTreeSet<i32>),
    /// The topic was removed. Holds its last state.
    Removed(Arc<TopicImage>),
}

impl Delta {
    /// A delta that starts from an image.
    #[must_use]
    pub fn new(base: &Image) -> Self {
        Self { image: base.clone(), changes: ImageChanges::default() }
    }

    /// The image with every record so far.
    #[must_use]
    pub fn image(&self) -> &Image {
        &self.image
    }

    /// Returns the new image and its changes.
    #[must_use]
    pub fn finish(mut self, provenance: Provenance) -> (Image, ImageChanges) {
        self.image.provenance = provenance;
        (self.image, self.changes)
    }

    /// Applies one record. Transaction markers are ignored here: see [`super::Loader`].
    ///
    /// # Errors
    ///
    /// Fails if the record is inconsistent with the image. The delta must then be dropped.
    pub fn replay(&mut self, record: &MetadataRecord) -> Result<(), ReplayError> {
        match record {
            MetadataRecord::Topic(_)
            | MetadataRecord::RemoveTopic(_)
            | MetadataRecord::Partition(_)
            | MetadataRecord::PartitionChange(_)
            | MetadataRecord::ClearElr(_) => self.replay_topic(record),
            MetadataRecord::RegisterBroker(_)
            | MetadataRecord::UnregisterBroker(_)
            | MetadataRecord::BrokerRegistrationChange(_)
            | MetadataRecord::FenceBroker(_)
            | MetadataRecord::UnfenceBroker(_)
            | MetadataRecord::RegisterController(_)
            | MetadataRecord::UnregisterController(_) => self.replay_cluster(record),
            MetadataRecord::AccessControlEntry(_)
            | MetadataRecord::RemoveAccessControlEntry(_)
            | MetadataRecord::UserScramCredential(_)
            | MetadataRecord::RemoveUserScramCredential(_)
            | MetadataRecord::DelegationToken(_)
            | MetadataRecord::RemoveDelegationToken(_) => self.replay_security(record),
            MetadataRecord::Config(record) => self.replay_config(record),
            MetadataRecord::FeatureLevel(record) => {
                self.changes.features = true;
                self.image.features.replay(record)?;
                let version = self.image.features.metadata_version();
                self.changes.acls |= self.image.acls.set_version(version);
                Ok(())
            }
            MetadataRecord::ClientQuota(record) => {
                self.changes.quotas = true;
                self.image.quotas.replay(record);
                Ok(())
            }
            MetadataRecord::ProducerIds(record) => {
                self.image.producer_ids.replay(record);
                Ok(())
            }
            MetadataRecord::NoOp(_)
            | MetadataRecord::ZkMigrationState(_)
            | MetadataRecord::BeginTransaction(_)
            | MetadataRecord::EndTransaction(_)
            | MetadataRecord::AbortTransaction(_) => Ok(()),
        }
    }

    fn replay_config(&mut self, record: &ConfigRecord) -> Result<(), ReplayError> {
        let value = record.value.as_deref();
        let invalid = |error: Box<dyn std::error::Error>| ReplayError::InvalidField {
            record: "ConfigRecord",
            field: "value",
            value: format!("{}: {error}", record.name),
        };
        match StoredEntry::of(record) {
            Some((StoredEntry::Tenant, name)) => {
                self.changes.tenants = true;
                self.image.tenants.replay(name, value)?;
            }
            Some((StoredEntry::UserOwner, user)) => self.image.user_owners.replay(user, value),
            Some((StoredEntry::SignOuts, user)) => {
                self.image.sign_outs.replay(user, value).map_err(|error| invalid(error.into()))?;
            }
            Some((StoredEntry::Revocation, user)) => {
                let replayed = self.image.revocations.replay(user, value);
                replayed.ok_or_else(|| invalid("not a revocation".into()))?;
            }
            Some((StoredEntry::Block, user)) => {
                self.changes.quotas = true;
                let replayed = self.image.revocations.replay_block(user, value);
                replayed.ok_or_else(|| invalid("not a block".into()))?;
            }
            Some((StoredEntry::Link(entry), name)) => {
                let changed = self.image.links.replay(entry, name, value, &self.image.topics);
                let changed = changed.map_err(invalid)?;
                self.changes.configs.extend(changed.and_then(|id| topic_resource(&self.image, id)));
            }
            None => {
                self.changes.configs.insert(self.image.configs.replay(record)?);
            }
        }
        Ok(())
    }

    fn replay_topic(&mut self, record: &MetadataRecord) -> Result<(), ReplayError> {
        let topics = &mut self.image.topics;
        match record {
            MetadataRecord::Topic(record) => {
                topics.create(record)?;
                self.changes.touch(record.topic_id, None);
            }
            MetadataRecord::RemoveTopic(record) => self.remove_topic(record)?,
            MetadataRecord::Partition(record) => {
                topics.create_partition(record)?;
                self.changes.touch(record.topic_id, Some(record.partition_id));
            }
            MetadataRecord::PartitionChange(record) => {
                topics.change_partition(record)?;
                self.changes.touch(record.topic_id, Some(record.partition_id));
            }
            MetadataRecord::ClearElr(record) => {
                for topic_id in topics.clear_elr(record)? {
                    let partitions = self.image.topics.by_id(topic_id).into_iter();
                    for id in partitions.flat_map(|topic| topic.partitions.keys()) {
                        self.changes.touch(topic_id, Some(*id));
                    }
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn remove_topic(&mut self, record: &RemoveTopicRecord) -> Result<(), ReplayError> {
        let removed = self.image.topics.remove(record.topic_id)?;
        let resource = ConfigResource::topic(&*removed.name);
        self.image.configs.remove(&resource);
        self.image.links.remove_topic(record.topic_id);
        self.changes.configs.remove(&resource);
        self.changes.topics.insert(record.topic_id.0, TopicChange::Removed(removed));
        Ok(())
    }

    fn replay_cluster(&mut self, record: &MetadataRecord) -> Result<(), ReplayError> {
        let cluster = &mut self.image.cluster;
        let broker = match record {
            MetadataRecord::RegisterBroker(record) => {
                cluster.register(record);
                record.broker_id
            }
            MetadataRecord::UnregisterBroker(record) => {
                cluster.unregister(record)?;
                record.broker_id
            }
            MetadataRecord::BrokerRegistrationChange(record) => {
                cluster.change(record)?;
                record.broker_id
            }
            MetadataRecord::FenceBroker(record) => {
                cluster.set_fenced("FenceBrokerRecord", record.id, record.epoch, true)?;
                record.id
            }
            MetadataRecord::UnfenceBroker(record) => {
                cluster.set_fenced("UnfenceBrokerRecord", record.id, record.epoch, false)?;
                record.id
            }
            MetadataRecord::RegisterController(record) => {
                cluster.register_controller(record);
                return Ok(());
            }
            MetadataRecord::UnregisterController(record) => {
                cluster.unregister_controller(record.controller_id);
                return Ok(());
            }
            _ => return Ok(()),
        };
        self.changes.brokers.insert(broker);
        Ok(())
    }

    fn replay_security(&mut self, record: &MetadataRecord) -> Result<(), ReplayError> {
        match record {
            MetadataRecord::AccessControlEntry(record) => {
                self.changes.acls = true;
                self.image.acls.add(record);
                Ok(())
            }
            MetadataRecord::RemoveAccessControlEntry(record) => {
                self.changes.acls = true;
                self.image.acls.remove(record.id)
            }
            MetadataRecord::UserScramCredential(record) => {
                self.image.scram.set(record);
                Ok(())
            }
            MetadataRecord::RemoveUserScramCredential(record) => self.image.scram.remove(record),
            MetadataRecord::DelegationToken(record) => {
                self.image.tokens.set(record);
                Ok(())
            }
            MetadataRecord::RemoveDelegationToken(record) => {
                self.image.tokens.remove(&record.token_id);
                Ok(())
            }
            _ => Ok(()),
        }
    }
}

impl ImageChanges {
    /// Compares two images of one cluster, for when a snapshot has replaced the records between
    /// them.
    #[must_use]
    pub fn between(before: &Image, after: &Image) -> Self {
        let brokers = before.cluster.brokers().chain(after.cluster.brokers()).map(|it| it.id);
        let resources = before.configs.iter().chain(after.configs.iter()).map(|(it, _)| it);
        let is_removed = |resource: &ConfigResource| {
            resource.resource_type == ConfigResourceType::Topic
                && after.topics.by_name(&resource.name).is_none()
        };
        let linked = after.links.changed_since(&before.links);
        Self {
            topics: topics_between(before, after),
            brokers: brokers
                .filter(|id| before.cluster.broker(*id) != after.cluster.broker(*id))
                .collect(),
            configs: resources
                .filter(|it| before.configs.get(it) != after.configs.get(it) && !is_removed(it))
                .cloned()
                .chain(linked.into_iter().filter_map(|id| topic_resource(after, id)))
                .collect(),
            features: before.features != after.features,
            acls: before.acls != after.acls,
            quotas: before.quotas != after.quotas
                || after.revocations.blocks_changed_since(&before.revocations).next().is_some(),
            tenants: !before.tenants.is_same(&after.tenants) && before.tenants != after.tenants,
        }
    }

    /// Whether nothing was touched.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    fn touch(&mut self, topic_id: Uuid, partition: Option<i32>) {
        let change =
            self.topics.entry(topic_id.0).or_insert_with(|| TopicChange::Changed(BTreeSet::new()));
        if let TopicChange::Changed(partitions) = change {
            partitions.extend(partition);
        }
    }
}

fn topic_resource(image: &Image, id: Uuid) -> Option<ConfigResource> {
    image.topics.by_id(id).map(|topic| ConfigResource::topic(&*topic.name))
}

fn topics_between(before: &Image, after: &Image) -> BTreeMap<[u8; 16], TopicChange> {
    let removed = before.topics.iter().filter(|topic| after.topics.by_id(topic.id).is_none());
    let removed = removed.map(|topic| (topic.id.0, TopicChange::Removed(Arc::clone(topic))));
    let changed = after.topics.iter().filter_map(|topic| {
        let previous = before.topics.by_id(topic.id);
        if previous.is_some_and(|previous| Arc::ptr_eq(previous, topic)) {
            return None;
        }
        let is_same =
            |id: i32| previous.and_then(|previous| previous.partition(id)) == topic.partition(id);
        let partitions: BTreeSet<i32> =
            topic.partitions.keys().copied().filter(|id| !is_same(*id)).collect();
        let is_changed = previous.is_none() || !partitions.is_empty();
        is_changed.then_some((topic.id.0, TopicChange::Changed(partitions)))
    });
    removed.chain(changed).collect()
}
