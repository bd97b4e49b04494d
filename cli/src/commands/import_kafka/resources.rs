//! Converts the source to KafkaTopics and KafkaUsers. No I/O.

use std::collections::BTreeMap;

use barnabas_crds::config::GROUPS_MAX;
use barnabas_records::crc::crc32c;
use barnabas_security::sasl::ScramMechanism;
use barnabas_ui::manifest::{API_VERSION, check_name, check_topic_name, resource_name};
use serde_json::{Value, json};

use super::selection::{EVERYONE, Findings, Selection};
use crate::admin::acls::pattern::PREFIXED;
use crate::admin::acls::{Acl, items};
use crate::admin::quotas;
use crate::kubernetes::manifest::ManifestCluster;
use crate::strimzi::names::label;
use crate::strimzi::object::put;

/// The Secret that has each user's password under the user's name.
const PASSWORDS: &str = "imported-passwords";
/// Maximum length of a Secret's key, and so of a user name.
const NAME_MAX: usize = 253;
/// Maximum length of the part of a resource name that is derived from a certificate subject.
const LABEL_MAX: usize = 50;
/// Kafka's quotas, their fields, and the fields' maximum values.
const QUOTAS: [(&str, &str, i64); 4] = [
    ("producer_byte_rate", "producerByteRate", i64::MAX),
    ("consumer_byte_rate", "consumerByteRate", i64::MAX),
    ("request_percentage", "requestPercentage", 1_000_000),
    ("controller_mutation_rate", "controllerMutationRate", 1_000_000),
];
/// `ResourceType.GROUP`.
const GROUP: i8 = 3;
/// `AclOperation.ALL` and `READ`.
const JOIN: [i8; 2] = [2, 3];

/// A KafkaUser.
struct User<'a> {
    /// The name in the source.
    source_name: &'a str,
    /// The name in the target.
    name: &'a str,
    /// Includes the ACLs of `User:*`.
    acls: Vec<&'a Acl>,
    spec: Value,
}

pub(super) fn convert(
    selection: &Selection,
    cluster: ManifestCluster<'_>,
    findings: &mut Findings,
) -> Vec<Value> {
    let mut resources = Vec::new();
    for (name, topic) in &selection.source.topics {
        if let Err(cause) = check_topic_name(name) {
            findings.notes.add("", "", &format!("left out: {cause}"));
            continue;
        }
        let mut spec = json!({"partitions": topic.partitions, "replicas": topic.replicas});
        if !topic.configs.is_empty() {
            spec["config"] = json!(topic.configs);
        }
        resources.push(resource(cluster, "KafkaTopic", "topicName", name, spec));
    }
    let (principals, acls) = (selection.principals(), acls_by_principal(selection, findings));
    let mut users = Vec::new();
    for principal in principals.iter().filter(|it| *it != EVERYONE) {
        let all = [principal.as_str(), EVERYONE].into_iter().filter_map(|it| acls.get(it));
        let name = principal.strip_prefix("User:").unwrap_or(principal);
        match user(selection, name, all.flatten().copied().collect(), findings) {
            Ok(user) => users.push(user),
            Err(cause) => findings.blockers.add("principal", principal, cause),
        }
    }
    add_quotas(selection, &mut users, findings);
    add_group_configs(selection, &mut users, findings);
    let text = "ACLs apply only on the KafkaCluster's listeners with `authentication`: any other \
                listener gives every client full access";
    findings.notes.add("", "", text);
    let users = users.into_iter();
    resources.extend(users.map(|it| resource(cluster, "KafkaUser", "userName", it.name, it.spec)));
    resources
}

fn acls_by_principal<'a>(
    selection: &'a Selection,
    findings: &mut Findings,
) -> BTreeMap<&'a str, Vec<&'a Acl>> {
    let mut found: BTreeMap<&str, Vec<&Acl>> = BTreeMap::new();
    for acl in &selection.source.acls {
        if acl.principal != EVERYONE && selection.excluded.contains(&acl.principal) {
            let text = "is excluded, and has Deny ACLs: add them to any KafkaUser that you write";
            findings.notes.add("principal", &acl.principal, text);
        } else if items::is_expressible(acl) {
            found.entry(&acl.principal).or_default().push(acl);
        } else {
            findings.reject(acl, "a KafkaUser cannot express it");
        }
    }
    if found.contains_key(EVERYONE) {
        let text = "its ACLs are added to each KafkaUser: also add them to the users that you \
                    create later";
        findings.notes.add("principal", EVERYONE, text);
    }
    found
}

