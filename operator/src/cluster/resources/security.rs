//! The configs of TLS, authentication and access control. A cluster without TLS has none of them.

use std::collections::BTreeMap;

use barnabas_crds::cluster::{Listener, ListenerAuthenticationType, ListenerType};

use super::listeners::{CONTROLLER, REPLICATION, name_of};
use super::service_account;
use crate::cluster::spec::tls_configs;
use crate::cluster::spec::{Cluster, Pool, Stage};

/// Where a node finds keys and certificates.
pub(super) const MOUNT: &str = "/etc/barnabas-tls";
/// The file, and the key of the Secret, with a node's key and certificate.
pub(crate) const NODE: &str = "node.pem";
/// The same with whom nodes trust.
pub(crate) const NODES_CA: &str = "nodes-ca.crt";
/// The same with whom clients are trusted by.
pub(crate) const CLIENTS_CA: &str = "clients-ca.crt";

/// How the files begin, and the keys of the Secret, that are for one listener.
pub(crate) const GIVEN: &str = "listener-";

/// Where Kubernetes publishes the keys that sign the tokens of ServiceAccounts.
const ACCOUNT_KEYS: &str = "https://kubernetes.default.svc/openid/v1/jwks";
/// Listeners for passwords have both mechanisms of SCRAM: with each new password, a user goes from
/// one to the other.
const MECHANISMS: &str = "sasl.enabled.mechanisms";
const PROTOCOLS: &str = "listener.security.protocol.map";
const MIGRATION: &str = "barnabas.migration.protocol.map";
/// The user of a certificate that the operator made for `app` is `User:app`, as with a password.
/// All others, those of nodes among them, have the whole subject as their name.
const SHORT_NAMES: &str = "RULE:^CN=([a-zA-Z0-9._-]+)$/$1/,DEFAULT";

impl Stage {
    /// The protocol that nodes speak among themselves.
    fn protocol(self) -> &'static str {
        match self {
            Self::Open | Self::Understood => "PLAINTEXT",
            Self::Used | Self::Closed => "SSL",
        }
    }

    /// The protocol that they understand besides.
    fn second_protocol(self) -> Option<&'static str> {
        match self {
            Self::Open | Self::Closed => None,
            Self::Understood => Some("SSL"),
            Self::Used => Some("PLAINTEXT"),
        }
    }
}

/// The stage of a node with this configuration.
#[must_use]
pub(crate) fn stage_of(config: &str) -> Stage {
    let value = |name: &str| {
        let mut lines = config.lines().filter_map(|line| line.split_once('='));
        lines.find(|(found, _)| *found == name).map(|(_, value)| value)
    };
    let own = format!("{CONTROLLER}:SSL");
    let speaks_tls = value(PROTOCOLS).is_some_and(|map| map.split(',').any(|pair| pair == own));
    match (speaks_tls, value(MIGRATION).is_some()) {
        (false, false) => Stage::Open,
        (false, true) => Stage::Understood,
        (true, true) => Stage::Used,
        (true, false) => Stage::Closed,
    }
}

/// The protocol of each listener: `listener.security.protocol.map`.
pub(super) fn protocols(cluster: &Cluster) -> String {
    let own = [CONTROLLER, REPLICATION].map(|name| format!("{name}:{}", cluster.stage.protocol()));
    let clients = cluster
        .listeners
        .iter()
        .map(|listener| format!("{}:{}", name_of(listener), protocol(listener)));
    own.into_iter().chain(clients).collect::<Vec<_>>().join(",")
}

fn protocol(listener: &Listener) -> &'static str {
    use ListenerAuthenticationType::{ScramSha256, ScramSha512, ServiceAccount, Tls};
    match (listener.has_tls(), listener.authentication_type()) {
        (false, _) => "PLAINTEXT",
        (true, None | Some(Tls)) => "SSL",
        (true, Some(ScramSha256 | ScramSha512 | ServiceAccount)) => "SASL_SSL",
    }
}

