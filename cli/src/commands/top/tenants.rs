//! `barnabas top tenants`: usage from KafkaTenant statuses, and from brokers that enforce tenants.

use std::collections::BTreeSet;
use std::time::Duration;

use barnabas_metadata::EXTENSIONS_FEATURE;
use barnabas_metadata::usage::{TenantUsage, Usage};
use clap::Args;
use futures::FutureExt;
use kube::api::DynamicObject;
use serde_json::json;
use tokio::time::timeout;

use crate::admin::usage::{self, MANAGED_PREFIX};
use crate::cluster::Cluster;
use crate::connection::ConnectionArguments;
use crate::error::{Error, Result};
use crate::kubernetes::{KAFKA_TENANT, items};
use crate::output::watch::Watch;
use crate::output::{Format, Report, Table};

const COLUMNS: &[&str] = &["name", "tenant", "of", "used", "limit", "percent"];
/// After this time, the statuses are shown without the brokers' usage.
const BROKERS_TIMEOUT: Duration = Duration::from_secs(15);
/// Field names of the resources in a status.
const RESOURCES: [&str; 7] = [
    "topics",
    "partitions",
    "storageBytes",
    "remoteStorageBytes",
    "producerByteRate",
    "consumerByteRate",
    "requestPercentage",
];

#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct Tenants {
    /// Maximum number of rows.
    #[arg(short, long, value_name = "COUNT", default_value_t = 10)]
    max: usize,
    #[command(flatten)]
    watch: Watch,
}

pub(super) async fn run(
    connection: &ConnectionArguments,
    tenants: Tenants,
    output: Format,
) -> Result<Report> {
    let Tenants { max, watch } = tenants;
    if connection.kubernetes().is_ok() {
        return watch.repeat(output, &|| from_kubernetes(connection, max).boxed_local()).await;
    }
    let cluster = connection.cluster().await?;
    if cluster.feature_level(EXTENSIONS_FEATURE).await? == 0 {
        let text = "the brokers have no tenants: use `barnabas tenant create`, or select a \
             KafkaCluster with -c, -n or --context to read its KafkaTenants";
        return Err(Error::Usage(text.to_owned()));
    }
    watch.repeat(output, &|| from_brokers(&cluster, max).boxed_local()).await
}

async fn from_brokers(cluster: &Cluster, max: usize) -> Result<Report> {
    let mut table = Table::new(COLUMNS);
    for tenant in usage::fetch(cluster, None).await?.0 {
        push(&mut table, &tenant.name, None, &Usage::of(&tenant));
    }
    Ok(ranked(table, max))
}

async fn from_kubernetes(connection: &ConnectionArguments, max: usize) -> Result<Report> {
    let kubernetes = connection.kubernetes()?;
    let found = kubernetes.namespace().await?.list(KAFKA_TENANT, None).await?;
    let mut clusters: BTreeSet<&str> = found.iter().filter_map(cluster_name).collect();
    clusters.retain(|name| kubernetes.matches_cluster(name));
    if clusters.is_empty() {
        let text = "no KafkaTenant found, so only the KafkaCluster's namespace has topics and \
             users. Use -n to select another namespace";
        return Err(Error::NotFound(text.to_owned()));
    }
    let (mut table, mut warnings) = (Table::new(COLUMNS), Vec::new());
    for cluster in clusters {
        let tenants = found.iter().filter(|it| cluster_name(it) == Some(cluster));
        let enforced: u64 =
            tenants.clone().filter_map(|it| it.data["status"]["enforcedNamespaces"].as_u64()).sum();
        let live =
            if enforced > 0 { live_usage(connection, cluster).await } else { Ok(Vec::new()) };
        let visible = live.as_deref().unwrap_or_default();
        for tenant in tenants {
            push_namespaces(&mut table, tenant, visible);
        }
        if (visible.len() as u64) < enforced {
            let hint = "use a --user with DescribeConfigs on the cluster";
            let cause = live.err().map_or_else(|| hint.to_owned(), |error| error.to_string());
            warnings.push(format!(
                "usage that only the brokers of {cluster} measure is missing: {cause}"
            ));
        }
    }
    let mut report = ranked(table, max);
    report.warnings = warnings;
    Ok(report)
}

fn cluster_name(tenant: &DynamicObject) -> Option<&str> {
    tenant.data["spec"]["clusterRef"]["name"].as_str()
}

async fn live_usage(connection: &ConnectionArguments, name: &str) -> Result<Vec<TenantUsage>> {
    let query = Box::pin(async {
        let cluster = connection.kafka_cluster(name).await?;
        usage::fetch(&cluster, None).await.map(|(tenants, _)| tenants)
    });
    timeout(BROKERS_TIMEOUT, query).await.map_err(|_| Error::Failed("timed out".to_owned()))?
}

