//! Selects the part of the source that has the same effect in Barnabas. No I/O.

use std::collections::BTreeSet;
use std::net::IpAddr;

use barnabas_crds::config::definition::ValueType;
use barnabas_crds::config::{group, topic};
use barnabas_metadata::link::SCHEMAS_TOPIC;
use barnabas_security::acl::{AclOperation, Host, is_range};
use barnabas_security::{Resource, ResourceType};
use serde_json::json;

use super::inventory::{Configs, Inventory, Topic};
use crate::admin::acls::Acl;
use crate::error::Error;
use crate::output::Report;
use crate::strimzi::configs::configs;
use crate::strimzi::object::{Notes, Object};

pub(super) const EVERYONE: &str = "User:*";
pub(super) const OPEN: &str = "allow.everyone.if.no.acl.found";
pub(super) const SUPER_USERS: &str = "super.users";
pub(super) const MAPPING: &str = "ssl.principal.mapping.rules";
const MIN_IN_SYNC: &str = "min.insync.replicas";

/// Broker configs that change the meaning of ACLs, their harmless values, and the consequence.
const ACCESS_CONFIGS: [(&str, &[&str], &str); 5] = [
    (SUPER_USERS, &[""], "its super users get only what their ACLs allow"),
    (OPEN, &["false"], "if that is true, add ACLs for the resources that have none"),
    (MAPPING, &["DEFAULT"], "certificates may get other principals in the target"),
    (
        "principal.builder.class",
        &["org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder"],
        "clients may get other principals in the target",
    ),
    (
        "authorizer.class.name",
        &[
            "",
            "kafka.security.auth.SimpleAclAuthorizer",
            "kafka.security.authorizer.AclAuthorizer",
            "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        ],
        "rules that this plugin does not report as ACLs are not imported",
    ),
];

/// What the user must know, and what prevents the import.
#[derive(Default)]
pub(super) struct Findings {
    pub notes: Notes,
    pub blockers: Notes,
}

/// What to import.
pub(super) struct Selection {
    /// Includes the Deny ACLs of excluded principals, which `User:*` could otherwise override.
    pub source: Inventory,
    /// The principals of the source, including excluded ones.
    pub known: BTreeSet<String>,
    pub excluded: BTreeSet<String>,
}

impl Findings {
    /// Leaves out an Allow ACL. A Deny ACL cannot be left out.
    pub(super) fn reject(&mut self, acl: &Acl, cause: &str) {
        let name =
            if acl.host == "*" { format!("'{acl}'") } else { format!("'{acl}' from {}", acl.host) };
        if acl.is_deny {
            let text = format!("{cause}: replace or delete it in the source");
            self.blockers.add("Deny ACL", &name, &text);
        } else {
            self.notes.add("Allow ACL", &name, &format!("left out: {cause}"));
        }
    }

    /// A report with the notes as warnings, and the blockers as failures.
    pub(super) fn report(self) -> Report {
        let mut report = Report::default();
        report.warnings = self.notes.lines();
        report.failures = self.blockers.lines().into_iter().map(Error::Failed).collect();
        if !report.failures.is_empty() {
            report.failures.push(Error::Failed("nothing was imported".to_owned()));
        }
        report
    }
}

impl Selection {
    pub(super) fn new(
        mut source: Inventory,
        excluded: BTreeSet<String>,
        replicas: Option<i16>,
        findings: &mut Findings,
    ) -> Self {
        note_settings(&source, &mut findings.notes);
        let known = source.principals();
        let is_excluded = |user: &String| excluded.contains(&format!("User:{user}"));
        source.users.retain(|user, _| !is_excluded(user));
        source.quotas.retain(|it, _| !it.get("user").into_iter().flatten().any(is_excluded));
        source.acls.retain(|acl| acl.is_deny || !excluded.contains(&acl.principal));
        source.acls.retain(|acl| {
            let cause = problem(acl, source.supports_ranges);
            cause.inspect(|cause| findings.reject(acl, cause)).is_none()
        });
        for acl in source.acls.iter().filter(|acl| acl.host != "*") {
            let text = "has ACLs for hosts: check that the target sees the same client addresses";
            findings.notes.add("principal", &acl.principal, text);
        }
        if source.topics.remove(SCHEMAS_TOPIC).is_some() {
            findings.notes.add("topic", SCHEMAS_TOPIC, "left out: copy it with a link of its own");
        }
        for (name, topic) in &mut source.topics {
            topic.replicas = replicas.unwrap_or(topic.replicas);
            fit_topic(name, topic, &mut findings.notes);
        }
        source.groups.retain(|name, configs| {
            keep_supported("group", name, configs, group::CONFIGS, &mut findings.notes);
            !configs.is_empty()
        });
        Self { source, known, excluded }
    }

    /// The principals to import.
    pub(super) fn principals(&self) -> BTreeSet<String> {
        &self.source.principals() - &self.excluded
    }
}

fn note_settings(source: &Inventory, notes: &mut Notes) {
    let mut note = |text: &str| notes.add("", "", text);
    if !source.has_authorizer {
        note("the source has no authorizer: if the target has one, give the users ACLs");
    }
    for (name, usual, consequence) in ACCESS_CONFIGS {
        if source.overrides(name, usual) {
            note(&format!("the source sets {name}: {consequence}"));
        }
    }
    for what in &source.unreadable {
        note(&format!("the source cannot list its {what}: create them in the target"));
    }
    if !source.quotas.is_empty() {
        note("quotas apply per broker: adjust them if the target has another number of brokers");
    }
}

/// Explains why an ACL would not have the same effect in Barnabas.
fn problem(acl: &Acl, supports_ranges: bool) -> Option<&'static str> {
    let resource_type = ResourceType::from_code(acl.on.resource_type);
    let is_misnamed =
        resource_type == Some(ResourceType::Cluster) && acl.on.name != Resource::CLUSTER_NAME;
    if !acl.principal.starts_with("User:") {
        Some("only principals of the type User can be imported")
    } else if resource_type.and(AclOperation::from_code(acl.operation)).is_none() || is_misnamed {
        Some("Barnabas does not know this resource or operation")
    } else if Host::parse(&acl.host).is_none() {
        Some("the host is not an IP address or a CIDR range")
    } else if !acl.is_deny && !can_match(&acl.host, supports_ranges) {
        Some("the source may never match a host in this form, but Barnabas would")
    } else {
        None
    }
}

