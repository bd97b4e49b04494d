//! DescribeConfigs and IncrementalAlterConfigs.

use barnabas_metadata::image::ConfigResourceType;
use barnabas_wire::api::describe_configs::{
    DescribeConfigsResource, DescribeConfigsResourceResult,
};
use barnabas_wire::api::incremental_alter_configs::{AlterConfigsResource, AlterableConfig};
use barnabas_wire::api::{DescribeConfigsRequest, IncrementalAlterConfigsRequest};

use super::{Outcomes, outcome};
use crate::cluster::Client;
use crate::cluster::error::Result;

/// Values of `AlterConfigOp.OpType`.
const SET: i8 = 0;
const DELETE: i8 = 1;

/// Selects the configs of [`Client::describe_configs`].
#[derive(Clone, Copy, Debug)]
pub struct ConfigQuery<'a> {
    /// The type of all resources.
    pub resource_type: ConfigResourceType,
    /// The resources. An empty broker name selects the cluster-wide defaults.
    pub names: &'a [String],
    /// The configs, or `None` for all.
    pub keys: Option<&'a [String]>,
    /// Whether to list every setting that applies to a config.
    pub with_synonyms: bool,
}

impl<'a> ConfigQuery<'a> {
    /// Selects all configs, without synonyms.
    #[must_use]
    pub fn new(resource_type: ConfigResourceType, names: &'a [String]) -> Self {
        Self { resource_type, names, keys: None, with_synonyms: false }
    }
}

impl Client {
    /// Returns the configs of each resource, including defaults.
    pub async fn describe_configs(
        &self,
        query: ConfigQuery<'_>,
    ) -> Result<Outcomes<Vec<DescribeConfigsResourceResult>>> {
        let mut request = describe_request(query.resource_type.value(), query.names, query.keys);
        request.include_synonyms = query.with_synonyms;
        let results = self.boxed_admin(request).await?.results.into_iter();
        Ok(results
            .map(|it| outcome(it.resource_name, it.error_code, it.error_message, it.configs))
            .collect())
    }

    /// Returns the configs of the queried resources, sorted by name. Fails if any is rejected.
    pub async fn sorted_configs(
        &self,
        query: ConfigQuery<'_>,
    ) -> Result<Vec<DescribeConfigsResourceResult>> {
        let mut configs = Vec::new();
        for (_, result) in self.describe_configs(query).await? {
            configs.extend(result?);
        }
        configs.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(configs)
    }

    /// Applies [operations](config_operation) to each named resource. `resource_type` is the value
    /// of a [`ConfigResourceType`], or of an extension such as tenants.
    pub async fn alter_configs(
        &self,
        resource_type: i8,
        changes: Vec<(String, Vec<AlterableConfig>)>,
        validate_only: bool,
    ) -> Result<Outcomes> {
        let request = alter_request(resource_type, changes);
        let request = IncrementalAlterConfigsRequest { validate_only, ..request };
        let results = self.boxed_admin(request).await?.responses.into_iter();
        Ok(results
            .map(|it| outcome(it.resource_name, it.error_code, it.error_message, ()))
            .collect())
    }
}

/// Builds the operation that sets a config, or resets it to its default if `value` is `None`.
#[must_use]
pub fn config_operation(name: &str, value: Option<&str>) -> AlterableConfig {
    AlterableConfig {
        name: name.to_owned(),
        config_operation: if value.is_some() { SET } else { DELETE },
        value: value.map(str::to_owned),
    }
}

pub(in crate::cluster) fn describe_request(
    resource_type: i8,
    names: &[String],
    keys: Option<&[String]>,
) -> DescribeConfigsRequest {
    let resources = names.iter().map(|name| DescribeConfigsResource {
        resource_type,
        resource_name: name.clone(),
        configuration_keys: keys.map(<[String]>::to_vec),
    });
    DescribeConfigsRequest { resources: resources.collect(), ..Default::default() }
}

pub(in crate::cluster) fn alter_request(
    resource_type: i8,
    changes: Vec<(String, Vec<AlterableConfig>)>,
) -> IncrementalAlterConfigsRequest {
    let resources = changes.into_iter().map(|(resource_name, configs)| AlterConfigsResource {
        resource_type,
        resource_name,
        configs,
    });
    IncrementalAlterConfigsRequest { resources: resources.collect(), validate_only: false }
}
