//! Converts Strimzi listeners. No I/O.

use serde_json::{Value, json};

use super::external::External;
use super::oauth;
use super::object::{Mode, Object, put};

/// Names of the broker's internal ports.
const RESERVED: [&str; 3] = ["controller", "http", "replication"];
/// A CIDR range that matches no client.
const DENY_ALL: &str = "127.0.0.1/32";

pub(super) fn listeners(
    kafka: &mut Object,
    pools: &mut [Object],
    is_authorized: bool,
) -> Vec<Value> {
    let all = 0..kafka.count("/spec/kafka/listeners");
    let mut converted = Vec::new();
    let mut external = External::new(kafka, pools);
    for index in all {
        let base = format!("/spec/kafka/listeners/{index}");
        let mut listener = listener(kafka, &base, is_authorized, &converted);
        expose(kafka, &base, &mut external, &mut listener);
        converted.push(listener);
    }
    external.finish(kafka);
    converted
}

fn listener(kafka: &mut Object, base: &str, is_authorized: bool, earlier: &[Value]) -> Value {
    let path = format!("{base}/name");
    let mut name = kafka.take_string(&path).unwrap_or_default();
    if RESERVED.contains(&name.as_str()) || !name.starts_with(|it: char| it.is_ascii_lowercase()) {
        let given = json!(name);
        name = format!("l-{name}");
        kafka.note(&path, &given, &format!("becomes {name}"));
    }
    let mut listener = json!({"name": name, "port": kafka.take(&format!("{base}/port"))});
    let keeps_plaintext = kafka.mode != Mode::Copy
        && kafka.field_equals(&format!("{base}/authentication/type"), "scram-sha-512")
        && *kafka.peek(&format!("{base}/tls")) != true;
    let authentication =
        oauth::authentication(kafka, &format!("{base}/authentication"), &name, earlier).or_else(
            || authentication(kafka, base, is_authorized).map(|kind| json!({"type": kind})),
        );
    let path = format!("{base}/tls");
    let given = kafka.take(&path);
    if keeps_plaintext {
        listener["allowPlaintext"] = json!(true);
    } else if authentication.is_some() || given == true {
        listener["tls"] = json!(true);
        if given != true {
            let text = "becomes true, since authentication requires TLS. For SCRAM, see \
                        --allow-plaintext";
            kafka.note(&path, &given, text);
        }
    }
    put(&mut listener, "authentication", json!(authentication));
    put(&mut listener, "networkPolicy", network_policy(kafka, base));
    certificate(kafka, base, &mut listener);
    listener
}

/// Chooses the authentication type. Anonymous clients have full access in Barnabas, but none in a
/// Strimzi cluster with authorization, so such a cluster always gets authentication.
fn authentication(kafka: &mut Object, base: &str, is_authorized: bool) -> Option<&'static str> {
    let path = format!("{base}/authentication/type");
    let given = kafka.take_string(&path);
    match given.as_deref() {
        Some("tls") => return Some("tls"),
        Some("scram-sha-512") => {}
        None if !is_authorized => return None,
        other => {
            let text = "becomes scram-sha-512: otherwise every client would have full access";
            kafka.note(&path, &json!(other), text);
        }
    }
    Some("scram-sha-512")
}

