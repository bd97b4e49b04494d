//! `process.roles`.

use super::error::SettingsError;
use super::settings::Settings;

/// The roles of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Roles {
    /// Stores partitions and serves clients.
    pub broker: bool,
    /// Votes in the metadata quorum, and may lead it.
    pub controller: bool,
}

impl Roles {
    pub(super) fn new(settings: &Settings) -> Result<Self, SettingsError> {
        let name = "process.roles";
        let mut roles = Self { broker: false, controller: false };
        for role in settings.list(name)? {
            match role.as_str() {
                "broker" => roles.broker = true,
                "controller" => roles.controller = true,
                other => {
                    let reason = format!("{other} is not a role: expected broker or controller");
                    return Err(SettingsError::invalid(name, reason));
                }
            }
        }
        if !roles.broker && !roles.controller {
            let reason = "must be broker, controller or broker,controller";
            return Err(SettingsError::invalid(name, reason));
        }
        Ok(roles)
    }
}
