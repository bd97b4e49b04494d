//! The metadata image: what the cluster looks like at one offset of the metadata log.
//!
//! An image is immutable once published. Its maps are persistent trees, so that cloning one is
//! a few reference counts and changing one topic copies a path of the tree, not the tree
//! (Kafka: `org.apache.kafka.image.MetadataImage`, which copies whole maps).

mod acl_filter;
mod acls;
mod cluster;
mod configs;
mod delta;
mod error;
mod features;
mod links;
mod loader;
mod offline_dir;
mod partition;
mod producer_ids;
mod publication;
mod quotas;
mod revocations;
mod scram;
mod sign_outs;
mod snapshot;
mod tenants;
mod tokens;
mod topics;
mod user_owners;

#[cfg(test)]
mod tests;

pub use acl_filter::AclFilter;
pub use acls::{AclChanges, AclsImage};
pub use cluster::{BrokerImage, ClusterImage, ControllerImage};
pub use configs::{ConfigResource, ConfigResourceType, ConfigsImage, ResourceConfigs};
pub use delta::{Delta, ImageChanges, TopicChange};
pub use error::ReplayError;
pub use features::FeaturesImage;
pub use links::LinksImage;
pub use loader::{LoadError, Loader, PublishedImage};
pub use offline_dir::{REMOVED_DIR, toggle_unavailable};
pub use partition::{LeaderRecoveryState, NO_LEADER, PartitionImage};
pub use producer_ids::ProducerIdsImage;
pub use publication::PublicationQueue;
pub use quotas::{QuotaEntity, QuotasImage};
pub use revocations::RevocationsImage;
pub use scram::ScramImage;
pub use sign_outs::{SignOut, SignOutsImage};
pub use tenants::TenantsImage;
pub use tokens::TokensImage;
pub use topics::{SCHEMAS_TOPIC, TopicImage, TopicsImage, is_always_durable, is_internal};
pub use user_owners::UserOwnersImage;

/// The metadata of the whole cluster at one offset.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Image {
    /// The position of this image in the metadata log.
    pub provenance: Provenance,
    /// Finalized feature levels.
    pub features: FeaturesImage,
    /// Registered brokers and controllers.
    pub cluster: ClusterImage,
    /// Topics and their partitions.
    pub topics: TopicsImage,
    /// Dynamic configs of every resource.
    pub configs: ConfigsImage,
    /// Tenants. Stored as configs, but not part of `configs`.
    pub tenants: TenantsImage,
    /// The owners of users, stored like tenants.
    pub user_owners: UserOwnersImage,
    /// Cluster links, stored like tenants.
    pub links: LinksImage,
    /// Console sign-outs, stored like tenants.
    pub sign_outs: SignOutsImage,
    /// Users' revocations, stored like tenants.
    pub revocations: RevocationsImage,
    /// Client quotas.
    pub quotas: QuotasImage,
    /// The next block of producer ids.
    pub producer_ids: ProducerIdsImage,
    /// Access control entries.
    pub acls: AclsImage,
    /// SCRAM credentials.
    pub scram: ScramImage,
    /// Delegation tokens.
    pub tokens: TokensImage,
}

/// The last batch of the metadata log that an image contains.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Provenance {
    /// Offset of the last record, -1 when nothing was read.
    pub offset: i64,
    /// Leader epoch of the last record, -1 when nothing was read.
    pub epoch: i32,
    /// Append time of the last batch in milliseconds, -1 when nothing was read.
    pub last_contained_log_timestamp: i64,
}

impl Default for Provenance {
    fn default() -> Self {
        Self { offset: -1, epoch: -1, last_contained_log_timestamp: -1 }
    }
}

impl Provenance {
    /// The offset after the last record, which identifies a snapshot of this image.
    #[must_use]
    pub fn end_offset(&self) -> i64 {
        self.offset + 1
    }
}
