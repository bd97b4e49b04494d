//! Effective settings of topics under one image.

use std::collections::BTreeMap;

use barnabas_metadata::Image;
use barnabas_metadata::config::{Layers, TopicConfig, Value};
use barnabas_metadata::image::{ConfigResource, ResourceConfigs};
use barnabas_metadata::restore::suspends_retention;
use barnabas_runtime::machine;

use crate::Settings;

/// Default of `producer.id.expiration.ms`.
const PRODUCER_ID_EXPIRATION_MS: i64 = 86_400_000;

pub(super) struct Resolver<'a> {
    image: &'a Image,
    broker: ResourceConfigs,
    default_broker: ResourceConfigs,
    file: &'a BTreeMap<String, String>,
}

impl<'a> Resolver<'a> {
    pub(super) fn new(image: &'a Image, node_id: i32, file: &'a BTreeMap<String, String>) -> Self {
        let configs_for =
            |resource| image.configs.get(&resource).map_or_else(BTreeMap::new, |c| (**c).clone());
        Self {
            image,
            broker: configs_for(ConfigResource::broker(node_id)),
            default_broker: configs_for(ConfigResource::default_broker()),
            file,
        }
    }

    /// Whether a broker is registered, unfenced and not shutting down.
    pub(super) fn is_active(&self, broker: i32) -> bool {
        self.image.cluster.broker(broker).is_some_and(|broker| broker.is_active())
    }

    pub(super) fn has_overrides(&self, topic: &str) -> bool {
        self.image.configs.get(&ConfigResource::topic(topic)).is_some()
    }

    pub(super) fn resolve(&self, topic: &str) -> Settings {
        let none = ResourceConfigs::new();
        let overrides = self.image.configs.get(&ConfigResource::topic(topic));
        let layers =
            Layers { broker: &self.broker, default_broker: &self.default_broker, file: self.file };
        let mut config = TopicConfig::resolve(overrides.map_or(&none, |configs| configs), layers);
        if suspends_retention(self.image) {
            (config.retention_ms, config.retention_bytes) = (-1, -1);
        }
        let expiration = match layers.value("producer.id.expiration.ms") {
            Some(Value::Integer(ms)) => ms,
            _ => PRODUCER_ID_EXPIRATION_MS,
        };
        Settings::new(&config, expiration, machine::random())
    }
}
