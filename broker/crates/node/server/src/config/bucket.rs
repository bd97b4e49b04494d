//! `barnabas.bucket.*`, `barnabas.backup.*` and `barnabas.restore.*`.

use std::path::PathBuf;
use std::time::Duration;

use barnabas_backups::BackupSettings;
use barnabas_objects::{Credentials, StoreError, StoreSettings};
use barnabas_restore::SelectionOptions;

use super::error::SettingsError;
use super::settings::Settings;

const TIERING: &str = "remote.log.storage.system.enable";
const BACKUP: &str = "barnabas.backup.enable";

/// The cluster's bucket and its uses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BucketConfig {
    /// The location and credentials.
    pub store: StoreSettings,
    /// `remote.log.storage.system.enable`: topics may enable tiering.
    pub tiering: bool,
    /// `barnabas.bucket.cache.bytes`.
    pub cache_bytes: u64,
    /// The settings of backups and the sweeper.
    pub backup: BackupSettings,
    /// `barnabas.restore.*`, if a source is set.
    pub restore: Option<RestoreConfig>,
}

/// `barnabas.restore.*`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RestoreConfig {
    /// The bucket that has the backup.
    pub source: StoreSettings,
    /// The backup to restore; the latest complete one by default.
    pub generation: Option<u64>,
    /// The key that decrypts credentials.
    pub key_file: Option<PathBuf>,
    /// The brokers to wait for; 0 for as many as the backup had.
    pub brokers: usize,
    /// Changes to the backup's topics.
    pub selection: SelectionOptions,
    /// Whether client listeners stay closed after the restore until they are released.
    pub hold_listeners: bool,
}

/// The config names of one store.
struct StoreNames {
    url: &'static str,
    endpoint: &'static str,
    region: &'static str,
    account: &'static str,
    ca_file: &'static str,
    credentials_dir: &'static str,
    workload_identity: &'static str,
}

const OWN: StoreNames = StoreNames {
    url: "barnabas.bucket.url",
    endpoint: "barnabas.bucket.endpoint",
    region: "barnabas.bucket.region",
    account: "barnabas.bucket.account",
    ca_file: "barnabas.bucket.ca.file",
    credentials_dir: "barnabas.bucket.credentials.dir",
    workload_identity: "barnabas.bucket.workload.identity",
};

const SOURCE: StoreNames = StoreNames {
    url: "barnabas.restore.url",
    endpoint: "barnabas.restore.endpoint",
    region: "barnabas.restore.region",
    account: "barnabas.restore.account",
    ca_file: "barnabas.restore.ca.file",
    credentials_dir: "barnabas.restore.credentials.dir",
    workload_identity: "barnabas.restore.workload.identity",
};

impl BucketConfig {
    /// Returns `None` if no bucket is set. Reads no files.
    ///
    /// # Errors
    ///
    /// Fails if settings conflict, or if a feature that needs a bucket has none.
    pub fn read(settings: &Settings) -> Result<Option<Self>, SettingsError> {
        let (tiering, backup) = (settings.boolean(TIERING)?, backup(settings)?);
        let restore = restore(settings)?;
        let Some(store) = store(settings, &OWN)? else {
            let uses =
                [(TIERING, tiering), (BACKUP, backup.enabled), (SOURCE.url, restore.is_some())];
            let Some((name, _)) = uses.into_iter().find(|it| it.1) else { return Ok(None) };
            return Err(SettingsError::invalid(name, format!("needs a bucket: set {}", OWN.url)));
        };
        if restore.as_ref().is_some_and(|it| it.source.overlaps(&store)) {
            let reason = format!("overlaps {}: give the new cluster its own prefix", SOURCE.url);
            return Err(SettingsError::invalid(OWN.url, reason));
        }
        let cache_bytes = settings.number("barnabas.bucket.cache.bytes")?;
        Ok(Some(Self { store, tiering, cache_bytes, backup, restore }))
    }
}

fn backup(settings: &Settings) -> Result<BackupSettings, SettingsError> {
    Ok(BackupSettings {
        enabled: settings.boolean(BACKUP)?,
        interval: duration(settings, "barnabas.backup.interval.ms")?,
        position_topics: settings.list("barnabas.backup.position.topics")?,
        key_file: text(settings, "barnabas.backup.key.file")?.map(PathBuf::from),
        secrets_dir: text(settings, "barnabas.backup.secrets.dir")?.map(PathBuf::from),
        orphan_grace: duration(settings, "barnabas.bucket.orphan.grace.ms")?,
    })
}

