//! The Kafka Connect part of `status`.

use kube::ResourceExt;
use serde_json::json;

use crate::admin::health::query_or_warn;
use crate::error::Result;
use crate::kubernetes::connectors::readiness;
use crate::kubernetes::{
    ConnectResources, KAFKA_CONNECT, KAFKA_CONNECTOR, KAFKA_MIRROR, KubernetesArguments, condition,
};
use crate::output::{Report, Table};

/// Maximum number of names shown per kind.
const NAMES_MAX: usize = 5;

pub(super) async fn add_to(mut report: Report, kubernetes: &KubernetesArguments) -> Report {
    match query_or_warn("the Kafka Connect resources", Box::pin(collect(kubernetes))).await {
        Ok(found) => with_counts(report, &found),
        Err(warning) => {
            report.warnings.push(warning);
            report
        }
    }
}

async fn collect(kubernetes: &KubernetesArguments) -> Result<ConnectResources> {
    let namespace = kubernetes.namespace().await?;
    // A tenant's namespace has no KafkaCluster.
    let cluster = kubernetes.cluster_in(&namespace).await.ok().map(|it| it.name_any());
    Ok(namespace.connect_resources(cluster.as_deref()).await)
}

/// Adds nothing if no resource is visible: most users of `status` have no RBAC for these kinds.
fn with_counts(mut report: Report, found: &ConnectResources) -> Report {
    if found.all.is_empty() {
        return report;
    }
    let mut table = Table::new(&["kind", "resources", "ready", "firstNotReady"]);
    for kind in [KAFKA_CONNECT, KAFKA_CONNECTOR, KAFKA_MIRROR] {
        let (ready, other): (Vec<_>, Vec<_>) =
            found.of_kind(kind).partition(|it| readiness(it)[0] == "True");
        let total = ready.len() + other.len();
        if total > 0 {
            let names = other.into_iter().take(NAMES_MAX).map(ResourceExt::name_any).collect();
            table.push([json!(kind.name), json!(total), json!(ready.len()), names]);
        }
    }
    let warnings = found.of_kind(KAFKA_MIRROR).filter_map(|mirror| {
        let warning = condition(&mirror.data, "Warning").filter(|it| it["status"] == "True")?;
        Some(format!("KafkaMirror {}: {}", mirror.name_any(), warning["message"].as_str()?))
    });
    report.warnings.extend(warnings.take(NAMES_MAX));
    report.warnings.extend(found.gaps.iter().map(|gap| gap.1.clone()));
    report.with_table("connect", table)
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;
    use crate::output::Format;

    #[test]
    fn counts_resources_and_stays_silent_without_any() {
        let gaps = vec![(KAFKA_MIRROR, "forbidden".to_owned())];
        let mut found = ConnectResources { all: Vec::new(), gaps };
        let report = with_counts(Report::default(), &found);
        assert!(report.warnings.is_empty() && report.render(Format::Json).is_empty());
        for (name, ready) in [("a", "True"), ("b", "False")] {
            let status = json!({"conditions": [{"type": "Ready", "status": ready}]});
            let object = json!({"metadata": {"name": name}, "status": status});
            found.all.push((KAFKA_CONNECTOR, serde_json::from_value(object).unwrap()));
        }
        let report = with_counts(Report::default(), &found);
        let row =
            json!({"kind": "KafkaConnector", "resources": 2, "ready": 1, "firstNotReady": ["b"]});
        assert_eq!(serde_json::from_str::<Value>(&report.render(Format::Json)).unwrap()[0], row);
        assert_eq!(report.warnings, ["forbidden"]);
    }
}
