//! Selects the namespaces that may read metrics, which name every tenant's topics and groups. No
//! I/O.
//!
//! A NetworkPolicy can only allow, so the tenants' selectors are negated. A namespace is no tenant
//! if it fails at least one requirement of every selector.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use barnabas_crds::KafkaTenant;
use barnabas_crds::tenant::{LabelOperator, NamespaceSelector};
use k8s_openapi::api::networking::v1::NetworkPolicyPeer;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector, LabelSelectorRequirement};

use super::warning::Warning;
use crate::reason::Reason;

const NAME_LABEL: &str = "kubernetes.io/metadata.name";
/// Maximum number of alternatives. Beyond it, only a selector's first requirement counts, which
/// excludes more namespaces than it selects.
const ALTERNATIVES_MAX: usize = 32;

/// A label, an operator and its values.
type Requirement<'a> = (&'a str, &'static str, Vec<&'a str>);

/// The peers of a metrics port, including the policy's own namespace. `None` allows all.
#[must_use]
pub(super) fn peers(
    tenants: &[Arc<KafkaTenant>],
    scrapers: &[String],
) -> Option<Vec<NetworkPolicyPeer>> {
    let selectors = tenants.iter().map(|it| negated(&it.spec.namespace_selector));
    let mut selectors: BTreeSet<Vec<Requirement<'_>>> = selectors.collect();
    // Scraping must not stop before the scrapers are known.
    selectors.retain(|it| !it.is_empty() || !scrapers.is_empty());
    if selectors.is_empty() {
        return None;
    }
    let mut alternatives: Vec<Vec<&Requirement<'_>>> = vec![Vec::new()];
    for selector in &selectors {
        let count =
            if alternatives.len() * selector.len() > ALTERNATIVES_MAX { 1 } else { selector.len() };
        let extended = selector.iter().take(count).flat_map(|requirement| {
            alternatives.iter().map(move |it| [it.as_slice(), &[requirement]].concat())
        });
        alternatives = extended.collect();
    }
    let mut peers = without_tenants(scrapers);
    peers.extend(alternatives.iter().map(Vec::as_slice).map(peer));
    Some(peers)
}

/// The peers that are allowed whatever the tenants select.
#[must_use]
pub(super) fn without_tenants(scrapers: &[String]) -> Vec<NetworkPolicyPeer> {
    let pod_selector = Some(LabelSelector::default());
    let own = NetworkPolicyPeer { pod_selector, ..NetworkPolicyPeer::default() };
    let names = (NAME_LABEL, "In", scrapers.iter().map(String::as_str).collect());
    [own].into_iter().chain((!scrapers.is_empty()).then(|| peer(&[&names]))).collect()
}

/// Warns if [`peers`] does not exclude the tenant's namespaces.
pub(super) fn warning(tenant: &KafkaTenant, scrapers: &[String]) -> Option<Warning> {
    let message = "namespaceSelector matches every namespace, so teams can read the names of each \
                   other's topics and groups on the metrics ports: set \
                   monitoring.scraperNamespaces in the operator's chart";
    (scrapers.is_empty() && negated(&tenant.spec.namespace_selector).is_empty())
        .then(|| Warning { reason: Reason::MetricsExposed, message: message.to_owned() })
}

/// The requirements of which an unselected namespace meets at least one. Empty if there is no such
/// namespace. A namespace that the selector names counts as selected whatever its other labels.
fn negated(selector: &NamespaceSelector) -> Vec<Requirement<'_>> {
    fn texts(values: &[String]) -> Vec<&str> {
        values.iter().map(String::as_str).collect()
    }
    if let Some(names) = selector.names() {
        return vec![(NAME_LABEL, "NotIn", texts(names))];
    }
    let labels = selector.match_labels.iter();
    let labels = labels.map(|(key, value)| (key.as_str(), "NotIn", vec![value.as_str()]));
    let expressions = selector.match_expressions.iter().filter_map(|it| {
        let operator = match it.operator {
            LabelOperator::In => "NotIn",
            LabelOperator::NotIn => "In",
            LabelOperator::Exists if it.key == NAME_LABEL => return None,
            LabelOperator::Exists => "DoesNotExist",
            LabelOperator::DoesNotExist => "Exists",
        };
        Some((it.key.as_str(), operator, texts(&it.values)))
    });
    labels.chain(expressions).collect()
}

