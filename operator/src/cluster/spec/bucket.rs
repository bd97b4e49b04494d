//! The settings of `tieredStorage` and `restoreFrom` that nodes run with.

use std::collections::BTreeMap;
use std::iter;

use barnabas_crds::cluster::{Backup, BucketAccess, KafkaClusterSpec, RestoreFrom, TieredStorage};
use serde::{Deserialize, Serialize};

/// Persisted as JSON in the pools' ConfigMaps: the serialized field names must not change.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct BucketSettings {
    pub storage: TieredStorage,
    pub source: Option<RestoreFrom>,
    /// The number of brokers that a restore waits for before it places replicas.
    pub restore_brokers: i32,
    /// Whether backups are disabled, but nodes get their retention. Absent from settings that
    /// 0.3.0 recorded, whose pods must not change.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub retains_while_disabled: bool,
}

impl BucketSettings {
    pub(super) fn of(spec: &KafkaClusterSpec) -> Option<Box<Self>> {
        let (storage, source) = (spec.tiered_storage.clone()?, spec.restore_source());
        let retains_while_disabled =
            storage.backup.as_ref().is_some_and(|it| it.enabled == Some(false));
        Some(Box::new(Self { storage, source, restore_brokers: 0, retains_while_disabled }))
    }

    /// The annotations that bind the ServiceAccount to a cloud identity. The own bucket's win.
    pub(crate) fn account_annotations(&self) -> BTreeMap<String, String> {
        let stores = self.source.iter().map(|it| &it.access).chain([&self.storage.access]);
        let identities = stores.filter_map(|access| access.workload_identity.clone());
        identities.flat_map(|it| it.service_account_annotations).collect()
    }

    /// Whether both come from the same spec, so that one check covers both.
    pub(crate) fn has_same_spec(&self, other: &Self) -> bool {
        self.storage == other.storage && self.source == other.source
    }

    /// The backup settings, unless backups are disabled.
    pub(crate) fn backup(&self) -> Option<Backup> {
        Some(self.storage.backup.clone().unwrap_or_default()).filter(|it| it.enabled != Some(false))
    }

    /// The retention configs in the nodes' config file.
    pub(crate) fn retention(&self) -> BTreeMap<String, String> {
        let backup = self.storage.backup.as_ref();
        let backup = backup.filter(|it| it.enabled != Some(false) || self.retains_while_disabled);
        backup.map_or_default(Backup::retention_configs)
    }

    /// The next step if the prefix belongs to another cluster, which may be a lost predecessor.
    /// Only a cluster without volumes can still be restored.
    pub(crate) fn restore_advice(&self, has_volumes: bool) -> String {
        let step = if has_volumes {
            "A restore needs new volumes, and this cluster already has some. To restore that \
             cluster, create a KafkaCluster with another name, no clusterId,"
        } else {
            "To restore that cluster, give this KafkaCluster"
        };
        format!(
            "{step} an unused prefix in tieredStorage.url, and `restoreFrom: {{url: {}}}`. If that \
             cluster's volumes still exist, recover it from them instead, which loses no records",
            self.storage.url
        )
    }

    /// Each store's part of its config names, its URL and its access settings.
    pub(crate) fn stores(&self) -> impl Iterator<Item = (&'static str, &str, &BucketAccess)> {
        let source = self.source.iter().map(|it| ("restore", it.url.as_str(), &it.access));
        iter::once(("bucket", self.storage.url.as_str(), &self.storage.access)).chain(source)
    }
}
