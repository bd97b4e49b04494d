//! Effective settings of topics under one image.

use barnabas_metadata::image::{ConfigResource, PartitionImage};
use barnabas_metadata::restore::suspends_retention;
use barnabas_metadata::{FormatVersion, Image, LiveConfig, NodeSoftware};
use barnabas_runtime::machine;

use crate::Settings;

pub(super) struct Resolver<'a> {
    image: &'a Image,
    live: LiveConfig,
}

impl<'a> Resolver<'a> {
    pub(super) fn new(image: &'a Image, node_id: i32, config: &LiveConfig) -> Self {
        Self { image, live: config.with_image(node_id, image) }
    }

    /// Whether a broker is registered, unfenced and not shutting down.
    pub(super) fn is_active(&self, broker: i32) -> bool {
        self.image.cluster.broker(broker).is_some_and(|broker| broker.is_active())
    }

    /// Whether broker `me` must not report its log as unavailable. A controller of 0.3.0 removes
    /// such a replica from the ELR, so it is told only if another replica has to take over, and
    /// only if the image `is_current`.
    pub(super) fn withholds_report(
        &self,
        partition: &PartitionImage,
        me: i32,
        is_current: bool,
    ) -> bool {
        let has_early_controller = self.image.cluster.controllers().any(|controller| {
            let features = controller.registration.features.iter().map(|it| &it.name);
            NodeSoftware::of(features) == NodeSoftware::EarlyBarnabas
        });
        let has_successor = partition.isr.len() > 1
            || (partition.leader == me && partition.elr.iter().any(|id| self.is_active(*id)));
        let blocks_others = is_current && partition.isr.contains(&me) && has_successor;
        has_early_controller && !blocks_others && self.image.format_version() == FormatVersion::V0_3
    }

    pub(super) fn has_overrides(&self, topic: &str) -> bool {
        self.image.configs.get(&ConfigResource::topic(topic)).is_some()
    }

    pub(super) fn resolve(&self, topic: &str) -> Settings {
        let mut config = self.live.topic_of(self.image, topic);
        if suspends_retention(self.image) {
            (config.retention_ms, config.retention_bytes) = (-1, -1);
        }
        Settings::new(&config, self.live.number("producer.id.expiration.ms"), machine::random())
    }
}
