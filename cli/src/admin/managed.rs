//! Rejects changes that the operator would revert.

mod rules;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use barnabas_client::cluster::{QuotaChange, QuotaEntity};
use barnabas_metadata::link::DesiredState;
use barnabas_registry_client::Version;
use serde_json::Value;

pub(crate) use self::rules::{is_paused, link_note, managed_topic, tenant_note};
use super::acls::{Acl, Filter};
use crate::cluster::{ConfigChange, Resource};
use crate::connection::ConnectionArguments;
use crate::error::{Error, Result};
use crate::kubernetes::{ApiKind, KAFKA_CLUSTER, KAFKA_SCHEMA, KAFKA_USER, Namespace};
use crate::text::print_note;

/// A change that a command is about to make.
#[derive(Clone, Debug)]
pub(crate) enum Edit {
    Configs(Resource, ConfigChange),
    TopicDeletion(String),
    Partitions(String, i32),
    ReplicationFactor(String, usize),
    /// Sets or deletes a user's password.
    Password(String),
    AclCreation(Acl),
    AclDeletion(Filter),
    /// No change stands for the deletion of all quotas.
    Quotas(QuotaEntity, QuotaChange),
    /// Soft-deletes a subject, or one of its versions.
    SchemaDeletion(String, Option<Version>),
    /// Sets or removes a subject's compatibility level.
    Compatibility(String, Option<String>),
    Tenant(String),
    /// Requests a state of a link, or with `None` changes or deletes the link.
    Link(String, Option<DesiredState>),
}

/// Fails if the operator would revert one of `edits`. The brokers know whether it manages a tenant
/// or a link. All other edits are checked only if the connection goes through Kubernetes.
pub(crate) async fn check(connection: &ConnectionArguments, edits: Vec<Edit>) -> Result<()> {
    let mut objections = BTreeSet::new();
    for edit in &edits {
        match edit {
            Edit::Tenant(name) => objections.extend(tenant_note(name)),
            Edit::Link(name, state) => objections.extend(of_link(connection, name, *state).await?),
            _ => {}
        }
    }
    // The edits of one command concern one kind of resource.
    if let Some(kind) = edits.first().and_then(rules::manager)
        && let Some(kubernetes) = connection.in_kubernetes()
        && !(kind == KAFKA_SCHEMA && connection.has_registry_url())
    {
        let edits = if kind == KAFKA_USER { effective(connection, edits).await? } else { edits };
        let found = async {
            let (cluster, home) = kubernetes.cluster_ref().await?;
            of_resources(&kubernetes.namespace().await?, (&cluster, &home), kind, &edits).await
        };
        match Box::pin(found).await {
            Ok(found) => objections.extend(found),
            Err(error) => {
                print_note(&format!("cannot tell whether the operator reverts this: {error}"));
            }
        }
    }
    if objections.is_empty() {
        return Ok(());
    }
    let lines = Vec::from_iter(objections).join("\n");
    Err(Error::Failed(format!("{lines}\nNothing was changed. To proceed anyway, add --force.")))
}

async fn of_link(
    connection: &ConnectionArguments,
    name: &str,
    state: Option<DesiredState>,
) -> Result<Option<String>> {
    let cluster = Box::pin(connection.cluster()).await?;
    match Box::pin(cluster.links()).await.map_err(Error::from) {
        Ok(all) => Ok(all.iter().find(|it| it.name == name).and_then(|it| rules::link(it, state))),
        Err(error @ (Error::Unreachable { .. } | Error::NoResponse { .. })) => Err(error),
        // The command meets the same error, and explains it.
        Err(_) => Ok(None),
    }
}

/// Drops the creations of ACLs that exist, and replaces each filter with those of its matches.
async fn effective(connection: &ConnectionArguments, edits: Vec<Edit>) -> Result<Vec<Edit>> {
    if !matches!(edits.first(), Some(Edit::AclCreation(_) | Edit::AclDeletion(_))) {
        return Ok(edits);
    }
    let (cluster, mut effective) = (Box::pin(connection.cluster()).await?, Vec::new());
    for edit in edits {
        if let Edit::AclDeletion(filter) = &edit {
            let matches = filter.find(&cluster).await.unwrap_or_default();
            effective.extend(matches.iter().map(|it| Edit::AclDeletion(it.filter())));
        } else if let Edit::AclCreation(acl) = &edit
            && acl.filter().find(&cluster).await.unwrap_or_default().is_empty()
        {
            effective.push(edit);
        }
    }
    Ok(effective)
}

/// The objections of the resources of a cluster, which is given by name and namespace.
async fn of_resources(
    namespace: &Namespace,
    (cluster, home): (&str, &str),
    kind: ApiKind,
    edits: &[Edit],
) -> Result<Vec<String>> {
    let objection = |object: &Value| edits.iter().find_map(|it| rules::objection(it, object));
    if kind == KAFKA_CLUSTER {
        let object = namespace.other(home).find(kind, cluster).await?;
        return Ok(Vec::from_iter(object.as_ref().and_then(objection)));
    }
    let found = namespace.members(kind, (cluster, home), &|it| objection(it).is_some()).await?;
    Ok(found.iter().filter_map(objection).collect())
}
