//! The listener and the KafkaUser with which the workers connect. No I/O.

use std::collections::BTreeSet;

use barnabas_crds::cluster::{Listener, ListenerAuthenticationType, ListenerType};
use barnabas_crds::condition::READY;
use barnabas_crds::connect::{ConnectNames, ConnectStorage};
use barnabas_crds::user::{Acl, AclOperation, Authentication, AuthenticationType};
use barnabas_crds::{KafkaConnect, KafkaUser, KafkaUserSpec};
use kube::ResourceExt;

use crate::condition::Health;
use crate::connect::owned::Parent;
use crate::connect::runtime::{ClientProperties, mirror_alias_prefix};
use crate::connections::ClusterTrust;
use crate::reason::Reason;
use crate::tenant::{Grant, PrefixScope};
use crate::view::ClusterView;

/// How the workers connect.
#[derive(Debug, PartialEq)]
pub(super) enum Login<'a> {
    /// As a KafkaUser, whose Secret has the settings.
    User(AuthenticationType),
    /// On a listener without authentication.
    Anonymous(&'a Listener),
}

/// Prefers authenticated listeners, and internal ones among them. A tenant's workers must
/// authenticate, or nothing would keep them within its prefixes.
pub(super) fn login(cluster: &ClusterView, is_tenant: bool) -> Result<Login<'_>, Health> {
    let is_internal = |listener: &Listener| listener.effective_type() == ListenerType::Internal;
    let is_open = |it: &Listener| !is_tenant && it.authentication.is_none() && is_internal(it);
    let mut listeners: Vec<&Listener> = cluster.listeners().iter().collect();
    listeners.sort_by_key(|listener| (listener.is_sasl_plaintext(), !is_internal(listener)));
    let user = listeners.iter().find_map(|listener| user_type(listener));
    let open = listeners.into_iter().find(|it| is_open(it));
    user.map(Login::User).or(open.map(Login::Anonymous)).ok_or_else(|| {
        let name = cluster.name_any();
        if cluster.may_have_listener(|it| user_type(it).is_some() || is_open(it)) {
            let message = format!(
                "waiting for all brokers of KafkaCluster {name} to have a listener for workers: \
                 see the cluster's conditions"
            );
            return Health::reconciling(Reason::WaitingForCluster, message);
        }
        let message = format!(
            "KafkaCluster {name} has no listener for workers: add one with tls: true and \
             authentication: {{type: scram-sha-512}}"
        );
        Health::stalled(Reason::NoListener, message)
    })
}

/// Whether `user` already works with this type. Any other login may come from a held edit, until
/// the cluster is observed.
pub(super) fn is_in_use(user: &KafkaUser, type_: AuthenticationType) -> bool {
    let mut conditions = user.status.iter().flat_map(|status| &status.conditions);
    user.spec.authentication.type_ == type_
        && conditions.any(|it| it.type_ == READY && it.status == "True")
}

/// The type of KafkaUser with which workers can use a listener.
fn user_type(listener: &Listener) -> Option<AuthenticationType> {
    match listener.authentication_type()? {
        ListenerAuthenticationType::ScramSha512 => Some(AuthenticationType::ScramSha512),
        ListenerAuthenticationType::ScramSha256 => Some(AuthenticationType::ScramSha256),
        ListenerAuthenticationType::Tls => Some(AuthenticationType::Tls),
        ListenerAuthenticationType::ServiceAccount | ListenerAuthenticationType::Oauth => None,
    }
}

/// The client settings for a listener without authentication.
pub(super) fn anonymous_properties(
    cluster: &ClusterView,
    listener: &Listener,
    trust: &ClusterTrust,
) -> ClientProperties {
    let protocol = if listener.has_tls() { "SSL" } else { "PLAINTEXT" };
    let mut properties = ClientProperties::from([
        ("bootstrap.servers".to_owned(), cluster.bootstrap(listener)),
        ("security.protocol".to_owned(), protocol.to_owned()),
    ]);
    let mut trust_listener = |prefix: &str, listener: &Listener| {
        let is_public = trust.listeners.get(&listener.name).is_some_and(|ca| ca.trim().is_empty());
        if listener.has_tls() && !is_public {
            let cas = trust.ca_bundle(&listener.name);
            properties.insert(format!("{prefix}ssl.truststore.type"), "PEM".to_owned());
            properties.insert(format!("{prefix}ssl.truststore.certificates"), cas);
        }
    };
    trust_listener("", listener);
    let registry = cluster.status().and_then(|status| status.schema_registry.as_ref());
    let mut open = cluster.listeners().iter().filter(|it| it.authentication.is_none());
    if let Some(registry) = registry
        && let Some(listener) = open.find(|it| it.name == registry.listener)
    {
        trust_listener("schema.registry.", listener);
        properties.insert("schema.registry.url".to_owned(), registry.url.clone());
    }
    properties
}