fn restore(settings: &Settings) -> Result<Option<RestoreConfig>, SettingsError> {
    let Some(source) = store(settings, &SOURCE)? else { return Ok(None) };
    Ok(Some(RestoreConfig {
        source,
        generation: u64::try_from(settings.integer("barnabas.restore.generation")?).ok(),
        key_file: text(settings, "barnabas.restore.key.file")?.map(PathBuf::from),
        brokers: settings.number("barnabas.restore.brokers")?,
        selection: SelectionOptions {
            deleted_topics: settings.list("barnabas.restore.deleted.topics")?,
            min_retention_ms: settings.integer("barnabas.restore.min.retention.ms")?,
        },
        hold_listeners: settings.boolean("barnabas.restore.hold.listeners")?,
    }))
}

fn store(settings: &Settings, names: &StoreNames) -> Result<Option<StoreSettings>, SettingsError> {
    let Some(url) = text(settings, names.url)? else { return Ok(None) };
    let invalid = |error: StoreError| SettingsError::invalid(names.url, error.to_string());
    let directory = text(settings, names.credentials_dir)?;
    let credentials = match (directory, settings.boolean(names.workload_identity)?) {
        (None, false) => Credentials::None,
        (None, true) => Credentials::WorkloadIdentity,
        (Some(directory), false) => Credentials::Files(directory.into()),
        (Some(_), true) => {
            let reason = format!("conflicts with {}: remove one of them", names.credentials_dir);
            return Err(SettingsError::invalid(names.workload_identity, reason));
        }
    };
    // The source is never written.
    let is_own = names.url == OWN.url;
    let kms_key_id = text(settings, "barnabas.bucket.kms.key.id")?.filter(|_| is_own);
    let store = StoreSettings {
        url: url.parse().map_err(invalid)?,
        endpoint: text(settings, names.endpoint)?.map(|it| it.trim_end_matches('/').to_owned()),
        region: text(settings, names.region)?.map(str::to_owned),
        account: text(settings, names.account)?.map(str::to_owned),
        ca_file: text(settings, names.ca_file)?.map(PathBuf::from),
        ca_pem: None,
        credentials,
        sends_checksums: is_own && settings.boolean("barnabas.bucket.checksum.enable")?,
        kms_key_id: kms_key_id.map(str::to_owned),
        request_timeout: duration(settings, "barnabas.bucket.request.timeout.ms")?,
    };
    store.check().map_err(invalid)?;
    Ok(Some(store))
}

fn text<'a>(settings: &'a Settings, name: &'static str) -> Result<Option<&'a str>, SettingsError> {
    Ok(settings.text(name)?.map(str::trim).filter(|it| !it.is_empty()))
}

fn duration(settings: &Settings, name: &'static str) -> Result<Duration, SettingsError> {
    settings.number(name).map(Duration::from_millis)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(words: &str) -> Result<Option<BucketConfig>, SettingsError> {
        let mut settings = Settings::default();
        for word in words.split_whitespace() {
            settings.apply_override(&format!("barnabas.{word}"))?;
        }
        BucketConfig::read(&settings)
    }

    #[test]
    fn restore_source_has_its_own_settings() {
        assert_eq!(read("").unwrap(), None);
        let words = "bucket.url=s3://b/p2 bucket.workload.identity=true bucket.region=r \
                     restore.url=s3://b/p restore.credentials.dir=/keys";
        let config = read(words).unwrap().unwrap();
        assert_eq!(config.store.credentials, Credentials::WorkloadIdentity);
        let restore = config.restore.unwrap();
        assert_eq!(restore.source.credentials, Credentials::Files("/keys".into()));
        assert_eq!((restore.source.region, restore.generation), (None, None));
    }

    #[test]
    fn rejects_incomplete_and_conflicting_settings() {
        let s3 = "bucket.url=s3://b bucket.credentials.dir=/keys";
        for (words, expected) in [
            ("backup.enable=true", "needs a bucket"),
            ("restore.url=file:///a", "needs a bucket"),
            ("bucket.url=file:///a bucket.kms.key.id=k", "only to S3"),
            ("bucket.url=s3://b", "no credentials"),
            ("bucket.url=s3://id:hunter2@b", "expected s3://"),
            ("bucket.url=az://b bucket.credentials.dir=/keys", "no storage account"),
            ("bucket.url=file:///a/b restore.url=file:///a/", "its own prefix"),
            (&format!("{s3} bucket.workload.identity=true"), "conflicts with"),
            (&format!("{s3} bucket.endpoint=http://id:hunter2@127.0.0.1"), "invalid endpoint"),
        ] {
            let message = read(words).unwrap_err().to_string();
            assert!(message.contains(expected) && !message.contains("hunter2"), "{message}");
        }
    }
}
