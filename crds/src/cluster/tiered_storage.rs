//! The bucket for tiered storage and backups, and the backup that a cluster is restored from.

mod rules;
mod status;

pub(crate) use rules::declare_bucket_rules;
pub use status::{
    BackupStatus, PartialBackupStatus, RestorePhase, RestoreStatus, TieredStorageStatus,
    VerifiedBackupStatus,
};

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::pool::disk_size;
use crate::config::dynamic::BACKUP_RETENTION;

/// Configures the bucket for tiered topics and backups.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TieredStorage {
    /// The bucket and a prefix that no other cluster uses: `s3://BUCKET/PREFIX`,
    /// `gs://BUCKET/PREFIX` or `az://CONTAINER/PREFIX`. It cannot change once the brokers use it.
    #[schemars(length(max = 512))]
    pub url: String,

    /// How the brokers reach the bucket.
    #[serde(flatten)]
    pub access: BucketAccess,

    /// The space on each broker's volume that caches remote reads, for example `2Gi`. Defaults to
    /// `1Gi`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "disk_size")]
    pub cache_size: Option<Quantity>,

    /// Configures backups to the same bucket. They are enabled by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup: Option<Backup>,
}

/// The endpoint and credentials of an object store.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct BucketAccess {
    /// The URL of an S3-compatible store or a private endpoint. Defaults to the cloud provider's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 512), regex(pattern = r"^https?://[-A-Za-z0-9._~/:\[\]]+$"))]
    pub endpoint: Option<String>,

    /// The region of an S3 bucket.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64), regex(pattern = r"^[-A-Za-z0-9_]+$"))]
    pub region: Option<String>,

    /// The storage account of an Azure container.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 24), regex(pattern = r"^[a-z0-9]+$"))]
    pub account: Option<String>,

    /// Name of a Secret in this namespace whose `ca.crt` has additional CAs for the endpoint.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 253), regex(pattern = r"^[-a-z0-9.]+$"))]
    pub ca_secret_name: Option<String>,

    /// Name of a Secret in this namespace with the store's credentials, such as `AWS_ACCESS_KEY_ID`
    /// and `AWS_SECRET_ACCESS_KEY`. Brokers reload it without a restart.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 253), regex(pattern = r"^[-a-z0-9.]+$"))]
    pub credentials_secret_name: Option<String>,

    /// Uses the cloud identity of the ServiceAccount `<cluster>-broker` instead of a Secret.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub workload_identity: Option<WorkloadIdentity>,
}

/// Binds the brokers' ServiceAccount to a cloud identity.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct WorkloadIdentity {
    /// Annotations of the ServiceAccount, such as `eks.amazonaws.com/role-arn`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 16))]
    pub service_account_annotations: BTreeMap<String, String>,
}

/// Configures periodic backups.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Backup {
    /// Whether the cluster is backed up. Defaults to true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub enabled: Option<bool>,

    /// The time between backups. Defaults to 300.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 5, max = 604_800))]
    pub interval_seconds: Option<i32>,

    /// The number of recent backups to keep. The last complete one always stays. Defaults to 12.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1000))]
    pub generations: Option<i32>,

    /// Also keeps the first backup of this many days (UTC). Defaults to 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 366))]
    pub daily_generations: Option<i32>,

    /// Also keeps the first backup of this many weeks, which start on Monday. Defaults to 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 520))]
    pub weekly_generations: Option<i32>,

    /// How long a deleted topic can still be restored. Defaults to 168.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 87_600))]
    pub deleted_topic_retention_hours: Option<i32>,

    /// Name of a Secret in this namespace whose entry `key` encrypts credentials and CA keys.
    /// Without it, they are not backed up. Keep a copy of the key outside Kubernetes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 253), regex(pattern = r"^[-a-z0-9.]+$"))]
    pub encryption_key_secret_name: Option<String>,
}

/// The backup that a new cluster starts from.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RestoreFrom {
    /// The `tieredStorage.url` of the cluster that was backed up. It is only read.
    #[schemars(length(max = 512))]
    pub url: String,

    /// How the brokers reach the source.
    #[serde(flatten)]
    pub access: BucketAccess,

    /// The backup to restore, as `barnabas backup list` shows it. Defaults to the latest complete
    /// one. A partial backup is restored only if it is named here.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub generation: Option<i64>,

    /// Name of a Secret in this namespace whose entry `key` decrypts the backup's credentials and
    /// CA keys. Defaults to `tieredStorage.backup.encryptionKeySecretName`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 253), regex(pattern = r"^[-a-z0-9.]+$"))]
    pub encryption_key_secret_name: Option<String>,

    /// Kafka users without a KafkaUser that keep their restored access. A trailing `*` matches any
    /// suffix. Users whose password the operator did not set are always kept.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256), inner(length(min = 1, max = 512)))]
    pub keep_users: Vec<String>,
}

impl TieredStorage {
    /// The settings other than the retention of backups.
    #[must_use]
    pub fn without_retention(&self) -> Self {
        let backup = Backup {
            generations: None,
            daily_generations: None,
            weekly_generations: None,
            deleted_topic_retention_hours: None,
            ..self.backup.clone().unwrap_or_default()
        };
        Self { backup: Some(backup), ..self.clone() }
    }
}

impl Backup {
    /// The broker configs that the retention fields set.
    #[must_use]
    pub fn retention_configs(&self) -> BTreeMap<String, String> {
        // 0 is the default, and writing it would restart existing pods.
        let count = |count: Option<i32>| count.filter(|it| *it > 0).map(i64::from);
        let [daily, deleted, recent, weekly] = BACKUP_RETENTION;
        let values = [
            (daily, count(self.daily_generations)),
            (deleted, self.deleted_topic_retention_hours.map(|it| i64::from(it) * 3_600_000)),
            (recent, count(self.generations)),
            (weekly, count(self.weekly_generations)),
        ];
        let set = values.into_iter();
        set.filter_map(|(name, value)| Some((name.to_owned(), value?.to_string()))).collect()
    }
}
