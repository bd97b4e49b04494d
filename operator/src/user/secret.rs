//! Builds a user's Secret with credentials and client configs. No I/O.

use std::collections::BTreeMap;

use barnabas_crds::KafkaUser;
use barnabas_crds::cluster::HttpApiKind;
use barnabas_crds::labels::{CLUSTER, MANAGED_BY};
use barnabas_security::sasl::{self, ScramMechanism};
use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::{Resource, ResourceExt};

use super::client_config::{ClientConnection, HttpAccess};
use super::password::{self, Password};
use super::secret_template;
use super::step::UserStep;
use crate::java;
use crate::k8s::secret::has_owner_label;
use crate::pki::Identity;
use crate::reason::Reason;

/// Annotation that records whether the password came from `passwordFrom`. Always written, since an
/// apply cannot remove a value set by a restore from backup.
const CHOSEN: &str = "kafka.barnabas.dev/password-from";
/// Annotation with the `authentication.revoke` under which the credential was issued.
const REVOKE: &str = "kafka.barnabas.dev/revoke";
/// Present in every user Secret.
pub(super) const PROTOCOL: &str = "security.protocol";
pub(super) const PASSWORD: &str = "password";
/// The mechanism of the password.
const MECHANISMS: &str = "sasl.mechanisms";
/// Java's name for [`MECHANISMS`]. Older Secrets lack it.
const MECHANISM: &str = "sasl.mechanism";
/// Path of the ServiceAccount token for Java clients.
const TOKEN_FILE: &str = "/var/run/secrets/kafka/token";
const TOKEN_URL: &str = "sasl.oauthbearer.token.endpoint.url";
const REGISTRY_URL: &str = "schema.registry.url";
/// `username:password` for the HTTP APIs.
const USER_INFO: &str = "basic.auth.user.info";
/// Apache Kafka's OAUTHBEARER package.
const BEARER: &str = "org.apache.kafka.common.security.oauthbearer";
/// The nonce from which the password's iteration count is derived.
pub(super) const NONCE: &str = "nonce";
/// The CA bundle for verifying brokers.
pub(super) const CA_BUNDLE: &str = "ca.crt";
/// The certificate of a user that has one.
pub(super) const CERTIFICATE: &str = "user.crt";
pub(super) const KEY: &str = "user.key";

/// The credential with which a user authenticates.
#[derive(Clone, Debug)]
pub(super) enum Credential {
    Password(ScramMechanism, Password),
    /// A certificate issued by the operator.
    Certificate(Identity),
    /// A token that Kubernetes puts into the pods of a ServiceAccount.
    Token,
    /// A token that the client requests from an identity provider.
    Oauth,
    /// A credential managed outside the operator.
    Unknown,
}

type Entries = BTreeMap<&'static str, String>;

/// Builds the Secret: generic files, a Java properties file, and keys named after librdkafka
/// configs.
#[must_use]
pub(super) fn secret(
    user: &KafkaUser,
    access: &ClientConnection,
    credential: &Credential,
) -> Secret {
    let labels = [MANAGED_BY, (CLUSTER, user.spec.cluster_ref.name.as_str())];
    let labels = labels.map(|(name, value)| (name.to_owned(), value.to_owned()));
    let data = entries(&user.user_name(), access, credential).into_iter();
    let data = data.map(|(name, text)| (name.to_owned(), ByteString(text.into_bytes())));
    let annotations = match credential {
        Credential::Password(_, password) => {
            Some(BTreeMap::from([(CHOSEN.to_owned(), password.is_chosen.to_string())]))
        }
        Credential::Certificate(_)
        | Credential::Token
        | Credential::Oauth
        | Credential::Unknown => None,
    };
    let mut secret = Secret {
        metadata: ObjectMeta {
            name: Some(user.name_any()),
            namespace: user.namespace(),
            labels: Some(labels.into()),
            annotations,
            owner_references: user.controller_owner_ref(&()).map(|owner| vec![owner]),
            ..ObjectMeta::default()
        },
        data: Some(data.collect()),
        ..Secret::default()
    };
    if let Some(template) = &user.spec.secret_template {
        secret_template::add(&mut secret, template);
    }
    secret
}