/// The workers' KafkaUser. The user controller checks it against the tenant's rules like any other.
pub(super) fn user(
    connect: &KafkaConnect,
    names: &ConnectNames,
    type_: AuthenticationType,
    storage: &ConnectStorage,
    grant: Option<&Grant>,
) -> KafkaUser {
    let authentication = Authentication {
        type_,
        password_from: None,
        rotation: None,
        revoke: None,
        service_accounts: Vec::new(),
        provider: None,
    };
    let spec = KafkaUserSpec {
        cluster_ref: connect.spec.cluster_ref.clone(),
        user_name: None,
        authentication,
        acls: acls(connect, storage, grant),
        quotas: connect.spec.quotas.clone(),
        group_configs: std::collections::BTreeMap::new(),
        secret_template: None,
    };
    KafkaUser { metadata: Parent::from(connect).metadata(&names.workers()), spec, status: None }
}

fn acls(connect: &KafkaConnect, storage: &ConnectStorage, grant: Option<&Grant>) -> Vec<Acl> {
    use AclOperation::{Alter, AlterConfigs, Create, Delete, DescribeConfigs, Read, Write};
    let prefixed = |prefixes: &[String]| prefixes.iter().map(|it| format!("{it}*")).collect();
    let granted = |scope| grant.map_or(vec!["*".to_owned()], |it| prefixed(it.prefixes(scope)));
    let (mut topics, mut groups) = match &connect.spec.access {
        Some(access) => (access.topics.clone(), access.groups.clone()),
        None => (granted(PrefixScope::Topics), granted(PrefixScope::Groups)),
    };
    let mut read_only = Vec::new();
    if let Some(grant) = grant {
        let is_shared = |name: &String| !grant.allows_topic(name) && grant.allows_reading(name);
        (read_only, topics) = topics.into_iter().partition(is_shared);
        if connect.spec.access.is_none() {
            read_only = prefixed(&grant.tenant.spec.read_only_topic_prefixes);
        }
    }
    let mirrors = format!("{}*", mirror_alias_prefix(storage));
    topics.extend(storage.topics().map(str::to_owned));
    topics.extend([format!("{}{mirrors}", PrefixScope::Topics.connect_prefix()), mirrors]);
    let mut operations = vec![Read, Write, DescribeConfigs];
    if grant.is_none_or(Grant::allows_topic_admin) {
        operations.extend([Create, Alter, AlterConfigs]);
    }
    let group = &storage.group_id;
    groups.extend([group.clone(), format!("{group}-*")]);
    let leader = format!("{}{group}", PrefixScope::Groups.connect_prefix());
    let mut acls = vec![
        Acl { topics: distinct(topics), ..acl(operations) },
        // Resetting a sink's offsets deletes its group.
        Acl { groups: distinct(groups), ..acl(vec![Read, Delete]) },
        Acl { transactional_ids: vec![leader, format!("{group}-*")], ..acl(vec![Write]) },
    ];
    if !read_only.is_empty() {
        acls.push(Acl { topics: read_only, ..acl(vec![Read, DescribeConfigs]) });
    }
    acls
}

fn acl(operations: Vec<AclOperation>) -> Acl {
    Acl {
        topics: Vec::new(),
        groups: Vec::new(),
        transactional_ids: Vec::new(),
        resource: None,
        operations,
        permission: None,
        type_: None,
        host: None,
    }
}

fn distinct(names: Vec<String>) -> Vec<String> {
    BTreeSet::from_iter(names).into_iter().collect()
}

#[cfg(test)]
mod tests;
