//! The record of the admitted settings, which each pool's objects carry. No I/O.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::spec::settings::{PoolSettings, SharedSettings};
use super::spec::{Pool, Spec};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct NodeSettings {
    shared: Box<SharedSettings>,
    pools: BTreeMap<String, PoolSettings>,
}

impl NodeSettings {
    pub(crate) fn of(spec: &Spec) -> Self {
        let pools = spec.pools.iter().map(|pool| (pool.name.clone(), pool.settings.clone()));
        Self { shared: spec.settings.clone(), pools: pools.collect() }
    }

    /// The record of one pool.
    pub(crate) fn annotation(&self, pool: &Pool) -> String {
        let mut own = self.clone();
        own.pools.retain(|name, _| *name == pool.name);
        json!(own).to_string()
    }

    /// Combines the pools' records. If an update was interrupted, those that match `spec` win.
    pub(crate) fn merge(spec: &Spec, records: &[Self]) -> Option<Self> {
        let requested = Self::of(spec);
        records.iter().cloned().reduce(|mut merged, Self { shared, mut pools }| {
            if shared == requested.shared {
                merged.shared = shared;
            }
            pools.retain(|name, it| {
                !merged.pools.contains_key(name) || requested.pools.get(name) == Some(it)
            });
            merged.pools.extend(pools);
            merged
        })
    }

    /// Returns `spec` with these settings.
    pub(crate) fn restore(mut self, spec: &Spec) -> Spec {
        let mut restored = Spec { settings: self.shared, ..spec.clone() };
        let buckets = restored.bucket.as_ref().zip(spec.bucket.as_ref());
        if buckets.is_some_and(|(old, new)| old.has_same_spec(new)) {
            restored.bucket.clone_from(&spec.bucket);
        } else {
            restored.account_annotations = spec.annotations_with(restored.bucket.as_deref());
        }
        for pool in &mut restored.pools {
            if let Some(old) = self.pools.remove(&pool.name) {
                pool.settings = old;
            }
        }
        restored
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::fixtures::{spec, with_bucket};

    #[test]
    fn reads_and_writes_stored_form() {
        let spec = spec(|raw| {
            with_bucket(raw);
            raw.spec.rest_proxy = serde_yaml::from_str("{listener: clients}").unwrap();
        });
        let mut stored = json!({
            "shared": {
                "image": "barnabas/broker:test", "image_given": false,
                "pull_policy": "IfNotPresent", "pull_secrets": [], "config": {},
                "listeners": [{"name": "clients", "port": 9092}],
                "http_apis": [[8082, "clients", false]], "bucket": spec.bucket,
                "topology_key": "topology.kubernetes.io/zone", "plaintext_nodes": false,
                "runs_links": true,
            },
            "pools": {"brokers": {
                "resources": spec.pools[0].resources, "template": {}, "rack": null, "config": {},
                "own_architecture": true,
            }},
        });
        assert_eq!(NodeSettings::of(&spec).annotation(&spec.pools[0]), stored.to_string());
        stored["shared"]["console"] = json!({"listener": "clients"});
        let record: NodeSettings = serde_json::from_value(stored.clone()).unwrap();
        assert_eq!(json!(record), stored);
        assert!(record.restore(&spec).console().is_some());
    }
}
