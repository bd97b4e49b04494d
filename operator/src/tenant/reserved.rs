//! User names that belong to a tenant's namespace. No I/O.
//!
//! A tenant can get a certificate for any name that begins with its namespace and a dot. So a
//! KafkaUser in the cluster's own namespace must not have such a name: the tenant could act with
//! its ACLs.

use std::collections::BTreeSet;
use std::sync::Arc;

use barnabas_crds::KafkaUser;
use barnabas_crds::condition::STALLED;
use kube::ResourceExt;

use super::check::TenancyDecisions;
use super::grant::Violation;
use super::namespace_cache::is_namespace_name;
use super::warning::Warning;
use crate::key::ClusterKey;
use crate::reason::Reason;

/// Returns the namespace prefix of a user name, for users in the cluster's namespace.
#[must_use]
pub(super) fn namespace_in_name(user: &KafkaUser, key: &ClusterKey) -> Option<String> {
    if user.metadata.namespace.as_deref() != Some(key.namespace.as_str()) {
        return None;
    }
    let name = user.user_name();
    let (namespace, _) = name.split_once('.')?;
    (is_namespace_name(namespace) && namespace != key.namespace).then(|| namespace.to_owned())
}

/// Whether the user was rejected for its name before it ever had access. Such a user must not take
/// the name from the tenant's KafkaUser, whose changes would no longer reach Kafka.
#[must_use]
pub(crate) fn is_name_rejected(user: &KafkaUser) -> bool {
    is_stalled(user) && !had_access(user)
}

/// Returns the names of tenant users that have been issued a certificate.
#[must_use]
pub(super) fn certified(tenant_users: &[Arc<KafkaUser>]) -> BTreeSet<String> {
    let with_certificate = tenant_users.iter().filter(|user| {
        user.status.as_ref().is_some_and(|status| status.certificate_expires.is_some())
    });
    with_certificate.map(|user| user.user_name().into_owned()).collect()
}

/// Checks a user whose name begins with `namespace`. `is_open` is whether that namespace can
/// get certificates, if known, and `is_certified` whether it has one for this name.
///
/// A user that works already only gets a warning, unless the tenant has a certificate. A rejection
/// is final, because not every broker may have applied the revocation of a certificate yet.
pub(super) fn check(
    user: &KafkaUser,
    namespace: &str,
    is_open: Option<bool>,
    is_certified: bool,
    decisions: &mut TenancyDecisions,
) {
    let (uid, is_new) = (user.uid().unwrap_or_default(), !had_access(user));
    let message = format!(
        "names starting with \"{namespace}.\" are reserved for the tenant in namespace \
         {namespace}, which may hold a credential for {}: recreate this KafkaUser with a \
         different userName",
        user.user_name()
    );
    if is_stalled(user) || is_certified || (is_new && is_open == Some(true)) {
        if is_new {
            decisions.foreign.insert(uid.clone());
        }
        decisions.rejected.insert(uid, Violation { rule: Reason::NameReserved, message });
    } else if is_open == Some(true) {
        decisions.warnings.insert(uid, Warning { reason: Reason::NameReserved, message });
    } else if is_new && is_open.is_none() {
        decisions.unknown.insert(uid);
    }
}

fn is_stalled(user: &KafkaUser) -> bool {
    let mut conditions = user.status.iter().flat_map(|status| &status.conditions);
    conditions.any(|it| it.type_ == STALLED && it.reason == Reason::NameReserved)
}

fn had_access(user: &KafkaUser) -> bool {
    user.status.as_ref().is_some_and(|status| status.secret_name.is_some())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::super::grant::tests::key;
    use super::*;

    fn user(namespace: &str, name: &str, status: &Value) -> KafkaUser {
        serde_json::from_value(json!({
            "apiVersion": "kafka.barnabas.dev/v1alpha1", "kind": "KafkaUser",
            "metadata": {"name": "app", "namespace": namespace, "uid": "1"},
            "spec": {
                "clusterRef": {"name": "events", "namespace": "kafka"},
                "userName": name, "authentication": {"type": "tls"},
            },
            "status": status,
        }))
        .unwrap()
    }

    #[test]
    fn checks_only_users_in_cluster_namespace() {
        let of = |namespace: &str, name: &str| {
            namespace_in_name(&user(namespace, name, &json!({})), &key())
        };
        assert_eq!(of("kafka", "api.partner.com").as_deref(), Some("api"));
        for name in ["api", "kafka.app", "CN=api.partner.com,O=x", "Api.x", ".x"] {
            assert_eq!(of("kafka", name), None, "{name}");
        }
        assert_eq!(of("api", "partner.com"), None);
    }

    #[test]
    fn reserved_name_does_not_leak_acls_to_tenant() {
        let stalled = json!({"conditions": [{
            "type": STALLED, "status": "True", "reason": "NameReserved", "message": "",
            "lastTransitionTime": "1970-01-01T00:00:00Z",
        }]});
        let (new, working) = (json!({}), json!({"secretName": "app"}));
        // Rejected, never touched, warned, waiting.
        for (status, (is_open, is_certified), expected) in [
            (&new, (Some(true), false), [true, true, false, false]),
            (&new, (Some(false), false), [false; 4]),
            (&new, (Some(false), true), [true, true, false, false]),
            (&new, (None, false), [false, false, false, true]),
            (&stalled, (Some(false), false), [true, true, false, false]),
            (&working, (Some(true), false), [false, false, true, false]),
            (&working, (Some(true), true), [true, false, false, false]),
            (&working, (None, false), [false; 4]),
        ] {
            let mut decisions = TenancyDecisions::default();
            check(
                &user("kafka", "api.partner.com", status),
                "api",
                is_open,
                is_certified,
                &mut decisions,
            );
            let found = [
                decisions.rejected.contains_key("1"),
                decisions.foreign.contains("1"),
                decisions.warnings.contains_key("1"),
                decisions.unknown.contains("1"),
            ];
            assert_eq!(found, expected, "{status} {is_open:?} {is_certified}");
        }
        assert!(is_name_rejected(&user("kafka", "api.x", &stalled)));
        assert!(!is_name_rejected(&user("kafka", "api.x", &new)));
    }

    #[test]
    fn detects_tenant_certificate_from_user_status() {
        let issued = json!({"certificateExpires": "1971-01-01T00:00:00Z"});
        let users = [user("api", "partner.com", &issued), user("api", "other", &json!({}))];
        assert_eq!(certified(&users.map(Arc::new)), BTreeSet::from(["api.partner.com".to_owned()]));
    }
}