/// Prefers the `live` usage, because a status counts only KafkaTopics and KafkaUsers.
fn push_namespaces(table: &mut Table, tenant: &DynamicObject, live: &[TenantUsage]) {
    let limits = &tenant.data["spec"]["limits"];
    // Only the status has quantities such as `10Gi` as numbers.
    let effective = &tenant.data["status"]["effectiveGrant"]["limits"];
    for namespace in items(&tenant.data["status"]["namespaces"]) {
        let name = namespace["name"].as_str().unwrap_or_default();
        let measured = live.iter().find(|it| it.name.strip_prefix(MANAGED_PREFIX) == Some(name));
        let mut usages = measured.map_or_default(Usage::of);
        for resource in RESOURCES {
            if usages.iter().all(|it| it.resource != resource) {
                let limit = effective[resource].as_u64().or_else(|| limits[resource].as_u64());
                let used = Some(namespace[resource].as_u64().unwrap_or_default());
                usages.push(Usage { resource, used, limit, rejected_seconds_ago: None });
            }
        }
        push(table, name, tenant.metadata.name.as_deref(), &usages);
    }
}

/// Omits resources that are both unused and unlimited.
fn push(table: &mut Table, name: &str, kafka_tenant: Option<&str>, usages: &[Usage]) {
    for it in usages.iter().filter(|it| it.used > Some(0) || it.limit.is_some()) {
        table.push([
            json!(name),
            json!(kafka_tenant),
            json!(it.resource),
            json!(it.used),
            json!(it.limit),
            json!(it.percent()),
        ]);
    }
}

/// Sorts by percentage of the limit, breaking ties by absolute usage.
fn ranked(mut table: Table, max: usize) -> Report {
    table.keep_largest("used", usize::MAX);
    table.keep_largest("percent", max);
    Report::from_table("tenants", table)
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    /// Returns the resource, usage, limit and percentage of each row.
    fn rows(tenant: &DynamicObject, live: &[TenantUsage]) -> Value {
        let mut table = Table::new(COLUMNS);
        push_namespaces(&mut table, tenant, live);
        let rows: Vec<Value> =
            serde_json::from_str(&ranked(table, 9).render(Format::Json)).unwrap();
        assert!(rows.iter().all(|it| it["name"] == "shop" && it["tenant"] == "teams"));
        rows.iter().map(|it| json!([it["of"], it["used"], it["limit"], it["percent"]])).collect()
    }

    #[test]
    fn reads_effective_grant_and_prefers_live_usage() {
        let tenant: DynamicObject = serde_json::from_value(json!({
            "metadata": {"name": "teams"},
            "spec": {"limits": {"partitions": 8, "storageBytes": "1Ki"}},
            "status": {
                "effectiveGrant": {"limits": {
                    "topics": "unlimited", "partitions": 4, "storageBytes": 1024,
                    "producerByteRate": "unlimited",
                }},
                "namespaces": [{"name": "shop", "topics": 1, "partitions": 3, "storageBytes": 512}],
            },
        }))
        .unwrap();
        let storage = json!(["storageBytes", 512, 1024, 50]);
        let topics = json!(["topics", 1, null, null]);
        assert_eq!(rows(&tenant, &[]), json!([["partitions", 3, 4, 75], storage, topics]));
        let mut live = TenantUsage { name: "namespace/shop".into(), ..TenantUsage::default() };
        live.merge("partitions=4 max.partitions=4 groups=1 max.groups=5");
        let expected = json!([["partitions", 4, 4, 100], storage, ["groups", 1, 5, 20], topics]);
        assert_eq!(rows(&tenant, &[live]), expected);
    }

    #[test]
    fn usage_is_relative_to_tenant_limits() {
        let tenant: DynamicObject = serde_json::from_value(json!({
            "metadata": {"name": "teams"},
            "spec": {"limits": {
                "partitions": 4, "storageBytes": i64::MAX, "topics": 0, "requestPercentage": 200,
            }},
            "status": {"namespaces": [{
                "name": "shop", "topics": 0, "partitions": 3, "storageBytes": i64::MAX,
                "producerByteRate": 7, "consumerByteRate": 0, "requestPercentage": 50,
            }]},
        }))
        .unwrap();
        let expected = json!([
            ["storageBytes", i64::MAX, i64::MAX, 100],
            ["partitions", 3, 4, 75],
            ["requestPercentage", 50, 200, 25],
            ["producerByteRate", 7, null, null],
            ["topics", 0, 0, null],
        ]);
        assert_eq!(rows(&tenant, &[]), expected);
    }
}
