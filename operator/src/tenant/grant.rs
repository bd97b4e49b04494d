//! The access that a KafkaTenant grants a namespace. No I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use barnabas_crds::KafkaTenant;
use barnabas_crds::tenant::{NAMESPACE, TenantLimits, TenantOauth};
use kube::ResourceExt;

use crate::condition::Health;
use crate::key::ClusterKey;
use crate::reason::Reason;

/// Maximum number of names that a message lists for one rule.
const NAMES_MAX: usize = 5;

/// A violation of a tenant rule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Violation {
    /// The rule's name, used as the condition reason.
    pub rule: Reason,
    /// The cause and the next step.
    pub message: String,
}

impl Violation {
    /// Merges a resource's violations into one, whose reason is the first rule. The message starts
    /// with the names of all rules, because a long message is truncated.
    #[must_use]
    pub(crate) fn merge(mut all: Vec<Self>) -> Option<Self> {
        let [first, _, ..] = all.as_slice() else { return all.pop() };
        let (rules, messages): (Vec<_>, Vec<_>) =
            all.iter().map(|it| (it.rule.name(), it.message.as_str())).unzip();
        let (count, rules, messages) = (all.len(), rules.join(", "), messages.join("; "));
        let message = format!("{count} rules are violated ({rules}): {messages}");
        Some(Self { rule: first.rule, message })
    }

    /// The `Stalled` health of the violating resource.
    #[must_use]
    pub(crate) fn health(&self) -> Health {
        Health::stalled(self.rule, self.message.clone())
    }
}

/// Formats the distinct `names` for a message. Returns `None` if there are none.
pub(crate) fn name_list<'a>(names: impl IntoIterator<Item = &'a String>) -> Option<String> {
    let names: BTreeSet<&str> = names.into_iter().map(String::as_str).collect();
    let listed = names.iter().copied().take(NAMES_MAX).collect::<Vec<_>>().join(", ");
    match names.len() {
        0 => None,
        1..=NAMES_MAX => Some(listed),
        count => Some(format!("{listed} and {} more", count - NAMES_MAX)),
    }
}

/// Grants by namespace. `None` means no access; a missing entry means not known yet.
pub(crate) type Grants = BTreeMap<String, Option<Grant>>;

/// The kind of name that a prefix applies to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum PrefixScope {
    Topics,
    /// Consumer groups and transactional ids.
    Groups,
}

impl PrefixScope {
    pub(super) const ALL: [Self; 2] = [Self::Topics, Self::Groups];

    /// What Kafka Connect puts before a name of its user, without a config to change it: for
    /// MirrorMaker's offset syncs topic, and for the transactional ID of the leader.
    #[must_use]
    pub(crate) fn connect_prefix(self) -> &'static str {
        match self {
            Self::Topics => "mm2-offset-syncs.",
            Self::Groups => "connect-cluster-",
        }
    }

    /// The prefixes in the spec, with `{namespace}` not filled in.
    pub(super) fn prefixes(self, tenant: &KafkaTenant) -> &[String] {
        match self {
            Self::Topics => &tenant.spec.topic_prefixes,
            Self::Groups => tenant.spec.effective_group_prefixes(),
        }
    }
}

/// Whether a KafkaTenant applies to a cluster.
#[must_use]
pub(super) fn applies_to(tenant: &KafkaTenant, key: &ClusterKey) -> bool {
    tenant.metadata.namespace.as_deref() == Some(key.namespace.as_str())
        && tenant.spec.cluster_ref.name == key.cluster
        && tenant.metadata.deletion_timestamp.is_none()
}

/// The namespace of the first entry that lists an OIDC principal, in the first KafkaTenant by name.
#[must_use]
pub(super) fn assignee<'a>(
    tenants: &'a [Arc<KafkaTenant>],
    key: &ClusterKey,
    principal: &str,
) -> Option<&'a str> {
    let entries = tenants.iter().filter(|it| applies_to(it, key)).filter_map(|tenant| {
        let entry = tenant.spec.oauth.iter().find(|entry| entry.lists(principal))?;
        Some((&tenant.metadata.name, entry.namespace.as_str()))
    });
    entries.min().map(|(_, namespace)| namespace)
}

