//! The status of tiered storage, backups and a restore.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The bucket in use.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TieredStorageStatus {
    /// The bucket and prefix that passed the check and that the brokers are configured with.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 512))]
    pub url: Option<String>,
    /// The last complete backup. Absent until there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_backup: Option<BackupStatus>,
    /// The newest backup, if it is partial.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_partial_backup: Option<PartialBackupStatus>,
    /// The last time that the brokers read back a sample of a backup and knew of no damage.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_verified: Option<VerifiedBackupStatus>,
}

/// A complete backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct BackupStatus {
    /// The number of the backup, for `restoreFrom.generation`.
    pub generation: i64,
    /// The recovery point: the backup has all records that were committed before this time.
    pub time: Time,
    /// Whether the backup includes credentials and CA keys, which requires an encryption key.
    pub includes_credentials: bool,
}

/// A backup in which unavailable partitions have the records of an earlier backup, or none.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PartialBackupStatus {
    /// The number of the backup, for `restoreFrom.generation`.
    pub generation: i64,
    /// The recovery point of the partitions that are not stale.
    pub time: Time,
    /// The number of stale partitions.
    pub stale_count: i64,
    /// Up to 10 of the stale partitions.
    pub stale_partitions: Vec<String>,
}

/// A successful read-back.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct VerifiedBackupStatus {
    /// The number of the backup that was sampled.
    pub generation: i64,
    /// The time of the check.
    pub time: Time,
}

/// The progress of a restore.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RestoreStatus {
    /// The stage: `Restoring`, `ReconcilingUsers`, `Copying` (clients are served, but the source
    /// is still needed), `Independent`, or `Refused` if the volumes already had topics.
    pub phase: RestorePhase,
    /// The number of the backup that is restored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub generation: Option<i64>,
    /// The recovery point of that backup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup_time: Option<Time>,
    /// Whether credentials and CA keys are restored, which requires the backup's key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub includes_credentials: Option<bool>,
}

/// The stages of a restore, in order.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
pub enum RestorePhase {
    /// The brokers recreate topics, configs and users. Client listeners are closed.
    #[default]
    Restoring,
    /// The operator replaces restored access with that of the current KafkaUsers.
    ReconcilingUsers,
    /// Clients are served while the brokers copy objects from the source.
    Copying,
    /// The source is no longer needed.
    Independent,
    /// The volumes already had topics, so nothing was restored.
    Refused,
}