fn entries(user: &str, access: &ClientConnection, credential: &Credential) -> Entries {
    let ClientConnection { bootstrap, ca_bundle, is_public, is_plaintext, token_url, .. } = access;
    let protocol = match credential {
        Credential::Password(..) if *is_plaintext => "SASL_PLAINTEXT",
        Credential::Password(..) | Credential::Token | Credential::Oauth => "SASL_SSL",
        Credential::Certificate(_) | Credential::Unknown => "SSL",
    };
    let shared = [("bootstrap.servers", bootstrap.clone()), (PROTOCOL, protocol.to_owned())];
    let mut entries = Entries::from(shared.clone());
    let mut java = Entries::from(shared);
    if !ca_bundle.is_empty() {
        entries.insert(CA_BUNDLE, ca_bundle.clone());
    }
    if !is_public && !is_plaintext {
        entries.insert("ssl.ca.pem", ca_bundle.clone());
        java.insert("ssl.truststore.type", "PEM".to_owned());
        java.insert("ssl.truststore.certificates", ca_bundle.clone());
    }
    match credential {
        Credential::Password(mechanism, password) => {
            let (text, mechanism) =
                (password.text.reveal().to_owned(), mechanism.name().to_owned());
            let jaas = jaas(user, &text);
            java.insert(MECHANISM, mechanism.clone());
            java.insert("sasl.jaas.config", jaas.clone());
            entries.extend([
                ("username", user.to_owned()),
                (PASSWORD, text.clone()),
                (NONCE, password.nonce.reveal().to_owned()),
                ("sasl.jaas.config", jaas),
                (MECHANISMS, mechanism),
                ("sasl.username", user.to_owned()),
                ("sasl.password", text),
            ]);
        }
        Credential::Certificate(Identity { certificate, key }) => {
            let key = key.reveal().to_owned();
            java.insert("ssl.keystore.type", "PEM".to_owned());
            java.insert("ssl.keystore.certificate.chain", certificate.clone());
            java.insert("ssl.keystore.key", key.clone());
            entries.extend([
                (CERTIFICATE, certificate.clone()),
                (KEY, key.clone()),
                ("ssl.certificate.pem", certificate.clone()),
                ("ssl.key.pem", key),
            ]);
        }
        Credential::Token => {
            add_bearer(&mut entries, &mut java);
            java.insert(TOKEN_URL, format!("file://{TOKEN_FILE}"));
        }
        Credential::Oauth => {
            add_bearer(&mut entries, &mut java);
            if let Some(url) = token_url {
                java.insert(TOKEN_URL, url.clone());
                entries.insert(TOKEN_URL, url.clone());
                entries.insert("sasl.oauthbearer.method", "oidc".to_owned());
            }
        }
        Credential::Unknown => {}
    }
    entries.extend(java.get(MECHANISM).map(|mechanism| (MECHANISM, mechanism.clone())));
    add_http_apis(&mut entries, &mut java, user, access, credential);
    entries.insert("client.properties", properties(&java));
    entries
}

/// Adds the settings of the HTTP APIs, named as in Confluent's serializers. An API without
/// authentication may be unencrypted, so it gets no credentials.
fn add_http_apis(
    entries: &mut Entries,
    java: &mut Entries,
    user: &str,
    access: &ClientConnection,
    credential: &Credential,
) {
    for HttpAccess { kind, url, needs_credentials, needs_ca } in &access.http_apis {
        let mut serializer = Entries::from([(REGISTRY_URL, url.clone())]);
        if *needs_ca {
            serializer.insert("schema.registry.ssl.truststore.type", "PEM".to_owned());
            serializer
                .insert("schema.registry.ssl.truststore.certificates", access.ca_bundle.clone());
        }
        match needs_credentials.then_some(credential) {
            Some(Credential::Password(_, password)) => {
                let user_info = format!("{user}:{}", password.text.reveal());
                serializer.insert("basic.auth.credentials.source", "USER_INFO".to_owned());
                serializer.insert(USER_INFO, user_info.clone());
                entries.insert(USER_INFO, user_info);
            }
            Some(Credential::Certificate(Identity { certificate, key })) => serializer.extend([
                ("schema.registry.ssl.keystore.type", "PEM".to_owned()),
                ("schema.registry.ssl.keystore.certificate.chain", certificate.clone()),
                ("schema.registry.ssl.keystore.key", key.reveal().to_owned()),
            ]),
            Some(Credential::Oauth | Credential::Token) => {
                let source = "SASL_OAUTHBEARER_INHERIT".to_owned();
                serializer.insert("bearer.auth.credentials.source", source);
            }
            Some(Credential::Unknown) | None => {}
        }
        if *kind == HttpApiKind::REGISTRY {
            entries.insert(REGISTRY_URL, url.clone());
            java.extend(serializer);
        } else {
            entries.insert("rest.proxy.url", url.clone());
        }
    }
}