/// A namespace's access to a cluster.
#[derive(Clone, Debug)]
pub(crate) struct Grant {
    /// The KafkaTenant.
    pub tenant: Arc<KafkaTenant>,
    topic_prefixes: Vec<String>,
    group_prefixes: Vec<String>,
    /// Withheld prefixes, each with a description of the overlap.
    withheld: BTreeMap<(PrefixScope, String), String>,
    /// The OIDC principals that the cluster's owner assigned to the namespace.
    pub oauth_principals: BTreeSet<String>,
    /// Whether the brokers enforce exactly these rules. Only the user worker determines this.
    pub is_enforced: bool,
}

impl Grant {
    /// Resolves the tenant's prefixes for `namespace`.
    #[must_use]
    pub(crate) fn new(tenant: Arc<KafkaTenant>, namespace: &str) -> Self {
        let topic_prefixes = tenant.spec.topic_prefixes_of(namespace).collect();
        let group_prefixes = tenant.spec.group_prefixes_of(namespace).collect();
        let assigned = tenant.spec.oauth.iter().filter(|it| it.namespace == namespace);
        let oauth_principals = assigned.flat_map(TenantOauth::principals).collect();
        Self {
            tenant,
            topic_prefixes,
            group_prefixes,
            withheld: BTreeMap::new(),
            oauth_principals,
            is_enforced: false,
        }
    }

    /// The grant of the first KafkaTenant, by name, that selects these labels.
    #[must_use]
    pub(crate) fn find(
        tenants: &[Arc<KafkaTenant>],
        key: &ClusterKey,
        namespace: &str,
        labels: &BTreeMap<String, String>,
    ) -> Option<Self> {
        let matches = |tenant: &&Arc<KafkaTenant>| {
            applies_to(tenant, key) && tenant.spec.namespace_selector.selects(labels)
        };
        let first = tenants.iter().filter(matches).min_by_key(|tenant| tenant.name_any())?;
        let mut grant = Self::new(Arc::clone(first), namespace);
        grant.oauth_principals.retain(|it| assignee(tenants, key, it) == Some(namespace));
        Some(grant)
    }

    /// Removes an expanded prefix that overlaps `other`, unless the spec also lists it literally.
    pub(super) fn withhold(&mut self, scope: PrefixScope, prefix: &str, other: String) {
        if scope.prefixes(&self.tenant).iter().any(|text| text == prefix) {
            return;
        }
        let prefixes = match scope {
            PrefixScope::Topics => &mut self.topic_prefixes,
            PrefixScope::Groups => &mut self.group_prefixes,
        };
        prefixes.retain(|text| text != prefix);
        self.withheld.insert((scope, prefix.to_owned()), other);
    }

    /// Describes the overlap if the prefix is withheld.
    #[must_use]
    pub(super) fn overlap(&self, scope: PrefixScope, prefix: &str) -> Option<&str> {
        self.withheld.get(&(scope, prefix.to_owned())).map(String::as_str)
    }

    /// Whether a topic name or prefix is within the grant.
    #[must_use]
    pub(crate) fn allows_topic(&self, name: &str) -> bool {
        self.allows(PrefixScope::Topics, name) || self.allows_for_connect(PrefixScope::Topics, name)
    }

    /// The expanded prefixes, without the withheld ones.
    #[must_use]
    pub(crate) fn prefixes(&self, scope: PrefixScope) -> &[String] {
        match scope {
            PrefixScope::Topics => &self.topic_prefixes,
            PrefixScope::Groups => &self.group_prefixes,
        }
    }

    /// A prefix for names that the operator derives, which no other namespace gets.
    #[must_use]
    pub(crate) fn exclusive_prefix(&self, scope: PrefixScope, namespace: &str) -> Option<String> {
        let templates = scope.prefixes(&self.tenant).iter().filter(|it| it.contains(NAMESPACE));
        let own = templates.map(|template| template.replace(NAMESPACE, namespace));
        let granted = self.prefixes(scope);
        // Adding a tool's prefix, such as `_confluent-ksql-`, must not change the derived names.
        let rank = |prefix: &String| (prefix.starts_with('_'), prefix.clone());
        let shared = || {
            granted.iter().min_by_key(|it| rank(it)).map(|prefix| format!("{prefix}{namespace}."))
        };
        let own = own.filter(|prefix| granted.contains(prefix)).min_by_key(rank);
        own.into_iter().chain(shared()).min_by_key(|prefix| prefix.starts_with('_'))
    }

    fn allows(&self, scope: PrefixScope, name: &str) -> bool {
        self.prefixes(scope).iter().any(|prefix| name.starts_with(prefix))
    }

