//! The configs of TLS, authentication and access control.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_crds::cluster::{
    Authorization, Listener, ListenerAuthenticationType, ListenerOauth, ListenerType,
};

use super::listeners::value_in;
use super::service_account;
use crate::cluster::spec::{Pool, tls_configs};
use crate::cluster::target::Target;

/// Mount path of the node Secret.
pub(super) const MOUNT: &str = "/etc/barnabas-tls";
/// File name and Secret key of the node's private key and certificate.
pub(crate) const NODE: &str = "node.pem";
/// File name and Secret key of the node CAs.
pub(crate) const NODES_CA: &str = "nodes-ca.crt";
/// File name and Secret key of the client CAs.
pub(crate) const CLIENTS_CA: &str = "clients-ca.crt";

/// Prefix of per-listener file names and Secret keys.
pub(crate) const LISTENER_PREFIX: &str = "listener-";
/// Suffix of the file with the CAs of a listener's OAuth issuer.
pub(super) const ISSUER_SUFFIX: &str = ".issuer";

/// The JWKS endpoint for ServiceAccount tokens.
const ACCOUNT_KEYS: &str = "https://kubernetes.default.svc/openid/v1/jwks";
/// SCRAM listeners enable both mechanisms, because password rotation alternates between them.
const MECHANISMS: &str = "sasl.enabled.mechanisms";
const ALLOWED_URLS: &str = "org.apache.kafka.sasl.oauthbearer.allowed.urls";
const JAAS: &str = "oauthbearer.sasl.jaas.config";
const BEARER_MODULE: &str = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule";
const PROTOCOLS: &str = "listener.security.protocol.map";
const MIGRATION: &str = "barnabas.migration.protocol.map";

/// What a node accepts from other nodes. Only earlier releases configured the first two.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum TlsStage {
    Plaintext,
    Both,
    TlsOnly,
}

/// The stage of a node with this configuration.
#[must_use]
pub(crate) fn stage_of(config: &str) -> TlsStage {
    let value = |name: &str| {
        let mut lines = config.lines().filter_map(|line| line.split_once('='));
        lines.find(|(found, _)| *found == name).map(|(_, value)| value)
    };
    let internal = format!("{}:SSL", value("controller.listener.names").unwrap_or("CONTROLLER"));
    let uses_tls = value(PROTOCOLS).is_some_and(|map| map.split(',').any(|pair| pair == internal));
    match (uses_tls, value(MIGRATION).is_some()) {
        (false, false) => TlsStage::Plaintext,
        (_, true) => TlsStage::Both,
        (true, false) => TlsStage::TlsOnly,
    }
}

/// Whether a configuration has the protocols of exactly the target's client listeners.
#[must_use]
pub(crate) fn maps_client_listeners(target: &Target, config: &str) -> bool {
    value_in(config, PROTOCOLS) == Some(protocols(target, true).as_str())
}

/// The protocol of each listener: `listener.security.protocol.map`.
pub(super) fn protocols(target: &Target, with_clients: bool) -> String {
    let internal = target.layout.internal_listeners().map(|name| format!("{name}:SSL"));
    let clients = target.listeners.iter().filter(|_| with_clients).map(|listener| {
        format!("{}:{}", target.layout.listener_name(listener), protocol(listener))
    });
    internal.into_iter().chain(clients).collect::<Vec<_>>().join(",")
}

fn protocol(listener: &Listener) -> &'static str {
    use ListenerAuthenticationType::{Oauth, ScramSha256, ScramSha512, ServiceAccount, Tls};
    match (listener.has_tls(), listener.authentication_type()) {
        (false, None) => "PLAINTEXT",
        (false, Some(_)) => "SASL_PLAINTEXT",
        (true, None | Some(Tls)) => "SSL",
        (true, Some(ScramSha256 | ScramSha512 | ServiceAccount | Oauth)) => "SASL_SSL",
    }
}

