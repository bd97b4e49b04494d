//! `barnabas acl`.

mod pattern;

use barnabas_crds::cluster::{METADATA_VERSION, MetadataVersion};
use barnabas_security::acl::{Host, is_range};
use barnabas_wire::api::create_acls::AclCreation;
use barnabas_wire::api::delete_acls::DeleteAclsFilter;
use barnabas_wire::api::{CreateAclsRequest, DeleteAclsRequest, DescribeAclsRequest};
use clap::{Args, Subcommand};
use serde_json::json;

use self::pattern::{ANY, OPERATIONS, Pattern, name_of};
use crate::changes::Changes;
use crate::cluster::Cluster;
use crate::error::{Error, Rejection, Result};
use crate::feature;
use crate::output::{Report, Table};

/// `AclPermissionType`.
const DENY: i8 = 2;
const ALLOW: i8 = 3;
/// `PatternType.MATCH`: selects every pattern that matches a name.
const MATCH: i8 = 2;

#[derive(Debug, Subcommand)]
pub(crate) enum AclCommand {
    /// List ACLs.
    List {
        /// Filter by principal, e.g. alice or User:alice.
        principal: Option<String>,
        /// Only list ACLs that apply to this resource, e.g. topic:orders.
        #[arg(long, value_name = "RESOURCE", value_parser = Pattern::parse)]
        on: Option<Pattern>,
    },
    /// Create ACLs that allow or deny operations.
    Create {
        #[command(flatten)]
        rule: AclArguments,
        /// Deny the operations. Takes precedence over ACLs that allow them.
        #[arg(long)]
        deny: bool,
    },
    /// Delete ACLs.
    Delete {
        #[command(flatten)]
        rule: AclArguments,
    },
}

#[derive(Debug, Args)]
pub(crate) struct AclArguments {
    /// Principal, e.g. alice or User:alice. `User:*` matches all users.
    principal: String,
    /// Resource pattern: topic:NAME, group:NAME, transactional-id:NAME, delegation-token:NAME,
    /// user:NAME or cluster. Use topic:orders-* to match a prefix and topic:* to match all topics.
    #[arg(long, value_name = "RESOURCE", value_parser = Pattern::parse, required = true)]
    on: Pattern,
    /// Comma-separated operations: all, read, write, create, delete, alter, describe, etc.
    #[arg(long, value_name = "OPERATION", value_parser = pattern::operation)]
    #[arg(value_delimiter = ',', required = true)]
    operation: Vec<i8>,
    /// Client IP address or CIDR range, e.g. 10.0.0.0/8, that the ACL applies to.
    #[arg(long, value_name = "ADDRESS", default_value = "*")]
    host: String,
    /// Print the changes without applying them.
    #[arg(long)]
    dry_run: bool,
}

pub(crate) async fn run(cluster: &Cluster, command: &AclCommand) -> Result<Report> {
    match command {
        AclCommand::List { principal, on } => {
            list(cluster, principal.as_deref(), on.as_ref()).await
        }
        AclCommand::Create { rule, deny } => create(cluster, rule, *deny).await,
        AclCommand::Delete { rule } => delete(cluster, rule).await,
    }
}

/// Adds the `User:` prefix if `text` has no principal type.
fn principal(text: &str) -> String {
    if text.contains(':') { text.to_owned() } else { format!("User:{text}") }
}

async fn list(cluster: &Cluster, user: Option<&str>, on: Option<&Pattern>) -> Result<Report> {
    let request = DescribeAclsRequest {
        resource_type_filter: on.map_or(ANY, |on| on.resource_type),
        resource_name_filter: on.map(|on| on.name.clone()),
        pattern_type_filter: on.map_or(ANY, |_| MATCH),
        principal_filter: user.map(principal),
        host_filter: None,
        operation: ANY,
        permission_type: ANY,
    };
    let response = cluster.admin(request).await?;
    Rejection::check("ACLs", response.error_code, response.error_message)?;
    let mut table = Table::new(&["principal", "permission", "operation", "resource", "host"]);
    for resource in response.resources {
        let (kind, pattern_type) = (resource.resource_type, resource.pattern_type);
        let on = Pattern { resource_type: kind, name: resource.resource_name, pattern_type };
        for acl in resource.acls {
            table.push([
                json!(acl.principal),
                json!(if acl.permission_type == DENY { "deny" } else { "allow" }),
                json!(name_of(&OPERATIONS, acl.operation)),
                json!(on.to_string()),
                json!(acl.host),
            ]);
        }
    }
    Ok(Report::from_table("acls", table))
}

