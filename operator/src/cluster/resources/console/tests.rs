use super::*;
use crate::cluster::fixtures::cluster;
use crate::cluster::resources::pod_fingerprint;
use crate::cluster::resources::properties::text;
use crate::cluster::spec::check;
use crate::cluster::target::Target;
use crate::reason::Reason;

pub(crate) const PASSWORDS: &str = "{listener: scram}";
pub(crate) const BOTH: &str = "{listener: scram, url: 'https://kafka.test:443/', \
    sessionTimeoutMinutes: 2, oidc: {listener: my-sso, clientId: web, scopes: [openid, kafka], \
    identity: id-token, parameters: {audience: kafka, prompt: consent}, \
    clientSecret: {name: web, key: secret}}}";
const LISTENERS: &str = "[{name: scram, port: 9093, tls: true, networkPolicy: [shop, ingress], \
    authentication: {type: scram-sha-512}}, \
    {name: my-sso, port: 9094, tls: true, networkPolicy: [ingress, billing], \
    authentication: {type: oauth, oauth: {provider: corp, issuer: 'https://id.test', \
    jwksUrl: 'https://id.test/keys', tokenUrl: 'https://token.test/', audience: kafka, \
    principalClaim: sub}}}]";

pub(crate) fn with_console(console: &str) -> Target {
    cluster(|raw| {
        raw.spec.listeners = serde_yaml::from_str(LISTENERS).unwrap();
        raw.spec.console = serde_yaml::from_str(console).unwrap();
    })
}

#[test]
fn renders_configs() {
    let config = |console: &str| {
        let target = with_console(console);
        text(&target, &target.pools[0])
    };
    let both = config(BOTH);
    for line in [
        "console.listener=SCRAM://:8083",
        "console.oauth.listener=MY_SSO",
        "console.url=https://kafka.test",
        "console.oidc.scopes=openid,kafka",
        "console.oidc.identity=id-token",
        "console.oidc.authorization.parameters=audience=kafka,prompt=consent",
        "console.session.timeout.ms=120000",
        "console.kubernetes.cluster=kafka/events",
    ] {
        assert!(both.lines().any(|it| it == line), "{line}: {both}");
    }
    assert!(both.contains("allowed.urls=https://id.test/keys,https://token.test/\n"));
    let user_info = BOTH.replace("identity:", "userInfoUrl: 'https://user.test/me', identity:");
    assert!(config(&user_info).contains(",https://token.test/,https://user.test/me\n"));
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
        assert_eq!(check(&spec).unwrap_err().reason(), Reason::InvalidConsole);
    }
}

#[test]
fn keeps_key_unless_lost_or_too_short() {
    let (enabled, disabled) = (with_console(PASSWORDS), with_console("null"));
    assert!(secret_entries(&disabled, &SecretData::new(), true, None, &[1; 64]).is_empty());
    let first = secret_entries(&enabled, &SecretData::new(), true, None, &[1; 64]);
    assert_eq!(secret_entries(&enabled, &first, true, None, &[2; 64]), first);
    assert_eq!(secret_entries(&disabled, &first, true, None, &[2; 64]), first);
    let short = SecretData::from([(SESSION_KEY.to_owned(), "short".to_owned())]);
    assert_eq!(secret_entries(&enabled, &short, true, None, &[2; 64])[SESSION_KEY], "2".repeat(64));
}

#[test]
fn keeps_secret_of_each_client_apart() {
    let (old, new) = (with_console(BOTH), with_console(&BOTH.replace("Id: web", "Id: other")));
    let mut entries = SecretData::new();
    for (spec, value) in [(&old, Some("a")), (&old, Some("b")), (&old, None), (&new, Some("c"))] {
        let value = value.map(|it| Secret::new(it.to_owned()));
        entries = secret_entries(spec, &entries, true, value.as_ref(), &[1; 64]);
    }
    assert_eq!([&old, &new].map(|it| entries[&client_secret(it).unwrap().1].as_str()), ["b", "c"]);
    let pruned = secret_entries(&new, &entries, false, None, &[2; 64]);
    assert_eq!(Vec::from_iter(pruned.into_values()), ["c", entries[SESSION_KEY].as_str()]);
    assert!(secret_entries(&with_console("null"), &entries, false, None, &[2; 64]).is_empty());
}

#[test]
fn rejects_client_secret_that_brokers_cannot_load() {
    assert_eq!(parse_client_secret("a~B\n").unwrap().reveal(), "a~B");
    for text in ["\n", "a b", "a\nb", "\u{feff}a", "a".repeat(4097).as_str()] {
        assert!(parse_client_secret(text).is_none(), "{text}");
    }
}

#[test]
fn token_url_is_pod_setting_only_with_oidc() {
    for (console, restarts) in [(BOTH, true), (PASSWORDS, false)] {
        let (old, mut new) = (with_console(console), with_console(console));
        let authentication = new.spec.listeners[1].authentication.as_mut().unwrap();
        authentication.oauth.as_mut().unwrap().token_url = None;
        let [old, new] = [old, new].map(|it| pod_fingerprint::compute(&it, &it.pools[0], None));
        assert_eq!(old != new, restarts);
    }
}

#[test]
fn adds_names_only_under_own_ca() {
    let mut spec = with_console(BOTH).spec;
    let before = Vec::from_iter(hosts(&spec, &[]));
    assert_eq!(before, ["kafka.test", LOCALHOST]);
    assert!(hosts(&with_console("null"), &before).contains(LOCALHOST));
    assert!(hosts(&with_console("null"), &[]).is_empty());
    spec.parent_ca_secret = Some("corp".to_owned());
    assert!(hosts(&spec, &[]).is_empty());
}