/// The other security properties of a pool's nodes.
pub(super) fn properties(target: &Target, pool: &Pool) -> BTreeMap<String, String> {
    let mut properties = BTreeMap::new();
    let mut set = |name: String, value: String| properties.insert(name, value);
    set("ssl.keystore.location".to_owned(), format!("{MOUNT}/{NODE}"));
    set("ssl.truststore.location".to_owned(), format!("{MOUNT}/{NODES_CA}"));
    let is_external = |listener: &Listener| listener.effective_type() != ListenerType::Internal;
    // External addresses change over time, and all nodes share the certificate that has them.
    if !pool.has_client_listeners() || target.listeners.iter().any(is_external) {
        set("ssl.allow.san.changes".to_owned(), true.to_string());
    }
    let [controller, replication] = target.layout.internal_listeners();
    // Controllers use this listener to probe broker liveness.
    set("inter.broker.listener.name".to_owned(), replication.to_owned());
    let internal = [(controller, pool.controller), (replication, pool.broker)];
    let internal = internal.into_iter().filter_map(|(name, has)| has.then_some(name));
    for name in internal {
        set(listener_config(name, "ssl.client.auth"), "required".to_owned());
    }
    for listener in target.listeners.iter().filter(|_| pool.broker) {
        let name = target.layout.listener_name(listener);
        for (config, value) in custom_certificate(listener) {
            set(listener_config(&name, config), value);
        }
        for (config, value) in tls_configs::of_spec(&target.config).filter(|_| listener.has_tls()) {
            set(listener_config(&name, config), value.clone());
        }
        for (config, value) in authentication(target, listener) {
            set(listener_config(&name, config), value);
        }
    }
    let urls: BTreeSet<&str> =
        target.listeners.iter().filter_map(jwks_url).chain(target.console_urls()).collect();
    if pool.broker && !urls.is_empty() {
        set(ALLOWED_URLS.to_owned(), Vec::from_iter(urls).join(","));
    }
    // Without an authorizer, restored ACLs cannot be revoked, and would apply once there is one.
    let by_default = target.has_users() || target.has_restore_source();
    if target.authorization.as_ref().map_or(by_default, Authorization::has_acls) {
        let class = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
        set("authorizer.class.name".to_owned(), class.to_owned());
        set("super.users".to_owned(), super_users(target));
    }
    properties
}

/// Returns the properties that authenticate a listener's clients.
fn authentication(target: &Target, listener: &Listener) -> Vec<(&'static str, String)> {
    use ListenerAuthenticationType::{Oauth, ScramSha256, ScramSha512, ServiceAccount, Tls};
    match listener.authentication_type() {
        None => Vec::new(),
        Some(Tls) => vec![
            ("ssl.truststore.location", format!("{MOUNT}/{}", trusted(listener))),
            ("ssl.client.auth", "required".to_owned()),
            ("ssl.principal.mapping.rules", target.layout.principal_rules()),
        ],
        Some(ServiceAccount) => tokens(target).into(),
        Some(Oauth) => {
            listener.oauth().into_iter().flat_map(|it| oauth_tokens(&listener.name, it)).collect()
        }
        Some(ScramSha256) => vec![(MECHANISMS, "SCRAM-SHA-256,SCRAM-SHA-512".to_owned())],
        Some(ScramSha512) => vec![(MECHANISMS, "SCRAM-SHA-512,SCRAM-SHA-256".to_owned())],
    }
}

fn jwks_url(listener: &Listener) -> Option<&str> {
    match listener.authentication_type()? {
        ListenerAuthenticationType::ServiceAccount => Some(ACCOUNT_KEYS),
        _ => listener.oauth().map(|oauth| oauth.jwks_url.as_str()),
    }
}

/// Returns the keystore file name for a listener's custom certificate.
pub(crate) fn keystore_file(listener: &str) -> String {
    format!("{LISTENER_PREFIX}{listener}.pem")
}

/// Returns the properties for a custom certificate, whose issuer controls its names.
fn custom_certificate(listener: &Listener) -> Vec<(&'static str, String)> {
    if listener.certificate.is_none() {
        return Vec::new();
    }
    vec![
        ("ssl.keystore.location", format!("{MOUNT}/{}", keystore_file(&listener.name))),
        ("ssl.allow.dn.changes", true.to_string()),
        ("ssl.allow.san.changes", true.to_string()),
    ]
}

/// Returns the truststore file name for a listener with a custom client CA.
pub(crate) fn truststore_file(listener: &str) -> String {
    format!("{LISTENER_PREFIX}{listener}.clients")
}

/// Returns the name of the truststore that verifies a listener's clients.
fn trusted(listener: &Listener) -> String {
    let authority = listener.authentication.as_ref().and_then(|it| it.authority.as_ref());
    authority.map_or_else(|| CLIENTS_CA.to_owned(), |_| truststore_file(&listener.name))
}

