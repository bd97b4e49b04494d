//! Plans the additions to a standalone cluster, and checks that they widen no access. No I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display, Formatter};

use barnabas_client::cluster::QuotaEntity;
use barnabas_security::acl::is_range;
use barnabas_security::sasl::Secret;
use barnabas_wire::api::describe_user_scram_credentials::CredentialInfo;

use super::inventory::{Inventory, Topic};
use super::selection::{Findings, MAPPING, OPEN, SUPER_USERS, Selection};
use crate::admin::acls::Acl;
use crate::admin::quotas;

/// The passwords of a file, and their line numbers, by user name.
#[derive(Default)]
pub(super) struct Passwords(BTreeMap<String, (Secret, usize)>);

/// Something that the target should have.
pub(super) enum Item<'a> {
    Acl(&'a Acl),
    Topic(&'a str, &'a Topic),
    GroupConfig { group: &'a str, key: &'a str, value: &'a str },
    Quota { entity: &'a QuotaEntity, key: &'a str, value: f64 },
    User { name: &'a str, credentials: &'a [CredentialInfo], password: Option<&'a Secret> },
}

/// How an item compares with the target. Only missing items are applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum State {
    Missing,
    Equal,
    Different,
    NoPassword,
}

impl Passwords {
    /// Parses lines of `USER=PASSWORD`, without quoting, like `kubectl --from-env-file`. Errors
    /// quote nothing, because a malformed line may be a password.
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let mut passwords = BTreeMap::new();
        for (line, number) in text.lines().map(str::trim_start).zip(1..) {
            if line.is_empty() || line.starts_with('#') {
                continue;
            }
            let Some((user, password)) = line.split_once('=').filter(|it| !it.1.is_empty()) else {
                return Err(format!("line {number}: expected USER=PASSWORD"));
            };
            if passwords.insert(user.to_owned(), (Secret::new(password), number)).is_some() {
                return Err(format!("line {number} repeats a user: remove one of the lines"));
            }
        }
        Ok(Self(passwords))
    }
}

impl Display for Item<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Acl(acl) if acl.host == "*" => write!(f, "{} {acl}", acl.permission()),
            Self::Acl(acl) => write!(f, "{} {acl} from {}", acl.permission(), acl.host),
            Self::Topic(name, _) => write!(f, "topic {name}"),
            Self::GroupConfig { group, key, .. } => write!(f, "group {group} {key}"),
            Self::Quota { entity, key, .. } => write!(f, "quota {} {key}", quotas::name(entity)),
            Self::User { name, .. } => write!(f, "user {name}"),
        }
    }
}

/// Lists the items in the order of their creation. Deny ACLs come first, and Allow ACLs and
/// passwords last, so that an interrupted import grants nothing that the source denies.
pub(super) fn plan<'a>(
    selection: &'a Selection,
    target: &Inventory,
    passwords: &'a Passwords,
    findings: &mut Findings,
) -> Vec<(Item<'a>, State)> {
    let source = &selection.source;
    if source.has_authorizer {
        check_settings(source, target, findings);
        check_principals(selection, target, findings);
    }
    let acls = |is_deny: bool| {
        let acls = source.acls.iter().filter(move |acl| acl.is_deny == is_deny);
        acls.map(|acl| (Item::Acl(acl), state(target.acls.get(acl).map(|_| true))))
    };
    let mut items: Vec<_> = acls(true).collect();
    for (name, topic) in &source.topics {
        let is_equal = target.topics.get(name).map(|old| {
            old.partitions == topic.partitions
                && topic.configs.iter().all(|(key, value)| old.configs.get(key) == Some(value))
        });
        items.push((Item::Topic(name, topic), state(is_equal)));
    }
    for (group, configs) in &source.groups {
        items.extend(configs.iter().map(|(key, value)| {
            let old = target.groups.get(group).and_then(|it| it.get(key));
            (Item::GroupConfig { group, key, value }, state(old.map(|old| old == value)))
        }));
    }
    for (entity, quotas) in &source.quotas {
        items.extend(quotas.iter().map(|(key, &value)| {
            let old = target.quotas.get(entity).and_then(|it| it.get(key));
            (Item::Quota { entity, key, value }, state(old.map(|old| *old == value)))
        }));
    }
    items.extend(acls(false));
    items.extend(users(selection, target, passwords, findings));
    items
}

