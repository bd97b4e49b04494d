//! The status of a `KafkaClusterLink`.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::condition;

/// The observed state of the link. Numbers and messages can be a minute old;
/// `barnabas link describe` shows current ones, for each partition.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct KafkaClusterLinkStatus {
    /// The `metadata.generation` that this status reflects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,

    /// The link's conditions. `Ready` is always present; `Reconciling`, `Stalled` and `Warning`
    /// only while true.
    #[serde(default)]
    #[schemars(schema_with = "condition::conditions")]
    pub conditions: Vec<Condition>,

    /// `Mirroring`, `Paused`, `Promoting`, `Promoted`, `FailingOver` or `FailedOver`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub state: Option<String>,

    /// The cluster ID of the source.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source_cluster_id: Option<String>,

    /// The number of linked topics.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topics: Option<i32>,

    /// The number of partitions of those topics.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partitions: Option<i32>,

    /// The number of groups whose offsets are copied.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub groups: Option<i32>,

    /// How far the copy is behind the source. Absent while unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lag: Option<LinkLag>,

    /// Up to five problems of each reason.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub problems: Vec<LinkProblem>,

    /// What a promotion waits for, or would wait for. Up to five entries of each reason.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub blockers: Vec<LinkProblem>,

    /// What a cut-over leaves behind, such as groups that read the link's topics and are not
    /// selected. Up to five entries of each reason.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<LinkProblem>,

    /// Present once a promotion or failover can no longer be cancelled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cutover: Option<CutoverSummary>,

    /// Present while a restore from a backup keeps the link paused: the `spec.state` at that time.
    /// The spec applies again once `spec.state` differs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub state_at_restore: Option<String>,
}

/// How far the copy is behind the source.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LinkLag {
    /// The sum over all partitions, in offsets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub records: Option<i64>,

    /// The maximum over all partitions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seconds: Option<i64>,
}

/// A problem or a warning of a link, or a blocker of its promotion.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LinkProblem {
    /// A machine-readable reason in CamelCase.
    pub reason: String,

    /// The topic or group, unless the whole link is affected.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subject: Option<String>,

    /// The cause and the next step.
    pub message: String,
}

/// The end of copying.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CutoverSummary {
    /// When the link stopped copying.
    pub time: Time,

    /// The last recorded time at which the copy had all of the source's records.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_sync_time: Option<Time>,

    /// The last recorded time at which group offsets were read from the source and copied.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_offset_sync_time: Option<Time>,

    /// The records that the source was known to have and the copy lacks. After a failover, more can
    /// be missing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missing_records: Option<i64>,

    /// The records that were written to the source after the cut-over. They are not copied.
    pub late_records: i64,
}
