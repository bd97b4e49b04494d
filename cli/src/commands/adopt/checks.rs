//! Finds the blockers in what Strimzi runs, as opposed to what its resources ask for. No I/O.

use std::collections::BTreeSet;

use barnabas_crds::cluster::{Layout, Listener, ListenerAuthenticationType};
use jiff::Timestamp;
use serde::Deserialize;
use serde_json::Value;
use x509_parser::pem::parse_x509_pem;
use x509_parser::x509::X509Version;

use super::convert::Converted;
use super::found::{Found, Node, PAUSE, annotation, name_of, named};
use crate::kubernetes::{condition, items, secret_text};

const LAYOUT: Layout = Layout::Strimzi;
/// Strimzi renews a CA this many days before it expires. Nothing renews it during an adoption.
const RENEWAL_DAYS: i64 = 30;

pub(super) fn blockers(found: &Found, converted: &Converted, now: Timestamp) -> Vec<String> {
    let mut all = Vec::from_iter(not_paused(&found.kafka));
    // A paused Kafka reports no versions. Strimzi 1.2 is known by this field.
    let security = &found.kafka["status"]["clusterSecurity"];
    if found.cluster.is_none() && security["authentication"]["type"] != "strimzi-mtls" {
        let text = "Strimzi reports no mTLS between the nodes in status.clusterSecurity: upgrade \
                    it to 1.2, and keep the default";
        all.push(text.to_owned());
    }
    for set in &found.pod_sets {
        let version = annotation(set, "strimzi.io/kafka-version").unwrap_or("unknown");
        if !version.starts_with("4.3.") {
            all.push(format!("{} runs Kafka {version}: upgrade it to 4.3", name_of(set)));
        }
    }
    for secret in LAYOUT.ca_secrets(&found.name).into_iter().flatten() {
        all.extend(ca_problem(found, &secret, now).map(|why| format!("Secret {secret} {why}")));
    }
    for secret in &found.secrets {
        let version = secret_text(secret, "user.crt").and_then(|it| certificate(&it));
        if version.is_some_and(|(version, _)| version != X509Version::V3) {
            all.push(format!(
                "Secret {} has an X.509 version 1 certificate, which Barnabas rejects: delete it, \
                 so that Strimzi issues a new one, and restart its clients",
                name_of(secret)
            ));
        }
    }
    let cluster = found.cluster.as_ref().unwrap_or(&converted.cluster);
    for node in found.nodes().iter().filter(|_| !cluster.is_null()) {
        let problem = node_problem(found, node, &cluster["spec"]);
        all.extend(problem.map(|why| format!("pod {} {why}", node.pod)));
    }
    all
}

/// Strimzi would otherwise take its nodes back.
pub(super) fn not_paused(kafka: &Value) -> Option<String> {
    if kafka.is_null() {
        return None;
    }
    if annotation(kafka, PAUSE) != Some("true") {
        return Some(format!(
            "Strimzi is not paused: set the annotation {PAUSE}: \"true\" on the Kafka, in Git if \
             it comes from there"
        ));
    }
    let is_paused =
        condition(kafka, "ReconciliationPaused").is_some_and(|it| it["status"] == "True");
    (!is_paused).then(|| "Strimzi has not reported the pause yet: wait for its operator".to_owned())
}

/// The version and the expiry of a PEM certificate.
fn certificate(text: &str) -> Option<(X509Version, i64)> {
    let (_, pem) = parse_x509_pem(text.as_bytes()).ok()?;
    let certificate = pem.parse_x509().ok()?;
    Some((certificate.version(), certificate.validity().not_after.timestamp()))
}