/// The other security properties of a pool's nodes.
pub(super) fn properties(cluster: &Cluster, pool: &Pool) -> BTreeMap<String, String> {
    let mut properties = BTreeMap::new();
    if cluster.stage == Stage::Open {
        return properties;
    }
    let mut set = |name: String, value: String| properties.insert(name, value);
    set("ssl.keystore.location".to_owned(), format!("{MOUNT}/{NODE}"));
    set("ssl.truststore.location".to_owned(), format!("{MOUNT}/{NODES_CA}"));
    if cluster.listeners.iter().any(|listener| listener.reach() != ListenerType::Internal) {
        // Addresses outside of Kubernetes come and go.
        set("ssl.allow.san.changes".to_owned(), true.to_string());
    }
    // By this a controller knows how brokers are asked whether they live.
    set("inter.broker.listener.name".to_owned(), REPLICATION.to_owned());
    let own = [(CONTROLLER, pool.controller), (REPLICATION, pool.broker)];
    let own = own.into_iter().filter_map(|(name, has)| has.then_some(name));
    for name in own.clone() {
        set(of_listener(name, "ssl.client.auth"), "required".to_owned());
    }
    if let Some(second) = cluster.stage.second_protocol() {
        let map: Vec<String> = own.map(|name| format!("{name}:{second}")).collect();
        set(MIGRATION.to_owned(), map.join(","));
    }
    for listener in cluster.listeners.iter().filter(|_| pool.broker) {
        let name = name_of(listener);
        for (config, value) in given(listener) {
            set(of_listener(&name, config), value);
        }
        for (config, value) in tls_configs::of_spec(&cluster.config).filter(|_| listener.has_tls())
        {
            set(of_listener(&name, config), value.clone());
        }
        match listener.authentication_type() {
            None => {}
            Some(ListenerAuthenticationType::Tls) => {
                let trusted = format!("{MOUNT}/{}", trusted(listener));
                set(of_listener(&name, "ssl.truststore.location"), trusted);
                set(of_listener(&name, "ssl.client.auth"), "required".to_owned());
                let rules = of_listener(&name, "ssl.principal.mapping.rules");
                set(rules, SHORT_NAMES.to_owned());
            }
            Some(ListenerAuthenticationType::ServiceAccount) => {
                for (config, value) in tokens(cluster) {
                    set(of_listener(&name, config), value);
                }
                let allowed = "org.apache.kafka.sasl.oauthbearer.allowed.urls";
                set(allowed.to_owned(), ACCOUNT_KEYS.to_owned());
            }
            Some(ListenerAuthenticationType::ScramSha256) => {
                set(of_listener(&name, MECHANISMS), "SCRAM-SHA-256,SCRAM-SHA-512".to_owned());
            }
            Some(ListenerAuthenticationType::ScramSha512) => {
                set(of_listener(&name, MECHANISMS), "SCRAM-SHA-512,SCRAM-SHA-256".to_owned());
            }
        }
    }
    if cluster.has_users() {
        let class = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
        set("authorizer.class.name".to_owned(), class.to_owned());
        set("super.users".to_owned(), super_users(cluster));
    }
    properties
}

/// The file with the key and the certificate that somebody else makes for a listener.
pub(crate) fn given_file(listener: &str) -> String {
    format!("{GIVEN}{listener}.pem")
}

/// The broker properties for such a certificate. Its issuer decides which names it has.
fn given(listener: &Listener) -> Vec<(&'static str, String)> {
    if listener.certificate.is_none() {
        return Vec::new();
    }
    vec![
        ("ssl.keystore.location", format!("{MOUNT}/{}", given_file(&listener.name))),
        ("ssl.allow.dn.changes", true.to_string()),
        ("ssl.allow.san.changes", true.to_string()),
    ]
}

/// The file with the authorities of clients where somebody else names one of them.
pub(crate) fn trusted_file(listener: &str) -> String {
    format!("{GIVEN}{listener}.clients")
}

/// The file with whom the clients of a listener are trusted by.
fn trusted(listener: &Listener) -> String {
    let authority = listener.authentication.as_ref().and_then(|it| it.authority.as_ref());
    authority.map_or_else(|| CLIENTS_CA.to_owned(), |_| trusted_file(&listener.name))
}

