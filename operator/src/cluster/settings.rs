//! The parts of a spec that reach a node through a restart. No I/O.
//!
//! They are persisted as JSON on each pool's objects, so new fields need a default.

use std::collections::BTreeMap;

use barnabas_crds::cluster::{Console, HttpApi, HttpApiKind, Listener, PodTemplate, Resources};
use barnabas_crds::config::Configs;
use k8s_openapi::api::core::v1::LocalObjectReference;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::spec::bucket::BucketSettings;
use super::spec::{Pool, Spec};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct NodeSettings {
    shared: Box<Shared>,
    pools: BTreeMap<String, PoolSettings>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Shared {
    image: String,
    image_given: bool,
    pull_policy: String,
    pull_secrets: Vec<LocalObjectReference>,
    config: BTreeMap<String, String>,
    listeners: Vec<Listener>,
    /// The port, listener and `takeover` of each, except for the console.
    http_apis: Vec<(i32, String, bool)>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    console: Option<Console>,
    bucket: Option<Box<BucketSettings>>,
    topology_key: String,
    plaintext_nodes: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    runs_links: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct PoolSettings {
    resources: Resources,
    template: PodTemplate,
    rack: Option<String>,
    config: Configs,
    own_architecture: bool,
}

impl NodeSettings {
    pub(crate) fn of(spec: &Spec) -> Self {
        let apis = spec.http_apis.iter().filter(|it| it.console.is_none());
        let apis = apis.map(|it| (it.kind.port, it.listener.clone(), it.takeover));
        let shared = Shared {
            image: spec.image.clone(),
            image_given: spec.image_given,
            pull_policy: spec.image_pull_policy.to_owned(),
            pull_secrets: spec.image_pull_secrets.clone(),
            config: spec.config.clone(),
            listeners: spec.listeners.clone(),
            http_apis: apis.collect(),
            console: spec.console().cloned(),
            bucket: spec.bucket.clone(),
            topology_key: spec.topology_key.clone(),
            plaintext_nodes: spec.plaintext_nodes,
            runs_links: spec.runs_links,
        };
        let pools = spec.pools.iter().cloned().map(|pool| {
            let Pool { name, resources, template, rack, config, own_architecture, .. } = pool;
            (name, PoolSettings { resources, template, rack, config, own_architecture })
        });
        Self { shared: Box::new(shared), pools: pools.collect() }
    }

    /// The record of one pool.
    pub(crate) fn annotation(&self, pool: &Pool) -> String {
        let mut own = self.clone();
        own.pools.retain(|name, _| *name == pool.name);
        json!(own).to_string()
    }

    /// Combines the pools' records. If an update was interrupted, those that match `spec` win.
    pub(crate) fn merge<'a>(spec: &Spec, records: impl Iterator<Item = &'a str>) -> Option<Self> {
        let requested = Self::of(spec);
        let records = records.filter_map(|text| serde_json::from_str::<Self>(text).ok());
        records.reduce(|mut merged, Self { shared, mut pools }| {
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
        let old = *self.shared;
        let api = |(port, listener, takeover)| {
            let kind = HttpApiKind::FOR_CLIENTS.into_iter().find(|it| it.port == port)?;
            Some(HttpApi { kind, listener, takeover, console: None })
        };
        let console = old.console.as_ref().map(HttpApi::for_console);
        let mut spec = Spec {
            image: old.image,
            image_given: old.image_given,
            image_pull_policy: pull_policy(&old.pull_policy),
            image_pull_secrets: old.pull_secrets,
            config: old.config,
            listeners: old.listeners,
            http_apis: old.http_apis.into_iter().filter_map(api).chain(console).collect(),
            topology_key: old.topology_key,
            plaintext_nodes: old.plaintext_nodes,
            runs_links: old.runs_links,
            ..spec.clone()
        };
        if !old.bucket.as_ref().zip(spec.bucket.as_ref()).is_some_and(|(a, b)| a.has_same_spec(b)) {
            spec.keep_annotations(old.bucket.as_deref());
            spec.bucket = old.bucket;
        }
        for pool in &mut spec.pools {
            if let Some(old) = self.pools.remove(&pool.name) {
                let PoolSettings { resources, template, rack, config, own_architecture } = old;
                *pool =
                    Pool { own_architecture, resources, rack, template, config, ..pool.clone() };
            }
        }
        spec
    }
}

/// Parses a persisted image pull policy.
pub(crate) fn pull_policy(text: &str) -> &'static str {
    ["Always", "Never"].into_iter().find(|it| *it == text).unwrap_or("IfNotPresent")
}
