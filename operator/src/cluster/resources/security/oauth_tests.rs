//! The configs of `oauth` listeners.

use serde_json::{Value, json};

use super::*;
use crate::cluster::fixtures::cluster;
use crate::cluster::resources::pod_fingerprint;
use crate::cluster::target::Target;

/// A cluster with the listeners `sso`, whose `oauth` has these overrides, and `pods`.
fn with_oauth(overrides: &Value) -> Target {
    let mut oauth = json!({
        "provider": "corp", "issuer": "https://id.example", "jwksUrl": "https://id.example/keys",
        "audience": "kafka", "principalClaim": "azp",
    });
    json_patch::merge(&mut oauth, overrides);
    let sso = json!({"type": "oauth", "oauth": oauth});
    let listeners = json!([
        {"name": "sso", "port": 9093, "tls": true, "authentication": sso},
        {"name": "pods", "port": 9094, "tls": true, "authentication": {"type": "service-account"}},
    ]);
    cluster(|raw| raw.spec.listeners = serde_json::from_value(listeners).unwrap())
}

fn configs(overrides: &Value) -> BTreeMap<String, String> {
    let target = with_oauth(overrides);
    properties(&target, &target.pools[0])
}

#[test]
fn validates_tokens_and_prefixes_principals() {
    let configs = configs(&json!({}));
    for (name, expected) in [
        ("sasl.enabled.mechanisms", "OAUTHBEARER"),
        ("sasl.oauthbearer.expected.issuer", "https://id.example"),
        ("sasl.oauthbearer.expected.audience", "kafka"),
        ("sasl.oauthbearer.sub.claim.name", "azp"),
        ("barnabas.sasl.oauthbearer.principal.prefix", "oauth:corp:"),
    ] {
        assert_eq!(configs[&listener_config("sso", name)], expected);
    }
    assert_eq!(configs[ALLOWED_URLS], format!("https://id.example/keys,{ACCOUNT_KEYS}"));
}

#[test]
fn service_account_token_is_only_for_api_server() {
    let mut configs = configs(&json!({}));
    configs.retain(|_, value| value.contains(service_account::MOUNT));
    assert!(!configs.is_empty());
    assert!(configs.keys().all(|name| name.starts_with("listener.name.pods.")), "{configs:?}");
    let mut target = with_oauth(&json!({}));
    target.listeners.pop();
    assert!(!service_account::is_mounted(&target, &target.pools[0]));
}

#[test]
fn never_trusts_cluster_ca_for_issuer() {
    let login = |overrides: &Value| configs(overrides)[&listener_config("sso", JAAS)].clone();
    assert!(login(&json!({})).ends_with("required ssl.truststore.type=\"PEM\";"));
    let private = login(&json!({"caSecretName": "ca"}));
    assert!(private.ends_with("location=\"/etc/barnabas-tls/listener-sso.issuer\";"), "{private}");
}

#[test]
fn restarts_brokers_exactly_when_configs_change() {
    let state = |overrides: &Value| {
        let target = with_oauth(overrides);
        (pod_fingerprint::compute(&target, &target.pools[0], None), configs(overrides))
    };
    let before = state(&json!({}));
    for field in ["provider", "issuer", "jwksUrl", "audience", "principalClaim", "caSecretName"] {
        let after = state(&json!({field: "other"}));
        assert!(after.0 != before.0 && after.1 != before.1, "{field}");
    }
    for (overrides, config, value) in [
        (json!({"groupsClaim": "teams"}), "groups.claim.name", "teams"),
        (json!({"checkAccessTokenType": true}), "check.access.token.type", "true"),
    ] {
        let name = listener_config("sso", &format!("barnabas.sasl.oauthbearer.{config}"));
        let after = state(&overrides);
        assert!(after.0 != before.0 && !before.1.contains_key(&name), "{overrides}");
        assert_eq!(after.1[&name], value);
    }
    assert_eq!(state(&json!({"checkAccessTokenType": false})), before);
    assert_eq!(state(&json!({"tokenUrl": "https://id.example/token"})), before);
    assert_eq!(state(&json!({"caSecretName": "a"})), state(&json!({"caSecretName": "b"})));
}
