//! Describes who can use a listener, for the status. No I/O.
//!
//! Helm drops a misspelt field with only a warning, so the status states what is in effect.

use barnabas_crds::cluster::{AnonymousAccess, Listener, ListenerAuthenticationType};

use crate::cluster::target::Target;

/// The clients that can authenticate to a listener.
#[must_use]
pub(crate) fn open_to(target: &Target, listener: &Listener) -> String {
    let Some(authentication) = &listener.authentication else {
        let limit = match target.pods_anonymous_access() {
            Some(AnonymousAccess::Limited) => {
                ", except for tenants' names and administration, which need anonymousAccess: Full"
            }
            Some(AnonymousAccess::Full) => ", with full access because of anonymousAccess: Full",
            None if !target.trusts_anonymous() => ", with the ACLs of ANONYMOUS",
            None if target.has_mixed_listeners() && target.authorization.is_none() => {
                ", with full access until anonymousAccess applies with the next image"
            }
            None => "",
        };
        return format!("everybody{limit}");
    };
    let users = format!("KafkaUsers with {}", authentication.type_.name());
    if let Some(oauth) = &authentication.oauth {
        let secret = oauth.ca_secret_name.as_ref();
        let cas = secret.map_or_else(|| "public CAs".to_owned(), |name| format!("Secret {name}"));
        return format!(
            "{users} of provider {}; every other token of {} (verified with {cas}) for audience \
             {}, without ACLs",
            oauth.provider, oauth.issuer, oauth.audience
        );
    }
    match (authentication.type_, &authentication.authority) {
        (ListenerAuthenticationType::ServiceAccount, _) => {
            format!("{users}; every other ServiceAccount, without ACLs")
        }
        (_, Some(secret)) => {
            format!("{users}; every other certificate of the CA in Secret {secret}, without ACLs")
        }
        (_, None) => users,
    }
}

/// The sources that the operator's NetworkPolicy allows.
#[must_use]
pub(crate) fn reachable_from(target: &Target, listener: &Listener) -> String {
    if !target.network_policy {
        "anywhere, unless another NetworkPolicy applies".to_owned()
    } else if listener.network_policy.is_empty() {
        "anywhere".to_owned()
    } else {
        listener.network_policy.join(", ")
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::cluster::fixtures::{cluster, running};
    use crate::cluster::plan::nodes::nodes;
    use crate::cluster::status::{StatusInputs, status};

    /// `tls`, `openTo` and `reachableFrom` of a listener. Deserializing drops unknown fields, as
    /// the API server does for Helm.
    fn effective(mut listener: Value) -> Value {
        listener["name"] = json!("clients");
        listener["port"] = json!(9093);
        let target =
            cluster(|raw| raw.spec.listeners[0] = serde_json::from_value(listener).unwrap());
        let observed = running(&target);
        let nodes = nodes(&target, &observed);
        let status =
            status(&target, &StatusInputs { observed: &observed, nodes: &nodes, live: None });
        let listener = &status.listeners[0];
        json!([listener.tls, listener.open_to, listener.reachable_from])
    }

    #[test]
    fn status_shows_effective_settings_despite_misspelt_fields() {
        let (login, peers) = (json!({"type": "tls"}), json!(["shop", "10.0.0.0/8"]));
        let meant = json!({"tls": true, "authentication": login, "networkPolicy": peers});
        assert_eq!(effective(meant), json!([true, "KafkaUsers with tls", "shop, 10.0.0.0/8"]));
        let misspelt = json!({"tsl": true, "authenticaton": login, "networkpolicy": peers});
        assert_eq!(effective(misspelt), json!([false, "everybody", "anywhere"]));
    }

    #[test]
    fn reports_access_without_kafka_user() {
        let cases = [
            (json!({"type": "service-account"}), "every other ServiceAccount"),
            (json!({"type": "tls", "authority": "company"}), "of the CA in Secret company"),
        ];
        for (authentication, expected) in cases {
            let found = effective(json!({"tls": true, "authentication": authentication}));
            assert!(found[1].as_str().unwrap().contains(expected), "{found}");
        }
    }
}
