//! Detects `{namespace}` prefixes that overlap those of another namespace. No I/O.
//!
//! These prefixes must be exclusive to each namespace, regardless of its name. A prefix is
//! withheld:
//!
//! - from a namespace whose prefix covers those of other namespaces, such as `dlq` with
//!   `{namespace}.` and `dlq.{namespace}.`;
//! - from the newer of two colliding namespaces, such as `shop` and `dev-shop` with `{namespace}.`
//!   and `dev-{namespace}.`;
//! - if any tenant may run Kafka Connect, from a namespace whose prefix overlaps the names that
//!   Connect derives, such as `connect-cluster-shop`.
//!
//! Literal prefixes let the cluster owner share topics and are never withheld.
//!
//! The operator cannot list namespaces, so it derives colliding names from the prefix.

use std::collections::BTreeSet;
use std::sync::Arc;

use barnabas_crds::KafkaTenant;
use barnabas_crds::tenant::NAMESPACE;

use super::grant::{Grant, PrefixScope};
use super::namespace_cache::{NamespaceInfo, NamespaceMap, is_namespace_name};
use crate::key::ClusterKey;

/// Characters that may follow `{namespace}` in a prefix. Both are invalid in namespace names.
const SEPARATORS: [char; 2] = ['.', '_'];

/// A prefix with `{namespace}`.
struct Template<'a> {
    tenant: &'a KafkaTenant,
    text: &'a str,
    /// The text before `{namespace}`.
    head: &'a str,
}

/// The other namespaces that [`resolve`] must find in the directory. `tenants` are those of the
/// cluster.
#[must_use]
pub(super) fn required_namespaces(
    tenants: &[Arc<KafkaTenant>],
    key: &ClusterKey,
    namespace: &str,
    directory: &NamespaceMap,
) -> BTreeSet<String> {
    let info = directory.get(namespace).and_then(Option::as_ref);
    let grant = info.and_then(|info| Grant::find(tenants, key, namespace, &info.labels));
    let tenant_prefixes = grant.map_or_default(|grant| expand_prefixes(&grant.tenant, namespace));
    let all = tenant_prefixes
        .iter()
        .flat_map(|(scope, prefix)| colliding_namespaces(tenants, *scope, namespace, prefix));
    all.map(|(other, _)| other).collect()
}

/// Returns a namespace's grant, if any, excluding withheld prefixes. The outer `None` means that a
/// required namespace is missing from the directory.
#[must_use]
pub(super) fn resolve(
    tenants: &[Arc<KafkaTenant>],
    key: &ClusterKey,
    namespace: &str,
    directory: &NamespaceMap,
) -> Option<Option<Grant>> {
    let info = directory.get(namespace)?.as_ref()?;
    let Some(mut grant) = Grant::find(tenants, key, namespace, &info.labels) else {
        return Some(None);
    };
    let rank =
        |name: &str, info: &NamespaceInfo| (info.created.clone(), name.len(), name.to_owned());
    let has_connect = tenants.iter().any(|tenant| tenant.spec.connect.is_some());
    for (scope, prefix) in expand_prefixes(&grant.tenant, namespace) {
        let reserved = scope.connect_prefix();
        if has_connect && (prefix.starts_with(reserved) || reserved.starts_with(&prefix)) {
            grant.withhold(scope, &prefix, format!("{reserved} of Kafka Connect"));
            continue;
        }
        if let Some(template) = covered_template(tenants, scope, namespace, &prefix) {
            grant.withhold(scope, &prefix, format!("{template} of other namespaces"));
            continue;
        }
        for (other, tenant) in colliding_namespaces(tenants, scope, namespace, &prefix) {
            let Some(theirs) = directory.get(&other)? else { continue };
            let uses_tenant = Grant::find(tenants, key, &other, &theirs.labels)
                .is_some_and(|grant| grant.tenant.metadata.name == tenant.metadata.name);
            if uses_tenant && rank(&other, theirs) < rank(namespace, info) {
                grant.withhold(scope, &prefix, format!("a prefix of the older namespace {other}"));
                break;
            }
        }
    }
    Some(Some(grant))
}

