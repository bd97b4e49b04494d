//! Definitions by name.

use super::error::ConfigError;
use super::{ConfigDef, Scope, broker, client_metrics, group, nearest, schema_validation, topic};

/// Every definition of a scope; in name order within each of the tables.
pub fn definitions(scope: Scope) -> impl Iterator<Item = &'static ConfigDef> {
    let tables: &'static [&'static [ConfigDef]] = match scope {
        Scope::Topic => &[topic::DEFINITIONS, schema_validation::DEFINITIONS],
        Scope::Broker => broker::TABLES,
        Scope::Group => &[group::DEFINITIONS],
        Scope::ClientMetrics => &[client_metrics::DEFINITIONS],
    };
    tables.iter().copied().flatten()
}

/// A definition by its name.
#[must_use]
pub fn definition(scope: Scope, name: &str) -> Option<&'static ConfigDef> {
    definitions(scope).find(|definition| definition.name == name)
}

/// Looks up a definition by name.
///
/// # Errors
///
/// Fails if the name is unknown. The error suggests the most similar name.
pub fn lookup(scope: Scope, name: &str) -> Result<&'static ConfigDef, ConfigError> {
    definition(scope, name).ok_or_else(|| ConfigError::Unknown {
        scope: scope.name(),
        name: name.to_owned(),
        nearest: nearest::nearest(name, definitions(scope).map(|definition| definition.name)),
    })
}
