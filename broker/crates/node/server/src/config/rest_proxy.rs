//! `rest.proxy.consumer.*`.

use std::time::Duration;

use super::error::SettingsError;
use super::settings::Settings;

/// The configs that the REST proxy reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RestProxyConfig {
    /// `rest.proxy.consumer.instances.max`.
    pub max_instances: usize,
    /// `rest.proxy.consumer.instances.per.user.max`.
    pub max_instances_per_user: usize,
    /// `rest.proxy.consumer.instance.timeout.ms`.
    pub instance_timeout: Duration,
    /// `auto.create.topics.enable`.
    pub creates_topics: bool,
}

impl RestProxyConfig {
    pub(super) fn read(settings: &Settings) -> Result<Self, SettingsError> {
        let timeout_ms = settings.number("rest.proxy.consumer.instance.timeout.ms")?;
        Ok(Self {
            max_instances: settings.number("rest.proxy.consumer.instances.max")?,
            max_instances_per_user: settings
                .number("rest.proxy.consumer.instances.per.user.max")?,
            instance_timeout: Duration::from_millis(timeout_ms),
            creates_topics: settings.boolean("auto.create.topics.enable")?,
        })
    }
}