/// The prefixes with `{namespace}` that a KafkaTenant gives a namespace.
#[must_use]
pub(super) fn expand_prefixes(tenant: &KafkaTenant, namespace: &str) -> Vec<(PrefixScope, String)> {
    let all = PrefixScope::ALL.into_iter().flat_map(|scope| {
        let tenant_prefixes = scope.prefixes(tenant).iter().filter(|text| text.contains(NAMESPACE));
        tenant_prefixes.map(move |text| (scope, text.replace(NAMESPACE, namespace)))
    });
    all.collect()
}

fn templates(
    tenants: &[Arc<KafkaTenant>],
    scope: PrefixScope,
) -> impl Iterator<Item = Template<'_>> {
    tenants.iter().map(|tenant| &**tenant).flat_map(move |tenant| {
        scope.prefixes(tenant).iter().filter_map(move |text| {
            let (head, _) = text.split_once(NAMESPACE)?;
            Some(Template { tenant, text: text.as_str(), head })
        })
    })
}

/// A template that `prefix` covers for any number of other namespaces: the prefix ends before the
/// name of the namespace does.
fn covered_template<'a>(
    tenants: &'a [Arc<KafkaTenant>],
    scope: PrefixScope,
    namespace: &str,
    prefix: &str,
) -> Option<&'a str> {
    templates(tenants, scope).find_map(|template| {
        let start = if template.head.starts_with(prefix) {
            ""
        } else {
            prefix.strip_prefix(template.head).filter(|rest| !rest.contains(SEPARATORS))?
        };
        let is_other = |name: &String| name != namespace && name.starts_with(start);
        let names = template.tenant.spec.namespace_selector.names();
        names.is_none_or(|names| names.iter().any(is_other)).then_some(template.text)
    })
}

