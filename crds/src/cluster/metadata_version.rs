//! The status of the `metadata.version` feature.

pub use barnabas_metadata::FormatVersion;
pub use barnabas_metadata::feature::{METADATA_VERSION, MetadataVersion, SHARE_VERSION};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The cluster's `metadata.version`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MetadataVersionStatus {
    /// The version in effect.
    pub current: String,
    /// The highest version that all nodes support, if it is higher than the current one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub available: Option<String>,
}
