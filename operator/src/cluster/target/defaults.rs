//! Broker config defaults that depend on the broker count. No I/O.
//!
//! Most are read from the config file at startup. With eligible leader replicas (KIP-966),
//! `min.insync.replicas` is instead a cluster-level value set at creation. `plan::min_isr`
//! keeps it in sync with the spec.

use std::collections::BTreeMap;

use barnabas_crds::config::defaults::with_defaults;
pub(crate) use barnabas_crds::config::defaults::{MIN_ISR, OFFSETS_REPLICAS};
use barnabas_crds::config::dynamic::is_dynamic;
use barnabas_metadata::config::LOG_DURABLE_ACKS;
use barnabas_metadata::machines::COLOCATED_BROKERS;

use super::Target;
use crate::cluster::spec::Pool;

/// Dynamic configs that the operator manages.
pub(crate) const MANAGED: &[&str] = &[MIN_ISR, COLOCATED_BROKERS, THROTTLES[0], THROTTLES[1]];
/// The configs set by `spec.replicationThrottle`.
pub(crate) const THROTTLES: [&str; 2] =
    ["leader.replication.throttled.rate", "follower.replication.throttled.rate"];

/// Merges the user's configs over the defaults.
#[must_use]
pub(crate) fn with_overrides(target: &Target) -> BTreeMap<String, String> {
    with_defaults(&target.config, target.nominal_brokers())
}

/// Returns the user's and the default configs for the config file of a pool.
#[must_use]
pub(crate) fn for_file(target: &Target, pool: &Pool) -> BTreeMap<String, String> {
    let mut configs = with_overrides(target);
    // Only ever set dynamically: an image of 0.5.0 would not start with it.
    configs.remove(LOG_DURABLE_ACKS);
    if let Some(pinned) = &pool.pinned_configs {
        configs.retain(|name, _| !is_dynamic(name));
        configs.extend(pinned.clone());
    }
    configs
}

/// Returns the effective replication factor for an internal topic's config.
#[must_use]
pub(crate) fn internal_replicas(target: &Target, config: &str) -> Option<usize> {
    let configs = with_overrides(target);
    configs.get(config).or_else(|| configs.get(OFFSETS_REPLICAS))?.parse().ok()
}

#[cfg(test)]
mod tests {
    use barnabas_crds::config::defaults::FACTORS;

    use super::*;
    use crate::cluster::fixtures::cluster;

    #[test]
    fn caps_replication_factors_at_broker_count() {
        let factors = |brokers: i32| {
            let target = cluster(|raw| {
                raw.spec.node_pools[0].replicas = brokers;
                for name in FACTORS {
                    raw.spec.config.insert(name.to_owned(), serde_json::from_str("3").unwrap());
                }
            });
            let configs = with_overrides(&target);
            FACTORS.map(|name| configs[name].clone())
        };
        assert_eq!(factors(1), ["1"; 4]);
        assert_eq!(factors(5), ["3"; 4]);
    }
}
