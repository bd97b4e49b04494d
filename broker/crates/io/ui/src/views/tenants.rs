//! Tenants' usage against their limits. Brokers show a member only its own tenant.

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_client::cluster::{Client, ClientError};
use barnabas_metadata::usage::{TenantUsage, Usage};
use serde::Serialize;

use super::listing::{DESCRIBE_CONFIGS, Listing};
use crate::query::timed;
use crate::source::SourceError;

/// Short, so that a hung broker does not delay the results from the others.
const BROKER_TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(rename = "Tenant"))]
pub(crate) struct TenantRow {
    name: String,
    topic_prefixes: Vec<String>,
    usage: Vec<UsageRow>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
#[cfg_attr(test, derive(ts_rs::TS), ts(rename = "Usage"))]
struct UsageRow {
    resource: &'static str,
    used: Option<u64>,
    limit: Option<u64>,
    #[cfg_attr(test, ts(type = r#""ok" | "near" | "reached" | null"#))]
    status: Option<&'static str>,
    rejected_seconds_ago: Option<u64>,
}

pub(crate) async fn list(client: &Client) -> Result<Listing<TenantRow>, SourceError> {
    match timed(rows(client)).await {
        Ok(rows) => Ok(Listing::new(rows.into_iter())),
        Err(error) => Listing::failed(&error, DESCRIBE_CONFIGS),
    }
}

async fn rows(client: &Client) -> Result<Vec<TenantRow>, ClientError> {
    let (tenants, _) = client.tenant_usage(None, BROKER_TIMEOUT).await?;
    let definitions = client.tenants().await?.into_iter();
    let mut prefixes: BTreeMap<_, _> = definitions.map(|it| (it.name, it.topic_prefixes)).collect();
    Ok(tenants.iter().map(|it| row(it, prefixes.remove(&*it.name).unwrap_or_default())).collect())
}

fn row(tenant: &TenantUsage, topic_prefixes: Vec<String>) -> TenantRow {
    let usage = Usage::of(tenant).into_iter().map(|it| UsageRow {
        resource: it.resource,
        used: it.used,
        limit: it.limit,
        status: it.status(),
        rejected_seconds_ago: it.rejected_seconds_ago,
    });
    TenantRow { name: tenant.name.to_string(), topic_prefixes, usage: usage.collect() }
}
