//! Computes a KafkaTenant's status. No I/O.

use barnabas_crds::tenant::TenantUsage;
use barnabas_crds::{KafkaTenant, KafkaTenantStatus};
use jiff::Timestamp;
use kube::ResourceExt;

use super::warning::{Warning, warn};
use crate::condition::Health;
use crate::reason::Reason;
use crate::view::ClusterView;

/// The observed state that the status is derived from.
#[derive(Debug)]
pub(super) struct ObservedTenant<'a> {
    /// The KafkaCluster, if there is one.
    pub cluster: Option<&'a ClusterView>,
    /// The watched namespaces. `None` means all.
    pub watched: &'a [Option<String>],
    /// Whether the namespace selected by name is missing or does not match the other labels.
    pub lacks_namespace: bool,
    /// Usage per namespace.
    pub namespaces: Vec<TenantUsage>,
    /// The causes of the `Warning` condition.
    pub warnings: Vec<Warning>,
}

/// The status of a KafkaTenant.
#[must_use]
pub(super) fn status(
    tenant: &KafkaTenant,
    observed: ObservedTenant<'_>,
    now: Timestamp,
) -> KafkaTenantStatus {
    let before = tenant.status.as_ref().map_or(&[][..], |status| &status.conditions);
    let generation = tenant.metadata.generation;
    let mut health = health(tenant, &observed);
    // `kubectl get` shows only the message of `Ready`.
    if let Some(first) = observed.warnings.first() {
        health.message =
            format!("{} (see the Warning condition: {})", health.message, first.reason);
    }
    let mut conditions = health.conditions(before, generation, now);
    warn(&mut conditions, &observed.warnings, before, now);
    KafkaTenantStatus {
        observed_generation: generation,
        conditions,
        namespaces: observed.namespaces,
        enforced_namespaces: tenant.status.as_ref().and_then(|it| it.enforced_namespaces),
        effective_grant: Some(tenant.spec.effective_grant()),
    }
}

fn health(tenant: &KafkaTenant, observed: &ObservedTenant<'_>) -> Health {
    let namespace = tenant.namespace().unwrap_or_default();
    let Some(cluster) = observed.cluster.filter(|it| !it.is_deleted()) else {
        let message = format!(
            "there is no KafkaCluster {} in namespace {namespace}: create it, or correct \
             clusterRef",
            tenant.spec.cluster_ref.name
        );
        return Health::reconciling(Reason::WaitingForCluster, message);
    };
    if cluster.ignores_acls() {
        let message = "the cluster has authorization.type: none, so that every user has full \
                       access: set it to simple";
        return Health::stalled(Reason::AuthorizationDisabled, message);
    }
    let selected = tenant.spec.namespace_selector.namespace();
    if !is_watched(observed.watched, &namespace, selected) {
        let which = selected.map_or_else(
            || format!("any namespace except {namespace}"),
            |selected| format!("namespace {selected}"),
        );
        let message = format!(
            "the operator does not watch {which}, so this grant has no effect: add the tenant's \
             namespace to watchNamespaces in the operator's chart"
        );
        return Health::stalled(Reason::NotWatched, message);
    }
    if let Some(selected) = selected.filter(|_| observed.lacks_namespace) {
        let message = format!(
            "there is no namespace {selected} with all labels of namespaceSelector: create or \
             label it, or correct the selector"
        );
        return Health::ready(Reason::NoNamespace, message);
    }
    let used = match observed.namespaces.len() {
        0 => "not used by any namespace".to_owned(),
        1 => "used by 1 namespace".to_owned(),
        count => format!("used by {count} namespaces"),
    };
    match cluster.listener_open_to_tenants() {
        None => Health::ready(Reason::Granted, used),
        Some(open) => {
            let message = format!(
                "{used}, but not enforced on listener {open}, which has no authentication: move \
                 the team's clients to an authenticated listener, then remove {open} or set \
                 anonymousAccess: Limited in the KafkaCluster"
            );
            Health::ready(Reason::OpenListener, message)
        }
    }
}

/// Whether the operator watches a namespace that the selector can match: `selected`, or any except
/// `namespace`, which needs no grant.
fn is_watched(watched: &[Option<String>], namespace: &str, selected: Option<&str>) -> bool {
    watched.iter().any(|scope| match (scope.as_deref(), selected) {
        (None, _) => true,
        (Some(scope), Some(selected)) => scope == selected,
        (Some(scope), None) => scope != namespace,
    })
}

#[cfg(test)]
mod tests {
    use barnabas_crds::condition::STALLED;
    use serde_json::{Value, json};

    use super::super::grant::tests::tenant;
    use super::*;
    use crate::cluster::fixtures::resource;
    use kube::Resource;

    /// A cluster-wide watch scope.
    const ALL: &[Option<String>] = &[None];

    /// A cluster whose only listener requires authentication.
    fn authenticated_cluster() -> ClusterView {
        let mut cluster = resource();
        let listener = json!({
            "name": "secure", "port": 9093, "tls": true, "authentication": {"type": "tls"},
        });
        cluster.spec.listeners = vec![serde_json::from_value(listener).unwrap()];
        cluster.into()
    }

