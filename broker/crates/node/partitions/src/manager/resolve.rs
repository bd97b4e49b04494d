//! Effective settings of topics under one image.

use std::collections::BTreeMap;

use barnabas_metadata::image::{ConfigResource, is_always_durable};
use barnabas_metadata::link::{LinkedTopic, TopicAccess};
use barnabas_metadata::restore::{RestoredLog, suspends_retention};
use barnabas_metadata::{Image, LiveConfig};
use barnabas_runtime::machine;

use crate::{LinkSettings, PartitionKey, Settings};

pub(super) struct Resolver<'a> {
    image: &'a Image,
    live: LiveConfig,
    /// The cut-over offsets of the released topics seen so far, by topic id and partition.
    cutovers: BTreeMap<[u8; 16], BTreeMap<i32, i64>>,
}

impl<'a> Resolver<'a> {
    pub(super) fn new(image: &'a Image, node_id: i32, config: &LiveConfig) -> Self {
        Self { image, live: config.with_image(node_id, image), cutovers: BTreeMap::new() }
    }

    /// Whether a broker is registered, unfenced and not shutting down.
    pub(super) fn is_active(&self, broker: i32) -> bool {
        self.image.cluster.broker(broker).is_some_and(|broker| broker.is_active())
    }

    /// The end offset of the backup that the partition was restored from.
    pub(super) fn restored_end(&self, key: PartitionKey) -> Option<i64> {
        RestoredLog::of(self.image, key.topic, key.partition).map(|it| it.offsets.end)
    }

    /// Also `None` for a partition that was added after its topic was released.
    pub(super) fn link(&mut self, key: PartitionKey) -> Option<LinkSettings> {
        let links = &self.image.links;
        let topic = links.topic(key.topic)?;
        let mut cutover_offset = None;
        if topic.access == TopicAccess::Released {
            let offsets = self.cutovers.entry(key.topic.0).or_insert_with(|| {
                links.cutovers(key.topic).iter().map(|it| (it.partition, it.offset)).collect()
            });
            cutover_offset = Some(*offsets.get(&key.partition)?);
        }
        let LinkedTopic { access, epoch_floor, seal, .. } = **topic;
        Some(LinkSettings { access, epoch_floor, cutover_offset, seal })
    }

    /// Whether the topic's settings may differ from the defaults.
    pub(super) fn has_overrides(&self, topic: &str) -> bool {
        is_always_durable(topic) || self.image.configs.get(&ConfigResource::topic(topic)).is_some()
    }

    pub(super) fn resolve(&self, topic: &str, link: Option<LinkSettings>) -> Settings {
        let mut config = self.live.topic_of(self.image, topic);
        config.durable_acks = config.is_durable(topic);
        // Until the topic is released, only the seal records the cut-over offset.
        let is_sealing = link.is_some_and(|link| link.access == TopicAccess::Sealing);
        if is_sealing || suspends_retention(self.image) {
            (config.retention_ms, config.retention_bytes) = (-1, -1);
        }
        let expiration_ms = self.live.number("producer.id.expiration.ms");
        let settings = Settings::new(&config, expiration_ms, machine::random());
        link.into_iter().fold(settings, Settings::with_link)
    }
}