/// The namespaces that meet all requirements. Merges those with `NotIn` by label.
fn peer(requirements: &[&Requirement<'_>]) -> NetworkPolicyPeer {
    let mut merged: BTreeMap<_, BTreeSet<&str>> = BTreeMap::new();
    for (key, operator, values) in requirements {
        let distinct = (*operator != "NotIn").then_some(values);
        merged.entry((*key, *operator, distinct)).or_default().extend(values);
    }
    let all = merged.into_iter().map(|((key, operator, _), values)| LabelSelectorRequirement {
        key: key.to_owned(),
        operator: operator.to_owned(),
        values: (!values.is_empty()).then(|| values.into_iter().map(str::to_owned).collect()),
    });
    let selector = LabelSelector { match_expressions: Some(all.collect()), match_labels: None };
    NetworkPolicyPeer { namespace_selector: Some(selector), ..NetworkPolicyPeer::default() }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::super::grant::tests::tenant;
    use super::*;

    const NAMESPACES: [(&str, &[(&str, &str)]); 5] = [
        ("shop", &[("team", "a"), ("kafka", "yes")]),
        ("billing", &[("team", "b")]),
        ("tools", &[("kafka", "yes")]),
        ("monitoring", &[("team", "a"), ("kafka", "yes")]),
        ("default", &[]),
    ];

    fn selecting(selector: &Value) -> Arc<KafkaTenant> {
        let mut tenant = Arc::unwrap_or_clone(tenant("a", &json!({})));
        tenant.spec.namespace_selector = from_value(selector.clone()).unwrap();
        Arc::new(tenant)
    }

    fn allowed(selectors: &[Value], scrapers: &[String]) -> String {
        let peers = peers(&selectors.iter().map(selecting).collect::<Vec<_>>(), scrapers);
        let is_allowed = |(name, labels): &(&str, &[(&str, &str)])| {
            let labels = labels.iter().copied().chain([(NAME_LABEL, *name)]);
            let labels = labels.map(|(key, it)| (key.to_owned(), it.to_owned())).collect();
            let Some(peers) = &peers else { return true };
            assert!(peers.len() <= ALTERNATIVES_MAX + 2);
            let mut selectors = peers.iter().filter_map(|it| it.namespace_selector.as_ref());
            selectors.any(|it| from_value::<NamespaceSelector>(json!(it)).unwrap().selects(&labels))
        };
        NAMESPACES.into_iter().filter(is_allowed).map(|it| it.0).collect::<Vec<_>>().join(" ")
    }

    fn expression(key: &str, operator: &str, values: &[&str]) -> Value {
        json!({"matchExpressions": [{"key": key, "operator": operator, "values": values}]})
    }

    #[test]
    fn excludes_tenants_except_scrapers() {
        let both = || json!({"matchLabels": {"team": "a", "kafka": "yes"}});
        let named = |name: &str| json!({"matchLabels": {NAME_LABEL: name}});
        assert_eq!(peers(&[], &["monitoring".to_owned()]), None);
        for (selectors, expected) in [
            (vec![named("shop"), named("tools")], "billing monitoring default"),
            (vec![both()], "billing tools default"),
            (vec![both(), expression("team", "In", &["b"])], "tools default"),
            (vec![expression("team", "Exists", &[])], "tools default"),
            (vec![expression("team", "DoesNotExist", &[])], "shop billing monitoring"),
            (["a", "b"].map(|it| expression("team", "NotIn", &[it])).into(), ""),
        ] {
            assert_eq!(allowed(&selectors, &[]), expected, "{selectors:?}");
        }
        let scrapers = ["monitoring".to_owned()];
        assert_eq!(allowed(&[both()], &scrapers), "billing tools monitoring default");
        let other = |n: i32| json!({"matchLabels": {"a": n.to_string(), "b": n.to_string()}});
        let many: Vec<Value> = (0..100).map(other).chain([both()]).collect();
        assert_eq!(allowed(&many, &[]), "billing default");
    }

    #[test]
    fn selector_of_all_namespaces_warns_until_scrapers_are_listed() {
        let (scrapers, shop) = (["monitoring".to_owned()], expression(NAME_LABEL, "In", &["shop"]));
        assert_eq!(warning(&selecting(&shop), &[]), None);
        for all in [json!({}), expression(NAME_LABEL, "Exists", &[])] {
            assert!(warning(&selecting(&all), &[]).is_some());
            assert_eq!(warning(&selecting(&all), &scrapers), None);
            let selectors = [all, shop.clone()];
            assert_eq!(allowed(&selectors, &[]), "billing tools monitoring default");
            assert_eq!(allowed(&selectors, &scrapers), "monitoring");
        }
    }
}
