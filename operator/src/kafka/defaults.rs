//! Dynamic broker configs, cluster-wide or per broker.

use barnabas_client::cluster::{ConfigQuery, config_operation};
use barnabas_metadata::config::ConfigSource;
use barnabas_metadata::image::ConfigResourceType;
use barnabas_metadata::reserved::REVOCATIONS_RESOURCE;
use barnabas_wire::ErrorCode;

use super::admin::{ConfigChange, Configs, operations};
use super::{Admin, ApiError, Error};

/// The config that keeps the client listeners of a restored cluster closed.
pub(crate) const HOLD_LISTENERS: &str = "barnabas.restore.hold.listeners";

impl Admin {
    /// Returns the cluster-wide dynamic defaults among `names`.
    pub(crate) async fn defaults(&self, names: &[&str]) -> Result<Configs, Error> {
        self.broker_configs(String::new(), ConfigSource::DynamicDefaultBroker, names).await
    }

    /// Returns a broker's own dynamic configs among `names`. Other brokers reject the request.
    pub(crate) async fn overrides(&self, broker: i32, names: &[&str]) -> Result<Configs, Error> {
        self.broker_configs(broker.to_string(), ConfigSource::DynamicBroker, names).await
    }

    /// Whether a broker enforces CRLs, which came in one release with revocations. The client must
    /// be connected to that broker.
    pub(crate) async fn enforces_crls(&self, broker: i32) -> Result<bool, Error> {
        let (broker, any_user) = (broker.to_string(), ["ANONYMOUS".to_owned()]);
        let entries = self.client.describe_entries(REVOCATIONS_RESOURCE, &broker, &any_user);
        match Box::pin(entries).await.map_err(Error::of_request) {
            Err(Error::Rejected(ErrorCode::INVALID_REQUEST)) => Ok(false),
            other => other.map(|_| true),
        }
    }

    async fn broker_configs(
        &self,
        resource_name: String,
        source: ConfigSource,
        names: &[&str],
    ) -> Result<Configs, Error> {
        let (resources, keys) =
            ([resource_name], Vec::from_iter(names.iter().copied().map(str::to_owned)));
        let query = ConfigQuery {
            keys: Some(&keys),
            ..ConfigQuery::new(ConfigResourceType::Broker, &resources)
        };
        let configs = self.client.sorted_configs(query).await.map_err(Error::of_request)?;
        let set = configs.into_iter().filter(|it| it.config_source == source.wire_value());
        Ok(set.filter_map(|it| Some((it.name, it.value?))).collect())
    }

    /// Alters the cluster-wide defaults incrementally.
    pub(crate) async fn set_defaults(
        &self,
        change: &ConfigChange,
    ) -> Result<Result<(), ApiError>, Error> {
        self.set_on_brokers([String::new()].into_iter(), change).await
    }

    /// Checks whether the controller would accept a cluster-wide default, without setting it.
    pub(crate) async fn validate_default(
        &self,
        name: &str,
        value: &str,
    ) -> Result<Result<(), ApiError>, Error> {
        let changes = vec![(String::new(), vec![config_operation(name, Some(value))])];
        let results =
            self.client.alter_configs(ConfigResourceType::Broker.value(), changes, true).await?;
        Ok(results.into_iter().try_for_each(|(_, result)| result.map_err(ApiError::from)))
    }

    /// Alters the configs of the given broker IDs incrementally. Returns the first rejection.
    pub(crate) async fn set_on_brokers(
        &self,
        brokers: impl Iterator<Item = String>,
        change: &ConfigChange,
    ) -> Result<Result<(), ApiError>, Error> {
        let changes = brokers.map(|name| (name, operations(change))).collect();
        let results =
            self.client.alter_configs(ConfigResourceType::Broker.value(), changes, false).await?;
        Ok(results.into_iter().try_for_each(|(_, result)| result.map_err(ApiError::from)))
    }
}
