//! Authorization configs.

use barnabas_security::acl::{AccessRules, SuperUsers};

use super::error::SettingsError;
use super::settings::Settings;

/// Returns the access rules, or `None` (allow all) without `authorizer.class.name`.
pub(super) fn access(settings: &Settings) -> Result<Option<AccessRules>, SettingsError> {
    let name = "super.users";
    let super_users = SuperUsers::parse(settings.text(name)?.unwrap_or_default())
        .map_err(|error| SettingsError::invalid(name, error.to_string()))?;
    for principal in settings.text(name)?.unwrap_or_default().split(';').map(str::trim) {
        if !principal.is_empty() && !principal.starts_with("User:") {
            tracing::warn!("{name}: {principal} is ignored: write User:NAME (case-sensitive)");
        }
    }
    let is_on = settings.text("authorizer.class.name")?.is_some_and(|class| !class.is_empty());
    let is_open = settings.boolean("allow.everyone.if.no.acl.found")?;
    Ok(is_on.then(|| AccessRules::new(super_users, is_open)))
}