/// How a listener checks the tokens of ServiceAccounts. They have to be for this cluster: another
/// one that is shown them cannot use them here.
fn tokens(cluster: &Cluster) -> [(&'static str, String); 5] {
    let login = format!(
        "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required \
         ssl.truststore.location=\"{}\";",
        service_account::file(service_account::AUTHORITY)
    );
    let audience = format!("{}.{}.svc", cluster.bootstrap_service(), cluster.namespace);
    [
        (MECHANISMS, "OAUTHBEARER".to_owned()),
        ("oauthbearer.sasl.jaas.config", login),
        ("sasl.oauthbearer.jwks.endpoint.url", ACCOUNT_KEYS.to_owned()),
        (
            "barnabas.sasl.oauthbearer.jwks.endpoint.token.file",
            service_account::file(service_account::TOKEN),
        ),
        ("sasl.oauthbearer.expected.audience", audience),
    ]
}

/// Nodes and the operator. As long as there is a listener where nobody says who they are, clients
/// without a name may do everything, as before; so may nodes that do not show certificates yet.
fn super_users(cluster: &Cluster) -> String {
    let names = [cluster.node_subject(), cluster.operator_subject()];
    let mut users: Vec<String> = names.iter().map(|name| format!("User:CN={name}")).collect();
    if cluster.stage != Stage::Closed || cluster.open_listeners().next().is_some() {
        users.push("User:ANONYMOUS".to_owned());
    }
    users.join(";")
}

fn of_listener(listener: &str, config: &str) -> String {
    format!("listener.name.{}.{config}", listener.to_lowercase())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::super::fixtures::{cluster, separate};
    use super::super::properties::text;
    use super::*;

    fn listener(name: &str, port: i32, type_: Option<ListenerAuthenticationType>) -> Listener {
        let authentication = type_.map(|type_| json!({"type": type_}));
        serde_json::from_value(json!({
            "name": name, "port": port, "tls": true, "authentication": authentication,
        }))
        .unwrap()
    }

    fn secured(stage: Stage, is_open: bool) -> Cluster {
        let mut cluster = cluster(|raw| {
            if !is_open {
                raw.spec.listeners.clear();
            }
            raw.spec.listeners.extend([
                listener("by-password", 9093, Some(ListenerAuthenticationType::ScramSha512)),
                listener("by-key", 9094, Some(ListenerAuthenticationType::Tls)),
            ]);
        });
        cluster.stage = stage;
        cluster
    }

    #[test]
    fn the_stage_of_a_node_is_seen_from_its_configuration() {
        for stage in [Stage::Open, Stage::Understood, Stage::Used, Stage::Closed] {
            for cluster in [secured(stage, true), Cluster { stage, ..separate() }] {
                for pool in &cluster.pools {
                    assert_eq!(stage_of(&text(&cluster, pool)), stage);
                }
            }
        }
    }

    #[test]
    fn to_say_that_a_listener_has_no_tls_restarts_nobody() {
        let silent = cluster(|_| {});
        assert_eq!(cluster(|raw| raw.spec.listeners[0].tls = Some(false)), silent);
    }

    #[test]
    fn everybody_is_asked_who_they_are() {
        let cluster = secured(Stage::Closed, false);
        let text = text(&cluster, &cluster.pools[0]);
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
    fn a_listener_shows_the_certificate_that_somebody_else_makes() {
        let mut cluster = secured(Stage::Closed, false);
        cluster.listeners[0].certificate = Some("example".to_owned());
        let text = text(&cluster, &cluster.pools[0]);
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
        let mut cluster = secured(Stage::Closed, true);
        cluster.config.insert("ssl.enabled.protocols".to_owned(), "TLSv1.3".to_owned());
        let text = text(&cluster, &cluster.pools[0]);
        let lines: Vec<&str> = text.lines().filter(|line| line.contains("TLSv1.3")).collect();
        let expected = [
            "listener.name.by_key.ssl.enabled.protocols=TLSv1.3",
            "listener.name.by_password.ssl.enabled.protocols=TLSv1.3",
        ];
        assert_eq!(lines, expected);
    }

    #[test]
    fn clients_can_have_certificates_of_another_authority() {
        let mut cluster = secured(Stage::Closed, false);
        let authentication = cluster.listeners[1].authentication.as_mut().unwrap();
        authentication.authority = Some("partners".to_owned());
        let text = text(&cluster, &cluster.pools[0]);
        let line = "listener.name.by_key.ssl.truststore.location=\
                    /etc/barnabas-tls/listener-by-key.clients";
        assert!(text.lines().any(|found| found == line), "{text}");
        assert!(!text.contains("clients-ca.crt"), "{text}");
    }

    #[test]
    fn tokens_of_service_accounts_are_for_this_cluster_only() {
        let mut cluster = cluster(|raw| {
            let type_ = ListenerAuthenticationType::ServiceAccount;
            raw.spec.listeners = vec![listener("by-token", 9093, Some(type_))];
        });
        cluster.stage = Stage::Closed;
        let text = text(&cluster, &cluster.pools[0]);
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
    fn clients_without_a_name_keep_their_rights_while_there_is_a_listener_for_them() {
        let may_do_all =
            |cluster: &Cluster| text(cluster, &cluster.pools[0]).contains(";User:ANONYMOUS\n");
        assert!(may_do_all(&secured(Stage::Closed, true)));
        assert!(may_do_all(&secured(Stage::Used, false)), "nodes may have no names yet");
        assert!(!may_do_all(&secured(Stage::Closed, false)));
    }

    #[test]
    fn a_controller_has_no_configs_of_listeners_for_clients() {
        let mut cluster = Cluster { stage: Stage::Closed, ..separate() };
        cluster.listeners = secured(Stage::Closed, false).listeners;
        let text = text(&cluster, &cluster.pools[0]);
        assert!(
            !text.contains("listener.name.by_") && !text.contains("name.replication"),
            "{text}"
        );
        assert!(text.contains("inter.broker.listener.name=REPLICATION\n"), "{text}");
    }
}
