//! Tenants and user owners, and their forms in config requests and in the metadata log.

mod definition;
pub mod policy;

pub use definition::InvalidTenant;
pub use policy::TopicPolicy;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use crate::record::MetadataRecord;
use crate::reserved::StoredEntry;

/// The config of a tenant's resource that holds [`Tenant::definition`].
pub const DEFINITION_KEY: &str = "definition";
/// The config of a tenant's resource that makes a change conditional on the current definition.
pub const EXPECTED_KEY: &str = "expected";
/// The config of a transactional id's resource: the least idle time at which the id is deleted.
pub const IDLE_MS_KEY: &str = "delete.if.idle.ms";
/// The broker configs that [`TenantOption::AllowBrokerConfigs`] shows. ksqlDB reads them.
pub const VISIBLE_BROKER_CONFIGS: [&str; 4] = [
    "authorizer.class.name",
    "default.replication.factor",
    "delete.topic.enable",
    "num.partitions",
];
/// Maximum tenants per cluster.
pub const TENANTS_MAX: usize = 10_000;

/// A set of principals and names with common limits. Grants no access to topics or groups.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tenant {
    /// Unique in the cluster.
    pub name: Arc<str>,
    /// `User:NAME`, `User:PREFIX*` or `Group:oauth:PROVIDER:NAME`.
    pub principals: Vec<String>,
    /// Prefixes of topics and schema subjects.
    pub topic_prefixes: Vec<String>,
    /// Prefixes of groups and transactional ids.
    pub group_prefixes: Vec<String>,
    /// An absent key is unlimited.
    pub limits: BTreeMap<Limit, u64>,
    /// The rules for topics.
    pub policy: TopicPolicy,
    /// The options that are turned on.
    pub options: BTreeSet<TenantOption>,
}

/// A behavior that is off by default.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TenantOption {
    /// The principals may describe the [`VISIBLE_BROKER_CONFIGS`].
    AllowBrokerConfigs,
    /// At [`Limit::TransactionalIds`], the ids that have been idle longest expire early.
    ExpireTransactionalIds,
}

/// A quantity that can be limited per tenant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Limit {
    /// The number of topics.
    Topics,
    /// The number of partitions.
    Partitions,
    /// The local bytes that retention configs allow.
    StorageBytes,
    /// The remote bytes that retention configs allow.
    RemoteStorageBytes,
    /// The bytes in the logs, before replication.
    StoredBytes,
    /// Produced bytes per second and broker.
    SharedProducerByteRate,
    /// Fetched bytes per second and broker.
    SharedConsumerByteRate,
    /// Request time per broker, in percent of one thread.
    SharedRequestPercentage,
    /// Authenticated connections per broker.
    Connections,
    /// The rate of new producer ids per broker.
    ProducerIdRate,
    /// The number of groups.
    Groups,
    /// The number of transactional ids.
    TransactionalIds,
    /// The number of schemas.
    Schemas,
}

/// The tool or namespace that manages a user. Displays as in DescribeConfigs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UserOwner {
    /// Opaque to the broker.
    pub owner: String,
    /// Whether the user has other credentials or ACLs than when the owner was set. The name may
    /// then belong to a different user.
    pub is_stale: bool,
}

impl Tenant {
    /// The value of a limit, if it is set.
    #[must_use]
    pub fn limit(&self, limit: Limit) -> Option<u64> {
        self.limits.get(&limit).copied()
    }

    /// Whether an option is turned on.
    #[must_use]
    pub fn has(&self, option: TenantOption) -> bool {
        self.options.contains(&option)
    }

    /// The record that creates or replaces this tenant.
    #[must_use]
    pub fn record(&self) -> MetadataRecord {
        StoredEntry::Tenant.record(&self.name, Some(self.definition()))
    }

    /// The record that deletes a tenant.
    #[must_use]
    pub fn removal(name: &str) -> MetadataRecord {
        StoredEntry::Tenant.record(name, None)
    }
}

impl TenantOption {
    /// Every option, in order of declaration.
    pub const ALL: [Self; 2] = [Self::AllowBrokerConfigs, Self::ExpireTransactionalIds];

    /// The name in definitions and the CRD.
    #[must_use]
    pub const fn key(self) -> &'static str {
        match self {
            Self::AllowBrokerConfigs => "allowBrokerConfigs",
            Self::ExpireTransactionalIds => "expireTransactionalIds",
        }
    }
}

impl Limit {
    /// Every limit, in order of declaration.
    pub const ALL: [Self; 13] = [
        Self::Topics,
        Self::Partitions,
        Self::StorageBytes,
        Self::RemoteStorageBytes,
        Self::StoredBytes,
        Self::SharedProducerByteRate,
        Self::SharedConsumerByteRate,
        Self::SharedRequestPercentage,
        Self::Connections,
        Self::ProducerIdRate,
        Self::Groups,
        Self::TransactionalIds,
        Self::Schemas,
    ];

    /// The limits that divide usage to yield a throttle time, and therefore cannot be 0.
    pub const RATES: [Self; 4] = [
        Self::SharedProducerByteRate,
        Self::SharedConsumerByteRate,
        Self::SharedRequestPercentage,
        Self::ProducerIdRate,
    ];

    /// The name in definitions, the CRD, the CLI and metric labels.
    #[must_use]
    pub const fn key(self) -> &'static str {
        match self {
            Self::Topics => "topics",
            Self::Partitions => "partitions",
            Self::StorageBytes => "storageBytes",
            Self::RemoteStorageBytes => "remoteStorageBytes",
            Self::StoredBytes => "storedBytes",
            Self::SharedProducerByteRate => "sharedProducerByteRate",
            Self::SharedConsumerByteRate => "sharedConsumerByteRate",
            Self::SharedRequestPercentage => "sharedRequestPercentage",
            Self::Connections => "connections",
            Self::ProducerIdRate => "producerIdRate",
            Self::Groups => "groups",
            Self::TransactionalIds => "transactionalIds",
            Self::Schemas => "schemas",
        }
    }

    /// The inverse of [`Self::key`].
    #[must_use]
    pub fn from_key(key: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|limit| limit.key() == key)
    }
}

impl UserOwner {
    /// Parses a value of the user owners' resource.
    #[must_use]
    pub fn parse(value: &str) -> Option<Self> {
        let (state, owner) = value.split_once(' ')?;
        Some(Self { owner: owner.to_owned(), is_stale: state != "current" })
    }
}

impl fmt::Display for UserOwner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", if self.is_stale { "stale" } else { "current" }, self.owner)
    }
}

/// Drops the prefixes that another one covers, so that a name matches at most one.
#[must_use]
pub fn disjoint(prefixes: &[String]) -> Vec<&str> {
    let mut sorted: Vec<&str> = prefixes.iter().map(String::as_str).collect();
    sorted.sort_unstable();
    sorted.dedup_by(|later, kept| later.starts_with(*kept));
    sorted
}
