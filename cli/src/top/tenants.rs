//! `barnabas top tenants`: what KafkaTenants say about the namespaces that they let in.

use clap::Args;
use kube::api::DynamicObject;
use serde_json::{Value, json};

use crate::error::{Error, Result};
use crate::kubernetes::{KAFKA_TENANT, KubernetesArguments, items};
use crate::output::{Report, Table};
use crate::watch::Watch;

/// What can have a limit, as specs and statuses call it.
const AMOUNTS: [&str; 6] = [
    "topics",
    "partitions",
    "storageBytes",
    "producerByteRate",
    "consumerByteRate",
    "requestPercentage",
];

#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct Tenants {
    /// How many lines are shown.
    #[arg(short, long, value_name = "COUNT", default_value_t = 10)]
    max: usize,
    #[command(flatten)]
    pub watch: Watch,
}

/// What a namespace has of an amount.
#[derive(Debug)]
struct Use<'a> {
    namespace: &'a Value,
    tenant: Option<&'a str>,
    amount: &'static str,
    used: i64,
    limit: Option<i64>,
}

pub(super) async fn run(kubernetes: &KubernetesArguments, tenants: Tenants) -> Result<Report> {
    let namespace = kubernetes.namespace().await?;
    let mut found = namespace.list(KAFKA_TENANT, None).await?;
    found.retain(|tenant| {
        let cluster = tenant.data["spec"]["clusterRef"]["name"].as_str();
        cluster.is_some_and(|name| kubernetes.may_mean(name))
    });
    if found.is_empty() {
        let text = "there is no KafkaTenant: only the namespace of the KafkaCluster has topics and \
                    users. -n names another one";
        return Err(Error::NotFound(text.to_owned()));
    }
    let mut table = Table::new(&["name", "tenant", "of", "used", "limit", "percent"]);
    for it in found.iter().flat_map(uses) {
        table.push([
            json!(it.namespace),
            json!(it.tenant),
            json!(it.amount),
            json!(it.used),
            json!(it.limit),
            json!(it.percent()),
        ]);
    }
    // Among those that are equally close to a limit, and without one, the largest comes first.
    table.keep_largest("used", usize::MAX);
    table.keep_largest("percent", tenants.max);
    Ok(Report::of("tenants", table))
}

impl Use<'_> {
    fn percent(&self) -> Option<i64> {
        let limit = self.limit.filter(|limit| *limit > 0)?;
        i64::try_from(i128::from(self.used) * 100 / i128::from(limit)).ok()
    }
}

/// What the operator has written into a KafkaTenant, without what is neither used nor limited.
fn uses<'a>(tenant: &'a DynamicObject) -> Vec<Use<'a>> {
    let limits = &tenant.data["spec"]["limits"];
    // Only the status has quantities such as `10Gi` as numbers.
    let effective = &tenant.data["status"]["effectiveGrant"]["limits"];
    let of_namespace = |it: &'a Value| {
        AMOUNTS.map(|amount| Use {
            namespace: &it["name"],
            tenant: tenant.metadata.name.as_deref(),
            amount,
            used: it[amount].as_i64().unwrap_or_default(),
            limit: effective[amount].as_i64().or_else(|| limits[amount].as_i64()),
        })
    };
    let all = items(&tenant.data["status"]["namespaces"]).flat_map(of_namespace);
    all.filter(|it| it.used > 0 || it.limit.is_some()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_come_from_the_effective_grant() {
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
        let found = uses(&tenant);
        let shown: Vec<_> = found.iter().map(|it| (it.amount, it.limit, it.percent())).collect();
        let expected = [
            ("topics", None, None),
            ("partitions", Some(4), Some(75)),
            ("storageBytes", Some(1024), Some(50)),
        ];
        assert_eq!(shown, expected);
    }

    #[test]
    fn a_namespace_is_measured_by_the_limits_of_its_tenant() {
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
        let found = uses(&tenant);
        let shown: Vec<_> = found.iter().map(|it| (it.amount, it.used, it.percent())).collect();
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
