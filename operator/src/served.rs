//! What a cluster's nodes offer to clients, which an edit changes only as far as it has run.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_crds::KafkaCluster;
use barnabas_crds::cluster::{AnonymousAccess, HttpApi, Listener, Role};
use barnabas_crds::config::defaults::with_defaults;
use barnabas_metadata::machines::Machines;

/// Broker IDs by node pool.
pub(crate) type Pools = BTreeMap<String, BTreeSet<i32>>;

/// The cluster controller derives this from the cluster's objects in each reconciliation.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Served {
    /// The listeners that clients can be sent to, in the order of the spec.
    pub listeners: Vec<Listener>,
    /// The HTTP APIs that all brokers have.
    pub http_apis: Vec<HttpApi>,
    /// The existing brokers, except those that are cordoned for their removal.
    pub pools: Pools,
    /// The brokers that are cordoned for a drain.
    pub drained: BTreeSet<i32>,
    /// The brokers that share a Kubernetes node.
    pub machines: Machines,
    /// Whether all nodes have `anonymousAccess: Limited`.
    pub limits_anonymous: bool,
    pub defaults: TopicDefaults,
    pub admitted: AdmittedSettings,
}

/// The settings of new pods, which a rolling update may not have brought to all nodes yet.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct AdmittedSettings {
    pub listeners: Vec<Listener>,
    /// Whether listeners without authentication are exempt from ACLs.
    pub trusts_anonymous: bool,
    pub has_registry: bool,
    pub has_bucket: bool,
    /// The keys of `spec.config`.
    pub config_names: Vec<String>,
}

/// The brokers' defaults for new topics.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct TopicDefaults {
    /// `num.partitions`.
    pub partitions: i32,
    /// `default.replication.factor`.
    pub replicas: i16,
}

impl Served {
    /// What the cluster would serve if it ran its spec.
    pub(crate) fn requested(cluster: &KafkaCluster) -> Self {
        let spec = &cluster.spec;
        let pools = requested_pools(cluster);
        let brokers = pools.values().map(BTreeSet::len).sum::<usize>();
        let brokers = i32::try_from(brokers).unwrap_or(i32::MAX);
        Self {
            listeners: spec.listeners.clone(),
            http_apis: spec.http_apis(),
            pools,
            drained: cluster.drained(),
            machines: Machines::default(),
            limits_anonymous: spec.effective_anonymous_access() == Some(AnonymousAccess::Limited),
            defaults: TopicDefaults::for_spec(&spec.broker_configs(), brokers),
            admitted: AdmittedSettings {
                listeners: spec.listeners.clone(),
                trusts_anonymous: spec
                    .effective_authorization()
                    .is_none_or(|it| it.trusts_anonymous()),
                has_registry: spec.schema_registry.is_some(),
                has_bucket: spec.tiered_storage.is_some(),
                config_names: spec.config.keys().cloned().collect(),
            },
        }
    }
}

impl TopicDefaults {
    /// The defaults that result from the user's `configs` in a cluster of this size.
    pub(crate) fn for_spec(configs: &BTreeMap<String, String>, brokers: i32) -> Self {
        let configs = with_defaults(configs, brokers);
        Self::read(|name| configs.get(name).map(String::as_str))
    }

    /// Reads the defaults from a broker's configs.
    pub(crate) fn read<'a>(config: impl Fn(&str) -> Option<&'a str>) -> Self {
        let partitions = config("num.partitions").and_then(|it| it.parse().ok());
        let replicas = config("default.replication.factor").and_then(|it| it.parse().ok());
        Self { partitions: partitions.unwrap_or(1), replicas: replicas.unwrap_or(1) }
    }
}

/// The brokers in a cluster's spec.
pub(crate) fn requested_pools(cluster: &KafkaCluster) -> Pools {
    let pools = cluster.spec.node_pools.iter().filter(|pool| pool.roles.contains(&Role::Broker));
    let pools = pools.map(|pool| {
        let ids = pool.first_node_id..pool.first_node_id.saturating_add(pool.replicas);
        (pool.name.clone(), ids.collect())
    });
    pools.collect()
}