    fn allows_for_connect(&self, scope: PrefixScope, name: &str) -> bool {
        let own = name.strip_prefix(scope.connect_prefix());
        self.tenant.spec.connect.is_some() && own.is_some_and(|own| self.allows(scope, own))
    }

    /// Whether a topic name or prefix is within a read-only prefix. Implies no ownership.
    #[must_use]
    pub(crate) fn allows_reading(&self, name: &str) -> bool {
        let prefixes = &self.tenant.spec.read_only_topic_prefixes;
        prefixes.iter().any(|prefix| !prefix.is_empty() && name.starts_with(prefix))
    }

    /// Whether a transactional ID or prefix is within the grant.
    #[must_use]
    pub(crate) fn allows_transactional_id(&self, name: &str) -> bool {
        self.allows_group(name) || self.allows_for_connect(PrefixScope::Groups, name)
    }

    /// Whether a group ID or prefix is within the grant.
    #[must_use]
    pub(crate) fn allows_group(&self, name: &str) -> bool {
        self.allows(PrefixScope::Groups, name)
    }

    /// The topic prefixes, formatted for messages.
    #[must_use]
    pub(crate) fn topic_prefixes(&self) -> String {
        self.describe(PrefixScope::Topics, &self.topic_prefixes)
    }

    /// The group and transactional ID prefixes, formatted for messages.
    #[must_use]
    pub(crate) fn group_prefixes(&self) -> String {
        self.describe(PrefixScope::Groups, &self.group_prefixes)
    }

    fn describe(&self, scope: PrefixScope, prefixes: &[String]) -> String {
        let granted =
            if prefixes.is_empty() { "no prefix".to_owned() } else { prefixes.join(" or ") };
        match self.withheld.iter().find(|((withheld_scope, _), _)| *withheld_scope == scope) {
            None => granted,
            Some(((_, prefix), other)) => {
                format!("{granted} ({prefix} is withheld: it overlaps {other})")
            }
        }
    }

    /// Whether the tenant has rules that topics created directly by clients would bypass.
    #[must_use]
    pub(crate) fn has_rules_for_topics(&self) -> bool {
        self.tenant.spec.topic_configs.is_some()
            || self.has_limits_for_topics()
            || self.has_replica_rules()
    }

    /// Whether users may create and alter topics: there is no rule that they could bypass.
    #[must_use]
    pub(crate) fn allows_topic_admin(&self) -> bool {
        !self.has_rules_for_topics() || (self.tenant.spec.allow_topic_admin && self.is_enforced)
    }

    fn has_replica_rules(&self) -> bool {
        let spec = &self.tenant.spec;
        !spec.pools.is_empty()
            || !spec.default_pools.is_empty()
            || spec.min_replicas.is_some()
            || spec.max_replicas.is_some()
    }

    /// Whether a topic, partition or storage limit is set.
    #[must_use]
    pub(crate) fn has_limits_for_topics(&self) -> bool {
        let limits = self.limits();
        limits.topics.is_some() || limits.partitions.is_some() || self.has_storage_limit()
    }

    /// Whether local or remote storage is limited.
    #[must_use]
    pub(crate) fn has_storage_limit(&self) -> bool {
        let limits = self.limits();
        limits.storage_bytes.is_some() || limits.remote_storage_bytes.is_some()
    }

    /// The namespace's limits.
    #[must_use]
    pub(crate) fn limits(&self) -> TenantLimits {
        self.tenant.spec.limits.unwrap_or_default()
    }
}

#[cfg(test)]
pub(super) mod tests {
    use serde_json::{Value, json};

    use super::*;

    /// The cluster of [`tenant`].
    pub(crate) fn key() -> ClusterKey {
        ClusterKey { namespace: "kafka".to_owned(), cluster: "events".to_owned() }
    }

    /// A tenant of the cluster `events` for the team `shop`.
    pub(crate) fn tenant(name: &str, spec: &Value) -> Arc<KafkaTenant> {
        let mut tenant = json!({
            "apiVersion": "kafka.barnabas.dev/v1alpha1", "kind": "KafkaTenant",
            "metadata": {"name": name, "namespace": "kafka"},
            "spec": {
                "clusterRef": {"name": "events"},
                "namespaceSelector": {"matchLabels": {"team": "shop"}},
                "topicPrefixes": ["{namespace}."],
            },
        });
        json_patch::merge(&mut tenant["spec"], spec);
        Arc::new(serde_json::from_value(tenant).unwrap())
    }

