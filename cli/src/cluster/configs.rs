//! Configs of topics, brokers and groups.

use std::fmt::{self, Display, Formatter};

use barnabas_client::cluster::{ConfigQuery, config_operation};
use barnabas_metadata::image::ConfigResourceType;
use barnabas_wire::api::describe_configs::DescribeConfigsResourceResult;
use barnabas_wire::api::incremental_alter_configs::AlterableConfig;
use clap::ValueEnum;

use super::Cluster;
use crate::error::{Error, Result};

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
    fn resource_type(self) -> ConfigResourceType {
        match self {
            Self::Topic => ConfigResourceType::Topic,
            Self::Broker => ConfigResourceType::Broker,
            Self::Group => ConfigResourceType::Group,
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
        target.validate_broker_id()?;
        let names = [target.wire_name()];
        let query = ConfigQuery::new(target.kind.resource_type(), &names);
        Ok(self.sorted_configs(query).await.map_err(|it| it.about(target))?)
    }

    /// Alters configs, or only validates the change if `dry_run` is set.
    pub(crate) async fn change_configs(
        &self,
        target: &Resource,
        change: &ConfigChange,
        dry_run: bool,
    ) -> Result<()> {
        target.validate_broker_id()?;
        let changes = vec![(target.wire_name(), change.operations())];
        for (_, result) in
            self.alter_configs(target.kind.resource_type().value(), changes, dry_run).await?
        {
            result.map_err(|it| it.about(target))?;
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