/// Formats the name of an ACL for the result table.
fn title(rule: &AclArguments, operation: i8) -> String {
    let (user, operation_name) = (principal(&rule.principal), name_of(&OPERATIONS, operation));
    format!("{user} {operation_name} {}", rule.on)
}

async fn create(cluster: &Cluster, rule: &AclArguments, deny: bool) -> Result<Report> {
    check_host(cluster, &rule.host).await?;
    let mut changes = Changes::new(if deny { "forbidden" } else { "allowed" }, rule.dry_run);
    let creation = |operation: &i8| AclCreation {
        resource_type: rule.on.resource_type,
        resource_name: rule.on.name.clone(),
        resource_pattern_type: rule.on.pattern_type,
        principal: principal(&rule.principal),
        host: rule.host.clone(),
        operation: *operation,
        permission_type: if deny { DENY } else { ALLOW },
    };
    let creations: Vec<AclCreation> = rule.operation.iter().map(creation).collect();
    if rule.dry_run {
        for operation in &rule.operation {
            // CreateAcls has no validate-only mode. DescribeAcls at least detects a missing
            // authorizer.
            let listed = hosts(cluster, rule, *operation).await;
            changes.record(&title(rule, *operation), listed.map(drop));
        }
        return Ok(changes.report());
    }
    let response = cluster.admin(CreateAclsRequest { creations }).await?;
    for (operation, result) in rule.operation.iter().zip(response.results) {
        let title = title(rule, *operation);
        let created = Rejection::check(&title, result.error_code, result.error_message);
        changes.record(&title, created.map_err(Error::from));
    }
    Ok(changes.report())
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

async fn supports_ranges(cluster: &Cluster) -> Result<bool> {
    let version = MetadataVersion::at_most(feature::level(cluster, METADATA_VERSION).await?);
    Ok(version.is_some_and(MetadataVersion::supports_cidr_acls))
}

async fn delete(cluster: &Cluster, rule: &AclArguments) -> Result<Report> {
    let mut changes = Changes::new("deleted", rule.dry_run);
    for operation in &rule.operation {
        let title = title(rule, *operation);
        let is_found = if rule.dry_run {
            hosts(cluster, rule, *operation).await.map(|all| all.contains(&rule.host))
        } else {
            delete_one(cluster, rule, *operation).await.map(|count| count > 0)
        };
        let deleted = match is_found {
            Ok(false) => {
                let others = hosts(cluster, rule, *operation).await.unwrap_or_default();
                Err(not_found(&title, &rule.host, &others))
            }
            outcome => outcome.map(drop),
        };
        changes.record(&title, deleted);
    }
    Ok(changes.report())
}

/// `others` are the hosts for which the ACL exists, and so remains in effect.
fn not_found(title: &str, host: &str, others: &[String]) -> Error {
    Error::NotFound(match others.iter().find(|other| *other != host) {
        Some(other) => format!(
            "{title}: ACL not found for host {host}, but it exists with --host {other}: run \
             `barnabas acl list` to see all hosts"
        ),
        None => format!("{title}: ACL not found"),
    })
}

/// Returns the hosts of the ACLs that match `rule` in all other fields.
async fn hosts(cluster: &Cluster, rule: &AclArguments, operation: i8) -> Result<Vec<String>> {
    let request = DescribeAclsRequest {
        resource_type_filter: rule.on.resource_type,
        resource_name_filter: Some(rule.on.name.clone()),
        pattern_type_filter: rule.on.pattern_type,
        principal_filter: Some(principal(&rule.principal)),
        host_filter: None,
        operation,
        permission_type: ANY,
    };
    let response = cluster.admin(request).await?;
    Rejection::check("ACLs", response.error_code, response.error_message)?;
    Ok(response.resources.into_iter().flat_map(|it| it.acls).map(|acl| acl.host).collect())
}

async fn delete_one(cluster: &Cluster, rule: &AclArguments, operation: i8) -> Result<usize> {
    let filter = DeleteAclsFilter {
        resource_type_filter: rule.on.resource_type,
        resource_name_filter: Some(rule.on.name.clone()),
        pattern_type_filter: rule.on.pattern_type,
        principal_filter: Some(principal(&rule.principal)),
        host_filter: Some(rule.host.clone()),
        operation,
        permission_type: ANY,
    };
    let mut deleted = 0;
    for result in cluster.admin(DeleteAclsRequest { filters: vec![filter] }).await?.filter_results {
        Rejection::check("ACLs", result.error_code, result.error_message)?;
        for acl in result.matching_acls {
            Rejection::check("ACL", acl.error_code, acl.error_message)?;
            deleted += 1;
        }
    }
    Ok(deleted)
}
