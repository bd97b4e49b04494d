//! The earlier settings of a cluster, which admission can substitute for requested ones. No I/O.

pub(crate) mod record;
mod retention;
pub(crate) mod revision;

use serde_json::Value;

use self::record::{Record, Request};
use super::conflict::Conflict;
use super::ownership::check_owner;
use super::resources::{ADMITTED, bucket_of};
use super::settings::NodeSettings;
use super::spec::Spec;
use super::spec::bucket::BucketSettings;
use super::spec::rollout::record_name;
use super::state::observed::Observed;

/// The entry of the rollout's ConfigMap that has its [`Record`].
pub(crate) const RECORD_KEY: &str = "state.json";

/// The three stored forms of earlier settings. One that cannot be parsed counts as missing.
#[derive(Clone, Debug)]
pub(crate) struct History {
    /// The last admitted settings, from the pools' StatefulSets and ConfigMaps.
    admitted: Vec<NodeSettings>,
    /// The bucket settings that passed their check, from the pools' ConfigMaps.
    buckets: Vec<BucketSettings>,
    /// The last good revision and the progress of a rollout. Fails if their ConfigMap has another
    /// owner.
    pub rollout: Result<Option<Record>, Conflict>,
}

impl History {
    pub(crate) fn read(spec: &Spec, observed: &Observed) -> Self {
        // The ConfigMap of a pool without nodes may be another cluster's.
        let pools = spec.pools.iter().filter(|pool| observed.replicas(pool).is_some());
        let admitted = pools.flat_map(|pool| observed.pool_annotations(&pool.full_name, ADMITTED));
        let buckets = spec.pools.iter().filter_map(|pool| {
            let live = observed.objects.get(&("ConfigMap".to_owned(), pool.full_name.clone()))?;
            check_owner(spec, &pool.full_name, live).ok()?;
            bucket_of(live).map(|it| *it)
        });
        let rollout = rollout_object(spec, observed).map_or(Ok(None), |object| {
            check_owner(spec, &format!("ConfigMap {}", record_name(&spec.name)), object)?;
            Ok(object["data"][RECORD_KEY].as_str().and_then(|it| serde_json::from_str(it).ok()))
        });
        Self {
            admitted: admitted.filter_map(|text| serde_json::from_str(text).ok()).collect(),
            buckets: buckets.collect(),
            rollout,
        }
    }

    /// Returns `spec` with the last admitted settings, if they are recorded.
    pub(crate) fn admitted(&self, spec: &Spec) -> Option<Spec> {
        Some(NodeSettings::merge(spec, &self.admitted)?.restore(spec))
    }

    /// Returns the bucket settings that have passed a check. If the pools differ because an update
    /// was interrupted, those that match `spec` win.
    pub(crate) fn checked_bucket(&self, spec: &Spec) -> Option<&BucketSettings> {
        let is_requested = |old| spec.bucket.as_ref().is_some_and(|new| new.has_same_spec(old));
        self.buckets.iter().max_by_key(|old| is_requested(old))
    }

    /// Returns `spec` with the last good revision, if the rollout of `request` is rolled back.
    pub(crate) fn rolled_back(&self, spec: &Spec, request: &Request) -> Option<Spec> {
        let record = self.rollout.as_ref().ok()?.as_ref()?;
        record.directive(request).restores.then(|| record.good.restore(spec.clone()))
    }
}

/// Returns the ConfigMap with the rollout's record.
pub(crate) fn rollout_object<'a>(spec: &Spec, observed: &'a Observed) -> Option<&'a Value> {
    observed.objects.get(&("ConfigMap".to_owned(), record_name(&spec.name)))
}
