//! The configs and mounted Secrets for tiered storage, backups and a restore. Dedicated controllers
//! get them too, because the active controller restores the metadata.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{KeyToPath, SecretVolumeSource, Volume, VolumeMount};

use crate::cluster::spec::Pool;
use crate::cluster::spec::bucket::BucketSettings;
use crate::cluster::target::Target;
use crate::k8s::quantity;
use crate::kafka::HOLD_LISTENERS;

/// The entry of a Secret with the backup encryption key.
pub(crate) const KEY_ENTRY: &str = "key";
/// Only the group of the broker may read the files.
const MODE: i32 = 0o440;

/// A Secret that is mounted for a config.
pub(crate) struct MountedSecret {
    pub name: String,
    /// The only entry to mount. Without one, the config names the directory.
    pub entry: Option<&'static str>,
    /// The config without the prefix `barnabas.`.
    config: String,
}

impl MountedSecret {
    /// The volume is optional, so that a deleted Secret does not keep a pod from being created.
    pub(super) fn volume(&self) -> Volume {
        let item = |key: &str| KeyToPath { key: key.to_owned(), path: key.to_owned(), mode: None };
        let secret = SecretVolumeSource {
            secret_name: Some(self.name.clone()),
            items: self.entry.map(|entry| vec![item(entry)]),
            default_mode: Some(MODE),
            optional: Some(true),
        };
        Volume { name: self.mount().name, secret: Some(secret), ..Volume::default() }
    }

    pub(super) fn mount(&self) -> VolumeMount {
        let name = self.config.replace('.', "-");
        let mount_path = format!("/etc/barnabas-{name}");
        VolumeMount { name, mount_path, read_only: Some(true), ..VolumeMount::default() }
    }

    fn property(&self) -> (String, String) {
        let file = self.entry.map_or_default(|entry| format!("/{entry}"));
        (format!("barnabas.{}", self.config), format!("{}{file}", self.mount().mount_path))
    }
}

/// The Secrets that the spec names.
pub(crate) fn user_secrets(settings: &BucketSettings) -> Vec<MountedSecret> {
    let mut all = Vec::new();
    let mut add = |name: Option<String>, entry, config: String| {
        all.extend(name.map(|name| MountedSecret { name, entry, config }));
    };
    for (store, _, access) in settings.stores() {
        add(access.credentials_secret_name.clone(), None, format!("{store}.credentials.dir"));
        add(access.ca_secret_name.clone(), Some("ca.crt"), format!("{store}.ca.file"));
    }
    let backup_key = settings.backup().and_then(|it| it.encryption_key_secret_name);
    add(backup_key, Some(KEY_ENTRY), "backup.key.file".to_owned());
    let restore_key = settings.source.clone().and_then(|it| it.encryption_key_secret_name);
    add(restore_key, Some(KEY_ENTRY), "restore.key.file".to_owned());
    all
}

/// The Secrets of a pool's pods. Brokers get the CA keys only if they can encrypt them.
pub(super) fn secrets(target: &Target, pool: &Pool) -> Vec<MountedSecret> {
    let Some(settings) = &target.bucket else { return Vec::new() };
    let mut all = user_secrets(settings);
    if pool.broker && settings.backup().is_some_and(|it| it.encryption_key_secret_name.is_some()) {
        let config = "backup.secrets.dir".to_owned();
        all.push(MountedSecret { name: target.ca_secret(), entry: None, config });
    }
    all
}

/// The configs of a pool's nodes.
pub(super) fn properties(target: &Target, pool: &Pool) -> BTreeMap<String, String> {
    target.bucket.as_ref().map_or_default(|it| configs(it, &secrets(target, pool)))
}

/// The configs of a container that mounts `secrets`.
pub(super) fn configs(
    settings: &BucketSettings,
    secrets: &[MountedSecret],
) -> BTreeMap<String, String> {
    let mut all: BTreeMap<_, _> = secrets.iter().map(MountedSecret::property).collect();
    let mut set = |name: &str, value: Option<String>| {
        all.extend(value.map(|value| (name.to_owned(), value)));
    };
    let enabled = || Some(true.to_string());
    set("remote.log.storage.system.enable", enabled());
    for (store, url, access) in settings.stores() {
        let name = |field: &str| format!("barnabas.{store}.{field}");
        set(&name("url"), Some(url.to_owned()));
        set(&name("endpoint"), access.endpoint.clone());
        set(&name("region"), access.region.clone());
        set(&name("account"), access.account.clone());
        set(&name("workload.identity"), access.workload_identity.as_ref().and(enabled()));
    }
    let cache_bytes = settings.storage.cache_size.as_ref().and_then(quantity::bytes);
    set("barnabas.bucket.cache.bytes", cache_bytes.map(|it| it.to_string()));
    if let Some(backup) = settings.backup() {
        set("barnabas.backup.enable", enabled());
        let interval_ms = backup.interval_seconds.map(|it| i64::from(it) * 1000);
        set("barnabas.backup.interval.ms", interval_ms.map(|it| it.to_string()));
    }
    if let Some(source) = &settings.source {
        set("barnabas.restore.generation", source.generation.map(|it| it.to_string()));
        set("barnabas.restore.brokers", Some(settings.restore_brokers.to_string()));
        set(HOLD_LISTENERS, enabled());
    }
    all.extend(settings.retention());
    all
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;
    use crate::cluster::fixtures::{cluster, with_bucket};

    #[test]
    fn mounts_ca_keys_only_in_brokers_with_backup_key() {
        let mounts_cas = |target: &Target, broker: bool| {
            let pool = Pool { broker, ..target.pools[0].clone() };
            secrets(target, &pool).iter().any(|it| it.name == target.ca_secret())
        };
        let mut target = cluster(with_bucket);
        assert!(mounts_cas(&target, true));
        assert!(!mounts_cas(&target, false));
        target.bucket.as_mut().unwrap().storage.backup = None;
        assert!(!mounts_cas(&target, true));
    }

    #[test]
    fn renders_only_given_retention_also_while_disabled() {
        let disabled = json!({
            "enabled": false, "generations": 288, "dailyGenerations": 7, "weeklyGenerations": 4,
        });
        for (backup, expected) in [
            (json!({}), "enable=true"),
            (json!({"dailyGenerations": 0, "weeklyGenerations": 0}), "enable=true"),
            (disabled, "daily.generations=7 generations=288 weekly.generations=4"),
        ] {
            let target = cluster(|raw| {
                with_bucket(raw);
                raw.spec.tiered_storage.as_mut().unwrap().backup = from_value(backup).unwrap();
            });
            let all = properties(&target, &target.pools[0]);
            let found = all.iter().filter_map(|(name, value)| {
                Some(format!("{}={value}", name.strip_prefix("barnabas.backup.")?))
            });
            assert_eq!(found.collect::<Vec<_>>().join(" "), expected);
        }
    }
}
