//! The definition of a config.

use super::{ConfigType, Validator, Value};

/// The key store and trust store formats that a broker reads.
const STORE_TYPES: [&str; 3] = ["JKS", "PEM", "PKCS12"];

/// A config definition: Apache Kafka's `ConfigDef.ConfigKey` plus this broker's support level.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ConfigDef {
    /// Name.
    pub name: &'static str,
    /// Type.
    pub config_type: ConfigType,
    /// Default as text; none for null and for a config that must be set.
    pub default: Option<&'static str>,
    /// Whether it must be set.
    pub required: bool,
    /// Bounds of the value.
    pub validator: Validator,
    /// Importance.
    pub importance: Importance,
    /// How the config can be updated at runtime.
    pub update_mode: UpdateMode,
    /// Whether this broker honours the config.
    pub support: Support,
    /// Whether Kafka keeps it out of its documentation.
    pub internal: bool,
    /// A short description.
    pub doc: &'static str,
}

/// Importance to a user (Kafka: `ConfigDef.Importance`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Importance {
    /// High.
    High,
    /// Medium.
    Medium,
    /// Low.
    Low,
}

/// How a config can change while the broker runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UpdateMode {
    /// Only in the file, at start.
    ReadOnly,
    /// Dynamically, for one broker at a time.
    PerBroker,
    /// Dynamically, for one broker or for all.
    ClusterWide,
    /// Dynamically, for one topic or group.
    PerResource,
}

/// Whether a value other than the default has its effect in this broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Support {
    /// Fully supported.
    Full,
    /// Accepted but ignored, because the mechanism that the config tunes does not exist here and
    /// there is no observable difference. The reason is documented and logged.
    Inert(&'static str),
    /// Non-default values enable an unsupported feature and are rejected with this reason.
    DefaultOnly(&'static str),
}

impl ConfigDef {
    /// Whether the value is a secret that is never shown.
    #[must_use]
    pub fn is_sensitive(&self) -> bool {
        self.config_type == ConfigType::Password
    }

    /// Whether `text` is equivalent to the default, ignoring the order of list items.
    #[must_use]
    pub fn is_default(&self, text: &str) -> bool {
        let parse = |text: &str| {
            let mut value = self.config_type.parse(text).filter(|value| !value.is_empty());
            if let Some(Value::List(items)) = &mut value {
                items.sort_unstable();
            }
            value
        };
        parse(text) == self.default.and_then(parse)
    }

    /// Why the value `text` has no effect, unless the broker behaves as it asks anyway.
    #[must_use]
    pub fn inert_reason(&self, text: &str) -> Option<&'static str> {
        let Support::Inert(reason) = self.support else { return None };
        let is_detected = matches!(self.name, "ssl.keystore.type" | "ssl.truststore.type")
            && STORE_TYPES.iter().any(|format| format.eq_ignore_ascii_case(text.trim()));
        (!is_detected && !self.is_default(text)).then_some(reason)
    }

    /// Whether the value can change while the broker runs.
    #[must_use]
    pub fn is_dynamic(&self) -> bool {
        self.update_mode != UpdateMode::ReadOnly
    }
}

impl UpdateMode {
    /// Kafka's name of the mode.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::ReadOnly => "read-only",
            Self::PerBroker => "per-broker",
            Self::ClusterWide => "cluster-wide",
            Self::PerResource => "per-resource",
        }
    }
}