/// Adds the OAUTHBEARER settings that do not depend on the source of the token.
fn add_bearer(entries: &mut Entries, java: &mut Entries) {
    let mechanism = "OAUTHBEARER".to_owned();
    java.extend([
        (MECHANISM, mechanism.clone()),
        ("sasl.jaas.config", format!("{BEARER}.OAuthBearerLoginModule required;")),
        ("sasl.login.callback.handler.class", format!("{BEARER}.OAuthBearerLoginCallbackHandler")),
    ]);
    entries.insert(MECHANISMS, mechanism);
}

/// Formats a Java properties file.
fn properties(entries: &Entries) -> String {
    java::properties(entries.iter().map(|(name, it)| (name, it.trim_end_matches(['\r', '\n']))))
}

/// The `sasl.jaas.config` value for Java clients.
fn jaas(user: &str, password: &str) -> String {
    format!(
        "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"{}\" \
         password=\"{}\";",
        java::escape_jaas(user),
        java::escape_jaas(password)
    )
}

/// The Secret's password and nonce, unless the password is invalid.
#[must_use]
pub(super) fn stored_password(found: &Secret) -> Option<(sasl::Secret, sasl::Secret)> {
    let password = password::chosen(text(found, PASSWORD)?.as_bytes()).ok()?;
    Some((password, sasl::Secret::new(text(found, NONCE)?)))
}

/// Whether the password of a Secret came from `passwordFrom`.
#[must_use]
pub(super) fn is_chosen(found: &Secret) -> bool {
    stored_password(found).is_some()
        && found.annotations().get(CHOSEN).is_some_and(|it| it == "true")
}

/// The `authentication.revoke` under which the Secret's credential was issued, if it has one.
#[must_use]
pub(super) fn issued_under(found: &Secret) -> Option<i64> {
    text(found, PASSWORD).or(text(found, KEY))?;
    Some(found.annotations().get(REVOKE).and_then(|it| it.parse().ok()).unwrap_or_default())
}

/// Records [`issued_under`]. An apply could not remove the annotation from a restored Secret.
pub(super) fn set_issued_under(desired: &mut Secret, found: Option<&Secret>, revoke: i64) {
    if revoke > 0 || found.is_some_and(|it| it.annotations().contains_key(REVOKE)) {
        desired.annotations_mut().insert(REVOKE.to_owned(), revoke.to_string());
    }
}

/// Removes a credential that is older than `revoke`, so that it is neither reused nor kept for an
/// overlap. Returns it if it is a password.
pub(super) fn take_revoked(found: &mut Secret, revoke: i64) -> Option<ByteString> {
    issued_under(found).filter(|issued| *issued < revoke)?;
    let data = found.data.as_mut()?;
    data.remove(KEY);
    data.remove(PASSWORD)
}

/// Whether the Secret specifies this SCRAM mechanism.
#[must_use]
pub(super) fn uses_mechanism(found: &Secret, mechanism: ScramMechanism) -> bool {
    text(found, MECHANISMS) == Some(mechanism.name())
}

/// The certificate that a Secret has.
#[must_use]
pub(super) fn stored_certificate(found: &Secret) -> Option<Identity> {
    let certificate = text(found, CERTIFICATE)?.to_owned();
    Some(Identity { certificate, key: sasl::Secret::new(text(found, KEY)?) })
}

