//! The object that reserves a prefix for one cluster.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

/// The content of `cluster.json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Claim {
    /// The owner of the prefix. Never changes.
    pub cluster_id: String,
    /// A random id that the owner's brokers keep in their log directories. Never changes.
    pub token: String,
    /// Ids of topics and broker incarnations from the owner's metadata, by which a new broker
    /// recognizes the claim. A cluster that was formatted with the same cluster id has none.
    pub fingerprint: BTreeSet<String>,
    /// The metadata offset of the fingerprint, so that a lagging broker does not replace it.
    pub metadata_offset: i64,
}

/// The prefix belongs to another cluster.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ClaimError {
    /// The cluster ids differ.
    #[error("the bucket prefix belongs to cluster {0}; give this cluster a prefix of its own")]
    OtherCluster(String),
    /// The cluster ids are equal, but neither the token nor the fingerprint matches.
    #[error(
        "the bucket prefix belongs to another cluster that also has the id {0}; give this cluster \
         a prefix of its own"
    )]
    SameId(String),
}

impl Claim {
    /// Checks that a cluster owns the prefix. `is_known` tells whether it has a token or id.
    pub fn verify(
        &self,
        cluster_id: &str,
        is_known: impl Fn(&str) -> bool,
    ) -> Result<(), ClaimError> {
        if self.cluster_id != cluster_id {
            Err(ClaimError::OtherCluster(self.cluster_id.clone()))
        } else if is_known(&self.token) || self.fingerprint.iter().any(|id| is_known(id)) {
            Ok(())
        } else {
            Err(ClaimError::SameId(self.cluster_id.clone()))
        }
    }

    /// Whether this claim should replace the `stored` claim of the same cluster.
    pub fn supersedes(&self, stored: &Self) -> bool {
        self.metadata_offset > stored.metadata_offset && self.fingerprint != stored.fingerprint
    }
}
