//! Computes the warnings of a cluster's KafkaTenants. No I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;

use barnabas_crds::KafkaTenant;
use barnabas_crds::tenant::NAMESPACE;
use kube::ResourceExt;

use super::grant::PrefixScope;
use super::namespace_cache::NamespaceMap;
use super::overlap::{expand_prefixes, resolve};
use super::warning::Warning;
use crate::key::ClusterKey;
use crate::reason::Reason;

/// Maximum number of examples in a warning message.
const EXAMPLES_MAX: usize = 3;

/// The causes of warnings, the most important first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum WarningCause {
    AllNamespaces,
    NamespaceTaken,
    PrefixWithheld,
    PrefixOverlap,
    OwnerTopics,
}

impl WarningCause {
    /// The reason of the condition, and the next step.
    fn reason_and_advice(self) -> (Reason, &'static str) {
        match self {
            Self::AllNamespaces => (
                Reason::AllNamespaces,
                "set matchLabels or matchExpressions. To select all without this warning, use the \
                 expression {key: kubernetes.io/metadata.name, operator: Exists}",
            ),
            Self::NamespaceTaken => (
                Reason::NamespaceTaken,
                "only the first KafkaTenant by name applies. Narrow one of the selectors",
            ),
            Self::PrefixWithheld => (
                Reason::PrefixWithheld,
                "change the prefixes, or use a namespace with another name",
            ),
            Self::PrefixOverlap => (
                Reason::PrefixOverlap,
                "both have access to these names. Change a prefix unless that is intended",
            ),
            Self::OwnerTopics => (
                Reason::OwnerTopics,
                "tenants can read, write and delete such topics. Change the prefix unless that is \
                 intended",
            ),
        }
    }
}

/// Examples by KafkaTenant and cause. One extra example is kept to detect truncation.
#[derive(Default)]
struct Findings(BTreeMap<(String, WarningCause), BTreeSet<String>>);

impl Findings {
    fn add(&mut self, tenant: &KafkaTenant, cause: WarningCause, example: String) {
        let examples = self.0.entry((tenant.name_any(), cause)).or_default();
        examples.insert(example);
        if examples.len() > EXAMPLES_MAX + 1 {
            examples.pop_last();
        }
    }
}

/// An effective prefix.
struct Prefix {
    scope: PrefixScope,
    text: String,
    tenant: Arc<KafkaTenant>,
    /// None for a prefix without `{namespace}`, which all namespaces of the tenant share.
    namespace: Option<String>,
}

impl Prefix {
    fn describe(&self) -> String {
        match &self.namespace {
            Some(namespace) => format!("prefix {} of namespace {namespace}", self.text),
            None => format!("prefix {} of KafkaTenant {}", self.text, self.tenant.name_any()),
        }
    }

    /// Whether the same namespaces have both prefixes.
    fn has_holder_of(&self, other: &Self) -> bool {
        let has_one_namespace = self.tenant.spec.namespace_selector.namespace().is_some();
        self.tenant.metadata.name == other.tenant.metadata.name
            && (self.namespace == other.namespace || has_one_namespace)
    }
}

/// The warnings by the name of the KafkaTenant. `tenants` are those of the cluster, sorted by name.
/// `owner_topics` are the topics of the KafkaTopics in the cluster's own namespace.
#[must_use]
pub(super) fn warnings(
    tenants: &[Arc<KafkaTenant>],
    key: &ClusterKey,
    directory: &NamespaceMap,
    owner_topics: &BTreeSet<String>,
) -> BTreeMap<String, Vec<Warning>> {
    let mut findings = Findings::default();
    check_selectors(tenants, key, directory, &mut findings);
    let prefixes = prefixes(tenants, key, directory, &mut findings);
    check_prefixes(&prefixes, owner_topics, &mut findings);
    let mut all: BTreeMap<String, Vec<Warning>> = BTreeMap::new();
    for ((tenant, cause), examples) in findings.0 {
        let (reason, advice) = cause.reason_and_advice();
        let more = if examples.len() > EXAMPLES_MAX { "; and more" } else { "" };
        let examples: Vec<String> = examples.into_iter().take(EXAMPLES_MAX).collect();
        let message = format!("{}{more}: {advice}", examples.join("; "));
        all.entry(tenant).or_default().push(Warning { reason, message });
    }
    all
}

