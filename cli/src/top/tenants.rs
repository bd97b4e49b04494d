//! `barnabas top tenants`: per-namespace usage from KafkaTenant statuses.

use clap::Args;
use kube::api::DynamicObject;
use serde_json::{Value, json};

use crate::error::{Error, Result};
use crate::kubernetes::{KAFKA_TENANT, KubernetesArguments, items};
use crate::output::{Report, Table};
use crate::watch::Watch;

/// Field names of the resources that can be limited.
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
    pub watch: Watch,
}

/// A namespace's usage of one resource.
#[derive(Debug)]
struct Usage<'a> {
    namespace: &'a Value,
    tenant: Option<&'a str>,
    resource: &'static str,
    used: i64,
    limit: Option<i64>,
}

pub(super) async fn run(kubernetes: &KubernetesArguments, tenants: Tenants) -> Result<Report> {
    let namespace = kubernetes.namespace().await?;
    let mut found = namespace.list(KAFKA_TENANT, None).await?;
    found.retain(|tenant| {
        let cluster = tenant.data["spec"]["clusterRef"]["name"].as_str();
        cluster.is_some_and(|name| kubernetes.matches_cluster(name))
    });
    if found.is_empty() {
        let text = "no KafkaTenant found, so only the KafkaCluster's namespace has topics and \
             users. Use -n to select another namespace";
        return Err(Error::NotFound(text.to_owned()));
    }
    let mut table = Table::new(&["name", "tenant", "of", "used", "limit", "percent"]);
    for it in found.iter().flat_map(usages) {
        table.push([
            json!(it.namespace),
            json!(it.tenant),
            json!(it.resource),
            json!(it.used),
            json!(it.limit),
            json!(it.percent()),
        ]);
    }
    // Sort by percentage of the limit, breaking ties by absolute usage.
    table.keep_largest("used", usize::MAX);
    table.keep_largest("percent", tenants.max);
    Ok(Report::from_table("tenants", table))
}

impl Usage<'_> {
    fn percent(&self) -> Option<i64> {
        let limit = self.limit.filter(|limit| *limit > 0)?;
        i64::try_from(i128::from(self.used) * 100 / i128::from(limit)).ok()
    }
}

/// Reads the usage from a KafkaTenant, omitting resources that are both unused and unlimited.
fn usages<'a>(tenant: &'a DynamicObject) -> Vec<Usage<'a>> {
    let limits = &tenant.data["spec"]["limits"];
    // Only the status has quantities such as `10Gi` as numbers.
    let effective = &tenant.data["status"]["effectiveGrant"]["limits"];
    let namespace_usages = |it: &'a Value| {
        RESOURCES.map(|resource| Usage {
            namespace: &it["name"],
            tenant: tenant.metadata.name.as_deref(),
            resource,
            used: it[resource].as_i64().unwrap_or_default(),
            limit: effective[resource].as_i64().or_else(|| limits[resource].as_i64()),
        })
    };
    let all = items(&tenant.data["status"]["namespaces"]).flat_map(namespace_usages);
    all.filter(|it| it.used > 0 || it.limit.is_some()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_limits_from_effective_grant() {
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
        let found = usages(&tenant);
        let shown: Vec<_> = found.iter().map(|it| (it.resource, it.limit, it.percent())).collect();
        let expected = [
            ("topics", None, None),
            ("partitions", Some(4), Some(75)),
            ("storageBytes", Some(1024), Some(50)),
        ];
        assert_eq!(shown, expected);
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
        let found = usages(&tenant);
        let shown: Vec<_> = found.iter().map(|it| (it.resource, it.used, it.percent())).collect();
        let expected = [
            ("topics", 0, None),
            ("partitions", 3, Some(75)),
            ("storageBytes", i64::MAX, Some(100)),
            ("producerByteRate", 7, None),
            ("requestPercentage", 50, Some(25)),
        ];
        assert_eq!(shown, expected);
        assert_eq!((found[0].namespace, found[0].tenant), (&json!("shop"), Some("teams")));
    }
}
