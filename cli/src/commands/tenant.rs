//! `barnabas tenant`: the tenants that the brokers enforce.

mod definition;
mod grant;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::time::Duration;

use barnabas_metadata::EXTENSIONS_FEATURE;
use barnabas_metadata::tenant::{Limit, Tenant, TenantOption, TopicPolicy};
use barnabas_metadata::usage::is_per_broker;
use clap::{Args, Subcommand};
use futures::FutureExt;
use serde_json::json;
use tokio::time::{sleep, timeout};

use self::definition::{Alteration, Definition, rules, shown_prefixes, with_definition};
use crate::admin::acls::{self, Acl};
use crate::admin::extensions::{explain_kafka_controller, note_extensions_level};
use crate::admin::managed::{Edit, tenant_note};
use crate::admin::usage;
use crate::cluster::Cluster;
use crate::error::{Error, Result};
use crate::input::suggestion::did_you_mean;
use crate::output::changes::Changes;
use crate::output::undo::Undo;
use crate::output::watch::Watch;
use crate::output::{Format, Report, Table};
use crate::text::print_note;

const NO_ACCESS: &str = "a tenant neither grants nor denies access: manage its principals' ACLs \
     with `barnabas acl`";
const NO_TENANTS: &str =
    "the cluster has no tenants: use `barnabas tenant create`, or apply a KafkaTenant";
const VISIBLE_TIMEOUT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

#[derive(Debug, Subcommand)]
pub(crate) enum TenantCommand {
    /// List tenants.
    List,
    /// Show a tenant's principals, prefixes, limits and topic rules.
    Describe {
        /// Tenant name.
        #[arg(value_name = "TENANT")]
        name: String,
    },
    /// Create a tenant. Without --grant, it grants no access; ACLs do.
    ///
    /// The first tenant raises `barnabas.extensions.version`. Lower it again before you run Apache
    /// Kafka in the cluster.
    Create {
        /// Tenant name.
        name: String,
        #[command(flatten)]
        definition: Definition,
        /// Also create ACLs that allow the principals everything under the prefixes.
        #[arg(long)]
        grant: bool,
        /// Print the change without applying it.
        #[arg(long)]
        dry_run: bool,
    },
    /// Add or remove principals and prefixes, and change limits and topic rules.
    Alter {
        /// Tenant name.
        #[arg(value_name = "TENANT")]
        name: String,
        #[command(flatten)]
        alteration: Alteration,
        /// Print the change without applying it.
        #[arg(long)]
        dry_run: bool,
    },
    /// Delete tenants. Their topics and users remain, without limits.
    ///
    /// While the ACLs of `tenant create --grant` exist, choose --delete-acls or --keep-acls.
    Delete(Deletion),
    /// Show current usage against limits, and how long ago each limit last rejected a request.
    ///
    /// Per-broker limits show the busiest broker. `policy` stands for all rules and limits on
    /// topics.
    Usage {
        /// Tenant name (default: all that you may describe).
        #[arg(value_name = "TENANT")]
        name: Option<String>,
        #[command(flatten)]
        watch: Watch,
    },
}

#[derive(Debug, Args)]
pub(crate) struct Deletion {
    /// Tenants to delete.
    #[arg(value_name = "TENANT", required = true)]
    names: Vec<String>,
    /// Also delete the ACLs that allow the principals everything under the prefixes.
    #[arg(long, conflicts_with = "keep_acls")]
    delete_acls: bool,
    /// Keep those ACLs, which no limit restricts any more.
    #[arg(long)]
    keep_acls: bool,
    /// Print the tenants that would be deleted, without deleting them.
    #[arg(long)]
    dry_run: bool,
}

impl TenantCommand {
    pub(crate) fn edits(&self) -> Vec<Edit> {
        match self {
            Self::Alter { name, .. } => vec![Edit::Tenant(name.clone())],
            Self::Delete(it) => it.names.iter().cloned().map(Edit::Tenant).collect(),
            _ => Vec::new(),
        }
    }
}

