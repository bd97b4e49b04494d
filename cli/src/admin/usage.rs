//! Tenants' usage against their limits.

use std::time::Duration;

use barnabas_metadata::tenant::{Limit, Tenant};
use barnabas_metadata::usage::{Level, TenantUsage, Usage, is_per_broker};
use serde_json::json;

use crate::cluster::Cluster;
use crate::error::Result;
use crate::output::Table;

/// Precedes the namespace in the names of the operator's tenants.
pub(crate) const MANAGED_PREFIX: &str = "namespace/";
const COLUMNS: &[&str] =
    &["name", "of", "scope", "used", "limit", "percent", "status", "rejectedSecondsAgo"];

/// A broker delays the new connections of a throttled user by 5 s, and its rates matter most.
const BROKER_TIMEOUT: Duration = Duration::from_secs(8);

/// The usage of one or all tenants, and the brokers that did not respond.
pub(crate) async fn fetch(
    cluster: &Cluster,
    name: Option<&str>,
) -> Result<(Vec<TenantUsage>, Vec<i32>)> {
    Ok(Box::pin(cluster.tenant_usage(name, BROKER_TIMEOUT)).await?)
}

pub(crate) fn table(tenants: &[TenantUsage]) -> Table {
    let mut table = Table::new(COLUMNS);
    for tenant in tenants {
        for it in Usage::of(tenant) {
            table.push([
                json!(*tenant.name),
                json!(it.resource),
                json!(scope(it.resource)),
                json!(it.used),
                json!(it.limit),
                json!(it.percent()),
                json!(it.status()),
                json!(it.rejected_seconds_ago),
            ]);
        }
    }
    table
}

/// The usage that `new` will have. The brokers have measured only the prefixes of `old`, so the
/// usage of other prefixes is estimated.
pub(crate) async fn expected(
    cluster: &Cluster,
    old: Option<&Tenant>,
    new: &Tenant,
) -> Result<TenantUsage> {
    let measured = match old {
        Some(old) => fetch(cluster, Some(&old.name)).await?.0.pop(),
        None => None,
    };
    let mut usage = measured.unwrap_or_default();
    let counts_ids = [Limit::Groups, Limit::TransactionalIds].map(|it| new.limit(it).is_some());
    if counts_ids.contains(&true) && old.is_none_or(|old| old.group_prefixes != new.group_prefixes)
    {
        usage.used.extend(count_ids(cluster, &new.group_prefixes).await?);
    }
    if new.limits.is_empty() || old.is_some_and(|old| old.topic_prefixes == new.topic_prefixes) {
        return Ok(usage);
    }
    let mut metadata = cluster.metadata(None).await?;
    metadata.topics.retain(|name, topic| {
        !topic.is_internal && new.topic_prefixes.iter().any(|prefix| name.starts_with(prefix))
    });
    let partitions: usize = metadata.topics.values().map(|topic| topic.partitions.len()).sum();
    let sizes = Box::pin(cluster.topic_sizes(&metadata)).await;
    let each = metadata.online_partitions().map(|partition| sizes.sum([&partition]));
    let bytes: u64 = each.filter_map(|size| size.bytes.or(size.local_bytes)).sum();
    usage.used.extend([
        (Limit::Topics, metadata.topics.len() as u64),
        (Limit::Partitions, partitions as u64),
        (Limit::StoredBytes, bytes),
    ]);
    Ok(usage)
}

/// The groups and transactional ids with one of the prefixes.
async fn count_ids(cluster: &Cluster, prefixes: &[String]) -> Result<[(Limit, u64); 2]> {
    let matches = |id: &str| u64::from(prefixes.iter().any(|prefix| id.starts_with(prefix)));
    let (mut groups, mut ids) = (0, 0);
    for broker in cluster.metadata(Some(&[])).await?.brokers.values() {
        let listed = cluster.list_groups(broker).await?;
        groups += listed.iter().map(|it| matches(&it.group_id)).sum::<u64>();
        let listed = cluster.list_transactions(broker).await?;
        ids += listed.iter().map(|it| matches(&it.transactional_id)).sum::<u64>();
    }
    Ok([(Limit::Groups, groups), (Limit::TransactionalIds, ids)])
}

/// Describes the limits of `tenant` that its current usage has reached, or is near.
pub(crate) fn warnings(tenant: &Tenant, usage: &TenantUsage) -> Vec<String> {
    let warning = |(limit, max): (&Limit, &u64)| {
        let used = *usage.used.get(limit).filter(|used| **used > 0)?;
        let effect = match (Level::of(used, *max), limit) {
            (Level::Normal, _) => return None,
            (Level::Near, _) => "it is near the limit",
            (Level::Reached, Limit::StoredBytes) => "producing fails until it deletes data",
            (Level::Reached, _) if Limit::RATES.contains(limit) => "its clients are throttled",
            (Level::Reached, _) => "it cannot add more",
        };
        Some(format!("{} uses {used} of {}={max}: {effect}", tenant.name, limit.key()))
    };
    tenant.limits.iter().filter_map(warning).collect()
}

pub(crate) fn scope(resource: &str) -> &'static str {
    if Limit::from_key(resource).is_some_and(is_per_broker) { "broker" } else { "cluster" }
}
