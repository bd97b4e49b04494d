//! DescribeConfigs results: effective values, their sources and their synonyms.

use std::collections::BTreeMap;

use crate::image::ResourceConfigs;

use super::names::{TOPIC_SYNONYMS, broker_synonyms, topic_fallbacks};
use super::registry::{definition, definitions};
use super::scope::Scope;
use super::{ConfigDef, Value, schema_validation};

/// A broker's config layers in order of precedence. Built-in defaults apply last.
#[derive(Clone, Copy, Debug)]
pub struct Layers<'a> {
    /// Dynamic configs of this broker.
    pub broker: &'a ResourceConfigs,
    /// Dynamic configs of all brokers.
    pub default_broker: &'a ResourceConfigs,
    /// The properties file and its overrides.
    pub file: &'a BTreeMap<String, String>,
}

impl<'a> Layers<'a> {
    /// The layers of a broker without dynamic configs.
    #[must_use]
    pub fn of_file(file: &'a BTreeMap<String, String>) -> Self {
        static NONE: ResourceConfigs = ResourceConfigs::new();
        Self { broker: &NONE, default_broker: &NONE, file }
    }
}

/// The source of a value (Kafka: `DescribeConfigsResponse.ConfigSource`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConfigSource {
    /// Dynamic config of the topic.
    Topic,
    /// Dynamic config of this broker.
    DynamicBroker,
    /// Dynamic config of all brokers.
    DynamicDefaultBroker,
    /// The properties file.
    StaticBroker,
    /// The built-in default: the config is set nowhere.
    Default,
    /// Dynamic config of the group.
    Group,
    /// The client metrics subscription.
    ClientMetrics,
}

/// A config as DescribeConfigs shows it.
#[derive(Clone, Debug, PartialEq)]
pub struct DescribedConfig {
    /// Name.
    pub name: String,
    /// Effective value; none for null and for secrets.
    pub value: Option<String>,
    /// The definition, or `None` for an unknown stored config.
    pub definition: Option<&'static ConfigDef>,
    /// The source of the value.
    pub source: ConfigSource,
    /// Whether only a restart changes it.
    pub read_only: bool,
    /// All settings that apply to the config, in order of precedence.
    pub synonyms: Vec<Synonym>,
}

/// One setting that applies to a config.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Synonym {
    /// Config name.
    pub name: String,
    /// Value; none for null and for secrets.
    pub value: Option<String>,
    /// The source of the setting.
    pub source: ConfigSource,
}

impl ConfigSource {
    /// The wire value in DescribeConfigs responses.
    #[must_use]
    pub fn wire_value(self) -> i8 {
        match self {
            Self::Topic => 1,
            Self::DynamicBroker => 2,
            Self::DynamicDefaultBroker => 3,
            Self::StaticBroker => 4,
            Self::Default => 5,
            Self::ClientMetrics => 7,
            Self::Group => 8,
        }
    }
}

impl Layers<'_> {
    /// Text and source of one broker config, without regard to its synonyms; none when its
    /// default is null.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<(&str, ConfigSource)> {
        let dynamic = |layer: &ResourceConfigs| layer.contains_key(name);
        if dynamic(self.broker) {
            return Some((self.broker.get(name)?, ConfigSource::DynamicBroker));
        }
        if dynamic(self.default_broker) {
            return Some((self.default_broker.get(name)?, ConfigSource::DynamicDefaultBroker));
        }
        if let Some(value) = self.file.get(name) {
            return Some((value, ConfigSource::StaticBroker));
        }
        let default = definition(Scope::Broker, name)?.default?;
        Some((default, ConfigSource::Default))
    }

    /// The value of a broker config, or `None` if it is null. Values are validated when written, so
    /// an unparsable value is treated as unset.
    #[must_use]
    pub fn value(&self, name: &str) -> Option<Value> {
        let definition = definition(Scope::Broker, name)?;
        definition.config_type.parse(self.get(name)?.0)
    }

    /// Value that a topic config has when the topic does not set it.
    #[must_use]
    pub fn topic_default(&self, name: &str) -> Option<Value> {
        let fallbacks = topic_fallbacks(name).iter();
        let inherited = fallbacks
            .filter_map(|(synonym, factor)| Some((self.value(synonym)?, *factor)))
            .map(|(value, factor)| scale(value, factor))
            .next();
        inherited.or_else(|| {
            let definition = definition(Scope::Topic, name)?;
            definition.config_type.parse(definition.default?)
        })
    }

    /// Whether a topic with this config is like one without it.
    #[must_use]
    pub fn is_topic_default(&self, name: &str, value: &str) -> bool {
        let value = definition(Scope::Topic, name).and_then(|it| it.config_type.parse(value));
        value.is_some() && value == self.topic_default(name)
    }

    /// Every setting of `names`, in order of precedence. As in Kafka, settings before the first
    /// occurrence of `anchor` are omitted.
    fn synonyms(&self, anchor: &str, names: &[&str]) -> Vec<Synonym> {
        let layers = [
            (self.broker, ConfigSource::DynamicBroker),
            (self.default_broker, ConfigSource::DynamicDefaultBroker),
            (self.file, ConfigSource::StaticBroker),
        ];
        let set = layers.into_iter().flat_map(|(layer, source)| {
            names.iter().filter_map(move |name| Some((*name, layer.get(*name)?.as_str(), source)))
        });
        let defaults = names.iter().filter_map(|name| {
            Some((*name, definition(Scope::Broker, name)?.default?, ConfigSource::Default))
        });
        set.chain(defaults)
            .skip_while(|(name, _, _)| *name != anchor)
            .map(|(name, value, source)| Synonym {
                name: name.to_owned(),
                value: (!is_sensitive(Scope::Broker, name)).then(|| value.to_owned()),
                source,
            })
            .collect()
    }
}

