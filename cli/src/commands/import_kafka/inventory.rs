//! Reads the state that an import copies or compares.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_client::cluster::{ClientError, ConfigQuery, Metadata, QuotaEntity, Quotas};
use barnabas_metadata::image::ConfigResourceType;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::ListConfigResourcesRequest;
use barnabas_wire::api::describe_user_scram_credentials::CredentialInfo;

use crate::admin::acls::{self, Acl, Filter};
use crate::admin::groups;
use crate::cluster::Cluster;
use crate::error::{Error, Rejection, Result};
use crate::output::progress::{READS, run_all};

/// Values of `ConfigEntry.ConfigSource`.
const TOPIC_CONFIG: i8 = 1;
const DEFAULT_CONFIG: i8 = 5;
const GROUP_CONFIG: i8 = 8;
/// Topics or groups per DescribeConfigs request.
const BATCH: usize = 200;

pub(super) type Configs = BTreeMap<String, String>;

/// The access rules, topics and group configs of a cluster.
#[derive(Clone, Debug, Default)]
pub(super) struct Inventory {
    pub has_authorizer: bool,
    /// Whether the host of an ACL can be a CIDR range.
    pub supports_ranges: bool,
    pub acls: BTreeSet<Acl>,
    /// The SCRAM users.
    pub users: BTreeMap<String, Vec<CredentialInfo>>,
    pub quotas: BTreeMap<QuotaEntity, Quotas>,
    /// The topics, except internal ones.
    pub topics: BTreeMap<String, Topic>,
    pub groups: BTreeMap<String, Configs>,
    /// The configs that any broker sets. `None` is a hidden value.
    pub broker_configs: BTreeSet<(String, Option<String>)>,
    /// What the cluster has no API for.
    pub unreadable: Vec<&'static str>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Topic {
    pub partitions: i32,
    pub replicas: i16,
    /// The topic's own configs, without the brokers' defaults.
    pub configs: Configs,
}

impl Inventory {
    pub(super) async fn read(cluster: &Cluster) -> Result<Self> {
        let mut found = Self::default();
        match Filter::default().find(cluster).await {
            Ok(acls) => (found.has_authorizer, found.acls) = (true, acls.into_iter().collect()),
            Err(Error::Rejected(it)) if it.code == ErrorCode::SECURITY_DISABLED => {}
            Err(error) => return Err(error),
        }
        found.supports_ranges = acls::supports_ranges(cluster).await?;
        let users = found.if_supported("SCRAM users", cluster.scram_credentials(&[]).await)?;
        found.users = users.into_iter().collect();
        found.quotas = found.if_supported("quotas", cluster.quotas(None).await)?;
        let metadata = cluster.metadata(None).await?;
        found.topics = Box::pin(topics(cluster, &metadata)).await?;
        let groups = Box::pin(group_ids(cluster)).await?;
        found.groups = own_configs(cluster, ConfigResourceType::Group, &groups).await?;
        for id in metadata.brokers.keys() {
            let names = [id.to_string()];
            let query = ConfigQuery::new(ConfigResourceType::Broker, &names);
            let configs = cluster.sorted_configs(query).await;
            let configs = configs.map_err(|it| it.about(format!("configs of broker {id}")))?;
            let set = configs.into_iter().filter(|it| it.config_source != DEFAULT_CONFIG);
            found.broker_configs.extend(set.map(|it| (it.name, it.value)));
        }
        Ok(found)
    }

    /// The values that the brokers set for a config, also for single listeners.
    pub(super) fn broker_values(&self, name: &str) -> BTreeSet<Option<&str>> {
        let configs = self.broker_configs.iter().filter(|(key, _)| key.ends_with(name));
        configs.map(|(_, value)| value.as_deref().map(str::trim)).collect()
    }

    /// Whether a broker sets a config to a hidden value, or to another one than `usual`.
    pub(super) fn overrides(&self, name: &str, usual: &[&str]) -> bool {
        let is_usual = |value: &str| usual.iter().any(|it| it.eq_ignore_ascii_case(value));
        self.broker_values(name).into_iter().any(|value| !value.is_some_and(is_usual))
    }