fn check_selectors(
    tenants: &[Arc<KafkaTenant>],
    key: &ClusterKey,
    directory: &NamespaceMap,
    findings: &mut Findings,
) {
    for (index, tenant) in tenants.iter().enumerate() {
        let selector = &tenant.spec.namespace_selector;
        if selector.is_empty() {
            let example = "namespaceSelector is empty, so every namespace gets this grant";
            findings.add(tenant, WarningCause::AllNamespaces, example.to_owned());
        }
        let mut earlier = tenants.iter().take(index);
        if let Some(first) = earlier.find(|it| it.spec.namespace_selector.includes(selector)) {
            let example = format!("KafkaTenant {} selects all of its namespaces", first.name_any());
            findings.add(tenant, WarningCause::NamespaceTaken, example);
        }
    }
    for (namespace, info) in directory.iter().filter(|(name, _)| **name != key.namespace) {
        let Some(info) = info else { continue };
        let mut selecting =
            tenants.iter().filter(|it| it.spec.namespace_selector.selects(&info.labels));
        let Some(first) = selecting.next() else { continue };
        for tenant in selecting {
            let example =
                format!("namespace {namespace} is assigned to KafkaTenant {}", first.name_any());
            findings.add(tenant, WarningCause::NamespaceTaken, example);
        }
    }
}

/// The effective prefixes, sorted. Withheld prefixes become findings.
fn prefixes(
    tenants: &[Arc<KafkaTenant>],
    key: &ClusterKey,
    directory: &NamespaceMap,
    findings: &mut Findings,
) -> Vec<Prefix> {
    let mut all = Vec::new();
    for tenant in tenants {
        for scope in PrefixScope::ALL {
            for text in scope.prefixes(tenant).iter().filter(|text| !text.contains(NAMESPACE)) {
                let (text, tenant) = (text.clone(), Arc::clone(tenant));
                all.push(Prefix { scope, text, tenant, namespace: None });
            }
        }
    }
    for namespace in directory.keys().filter(|name| **name != key.namespace) {
        let Some(Some(grant)) = resolve(tenants, key, namespace, directory) else { continue };
        for (scope, text) in expand_prefixes(&grant.tenant, namespace) {
            if let Some(other) = grant.overlap(scope, &text) {
                let example =
                    format!("namespace {namespace} does not get {text}, which overlaps {other}");
                findings.add(&grant.tenant, WarningCause::PrefixWithheld, example);
            } else {
                let (tenant, namespace) = (Arc::clone(&grant.tenant), Some(namespace.clone()));
                all.push(Prefix { scope, text, tenant, namespace });
            }
        }
    }
    all.sort_by(|a, b| (a.scope, &a.text).cmp(&(b.scope, &b.text)));
    all
}