/// The broker synonyms of a topic config, in order of precedence.
pub fn topic_synonyms(name: &str) -> impl Iterator<Item = &'static str> {
    topic_fallbacks(name).iter().map(|(synonym, _)| *synonym)
}

/// Every config of a topic, in name order.
#[must_use]
pub fn describe_topic(overrides: &ResourceConfigs, layers: Layers<'_>) -> Vec<DescribedConfig> {
    let mut described: Vec<DescribedConfig> = visible(Scope::Topic, overrides)
        .map(|definition| {
            let name = definition.name;
            let anchor = TOPIC_SYNONYMS.iter().find(|(topic, _)| *topic == name);
            let anchor = anchor.and_then(|(_, synonyms)| synonyms.first());
            let inherited = anchor.map_or_else(Vec::new, |(anchor, _)| {
                layers.synonyms(anchor, &broker_synonyms(anchor))
            });
            let default = layers.topic_default(name);
            overridden(definition, overrides, ConfigSource::Topic, inherited, default)
        })
        .collect();
    described.extend(unknown(Scope::Topic, overrides, ConfigSource::Topic));
    described.sort_by(|a, b| a.name.cmp(&b.name));
    described
}

/// Every config of a group, in name order. A config without a broker synonym uses its own default.
#[must_use]
pub fn describe_group(overrides: &ResourceConfigs, layers: Layers<'_>) -> Vec<DescribedConfig> {
    let mut described: Vec<DescribedConfig> = visible(Scope::Group, overrides)
        .map(|group| {
            let synonym = match group.name {
                "streams.assignor.name" => "group.streams.assignors".to_owned(),
                name => format!("group.{name}"),
            };
            let synonym = definition(Scope::Broker, &synonym).map(|broker| broker.name);
            let own_default = || {
                group.default.map(|text| Synonym {
                    name: group.name.to_owned(),
                    value: Some(text.to_owned()),
                    source: ConfigSource::Default,
                })
            };
            let inherited = synonym.map_or_else(
                || own_default().into_iter().collect(),
                |name| layers.synonyms(name, &[name]),
            );
            let default = synonym
                .and_then(|name| layers.value(name))
                .or_else(|| group.config_type.parse(group.default?));
            overridden(group, overrides, ConfigSource::Group, inherited, default)
        })
        .collect();
    described.extend(unknown(Scope::Group, overrides, ConfigSource::Group));
    described.sort_by(|a, b| a.name.cmp(&b.name));
    described
}

/// Every config of a client metrics subscription, in name order. Unset configs have no synonyms.
#[must_use]
pub fn describe_client_metrics(overrides: &ResourceConfigs) -> Vec<DescribedConfig> {
    let described = visible(Scope::ClientMetrics, overrides).map(|definition| {
        let default = definition.default.and_then(|text| definition.config_type.parse(text));
        overridden(definition, overrides, ConfigSource::ClientMetrics, Vec::new(), default)
    });
    described.chain(unknown(Scope::ClientMetrics, overrides, ConfigSource::ClientMetrics)).collect()
}