    /// The principals that have an ACL, a password or a quota.
    pub(super) fn principals(&self) -> BTreeSet<String> {
        let with_quota = self.quotas.keys().filter_map(|entity| entity.get("user")?.as_ref());
        let users = self.users.keys().chain(with_quota).map(|name| format!("User:{name}"));
        users.chain(self.acls.iter().map(|acl| acl.principal.clone())).collect()
    }

    fn if_supported<T: Default>(
        &mut self,
        what: &'static str,
        result: std::result::Result<T, ClientError>,
    ) -> Result<T> {
        if result.as_ref().is_err_and(is_unsupported) {
            self.unreadable.push(what);
            return Ok(T::default());
        }
        Ok(result?)
    }
}

fn is_unsupported(error: &ClientError) -> bool {
    matches!(error, ClientError::Unsupported { .. })
        || error.code() == Some(ErrorCode::UNSUPPORTED_VERSION)
}

async fn topics(cluster: &Cluster, metadata: &Metadata) -> Result<BTreeMap<String, Topic>> {
    let names = metadata.topics.iter().filter(|(name, it)| !it.is_internal && !is_reserved(name));
    let names: Vec<String> = names.map(|(name, _)| name.clone()).collect();
    let mut configs = own_configs(cluster, ConfigResourceType::Topic, &names).await?;
    let mut topics = BTreeMap::new();
    for name in names {
        let partitions = &metadata.topic(&name)?.partitions;
        // A partition that is being reassigned has additional replicas.
        let replicas = partitions.iter().map(|it| it.replica_nodes.len()).min().unwrap_or(1);
        let topic = Topic {
            partitions: i32::try_from(partitions.len()).unwrap_or(i32::MAX),
            replicas: i16::try_from(replicas).unwrap_or(i16::MAX),
            configs: configs.remove(&name).unwrap_or_default(),
        };
        topics.insert(name, topic);
    }
    Ok(topics)
}

/// Brokers do not mark all of their own topics as internal.
fn is_reserved(topic: &str) -> bool {
    ["__remote_log_metadata", barnabas_client::cluster::PROBE_TOPIC].contains(&topic)
}

/// The groups that may have configs.
pub(crate) async fn group_ids(cluster: &Cluster) -> Result<Vec<String>> {
    let resource_types = vec![ConfigResourceType::Group.value()];
    let request = ListConfigResourcesRequest { resource_types };
    match cluster.send_in(&cluster.controller().await?, 1, 1, request).await {
        Ok(response) => {
            Rejection::check("group configs", response.error_code, None)?;
            Ok(response.config_resources.into_iter().map(|it| it.resource_name).collect())
        }
        Err(error) if !is_unsupported(&error) => Err(error.into()),
        // Kafka 4.0 has group configs, but cannot list them.
        Err(_) if cluster.feature_level("group.version").await? > 0 => {
            Ok(groups::list_all(cluster).await?.into_keys().collect())
        }
        Err(_) => Ok(Vec::new()),
    }
}

/// The configs that are set on the topics or groups themselves. Omits those that have none.
async fn own_configs(
    cluster: &Cluster,
    resource_type: ConfigResourceType,
    names: &[String],
) -> Result<BTreeMap<String, Configs>> {
    let requests = names.chunks(BATCH).map(|names| async move {
        Ok(Box::pin(cluster.describe_configs(ConfigQuery::new(resource_type, names))).await?)
    });
    let responses = run_all("config requests", READS, requests).await?;
    let mut found: BTreeMap<String, Configs> = BTreeMap::new();
    for (name, configs) in responses.into_iter().flatten() {
        for config in configs? {
            if [TOPIC_CONFIG, GROUP_CONFIG].contains(&config.config_source)
                && let Some(value) = config.value
            {
                found.entry(name.clone()).or_default().insert(config.name, value);
            }
        }
    }
    Ok(found)
}
