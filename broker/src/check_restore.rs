//! The part of `check-bucket` that tests the backup key and the source of a restore.

use std::error::Error;
use std::path::Path;

use barnabas_backup_core::snapshot::SEALED_FILES_LABEL;
use barnabas_backup_core::{BackupKey, KeyFileError};
use barnabas_backup_store::{BackupReader, ReadError, UtcTime};
use barnabas_cloud_stores::CloudStores;
use barnabas_objects::Bucket;
use barnabas_runtime::{Clock, SystemClock};
use barnabas_server::config::{BucketConfig, RestoreConfig};
use barnabas_storage::RealDisk;
use barnabas_storage::disk::read_file;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use crate::error::StartError;

/// A larger list of topics is not read, because the operator's check pod has little memory.
const TOPICS_BYTES_MAX: u64 = 16 << 20;
const MISSING_KEY: &str = "Warning: the backup's credentials will not be restored. Set \
                           barnabas.restore.key.file before the first start to restore them.";

/// Returns the lines to print. With a restore key, they include the backup's secret files, still
/// encrypted, from which the operator recreates the CAs.
pub(crate) async fn check(config: &BucketConfig) -> Result<Vec<String>, StartError> {
    let url = config.store.url.to_string();
    read_key(config.backup.key_file.as_deref())
        .map_err(|cause| StartError::BucketCheck { url, cause: cause.to_string() })?;
    let Some(restore) = &config.restore else { return Ok(Vec::new()) };
    let url = restore.source.url.to_string();
    let result = check_source(restore).await;
    result.map_err(|cause| StartError::BucketCheck { url, cause: cause.to_string() })
}

async fn check_source(config: &RestoreConfig) -> Result<Vec<String>, Box<dyn Error>> {
    let key = read_key(config.key_file.as_deref())?;
    let reader = BackupReader::open(&Bucket::open(&CloudStores, &config.source)?).await?;
    let summary = reader.summary(config.generation).await?;
    let list_bytes = summary.topics.bytes.saturating_add(summary.base_bytes);
    let (mut topics, mut bytes) = (summary.topic_count, summary.log_bytes);
    let (first, second) = if list_bytes <= TOPICS_BYTES_MAX {
        let selection = reader.select(Some(summary.generation), &config.selection).await?;
        topics = selection.topics.len();
        bytes = selection.log_bytes();
        (selection.warning.clone(), selection.retention_warning(SystemClock::default().wall_ms()))
    } else {
        let (catalog, stale) = (reader.catalog().await?, summary.stale_partitions.join(", "));
        let partial = if summary.is_partial() {
            Some(format!("the backup is partial, with stale partitions such as {stale}"))
        } else {
            catalog.newer_partial_warning(summary.generation)
        };
        (partial, catalog.deleted_topics_warning(summary.generation))
    };
    let (url, generation, id) = (&config.source.url, summary.generation, reader.cluster_id());
    let time = UtcTime(summary.started_ms);
    let mut lines = vec![
        format!("{url} has backup {generation} of cluster {id}."),
        format!("Its recovery point is {time}, and it restores {topics} topics of {bytes} bytes."),
    ];
    lines.extend(first.iter().chain(&second).map(|warning| format!("Warning: {warning}")));
    let Some(key) = key else {
        lines.extend(summary.secrets.as_ref().map(|_| MISSING_KEY.to_owned()));
        return Ok(lines);
    };
    if let Some(secrets) = summary.secrets.as_ref().filter(|it| it.key_id != key.id()) {
        let (expected, given) = (secrets.key_id.clone(), key.id().to_owned());
        return Err(ReadError::WrongKey { expected, given }.into());
    }
    let sealed = reader.sealed_files(&summary).await?.unwrap_or_default();
    lines.push(format!("{SEALED_FILES_LABEL} {}", STANDARD.encode(sealed)));
    Ok(lines)
}

fn read_key(path: Option<&Path>) -> Result<Option<BackupKey>, KeyFileError> {
    path.map(|path| BackupKey::load(path, |path, max| read_file(&RealDisk, path, max))).transpose()
}
