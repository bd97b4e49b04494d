//! Lists, creates and deletes ACLs.

mod binding;
pub(crate) mod items;
pub(crate) mod pattern;

pub(crate) use self::binding::{Acl, Filter};

use barnabas_crds::cluster::{METADATA_VERSION, MetadataVersion};
use barnabas_security::acl::{Host, is_range};
use barnabas_security::oauth_group;
use serde_json::json;

use self::pattern::{OPERATIONS, Pattern, name_of};
use crate::cluster::Cluster;
use crate::error::{Error, Result};
use crate::output::changes::Changes;
use crate::output::undo::Undo;
use crate::output::{Report, Table};
use crate::text::printable;

/// Adds the `User:` prefix if `text` has no principal type.
pub(crate) fn principal(text: &str) -> String {
    if text.contains(':') { text.to_owned() } else { format!("User:{text}") }
}

/// Only a note, because a custom authorizer of Apache Kafka may support any principal.
pub(crate) fn principal_note(principal: &str, is_deny: bool) -> Option<String> {
    if oauth_group(principal).is_some_and(|name| name.matches(':').count() > 1) {
        let text = "Barnabas rejects new Deny ACLs for groups: deny the users instead";
        return is_deny.then(|| text.to_owned());
    }
    (!principal.starts_with("User:")).then(|| {
        format!(
            "{principal} matches no client of Barnabas: use User:NAME or Group:oauth:PROVIDER:NAME"
        )
    })
}

pub(crate) fn list(acls: &[Acl]) -> Report {
    let mut table = Table::new(&["principal", "permission", "operation", "resource", "host"]);
    for acl in acls {
        table.push([
            json!(acl.principal),
            json!(acl.permission()),
            json!(name_of(&OPERATIONS, acl.operation)),
            json!(acl.on.to_string()),
            json!(acl.host),
        ]);
    }
    Report::from_table("acls", table)
}

pub(crate) async fn create(
    cluster: &Cluster,
    acls: &[Acl],
    done: &'static str,
    dry_run: bool,
) -> Result<Report> {
    let mut changes = Changes::new(done, dry_run);
    add(cluster, acls, dry_run, &mut changes).await?;
    Ok(changes.report())
}

/// Creates ACLs, and adds their results and undo commands to `changes`.
pub(crate) async fn add(
    cluster: &Cluster,
    acls: &[Acl],
    dry_run: bool,
    changes: &mut Changes,
) -> Result<()> {
    let mut new = Vec::new();
    for acl in acls {
        check_host(cluster, &acl.host).await?;
        let existing = acl.filter().find(cluster).await;
        if dry_run {
            // CreateAcls has no validate-only mode. DescribeAcls at least detects a missing
            // authorizer.
            changes.record(&acl.to_string(), existing.map(drop));
        } else if existing.is_ok_and(|found| found.is_empty()) {
            new.push(acl);
        }
    }
    if dry_run {
        return Ok(());
    }
    let creations = acls.iter().map(Acl::creation).collect();
    for (acl, result) in acls.iter().zip(cluster.create_acls(creations).await?) {
        let created = result.map_err(|it| it.about(acl));
        if created.is_ok() && new.contains(&acl) {
            changes.undo(acl.undo_creation());
        }
        changes.record(&acl.to_string(), created.map_err(Error::from));
    }
    Ok(())
}

/// Rejects a host that the cluster would store but never match.
async fn check_host(cluster: &Cluster, host: &str) -> Result<()> {
    if Host::parse(host).is_none() {
        return Err(Error::Usage(format!(
            "--host {host:?} would never match: use one IP address, one CIDR range such as \
             10.0.0.0/16, or *"
        )));
    }
    if is_range(host) && !supports_ranges(cluster).await? {
        return Err(Error::Unsupported(format!(
            "--host {host} requires metadata.version 4.4-IV1 or later: see `barnabas feature \
             upgrade --help`, or create an ACL for each address"
        )));
    }
    Ok(())
}

