//! The feature levels of a cluster.

pub use barnabas_metadata::feature::{METADATA_VERSION, MetadataVersion, SHARE_VERSION};
pub use barnabas_metadata::{EXTENSIONS_FEATURE, EXTENSIONS_LEVEL, FORMAT_FEATURE};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Whether the brokers use features that Apache Kafka lacks, such as tenants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Extensions {
    /// Tenants are enforced, and links run.
    Enabled,
    /// Apache Kafka nodes can join the cluster.
    Disabled,
}

/// The cluster's `metadata.version`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MetadataVersionStatus {
    /// The version in effect.
    pub current: String,
    /// The highest version that all nodes support, if it is higher than the current one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub available: Option<String>,
}