/// The value of `key`, if it is non-empty UTF-8.
pub(super) fn text<'a>(found: &'a Secret, key: &str) -> Option<&'a str> {
    let bytes = &found.data.as_ref()?.get(key)?.0;
    std::str::from_utf8(bytes).ok().filter(|text| !text.is_empty())
}

/// Whether the Secret is up to date.
#[must_use]
pub(super) fn is_up_to_date(found: &Secret, desired: &Secret) -> bool {
    let is_owner = |uid: &str| {
        has_owner_label(found, uid) || found.owner_references().iter().any(|it| it.uid == uid)
    };
    // A write can restart the pods that use the Secret, so the new key waits for another change.
    let mut expected = desired.data.clone();
    if let Some(data) = expected.as_mut().filter(|_| text(found, MECHANISM).is_none()) {
        data.remove(MECHANISM);
    }
    found.data == expected
        && desired.owner_references().iter().all(|owner| is_owner(&owner.uid))
        && secret_template::is_applied(found, desired)
        && is_chosen(found) == is_chosen(desired)
        && issued_under(found) == issued_under(desired)
}

/// Whether the operator created the Secret for a user rather than a cluster.
fn is_user_secret(found: &Secret) -> bool {
    let is_ours = found.labels().get(MANAGED_BY.0).is_some_and(|by| by == MANAGED_BY.1);
    is_ours && text(found, PROTOCOL).is_some()
}

/// Waits or stalls if an existing Secret with the user's name has another owner.
#[must_use]
pub(super) fn ownership_conflict(user: &KafkaUser, found: &Secret) -> Option<UserStep> {
    let owners = found.metadata.owner_references.as_deref().unwrap_or_default();
    if owners.iter().any(|owner| Some(&owner.uid) == user.metadata.uid.as_ref()) {
        return None;
    }
    let name = user.name_any();
    match owners.iter().find(|owner| owner.controller == Some(true)) {
        Some(owner) if owner.kind == KafkaUser::kind(&()) && owner.name == name => {
            let message = format!("Secret {name} of an earlier KafkaUser is being deleted");
            Some(UserStep::Wait { reason: Reason::TryingAgain, message })
        }
        // Restored from a backup without its owner reference.
        None if is_user_secret(found) => None,
        _ => {
            let message = format!(
                "Secret {name} {}: create the KafkaUser with another name, and set userName to \
                 keep its name in Kafka",
                ownership(found)
            );
            Some(UserStep::stall(Reason::SecretTaken, message))
        }
    }
}

