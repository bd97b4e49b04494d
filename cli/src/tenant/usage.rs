//! Usage against limits, for `tenant usage`.

use barnabas_metadata::tenant::Limit;
use barnabas_metadata::usage::{TenantUsage, Usage, is_per_broker};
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

pub(super) fn scope(resource: &str) -> &'static str {
    if Limit::from_key(resource).is_some_and(is_per_broker) { "broker" } else { "cluster" }
}
