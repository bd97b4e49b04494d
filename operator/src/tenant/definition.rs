//! Derives a namespace's tenant in the brokers from its grant. No I/O.

use std::collections::BTreeSet;

use barnabas_metadata::tenant::{Limit, Tenant, TopicPolicy};

use super::grant::{Grant, PrefixScope};
use crate::view::ClusterView;

/// Starts the names of the tenants that the operator manages.
pub(crate) const NAME_PREFIX: &str = "namespace/";

/// `declared` has the topic and the namespace of each KafkaTopic.
pub(crate) fn desired(
    namespace: &str,
    grant: &Grant,
    cluster: &ClusterView,
    declared: &BTreeSet<(String, String)>,
) -> Tenant {
    let spec = &grant.tenant.spec;
    let mut principals =
        vec![format!("User:{namespace}.*"), format!("User:system:serviceaccount:{namespace}:*")];
    principals.extend(grant.oauth_principals.iter().cloned());
    let [topic_prefixes, group_prefixes] = PrefixScope::ALL.map(|scope| {
        let own = grant.prefixes(scope);
        let mut all: BTreeSet<String> = own.iter().cloned().collect();
        if spec.connect.is_some() {
            all.extend(own.iter().map(|it| format!("{}{it}", scope.connect_prefix())));
        }
        Vec::from_iter(all)
    });
    let Tenant { mut limits, policy, options, .. } = grant.rules();
    for rate in Limit::RATES {
        limits.entry(rate).and_modify(|it| *it = (*it).max(1));
    }
    let is_shared = topic_prefixes.iter().any(|prefix| {
        let from = declared.range((prefix.clone(), String::new())..);
        from.take_while(|(topic, _)| topic.starts_with(prefix)).any(|(_, of)| of != namespace)
    });
    let policy = TopicPolicy {
        brokers: broker_ids(cluster, &spec.pools),
        default_brokers: broker_ids(cluster, &spec.default_pools),
        // The operator charges a KafkaTopic only to its own namespace, which the brokers cannot.
        delegated: is_shared && !spec.allow_topic_admin,
        ..policy
    };
    let name = format!("{NAME_PREFIX}{namespace}").into();
    Tenant { name, principals, topic_prefixes, group_prefixes, limits, policy, options }
}

fn broker_ids(cluster: &ClusterView, pools: &[String]) -> Option<Vec<i32>> {
    let named = cluster.pools().into_iter().filter(|(name, _)| pools.contains(name));
    let ids: BTreeSet<i32> = named.flat_map(|(_, ids)| ids).collect();
    (!pools.is_empty()).then(|| ids.into_iter().collect())
}

/// Extends `desired` to the topics that `stored` governs, for as long as ACLs rely on that.
pub(crate) fn covering(stored: &Tenant, desired: Option<&Tenant>) -> Tenant {
    let mut tenant = desired.unwrap_or(stored).clone();
    for prefix in &stored.topic_prefixes {
        if !tenant.topic_prefixes.contains(prefix) {
            tenant.topic_prefixes.push(prefix.clone());
        }
    }
    tenant.policy.delegated &= stored.policy.delegated;
    tenant
}

/// Whether `tenant` governs a principal's administration of a topic name or prefix.
pub(crate) fn governs(tenant: &Tenant, principal: &str, topic: &str) -> bool {
    let matches = |it: &String| {
        it == principal || it.strip_suffix('*').is_some_and(|start| principal.starts_with(start))
    };
    tenant.topic_prefixes.iter().any(|it| topic.starts_with(it))
        && tenant.principals.iter().any(matches)
}

#[cfg(test)]
mod tests {
    use barnabas_crds::tenant::TenantLimits;
    use barnabas_metadata::tenant::TenantOption;
    use serde_json::json;

    use super::*;
    use crate::cluster::fixtures::resource;
    use crate::tenant::grant::tests::tenant;

    #[test]
    fn every_broker_limit_has_key_in_crd() {
        let keys = TenantLimits::default().by_key();
        assert_eq!(keys.iter().filter_map(|it| Limit::from_key(it.0)).count(), Limit::ALL.len());
    }

    #[test]
    fn translates_grant() {
        let spec = json!({
            "topicPrefixes": ["{namespace}.", "dev-{namespace}."], "pools": ["brokers"],
            "connect": {"maxReplicas": 1}, "allowBrokerConfigs": true,
            "limits": {"groups": 0, "producerIdRate": 0, "producerByteRate": 5},
        });
        let (mut grant, mut cluster) = (Grant::new(tenant("a", &spec), "shop"), resource());
        grant.withhold(PrefixScope::Topics, "dev-shop.", String::new());
        cluster.spec.node_pools[0].replicas = 2;
        let found = desired("shop", &grant, &cluster.into(), &BTreeSet::new());
        found.validate().unwrap();
        assert_eq!(found.topic_prefixes, ["mm2-offset-syncs.shop.", "shop."]);
        assert_eq!(found.options, [TenantOption::AllowBrokerConfigs].into());
        assert_eq!(found.policy.brokers, Some(vec![0, 1]));
        assert!(governs(&found, "User:system:serviceaccount:shop:app", "shop.a"));
        assert!(!governs(&found, "User:shop-eu.app", "shop.a"));
        assert_eq!(Vec::from_iter(found.limits), [(Limit::ProducerIdRate, 1), (Limit::Groups, 0)]);
    }

    #[test]
    fn delegates_shared_prefix_unless_users_administer_topics() {
        for (owner, is_admin, expected) in
            [("shop", false, false), ("kafka", false, true), ("kafka", true, false)]
        {
            let grant = Grant::new(tenant("a", &json!({"allowTopicAdmin": is_admin})), "shop");
            let declared = BTreeSet::from([("shop.a".to_owned(), owner.to_owned())]);
            assert_eq!(
                desired("shop", &grant, &resource().into(), &declared).policy.delegated,
                expected
            );
        }
    }
}
