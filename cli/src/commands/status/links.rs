//! The KafkaClusterLinks in `status`.

use kube::ResourceExt;
use serde_json::json;

use crate::admin::health::query_or_warn;
use crate::error::Result;
use crate::kubernetes::connectors::readiness;
use crate::kubernetes::{KAFKA_CLUSTER_LINK, KubernetesArguments};
use crate::output::{Report, Table};

/// Adds nothing if no link is visible: the CRD is optional, and only administrators have its RBAC.
pub(super) async fn add_to(report: Report, kubernetes: &KubernetesArguments) -> Report {
    match query_or_warn("the KafkaClusterLinks", Box::pin(collect(kubernetes))).await {
        Ok(table) if !table.is_empty() => report.with_table("links", table),
        _ => report,
    }
}

async fn collect(kubernetes: &KubernetesArguments) -> Result<Table> {
    let namespace = kubernetes.namespace().await?;
    let cluster = kubernetes.cluster_in(&namespace).await?.name_any();
    let mut table = Table::new(&["link", "ready", "reason", "state", "lagRecords", "lagSeconds"]);
    for link in namespace.list_for_cluster(KAFKA_CLUSTER_LINK, &cluster).await? {
        let ([ready, reason, _], status) = (readiness(&link), &link.data["status"]);
        let [records, seconds] = ["records", "seconds"].map(|it| status["lag"][it].clone());
        let state = status["state"].clone();
        table.push([json!(link.name_any()), ready, reason, state, records, seconds]);
    }
    Ok(table)
}