/// Every config of a broker, in name order.
#[must_use]
pub fn describe_broker(layers: Layers<'_>) -> Vec<DescribedConfig> {
    let mut set = layers.file.clone();
    set.extend(layers.default_broker.clone());
    set.extend(layers.broker.clone());
    let mut described: Vec<DescribedConfig> = visible(Scope::Broker, &set)
        .map(|definition| {
            let name = definition.name;
            let value = layers.value(name).map(|value| value.to_string());
            described_broker(name, Some(definition), value, layers)
        })
        .collect();
    let extra = set.iter().filter(|(name, _)| definition(Scope::Broker, name).is_none());
    described.extend(extra.map(|(name, value)| {
        let definition = super::alter::find(Scope::Broker, name).ok();
        described_broker(name, definition, Some(value.clone()), layers)
    }));
    described.sort_by(|a, b| a.name.cmp(&b.name));
    described
}

/// The dynamic configs of all brokers, in name order.
#[must_use]
pub fn describe_default_broker(layers: Layers<'_>) -> Vec<DescribedConfig> {
    let set = layers.default_broker.iter();
    set.map(|(name, value)| {
        let definition = super::alter::find(Scope::Broker, name).ok();
        let mut described = described_broker(name, definition, Some(value.clone()), layers);
        described.synonyms.retain(|s| s.source == ConfigSource::DynamicDefaultBroker);
        described.source = ConfigSource::DynamicDefaultBroker;
        described
    })
    .collect()
}

fn described_broker(
    name: &str,
    definition: Option<&'static ConfigDef>,
    value: Option<String>,
    layers: Layers<'_>,
) -> DescribedConfig {
    let synonyms = layers.synonyms(name, &broker_synonyms(name));
    // An unknown config may hold a secret, so treat it as sensitive.
    let sensitive = definition.is_none_or(ConfigDef::is_sensitive);
    DescribedConfig {
        name: name.to_owned(),
        value: value.filter(|_| !sensitive),
        definition,
        source: synonyms.first().map_or(ConfigSource::Default, |synonym| synonym.source),
        read_only: !definition.is_some_and(ConfigDef::is_dynamic),
        synonyms,
    }
}

fn overridden(
    definition: &'static ConfigDef,
    overrides: &ResourceConfigs,
    source: ConfigSource,
    mut synonyms: Vec<Synonym>,
    default: Option<Value>,
) -> DescribedConfig {
    let set = overrides.get(definition.name);
    let value = match set {
        Some(text) => definition.config_type.parse(text),
        None => default,
    };
    let value = value.map(|value| value.to_string()).filter(|_| !definition.is_sensitive());
    if set.is_some() {
        let own = Synonym { name: definition.name.to_owned(), value: value.clone(), source };
        synonyms.insert(0, own);
    }
    DescribedConfig {
        name: definition.name.to_owned(),
        value,
        definition: Some(definition),
        source: synonyms.first().map_or(ConfigSource::Default, |synonym| synonym.source),
        read_only: false,
        synonyms,
    }
}

/// The definitions that are shown: internal ones only when they are set.
fn visible(
    scope: Scope,
    set: &BTreeMap<String, String>,
) -> impl Iterator<Item = &'static ConfigDef> {
    let is_hidden = |definition: &ConfigDef| {
        definition.internal
            || schema_validation::DEFINITIONS.iter().any(|it| it.name == definition.name)
    };
    definitions(scope)
        .filter(move |definition| !is_hidden(definition) || set.contains_key(definition.name))
}

/// Describes unknown stored configs, with their values hidden.
fn unknown(
    scope: Scope,
    overrides: &ResourceConfigs,
    source: ConfigSource,
) -> impl Iterator<Item = DescribedConfig> {
    let unknown = overrides.keys().filter(move |name| definition(scope, name).is_none());
    unknown.map(move |name| DescribedConfig {
        name: name.clone(),
        value: None,
        definition: None,
        source,
        read_only: false,
        synonyms: vec![Synonym { name: name.clone(), value: None, source }],
    })
}

/// Converts a value to the topic config's unit. -1 (no limit) is preserved. Other negative values,
/// such as -2 for `local.retention.ms`, occur only in configs that need no conversion.
fn scale(value: Value, factor: i64) -> Value {
    match value {
        Value::Integer(number) if factor != 1 => {
            Value::Integer(if number < 0 { -1 } else { number.saturating_mul(factor) })
        }
        other => other,
    }
}

fn is_sensitive(scope: Scope, name: &str) -> bool {
    definition(scope, name).is_none_or(ConfigDef::is_sensitive)
}