/// Sets the listener's type and external settings. The listener stays internal if a prerequisite
/// for external access is missing.
fn expose(kafka: &mut Object, base: &str, external: &mut External<'_>, listener: &mut Value) {
    let path = format!("{base}/type");
    let given = kafka.take_string(&path).unwrap_or_default();
    let kind = match given.as_str() {
        "" | "internal" | "cluster-ip" => return,
        "nodeport" => "nodePort",
        "loadbalancer" => "loadBalancer",
        _ => "sni",
    };
    if listener["authentication"].is_null() {
        let text = "becomes internal: external listeners require `tls` and `authentication`";
        kafka.note(&path, &json!(given), text);
        return;
    }
    let configuration = format!("{base}/configuration");
    let host = kafka.peek(&format!("{configuration}/bootstrap/host")).as_str();
    let domain = host.and_then(|host| Some(host.split_once('.')?.1.to_ascii_lowercase()));
    if kind == "sni" && domain.is_none() {
        let text = "becomes internal: set `type` to sni, and `host` to a domain for the brokers";
        kafka.note(&path, &json!(given), text);
        return;
    }
    listener["type"] = json!(kind);
    if !external.convert(kafka, &configuration, &given, listener) {
        let text = format!(
            "admits no client (`networkPolicy: [{DENY_ALL}]`), because a label or annotation that \
             was left out may have kept it private: review them, then restore `networkPolicy`"
        );
        kafka.note(base, &Value::Null, &text);
        listener["networkPolicy"] = json!([DENY_ALL]);
    }
    let Some(domain) = domain.filter(|_| kind == "sni") else { return };
    let class = format!("{configuration}/class");
    let class = if given == "ingress" { kafka.take(&class) } else { Value::Null };
    let router = if given == "route" {
        " and a router: set `ingressClass` or `gateway`, or create routes. OpenShift also needs \
         the annotation `route.openshift.io/termination: passthrough`"
    } else if class.is_null() {
        " and a router: set `ingressClass` or `gateway`, or create routes"
    } else {
        ""
    };
    let names = listener["advertisedHost"].as_str().map(str::to_owned);
    if names.is_none() {
        listener["host"] = json!(domain);
    }
    let names = names.unwrap_or_else(|| format!("broker-ID.{domain}"));
    let text = format!("becomes sni: each broker is {names}, which needs DNS{router}");
    kafka.note(&path, &json!(given), &text);
    put(listener, "ingressClass", class);
}

/// Builds a `networkPolicy` that allows no more peers than Strimzi did.
fn network_policy(kafka: &mut Object, base: &str) -> Value {
    let peers = format!("{base}/networkPolicyPeers");
    let balancer = format!("{base}/configuration/loadBalancerSourceRanges");
    let (given, ranges) = (items(kafka.take(&peers)), items(kafka.take(&balancer)));
    // An empty list of peers allows all clients, like an absent list.
    if given.is_empty() && ranges.is_empty() {
        return Value::Null;
    }
    if given.is_empty() {
        let text = "becomes `networkPolicy`, which also applies to clients inside Kubernetes: add \
                    their namespaces";
        kafka.note(&balancer, &Value::Null, text);
        return Value::Array(ranges);
    }
    let mut allowed: Vec<Value> = given.iter().filter_map(peer).collect();
    // Clients of a load balancer must also be in its source ranges.
    allowed.retain(|name| ranges.is_empty() || !is_range(name) || ranges.contains(name));
    let is_complete = [
        (peers, allowed.len() == given.len()),
        (balancer, ranges.iter().all(|range| allowed.contains(range))),
    ];
    for (path, _) in is_complete.iter().filter(|(_, is_complete)| !is_complete) {
        let text = format!(
            "partly left out: add namespaces and IP ranges to `networkPolicy` if all their \
             clients may connect. {DENY_ALL} matches no client"
        );
        kafka.note(path, &Value::Null, &text);
    }
    if allowed.is_empty() || !ranges.is_empty() && !allowed.iter().any(is_range) {
        allowed.push(json!(DENY_ALL));
    }
    Value::Array(allowed)
}

fn items(list: Value) -> Vec<Value> {
    match list {
        Value::Null => Vec::new(),
        Value::Array(items) => items,
        other => vec![other],
    }
}

fn is_range(name: &Value) -> bool {
    name.as_str().is_some_and(|name| name.contains('/'))
}

/// Converts a peer that selects an entire namespace or IP range.
fn peer(given: &Value) -> Option<Value> {
    let name = &given["namespaceSelector"]["matchLabels"]["kubernetes.io/metadata.name"];
    let labels = json!({"kubernetes.io/metadata.name": name});
    if *given == json!({"namespaceSelector": {"matchLabels": labels}}) {
        return Some(name.clone());
    }
    let range = &given["ipBlock"]["cidr"];
    (*given == json!({"ipBlock": {"cidr": range}})).then(|| range.clone())
}

