//! The bucket, backups and restores.

use crate::config::define::{def, null};
use crate::config::{ConfigDef, ConfigType};

/// Keeps deadlines from overflowing.
const CENTURY_MS: i64 = 100 * 365 * 24 * 3_600_000;

pub(in crate::config) const DEFINITIONS: &[ConfigDef] = &[
    def(
        "barnabas.backup.connect.offset.topics",
        ConfigType::List,
        "",
        "Exact names of further topics that a backup copies first, like those of \
         `barnabas.backup.position.topics`. The operator sets it for KafkaConnects. Not a config \
         of Apache Kafka.",
    )
    .cluster_wide()
    .internal(),
    def(
        "barnabas.backup.daily.generations",
        ConfigType::Int,
        "0",
        "Number of days whose first backup is also kept. Not a config of Apache Kafka.",
    )
    .between(0, 366)
    .cluster_wide()
    .internal(),
    def(
        "barnabas.backup.deleted.topic.retention.ms",
        ConfigType::Long,
        "604800000",
        "Time for which a deleted topic, or one whose log went backwards, can be restored from the \
         bucket, in ms. Not a config of Apache Kafka.",
    )
    .between(0, CENTURY_MS)
    .cluster_wide()
    .internal(),
    def(
        "barnabas.backup.enable",
        ConfigType::Boolean,
        "false",
        "Whether the cluster backs itself up to `barnabas.bucket.url`. Not a config of Apache \
         Kafka.",
    )
    .internal(),
    def(
        "barnabas.backup.generations",
        ConfigType::Int,
        "12",
        "Number of recent backups to keep. The latest complete one always stays. Not a config of \
         Apache Kafka.",
    )
    .between(1, 1000)
    .cluster_wide()
    .internal(),
    def(
        "barnabas.backup.interval.ms",
        ConfigType::Long,
        "300000",
        "Interval between backups, in ms. Not a config of Apache Kafka.",
    )
    .between(100, CENTURY_MS)
    .internal(),
    null(
        "barnabas.backup.key.file",
        ConfigType::String,
        "File with the key that encrypts credentials in backups; without it they are left out. \
         Not a config of Apache Kafka.",
    )
    .internal(),
    def(
        "barnabas.backup.position.topics",
        ConfigType::List,
        "offset,.checkpoints.internal",
        "Parts of the names of the compacted topics that hold the positions of source connectors, \
         which a backup copies before other topics. Not a config of Apache Kafka.",
    )
    .internal(),
    null(
        "barnabas.backup.secrets.dir",
        ConfigType::String,
        "Directory of additional files to back up encrypted, such as CA keys. Not a config of \
         Apache Kafka.",
    )
    .internal(),
    def(
        "barnabas.backup.weekly.generations",
        ConfigType::Int,
        "0",
        "Number of weeks whose first backup is also kept. Not a config of Apache Kafka.",
    )
    .between(0, 520)
    .cluster_wide()
    .internal(),
    null(
        "barnabas.bucket.account",
        ConfigType::String,
        "Azure storage account of the bucket. Not a config of Apache Kafka.",
    )
    .internal(),
    null(
        "barnabas.bucket.ca.file",
        ConfigType::String,
        "PEM file with additional CAs to trust for the bucket. Not a config of Apache Kafka.",
    )
    .internal(),
    def(
        "barnabas.bucket.cache.bytes",
        ConfigType::Long,
        "1073741824",
        "Disk space for data read from the bucket, in bytes. Not a config of Apache Kafka.",
    )
    .at_least(1 << 20)
    .internal(),
    def(
        "barnabas.bucket.checksum.enable",
        ConfigType::Boolean,
        "false",
        "Whether uploads to S3 have a SHA-256 checksum header, which Object Lock requires. Not a \
         config of Apache Kafka.",
    )
    .internal(),
    null(
        "barnabas.bucket.credentials.dir",
        ConfigType::String,
        "Directory with the credential files for the bucket; changes apply without a restart. Not \
         a config of Apache Kafka.",
    )
    .internal(),
    null(
        "barnabas.bucket.endpoint",
        ConfigType::String,
        "URL of the service that has the bucket, if it is not the provider's default. Not a \
         config of Apache Kafka.",
    )
    .internal(),
    null(
        "barnabas.bucket.kms.key.id",
        ConfigType::String,
        "Id or ARN of the key with which S3 encrypts uploads (SSE-KMS). Not a config of Apache \
         Kafka.",
    )
    .internal(),
    def(
        "barnabas.bucket.orphan.grace.ms",
        ConfigType::Long,
        "3600000",
        "Time for which an unreferenced object stays in the bucket, in ms. Not a config of Apache \
         Kafka.",
    )
    .between(100, CENTURY_MS)
    .internal(),
    null(
        "barnabas.bucket.region",
        ConfigType::String,
        "S3 region of the bucket. Not a config of Apache Kafka.",
    )
    .internal(),
    def(
        "barnabas.bucket.request.timeout.ms",
        ConfigType::Int,
        "30000",
        "Deadline of an object store request, including retries, in ms. Not a config of Apache \
         Kafka.",
    )
    .at_least(100)
    .internal(),
    null(
        "barnabas.bucket.url",
        ConfigType::String,
        "Bucket for tiered storage and backups: `s3://BUCKET/PREFIX`, `gs://BUCKET/PREFIX`, \
         `az://CONTAINER/PREFIX` or `file:///PATH`. Not a config of Apache Kafka.",
    )
    .internal(),
    def(
        "barnabas.bucket.workload.identity",
        ConfigType::Boolean,
        "false",
        "Whether to access the bucket with the cloud identity of the pod or machine. Not a config \
         of Apache Kafka.",
    )
    .internal(),
    null(
        "barnabas.restore.account",
        ConfigType::String,
        "Azure storage account of the restore source. Not a config of Apache Kafka.",
    )
    .internal(),
    def(
        "barnabas.restore.brokers",
        ConfigType::Int,
        "0",
        "Number of brokers that a restore waits for before it places partitions; 0 = as many as \
         the backup had. Not a config of Apache Kafka.",
    )
    .at_least(0)
    .internal(),
    null(
        "barnabas.restore.ca.file",
        ConfigType::String,
        "PEM file with additional CAs to trust for the restore source. Not a config of Apache \
         Kafka.",
    )
    .internal(),
    null(
        "barnabas.restore.credentials.dir",
        ConfigType::String,
        "Directory with the credential files for the restore source; changes apply without a \
         restart. Not a config of Apache Kafka.",
    )
    .internal(),
    def(
        "barnabas.restore.deleted.topics",
        ConfigType::List,
        "",
        "Names or ids of the topics that are restored although they were deleted before the \
         backup, or `*` for all. A name that several topics have had is rejected. Not a config of \
         Apache Kafka.",
    )
    .internal(),
    null(
        "barnabas.restore.endpoint",
        ConfigType::String,
        "URL of the service that has the restore source, if it is not the provider's default. Not \
         a config of Apache Kafka.",
    )
    .internal(),
    def(
        "barnabas.restore.generation",
        ConfigType::Long,
        "-1",
        "Backup to restore; -1 = the latest complete one. Not a config of Apache Kafka.",
    )
    .at_least(-1)
    .internal(),
    def(
        "barnabas.restore.hold.listeners",
        ConfigType::Boolean,
        "false",
        "Whether client listeners stay closed after a restore until they are released. Not a \
         config of Apache Kafka.",
    )
    .cluster_wide()
    .internal(),
    null(
        "barnabas.restore.key.file",
        ConfigType::String,
        "File with the key that decrypts the credentials in the backup. Not a config of Apache \
         Kafka.",
    )
    .internal(),
    def(
        "barnabas.restore.lost.objects",
        ConfigType::List,
        "",
        "Keys of missing or corrupt `.log` and `.pack` objects whose records a restore gives up. \
         Not a config of Apache Kafka.",
    )
    .internal(),
    def(
        "barnabas.restore.min.retention.ms",
        ConfigType::Long,
        "0",
        "Restored topics with a lower `retention.ms` get this value; -1 = unlimited. Not a config \
         of Apache Kafka.",
    )
    .at_least(-1)
    .internal(),
    null(
        "barnabas.restore.region",
        ConfigType::String,
        "S3 region of the restore source. Not a config of Apache Kafka.",
    )
    .internal(),
    null(
        "barnabas.restore.url",
        ConfigType::String,
        "The `barnabas.bucket.url` of the cluster whose backup a new cluster restores. Not a \
         config of Apache Kafka.",
    )
    .internal(),
    def(
        "barnabas.restore.workload.identity",
        ConfigType::Boolean,
        "false",
        "Whether to access the restore source with the cloud identity of the pod or machine. Not \
         a config of Apache Kafka.",
    )
    .internal(),
];
