//! The broker configs of a running node.

pub mod key;

use std::collections::BTreeMap;
use std::str::FromStr;
use std::sync::Arc;

use crate::config::{Layers, Scope, TopicConfig, Value, definition, split_listener_prefix};
use crate::image::{ConfigResource, ConfigsImage, Image, ResourceConfigs};
use key::Key;

/// The node's effective configs: the static file overlaid with the dynamic configs of one image.
///
/// Immutable: the node replaces it when an image changes broker configs.
#[derive(Clone, Debug, Default)]
pub struct LiveConfig {
    file: Arc<BTreeMap<String, String>>,
    broker: Arc<ResourceConfigs>,
    default_broker: Arc<ResourceConfigs>,
}

impl LiveConfig {
    /// The file's configs, before any image.
    #[must_use]
    pub fn new(file: Arc<BTreeMap<String, String>>) -> Self {
        Self { file, broker: Arc::default(), default_broker: Arc::default() }
    }

    /// Returns a copy with the dynamic configs of `image`.
    #[must_use]
    pub fn with_image(&self, node_id: i32, image: &Image) -> Self {
        let lookup = |configs: &ConfigsImage, resource| configs.get(&resource).cloned();
        Self {
            file: Arc::clone(&self.file),
            broker: lookup(&image.configs, ConfigResource::broker(node_id)).unwrap_or_default(),
            default_broker: lookup(&image.configs, ConfigResource::default_broker())
                .unwrap_or_default(),
        }
    }

    /// Returns a copy with different per-broker dynamic configs, for validating a change.
    #[must_use]
    pub fn with_broker(&self, broker: ResourceConfigs) -> Self {
        Self { broker: Arc::new(broker), ..self.clone() }
    }

    /// The static configs as text.
    #[must_use]
    pub fn file(&self) -> &Arc<BTreeMap<String, String>> {
        &self.file
    }

    /// The layers that DescribeConfigs shows.
    #[must_use]
    pub fn layers(&self) -> Layers<'_> {
        Layers { broker: &self.broker, default_broker: &self.default_broker, file: &self.file }
    }

    /// The effective configs of a topic.
    #[must_use]
    pub fn topic(&self, overrides: Option<&ResourceConfigs>) -> TopicConfig {
        let none = ResourceConfigs::new();
        TopicConfig::resolve(overrides.unwrap_or(&none), self.layers())
    }

    /// The effective configs of a topic of an image.
    #[must_use]
    pub fn topic_of(&self, image: &Image, topic: &str) -> TopicConfig {
        self.topic(image.configs.get(&ConfigResource::topic(topic)).map(AsRef::as_ref))
    }

    /// The effective value of a broker config.
    #[must_use]
    pub fn get<T: Default>(&self, key: &Key<T>) -> T {
        self.value(key.name).as_ref().and_then(key.read).unwrap_or_default()
    }

    /// Whether a broker config is set explicitly, even to its default.
    #[must_use]
    pub fn is_set(&self, name: &str) -> bool {
        let name = defined(name);
        [&self.file, &self.default_broker, &self.broker].iter().any(|it| it.contains_key(name))
    }

    /// The trimmed value of a broker config; empty if it is null.
    #[must_use]
    pub fn text(&self, name: &str) -> String {
        self.trimmed(defined(name)).unwrap_or_default()
    }

    /// The value of an integer broker config; 0 if it is null.
    #[must_use]
    pub fn number(&self, name: &str) -> i64 {
        match self.value(defined(name)) {
            Some(Value::Integer(number)) => number,
            other => {
                debug_assert!(other.is_none(), "{name} is not an integer");
                0
            }
        }
    }

    /// Like [`Self::number`]; `i32::MAX` if it is out of range.
    #[must_use]
    pub fn int(&self, name: &str) -> i32 {
        i32::try_from(self.number(name)).unwrap_or(i32::MAX)
    }

    /// Like [`Self::number`]; `i16::MAX` if it is out of range.
    #[must_use]
    pub fn short(&self, name: &str) -> i16 {
        i16::try_from(self.number(name)).unwrap_or(i16::MAX)
    }

    /// Like [`Self::number`]; 0 if it is negative.
    #[must_use]
    pub fn size(&self, name: &str) -> usize {
        usize::try_from(self.number(name)).unwrap_or(0)
    }

    /// The trimmed value of a config for one listener, or `None` if it is null. A listener-prefixed
    /// setting takes precedence.
    #[must_use]
    pub fn for_listener(&self, listener: &str, name: &str) -> Option<String> {
        self.listener_override(listener, name).or_else(|| self.trimmed(name))
    }

    /// The listener-prefixed value, without fallback.
    #[must_use]
    pub fn listener_override(&self, listener: &str, name: &str) -> Option<String> {
        self.trimmed(&format!("listener.name.{}.{name}", listener.to_ascii_lowercase()))
    }

    /// The values of `listener.name.<listener>.<config>`, by lowercase listener name.
    #[must_use]
    pub fn by_listener<T: FromStr>(&self, config: &str) -> BTreeMap<String, T> {
        // Later layers take precedence.
        let layers = [&*self.file, &*self.default_broker, &*self.broker];
        let set = layers.into_iter().flatten().filter_map(|(name, value)| {
            let prefix = split_listener_prefix(name)?;
            let value = value.trim().parse().ok()?;
            (prefix.name == config).then(|| (prefix.listener.to_owned(), value))
        });
        set.collect()
    }

    /// Apache Kafka's controller can store an unparsable value, which reads as the default.
    fn value(&self, name: &str) -> Option<Value> {
        self.layers().value(name).or_else(|| Self::default().layers().value(name))
    }

    fn trimmed(&self, name: &str) -> Option<String> {
        self.layers().get(name).map(|(text, _)| text.trim().to_owned())
    }
}

/// Collects static configs from names and values.
impl<'a> FromIterator<&'a (&'a str, &'a str)> for LiveConfig {
    fn from_iter<I: IntoIterator<Item = &'a (&'a str, &'a str)>>(file: I) -> Self {
        let file = file.into_iter().map(|&(name, value)| (name.to_owned(), value.to_owned()));
        Self::new(Arc::new(file.collect()))
    }
}

/// Asserts that the config exists, because a mistyped name would read as 0 or empty.
fn defined(name: &str) -> &str {
    debug_assert!(definition(Scope::Broker, name).is_some(), "{name} is not a broker config");
    name
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unparsable_value_reads_as_default() {
        let dynamic = [("max.connections".to_owned(), "many".to_owned())];
        let live = LiveConfig::default().with_broker(dynamic.into());
        assert_eq!(live.int("max.connections"), i32::MAX);
        assert_eq!(live.get(&key::MAX_CONNECTIONS), i64::from(i32::MAX));
    }

    #[test]
    fn dynamic_values_are_trimmed() {
        let dynamic =
            [("listener.name.a.ssl.client.auth", "required "), ("ssl.client.auth", "\trequested")];
        let dynamic = dynamic.map(|(name, value)| (name.to_owned(), value.to_owned()));
        let live = LiveConfig::new(Arc::default()).with_broker(dynamic.into());
        assert_eq!(live.for_listener("A", "ssl.client.auth").as_deref(), Some("required"));
        assert_eq!(live.for_listener("B", "ssl.client.auth").as_deref(), Some("requested"));
    }
}
