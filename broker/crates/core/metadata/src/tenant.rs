//! Tenants and user owners, and their forms in config requests and in the metadata log.
//!
//! Both are stored as configs of broker resources with negative ids, which Apache Kafka and earlier
//! releases replay, keep and never show to clients.

mod definition;
pub mod policy;

pub use definition::InvalidTenant;
pub use policy::TopicPolicy;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use crate::record::{ConfigRecord, MetadataRecord};

/// The config resource type of a tenant.
pub const TENANT_RESOURCE: i8 = 64;
/// The type of the unnamed config resource whose keys are users and whose values are their owners.
pub const USER_OWNERS_RESOURCE: i8 = 65;
/// The read-only config resource type of a tenant's usage.
pub const TENANT_USAGE_RESOURCE: i8 = 66;
/// The config of a [`TENANT_RESOURCE`] that holds [`Tenant::definition`].
pub const DEFINITION_KEY: &str = "definition";
/// The config of a [`TENANT_RESOURCE`] that makes a change conditional on the current definition.
pub const EXPECTED_KEY: &str = "expected";
/// Maximum tenants per cluster.
pub const TENANTS_MAX: usize = 10_000;

/// `ConfigResource.Type.BROKER`.
const BROKER_RESOURCE: i8 = 4;
/// Release 0.3.0 copies all configs of a resource for each record that it replays, so entries are
/// spread over this many resources. Part of the stored format.
const SHARDS: u64 = 4_096;
/// The negated id of the first of those resources.
const FIRST_SHARD: u64 = 1_000;

/// A set of principals and names with common limits. Grants no access.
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

/// A kind of entry in the reserved broker resources.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StoredEntry {
    /// A tenant's definition, by tenant name.
    Tenant,
    /// A user's owner, by user name.
    UserOwner,
    /// A user's console sign-outs, by an opaque id of the user.
    SignOuts,
    /// State of cluster links.
    Link(LinkEntry),
}

/// A kind of [`StoredEntry::Link`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LinkEntry {
    /// A link, by name.
    Link,
    /// A linked topic, by id.
    Topic,
    /// Some cut-over points, by topic id and sequence number.
    Cutovers,
    /// The lowest producer id to assign. Has no name.
    ProducerIdFloor,
}

impl Tenant {
    /// The value of a limit, if it is set.
    #[must_use]
    pub fn limit(&self, limit: Limit) -> Option<u64> {
        self.limits.get(&limit).copied()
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
    /// Parses a value of [`USER_OWNERS_RESOURCE`].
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

impl StoredEntry {
    /// The kind and name of the entry that `record` changes, if any.
    #[must_use]
    pub fn of(record: &ConfigRecord) -> Option<(Self, &str)> {
        if record.resource_type != BROKER_RESOURCE || !record.resource_name.starts_with('-') {
            return None;
        }
        let links =
            [LinkEntry::Link, LinkEntry::Topic, LinkEntry::Cutovers, LinkEntry::ProducerIdFloor];
        [Self::Tenant, Self::UserOwner, Self::SignOuts]
            .into_iter()
            .chain(links.map(Self::Link))
            .find_map(|kind| Some((kind, record.name.strip_prefix(kind.prefix())?)))
    }

    pub(crate) fn record(self, name: &str, value: Option<String>) -> MetadataRecord {
        MetadataRecord::Config(ConfigRecord {
            resource_type: BROKER_RESOURCE,
            resource_name: format!("-{}", FIRST_SHARD + digest(name.as_bytes()) % SHARDS),
            name: format!("{}{name}", self.prefix()),
            value,
        })
    }

    fn prefix(self) -> &'static str {
        match self {
            Self::Tenant => "barnabas.tenant.",
            Self::UserOwner => "barnabas.owner.",
            Self::SignOuts => "barnabas.signouts.",
            Self::Link(LinkEntry::Link) => "barnabas.link.state.",
            Self::Link(LinkEntry::Topic) => "barnabas.link.topic.",
            Self::Link(LinkEntry::Cutovers) => "barnabas.link.cutovers.",
            Self::Link(LinkEntry::ProducerIdFloor) => "barnabas.link.producer.id.floor",
        }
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

/// 64-bit FNV-1a. Part of the stored format.
pub(crate) fn digest(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
        (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3)
    })
}