fn state(is_equal: Option<bool>) -> State {
    match is_equal {
        None => State::Missing,
        Some(true) => State::Equal,
        Some(false) => State::Different,
    }
}

/// An existing user gets no further credential, which could revive a replaced password.
fn users<'a>(
    selection: &'a Selection,
    target: &Inventory,
    passwords: &'a Passwords,
    findings: &mut Findings,
) -> Vec<(Item<'a>, State)> {
    let is_unknown = |name: &String| {
        !selection.source.users.contains_key(name)
            && !selection.excluded.contains(&format!("User:{name}"))
    };
    for (_, (_, line)) in passwords.0.iter().filter(|(name, _)| is_unknown(name)) {
        let text = "names no SCRAM user of the source: correct or remove it";
        findings.blockers.add("--passwords line", &line.to_string(), text);
    }
    for name in target.users.keys().filter(|name| is_unknown(name)) {
        findings.notes.add("user", name, "has a SCRAM password only in the target");
    }
    let mut items = Vec::new();
    for (name, credentials) in &selection.source.users {
        let password = passwords.0.get(name).map(|(password, _)| password);
        let mut state = state(target.users.get(name).map(|old| {
            credentials.iter().all(|new| old.iter().any(|it| it.mechanism == new.mechanism))
        }));
        if state == State::Missing && password.is_none() {
            let text = "not created, because passwords cannot be read: add a line to --passwords, \
                        or run `barnabas user create`";
            findings.notes.add("user", name, text);
            state = State::NoPassword;
        }
        items.push((Item::User { name, credentials, password }, state));
    }
    items
}

fn check_settings(source: &Inventory, target: &Inventory, findings: &mut Findings) {
    let mut block = |text: &str| findings.blockers.add("", "", text);
    if !target.has_authorizer {
        block("the target has no authorizer, so it allows everything: set authorizer.class.name");
    }
    if target.overrides(OPEN, &["false"]) {
        block(&format!("the target may allow more than the source: remove its {OPEN}"));
    }
    let rules = [source, target].map(|cluster| {
        let mut rules = cluster.broker_values(MAPPING);
        rules.remove(&Some("DEFAULT"));
        cluster.overrides("ssl.client.auth", &["none"]).then_some(rules)
    });
    if matches!(&rules, [Some(source), Some(target)] if source != target) {
        block(&format!(
            "a certificate could get another principal's access: give the target the source's \
             {MAPPING}"
        ));
    }
    if !target.supports_ranges && source.acls.iter().any(|acl| is_range(&acl.host)) {
        block("ACLs with CIDR ranges need metadata.version 4.4-IV1: raise it in the target");
    }
}

/// Finds access that the target already grants, and the source does not.
fn check_principals(selection: &Selection, target: &Inventory, findings: &mut Findings) {
    let (source, imported) = (&selection.source, selection.principals());
    for acl in target.acls.difference(&source.acls) {
        if !acl.is_deny && !selection.excluded.contains(&acl.principal) {
            let text = "only the target allows this: delete the ACL, or --exclude its principal";
            findings.blockers.add("ACL", &format!("'{}'", Item::Acl(acl)), text);
        }
    }
    for &principal in super_users(target).difference(&super_users(source)) {
        if imported.contains(principal) {
            let text = "is a super user of the target, where no ACL would restrict it: remove it \
                        from super.users, or --exclude it";
            findings.blockers.add("principal", principal, text);
        } else {
            findings.notes.add("principal", principal, "is a super user of the target");
        }
    }
}

/// Empty for Apache Kafka, which hides the value.
fn super_users(cluster: &Inventory) -> BTreeSet<&str> {
    let lists = cluster.broker_values(SUPER_USERS).into_iter().flatten();
    lists.flat_map(|list| list.split(';')).map(str::trim).filter(|it| !it.is_empty()).collect()
}
