//! Converts the source cluster of a mirror. No I/O.

use serde_json::{Value, json};

use super::providers::secret_key;
use super::{entry_path, items, take_config};
use crate::strimzi::object::{Object, put};

/// The fields of a cluster that [`convert`] reads, apart from its certificates.
const CONVERTED: [&str; 9] = [
    "alias",
    "bootstrapServers",
    "authentication/type",
    "authentication/username",
    "authentication/passwordSecret/secretName",
    "authentication/passwordSecret/password",
    "authentication/certificateAndKey/secretName",
    "authentication/certificateAndKey/certificate",
    "authentication/certificateAndKey/key",
];

/// Builds `source` of a KafkaMirror from a cluster in Strimzi's `namespace`, or explains why it
/// cannot be converted.
pub(super) fn convert(cluster: &Value, namespace: &str) -> Result<Value, &'static str> {
    let servers = cluster["bootstrapServers"].as_str().unwrap_or_default().split(',');
    let servers: Option<Vec<String>> = servers.map(|it| address(it.trim(), namespace)).collect();
    let servers = servers.ok_or("set its source's `bootstrapServers` to HOST:PORT in the input")?;
    let mut source = json!({"bootstrapServers": servers.join(",")});
    if !cluster["tls"].is_null() {
        source["tls"] = json!({});
        if let Some(first) = items(&cluster["tls"]["trustedCertificates"]).first() {
            let key = first["certificate"].as_str().unwrap_or("ca.crt");
            source["tls"]["ca"] = json!({"secretName": secret(first, key)?, "key": key});
        }
    }
    let has_tls = !source["tls"].is_null();
    put(&mut source, "authentication", authentication(&cluster["authentication"], has_tls)?);
    if sends_plain_password(cluster) {
        source["allowPlaintext"] = json!(true);
    }
    Ok(source)
}

/// Takes the converted fields of the cluster at `at`, and notes what differs.
pub(super) fn take(object: &mut Object, at: &str) {
    let path = format!("{at}/bootstrapServers");
    if let Some(servers) = object.peek(&path).as_str()
        && servers.split(',').any(|address| !address.contains(['.', '[']))
    {
        let text = if object.namespace.is_empty() {
            "is relative to Strimzi's namespace: append `.NAMESPACE.svc` to the hosts"
        } else {
            "is qualified with Strimzi's namespace: check that the source's certificates and \
             NetworkPolicies allow this"
        };
        object.note(&path, &Value::Null, text);
    }
    if sends_plain_password(object.peek(at)) {
        let text = "sends the password unencrypted, so the KafkaMirror gets \
                    `source.allowPlaintext: true`: set `source.tls` instead if the source has TLS";
        object.note(&format!("{at}/authentication"), &Value::Null, text);
    }
    for field in CONVERTED {
        object.take(&format!("{at}/{field}"));
    }
    let path = format!("{at}/tls/trustedCertificates");
    let trusted = object.take(&path);
    if items(&trusted).len() > 1 || items(&trusted).iter().any(|it| it["certificate"].is_null()) {
        let text = "becomes one key of the first Secret: put all CA certificates in the key that \
                    `source.tls.ca` names";
        object.note(&path, &Value::Null, text);
    }
    let path = format!("{at}/config");
    for name in take_config(object, &path).keys() {
        let text = "left out: set tuning configs in `mirrorMaker.sourceConfig`, with the prefix \
                    `source.consumer.`";
        object.note(&entry_path(&path, name), &Value::Null, text);
    }
}

fn sends_plain_password(cluster: &Value) -> bool {
    cluster["authentication"]["type"] == "plain" && cluster["tls"].is_null()
}

/// Validates `HOST:PORT`. Qualifies a Service name, because the mirror runs in another namespace.
fn address(address: &str, namespace: &str) -> Option<String> {
    let (host, port) = address.rsplit('/').next()?.rsplit_once(':')?;
    let port: u16 = port.parse().ok()?;
    let is_valid = host.chars().all(|it| it.is_ascii_alphanumeric() || "-_.:[]".contains(it));
    let is_relative = !host.contains(['.', '[']) && !namespace.is_empty();
    let domain = if is_relative { format!(".{namespace}.svc") } else { String::new() };
    (is_valid && !host.is_empty()).then(|| format!("{host}{domain}:{port}"))
}

fn authentication(given: &Value, has_tls: bool) -> Result<Value, &'static str> {
    let key = |secret: &Value, field: &str| secret[field].as_str().unwrap_or_default().to_owned();
    match given["type"].as_str() {
        _ if given.is_null() => Ok(Value::Null),
        Some("tls") if has_tls => {
            let pair = &given["certificateAndKey"];
            let (certificate, private) = (key(pair, "certificate"), key(pair, "key"));
            Ok(json!({
                "type": "tls",
                "secretName": secret(pair, &certificate).and(secret(pair, &private))?,
                "certificateKey": certificate,
                "privateKeyKey": private,
            }))
        }
        Some(kind @ ("scram-sha-512" | "scram-sha-256" | "plain")) => {
            let password = key(&given["passwordSecret"], "password");
            let name = secret(&given["passwordSecret"], &password)?;
            let mut converted = json!({"type": kind, "secretName": name, "passwordKey": password});
            put(&mut converted, "username", given["username"].clone());
            Ok(converted)
        }
        _ => Err("a KafkaMirror authenticates with SCRAM, PLAIN or a TLS client certificate. \
                  Change its source's `authentication` in the input"),
    }
}

/// Returns `secretName` of `reference` if it and `key` are valid.
fn secret(reference: &Value, key: &str) -> Result<String, &'static str> {
    let secret = reference["secretName"].as_str().and_then(|name| secret_key(None, name, key));
    secret.map(|it| it.name).ok_or("give each Secret of its source a valid name and key")
}
