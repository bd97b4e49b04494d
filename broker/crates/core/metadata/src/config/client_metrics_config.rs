//! A client metrics subscription, typed (Kafka: `ClientMetricsConfigs`).

use std::collections::BTreeMap;

use regex::bytes::{Regex, RegexBuilder};

use super::registry::definition;
use super::{ConfigError, Scope, Value};
use crate::image::ResourceConfigs;

const MATCH: &str = "match";
/// Maximum size of a compiled pattern, which bounds the time of a match.
const PROGRAM_MAX_BYTES: usize = 64 * 1024;

/// The configs of a client metrics subscription, with their defaults.
#[derive(Clone, Debug)]
pub struct ClientMetricsConfig {
    /// `metrics`: metric name prefixes, or `*` for all.
    pub metrics: Vec<String>,
    /// `interval.ms`.
    pub interval_ms: i32,
    /// `match`: patterns that a client must match.
    pub patterns: BTreeMap<ClientAttribute, ClientPattern>,
}

/// A client attribute that a subscription can match.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ClientAttribute {
    /// The broker-assigned client instance id.
    InstanceId,
    /// `client.id`.
    ClientId,
    /// The client library name.
    SoftwareName,
    /// The client library version.
    SoftwareVersion,
    /// The client's IP address.
    SourceAddress,
    /// The client's source port.
    SourcePort,
}

/// A regular expression for the whole value of an attribute.
#[derive(Clone, Debug)]
pub struct ClientPattern(Regex);

impl ClientMetricsConfig {
    /// Parses the configs of a subscription. The values must already be type-checked.
    ///
    /// # Errors
    ///
    /// Fails if an item of `match` is not a valid pattern.
    pub fn new(overrides: &ResourceConfigs) -> Result<Self, ConfigError> {
        let value = |name: &str| {
            let definition = definition(Scope::ClientMetrics, name)?;
            let configured =
                overrides.get(name).and_then(|text| definition.config_type.parse(text));
            configured.or_else(|| definition.config_type.parse(definition.default?))
        };
        let list = |name: &str| match value(name) {
            Some(Value::List(items)) => items,
            _ => Vec::new(),
        };
        let interval_ms = match value("interval.ms") {
            Some(Value::Integer(ms)) => i32::try_from(ms).unwrap_or(i32::MAX),
            _ => i32::MAX,
        };
        let patterns = list(MATCH).iter().map(|item| pattern(item)).collect::<Result<_, _>>()?;
        Ok(Self { metrics: list("metrics"), interval_ms, patterns })
    }
}

impl ClientAttribute {
    /// Every attribute.
    pub const ALL: [Self; 6] = [
        Self::InstanceId,
        Self::ClientId,
        Self::SoftwareName,
        Self::SoftwareVersion,
        Self::SourceAddress,
        Self::SourcePort,
    ];

    /// The attribute's name in `match`.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::InstanceId => "client_instance_id",
            Self::ClientId => "client_id",
            Self::SoftwareName => "client_software_name",
            Self::SoftwareVersion => "client_software_version",
            Self::SourceAddress => "client_source_address",
            Self::SourcePort => "client_source_port",
        }
    }
}

impl ClientPattern {
    /// Whether the pattern matches the whole value.
    #[must_use]
    pub fn matches(&self, value: &str) -> bool {
        self.0.is_match(value.as_bytes())
    }
}

fn pattern(item: &str) -> Result<(ClientAttribute, ClientPattern), ConfigError> {
    let parsed = item.split_once('=').and_then(|(name, text)| {
        let (name, text) = (name.trim(), text.trim());
        let attribute =
            ClientAttribute::ALL.into_iter().find(|candidate| candidate.name() == name)?;
        let is_valid = !text.is_empty() && !text.contains('=');
        Some((attribute, is_valid.then(|| compile(text))??))
    });
    parsed.ok_or_else(|| {
        let names = ClientAttribute::ALL.map(ClientAttribute::name).join(", ");
        ConfigError::OutOfBounds {
            name: MATCH.to_owned(),
            value: item.to_owned(),
            expected: format!("one of {names}, then = and a regular expression"),
        }
    })
}

fn compile(text: &str) -> Option<ClientPattern> {
    let build = |text: &str| {
        RegexBuilder::new(text).unicode(false).size_limit(PROGRAM_MAX_BYTES).build().ok()
    };
    // Compile the bare pattern first, so that an unbalanced `)` cannot escape the anchored group.
    build(text)?;
    build(&format!(r"\A(?:{text})\z")).map(ClientPattern)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config(name: &str, value: &str) -> Result<ClientMetricsConfig, ConfigError> {
        ClientMetricsConfig::new(&ResourceConfigs::from([(name.to_owned(), value.to_owned())]))
    }

    #[test]
    fn patterns_match_whole_values() {
        let text = "client_software_name=apache-kafka-java, client_software_version=4\\.3.*";
        let patterns = config("match", text).unwrap().patterns;
        let matches = |attribute, value| patterns[&attribute].matches(value);
        assert_eq!(patterns.len(), 2);
        assert!(matches(ClientAttribute::SoftwareName, "apache-kafka-java"));
        assert!(matches(ClientAttribute::SoftwareVersion, "4.3.1"));
        assert!(!matches(ClientAttribute::SoftwareVersion, "14.3.1"));
    }

    #[test]
    fn unset_configs_use_defaults() {
        let config = config("metrics", "*").unwrap();
        assert_eq!((config.metrics, config.interval_ms), (vec!["*".to_owned()], 300_000));
        assert!(config.patterns.is_empty());
    }

    #[test]
    fn invalid_pattern_error_lists_the_attributes() {
        for item in ["app", "client_id", "client_id=", "host=a", "client_id=(", "client_id=a)(b"] {
            let error = config("match", item).unwrap_err().to_string();
            assert!(error.contains(item) && error.contains("client_source_port"), "{error}");
        }
    }
}