fn check_prefixes(prefixes: &[Prefix], owner_topics: &BTreeSet<String>, findings: &mut Findings) {
    for (index, wide) in prefixes.iter().enumerate() {
        // In sorted order, the prefixes within another one follow it directly.
        let later = prefixes.iter().skip(index + 1);
        let within =
            later.take_while(|it| it.scope == wide.scope && it.text.starts_with(&wide.text));
        for narrow in within.filter(|narrow| !wide.has_holder_of(narrow)) {
            let example = format!("{} covers {}", wide.describe(), narrow.describe());
            findings.add(&wide.tenant, WarningCause::PrefixOverlap, example.clone());
            findings.add(&narrow.tenant, WarningCause::PrefixOverlap, example);
        }
        // A literal prefix is the cluster owner's explicit choice.
        if wide.scope != PrefixScope::Topics || wide.namespace.is_none() {
            continue;
        }
        let from = (Bound::Included(wide.text.as_str()), Bound::Unbounded);
        let first = owner_topics.range::<str, _>(from).next();
        if let Some(topic) = first.filter(|topic| topic.starts_with(&wide.text)) {
            let example = format!(
                "{} covers topic {topic}, whose KafkaTopic is in the namespace of the KafkaCluster",
                wide.describe()
            );
            findings.add(&wide.tenant, WarningCause::OwnerTopics, example);
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::super::grant::tests::{key, tenant};
    use super::*;
    use crate::tenant::namespace_cache::tests::directory;

    /// The warnings of tenants `a`, `b` and so on, each as `tenant Reason: message`.
    fn warning_lines(specs: &[Value], namespaces: &[&str]) -> Vec<String> {
        let tenants: Vec<_> =
            ["a", "b"].into_iter().zip(specs).map(|(name, spec)| tenant(name, spec)).collect();
        let topics = BTreeSet::from(["orders.v1".to_owned()]);
        let mut lines = Vec::new();
        for (name, warnings) in warnings(&tenants, &key(), &directory(namespaces), &topics) {
            lines.extend(warnings.iter().map(|it| format!("{name} {}: {}", it.reason, it.message)));
        }
        lines
    }

    fn assert_starts_with(found: &[String], expected: &[&str]) {
        let begin = found.iter().zip(expected).all(|(line, start)| line.starts_with(start));
        assert!(begin && found.len() == expected.len(), "{found:#?}");
    }

    fn spec_for_namespaces(names: &[&str], prefixes: &[&str]) -> Value {
        let list = json!({"key": "kubernetes.io/metadata.name", "operator": "In", "values": names});
        let selector = json!({"matchLabels": null, "matchExpressions": [list]});
        json!({"namespaceSelector": selector, "topicPrefixes": prefixes})
    }

    #[test]
    fn ordinary_tenants_have_no_warning() {
        let spec_with_prefixes = json!({"topicPrefixes": ["{namespace}.", "public.", "orders."]});
        assert_starts_with(
            &warning_lines(&[spec_with_prefixes], &["shop", "shop-eu", "kafka"]),
            &[],
        );
        let disjoint = [
            spec_for_namespaces(&["shop"], &["shop.", "{namespace}.x."]),
            spec_for_namespaces(&["b", "c"], &["b."]),
        ];
        assert_starts_with(&warning_lines(&disjoint, &["shop", "b", "c"]), &[]);
    }

    #[test]
    fn reports_empty_selector_and_shadowed_tenant() {
        let all = json!({"namespaceSelector": {"matchLabels": null}});
        let expected = ["a AllNamespaces", "b NamespaceTaken: KafkaTenant a selects all"];
        assert_starts_with(&warning_lines(&[all, json!({})], &[]), &expected);
    }

    #[test]
    fn warning_lists_some_shadowed_namespaces() {
        let names = ["n1", "n2", "n3", "n4", "n5"];
        let lines = warning_lines(&[spec_for_namespaces(&names, &["x."]), json!({})], &names);
        assert_starts_with(
            &lines,
            &["b NamespaceTaken: namespace n1 is assigned to KafkaTenant a; "],
        );
        assert!(lines[0].contains("n3 is assigned to KafkaTenant a; and more: "), "{lines:?}");
    }

    #[test]
    fn overlaps_are_reported() {
        let dlq = json!({"topicPrefixes": ["{namespace}.", "dlq.{namespace}."]});
        let expected = ["a PrefixWithheld: namespace dlq does not get dlq., which overlaps"];
        assert_starts_with(&warning_lines(&[dlq], &["dlq", "shop"]), &expected);
        let specs = [
            spec_for_namespaces(&["audit"], &["shop."]),
            spec_for_namespaces(&["shop"], &["{namespace}."]),
        ];
        let expected = [
            "a PrefixOverlap: prefix shop. of KafkaTenant a covers prefix shop. of namespace shop",
            "b PrefixOverlap",
        ];
        assert_starts_with(&warning_lines(&specs, &["audit", "shop"]), &expected);
        let expected = ["a OwnerTopics: prefix orders. of namespace orders covers topic orders.v1"];
        assert_starts_with(&warning_lines(&[json!({})], &["orders"]), &expected);
    }
}