fn ca_problem(found: &Found, name: &str, now: Timestamp) -> Option<&'static str> {
    let [key, public] = [name, &format!("{name}-cert")].map(|it| named(&found.secrets, it));
    let expiry = public.and_then(|it| certificate(&secret_text(it, "ca.crt")?));
    let (Some(key), Some(public), Some((_, expiry))) = (key, public, expiry) else {
        return Some("or its certificate is missing: Barnabas needs the CA with its key");
    };
    let entries = public["data"].as_object().into_iter().flatten();
    let is_renewing = entries.filter(|(name, _)| name.ends_with(".crt")).count() > 1
        || annotation(key, "strimzi.io/force-replace").is_some()
        || annotation(public, "strimzi.io/force-renew").is_some();
    if is_renewing {
        Some("is being renewed: let Strimzi finish")
    } else if expiry - now.as_second() < RENEWAL_DAYS * 86_400 && found.cluster.is_none() {
        Some("has a CA that expires within 30 days: let Strimzi renew it")
    } else {
        None
    }
}

fn node_problem(found: &Found, node: &Node, spec: &Value) -> Option<String> {
    if found.claims_of(node).len() != 1 {
        return Some("does not have exactly one PVC".to_owned());
    }
    let config =
        named(&found.config_maps, &node.pod).and_then(|it| it["data"]["server.config"].as_str());
    if let Some(config) = config
        && let Some(setting) = access_difference(found, config, spec)
    {
        return Some(format!(
            "has another {setting} than the resources: revert the edit, or let Strimzi apply it"
        ));
    }
    let Some(pod) = found.listed_pod(node) else {
        let text = "is not in its StrimziPodSet: run --back, or let Strimzi restore it";
        return found.cluster.is_none().then(|| text.to_owned());
    };
    let status = &named(&found.pod_sets, &node.set)?["status"];
    if found.cluster.is_none() && status["currentPods"] != status["pods"] {
        return Some("is in a pool that Strimzi is restarting: let it finish".to_owned());
    }
    let (context, (user, group)) = (&pod["spec"]["securityContext"], LAYOUT.file_owner());
    let containers = items(&pod["spec"]["containers"]).map(|it| &it["securityContext"]);
    let differs = |value: &Value, expected: i64| value.as_i64().is_some_and(|it| it != expected);
    let is_other = containers.chain([context]).any(|it| differs(&it["runAsUser"], user));
    (is_other || differs(&context["fsGroup"], group))
        .then(|| format!("does not run as user {user} with fsGroup {group}, as Barnabas would"))
}

/// Names a setting in which the config of a Kafka node gives other access than `spec`. The Kafka
/// resource may have been edited since the pause.
fn access_difference(found: &Found, config: &str, spec: &Value) -> Option<&'static str> {
    let value = |name: &str| {
        config.lines().find_map(|it| it.strip_prefix(name)?.strip_prefix('=')).unwrap_or_default()
    };
    let authorization = &spec["authorization"];
    let mut users = BTreeSet::new();
    if authorization["type"] != "none" {
        let listed =
            items(&authorization["superUsers"]).filter_map(Value::as_str).map(str::to_owned);
        users.extend(listed.chain(LAYOUT.super_users(&found.name)).map(|it| format!("User:{it}")));
    }
    let is_standard = value("authorizer.class.name").ends_with(".StandardAuthorizer");
    let running = value("super.users").split_terminator(';').map(str::to_owned);
    if is_standard == users.is_empty() || users != running.collect() {
        return Some("authorization");
    }
    let describe = |listener: &Listener| {
        let name = LAYOUT.listener_name(listener);
        let is_mutual = listener.authentication_type() == Some(ListenerAuthenticationType::Tls);
        let sasl = if listener.authentication.is_some() && !is_mutual { "SASL_" } else { "" };
        let transport = if listener.has_tls() { "SSL" } else { "PLAINTEXT" };
        (format!("{name}:{sasl}{transport}"), is_mutual)
    };
    let listeners = Vec::<Listener>::deserialize(&spec["listeners"]).unwrap_or_default();
    let running = value("listener.security.protocol.map").split(',').filter_map(|entry| {
        let name =
            entry.split(':').next().filter(|it| !LAYOUT.internal_listeners().contains(it))?;
        let client_auth = format!("listener.name.{}.ssl.client.auth", name.to_lowercase());
        Some((entry.to_owned(), value(&client_auth) == "required"))
    });
    let is_same = running.collect::<BTreeSet<_>>() == listeners.iter().map(describe).collect();
    (value("process.roles").contains("broker") && !is_same).then_some("listener")
}
