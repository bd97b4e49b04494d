//! Usage against limits, for `tenant usage`.

use barnabas_metadata::tenant::{Limit, Tenant};
use barnabas_metadata::usage::{Level, TenantUsage, Usage, is_per_broker};
use serde_json::json;

use crate::output::Table;

pub(super) fn table(tenants: &[TenantUsage]) -> Table {
    let mut table = Table::new(&["name", "of", "scope", "used", "limit", "percent", "status"]);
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
            ]);
        }
    }
    table
}

/// Describes the limits of `tenant` that its current usage has reached, or is near.
pub(super) fn warnings(tenant: &Tenant, usage: &TenantUsage) -> Vec<String> {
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

pub(super) fn scope(resource: &str) -> &'static str {
    if Limit::from_key(resource).is_some_and(is_per_broker) { "broker" } else { "cluster" }
}