pub(crate) async fn run(
    cluster: &Cluster,
    command: &TenantCommand,
    output: Format,
) -> Result<Report> {
    match command {
        TenantCommand::List => Ok(listing(summary(&cluster.tenants().await?))),
        TenantCommand::Describe { name } => Ok(describe(find(&cluster.tenants().await?, name)?)),
        TenantCommand::Create { name, definition, grant, dry_run } => {
            let empty = Tenant { name: name.as_str().into(), ..Tenant::default() };
            Box::pin(create(cluster, &definition.add_to(empty)?, *grant, *dry_run)).await
        }
        TenantCommand::Alter { name, alteration, dry_run } => {
            Box::pin(alter(cluster, name, alteration, *dry_run)).await
        }
        TenantCommand::Delete(deletion) => Box::pin(delete(cluster, deletion)).await,
        TenantCommand::Usage { name, watch } => {
            if let Some(name) = name {
                find(&cluster.tenants().await?, name)?;
            }
            watch.repeat(output, &|| show_usage(cluster, name.as_deref()).boxed_local()).await
        }
    }
}

async fn show_usage(cluster: &Cluster, name: Option<&str>) -> Result<Report> {
    let (tenants, silent) = usage::fetch(cluster, name).await?;
    for id in silent {
        print_note(&format!("broker {id} did not respond: its rates and rejections are missing"));
    }
    Ok(listing(usage::table(&tenants)))
}

fn listing(table: Table) -> Report {
    let mut report = Report::default();
    report.warnings.extend(table.is_empty().then(|| NO_TENANTS.to_owned()));
    report.with_table("tenants", table)
}

fn find<'a>(all: &'a [Tenant], name: &str) -> Result<&'a Tenant> {
    all.iter().find(|it| &*it.name == name).ok_or_else(|| {
        let hint = did_you_mean(name, &all.iter().map(|it| &*it.name).collect::<Vec<_>>());
        Error::NotFound(format!(
            "tenant {name} not found{hint}: `barnabas tenant list` shows those that you may \
             describe"
        ))
    })
}

fn summary(tenants: &[Tenant]) -> Table {
    let mut table = Table::new(&["name", "principals", "topicPrefixes", "groupPrefixes"]);
    for it in tenants {
        table.push([
            json!(*it.name),
            json!(it.principals),
            json!(shown_prefixes(&it.topic_prefixes)),
            json!(shown_prefixes(&it.group_prefixes)),
        ]);
    }
    table
}

fn describe(tenant: &Tenant) -> Report {
    let mut limits = Table::new(&["limit", "value", "scope"]);
    for (limit, value) in &tenant.limits {
        limits.push([json!(limit.key()), json!(value), json!(usage::scope(limit.key()))]);
    }
    let mut policy = Table::new(&["rule", "value"]);
    for (rule, value) in rules(tenant) {
        policy.push([json!(rule), json!(value)]);
    }
    let mut report = Report::from_table("tenants", summary(std::slice::from_ref(tenant)));
    report.warnings.extend(tenant_note(&tenant.name));
    report.with_table("limits", limits).with_table("rules", policy)
}

