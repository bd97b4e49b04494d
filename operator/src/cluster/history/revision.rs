//! The settings that a rollback can restore. No I/O.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_crds::cluster::{PodTemplate, Resources};
use barnabas_crds::config::Configs;
use barnabas_crds::config::broker::{MANAGED, REJECTED};
use barnabas_crds::config::dynamic::is_dynamic;
use k8s_openapi::api::core::v1::LocalObjectReference;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::retention::safer_configs;
use crate::cluster::spec::{Pool, Spec};
use crate::fingerprint;

/// Name prefixes of the configs that protect connections or name a recipient of data.
const SECURITY: &[&str] =
    &["ssl.", "connections.max.reauth.ms", "barnabas.", "http.api.allowed.hosts"];

/// The reversible part of a spec. Listeners, CAs, credentials, security configs, replicas and
/// storage are left out, so that they always follow the current spec.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Revision {
    pub image: String,
    pull_policy: String,
    pull_secrets: Vec<LocalObjectReference>,
    pub config: BTreeMap<String, String>,
    pub pools: BTreeMap<String, PoolRevision>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct PoolRevision {
    resources: Resources,
    template: PodTemplate,
    #[serde(default, skip_serializing_if = "Configs::is_empty")]
    config: Configs,
}

/// A revision that all nodes have run, and where they ran.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct GoodRevision {
    pub revision: Revision,
    /// The pools that were restricted to the operator's CPU architecture.
    pub own_architecture: BTreeSet<String>,
    /// Always true. Release 0.5.0 cannot parse the record without it.
    pub supports_tls: bool,
    /// Whether the brokers served the console. If not, it is rolled back with the image.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_console: bool,
}

impl Revision {
    pub(crate) fn of(spec: &Spec) -> Self {
        let pool = |pool: &Pool| {
            let (resources, template) = (pool.resources.clone(), pool.template.clone());
            (pool.name.clone(), PoolRevision { resources, template, config: pool.config.clone() })
        };
        let mut config = spec.config.clone();
        config.retain(|name, _| is_reversible(name));
        Self {
            image: spec.image.clone(),
            pull_policy: spec.image_pull_policy.clone(),
            pull_secrets: spec.image_pull_secrets.clone(),
            config,
            pools: spec.pools.iter().map(pool).collect(),
        }
    }

    pub(crate) fn id(&self) -> String {
        fingerprint::compute(&json!(self).to_string())
    }

    /// Whether the revisions are equal, apart from added and removed pools.
    pub(crate) fn matches(&self, other: &Self) -> bool {
        !self.pools.keys().any(|pool| self.differs_for(other, pool))
    }

    /// Whether the revisions differ for the nodes of a pool.
    pub(crate) fn differs_for(&self, other: &Self, pool: &str) -> bool {
        self.image != other.image
            || self.pull_policy != other.pull_policy
            || self.pull_secrets != other.pull_secrets
            || self.config != other.config
            || self.pools.get(pool).zip(other.pools.get(pool)).is_some_and(|(a, b)| a != b)
    }

    /// Whether `other` changes the pod template of a pool that this revision has.
    pub(crate) fn restarts(&self, other: &Self, pool: &str) -> bool {
        let [old, new] = [self, other].map(|it| {
            let mut it = it.clone();
            it.config.retain(|name, _| !is_dynamic(name));
            it
        });
        self.pools.contains_key(pool) && old.differs_for(&new, pool)
    }

    /// Names the fields that differ, without their values.
    pub(crate) fn changes(&self, other: &Self) -> Vec<String> {
        let fields = [
            ("image", self.image != other.image),
            ("imagePullPolicy", self.pull_policy != other.pull_policy),
            ("imagePullSecrets", self.pull_secrets != other.pull_secrets),
        ];
        let fields = fields.into_iter().filter(|it| it.1).map(|it| it.0.to_owned());
        let mut configs: BTreeSet<&String> =
            self.config.keys().chain(other.config.keys()).collect();
        configs.retain(|name| self.config.get(*name) != other.config.get(*name));
        let differs =
            |name: &&String| other.pools.get(*name).is_some_and(|it| *it != self.pools[*name]);
        let pools = self.pools.keys().filter(differs).map(|name| format!("pool {name}"));
        fields.chain(configs.into_iter().cloned()).chain(pools).collect()
    }
}

impl GoodRevision {
    /// Whether the scheduler sees no new requirement in the pods that `next` gives a pool.
    pub(crate) fn schedules_like(&self, next: &Self, pool: &str) -> bool {
        let [old, new] = [self, next]
            .map(|it| it.revision.pools.get(pool).map(|it| (&it.resources, &it.template)));
        old == new
            && (self.own_architecture.contains(pool) || !next.own_architecture.contains(pool))
    }

    /// Returns `spec` with the reversible settings of this revision.
    pub(crate) fn restore(&self, mut spec: Spec) -> Spec {
        let Revision { image, pull_policy, pull_secrets, config, pools } = &self.revision;
        if spec.image != *image && !self.has_console {
            spec = spec.without_console();
        }
        // Keeps a restored image out of the history of default images.
        spec.image_given |= spec.image != *image;
        spec.image.clone_from(image);

        spec.image_pull_policy.clone_from(pull_policy);
        spec.image_pull_secrets.clone_from(pull_secrets);
        let kept = safer_configs(&spec.config, config);
        let is_restored = |name: &str| is_reversible(name) && kept.iter().all(|it| *it != name);
        spec.config.retain(|name, _| !is_restored(name));
        spec.config.extend(config.clone().into_iter().filter(|(name, _)| is_restored(name)));
        for pool in &mut spec.pools {
            if let Some(PoolRevision { resources, template, config }) =
                pools.get(&pool.name).cloned()
            {
                (pool.resources, pool.template, pool.config) = (resources, template, config);
                pool.own_architecture = self.own_architecture.contains(&pool.name);
            }
        }
        spec
    }
}

/// Also excludes the configs that the CRD rejects, because a resource may predate those rules.
fn is_reversible(config: &str) -> bool {
    let rejected = REJECTED.iter().flat_map(|(prefixes, _)| *prefixes);
    !SECURITY.iter().chain(MANAGED).chain(rejected).any(|prefix| config.starts_with(prefix))
}