    #[test]
    fn connect_grant_adds_only_names_derived_from_own_prefixes() {
        let with = Grant::new(tenant("a", &json!({"connect": {"maxReplicas": 1}})), "shop");
        let without = Grant::new(tenant("a", &json!({})), "shop");
        let (topic, id) = ("mm2-offset-syncs.shop.a.internal", "connect-cluster-shop.a");
        assert!(with.allows_topic(topic) && with.allows_transactional_id(id));
        assert!(!without.allows_topic(topic) && !without.allows_transactional_id(id));
        assert!(!with.allows_group(id));
        assert!(
            !with.allows_topic("mm2-offset-syncs.") && !with.allows_topic("mm2-offset-syncs.b.")
        );
        assert!(!with.allows_transactional_id("connect-cluster-billing.a"));
    }

    #[test]
    fn exclusive_prefix_differs_between_namespaces() {
        let prefix = |prefixes: Value| {
            let grant = Grant::new(tenant("a", &json!({"topicPrefixes": prefixes})), "shop");
            grant.exclusive_prefix(PrefixScope::Topics, "shop").unwrap()
        };
        assert_eq!(prefix(json!(["a-shared.", "x-{namespace}.", "{namespace}_"])), "shop_");
        assert_eq!(prefix(json!(["shared-"])), "shared-shop.");
        assert_eq!(prefix(json!(["_confluent-ksql-{namespace}.", "{namespace}."])), "shop.");
        assert_eq!(prefix(json!(["_confluent-ksql-{namespace}.", "shared-"])), "shared-shop.");
    }

    #[test]
    fn first_matching_tenant_applies() {
        let tenants = [
            tenant("b", &json!({})),
            tenant("a", &json!({"topicPrefixes": ["first-"], "groupPrefixes": ["g-"]})),
            tenant("0", &json!({"clusterRef": {"name": "other"}})),
        ];
        let key = key();
        let find = |key: &ClusterKey, labels: &[(&str, &str)]| {
            let labels =
                labels.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
            Grant::find(&tenants, key, "shop-eu", &labels.collect())
        };
        let grant = find(&key, &[("team", "shop"), ("more", "")]).unwrap();
        assert_eq!(grant.tenant.name_any(), "a");
        assert!(grant.allows_topic("first-x") && !grant.allows_topic("second"));
        assert!(grant.allows_group("g-x") && !grant.allows_group("first-x"));
        assert!(find(&key, &[("team", "other")]).is_none());
        assert!(find(&key, &[]).is_none());
        let elsewhere = ClusterKey { namespace: "other".to_owned(), ..key };
        assert!(find(&elsewhere, &[("team", "shop")]).is_none());
    }

    #[test]
    fn assigns_each_oauth_identity_to_one_namespace() {
        let oauth = json!([
            {"namespace": "shop", "provider": "idp", "subjects": ["a:b"]},
            {"namespace": "bank", "provider": "idp", "subjects": ["a:b"], "groups": ["a:b"]},
        ]);
        let tenants = [tenant("a", &json!({"oauth": oauth}))];
        let labels = BTreeMap::from([("team".to_owned(), "shop".to_owned())]);
        let principals = |namespace: &str| {
            let grant = Grant::find(&tenants, &key(), namespace, &labels).unwrap();
            Vec::from_iter(grant.oauth_principals)
        };
        assert_eq!(principals("shop"), ["User:oauth:idp:a:b"]);
        assert_eq!(principals("bank"), ["Group:oauth:idp:a:b"]);
        assert!(principals("other").is_empty());
    }

    #[test]
    fn lists_limited_number_of_distinct_names() {
        let names = ["b", "a", "b", "c", "d", "e", "f", "g"].map(str::to_owned);
        assert_eq!(name_list(&names[..0]), None);
        assert_eq!(name_list(&names[..3]).unwrap(), "a, b");
        assert_eq!(name_list(&names).unwrap(), "a, b, c, d, e and 2 more");
    }

    #[test]
    fn namespace_prefixes_do_not_overlap() {
        let grant = |namespace: &str| Grant::new(tenant("a", &json!({})), namespace);
        assert!(grant("shop").allows_topic("shop.orders"));
        assert!(!grant("shop").allows_topic("shop-eu.orders"));
        assert!(grant("shop-eu").allows_group("shop-eu.orders"));
        // `*` is the wildcard.
        assert!(!grant("shop").allows_topic("*") && !grant("shop").allows_topic("shop"));
    }
}