/// Returns the properties that validate ServiceAccount tokens. The audience is cluster-specific, so
/// another cluster cannot replay them.
fn tokens(target: &Target) -> [(&'static str, String); 5] {
    let login = format!(
        "{BEARER_MODULE} required ssl.truststore.location=\"{}\";",
        service_account::file(service_account::CA_FILE)
    );
    let audience = format!("{}.{}.svc", target.bootstrap_service(), target.namespace);
    [
        (MECHANISMS, "OAUTHBEARER".to_owned()),
        (JAAS, login),
        ("sasl.oauthbearer.jwks.endpoint.url", ACCOUNT_KEYS.to_owned()),
        (
            "barnabas.sasl.oauthbearer.jwks.endpoint.token.file",
            service_account::file(service_account::TOKEN),
        ),
        ("sasl.oauthbearer.expected.audience", audience),
    ]
}

/// Returns the properties that validate the tokens of an identity provider. A broker that does not
/// know the principal prefix fails to start, so a claim can never name a super user.
fn oauth_tokens(listener: &str, oauth: &ListenerOauth) -> Vec<(&'static str, String)> {
    let trust = if oauth.ca_secret_name.is_some() {
        format!("ssl.truststore.location=\"{MOUNT}/{}\"", issuer_file(listener))
    } else {
        // Selects only the system's CAs. Without any option, the node CAs would be trusted too.
        "ssl.truststore.type=\"PEM\"".to_owned()
    };
    let mut configs = vec![
        (MECHANISMS, "OAUTHBEARER".to_owned()),
        (JAAS, format!("{BEARER_MODULE} required {trust};")),
        ("sasl.oauthbearer.jwks.endpoint.url", oauth.jwks_url.clone()),
        ("sasl.oauthbearer.expected.issuer", oauth.issuer.clone()),
        ("sasl.oauthbearer.expected.audience", oauth.audience.clone()),
        ("sasl.oauthbearer.sub.claim.name", oauth.principal_claim.clone()),
        ("barnabas.sasl.oauthbearer.principal.prefix", ListenerOauth::user_prefix(&oauth.provider)),
    ];
    if let Some(claim) = &oauth.groups_claim {
        configs.push(("barnabas.sasl.oauthbearer.groups.claim.name", claim.clone()));
    }
    if oauth.check_access_token_type == Some(true) {
        configs.push(("barnabas.sasl.oauthbearer.check.access.token.type", true.to_string()));
    }
    configs
}

/// Returns the name of the file with the CAs of a listener's OAuth issuer.
pub(super) fn issuer_file(listener: &str) -> String {
    format!("{LISTENER_PREFIX}{listener}{ISSUER_SUFFIX}")
}

/// Returns `super.users`: the nodes, the operator and those of `authorization`. Without that field,
/// includes `User:ANONYMOUS` while a listener has no authentication. `anonymousAccess` overrides
/// that entry.
fn super_users(target: &Target) -> String {
    let mut users = target.layout.super_users(&target.name);
    if let Some(authorization) = &target.authorization {
        users.extend(authorization.super_users.iter().cloned());
    } else if target.open_listeners().next().is_some() {
        users.push("ANONYMOUS".to_owned());
    }
    users.iter().map(|name| format!("User:{name}")).collect::<Vec<_>>().join(";")
}

fn listener_config(listener: &str, config: &str) -> String {
    format!("listener.name.{}.{config}", listener.to_lowercase())
}

#[cfg(test)]
mod oauth_tests;

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::super::fixtures::{
        cluster, dedicated_controller_cluster, with_bucket, with_restore,
    };
    use super::super::properties::text;
    use super::*;

    fn listener(name: &str, port: i32, type_: Option<ListenerAuthenticationType>) -> Listener {
        let authentication = type_.map(|type_| json!({"type": type_}));
        serde_json::from_value(json!({
            "name": name, "port": port, "tls": true, "authentication": authentication,
        }))
        .unwrap()
    }

    fn secured(is_open: bool) -> Target {
        cluster(|raw| {
            if !is_open {
                raw.spec.listeners.clear();
            }
            raw.spec.listeners.extend([
                listener("by-password", 9093, Some(ListenerAuthenticationType::ScramSha512)),
                listener("by-key", 9094, Some(ListenerAuthenticationType::Tls)),
            ]);
        })
    }

    #[test]
    fn nodes_accept_only_tls_from_each_other() {
        for target in [secured(true), dedicated_controller_cluster()] {
            for pool in &target.pools {
                assert_eq!(stage_of(&text(&target, pool)), TlsStage::TlsOnly);
            }
        }
    }

    #[test]
    fn explicit_tls_false_causes_no_restart() {
        let implicit = cluster(|_| {});
        assert_eq!(cluster(|raw| raw.spec.listeners[0].tls = Some(false)), implicit);
    }

    #[test]
    fn all_listeners_require_authentication() {
        let target = secured(false);
        let text = text(&target, &target.pools[0]);
        for line in [
            "listener.security.protocol.map=CONTROLLER:SSL,REPLICATION:SSL,BY_PASSWORD:SASL_SSL,\
             BY_KEY:SSL",
            "listener.name.controller.ssl.client.auth=required",
            "listener.name.replication.ssl.client.auth=required",
            "listener.name.by_key.ssl.client.auth=required",
            "listener.name.by_key.ssl.truststore.location=/etc/barnabas-tls/clients-ca.crt",
            "listener.name.by_password.sasl.enabled.mechanisms=SCRAM-SHA-512,SCRAM-SHA-256",
            "super.users=User:CN=events-node;User:CN=events-operator",
        ] {
            assert!(text.lines().any(|found| found == line), "{line} is not in\n{text}");
        }
        assert!(!text.contains("PLAINTEXT"), "{text}");
    }

    #[test]
    fn restore_enables_authorizer_and_keeps_open_listeners_open() {
        let config = |edit: fn(&mut barnabas_crds::KafkaCluster)| {
            let target = cluster(edit);
            text(&target, &target.pools[0])
        };
        assert!(!config(with_bucket).contains("authorizer.class.name"));
        let restored = config(with_restore);
        assert!(restored.contains("authorizer.class.name"), "{restored}");
        assert!(restored.contains(";User:ANONYMOUS"), "{restored}");
    }

    #[test]
    fn listener_serves_custom_certificate() {
        let mut target = secured(false);
        target.listeners[0].certificate = Some("example".to_owned());
        let text = text(&target, &target.pools[0]);
        for line in [
            "listener.name.by_password.ssl.keystore.location=\
             /etc/barnabas-tls/listener-by-password.pem",
            "listener.name.by_password.ssl.allow.dn.changes=true",
            "ssl.keystore.location=/etc/barnabas-tls/node.pem",
        ] {
            assert!(text.lines().any(|found| found == line), "{line} is not in\n{text}");
        }
        assert!(!text.contains("by_key.ssl.keystore"), "{text}");
    }

    #[test]
    fn tls_versions_apply_to_clients_and_not_between_nodes() {
        let mut target = secured(true);
        target.config.insert("ssl.enabled.protocols".to_owned(), "TLSv1.3".to_owned());
        let text = text(&target, &target.pools[0]);
        let lines: Vec<&str> = text.lines().filter(|line| line.contains("TLSv1.3")).collect();
        let expected = [
            "listener.name.by_key.ssl.enabled.protocols=TLSv1.3",
            "listener.name.by_password.ssl.enabled.protocols=TLSv1.3",
        ];
        assert_eq!(lines, expected);
    }

    #[test]
    fn listener_trusts_custom_client_ca() {
        let mut target = secured(false);
        let authentication = target.listeners[1].authentication.as_mut().unwrap();
        authentication.authority = Some("partners".to_owned());
        let text = text(&target, &target.pools[0]);
        let line = "listener.name.by_key.ssl.truststore.location=\
                    /etc/barnabas-tls/listener-by-key.clients";
        assert!(text.lines().any(|found| found == line), "{text}");
        assert!(!text.contains("clients-ca.crt"), "{text}");
    }

    #[test]
    fn tokens_of_service_accounts_are_for_this_cluster_only() {
        let target = cluster(|raw| {
            let type_ = ListenerAuthenticationType::ServiceAccount;
            raw.spec.listeners = vec![listener("by-token", 9093, Some(type_))];
        });
        let text = text(&target, &target.pools[0]);
        for line in [
            "listener.name.by_token.sasl.enabled.mechanisms=OAUTHBEARER",
            "listener.name.by_token.sasl.oauthbearer.expected.audience=events-bootstrap.kafka.svc",
            "listener.name.by_token.barnabas.sasl.oauthbearer.jwks.endpoint.token.file=\
             /var/run/secrets/kubernetes.io/serviceaccount/token",
            "org.apache.kafka.sasl.oauthbearer.allowed.urls=\
             https://kubernetes.default.svc/openid/v1/jwks",
        ] {
            assert!(text.lines().any(|found| found == line), "{line} is not in\n{text}");
        }
    }

    #[test]
    fn anonymous_is_super_user_while_a_listener_is_unauthenticated() {
        let anonymous_is_super_user =
            |target: &Target| text(target, &target.pools[0]).contains(";User:ANONYMOUS\n");
        assert!(anonymous_is_super_user(&secured(true)));
        assert!(!anonymous_is_super_user(&secured(false)));
    }

    #[test]
    fn omits_client_listener_configs_on_controllers() {
        let mut target = dedicated_controller_cluster();
        target.listeners = secured(false).spec.settings.listeners;
        let text = text(&target, &target.pools[0]);
        assert!(
            !text.contains("listener.name.by_") && !text.contains("name.replication"),
            "{text}"
        );
        assert!(text.contains("inter.broker.listener.name=REPLICATION\n"), "{text}");
    }
}
