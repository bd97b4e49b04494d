//! When disruptive actions may run, and the plan that lists them.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// KafkaCluster annotation that approves the plan with the given `status.plan.id`.
pub const APPROVE: &str = "kafka.barnabas.dev/approve";

/// Restrictions on disruptive actions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Maintenance {
    /// Stops the operator from starting disruptive actions. A restart or move in progress finishes.
    #[serde(default)]
    pub paused: bool,
    /// With `Manual`, a plan runs only once the annotation `kafka.barnabas.dev/approve` equals
    /// `status.plan.id`. Defaults to `Automatic`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Approval")]
    pub approval: Option<Approval>,
    /// The periods in which disruptive actions may start. By default they may start at any time.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    pub windows: Vec<MaintenanceWindow>,
}

/// Whether plans need approval.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Approval {
    /// Plans run without approval.
    Automatic,
    /// Each plan waits for approval.
    Manual,
}

/// A weekly maintenance window.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct MaintenanceWindow {
    /// The days on which the window opens. Defaults to every day.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 7))]
    pub days: Vec<Weekday>,
    /// The time at which the window opens, such as `"22:00"`.
    #[schemars(regex(pattern = r"^([01]?[0-9]|2[0-3]):[0-5][0-9]$"))]
    pub start: String,
    /// The time at which the window closes. If it is not after `start`, it is on the next day.
    #[schemars(regex(pattern = r"^([01]?[0-9]|2[0-3]):[0-5][0-9]$"))]
    pub end: String,
    /// The IANA time zone, such as `Europe/Berlin`. Defaults to UTC.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 64))]
    pub time_zone: Option<String>,
}

/// A day of the week.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "the names are self-explanatory")]
pub enum Weekday {
    Monday,
    Tuesday,
    Wednesday,
    Thursday,
    Friday,
    Saturday,
    Sunday,
}

/// The disruptive actions that are pending or in progress.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PlanStatus {
    /// Identifies the plan for approval. It stays the same while the plan runs.
    pub id: String,
    /// The remaining actions, in order.
    pub actions: Vec<PlannedAction>,
    /// Why the plan is on hold: `Paused`, `AwaitingApproval` or `OutsideMaintenanceWindow`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub held_by: Option<String>,
    /// When the next maintenance window opens, if the plan is waiting for it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_window_time: Option<Time>,
}

/// One action of a plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PlannedAction {
    /// The kind of action.
    #[serde(rename = "type")]
    pub type_: ActionType,
    /// Why the action is needed.
    pub reason: String,
    /// The IDs of the affected nodes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<i32>,
    /// The number of affected partitions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partitions: Option<i32>,
    /// The approximate number of bytes to copy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bytes: Option<i64>,
}

/// The kind of a planned action.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
pub enum ActionType {
    /// Adds nodes.
    AddNodes,
    /// Changes configs without a restart.
    Reconfigure,
    /// Restarts nodes, one at a time.
    Restart,
    /// Moves replicas between brokers.
    MoveReplicas,
    /// Moves partition leadership.
    MoveLeaders,
    /// Adds or removes voters of the controller quorum.
    ChangeVoters,
    /// Removes nodes.
    RemoveNodes,
    /// Recreates a broker on an empty volume.
    RebuildBroker,
    /// Raises `metadata.version` or `barnabas.format.version`.
    UpgradeMetadataVersion,
    /// Stops all nodes for a hibernation.
    StopNodes,
}