async fn create(cluster: &Cluster, tenant: &Tenant, grants: bool, dry_run: bool) -> Result<Report> {
    let (name, all) = (&*tenant.name, cluster.tenants().await?);
    if all.iter().any(|it| it.name == tenant.name) {
        let text = format!("tenant {name} already exists: use `barnabas tenant alter`");
        return Err(Error::Failed(text));
    }
    let acls = if grants { grant::acls(tenant, &all)? } else { Vec::new() };
    // Fails without an authorizer, before anything has changed.
    let rehearsal = acls::create(cluster, &acls, "allowed", true).await?;
    if let Some(error) = rehearsal.failures.into_iter().next() {
        return Err(error);
    }
    let mut notes = warnings(cluster, None, tenant, &all).await?;
    notes.extend(grant::open_ended(tenant).filter(|_| grants));
    let mut changes = Changes::new("created", dry_run);
    let raises_level = note_extensions_level(cluster, "tenant", &mut changes).await?;
    if !dry_run {
        cluster.create_tenant(tenant).await.map_err(explain_kafka_controller)?;
        await_visible(cluster, name, Some(tenant)).await;
    }
    notes.into_iter().for_each(|note| changes.note(note));
    changes.record(name, Ok(()));
    if !grants {
        changes.note(NO_ACCESS.to_owned());
    } else if let Err(error) = acls::add(cluster, &acls, dry_run, &mut changes).await {
        changes.record(name, Err(error));
    }
    // The undo revokes the ACLs before it lifts the limits.
    changes.undo(Undo::new("tenant delete").flag("keep-acls").argument(name));
    if raises_level {
        changes.undo(Undo::new("feature downgrade").argument(format!("{EXTENSIONS_FEATURE}=0")));
    }
    Ok(changes.report())
}

async fn warnings(
    cluster: &Cluster,
    old: Option<&Tenant>,
    new: &Tenant,
    all: &[Tenant],
) -> Result<Vec<String>> {
    let live_brokers: Vec<i32> = cluster.metadata(Some(&[])).await?.brokers.into_keys().collect();
    let mut notes = pitfalls(new, all, &live_brokers);
    if let Ok(used) = Box::pin(usage::expected(cluster, old, new)).await {
        notes.extend(usage::warnings(new, &used));
    }
    Ok(notes)
}

async fn alter(
    cluster: &Cluster,
    name: &str,
    alteration: &Alteration,
    dry_run: bool,
) -> Result<Report> {
    let all = cluster.tenants().await?;
    let old = find(&all, name)?;
    let new = alteration.apply(old)?;
    let mut changes = Changes::new("changed", dry_run);
    if new == *old {
        changes.skip(name, "unchanged");
        return Ok(changes.report());
    }
    let notes = warnings(cluster, Some(old), &new, &all).await?;
    if !dry_run {
        cluster.replace_tenant(old, &new).await?;
        await_visible(cluster, name, Some(&new)).await;
    }
    if (&new.principals, &new.topic_prefixes, &new.group_prefixes)
        != (&old.principals, &old.topic_prefixes, &old.group_prefixes)
    {
        changes.note(NO_ACCESS.to_owned());
    }
    notes.into_iter().for_each(|note| changes.note(note));
    changes.undo(with_definition(Undo::new("tenant alter").flag("replace"), old));
    changes.record(name, Ok(()));
    Ok(changes.report())
}

async fn delete(cluster: &Cluster, deletion: &Deletion) -> Result<Report> {
    let Deletion { ref names, delete_acls, keep_acls, dry_run } = *deletion;
    let all = cluster.tenants().await?;
    let mut tenants = Vec::new();
    for tenant in names.iter().map(|name| find(&all, name)).collect::<Result<Vec<_>>>()? {
        let granted = if keep_acls { Vec::new() } else { grant::existing(cluster, tenant).await? };
        if let Some(acl) = granted.first().filter(|_| !delete_acls) {
            return Err(Error::Failed(format!(
                "without {}, ACLs such as {acl} would have no limits: add --delete-acls or \
                 --keep-acls",
                tenant.name
            )));
        }
        tenants.push((tenant, granted));
    }
    let mut changes = Changes::new("deleted", dry_run);
    for (tenant, granted) in tenants {
        let mut undos = Vec::new();
        let outcome =
            delete_one(cluster, tenant, &granted, dry_run, &mut changes, &mut undos).await;
        changes.record(&tenant.name, outcome);
        // The undo restores the limits before the access.
        undos.into_iter().for_each(|undo| changes.undo(undo));
    }
    Ok(changes.report())
}