fn user<'a>(
    selection: &Selection,
    source_name: &'a str,
    acls: Vec<&'a Acl>,
    findings: &mut Findings,
) -> Result<User<'a>, &'static str> {
    let mut note = |text: &str| findings.notes.add("user", source_name, text);
    let credentials = selection.source.users.get(source_name);
    let is_subject = credentials.is_none() && source_name.contains('=');
    // The operator's listeners shorten the subject `CN=app` to `app`.
    let short = source_name.strip_prefix("CN=").filter(|it| is_subject && is_plain(it));
    let name = short.unwrap_or(source_name);
    let is_valid = is_plain(name)
        || is_subject && !name.starts_with("system:") && !name.contains(char::is_control);
    if name == "ANONYMOUS" {
        return Err("a KafkaCluster applies no ACLs to unauthenticated clients: give these \
                    clients users, and --exclude this principal");
    }
    if !is_valid || name.len() > NAME_MAX {
        return Err("no KafkaUser with a password or a certificate can have this name: --exclude \
                    it, and write its KafkaUser yourself");
    }
    if !is_subject && selection.known.contains(&format!("User:CN={name}")) {
        return Err("the source also has a certificate with this common name, and a KafkaCluster \
                    would treat both as one user: --exclude this principal, and give its clients \
                    another user");
    }
    let authentication = if is_subject {
        note("set a listener's `authentication.clientCaSecretName` to the CA of this certificate");
        json!({"type": "tls-external"})
    } else {
        let has =
            |it: ScramMechanism| credentials.into_iter().flatten().any(|c| c.mechanism == it.id());
        let kind = match (has(ScramMechanism::Sha256), has(ScramMechanism::Sha512)) {
            (true, false) => "scram-sha-256",
            (false, true) => "scram-sha-512",
            (true, true) => {
                note("keeps only SCRAM-SHA-512: switch the clients that use SCRAM-SHA-256");
                "scram-sha-512"
            }
            (false, false) => {
                note(
                    "has no SCRAM credential, and becomes `scram-sha-512`: check `authentication`",
                );
                "scram-sha-512"
            }
        };
        note(&format!("add the password to the Secret {PASSWORDS}, with the user name as key"));
        json!({"type": kind, "passwordFrom": {"name": PASSWORDS, "key": name}})
    };
    let mut spec = json!({"authentication": authentication});
    let items = items::items(items::rules(acls.iter().copied()));
    let too_many =
        "exceeds the ACL limit of a KafkaUser: use prefixes in the source, or --exclude it";
    put(&mut spec, "acls", items.ok_or(too_many)?);
    Ok(User { source_name, name, acls, spec })
}

fn is_plain(name: &str) -> bool {
    check_name("user", name).is_ok()
}

fn add_quotas(selection: &Selection, users: &mut [User<'_>], findings: &mut Findings) {
    for (entity, quotas) in &selection.source.quotas {
        let name = entity.get("user").filter(|_| entity.len() == 1).and_then(Option::as_deref);
        let mut user = users.iter_mut().find(|user| Some(user.source_name) == name);
        for (key, value) in quotas {
            let field = QUOTAS.iter().find(|(it, ..)| it == key);
            if let (Some(user), Some((_, field, max))) = (&mut user, field) {
                user.spec["quotas"][*field] = json!((value.ceil() as i64).clamp(1, *max));
            } else {
                let name = format!("'{} {key}={value}'", quotas::name(entity));
                let text = "left out: no KafkaUser can hold it, so use `barnabas quota set`";
                findings.notes.add("quota", &name, text);
            }
        }
    }
}

/// Gives each group's configs to the user whose ACLs name the group most closely.
fn add_group_configs(selection: &Selection, users: &mut [User<'_>], findings: &mut Findings) {
    for (id, configs) in &selection.source.groups {
        let has_room = |user: &&mut User<'_>| {
            user.spec["groupConfigs"].as_object().is_none_or(|all| all.len() < GROUPS_MAX)
        };
        let readers = users.iter_mut().filter(has_room);
        let readers = readers.filter_map(|user| Some((closest_match(&user.acls, id)?, user)));
        match readers.max_by_key(|(length, _)| *length) {
            Some((_, user)) if id.len() <= NAME_MAX && !id.ends_with('*') => {
                user.spec["groupConfigs"][id] = json!(configs);
            }
            _ => {
                let text = "left out: no KafkaUser can hold its configs, so use `barnabas config \
                            alter group`";
                findings.notes.add("group", id, text);
            }
        }
    }
}

/// The length of the longest name by which these ACLs allow joining a group, unless they deny it.
fn closest_match(acls: &[&Acl], group: &str) -> Option<usize> {
    let matching = acls.iter().filter(|Acl { on, operation, .. }| {
        let is_named = match on.pattern_type {
            PREFIXED => group.starts_with(&on.name),
            _ => on.name == "*" || on.name == group,
        };
        on.resource_type == GROUP && JOIN.contains(operation) && is_named
    });
    let is_denied = matching.clone().any(|acl| acl.is_deny);
    matching.map(|acl| acl.on.name.trim_end_matches('*').len()).max().filter(|_| !is_denied)
}

fn resource(
    cluster: ManifestCluster<'_>,
    kind: &str,
    field: &str,
    name: &str,
    mut spec: Value,
) -> Value {
    let own_name = if is_plain(name) {
        resource_name(name)
    } else {
        resource_name(&format!("{}-{:08x}", label(name, LABEL_MAX), crc32c(name.as_bytes())))
    };
    spec["clusterRef"] = json!({"name": cluster.cluster});
    if own_name != name {
        spec[field] = json!(name);
    }
    let mut metadata = json!({"name": own_name});
    put(&mut metadata, "namespace", json!(cluster.namespace));
    json!({"apiVersion": API_VERSION, "kind": kind, "metadata": metadata, "spec": spec})
}