    /// Status, reason and message of `Ready`, and the reason of `Stalled`.
    fn reported(
        spec: &Value,
        observed: ObservedTenant<'_>,
    ) -> (String, String, String, Option<String>) {
        let status = status(&tenant("a", spec), observed, Timestamp::UNIX_EPOCH);
        let stalled = status.conditions.iter().find(|condition| condition.type_ == STALLED);
        let ready = status.conditions[0].clone();
        (ready.status, ready.reason, ready.message, stalled.map(|stalled| stalled.reason.clone()))
    }

    fn observed<'a>(
        cluster: Option<&'a ClusterView>,
        watched: &'a [Option<String>],
    ) -> ObservedTenant<'a> {
        ObservedTenant {
            cluster,
            watched,
            lacks_namespace: false,
            namespaces: Vec::new(),
            warnings: Vec::new(),
        }
    }

    #[test]
    fn stalls_without_authorization() {
        let mut cluster = resource();
        cluster.spec.layout = serde_json::from_value(json!("Strimzi")).unwrap();
        cluster.spec.authorization = serde_json::from_value(json!({"type": "none"})).unwrap();
        let (.., stalled) = reported(&json!({}), observed(Some(&cluster.into()), ALL));
        assert_eq!(stalled.as_deref(), Some("AuthorizationDisabled"));
    }

    #[test]
    fn waits_for_missing_cluster() {
        let mut terminating = authenticated_cluster();
        terminating.meta_mut().deletion_timestamp =
            serde_json::from_value(json!("2026-11-21T12:00:00Z")).unwrap();
        for cluster in [None, Some(&terminating)] {
            let (ready, reason, message, _) = reported(&json!({}), observed(cluster, ALL));
            assert_eq!((ready.as_str(), reason.as_str()), ("False", "WaitingForCluster"));
            assert!(message.contains("no KafkaCluster events in namespace kafka"), "{message}");
        }
        let (ready, reason, message, _) =
            reported(&json!({}), observed(Some(&authenticated_cluster()), ALL));
        assert_eq!((ready.as_str(), reason.as_str()), ("True", "Granted"));
        assert_eq!(message, "not used by any namespace");
    }

    #[test]
    fn warning_keeps_tenant_ready_and_reports_grant() {
        let cluster = authenticated_cluster();
        let warnings = vec![Warning { reason: Reason::AllNamespaces, message: "all".to_owned() }];
        let observed = ObservedTenant { warnings, ..observed(Some(&cluster), ALL) };
        let all = tenant("a", &json!({"namespaceSelector": {"matchLabels": null}}));
        let status = json!(status(&all, observed, Timestamp::UNIX_EPOCH));
        let (ready, warning) = (&status["conditions"][0], &status["conditions"][1]);
        assert!(ready["status"] == "True" && ready["reason"] == "Granted", "{ready}");
        assert!(warning["type"] == "Warning" && warning["reason"] == "AllNamespaces", "{warning}");
        assert_eq!(status["effectiveGrant"]["namespaces"], "all namespaces");
        assert_eq!(status["effectiveGrant"]["limits"]["topics"], "unlimited");
    }

    #[test]
    fn reports_unauthenticated_listener() {
        let open = resource().into();
        let (ready, reason, message, _) = reported(&json!({}), observed(Some(&open), ALL));
        assert_eq!((ready.as_str(), reason.as_str()), ("True", "OpenListener"));
        assert!(message.contains("listener clients, which has no authentication"), "{message}");

        for (access, expected) in [(json!(null), "Granted"), (json!("Full"), "OpenListener")] {
            let mut mixed = resource();
            let secure = "{name: a, port: 9093, tls: true, authentication: {type: tls}}";
            mixed.spec.listeners.push(serde_yaml::from_str(secure).unwrap());
            mixed.spec.anonymous_access = serde_json::from_value(access).unwrap();
            assert_eq!(reported(&json!({}), observed(Some(&mixed.into()), ALL)).1, expected);
        }
    }

    #[test]
    fn reports_unwatched_namespace() {
        let (cluster, name) = (authenticated_cluster(), "kubernetes.io/metadata.name");
        let shop = json!({"namespaceSelector": {"matchLabels": {name: "shop"}}});
        let any = json!({});
        for (spec, watched, expected) in [
            (&any, &["kafka"][..], Some("NotWatched")),
            (&any, &["kafka", "other"][..], None),
            (&shop, &["kafka", "other"][..], Some("NotWatched")),
            (&shop, &["kafka", "shop"][..], None),
        ] {
            let scopes: Vec<_> = watched.iter().map(|name| Some((*name).to_owned())).collect();
            let (ready, .., stalled) = reported(spec, observed(Some(&cluster), &scopes));
            assert_eq!(stalled.as_deref(), expected, "{spec} {watched:?}");
            assert_eq!(ready == "True", expected.is_none(), "{spec} {watched:?}");
        }
    }

    #[test]
    fn reports_missing_selected_namespace() {
        let cluster = authenticated_cluster();
        let labels = json!({"kubernetes.io/metadata.name": "shpo"});
        let spec = json!({"namespaceSelector": {"matchLabels": labels}});
        let observed = ObservedTenant { lacks_namespace: true, ..observed(Some(&cluster), ALL) };
        let (ready, reason, message, _) = reported(&spec, observed);
        assert_eq!(
            (ready.as_str(), reason.as_str()),
            ("True", "NoNamespace"),
            "may be created later"
        );
        assert!(message.starts_with("there is no namespace shpo"), "{message}");
    }
}
