//! Validates and applies a single config change.

use super::definition::{ConfigDef, Support, UpdateMode};
use super::error::ConfigError;
use super::listener::{is_per_listener, split_listener_prefix};
use super::registry::{definition, lookup};
use super::scope::Scope;
use super::value::format_list;
use super::{ConfigType, MAX_VALUE_LEN, Value};

/// An IncrementalAlterConfigs operation (Kafka: `AlterConfigOp.OpType`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AlterOp {
    /// Set the value.
    Set,
    /// Reset to the default.
    Delete,
    /// Add items to a list, skipping duplicates.
    Append,
    /// Remove items from a list.
    Subtract,
}

/// A validated change: the value to store, or `None` to delete it.
pub type Alteration = Option<String>;

impl AlterOp {
    /// Converts from the wire value.
    #[must_use]
    pub fn from_value(value: i8) -> Option<Self> {
        match value {
            0 => Some(Self::Set),
            1 => Some(Self::Delete),
            2 => Some(Self::Append),
            3 => Some(Self::Subtract),
            _ => None,
        }
    }

    fn name(self) -> &'static str {
        match self {
            Self::Set => "SET",
            Self::Delete => "DELETE",
            Self::Append => "APPEND",
            Self::Subtract => "SUBTRACT",
        }
    }
}

/// Computes and validates the result of one operation.
///
/// `current` is the stored value; a list without one starts from the default. Broker config names
/// may have a listener prefix. Deletion always succeeds.
///
/// # Errors
///
/// Fails if the name is unknown, the value is invalid or unsupported, or a list operation is
/// applied to another type.
pub fn alter(
    scope: Scope,
    name: &str,
    op: AlterOp,
    value: Option<&str>,
    current: Option<&str>,
) -> Result<Alteration, ConfigError> {
    if op == AlterOp::Delete {
        // Unknown names are accepted: MirrorMaker deletes configs that only older Kafka versions
        // have.
        return Ok(None);
    }
    let definition = find(scope, name)?;
    let value = value.ok_or_else(|| ConfigError::Null { name: name.to_owned() })?;
    let new = match op {
        AlterOp::Append | AlterOp::Subtract => {
            if definition.config_type != ConfigType::List {
                return Err(ConfigError::NotList { name: name.to_owned(), op: op.name() });
            }
            combine(op, value, current.or(definition.default).unwrap_or_default())
        }
        AlterOp::Set | AlterOp::Delete => value.to_owned(),
    };
    check(definition, name, &new)?;
    Ok(Some(new))
}

/// Parses and validates a value. `name` is the config name as the user wrote it.
///
/// # Errors
///
/// Fails if the value is too long, of the wrong type, out of bounds or unsupported. Sensitive
/// values are hidden in the error.
pub fn check(definition: &ConfigDef, name: &str, text: &str) -> Result<Value, ConfigError> {
    let shown = || if definition.is_sensitive() { "[hidden]" } else { text }.to_owned();
    let name = || name.to_owned();
    if text.len() > MAX_VALUE_LEN {
        return Err(ConfigError::TooLong { name: name(), len: text.len() });
    }
    let value = definition.config_type.parse(text).ok_or_else(|| ConfigError::Type {
        name: name(),
        value: shown(),
        expected: definition.config_type.expected(),
    })?;
    // An empty value in a properties file means null, to which bounds do not apply.
    let is_null = definition.default.is_none() && !definition.required && value.is_empty();
    if !is_null && !definition.validator.accepts(&value) {
        let expected = definition.validator.to_string();
        return Err(ConfigError::OutOfBounds { name: name(), value: shown(), expected });
    }
    match unsupported(definition, &value) {
        None => Ok(value),
        Some(reason) => Err(ConfigError::Unsupported { name: name(), value: shown(), reason }),
    }
}

/// Checks that a broker config can be updated dynamically. `is_cluster_default` is true when the
/// cluster-wide default is being set.
///
/// # Errors
///
/// Fails if the config is unknown or read-only, or is per-broker and set cluster-wide.
pub fn check_dynamic(name: &str, is_cluster_default: bool) -> Result<(), ConfigError> {
    match find(Scope::Broker, name)?.update_mode {
        UpdateMode::ReadOnly => Err(ConfigError::NotDynamic { name: name.to_owned() }),
        UpdateMode::PerBroker if is_cluster_default => {
            Err(ConfigError::PerBrokerOnly { name: name.to_owned() })
        }
        UpdateMode::PerBroker | UpdateMode::ClusterWide | UpdateMode::PerResource => Ok(()),
    }
}

/// Looks up a definition. Broker config names may have a listener prefix.
///
/// # Errors
///
/// Fails if the config is unknown, or is supported but cannot be set per listener.
pub fn find(scope: Scope, name: &str) -> Result<&'static ConfigDef, ConfigError> {
    if scope == Scope::Broker
        && let Some(prefix) = split_listener_prefix(name)
        && let Some(definition) = definition(scope, prefix.name)
    {
        let is_supported = definition.support == Support::Full;
        if is_supported && !is_per_listener(definition.name) {
            return Err(ConfigError::NotPerListener { name: name.to_owned() });
        }
        return Ok(definition);
    }
    lookup(scope, name)
}

fn combine(op: AlterOp, change: &str, current: &str) -> String {
    let parts = |text: &str| -> Vec<String> {
        text.split(',').map(str::trim).filter(|p| !p.is_empty()).map(str::to_owned).collect()
    };
    let (change, mut items) = (parts(change), parts(current));
    match op {
        AlterOp::Append => {
            for item in change {
                if !items.contains(&item) {
                    items.push(item);
                }
            }
        }
        AlterOp::Set | AlterOp::Delete | AlterOp::Subtract => {
            items.retain(|item| !change.contains(item));
        }
    }
    format_list(&items)
}

fn unsupported(definition: &ConfigDef, value: &Value) -> Option<&'static str> {
    match definition.support {
        Support::Full | Support::Inert(_) => None,
        Support::DefaultOnly(reason) => {
            let default = definition.default.and_then(|text| definition.config_type.parse(text));
            let is_default = value.is_empty() || default.as_ref() == Some(value);
            (!is_default).then_some(reason)
        }
    }
}
