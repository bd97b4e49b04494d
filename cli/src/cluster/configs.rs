//! Configs of topics, brokers and groups.

use std::fmt::{self, Display, Formatter};

use barnabas_client::cluster::config_operation;
use barnabas_wire::api::describe_configs::{
    DescribeConfigsResource, DescribeConfigsResourceResult,
};
use barnabas_wire::api::incremental_alter_configs::{AlterConfigsResource, AlterableConfig};
use barnabas_wire::api::{DescribeConfigsRequest, IncrementalAlterConfigsRequest};
use clap::ValueEnum;

use super::Cluster;
use crate::error::{Error, Rejection, Result};

/// A config resource type.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum ResourceKind {
    /// A topic.
    Topic,
    /// A broker ID, or `default` for the cluster-wide defaults.
    Broker,
    /// A consumer group.
    Group,
}

/// A config resource.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Resource {
    pub kind: ResourceKind,
    pub name: String,
}

/// An incremental config update.
#[derive(Clone, Debug, Default)]
pub(crate) struct ConfigChange {
    /// New values by name.
    pub set: Vec<(String, String)>,
    /// Configs to reset to their defaults.
    pub unset: Vec<String>,
}

impl ResourceKind {
    /// `ConfigResource.Type`.
    fn code(self) -> i8 {
        match self {
            Self::Topic => 2,
            Self::Broker => 4,
            Self::Group => 32,
        }
    }
}

impl Resource {
    /// Returns the ID if the resource is a single broker. Fails if the ID is malformed.
    fn validate_broker_id(&self) -> Result<Option<i32>> {
        if self.kind != ResourceKind::Broker || self.name == "default" {
            return Ok(None);
        }
        let malformed =
            |_| Error::Usage(format!("invalid broker {}: expected an ID or `default`", self.name));
        self.name.parse().map(Some).map_err(malformed)
    }

    /// The resource name in requests. An empty name selects the cluster-wide defaults.
    fn wire_name(&self) -> String {
        let is_default = self.kind == ResourceKind::Broker && self.name == "default";
        if is_default { String::new() } else { self.name.clone() }
    }
}

impl Display for Resource {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let kind = match self.kind {
            ResourceKind::Topic => "topic",
            ResourceKind::Broker => "broker",
            ResourceKind::Group => "group",
        };
        write!(f, "{kind} {}", self.name)
    }
}

impl ConfigChange {
    pub(crate) fn is_empty(&self) -> bool {
        self.set.is_empty() && self.unset.is_empty()
    }

    fn operations(&self) -> Vec<AlterableConfig> {
        let set = self.set.iter().map(|(name, value)| config_operation(name, Some(value)));
        set.chain(self.unset.iter().map(|name| config_operation(name, None))).collect()
    }
}

impl Cluster {
    /// Returns all configs of a resource, including defaults.
    pub(crate) async fn configs(
        &self,
        target: &Resource,
    ) -> Result<Vec<DescribeConfigsResourceResult>> {
        let resource = DescribeConfigsResource {
            resource_type: target.kind.code(),
            resource_name: target.wire_name(),
            configuration_keys: None,
        };
        let request = DescribeConfigsRequest {
            resources: vec![resource],
            ..DescribeConfigsRequest::default()
        };
        target.validate_broker_id()?;
        let response = self.admin(request).await?;
        let mut configs = Vec::new();
        for result in response.results {
            Rejection::check(target, result.error_code, result.error_message)?;
            configs.extend(result.configs);
        }
        configs.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(configs)
    }

    /// Alters configs, or only validates the change if `dry_run` is set.
    pub(crate) async fn change_configs(
        &self,
        target: &Resource,
        change: &ConfigChange,
        dry_run: bool,
    ) -> Result<()> {
        let resource = AlterConfigsResource {
            resource_type: target.kind.code(),
            resource_name: target.wire_name(),
            configs: change.operations(),
        };
        let request =
            IncrementalAlterConfigsRequest { resources: vec![resource], validate_only: dry_run };
        target.validate_broker_id()?;
        let response = self.admin(request).await?;
        for result in response.responses {
            Rejection::check(target, result.error_code, result.error_message)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SET: i8 = 0;
    const DELETE: i8 = 1;

    #[test]
    fn broker_name_is_an_id_or_default() {
        let broker = |name: &str| Resource { kind: ResourceKind::Broker, name: name.to_owned() };
        assert_eq!(broker("2").validate_broker_id().unwrap(), Some(2));
        assert_eq!(broker("default").validate_broker_id().unwrap(), None);
        assert_eq!(broker("default").wire_name(), "");
        assert_eq!(broker("b-2").validate_broker_id().unwrap_err().exit_code(), 2);
    }

    #[test]
    fn change_maps_to_set_and_delete() {
        let set = vec![("a".to_owned(), "1".to_owned())];
        let operations = ConfigChange { set, unset: vec!["b".to_owned()] }.operations();
        let shown: Vec<_> = operations
            .iter()
            .map(|one| (one.name.as_str(), one.config_operation, one.value.as_deref()))
            .collect();
        assert_eq!(shown, [("a", SET, Some("1")), ("b", DELETE, None)]);
    }
}
