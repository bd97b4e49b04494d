use super::*;
use crate::cluster::fixtures::cluster;
use crate::cluster::resources::properties::text;
use crate::cluster::spec::{TlsStage, check};
use crate::cluster::target::Target;

pub(crate) const PASSWORDS: &str = "{listener: scram}";
pub(crate) const BOTH: &str = "{listener: scram, url: 'https://kafka.test:443/', \
    sessionTimeoutMinutes: 2, oidc: {listener: my-sso, clientId: web, scopes: [openid, kafka], \
    clientSecret: {name: web, key: secret}}}";
const LISTENERS: &str = "[{name: scram, port: 9093, tls: true, networkPolicy: [shop, ingress], \
    authentication: {type: scram-sha-512}}, \
    {name: my-sso, port: 9094, tls: true, networkPolicy: [ingress, billing], \
    authentication: {type: oauth, oauth: {provider: corp, issuer: 'https://id.test', \
    jwksUrl: 'https://id.test/keys', tokenUrl: 'https://token.test/', audience: kafka, \
    principalClaim: sub}}}]";

pub(crate) fn with_console(console: &str) -> Target {
    let target = cluster(|raw| {
        raw.spec.listeners = serde_yaml::from_str(LISTENERS).unwrap();
        raw.spec.console = serde_yaml::from_str(console).unwrap();
    });
    Target { stage: TlsStage::TlsOnly, ..target }
}

#[test]
fn renders_configs() {
    let config = |console: &str| {
        let cluster = with_console(console);
        text(&cluster, &cluster.pools[0])
    };
    let both = config(BOTH);
    for line in [
        "console.listener=SCRAM://:8083",
        "console.oauth.listener=MY_SSO",
        "console.url=https://kafka.test",
        "console.oidc.scopes=openid,kafka",
        "console.session.timeout.ms=120000",
        "console.kubernetes.cluster=kafka/events",
    ] {
        assert!(both.lines().any(|it| it == line), "{line}: {both}");
    }
    assert!(both.contains("allowed.urls=https://id.test/keys,https://token.test/\n"));
    assert!(config(&BOTH.replace("listener: scram, ", "")).contains("=MY_SSO://:8083"));
    let actions = config("{listener: scram, actions: [create-topic, produce, produce]}");
    assert!(actions.contains("console.actions=produce,create-topic\n"));
    assert!(!config("null").contains("console"));
}

#[test]
fn rejects_listener_without_authentication() {
    for index in 0..2 {
        let mut spec = with_console(BOTH).spec;
        assert_eq!(check(&spec), Ok(()));
        spec.listeners[index].authentication = None;
        assert_eq!(check(&spec).unwrap_err().reason(), "InvalidConsole");
    }
}

#[test]
fn keeps_key_unless_lost_or_too_short() {
    let (enabled, disabled) = (with_console(PASSWORDS), with_console("null"));
    assert!(secret_entries(&disabled, &SecretData::new(), None, &[1; 64]).is_empty());
    let first = secret_entries(&enabled, &SecretData::new(), None, &[1; 64]);
    assert_eq!(secret_entries(&enabled, &first, None, &[2; 64]), first);
    assert_eq!(secret_entries(&disabled, &first, None, &[2; 64]), first);
    let short = SecretData::from([(SESSION_KEY.to_owned(), "short".to_owned())]);
    assert_eq!(secret_entries(&enabled, &short, None, &[2; 64])[SESSION_KEY], "2".repeat(64));
}

#[test]
fn keeps_secret_of_each_client_apart() {
    let (old, new) = (with_console(BOTH), with_console(&BOTH.replace("Id: web", "Id: other")));
    let mut entries = SecretData::new();
    for (spec, value) in [(&old, Some("a")), (&old, Some("b")), (&old, None), (&new, Some("c"))] {
        let value = value.map(|it| Secret::new(it.to_owned()));
        entries = secret_entries(spec, &entries, value.as_ref(), &[1; 64]);
    }
    assert_eq!([&old, &new].map(|it| entries[&client_secret(it).unwrap().1].as_str()), ["b", "c"]);
}

#[test]
fn adds_names_only_under_own_ca() {
    let mut spec = with_console(BOTH).spec;
    let entries = secret_entries(&spec, &SecretData::new(), None, &[1; 64]);
    assert_eq!(Vec::from_iter(hosts(&spec, &entries, &[])), ["kafka.test", LOCALHOST]);
    assert!(hosts(&with_console("null"), &entries, &[]).contains(LOCALHOST));
    spec.parent_ca_secret = Some("corp".to_owned());
    assert!(hosts(&spec, &entries, &[]).is_empty());
}