/// Sets the listener's certificate if its Secret uses the keys `tls.crt` and `tls.key`.
fn certificate(kafka: &mut Object, base: &str, listener: &mut Value) {
    let path = format!("{base}/configuration/brokerCertChainAndKey");
    let has_certificate = kafka.take_if(&format!("{path}/certificate"), "tls.crt");
    if has_certificate && kafka.take_if(&format!("{path}/key"), "tls.key") {
        let secret = kafka.take(&format!("{path}/secretName"));
        let text = "copy this Secret to the new namespace. The certificate must cover the new \
             addresses. Add its CA as `ca.crt` unless the CA is public";
        kafka.note_for_copy(&path, &secret, text);
        put(listener, "certificate", secret);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::strimzi::object::Notes;

    /// Converts an mTLS listener and returns it with its notes.
    fn imported(mut listener: Value) -> (Value, String) {
        listener["name"] = json!("clients");
        listener["tls"] = json!(true);
        listener["authentication"] = json!({"type": "tls"});
        let spec = json!({"kafka": {"listeners": [listener]}});
        let mut kafka = Object::read(json!({"kind": "Kafka", "spec": spec}));
        let converted = listeners(&mut kafka, &mut [], true).remove(0);
        let mut notes = Notes::default();
        kafka.finish(&mut notes);
        (converted, notes.lines().join("\n"))
    }

    #[test]
    fn keeps_scram_without_tls_only_on_request() {
        for (mode, kind, is_kept) in [
            (Mode::Copy, "scram-sha-512", false),
            (Mode::CopyWithPlaintext, "scram-sha-512", true),
            (Mode::CopyWithPlaintext, "custom", false),
        ] {
            let listener = json!({"type": "nodeport", "authentication": {"type": kind}});
            let kafka = json!({"kind": "Kafka", "spec": {"kafka": {"listeners": [listener]}}});
            let converted = listeners(&mut Object::read_as(kafka, mode), &mut [], true).remove(0);
            assert_eq!(converted["allowPlaintext"] == true, is_kept, "{converted}");
            assert_eq!(converted["tls"] == true, !is_kept, "{converted}");
        }
    }

    #[test]
    fn notes_missing_router() {
        let cases = [("route", json!(null)), ("ingress", json!(null)), ("ingress", json!("nginx"))];
        for (kind, class) in cases {
            let configuration = json!({"class": class, "bootstrap": {"host": "all.example.com"}});
            let (converted, notes) =
                imported(json!({"type": kind, "configuration": configuration}));
            assert_eq!((&converted["type"], &converted["ingressClass"]), (&json!("sni"), &class));
            assert_eq!(notes.contains("set `ingressClass` or `gateway`"), class.is_null());
            assert_eq!(notes.contains("termination: passthrough"), kind == "route");
        }
    }

    #[test]
    fn network_policy_never_widens_access() {
        let label = "kubernetes.io/metadata.name";
        let pods = json!({"matchLabels": {"app": "billing"}});
        let shop = json!({"namespaceSelector": {"matchLabels": {label: "shop"}}});
        let (mut one_app, mut labelled, mut chosen) = (shop.clone(), shop.clone(), shop.clone());
        one_app["podSelector"] = pods.clone();
        labelled["namespaceSelector"]["matchLabels"]["team"] = json!("data");
        let expression = json!({"key": "team", "operator": "Exists"});
        chosen["namespaceSelector"]["matchExpressions"] = json!([expression]);
        let range = |range: &str| json!({"ipBlock": {"cidr": range}});
        let (near, far) = ("10.0.0.0/8", "203.0.113.0/24");
        let some = json!({"ipBlock": {"cidr": near, "except": ["10.1.0.0/16"]}});
        let part = "networkPolicyPeers: partly left out";
        let both = "loadBalancerSourceRanges: partly left out";
        let cases = [
            (vec![], vec![], json!(null), ""),
            (vec![shop.clone(), range(near)], vec![], json!(["shop", near]), ""),
            (vec![one_app], vec![], json!([DENY_ALL]), part),
            (vec![labelled], vec![], json!([DENY_ALL]), part),
            (vec![chosen, some], vec![], json!([DENY_ALL]), part),
            (vec![json!({"podSelector": pods}), range(far)], vec![], json!([far]), part),
            (vec![], vec![far], json!([far]), "clients inside Kubernetes: add their namespaces"),
            (vec![shop.clone(), range(far)], vec![far], json!(["shop", far]), ""),
            (vec![range(near), range(far)], vec![far], json!([far]), part),
            (vec![shop], vec![far], json!(["shop", DENY_ALL]), both),
        ];
        for (peers, ranges, expected, note) in cases {
            let configuration = json!({"loadBalancerSourceRanges": ranges});
            let listener = json!({"networkPolicyPeers": peers, "configuration": configuration});
            let (converted, notes) = imported(listener);
            assert_eq!(converted["networkPolicy"], expected, "{peers:?} {ranges:?}");
            assert!(notes.contains(note) && notes.is_empty() == note.is_empty(), "{notes}");
        }
    }
}
