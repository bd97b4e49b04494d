//! Warns about the parts of a KafkaTenant that do not take effect, or are about to. No I/O.

use std::sync::Arc;

use barnabas_crds::KafkaTenant;

use super::grant::{assignee, name_list};
use super::warning::Warning;
use crate::key::ClusterKey;
use crate::reason::Reason;
use crate::view::ClusterView;

/// The state of a KafkaTenant's namespaces in the brokers.
#[derive(Clone, Debug, Default)]
pub(crate) struct Enforcement {
    /// The number of namespaces whose current rules are enforced.
    pub namespaces: i32,
    /// Namespaces whose tenant was rejected, with the reason.
    pub rejected: Vec<String>,
    /// Principals whose ACLs prevent deleting or narrowing a tenant.
    pub relying: Vec<String>,
    /// Limits that are near, with their namespace.
    pub near: Vec<String>,
}

/// `all` are the KafkaTenants of all clusters.
pub(super) fn warnings(
    tenant: &KafkaTenant,
    all: &[Arc<KafkaTenant>],
    key: &ClusterKey,
    cluster: &ClusterView,
    found: &Enforcement,
) -> Vec<Warning> {
    let spec = &tenant.spec;
    let mut inert = Vec::new();
    let blocker = cluster.extensions_blocker();
    if blocker.is_some() {
        let limits = spec.limits.unwrap_or_default().measured();
        inert.extend(limits.iter().filter(|it| it.1.is_some()).map(|it| it.0.to_owned()));
        inert.extend(spec.allow_topic_admin.then(|| "allowTopicAdmin".to_owned()));
        inert.extend(spec.allow_broker_configs.then(|| "allowBrokerConfigs".to_owned()));
    }
    let mut pools = [spec.pools.as_slice(), spec.default_pools.as_slice()].concat();
    let existing = cluster.pools();
    pools.retain(|name| !existing.contains_key(name));
    let mut taken = Vec::new();
    for entry in &spec.oauth {
        let is_taken = |it: &String| assignee(all, key, it) != Some(entry.namespace.as_str());
        taken.extend(entry.principals().into_iter().filter(is_taken));
    }
    let warning = |reason: Reason, cause: &str, names: &[String], advice: &str| {
        Some(Warning { reason, message: format!("{cause} {}: {advice}", name_list(names)?) })
    };
    let revoke = "if this lasts, delete them with `barnabas acl`";
    let free = "raise the limit or reduce the usage, which `barnabas tenant usage` shows";
    let warnings = [
        warning(
            Reason::NotEnforced,
            "the brokers do not apply",
            &inert,
            blocker.unwrap_or_default(),
        ),
        warning(
            Reason::NotEnforced,
            "the brokers reject the rules of",
            &found.rejected,
            "correct them",
        ),
        warning(Reason::AclsRemain, "old rules wait for the topic ACLs of", &found.relying, revoke),
        warning(Reason::NearLimit, "usage is at 80% or more for", &found.near, free),
        warning(
            Reason::UnknownPool,
            "there is no broker pool",
            &pools,
            "add it, or correct the name",
        ),
        warning(
            Reason::OauthIgnored,
            "another namespace has",
            &taken,
            "list each identity only once",
        ),
    ];
    warnings.into_iter().flatten().collect()
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::super::grant::tests::{key, tenant};
    use super::*;
    use crate::cluster::fixtures::resource;

    #[test]
    fn warns_only_about_fields_without_effect() {
        let entry = |of: &str| json!({"namespace": of, "provider": "idp", "groups": ["a"]});
        for (spec, level, expected) in [
            (json!({"limits": {"topics": 1}, "pools": ["brokers"]}), "Disabled", None),
            (json!({"limits": {"groups": 1}}), "Disabled", Some(Reason::NotEnforced)),
            (json!({"allowTopicAdmin": true}), "Disabled", Some(Reason::NotEnforced)),
            (json!({"limits": {"groups": 1}, "oauth": [entry("a")]}), "Enabled", None),
            (json!({"defaultPools": ["fast"]}), "Enabled", Some(Reason::UnknownPool)),
            (json!({"oauth": [entry("a"), entry("b")]}), "Enabled", Some(Reason::OauthIgnored)),
        ] {
            let (all, mut cluster) = ([tenant("a", &spec)], resource());
            cluster.spec.extensions = from_value(json!(level)).unwrap();
            let found =
                warnings(&all[0], all.as_slice(), &key(), &cluster.into(), &Enforcement::default());
            assert_eq!(found.first().map(|it| it.reason), expected, "{spec}");
        }
    }
}
