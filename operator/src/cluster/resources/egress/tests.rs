use serde_json::{Value, from_value, json};

use super::*;
use crate::cluster::fixtures::{cluster, dedicated_controller_cluster};
use crate::cluster::resources::labels::{CLUSTER, POOL};
use crate::cluster::target::Target;

#[test]
fn never_isolates_unrestricted_pods() {
    let target = dedicated_controller_cluster();
    let pod = json!({"metadata": {"labels": {CLUSTER: "events", "injected": "true"}}});
    let pods = BTreeMap::from([("pod".to_owned(), from_value(pod).unwrap())]);
    let not_injected = json!([{"key": "injected", "operator": "DoesNotExist"}]);
    for (name, kind, selector, has_rules) in [
        ("deny", "Egress", json!({}), true),
        ("deny", "Egress", json!({"matchLabels": {CLUSTER: "events"}}), true),
        ("deny", "Ingress", json!({}), false),
        ("events", "Egress", json!({}), false),
        ("deny", "Egress", json!({"matchLabels": {POOL: "control"}}), false),
        ("deny", "Egress", json!({"matchExpressions": not_injected}), false),
    ] {
        let spec = json!({"podSelector": selector, "policyTypes": [kind]});
        let policy = from_value(json!({"metadata": {"name": name}, "spec": spec})).unwrap();
        let mut inputs = EgressInputs::default();
        inputs.add_policy(&target, policy);
        assert_eq!(rules(&target, &inputs, &pods).is_some(), has_rules, "{name}: {spec}");
    }
}

#[test]
fn keeps_rules_while_any_pod_is_isolated() {
    let target = dedicated_controller_cluster();
    for (own, pool, has_rules) in
        [("Egress", "control", true), ("Egress", "absent", false), ("Ingress", "control", false)]
    {
        let mut inputs = EgressInputs::default();
        for (name, kind, labels) in
            [("events", own, json!({CLUSTER: "events"})), ("deny", "Egress", json!({POOL: pool}))]
        {
            let spec = json!({"podSelector": {"matchLabels": labels}, "policyTypes": [kind]});
            let policy = json!({"metadata": {"name": name}, "spec": spec});
            inputs.add_policy(&target, from_value(policy).unwrap());
        }
        assert_eq!(rules(&target, &inputs, &BTreeMap::new()).is_some(), has_rules, "{own} {pool}");
    }
}

/// Returns the destination and ports of each rule after those for peers and DNS.
fn endpoint_rules(target: &Target) -> Value {
    let service = json!({"selector": {"app": "a"}, "ports": [{"port": 80, "targetPort": "web"}]});
    let services = [(("infra".to_owned(), "known".to_owned()), from_value(service).unwrap())];
    let inputs = EgressInputs {
        isolating: vec![Selector::default()],
        has_rules: false,
        services: services.into(),
        sources: BTreeSet::new(),
    };
    let rules = rules(target, &inputs, &BTreeMap::new()).unwrap();
    let summary = |rule: &NetworkPolicyEgressRule| {
        let ports: Vec<_> = rule.ports.iter().flatten().map(|it| &it.port).collect();
        json!([json!(rule.to)[0], ports])
    };
    rules[3..].iter().map(summary).collect()
}

#[test]
fn allows_narrowest_destination_for_url() {
    let mut pods = json!(namespace("infra"));
    pods["podSelector"] = json!({"matchLabels": {"app": "a"}});
    for (url, expected) in [
        ("http://known.infra/", json!([[pods, [80, "web"]]])),
        ("http://Known.infra.svc.cluster.local/", json!([[pods, [80, "web"]]])),
        ("http://unknown.infra.svc:4318/", json!([[namespace("infra"), [4318]]])),
        ("http://unknown/", json!([[namespace("kafka"), [80]]])),
        ("https://example.com/", json!([[null, [443]]])),
        ("https://otel.example.com:4318/", json!([[null, [4318]]])),
        ("http://192.0.2.1/", json!([[{"ipBlock": {"cidr": "192.0.2.1/32"}}, [80]]])),
        ("http://[2001:db8::1]/", json!([[{"ipBlock": {"cidr": "2001:db8::1/128"}}, [80]]])),
        ("http://localhost:4318/", json!([])),
    ] {
        let mut target = cluster(|_| {});
        target.config.insert("barnabas.telemetry.otlp.endpoint".to_owned(), url.to_owned());
        assert_eq!(endpoint_rules(&target), expected, "{url}");
    }
}

#[test]
fn allows_jwks_endpoints_of_listeners() {
    let with = |authentication: Value| {
        endpoint_rules(&cluster(|raw| {
            raw.spec.listeners[0].tls = Some(true);
            raw.spec.listeners[0].authentication = from_value(authentication).unwrap();
        }))
    };
    assert_eq!(with(json!({"type": "tls"})), json!([]));
    assert_eq!(with(json!({"type": "service-account"})), json!([[null, [443, 6443, 8443]]]));
    let oauth = json!({
        "provider": "sso", "issuer": "https://sso.example.com", "audience": "kafka",
        "jwksUrl": "https://sso.example.com:9443/keys", "principalClaim": "sub",
    });
    assert_eq!(with(json!({"type": "oauth", "oauth": oauth})), json!([[null, [9443]]]));
}

#[test]
fn allows_sources_of_links() {
    let mut inputs = EgressInputs { isolating: vec![Selector::default()], ..Default::default() };
    let oauth = json!({"tokenUrl": "https://sso.a.invalid/t", "clientId": "a", "secretName": "a"});
    let source = json!({"bootstrapServers": "old.legacy.svc:9093,192.0.2.1:9094", "oauth": oauth});
    inputs.add_source(&from_value(source).unwrap());
    let rules = rules(&dedicated_controller_cluster(), &inputs, &BTreeMap::new()).unwrap();
    assert_eq!(rules[3], rule(None, [tcp(9094)]));
    assert_eq!(rules[4..], [rule(Some(namespace("legacy")), [tcp(9093)]), rule(None, [tcp(443)])]);
}