/// Describes a Secret's owner, as the predicate of a sentence.
fn ownership(found: &Secret) -> String {
    let owners = found.owner_references();
    let owner = owners.iter().find(|owner| owner.controller == Some(true)).or(owners.first());
    match (owner, found.labels().get(CLUSTER)) {
        (Some(owner), _) => format!("belongs to {} {}", owner.kind, owner.name),
        (None, Some(cluster)) => format!("belongs to KafkaCluster {cluster}"),
        (None, None) => "exists and was not created by the operator".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::super::plan::tests::resource;
    use super::*;

    fn data(secret: &Secret, key: &str) -> String {
        text(secret, key).unwrap_or_default().to_owned()
    }

    fn desired(credential: &Credential) -> Secret {
        let user = resource(&json!({}), &json!({}));
        let bootstrap = "events-bootstrap.kafka.svc:9093".to_owned();
        let ca_bundle = "BEGIN\nabc\nEND\n".to_owned();
        secret(
            &user,
            &ClientConnection { bootstrap, ca_bundle, is_public: false, ..Default::default() },
            credential,
        )
    }

    fn password(text: &str) -> Credential {
        let (text, nonce) = (sasl::Secret::new(text), sasl::Secret::new("n"));
        Credential::Password(ScramMechanism::Sha512, Password { text, nonce, is_chosen: false })
    }

    #[test]
    fn configures_serializers() {
        let with = |credential: &Credential, is_secure| {
            let api = |kind: HttpApiKind| HttpAccess {
                kind,
                url: kind.port.to_string(),
                needs_credentials: is_secure,
                needs_ca: is_secure,
            };
            let (ca_bundle, http_apis) =
                ("A\nB\n".to_owned(), HttpApiKind::FOR_CLIENTS.map(api).into());
            entries(
                "app",
                &ClientConnection { ca_bundle, http_apis, ..Default::default() },
                credential,
            )
        };
        let secure = with(&password(r"a:\b "), true);
        let values = [REGISTRY_URL, "rest.proxy.url", USER_INFO].map(|key| secure[key].as_str());
        assert_eq!(values, ["8081", "8082", r"app:a:\b "]);
        for line in [
            "schema.registry.url=8081",
            "basic.auth.credentials.source=USER_INFO",
            r"basic.auth.user.info=app:a:\\b ",
            r"schema.registry.ssl.truststore.certificates=A\nB",
        ] {
            assert!(secure["client.properties"].lines().any(|it| it == line), "{line}");
        }
        assert!(!format!("{:?}", with(&password("a"), false)).contains("basic.auth"));
        let identity = Identity { certificate: "C".into(), key: sasl::Secret::new("K") };
        let mutual = with(&Credential::Certificate(identity), true);
        assert!(mutual["client.properties"].contains("schema.registry.ssl.keystore.key=K\n"));
    }

    #[test]
    fn contains_client_configs_with_escaped_password() {
        let secret = desired(&password(r#"a"b\c"#));
        for (key, expected) in [
            ("username", "app"),
            ("password", r#"a"b\c"#),
            ("sasl.password", r#"a"b\c"#),
            ("sasl.mechanisms", "SCRAM-SHA-512"),
            ("sasl.mechanism", "SCRAM-SHA-512"),
            ("security.protocol", "SASL_SSL"),
            ("ca.crt", "BEGIN\nabc\nEND\n"),
        ] {
            assert_eq!(data(&secret, key), expected, "{key}");
        }
        let jaas = data(&secret, "sasl.jaas.config");
        assert!(jaas.ends_with(r#"username="app" password="a\"b\\c";"#), "{jaas}");
        let java = data(&secret, "client.properties");
        assert!(java.contains("\nssl.truststore.certificates=BEGIN\\nabc\\nEND\n"), "{java}");
        assert!(java.contains(r#"password="a\\"b\\\\c";"#), "{java}");
        let (text, nonce) = stored_password(&secret).unwrap();
        assert!(text.is(r#"a"b\c"#) && nonce.is("n"));
        assert!(
            is_up_to_date(&secret, &secret)
                && !is_up_to_date(&secret, &desired(&password("other")))
        );
        assert!(stored_password(&desired(&password("with a line break\n"))).is_none());
    }

    #[test]
    fn older_secret_gains_mechanism_only_with_another_change() {
        let (current, mut found) = (desired(&password("a")), desired(&password("a")));
        found.data.as_mut().unwrap().remove(MECHANISM);
        assert!(is_up_to_date(&found, &current));
        // An operator of 0.4.0 may have rotated the password, and left this key.
        found.data.as_mut().unwrap().insert(MECHANISM.into(), ByteString(b"other".to_vec()));
        assert!(!is_up_to_date(&found, &current));
    }

    #[test]
    fn omits_truststore_for_publicly_trusted_listener() {
        let public = |ca_bundle: &str| {
            let (bootstrap, ca_bundle) = ("b:9093".to_owned(), ca_bundle.to_owned());
            let access =
                ClientConnection { bootstrap, ca_bundle, is_public: true, ..Default::default() };
            secret(&resource(&json!({}), &json!({})), &access, &password("p"))
        };
        for ca_bundle in ["", "of another listener\n"] {
            let secret = public(ca_bundle);
            let keys = secret.data.as_ref().unwrap();
            assert!(!keys.contains_key("ssl.ca.pem"));
            assert!(!data(&secret, "client.properties").contains("truststore"));
            assert_eq!(keys.contains_key("ca.crt"), !ca_bundle.is_empty());
        }
    }

    #[test]
    fn includes_private_key_with_certificate() {
        let identity = Identity { certificate: "C\n".to_owned(), key: sasl::Secret::new("K\n") };
        let secret = desired(&Credential::Certificate(identity));
        assert_eq!([data(&secret, "user.crt"), data(&secret, "ssl.key.pem")], ["C\n", "K\n"]);
        assert!(data(&secret, "client.properties").contains("ssl.keystore.key=K\n"));
        assert_eq!(stored_certificate(&secret).unwrap().certificate, "C\n");
        assert!(stored_password(&secret).is_none());
    }

    #[test]
    fn omits_credentials_for_service_account() {
        let secret = desired(&Credential::Token);
        let java = data(&secret, "client.properties");
        for line in [
            "security.protocol=SASL_SSL",
            "sasl.mechanism=OAUTHBEARER",
            "sasl.oauthbearer.token.endpoint.url=file:///var/run/secrets/kafka/token",
        ] {
            assert!(java.lines().any(|found| found == line), "{line} is not in\n{java}");
        }
        let keys: Vec<&String> = secret.data.as_ref().unwrap().keys().collect();
        let expected = [
            "bootstrap.servers",
            "ca.crt",
            "client.properties",
            "sasl.mechanism",
            "sasl.mechanisms",
            "security.protocol",
            "ssl.ca.pem",
        ];
        assert_eq!(keys, expected);
    }

    #[test]
    fn reports_secret_owner_without_advising_deletion() {
        let user = resource(&json!({}), &json!({}));
        let owner = json!({"apiVersion": "v1", "kind": "Certificate", "name": "web", "uid": "2"});
        for (metadata, expected) in [
            (json!({"ownerReferences": [owner]}), "belongs to Certificate web"),
            (json!({"labels": {CLUSTER: "events"}}), "belongs to KafkaCluster events"),
            (json!({}), "was not created by the operator"),
        ] {
            let found: Secret = serde_json::from_value(json!({"metadata": metadata})).unwrap();
            let Some(UserStep::Stall { message, .. }) = ownership_conflict(&user, &found) else {
                panic!("expected an ownership conflict")
            };
            assert!(message.contains(expected) && !message.contains("delete"), "{message}");
        }
    }

    #[test]
    fn does_not_take_over_foreign_secrets() {
        let user = resource(&json!({}), &json!({}));
        let found = |metadata: &Value| -> Secret {
            serde_json::from_value(json!({"metadata": metadata})).unwrap()
        };
        let reason = |metadata: &Value| match ownership_conflict(&user, &found(metadata)) {
            Some(UserStep::Stall { reason, .. } | UserStep::Wait { reason, .. }) => {
                reason.to_string()
            }
            _ => String::new(),
        };
        let owner = |kind: &str, uid: &str| {
            json!({"ownerReferences": [{
                "apiVersion": "v1", "kind": kind, "name": "app", "uid": uid, "controller": true,
            }]})
        };
        assert_eq!(reason(&json!({})), Reason::SecretTaken);
        assert_eq!(reason(&owner("SealedSecret", "2")), Reason::SecretTaken);
        assert_eq!(reason(&owner("KafkaUser", "2")), Reason::TryingAgain);
        assert_eq!(reason(&owner("KafkaUser", "1")), "");
        let restored = json!({"labels": {MANAGED_BY.0: MANAGED_BY.1}});
        assert_eq!(reason(&restored), Reason::SecretTaken, "it may hold a cluster's CAs");
        let restored = Secret { data: desired(&Credential::Unknown).data, ..found(&restored) };
        assert_eq!(ownership_conflict(&user, &restored), None);
    }

    #[test]
    fn owner_label_replaces_owner_reference() {
        let desired = desired(&Credential::Unknown);
        let mut restored = desired.clone();
        restored.metadata.owner_references = None;
        assert!(!is_up_to_date(&restored, &desired));
        for (uid, expected) in [("1", true), ("of-earlier-user", false)] {
            restored.labels_mut().insert("kafka.barnabas.dev/owner-uid".to_owned(), uid.to_owned());
            assert_eq!(is_up_to_date(&restored, &desired), expected);
        }
    }
}
