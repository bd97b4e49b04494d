//! Dynamic broker configs, cluster-wide or per broker.

use std::collections::BTreeMap;

use barnabas_wire::api::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use barnabas_wire::api::incremental_alter_configs::{
    AlterConfigsResource, IncrementalAlterConfigsRequest,
};

use super::admin::{ConfigChange, Configs, alterable};
use super::{Admin, ApiError, Error};

/// The config that keeps the client listeners of a restored cluster closed.
pub(crate) const HOLD_LISTENERS: &str = "barnabas.restore.hold.listeners";
/// `ConfigResource.Type` of a broker. An empty name selects the cluster-wide defaults.
const BROKER: i8 = 4;
/// `ConfigSource.DYNAMIC_BROKER_CONFIG`: set for one broker.
const SET_FOR_BROKER: i8 = 2;
/// `ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG`: set for all brokers.
const SET_FOR_ALL: i8 = 3;

impl Admin {
    /// Returns the cluster-wide dynamic defaults among `names`.
    pub(crate) async fn defaults(&self, names: &[&str]) -> Result<Configs, Error> {
        self.broker_configs(String::new(), SET_FOR_ALL, names).await
    }

    /// Returns a broker's own dynamic configs among `names`. Other brokers reject the request.
    pub(crate) async fn overrides(&self, broker: i32, names: &[&str]) -> Result<Configs, Error> {
        self.broker_configs(broker.to_string(), SET_FOR_BROKER, names).await
    }

    async fn broker_configs(
        &self,
        resource_name: String,
        source: i8,
        names: &[&str],
    ) -> Result<Configs, Error> {
        let resource = DescribeConfigsResource {
            resource_type: BROKER,
            resource_name,
            configuration_keys: Some(names.iter().map(|name| (*name).to_owned()).collect()),
        };
        let request = DescribeConfigsRequest {
            resources: vec![resource],
            ..DescribeConfigsRequest::default()
        };
        let mut found = BTreeMap::new();
        for result in self.send(request).await?.results {
            result.error_code.ok().map_err(Error::Rejected)?;
            let set = result.configs.into_iter().filter(|c| c.config_source == source);
            found.extend(set.filter_map(|config| Some((config.name, config.value?))));
        }
        Ok(found)
    }

    /// Alters the cluster-wide defaults incrementally.
    pub(crate) async fn set_defaults(
        &self,
        change: &ConfigChange,
    ) -> Result<Result<(), ApiError>, Error> {
        self.set_on_brokers([String::new()].into_iter(), change).await
    }

    /// Alters the configs of the given broker IDs incrementally. Returns the first rejection.
    pub(crate) async fn set_on_brokers(
        &self,
        brokers: impl Iterator<Item = String>,
        change: &ConfigChange,
    ) -> Result<Result<(), ApiError>, Error> {
        let resource = |resource_name: String| AlterConfigsResource {
            resource_type: BROKER,
            resource_name,
            configs: change.iter().map(alterable).collect(),
        };
        let resources = brokers.map(resource).collect();
        let request = IncrementalAlterConfigsRequest { resources, validate_only: false };
        let response = self.send(request).await?;
        let results = response
            .responses
            .into_iter()
            .map(|result| ApiError::check(result.error_code, result.error_message));
        Ok(results.collect())
    }
}