/// Deletes the ACLs first, so that a failure leaves the limits. Adds their undo to `undos`.
async fn delete_one(
    cluster: &Cluster,
    tenant: &Tenant,
    granted: &[Acl],
    dry_run: bool,
    changes: &mut Changes,
    undos: &mut Vec<Undo>,
) -> Result<()> {
    let name = &*tenant.name;
    for acl in granted {
        undos.push(acls::remove(cluster, acl, dry_run).await?);
        changes.record(&acl.to_string(), Ok(()));
    }
    if !dry_run {
        cluster.delete_tenant(name).await?;
        await_visible(cluster, name, None).await;
    }
    changes.note(format!(
        "the topics and users of {name} remain, without limits: review `barnabas acl list` for \
         create, alter, alter-configs and all"
    ));
    match tenant_note(&tenant.name) {
        Some(note) => changes.note(note),
        None => changes.undo(with_definition(Undo::new("tenant create"), tenant)),
    }
    Ok(())
}

/// Gives the broker time to replay a committed change, so that the next command sees it.
async fn await_visible(cluster: &Cluster, name: &str, expected: Option<&Tenant>) {
    let poll = Box::pin(async {
        while cluster.tenant(name).await.ok().as_ref() != expected {
            sleep(POLL_INTERVAL).await;
        }
    });
    let _ = timeout(VISIBLE_TIMEOUT, poll).await;
}

/// Describes the parts of a valid definition that may not have the intended effect.
fn pitfalls(tenant: &Tenant, all: &[Tenant], live_brokers: &[i32]) -> Vec<String> {
    let mut notes = Vec::from_iter(tenant_note(&tenant.name));
    for other in all.iter().filter(|it| it.name != tenant.name) {
        let (name, first) = (&*other.name, std::cmp::min(&other.name, &tenant.name));
        let shared = tenant.principals.iter().filter(|it| other.principals.contains(it));
        notes.extend(
            shared.map(|it| format!("{it} is also in {name}, and counts only for {first}")),
        );
    }
    let overlaps = grant::overlaps(tenant, all).into_iter();
    notes.extend(overlaps.map(|it| format!("{it}: the limits of both apply to common names")));
    for limit in tenant.limits.keys() {
        let (members, flag) = match limit {
            Limit::Groups | Limit::TransactionalIds => (&tenant.group_prefixes, "--prefix"),
            _ if is_per_broker(*limit) => (&tenant.principals, "--principal"),
            _ => (&tenant.topic_prefixes, "--prefix"),
        };
        if members.is_empty() {
            notes.push(format!("{} has no effect without {flag}", limit.key()));
        }
    }
    if tenant.has(TenantOption::ExpireTransactionalIds) {
        let text = match tenant.limit(Limit::TransactionalIds) {
            Some(_) => "an expired transactional ID no longer fences its old producer",
            None => "--expire-transactional-ids has no effect without the limit transactionalIds",
        };
        notes.push(text.to_owned());
    }
    if tenant.topic_prefixes.is_empty() && tenant.policy != TopicPolicy::default() {
        notes.push("topic rules have no effect without --prefix".to_owned());
    }
    if tenant.policy.configs.iter().flatten().any(|entry| entry.contains('=')) {
        notes.push("topics can have the brokers' defaults, even outside the bounds".to_owned());
    }
    let named = tenant.policy.brokers.iter().chain(&tenant.policy.default_brokers).flatten();
    let missing: BTreeSet<_> = named.filter(|id| !live_brokers.contains(id)).collect();
    for id in missing {
        notes.push(format!("broker {id} is offline or does not exist: see `barnabas status`"));
    }
    if tenant.limit(Limit::StorageBytes).is_some() {
        let text = "storageBytes requires retention.bytes on new topics: to limit real usage \
             instead, use storedBytes";
        notes.push(text.to_owned());
    }
    notes
}