/// Returns the namespace and KafkaTenant pairs that would collide with `prefix`. The namespaces may
/// not exist.
fn colliding_namespaces<'a>(
    tenants: &'a [Arc<KafkaTenant>],
    scope: PrefixScope,
    namespace: &str,
    prefix: &str,
) -> Vec<(String, &'a KafkaTenant)> {
    let all = templates(tenants, scope).filter_map(|template| {
        let (other, _) = prefix.strip_prefix(template.head)?.split_once(SEPARATORS)?;
        // The namespace of the cluster uses no grant.
        let is_cluster_namespace = template.tenant.metadata.namespace.as_deref() == Some(other);
        if other == namespace || is_cluster_namespace || !is_namespace_name(other) {
            return None;
        }
        let theirs = template.text.replace(NAMESPACE, other);
        let overlaps = theirs.starts_with(prefix) || prefix.starts_with(&theirs);
        let collides = overlaps && covered_template(tenants, scope, other, &theirs).is_none();
        collides.then(|| (other.to_owned(), template.tenant))
    });
    all.collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::grant::tests::{key, tenant};
    use super::*;
    use crate::tenant::namespace_cache::tests::directory;

    #[test]
    fn withholds_prefixes_that_cover_names_derived_by_connect() {
        let names = ["connect-cluster-shop", "mm2-offset-syncs"];
        let selector = json!({"matchLabels": null});
        let mut spec = json!({"namespaceSelector": selector});
        let before = grants(&[tenant("a", &spec)], &names);
        assert!(before[0].allows_transactional_id("connect-cluster-shop.cdc-connect"));
        spec["connect"] = json!({"maxReplicas": 1});
        let after = grants(&[tenant("a", &spec)], &names);
        assert!(!after[0].allows_transactional_id("connect-cluster-shop.cdc-connect"));
        assert!(!after[1].allows_topic("mm2-offset-syncs.shop.a.internal"));
        assert!(after[0].allows_topic("connect-cluster-shop.orders"));
    }

    /// The grants of namespaces that were created in this order.
    fn grants(tenants: &[Arc<KafkaTenant>], names: &[&str]) -> Vec<Grant> {
        let mut directory = directory(names);
        for name in names {
            for other in required_namespaces(tenants, &key(), name, &directory) {
                directory.entry(other).or_insert(None);
            }
        }
        let all = names.iter().map(|name| resolve(tenants, &key(), name, &directory));
        all.map(|grant| grant.unwrap().unwrap()).collect()
    }

    fn with(prefixes: &[&str]) -> [Arc<KafkaTenant>; 1] {
        [tenant("a", &json!({"topicPrefixes": prefixes}))]
    }

    #[test]
    fn withholds_prefix_covering_all_dead_letter_topics() {
        let found = grants(&with(&["{namespace}.", "dlq.{namespace}."]), &["dlq", "shop"]);
        let (dlq, shop) = (&found[0], &found[1]);
        assert!(!dlq.allows_topic("dlq.shop.orders") && !dlq.allows_group("dlq.shop.app"));
        assert!(dlq.allows_topic("dlq.dlq.orders"), "other prefix should remain granted");
        assert!(shop.allows_topic("dlq.shop.orders") && shop.allows_topic("shop.orders"));
        let text = dlq.topic_prefixes();
        assert!(text.contains("dlq. is withheld: it overlaps dlq.{namespace}."), "{text}");
    }

    #[test]
    fn older_namespace_wins_prefix_conflict() {
        let tenants = with(&["{namespace}.", "dev-{namespace}."]);
        for names in [["shop", "dev-shop"], ["dev-shop", "shop"]] {
            let found = grants(&tenants, &names);
            assert!(found[0].allows_topic("dev-shop.a") && !found[1].allows_topic("dev-shop.a"));
        }
        assert!(grants(&tenants, &["dev-shop"])[0].allows_topic("dev-shop.a"), "there is no shop");
        let unread = resolve(&tenants, &key(), "shop", &directory(&["shop"]));
        assert!(unread.is_none(), "dev-shop may exist");
    }

    #[test]
    fn ignores_namespace_without_grant() {
        let tenants = with(&["{namespace}.", "dev-{namespace}."]);
        let mut directory = directory(&["dev-shop", "shop"]);
        directory.insert("dev-shop".to_owned(), Some(NamespaceInfo::default()));
        let shop = resolve(&tenants, &key(), "shop", &directory).unwrap().unwrap();
        assert!(shop.allows_topic("dev-shop.a"));
    }

    #[test]
    fn shares_prefix_without_placeholder() {
        let found = grants(&with(&["{namespace}.", "public."]), &["shop", "public"]);
        assert!(found.iter().all(|grant| grant.allows_topic("public.news")));
    }

    #[test]
    fn templated_prefixes_never_overlap() {
        let texts = ["", "a-", "a.", "a.a-", "a_"]
            .map(|head| [".", "_", ".b."].map(|tail| format!("{head}{NAMESPACE}{tail}")));
        let texts = texts.as_flattened();
        let names = ["b", "a-a", "a", "a-b"];
        let only_b = json!({"matchLabels": {"kubernetes.io/metadata.name": "b"}});
        for (one, two) in texts.iter().flat_map(|one| texts.iter().map(move |two| (one, two))) {
            let together = with(&[one.as_str(), two.as_str()]);
            let apart = [
                tenant("a", &json!({"topicPrefixes": [one], "namespaceSelector": only_b})),
                tenant("b", &json!({"topicPrefixes": [two]})),
            ];
            for found in [grants(&together, &names), grants(&apart, &names)] {
                for name in names {
                    for topic in [one, two].map(|text| text.replace(NAMESPACE, name)) {
                        let owners = found.iter().filter(|it| it.allows_topic(&topic)).count();
                        assert!(owners <= 1, "{topic} with {one} and {two}");
                    }
                }
            }
        }
    }
}
