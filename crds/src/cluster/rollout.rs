//! Canary rollouts and their reports.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How a change is verified on a canary before it reaches the other nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Rollout {
    /// How long the canary must stay healthy before the rollout continues. Defaults to 15.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 604_800))]
    pub soak_seconds: Option<i32>,
    /// How long clients may have a replaced broker's old address. Its leadership, the next restart
    /// and evictions wait this long. Defaults to the operator's setting, normally 60.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 3600))]
    pub client_dns_cache_seconds: Option<i32>,
    /// How long the canary may take to start and rejoin the ISRs. Defaults to 600.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 10, max = 604_800))]
    pub progress_deadline_seconds: Option<i32>,
    /// Whether a failed canary is restored to the last good revision. If false, the rollout only
    /// stops. Defaults to true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub auto_rollback: Option<bool>,
    /// How many nodes restart at once after the canary. With `Rack`, a whole rack does if a
    /// majority of the voters remains and no partition has two replicas in it. Defaults to `Node`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "RestartUnit")]
    pub restart_by: Option<RestartUnit>,
}

/// The nodes that restart together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum RestartUnit {
    /// One node.
    Node,
    /// The nodes of one rack where that is safe, and otherwise one node.
    Rack,
}

/// The progress of the current rollout, or the report of the last one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RolloutStatus {
    /// Identifies the settings being rolled out.
    pub revision: String,
    /// The stage of the rollout, or its outcome.
    pub phase: RolloutPhase,
    /// The node ID of the canary.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub canary: Option<i32>,
    /// Why the rollout failed, if it did.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    /// When the rollout started.
    pub start_time: Time,
    /// How long the rollout took. Absent until it ends.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub duration_seconds: Option<i64>,
    /// The number of probes, each a produce and a fetch through one broker.
    pub probes: i64,
    /// The number of probes that failed.
    pub failed_probes: i64,
    /// The longest time that a probe waited for its record, in milliseconds.
    pub longest_wait_milliseconds: i64,
}

/// The stage of a rollout, or its outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum RolloutPhase {
    /// The canary is being updated.
    Canary,
    /// The canary runs the new revision and is being observed.
    Soaking,
    /// The other nodes are being updated.
    Progressing,
    /// All nodes run the new revision.
    Succeeded,
    /// The last good revision is being restored.
    RollingBack,
    /// The last good revision was restored.
    RolledBack,
    /// The rollout stopped without a rollback.
    Failed,
}
