//! The part of a link that users edit.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// A source, and what to copy from it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct LinkDefinition {
    /// Brokers of the source, as `HOST:PORT`.
    pub bootstrap: Vec<String>,
    /// A name in the brokers' credentials directory. `None` connects in plaintext.
    pub credentials: Option<String>,
    /// The topics to copy.
    pub topics: Selection,
    /// The groups whose offsets are copied. Unlike other selections, an empty one includes all.
    pub groups: Selection,
    /// Patterns of the topics whose copies follow the source's log start offset.
    pub follow_log_start: Vec<String>,
    /// Topic configs that take precedence over the source's.
    pub topic_config: BTreeMap<String, String>,
    /// For new copies. `None` uses this cluster's default.
    pub replication_factor: Option<i16>,
    /// The maximum fetch rate of each broker.
    pub throttle_bytes_per_second: Option<u64>,
    /// How long the source's end offsets must be unchanged before a promotion.
    pub quiet_period_ms: i64,
    /// Accepted config changes that keep less data, as `PATTERN:KEY=VALUE`, verified first copies,
    /// as `PATTERN:compaction=verified`, and groups, as `PATTERN:position=lost`.
    pub approvals: Vec<String>,
    /// Has no effect once a cut-over has begun.
    pub state: DesiredState,
    /// The Kubernetes resource that manages the link, as `NAMESPACE/NAME`.
    pub owner: Option<String>,
}

/// A set of names, given by patterns in which `*` matches any text.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Selection {
    /// An empty list selects nothing.
    pub include: Vec<String>,
    /// Takes precedence over `include`.
    pub exclude: Vec<String>,
}

/// The state that the user requests.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum DesiredState {
    /// Copy records.
    #[default]
    Mirroring,
    /// Copy nothing, and keep the topics read-only.
    Paused,
    /// Make the topics writable once the copy is complete.
    Promoted,
    /// Make the topics writable now.
    FailedOver,
}

impl Default for LinkDefinition {
    fn default() -> Self {
        Self {
            bootstrap: Vec::new(),
            credentials: None,
            topics: Selection::default(),
            groups: Selection::default(),
            follow_log_start: Vec::new(),
            topic_config: BTreeMap::new(),
            replication_factor: None,
            throttle_bytes_per_second: None,
            quiet_period_ms: 10_000,
            approvals: Vec::new(),
            state: DesiredState::Mirroring,
            owner: None,
        }
    }
}