pub(crate) async fn supports_ranges(cluster: &Cluster) -> Result<bool> {
    let version = MetadataVersion::at_most(cluster.feature_level(METADATA_VERSION).await?);
    Ok(version.is_some_and(MetadataVersion::supports_cidr_acls))
}

/// Deletes the matching ACLs. If `is_exact`, each filter names an ACL that must exist.
pub(crate) async fn delete(
    cluster: &Cluster,
    filters: &[Filter],
    is_exact: bool,
    dry_run: bool,
) -> Report {
    let mut changes = Changes::new("deleted", dry_run);
    let mut outcomes = Vec::new();
    for filter in filters {
        match filter.delete(cluster, dry_run).await {
            Ok(found) if found.is_empty() && is_exact => {
                outcomes.push(Err(not_found(cluster, filter).await));
            }
            Ok(found) => outcomes.extend(found),
            Err(error) => outcomes.push(Err(error)),
        }
    }
    if outcomes.is_empty() {
        changes.note("no ACL matches: see `barnabas acl list`".to_owned());
    }
    // Restore denials first, so that a partial undo grants nothing new.
    outcomes.sort_by_key(|it| !it.as_ref().is_ok_and(|acl| acl.is_deny));
    for outcome in outcomes {
        match outcome {
            Ok(acl) => record_deletion(&acl, is_exact, &mut changes),
            Err(error) => changes.record("ACLs", Err(error)),
        }
    }
    changes.report()
}

/// The ACLs that name a user, or none if the caller cannot describe them. ACLs outlive a user.
pub(crate) async fn of_user(cluster: &Cluster, user: &str) -> Vec<Acl> {
    let filter = Filter { principal: Some(format!("User:{user}")), ..Filter::default() };
    filter.find(cluster).await.unwrap_or_default()
}

/// Deletes one ACL, and returns the command that creates it again.
pub(crate) async fn remove(cluster: &Cluster, acl: &Acl, dry_run: bool) -> Result<Undo> {
    let outcomes = acl.filter().delete(cluster, dry_run).await?;
    outcomes.into_iter().try_for_each(|it| it.map(drop))?;
    Ok(acl.undo_deletion())
}

fn record_deletion(acl: &Acl, is_exact: bool, changes: &mut Changes) {
    let details = printable(&format!("{acl} ({}, host {})", acl.permission(), acl.host));
    if acl.is_deny {
        changes.note(format!("{details}: deleting a denial can grant access"));
        if let Some(note) = principal_note(&acl.principal, true) {
            changes.note(note);
        }
    }
    if Host::parse(&acl.host).is_some() {
        changes.undo(acl.undo_deletion());
    } else {
        changes.note(format!("{details}: the host never matched, so there is nothing to undo"));
    }
    changes.record(&if is_exact { acl.to_string() } else { details }, Ok(()));
}

/// Names another host for which the ACL exists, and so remains in effect.
async fn not_found(cluster: &Cluster, filter: &Filter) -> Error {
    let host = filter.host.as_deref().unwrap_or_default();
    let others = Filter { host: None, ..filter.clone() }.find(cluster).await.unwrap_or_default();
    Error::NotFound(match others.iter().find(|other| other.host != host) {
        Some(other) => format!(
            "{other}: ACL not found for host {host}, but it exists with --host {}: run \
             `barnabas acl list` to see all hosts",
            other.host
        ),
        None => format!(
            "{} {} {}: ACL not found",
            filter.principal.as_deref().unwrap_or_default(),
            name_of(&OPERATIONS, filter.operation.unwrap_or_default()),
            filter.on.as_ref().map_or_default(Pattern::to_string)
        ),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn notes_principals_without_effect() {
        let is_noted = |name: &str| [false, true].map(|deny| principal_note(name, deny).is_some());
        assert_eq!(is_noted("User:oauth:p:a"), [false, false]);
        assert_eq!(is_noted("Group:oauth:p:/a"), [false, true]);
        for name in ["Group:a", "Group:oauth:a", "group:oauth:p:a", "oauth:p:a"] {
            assert_eq!(is_noted(name), [true, true], "{name}");
        }
    }
}