/// Kafka compares a host with the text of Java's `InetAddress.getHostAddress()`.
fn can_match(host: &str, supports_ranges: bool) -> bool {
    match host.parse::<IpAddr>().map(|address| address.to_canonical()) {
        Ok(IpAddr::V4(address)) => address.to_string() == host,
        Ok(IpAddr::V6(address)) => address.segments().map(|it| format!("{it:x}")).join(":") == host,
        Err(_) => supports_ranges || !is_range(host),
    }
}

fn fit_topic(name: &str, topic: &mut Topic, notes: &mut Notes) {
    topic.configs.retain(|key, value| {
        let cause = if key.starts_with("remote.") || key.starts_with("local.retention.") {
            "set it once the target has tiered storage"
        } else if key.ends_with(".throttled.replicas") {
            "names brokers of the source"
        } else if key == MIN_IN_SYNC && value.parse().is_ok_and(|it: i16| it > topic.replicas) {
            "exceeds the replica count"
        } else {
            return true;
        };
        notes.add("topic", name, &format!("config.{key}: left out: {cause}"));
        false
    });
    keep_supported("topic", name, &mut topic.configs, topic::CONFIGS, notes);
}

fn keep_supported(
    kind: &str,
    name: &str,
    given: &mut Configs,
    supported: &[(&str, ValueType)],
    notes: &mut Notes,
) {
    let fields = json!({"kind": kind, "metadata": {"name": name}, "config": given});
    let mut object = Object::read(fields);
    let converted = configs(&mut object, "/config", supported);
    given.retain(|key, _| converted.get(key).is_some());
    object.finish(notes);
}
