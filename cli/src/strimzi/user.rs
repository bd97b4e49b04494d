//! Converts a Strimzi KafkaUser. No I/O.

use barnabas_security::acl::Host;
use serde_json::{Value, json};

use super::metadata;
use super::names::cluster_name;
use super::object::{Mode, Object, put};
use crate::admin::acls::items::{KINDS, Rule, items};

/// Label and annotation prefixes that the operator reserves on Secrets.
const RESERVED: [&str; 2] = ["app.kubernetes.io/managed-by", "kafka.barnabas.dev/"];
/// Quota fields and their maximum values.
const QUOTAS: [(&str, i64); 4] = [
    ("producerByteRate", i64::MAX),
    ("consumerByteRate", i64::MAX),
    ("requestPercentage", 1_000_000),
    ("controllerMutationRate", 1_000_000),
];

/// Returns the principal in Strimzi: the certificate subject for mTLS, otherwise the user name.
pub(super) fn principal(user: &Object) -> String {
    let has_certificate = ["tls", "tls-external"]
        .iter()
        .any(|kind| user.field_equals("/spec/authentication/type", kind));
    let start = if has_certificate { "CN=" } else { "" };
    format!("{start}{}", user.name)
}

/// Builds the KafkaUser spec, or explains why the user cannot be converted.
pub(crate) fn spec(
    user: &mut Object,
    has_full_access: bool,
    oauth_provider: Option<&str>,
) -> Result<Value, String> {
    let principal = principal(user);
    let mut spec = json!({
        "clusterRef": {"name": cluster_name(&user.cluster)},
        "authentication": authentication(user, oauth_provider),
    });
    if spec["authentication"]["type"] == "oauth" {
        spec["userName"] = json!(user.name);
    } else if user.mode == Mode::InPlace && principal != user.name {
        spec["userName"] = json!(principal);
    }
    let template = metadata::take(user, "/spec/template/secret/metadata", &RESERVED);
    put(&mut spec, "secretTemplate", template);
    if has_full_access {
        let path = "/spec/authorization";
        if !user.take(path).is_null() {
            user.note(path, &Value::Null, "left out: has no effect on this user in Strimzi");
        }
        user.note_resource("has full access, as in Strimzi: restrict `acls` if needed");
        spec["acls"] = json!([
            {"topics": ["*"], "groups": ["*"], "transactionalIds": ["*"], "operations": ["All"]},
            {"resource": {"type": "Cluster"}, "operations": ["All"]},
        ]);
    } else {
        user.take_if("/spec/authorization/type", "simple");
        put(&mut spec, "acls", acls(user)?);
    }
    let mut quotas = Value::Null;
    for (name, max) in QUOTAS {
        put(&mut quotas, name, user.take_clamped_int(&format!("/spec/quotas/{name}"), 1, max));
    }
    put(&mut spec, "quotas", quotas);
    Ok(spec)
}

fn authentication(user: &mut Object, oauth_provider: Option<&str>) -> Value {
    let kind = user.take_string("/spec/authentication/type");
    match kind.as_deref() {
        Some("scram-sha-512") => {
            let source = "/spec/authentication/password/valueFrom/secretKeyRef";
            let key = user.take_string(&format!("{source}/key"));
            let chosen =
                user.take_string(&format!("{source}/name")).filter(|name| *name != user.name);
            if user.mode == Mode::InPlace && chosen.is_none() {
                return json!({"type": "scram-sha-512"});
            }
            let text = if chosen.is_some() {
                "copy the Secret with its password, which `passwordFrom` names, to the new \
                 namespace"
            } else {
                "copy its password from Strimzi's Secret to a Secret NAME-strimzi in the new \
                 namespace, with the key `password`. Or remove `passwordFrom` for a new password"
            };
            user.note_for_copy("", &Value::Null, text);
            let key = key.filter(|_| chosen.is_some()).unwrap_or_else(|| "password".to_owned());
            let secret = chosen.unwrap_or_else(|| format!("{}-strimzi", user.name));
            json!({"type": "scram-sha-512", "passwordFrom": {"name": secret, "key": key}})
        }
        Some("tls" | "tls-external") if user.mode == Mode::InPlace => json!({"type": kind}),
        Some("tls") => {
            user.note_resource(
                "gets a new certificate, in a Secret of the same name. To accept the old \
                 certificate, copy the Secret CLUSTER-clients-ca-cert and set the listener's \
                 `authentication.clientCaSecretName` to the copy",
            );
            json!({"type": "tls"})
        }
        Some("tls-external") => {
            user.note_resource(
                "set the listener's `authentication.clientCaSecretName` to a Secret with the CA \
                 that issued this user's certificate",
            );
            json!({"type": "tls-external"})
        }
        None if oauth_provider.is_some() => {
            user.note_resource(
                "has no credentials in Strimzi and becomes `oauth`: `userName` must equal the \
                 principal claim of its tokens",
            );
            json!({"type": "oauth", "provider": oauth_provider})
        }
        _ => {
            user.note_resource(
                "has no credentials in Strimzi and becomes `tls-external`, which generates none: \
                 choose another `authentication.type`",
            );
            json!({"type": "tls-external"})
        }
    }
}

fn acls(user: &mut Object) -> Result<Value, String> {
    let indexes = 0..user.count("/spec/authorization/acls");
    let rules = indexes.filter_map(|at| rule(user, &format!("/spec/authorization/acls/{at}")));
    items(rules.collect())
        .ok_or_else(|| "exceeds the ACL limit of a KafkaUser: use prefixes in the input".to_owned())
}

/// Converts one ACL. Returns `None` if it is invalid or has no effect.
fn rule(user: &mut Object, at: &str) -> Option<Rule> {
    let kind = user.take_string(&format!("{at}/resource/type")).unwrap_or_default();
    let name = user.take_string(&format!("{at}/resource/name"));
    let is_prefix =
        user.take_string(&format!("{at}/resource/patternType")).as_deref() == Some("prefix");
    let is_denied = user.take_string(&format!("{at}/type")).as_deref() == Some("deny");
    let host = user.take_string(&format!("{at}/host")).filter(|host| host != "*");
    // Strimzi API versions before v1 also have the singular `operation`.
    let single = user.take(&format!("{at}/operation"));
    let given = match user.take(&format!("{at}/operations")) {
        Value::Array(several) => several,
        _ => vec![single],
    };
    let Some(&(_, field, resource_type, supported)) = KINDS.iter().find(|(it, ..)| *it == kind)
    else {
        user.note(&format!("{at}/resource/type"), &json!(kind), "left out: unknown resource type");
        return None;
    };
    let mut operations: Vec<Value> = Vec::new();
    for operation in given {
        if !supported.split(' ').any(|it| operation == it) {
            let text = format!("left out: unsupported operation for a {kind}");
            user.note(&format!("{at}/operations"), &operation, &text);
        } else if !operations.contains(&operation) {
            operations.push(operation);
        }
    }
    if let Some(host) = host.as_ref().filter(|host| Host::parse(host).is_none()) {
        let text = "left out with its ACL: host must be an IP address or a CIDR range";
        user.note(&format!("{at}/host"), &json!(host), text);
        return None;
    }
    let name = name.unwrap_or_default();
    if name.is_empty() && !field.is_empty() {
        let text = "left out with its ACL: the name is missing";
        user.note(&format!("{at}/resource/name"), &Value::Null, text);
        return None;
    }
    if operations.is_empty() {
        return None;
    }
    let resource_type = resource_type.to_owned();
    Some(Rule { resource_type, name, is_prefix, operations, host, is_denied })
}
