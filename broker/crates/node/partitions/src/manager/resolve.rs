//! Effective settings of topics under one image.

use barnabas_metadata::image::ConfigResource;
use barnabas_metadata::restore::suspends_retention;
use barnabas_metadata::{Image, LiveConfig};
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
