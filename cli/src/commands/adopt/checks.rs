//! Finds the blockers in what Strimzi runs, as opposed to what its resources ask for. No I/O.

use std::collections::BTreeSet;

use barnabas_crds::cluster::{Authorization, Layout, Listener, ListenerAuthenticationType};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ConfigMap;
use serde::Deserialize;
use serde_json::Value;
use x509_parser::pem::parse_x509_pem;
use x509_parser::x509::X509Version;

use super::found::{Found, Members, Node, secret_value};
use super::objects::{annotation, name_in};

const LAYOUT: Layout = Layout::Strimzi;
/// Strimzi renews a CA this many days before it expires. Nothing renews it during an adoption.
const RENEWAL_DAYS: i64 = 30;

/// `converted` is the KafkaCluster to create, or null.
pub(super) fn blockers(
    found: &Found,
    members: &Members,
    config_maps: &[ConfigMap],
    converted: &Value,
    now: Timestamp,
) -> Vec<String> {
    let mut all = Vec::from_iter(found.pause_problem());
    // A paused Kafka reports no versions. Strimzi 1.2 is known by this field.
    let security = found.kafka.as_ref().map(|it| &it.status.cluster_security);
    let has_mtls = security.is_some_and(|it| it["authentication"]["type"] == "strimzi-mtls");
    if found.cluster.is_none() && !has_mtls {
        let text = "Strimzi reports no mTLS between the nodes in status.clusterSecurity: upgrade \
                    it to 1.2, and keep the default";
        all.push(text.to_owned());
    }
    for set in &found.objects.pod_sets {
        let version = annotation(&set.metadata, "strimzi.io/kafka-version").unwrap_or("unknown");
        if !version.starts_with("4.3.") {
            all.push(format!("{} runs Kafka {version}: upgrade it to 4.3", name_in(&set.metadata)));
        }
    }
    for secret in LAYOUT.ca_secrets(&found.objects.name).into_iter().flatten() {
        let problem = ca_problem(found, members, &secret, now);
        all.extend(problem.map(|why| format!("Secret {secret} {why}")));
    }
    for (name, secret) in &members.secrets {
        let version = secret_value(secret, "user.crt").and_then(certificate);
        if version.is_some_and(|(version, _)| version != X509Version::V3) {
            all.push(format!(
                "Secret {name} has an X.509 version 1 certificate, which Barnabas rejects: delete \
                 it, so that Strimzi issues a new one, and restart its clients"
            ));
        }
    }
    let cluster = if found.cluster.is_some() { &found.objects.cluster } else { converted };
    for node in found.nodes.iter().filter(|_| !cluster.is_null()) {
        let problem = node_problem(found, node, config_maps, &cluster["spec"]);
        all.extend(problem.map(|why| format!("pod {} {why}", node.pod)));
    }
    all
}

/// The version and the expiry of a PEM certificate.
fn certificate(text: &[u8]) -> Option<(X509Version, i64)> {
    let (_, pem) = parse_x509_pem(text).ok()?;
    let certificate = pem.parse_x509().ok()?;
    Some((certificate.version(), certificate.validity().not_after.timestamp()))
}

fn ca_problem(
    found: &Found,
    members: &Members,
    name: &str,
    now: Timestamp,
) -> Option<&'static str> {
    let (key, public) = (members.secrets.get(name), members.secrets.get(&format!("{name}-cert")));
    let expiry = public.and_then(|it| certificate(secret_value(it, "ca.crt")?));
    let (Some(key), Some(public), Some((_, expiry))) = (key, public, expiry) else {
        return Some("or its certificate is missing: Barnabas needs the CA with its key");
    };
    let entries = public.data.iter().flatten();
    let is_renewing = entries.filter(|(name, _)| name.ends_with(".crt")).count() > 1
        || annotation(&key.metadata, "strimzi.io/force-replace").is_some()
        || annotation(&public.metadata, "strimzi.io/force-renew").is_some();
    if is_renewing {
        Some("is being renewed: let Strimzi finish")
    } else if expiry - now.as_second() < RENEWAL_DAYS * 86_400 && found.cluster.is_none() {
        Some("has a CA that expires within 30 days: let Strimzi renew it")
    } else {
        None
    }
}

fn node_problem(found: &Found, node: &Node, maps: &[ConfigMap], spec: &Value) -> Option<String> {
    if node.claims.len() != 1 {
        return Some("does not have exactly one PVC".to_owned());
    }
    let map = maps.iter().find(|it| name_in(&it.metadata) == node.pod);
    if let Some(config) = map.and_then(|it| it.data.as_ref()?.get("server.config"))
        && let Some(setting) = access_difference(&found.objects.name, config, spec)
    {
        return Some(format!(
            "has another {setting} than the resources: revert the edit, or let Strimzi apply it"
        ));
    }
    if node.listed.is_none() {
        let text = "is not in its StrimziPodSet: run --back, or let Strimzi restore it";
        return found.cluster.is_none().then(|| text.to_owned());
    }
    let status = &found.pod_set(&node.set)?.status;
    if found.cluster.is_none() && status.current_pods != status.pods {
        return Some("is in a pool that Strimzi is restarting: let it finish".to_owned());
    }
    let (pod, (user, group)) = (&node.strimzi_spec, LAYOUT.file_owner());
    let context = pod.security_context.clone().unwrap_or_default();
    let users = pod.containers.iter().filter_map(|it| it.security_context.as_ref()?.run_as_user);
    let is_other = users.chain(context.run_as_user).any(|it| it != user);
    (is_other || context.fs_group.is_some_and(|it| it != group))
        .then(|| format!("does not run as user {user} with fsGroup {group}, as Barnabas would"))
}

/// Names a setting in which the config of a Kafka node gives other access than `spec`. The Kafka
/// resource may have been edited since the pause.
fn access_difference(cluster: &str, config: &str, spec: &Value) -> Option<&'static str> {
    let value = |name: &str| {
        config.lines().find_map(|it| it.strip_prefix(name)?.strip_prefix('=')).unwrap_or_default()
    };
    let authorization = Authorization::deserialize(&spec["authorization"]).unwrap_or_default();
    let mut users = BTreeSet::new();
    if authorization.has_acls() {
        let all = authorization.super_users.into_iter().chain(LAYOUT.super_users(cluster));
        users.extend(all.map(|it| format!("User:{it}")));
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
